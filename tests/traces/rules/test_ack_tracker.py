"""Commits that rely on a revoked ACK are found in captures and in logs, without false positives."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.traces.captures import Line, events
from tests.traces.rules.packets.test_packet_rules import (
    E1,
    A,
    B,
    L,
    make_activation,
    make_broadcast,
    make_discovery,
    make_proposal,
    run_packet_rules,
)
from tests.traces.story import Story
from zabcheck.traces.event import (
    Activated,
    Base,
    Committed,
    Counted,
    Proposed,
    RoleTaken,
    Started,
    SyncInputs,
)
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from zabcheck.traces.results.finding import Finding

LAST = E1 + 3  # the under-replicated commit; the earlier ones have a quorum


def make_rejoin(mode: str, last_zxid: int, end: int, sid: int = A, kind: str = "FOLLOWERINFO") -> list[Line]:
    """Return the packets with which a learner rejoins on connection 5 and is resent the outstanding proposal."""
    lines = make_discovery(5, sid, mode, last_zxid, end, accepted=1, kind=kind)
    return lines + ([] if kind == "OBSERVERINFO" else make_proposal(5, sid, LAST))


def make_ack(connection: int, sid: int) -> list[Line]:
    return [Line(connection, sid, L, "ACK", LAST)]


def make_commit(connection: int, sid: int) -> list[Line]:
    return [Line(connection, L, sid, "COMMIT", LAST)]


BEFORE = [
    *make_discovery(1, A, "DIFF", 0, 0),
    *make_activation(1, A),
    *make_discovery(2, B, "DIFF", 0, 0),
    *make_activation(2, B),
    *make_broadcast(E1 + 1, (1, A), (2, B)),
    *make_broadcast(E1 + 2, (1, A), (2, B)),
    *make_proposal(1, A, LAST),
    *make_proposal(2, B, LAST),
    *make_ack(1, A),
]
TRUNC = make_rejoin("TRUNC", LAST, E1 + 2)
NEWLEADER = make_activation(5, A)[:1]
CAPTURES = {
    "TRUNC": ([*TRUNC, *NEWLEADER, *make_commit(5, A)], "violated"),
    "TRUNC, then COMMIT to the other follower": ([*TRUNC, *NEWLEADER, *make_commit(2, B)], "violated"),
    "TRUNC that is seen after the commit": (
        [*make_commit(2, B), *TRUNC, *NEWLEADER, *make_commit(5, A)],
        "violated",
    ),
    "SNAP": ([*make_rejoin("SNAP", LAST, E1 + 2), *NEWLEADER, *make_commit(5, A)], "violated"),
    "less on disk after a restart": (
        [*make_rejoin("DIFF", E1 + 2, E1 + 2), *NEWLEADER, *make_commit(5, A)],
        "violated",
    ),
    "an empty disk after a restart": (
        [*make_rejoin("SNAP", 0, E1 + 2), *NEWLEADER, *make_commit(5, A)],
        "violated",
    ),
    "ACK repeated on the old connection": (
        [*TRUNC, *NEWLEADER, *make_ack(1, A), *make_commit(5, A)],
        "violated",
    ),
    "acknowledged again": ([*TRUNC, *make_activation(5, A), *make_ack(5, A), *make_commit(5, A)], "holds"),
    "the other follower has it": ([*TRUNC, *NEWLEADER, *make_ack(2, B), *make_commit(5, A)], "holds"),
    "nothing truncated": ([*make_rejoin("DIFF", LAST, LAST)[:4], *NEWLEADER, *make_commit(5, A)], "holds"),
    "committed before the learner rejoined": (
        [*make_commit(1, A), *make_discovery(5, A, "DIFF", LAST, LAST, accepted=1)],
        "holds",
    ),
    "the commit may be older than TRUNC": ([*TRUNC, *make_commit(5, A), *NEWLEADER], "inconclusive"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", CAPTURES)
def test_detects_revoked_ack_in_capture(name: str) -> None:
    lines, expected = CAPTURES[name]
    assert (
        summarize_findings(
            [
                finding
                for finding in run_packet_rules([*BEFORE, *lines]).findings
                if finding.property == "CommitSupport"
            ]
        )
        == expected
    )


def summarize_findings(findings: list[Finding]) -> str:
    """Summarize the findings about the last proposal, after checking that they name a single copy."""
    for finding in findings:
        assert finding.kind is FindingKind.UNDER_REPLICATED_COMMIT
        assert (finding.detail.zxid, len(finding.detail.holders)) == (LAST, 1)
    assert len(findings) <= 1
    return "holds" if not findings else "inconclusive" if findings[0].doubt else "violated"


def test_observer_ack_does_not_count_as_a_copy() -> None:
    seen = [*TRUNC, *NEWLEADER, Line(4, 4, L, "ACK", LAST), *make_commit(5, A)]
    lines = [
        *BEFORE,
        *make_discovery(4, 4, "SNAP", 0, E1 + 2, kind="OBSERVERINFO"),
        *make_activation(4, 4),
        *seen,
    ]
    assert (
        summarize_findings(
            [finding for finding in run_packet_rules(lines).findings if finding.property == "CommitSupport"]
        )
        == "violated"
    )


Steps = list[tuple[type[Base], dict[str, int]]]


def log_ack(sender: int, zxid: int = LAST) -> Steps:
    return [(Counted, {"zxid": zxid, "sender": sender})]


def log_rejoin(last_zxid: int, learner: int = A) -> Steps:
    """Return the leader's synchronization inputs when all proposals but the last are committed."""
    ends = {"max_committed": E1 + 2, "min_committed": E1 + 1, "last_processed": E1 + 2}
    return [(SyncInputs, {"learner": learner, "peer_last": last_zxid, **ends})]


