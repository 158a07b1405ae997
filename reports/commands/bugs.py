"""Output of ``zabcheck bugs --jars``: the outcome of each bug on a build, with its evidence."""

import shlex
from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.conformance.builds.result import Outcome
from zabcheck.reports import json_keys
from zabcheck.reports.ci_formats.suite import Case, Suite, join_paragraphs, wrap_sentences
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.build_evidence import describe_evidence
from zabcheck.reports.text.humanize import format_count, format_duration, join_with_and
from zabcheck.reports.tty.console import VERDICT_STYLES, print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Field, Summary, print_fields, print_verdict

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.conformance.builds.build_result import BugResult, BuildResult
    from zabcheck.conformance.builds.result import ScheduleResult
    from zabcheck.reports.ci_formats.suite import Status

OUTCOME_LABELS = {
    Outcome.REPRODUCED: "reproduced",
    Outcome.UNDECIDED: "undecided",
    Outcome.NOT_REPRODUCED: "not reproduced",
}
_CASE_STATUSES: dict[Outcome, Status] = {
    Outcome.REPRODUCED: "failed",
    Outcome.UNDECIDED: "undecided",
    Outcome.NOT_REPRODUCED: "passed",
}
# Columns that the evidence needs to stand beside the outcome. On a narrower terminal, it goes below.
MIN_EVIDENCE_WIDTH = 50


def summarize_build(result: BuildResult) -> Summary:
    """Summarize the test of a build, with one table row per bug."""
    bugs = result.bugs
    counts = Counter(bug.outcome for bug in bugs)
    worst, *others = (outcome for outcome in OUTCOME_LABELS if counts[outcome])
    parts = [f"{counts[worst]} of {format_count(len(bugs), 'bug')} {OUTCOME_LABELS[worst]}"]
    parts += [f"{counts[outcome]} {OUTCOME_LABELS[outcome]}" for outcome in others]
    first = next((bug.name for bug in bugs if bug.outcome is Outcome.REPRODUCED), None)
    ran = sum(bool(schedule.seconds) for schedule in result.schedules)
    seconds = sum(schedule.seconds for schedule in result.schedules)
    return Summary(
        OUTCOME_LABELS[result.outcome],
        f"ZooKeeper {result.release} in {result.jars}: {', '.join(parts)}",
        print_body=lambda console: _print_table(console, bugs),
        caveats=tuple(_list_caveats(result, verbose=False)),
        statistics=Field("Ran", f"{format_count(ran, 'schedule')} in {format_duration(seconds)}"),
        next_commands=(("Details", f"zabcheck bugs {first}"),) if first else (),
    )


def _list_caveats(result: BuildResult, *, verbose: bool) -> Iterator[Field]:
    if result.is_interrupted:
        yield Field("Warning", "interrupted; the unfinished schedules are undecided")
    if result.untested:
        names = (
            join_with_and(result.untested) if verbose else format_count(len(result.untested), "cataloged bug")
        )
        yield Field("Not tested", f"{names} (no schedule)")
    if result.data:
        yield Field("Data", result.data)


def _print_table(console: Console, bugs: tuple[BugResult, ...]) -> None:
    name_width = max(len(bug.name) for bug in bugs) + 2
    outcome_width = max(len(OUTCOME_LABELS[bug.outcome]) for bug in bugs) + 2
    is_wide = console.width - name_width - outcome_width - 2 >= MIN_EVIDENCE_WIDTH
    console.print()
    for bug in bugs:
        label = OUTCOME_LABELS[bug.outcome]
        row = Text.assemble(bug.name.ljust(name_width), (label.ljust(outcome_width), VERDICT_STYLES[label]))
        if is_wide:
            print_with_prefix(console, row, Text(describe_bug_result(bug)))
        else:
            print_wrapped(console, row)
            print_wrapped(console, Text(describe_bug_result(bug)), indent=4)
    console.print()


def print_build(console: Console, result: BuildResult) -> None:
    """Print the verdict, then every schedule with its evidence and the first step that the build did not follow."""
    summary = summarize_build(result)
    print_verdict(console, summary)
    for schedule in result.schedules:
        label = OUTCOME_LABELS[schedule.outcome]
        console.print()
        title = Text.assemble(
            (f"{schedule.bug} ({schedule.variant})  ", "bold"), (label, VERDICT_STYLES[label])
        )
        print_wrapped(console, title, indent=0, hanging=2)
        print_fields(console, list(_list_details(result, schedule)))
    console.print()
    print_fields(console, (*_list_caveats(result, verbose=True), *filter(None, [summary.statistics])))


def _list_details(result: BuildResult, schedule: ScheduleResult) -> Iterator[Field]:
    yield Field("Schedule", result.summaries[schedule.bug, schedule.variant])
    if schedule.evidence:
        yield Field("Evidence", describe_evidence(schedule.evidence))
    if schedule.error:
        yield Field("Reason", schedule.error)
    executed = f"{schedule.steps_followed} of {format_count(schedule.total_steps, 'step')}"
    skipped = 0 if schedule.error else schedule.total_steps - schedule.steps_followed
    if schedule.total_steps:
        yield Field("Executed", executed + (f"; {skipped} did not apply to this build" if skipped else ""))
    if departure := schedule.departure:
        yield Field("Diverged", f"step {departure.number}, {departure.step}: {departure.message}")


def describe_bug_result(bug: BugResult) -> str:
    """Return the evidence of the variants that determine a bug's outcome, each named if the bug has several."""
    return ". ".join(
        (f"{variant.variant}: " if len(bug.variants) > 1 else "")
        + "; ".join(filter(None, (variant.error, describe_evidence(variant.evidence))))
        for variant in bug.variants
        if variant.outcome is bug.outcome
    )


def build_suite(result: BuildResult) -> Suite:
    """Return the CI test suite, with one case per bug. A reproduced bug is a failure."""
    cases = tuple(
        Case(
            bug.name,
            _CASE_STATUSES[bug.outcome],
            f"{OUTCOME_LABELS[bug.outcome]}: {describe_bug_result(bug)}",
            join_paragraphs(
                *(_describe_variant(result, variant) for variant in bug.variants),
                command=shlex.join(("zabcheck", "bugs", "--jars", result.jars, bug.name)),
            ),
            seconds=sum(variant.seconds for variant in bug.variants),
            description=f"The build does not show {bug.name}.",
        )
        for bug in result.bugs
    )
    remarks = tuple(map(str, _list_caveats(result, verbose=True)))
    return Suite(f"zabcheck bugs --jars {result.jars}", cases, remarks, result.jars)


def _describe_variant(result: BuildResult, variant: ScheduleResult) -> list[str]:
    title = f"Variant {variant.variant}: {OUTCOME_LABELS[variant.outcome]}"
    return wrap_sentences((title, *map(str, _list_details(result, variant))))


def serialize_build(result: BuildResult) -> dict[str, Any]:
    """Return the JSON report."""
    return {
        "verdict": result.outcome,
        **serialize(result, json_keys.BUILD_RESULT),
        "bugs": [
            serialize(bug, json_keys.BUG_RESULT) | {"reason": describe_bug_result(bug)} for bug in result.bugs
        ],
    }
