"""Generate a pytest regression test from a counterexample.

The test for a discovered defect fails until the defect is fixed. The test for an injected defect (a variant) passes
as long as the checker detects it.
"""

import re
import textwrap
from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.format_versions import GENERATED_TEST

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult

_LINE_WIDTH = 88  # the default of black and ruff


def generate_regression_test(result: CheckResult, model: str, initial: int = 0) -> str | None:
    """Return the source of a test for the violation in ``result``, or ``None`` if there is no violation.

    Args:
        result: the result of a check.
        model: the model's name, or the path of its file relative to the test file.
        initial: the index of the initial state in which the counterexample starts.
    """
    name = _find_violated_property(result)
    if name is None:
        return None
    trace = result.counterexample
    replays_steps = trace is not None and trace.since is None
    assertion, explanation = _choose_assertion(result, name, replays_steps=replays_steps)
    lines = [
        '"""' + _format_summary_line(result, name),
        "",
        *_format_docstring_body(explanation, result.properties[name].sentence),
        '"""',
        "",
    ]
    if replays_steps and trace is not None:
        steps = [f"    {format_string_literal(step.name)}," for step in trace.steps]
        lines += ["STEPS = (", *steps, ")", ""] if steps else ["STEPS = ()", ""]
    initial_argument = f", initial={initial}" if initial else ""
    along = f".along(*STEPS{initial_argument}, search=True)" if replays_steps else ""
    lines += [
        "",
        f"def test_{_to_snake_case(name)}(zabcheck):",
        "    check = zabcheck(",
        *(f"        {argument}," for argument in _format_fixture_arguments(result, model, name)),
        "    )",
        f"    check{along}.{assertion}",
    ]
    return "\n".join(lines) + "\n"


def _find_violated_property(result: CheckResult) -> str | None:
    """Return the name of the violated property or, without a counterexample, of the first unreached goal."""
    if result.verdict != "violated":
        return None
    if result.counterexample:
        return result.counterexample.property
    return next(name for name, outcome in result.properties.items() if outcome.verdict == "unreached")


_EXPLANATIONS = {
    "keeps": "The test replays the steps below. If they do not violate {name}, it searches the state space. "
    "It fails until the defect is fixed. To expect the violation, replace keeps() with violates().",
    "violates": "The defect is injected. The test replays the steps below. If they do not violate {name}, it "
    "searches the state space. It fails if no violation is found. To require a fix, replace violates() with keeps().",
    "holds": "A liveness violation has no finite trace to replay, so the test searches the state space. It fails "
    "until the defect is fixed. To expect the violation, use violated_by().",
    "reaches": "The test searches the state space and fails until the goal is reachable. To expect an unreachable "
    "goal, use violated_by().",
    "violated_by": "The defect is injected. There is no finite trace to replay, so the test searches the state "
    "space. It fails if no violation is found.",
}


def _choose_assertion(result: CheckResult, name: str, *, replays_steps: bool) -> tuple[str, str]:
    """Return the fixture method call that the test ends with, and a paragraph that explains it."""
    is_injected = bool(result.variants)
    if replays_steps:
        verb = "violates" if is_injected else "keeps"
    elif is_injected:
        verb = "violated_by"
    else:
        verb = "holds" if result.counterexample else "reaches"
    argument = "" if verb == "holds" else format_string_literal(name)
    return f"{verb}({argument})", _EXPLANATIONS[verb].format(name=name)


def _format_summary_line(result: CheckResult, name: str) -> str:
    """Return the first line of the generated file's docstring."""
    variants = f" with {' and '.join(result.variants)}" if result.variants else ""
    summary = f"{name} is violated by {result.model}{variants}"
    return _escape_docstring_line(textwrap.shorten(summary, _LINE_WIDTH - 5, placeholder=" …")) + "."


def _format_docstring_body(explanation: str, sentence: str) -> Iterator[str]:
    for paragraph in filter(None, (sentence, explanation)):
        yield from map(_escape_docstring_line, textwrap.wrap(paragraph, _LINE_WIDTH))
        yield ""
    yield "Written by zabcheck check --write-test."
    yield f"{GENERATED_TEST.comment}."


def _format_fixture_arguments(result: CheckResult, model: str, name: str) -> Iterator[str]:
    """Yield the fixture's arguments. All bounds are explicit, so that the steps stay valid if defaults change."""
    yield format_string_literal(model)
    for option, varied in result.scope.items():
        value = (result.original_scope or {}).get(option, varied)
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
    """Return ``text`` as a Python string literal, with double quotes if possible."""
    literal = repr(text)
    return f'"{literal[1:-1]}"' if literal[0] == "'" and '"' not in literal else literal


def _escape_docstring_line(text: str) -> str:
    """Escape ``text`` so that it cannot close a docstring or contain invisible characters."""
    return format_string_literal(text)[1:-1].replace('"""', '\\"\\"\\"')


def _to_snake_case(name: str) -> str:
    return (
        re.sub(r"\W+", "_", re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name), flags=re.ASCII).strip("_").lower()
    )
