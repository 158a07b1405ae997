"""The verdict for tests whose bounds are, on purpose, too small to exercise every property."""

from zabcheck.checker.diagnostics import StopCause


def ignore_vacuity(result):
    """Return the verdict, or "holds" if the search was exhaustive and only vacuous properties prevent a pass.

    A limit, an undecided property, an undeclared end and every other doubt still give "incomplete".
    """
    only_vacuous = all(
        doubt.cause is StopCause.VACUOUS and {*doubt.properties} <= {*result.vacuous}
        for doubt in result.doubts
    )
    return "holds" if result.doubts and only_vacuous and result.walks is None else result.verdict
