"""Generate a pytest regression test from a counterexample.

The test for a discovered defect fails until the defect is fixed. The test for an injected defect (a variant) passes
as long as the checker detects it.
"""

from __future__ import annotations

import re
import textwrap
from typing import TYPE_CHECKING

from zabcheck.format_versions import GENERATED_TEST

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.result import CheckResult

_LINE_WIDTH = 88
"""Columns of the file: those of formatters by default."""


def generate_regression_test(result: CheckResult, model: str, initial: int = 0) -> str | None:
    """The source of a test, or ``None`` where nothing is violated.

    Args:
        result: what was found.
        model: the model's name, or the path of its file as seen from that of the test.
        initial: the number of the initial state in which the run begins.
    """
    name = _find_violated_property(result)
    if name is None:
        return None
    trace = result.counterexample
    follows = trace is not None and trace.since is None
    claim, words = _choose_assertion(result, name, follows=follows)
    lines = [
        '"""' + _format_summary_line(result, name),
        "",
        *_format_docstring_body(words, result.properties[name].sentence),
        '"""',
        "",
    ]
    if follows and trace is not None:
        steps = [f"    {format_string_literal(step.name)}," for step in trace.steps]
        lines += ["STEPS = (", *steps, ")", ""] if steps else ["STEPS = ()", ""]
    begin = f", initial={initial}" if initial else ""
    along = f".along(*STEPS{begin}, search=True)" if follows else ""
    lines += [
        "",
        f"def test_{_to_snake_case(name)}(zabcheck):",
        "    question = zabcheck(",
        *(f"        {argument}," for argument in _format_fixture_arguments(result, model, name)),
        "    )",
        f"    question{along}.{claim}",
    ]
    return "\n".join(lines) + "\n"


def _find_violated_property(result: CheckResult) -> str | None:
    """The property that is violated; a goal that is reached nowhere only where nothing else is wrong."""
    if result.verdict != "violated":
        return None
    if result.counterexample:
        return result.counterexample.property
    return next(name for name, outcome in result.properties.items() if outcome.verdict == "unreached")


_EXPLANATIONS = {
    "keeps": "The test replays the steps below and, if they do not violate {name}, searches the whole scope. "
    "It fails until the defect is fixed. To expect the defect, change keeps to violates.",
    "violates": "The defect is intentional. The test replays the steps below and, if they do not violate {name}, "
    "searches the whole scope. It fails if no violation is found. To require a fix, change violates to keeps.",
    "holds": "No finite schedule shows this violation, so the test searches the whole scope. It fails until the "
    "defect is fixed. To expect the defect, use violated_by.",
    "reaches": "The test searches the scope and fails until the goal is reached. To expect an unreachable goal, "
    "use violated_by.",
    "violated_by": "The defect is intentional. No finite schedule shows it, so the test searches the whole "
    "scope. It fails if no violation is found.",
}


def _choose_assertion(result: CheckResult, name: str, *, follows: bool) -> tuple[str, str]:
    """The claim of the test, as code and in words."""
    expected = bool(result.variants)
    if follows:
        verb = "violates" if expected else "keeps"
    elif expected:
        verb = "violated_by"
    else:
        verb = "holds" if result.counterexample else "reaches"
    return f"{verb}({'' if verb == 'holds' else format_string_literal(name)})", _EXPLANATIONS[verb].format(
        name=name
    )


def _format_summary_line(result: CheckResult, name: str) -> str:
    changed = f" with {' and '.join(result.variants)}" if result.variants else ""
    whole = f"{name} is violated by {result.model}{changed}"
    return _escape_docstring_line(textwrap.shorten(whole, _LINE_WIDTH - 5, placeholder=" …")) + "."


def _format_docstring_body(words: str, sentence: str) -> Iterator[str]:
    for paragraph in filter(None, (sentence, words)):
        yield from map(_escape_docstring_line, textwrap.wrap(paragraph, _LINE_WIDTH))
        yield ""
    yield "Written by zabcheck check --write-test."
    yield f"{GENERATED_TEST.comment}."


def _format_fixture_arguments(result: CheckResult, model: str, name: str) -> Iterator[str]:
    """The arguments of ``check``: all bounds, for the schedule belongs to them whatever becomes of the defaults."""
    yield format_string_literal(model)
    for option, value in result.scope.items():
        yield f"{option}={format_string_literal(value) if isinstance(value, str) else value}"
    if len(result.variants) == 1:
        yield f"variant={format_string_literal(result.variants[0])}"
    elif result.variants:
        yield f"variant=[{', '.join(map(format_string_literal, result.variants))}]"
    if result.symmetric_states is not None:
        yield "symmetry=True"
    if result.counterexample and result.counterexample.since is not None:
        yield f"property={format_string_literal(name)}"


def format_string_literal(text: str) -> str:
    """``text`` as a string of Python, in the quotes that formatters prefer; what cannot be seen is escaped."""
    shown = repr(text)
    return f'"{shown[1:-1]}"' if shown[0] == "'" and '"' not in shown else shown


def _escape_docstring_line(text: str) -> str:
    """A line for a docstring: it can neither end it nor hide anything in it."""
    return format_string_literal(text)[1:-1].replace('"""', '\\"\\"\\"')


def _to_snake_case(name: str) -> str:
    return (
        re.sub(r"\W+", "_", re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name), flags=re.ASCII).strip("_").lower()
    )
