"""The labelled lines of a check's result: its guarantees, scopes, bounds and remarks."""

from collections.abc import Container, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.result import CAVEAT_LABELS, SUITE_NAME, RemarkKind
from zabcheck.reports.commands.walks import describe_walks
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.tty.summary import Field

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult, PartResult, PropertyLabels, Remark, ScopeResult
    from zabcheck.reports.text.plan_steps import AnswerLine

_REMARK_LABELS = CAVEAT_LABELS | {RemarkKind.DETAIL: "Note"}


def describe_guarantees(result: CheckResult) -> Iterator[Field]:
    """Describe each guarantee that was exercised, with the situation that exercised it."""
    for name, claim in list_exercised(result).items():
        goal = result.properties[name].coverage_goal
        yield Field("Guarantee", f"{claim} ({result.labels[name]})")
        if goal and goal.sentence:
            yield Field("Evidence", goal.sentence)


def describe_composition(result: CheckResult, *, with_claims: bool = True) -> Iterator[Field]:
    """Describe each part of a compositional check, with its verdict and size."""
    for part in result.composition:
        claim = f" (checks that {part.claim})" if with_claims and part.verdict != "not checked" else ""
        yield Field(part.name.capitalize(), _describe_size(part) + claim)


def describe_scopes(result: CheckResult) -> Iterator[Field]:
    """Describe each scope of the standard suite, with its verdict and the command that checks it alone."""
    for scope in result.suite:
        yield Field("Search", f"{scope.name}: {_describe_size(scope)} (`{scope.command}`)")


def describe_failed_scope(result: CheckResult) -> Iterator[Field]:
    """Name the part of the suite to which ``result`` belongs, unless it combines all parts."""
    if not result.suite or result.model == SUITE_NAME:
        return
    if result.walks:
        searched = sum(scope.verdict != "not checked" for scope in result.suite)
        yield Field(
            "Part",
            f"the random walks of the standard suite, after {searched} of its {len(result.suite)} searches",
        )
        return
    for number, scope in enumerate(result.suite, 1):
        # Several scopes can be incomplete.
        if (scope.verdict, scope.distinct_states) == (result.verdict, result.distinct_states):
            yield Field(
                "Part", f"{scope.name} (search {number} of {len(result.suite)} in the standard suite)"
            )
            return


def _describe_size(search: PartResult | ScopeResult) -> str:
    if search.verdict == "not checked":
        return search.verdict
    return f"{search.verdict}, {format_count(search.distinct_states, 'state')}, {format_duration(search.seconds)}"


def list_exercised(result: CheckResult) -> dict[str, str]:
    """Return the claims of the guarantees that hold in a passing result and are not vacuous."""
    claims = result.guarantees if result.verdict == "holds" else {}
    return {name: claim for name, claim in claims.items() if not result.properties[name].vacuous}


def describe_bounds(result: CheckResult) -> tuple[Field, ...]:
    """Return the line with the bounds of a pass; nothing for other verdicts, or for a model without bounds."""
    return (
        (Field("Bounds", format_flags(result.bounds)),) if result.verdict == "holds" and result.bounds else ()
    )


def describe_remedy(result: CheckResult) -> tuple[Field, ...]:
    """Return the line with the change that settles the reason of an incomplete result, if one is known."""
    return (Field("Action", result.remedy),) if result.remedy else ()


def label_remarks(result: CheckResult, omitted: Container[RemarkKind] = ()) -> Iterator[Field]:
    """Yield a labelled line for each remark, except those on known bugs, on the bounds, or of an ``omitted`` kind.

    A summary, which omits some kinds, also shortens long lists of properties.
    """
    bug_remarks = set(map(str, result.known_bugs))
    typed = {remark.text: remark for remark in result.typed_remarks}
    for text in result.remarks:
        if remark := typed.get(text):
            if remark.kind in _REMARK_LABELS and remark.kind not in omitted:
                yield label_remark(remark, result.labels, is_complete=not omitted)
        elif text not in bug_remarks:
            yield Field("Note", text)


def separate_plan(result: CheckResult) -> tuple[CheckResult, list[AnswerLine]]:
    """Return the result of ``check restart`` without the remark that has its plan, and the plan as labelled lines."""
    if (plan := getattr(result, "plan", None)) is None:
        return result, []
    from zabcheck.reports.text.plan import describe_plan, list_plan_fields  # noqa: PLC0415 - slow to import

    remarks = tuple(each for each in result.remarks if each != describe_plan(plan))
    return replace(result, remarks=remarks), list(list_plan_fields(plan))


def label_remark(remark: Remark, labels: PropertyLabels, *, is_complete: bool = False) -> Field:
    return Field(_REMARK_LABELS[remark.kind], remark.format_brief(labels, is_complete=is_complete))


def list_context(result: CheckResult) -> tuple[str, ...]:
    """List the sentences that accompany a result in CI reports."""
    fields = (
        *describe_guarantees(result),
        *describe_composition(result),
        *describe_scopes(result),
        *describe_bounds(result),
        *describe_walks(result),
        *label_remarks(result),
    )
    return tuple(map(str, fields))
