"""A check and its failure are recorded together, so a failed check can never count as a pass."""

from __future__ import annotations

import inspect

import pytest

from zabcheck.traces.decide.findings import Evidence, decide
from zabcheck.traces.event import Started
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.results.details.doubts import LogStartMissing, NoServerLog
from zabcheck.traces.results.details.logs import DiscardedProposalKept, EpochDecreased, TruncIgnored
from zabcheck.traces.rules.base import MAX_FINDINGS, Rule, ValidationContext, Violation, declare_property
from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule
from zabcheck.traces.rules.durability import DurabilityRule
from zabcheck.traces.rules.logs.epochs import EpochRule
from zabcheck.traces.rules.packets.deferred_findings import DeferredFindings

NAME = "EpochsMonotone"
VIOLATION = Violation(EpochDecreased(2, 1, 3), events=(Started(track="wire/1/a-b", seq=0, server=2),))


@pytest.fixture
def context() -> ValidationContext:
    return ValidationContext(build_recorded_ensemble(frozenset({1, 2, 3})))


def decide_on(context, *names, **answers):
    defaults = dict.fromkeys(("find_missing", "is_void", "find_doubt"), lambda _: None)
    declarations = [declare_property(name, "") for name in names]
    durability = DurabilityRule(context, EpochRule(context), DiskConsistencyRule(context))
    return decide(context, declarations, Evidence(**defaults | answers, incomplete=None), durability)


def get_result(context: ValidationContext) -> tuple[str, int, int]:
    (result,) = decide_on(context, NAME).properties
    return result.verdict, result.checked, len(context.findings)


def test_passed_check_is_counted_without_building_a_violation(context: ValidationContext) -> None:
    assert get_result(context) == ("not decidable", 0, 0)
    assert Rule(context).check(NAME, True, pytest.fail)
    assert get_result(context) == ("holds", 1, 0)


def test_failed_check_adds_a_finding_on_the_checked_property(context: ValidationContext) -> None:
    assert not Rule(context).check(NAME, False, lambda: VIOLATION)
    assert get_result(context) == ("violated", 1, 1)
    (finding,) = context.findings
    assert (finding.property, finding.server, finding.detail) == (NAME, 2, VIOLATION.detail)


def test_failed_check_with_a_doubt_is_inconclusive(context: ValidationContext) -> None:
    Rule(context).check(NAME, False, lambda: VIOLATION._replace(doubt=LogStartMissing()))
    context.record_pass(NAME)
    assert get_result(context) == ("inconclusive", 2, 1)


def test_failure_cannot_be_recorded_without_a_violation(context: ValidationContext) -> None:
    with pytest.raises(TypeError):
        Rule(context).check(NAME, False)
    with pytest.raises(TypeError):
        context.record_failure(NAME)
    assert get_result(context) == ("not decidable", 0, 0)


def test_record_pass_takes_no_condition() -> None:
    assert list(inspect.signature(ValidationContext.record_pass).parameters) == ["self", "property_name"]


def test_findings_beyond_the_limit_are_only_counted(context: ValidationContext) -> None:
    for _ in range(MAX_FINDINGS + 1):
        context.record_failure(NAME, VIOLATION)
    assert get_result(context) == ("violated", MAX_FINDINGS + 1, MAX_FINDINGS)


@pytest.mark.parametrize("question", ["is_void", "find_missing"])
def test_unsupported_failure_does_not_become_a_pass(context: ValidationContext, question) -> None:
    context.record_pass(NAME)
    context.record_failure(NAME, VIOLATION)
    decision = decide_on(context, NAME, **{question: lambda _: NoServerLog(1)})
    assert (decision.properties[0].verdict, decision.properties[0].checked) == ("not decidable", 0)
    assert (decision.findings, len(decision.skipped)) == ((), question == "find_missing")


def test_doubt_spares_other_findings_and_leaves_the_rules_results(context: ValidationContext) -> None:
    context.record_failure(NAME, VIOLATION)
    context.record_failure("P2", VIOLATION)
    decision = decide_on(
        context, NAME, "P2", find_doubt=lambda f: NoServerLog(1) if f.property == NAME else None
    )
    assert [result.verdict for result in decision.properties] == ["inconclusive", "violated"]
    assert [finding.doubt_reason for finding in decision.findings] == [NoServerLog(1), None]
    assert [finding.doubt_reason for finding in context.findings] == [None, None]


@pytest.mark.parametrize(
    ("frames_lost", "expected"), [(False, ("violated", 1, 1)), (True, ("not decidable", 0, 0))]
)
def test_deferred_failure_is_never_counted_as_a_pass(
    context: ValidationContext, frames_lost, expected
) -> None:
    deferred = DeferredFindings(context)
    deferred.defer(NAME, VIOLATION, ["wire/1/b-a"])
    assert get_result(context) == ("not decidable", 0, 0)
    if frames_lost:
        deferred.on_track_loss("wire/1/b-a")
    deferred.finish()
    assert get_result(context) == expected


@pytest.mark.parametrize("is_withdrawn", [False, True])
def test_a_kept_proposal_is_reported_once_even_if_the_specific_finding_is_withdrawn(context, is_withdrawn):
    specific, general = TruncIgnored(2, 1, 2), DiscardedProposalKept(2, 2, 2, 2, 1)
    for detail in (specific, general):
        context.record_failure("P2", VIOLATION._replace(detail=detail, zxid=2))
    decision = decide_on(context, "P2", is_void=lambda finding: is_withdrawn and finding.detail is specific)
    assert [finding.detail for finding in decision.findings] == [general if is_withdrawn else specific]