COMMIT: Steps = [(Committed, {"zxid": LAST})]
LOGS = {
    "TRUNC": ([*log_ack(A), *log_rejoin(LAST), *log_ack(L), *COMMIT], "violated"),
    "less on disk after a restart": ([*log_ack(A), *log_rejoin(E1 + 2), *log_ack(L), *COMMIT], "violated"),
    "an empty disk after a restart": ([*log_ack(A), *log_rejoin(0), *log_ack(L), *COMMIT], "violated"),
    "the leader has no copy yet": ([*log_ack(A), *log_rejoin(LAST), *log_ack(B), *COMMIT], "violated"),
    "an observer acknowledges": (
        [*log_ack(A), *log_rejoin(LAST), *log_ack(4), *log_ack(L), *COMMIT],
        "violated",
    ),
    "acknowledged again": ([*log_ack(A), *log_rejoin(LAST), *log_ack(A), *log_ack(L), *COMMIT], "holds"),
    "the other follower has it": (
        [*log_ack(A), *log_ack(B), *log_rejoin(LAST), *log_ack(L), *COMMIT],
        "holds",
    ),
    "another learner rejoins": ([*log_ack(A), *log_rejoin(LAST, B), *log_ack(L), *COMMIT], "holds"),
    "the commit may be older than TRUNC": (
        [*log_ack(A), *log_ack(L), *log_rejoin(LAST), *COMMIT],
        "inconclusive",
    ),
    "committed and not applied": ([*log_ack(A), *log_ack(L), *COMMIT, *log_rejoin(LAST)], "inconclusive"),
}


@pytest.mark.parametrize("name", LOGS)
def test_detects_revoked_ack_in_leader_log(name: str, golden) -> None:
    steps, expected = LOGS[name]
    story = Story()
    begin: Steps = [(Started, {}), (Proposed, {"zxid": LAST})]
    for kind, fields in [*begin, *steps]:
        story.add(f"s{L}/log", kind, **fields)
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3}), frozenset({4})))
    validator.feed(story.events())
    outcome = validator.build_outcome()
    assert (
        summarize_findings([finding for finding in outcome.findings if finding.property == "CommitSupport"])
        == expected
    )
    assert len(outcome.remarks) == (expected == "violated")
    for remark in outcome.remarks:
        golden(remark)


@pytest.mark.parametrize("lost", [False, True])
def test_remark_says_whether_commit_was_lost(lost: bool, golden) -> None:  # noqa: FBT001 - a parameter of the test
    lines = [*BEFORE, *CAPTURES["TRUNC"][0]]
    end = E1 + 2 if lost else LAST
    lines += make_discovery(6, A, "DIFF", end, end, B, accepted=1, epoch=2) + make_activation(6, A, 2, B)
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3})))
    validator.feed(events(lines))
    (remark,) = validator.build_outcome().remarks
    golden(remark)


def test_actual_loss_makes_inconclusive_commit_a_violation(golden) -> None:
    """A leader commits, truncates a copy and dies. The next epoch starts without the transaction."""
    story = Story()
    begin: Steps = [(Started, {}), (Proposed, {"zxid": LAST})]
    for kind, fields in [*begin, *log_ack(A), *log_ack(L), *COMMIT, *log_rejoin(LAST)]:
        story.add(f"s{L}/log", kind, **fields)
    story.add(f"s{A}/log", Started)
    story.add(f"s{A}/log", RoleTaken, role="leading", leader=A)
    for kind, fields in log_rejoin(E1 + 2, B):
        story.add(f"s{A}/log", kind, **fields)
    story.add(f"s{A}/log", Activated, epoch=2, supporters=(A, B))
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3})))
    validator.feed(story.events())
    outcome = validator.build_outcome()
    assert outcome.violates("P1s")
    assert FindingKind.UNDER_REPLICATED_COMMIT_LOST in {finding.kind for finding in outcome.findings}
    golden(outcome.remarks[0])
