"""The checklist of a passing check: a row for each main property, and counts of the others."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from rich.cells import cell_len
from rich.text import Text

from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.losses import STATEMENT_BY_GUARANTEE
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import wrap_text

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from rich.console import Console

    from zabcheck.checker.result import CheckResult, PropertyResult

MAX_NAMED_IN_HEADLINE = 2
_MARK_STYLES = {"✓": "green", "!": "yellow", "-": "dim"}
_MAX_WIDTH = 100
_MIN_TEXT_WIDTH = 30  # beside the column of names


class ChecklistRow(NamedTuple):
    """A claim or a count, with its qualification and the label of its property."""

    mark: str  # ✓ holds, ! passes without evidence, - was not requested
    text: str
    qualification: str = ""
    label: str = ""


def list_main_properties(result: CheckResult) -> list[str]:
    """Return the guarantees and the labelled properties. Unchecked ones count unless the model has other guarantees."""
    return [
        name
        for name in {**result.guarantees, **result.labels}
        if name in result.properties
        and not (result.guarantees and result.properties[name].verdict == "not checked")
    ]


def build_checklist(result: CheckResult) -> Iterator[ChecklistRow]:
    """Yield rows that count each property of a pass once, unless the headline names all that were checked."""
    main = list_main_properties(result)
    for name in main:
        outcome = result.properties[name]
        claim = (STATEMENT_BY_GUARANTEE | result.guarantees).get(name) or outcome.sentence.removesuffix(".")
        has_evidence = outcome.verdict in ("holds", "reached") and not outcome.vacuous
        doubt = "never exercised" if outcome.vacuous else f"{outcome.verdict}: {outcome.note}"
        mark, qualification = ("✓", outcome.note) if has_evidence else ("!", doubt)
        yield ChecklistRow(mark, claim[:1].upper() + claim[1:], qualification, result.labels[name])
    others = [each for name, each in result.properties.items() if name not in main and each.kind != "goal"]
    holding = [outcome for outcome in others if outcome.verdict == "holds"]
    for kind in ("safety", "liveness") if main or len(holding) > MAX_NAMED_IN_HEADLINE else ():
        if group := [each for each in holding if _classify(each) == kind]:
            is_rest = any(_classify(result.properties[name]) == kind for name in main)
            notes = Counter("never exercised" if each.vacuous else each.note for each in group if each.note)
            yield ChecklistRow(
                "!" if all(each.vacuous for each in group) else "✓",
                format_count(len(group), f"{'other ' * is_rest}{kind} property"),
                ", ".join(f"{count} {note}" for note, count in notes.items()),
            )
    coverage_goals = {each.coverage_goal.name for each in result.properties.values() if each.coverage_goal}
    unreached = {name for name, each in result.properties.items() if each.verdict == "unreached"}
    omissions = (
        (len(others) - len(holding), "property", "not checked with these options"),
        (len(unreached - coverage_goals), "goal", "not reached"),
    )
    if text := ", ".join(f"{format_count(count, noun)} {fate}" for count, noun, fate in omissions if count):
        yield ChecklistRow("-", text)


def _classify(outcome: PropertyResult) -> str:
    return "liveness" if outcome.kind in ("recovery", "eventually") else "safety"


def print_checklist(console: Console, rows: Sequence[ChecklistRow]) -> None:
    """Print the rows after a blank line, with the properties' names in a column if there is room for it."""
    room = min(console.width, _MAX_WIDTH) - 6 - max((cell_len(row.label) for row in rows), default=0)
    console.print()
    for row in rows:
        text, label = Text(sanitize_line(row.text)), sanitize_line(row.label)
        text.append(f" ({sanitize_line(row.qualification)})" * bool(row.qualification), style="yellow")
        if label and room < _MIN_TEXT_WIDTH:
            text, label = text.append(f": {label}"), ""
        lines = wrap_text(console, text, room if label else console.width - 4)
        for number, line in enumerate(lines):
            line.rstrip()
            if label and not number:
                line.append(" " * (room - line.cell_len + 2) + label, style="bold")
            mark = (" " if number else row.mark, _MARK_STYLES[row.mark])
            console.print(Text.assemble("  ", mark, " ", line), soft_wrap=True)
