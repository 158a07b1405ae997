"""Commits that rely on an acknowledgement which is void since: found in a capture and in logs, and nothing else is."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.traces.captures import Line, events
from tests.traces.rules.packets.test_packet_rules import (
    E1,
    A,
    B,
    L,
    joined,
    joining,
    judged,
    proposed,
    written,
)
from tests.traces.story import Story
from zabcheck.traces import event as e
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from zabcheck.traces.results.finding import Finding

LAST = E1 + 3
"""The proposal that is committed with too few copies; those before it are committed rightly."""
ONE_COPY = "0x100000003 was committed with one copy on disk"


def back(mode: str, had: int, end: int, sid: int = A, kind: str = "FOLLOWERINFO") -> list[Line]:
    """A learner returns on connection 5, and is sent the open proposal again."""
    lines = joining(5, sid, mode, had, end, accepted=1, kind=kind)
    return lines + ([] if kind == "OBSERVERINFO" else proposed(5, sid, LAST))


def acknowledged(connection: int, sid: int) -> list[Line]:
    return [Line(connection, sid, L, "ACK", LAST)]


def commits(connection: int, sid: int) -> list[Line]:
    return [Line(connection, L, sid, "COMMIT", LAST)]


BEFORE = [
    *joining(1, A, "DIFF", 0, 0),
    *joined(1, A),
    *joining(2, B, "DIFF", 0, 0),
    *joined(2, B),
    *written(E1 + 1, (1, A), (2, B)),
    *written(E1 + 2, (1, A), (2, B)),
    *proposed(1, A, LAST),
    *proposed(2, B, LAST),
    *acknowledged(1, A),
]
TRUNC = back("TRUNC", LAST, E1 + 2)
NEWLEADER = joined(5, A)[:1]
CAPTURES = {
    "TRUNC": ([*TRUNC, *NEWLEADER, *commits(5, A)], "violated"),
    "TRUNC, and the other follower is told": ([*TRUNC, *NEWLEADER, *commits(2, B)], "violated"),
    "TRUNC that is seen after the commit": ([*commits(2, B), *TRUNC, *NEWLEADER, *commits(5, A)], "violated"),
    "SNAP": ([*back("SNAP", LAST, E1 + 2), *NEWLEADER, *commits(5, A)], "violated"),
    "less on disk after a restart": ([*back("DIFF", E1 + 2, E1 + 2), *NEWLEADER, *commits(5, A)], "violated"),
    "an empty disk after a restart": ([*back("SNAP", 0, E1 + 2), *NEWLEADER, *commits(5, A)], "violated"),
    "the old connection says it again": (
        [*TRUNC, *NEWLEADER, *acknowledged(1, A), *commits(5, A)],
        "violated",
    ),
    "acknowledged again": ([*TRUNC, *joined(5, A), *acknowledged(5, A), *commits(5, A)], "holds"),
    "the other follower has it": ([*TRUNC, *NEWLEADER, *acknowledged(2, B), *commits(5, A)], "holds"),
    "nothing cut": ([*back("DIFF", LAST, LAST)[:4], *NEWLEADER, *commits(5, A)], "holds"),
    "committed before it returned": (
        [*commits(1, A), *joining(5, A, "DIFF", LAST, LAST, accepted=1)],
        "holds",
    ),
    "the commit may be older than TRUNC": ([*TRUNC, *commits(5, A), *NEWLEADER], "in doubt"),
}


@pytest.mark.parametrize("name", CAPTURES)
def test_a_capture(name: str) -> None:
    lines, expected = CAPTURES[name]
    assert (
        verdict([f for f in judged([*BEFORE, *lines]).findings if f.property == "CommitSupport"]) == expected
    )


def verdict(findings: list[Finding]) -> str:
    """The findings about the last proposal; each names its copies."""
    assert all(found.observed.startswith(ONE_COPY) for found in findings)
    assert len(findings) <= 1
    return "holds" if not findings else "in doubt" if findings[0].doubt else "violated"


def test_an_observer_has_no_copy_that_counts() -> None:
    seen = [*TRUNC, *NEWLEADER, Line(4, 4, L, "ACK", LAST), *commits(5, A)]
    lines = [*BEFORE, *joining(4, 4, "SNAP", 0, E1 + 2, kind="OBSERVERINFO"), *joined(4, 4), *seen]
    assert verdict([f for f in judged(lines).findings if f.property == "CommitSupport"]) == "violated"


Steps = list[tuple[type[e.Base], dict[str, int]]]


def counted(sender: int, zxid: int = LAST) -> Steps:
    return [(e.Counted, {"zxid": zxid, "sender": sender})]


def returns(had: int, learner: int = A) -> Steps:
    """The inputs of the decision how to synchronize a learner, when all but the last proposal is committed."""
    ends = {"max_committed": E1 + 2, "min_committed": E1 + 1, "last_processed": E1 + 2}
    return [(e.SyncInputs, {"learner": learner, "peer_last": had, **ends})]


COMMIT: Steps = [(e.Committed, {"zxid": LAST})]
LOGS = {
    "TRUNC": ([*counted(A), *returns(LAST), *counted(L), *COMMIT], "violated"),
    "less on disk after a restart": ([*counted(A), *returns(E1 + 2), *counted(L), *COMMIT], "violated"),
    "an empty disk after a restart": ([*counted(A), *returns(0), *counted(L), *COMMIT], "violated"),
    "the leader has no copy yet": ([*counted(A), *returns(LAST), *counted(B), *COMMIT], "violated"),
    "an observer acknowledges": (
        [*counted(A), *returns(LAST), *counted(4), *counted(L), *COMMIT],
        "violated",
    ),
    "acknowledged again": ([*counted(A), *returns(LAST), *counted(A), *counted(L), *COMMIT], "holds"),
    "the other follower has it": ([*counted(A), *counted(B), *returns(LAST), *counted(L), *COMMIT], "holds"),
    "another learner returns": ([*counted(A), *returns(LAST, B), *counted(L), *COMMIT], "holds"),
    "the commit may be older than TRUNC": ([*counted(A), *counted(L), *returns(LAST), *COMMIT], "in doubt"),
    "committed and not applied": ([*counted(A), *counted(L), *COMMIT, *returns(LAST)], "in doubt"),
}


@pytest.mark.parametrize("name", LOGS)
def test_a_log_of_a_leader(name: str) -> None:
    steps, expected = LOGS[name]
    story = Story()
    begin: Steps = [(e.Started, {}), (e.Proposed, {"zxid": LAST})]
    for kind, fields in [*begin, *steps]:
        story.add(f"s{L}/log", kind, **fields)
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3}), frozenset({4})))
    validator.feed(story.events())
    outcome = validator.build_outcome()
    assert verdict([f for f in outcome.findings if f.property == "CommitSupport"]) == expected
    assert [remark.endswith("shows") for remark in outcome.remarks] == [True] * (expected == "violated")


@pytest.mark.parametrize("lost", [False, True])
def test_what_became_of_it(lost: bool) -> None:  # noqa: FBT001 - a parameter of the test
    lines = [*BEFORE, *CAPTURES["TRUNC"][0]]
    end = E1 + 2 if lost else LAST
    lines += joining(6, A, "DIFF", end, end, B, accepted=1, epoch=2) + joined(6, A, 2, B)
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3})))
    validator.feed(events(lines))
    (remark,) = validator.build_outcome().remarks
    assert remark.startswith(ONE_COPY)
    assert ("it is gone" in remark, "nothing is lost yet" in remark) == (lost, not lost)


def test_a_loss_leaves_no_doubt() -> None:
    """A leader commits, cuts a copy, and dies; the next epoch begins without the transaction."""
    story = Story()
    begin: Steps = [(e.Started, {}), (e.Proposed, {"zxid": LAST})]
    for kind, fields in [*begin, *counted(A), *counted(L), *COMMIT, *returns(LAST)]:
        story.add(f"s{L}/log", kind, **fields)
    story.add(f"s{A}/log", e.Started)
    story.add(f"s{A}/log", e.RoleTaken, role="leading", leader=A)
    for kind, fields in returns(E1 + 2, B):
        story.add(f"s{A}/log", kind, **fields)
    story.add(f"s{A}/log", e.Activated, epoch=2, supporters=(A, B))
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3})))
    validator.feed(story.events())
    outcome = validator.build_outcome()
    assert outcome.violates("P1s")
    assert outcome.remarks[0].endswith("it is gone")
