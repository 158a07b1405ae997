"""Each property holds on a legal recording, and is violated after one change to it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from tests.traces.story import (
    ONE,
    TWO,
    Story,
    add_broadcast,
    add_disk,
    add_election,
    add_operation,
    add_start,
    add_sync,
    legal,
    vote,
)
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.traces.event import (
    Activated,
    Alarm,
    Applied,
    Base,
    Committed,
    Counted,
    ElectionBegan,
    Epochs,
    EpochSet,
    Hex,
    LearnerCame,
    Loaded,
    Looking,
    NewleaderReceived,
    Notified,
    Operation,
    Proposed,
    Record,
    Refused,
    RoleTaken,
    Snapshot,
    SyncInputs,
    SyncReceived,
    SyncSent,
    Torn,
    UptodateReceived,
)
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.results.details.anomalies import AnomalyKind
from zabcheck.traces.results.details.doubts import LogMayPrecedeEpoch, SnapshotCoversGap
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.results.details.logs import TruncIgnored, VoteZxidDecreased
from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from collections.abc import Callable


def change(track: str, kind: type[Base], number: int, **fields: Any) -> Callable[[Story], None]:
    def apply(story: Story) -> None:
        event_fields = story.find(track, kind, number)
        for name, value in fields.items():
            event_fields[name] = Hex(value) if isinstance(event_fields.get(name), Hex) else value

    return apply


def drop(track: str, kind: type[Base], *numbers: int) -> Callable[[Story], None]:
    def apply(story: Story) -> None:
        for number in sorted(numbers, reverse=True):
            story.drop(track, kind, number)

    return apply


def keep_discarded_proposal(story: Story) -> None:
    """Let server 1 keep an extra proposal of epoch 1, although it continues into epoch 2."""
    records = story.tracks["s1/disk"]
    index = records.index(story.find("s1/disk", Record, 2))
    extra = {**records[index - 1], "zxid": Hex(ONE + 3), "body": Hex(99)}
    records.insert(index, extra)


def lose_commit(story: Story) -> None:
    """Let servers 1 and 2 continue into epoch 2 without the last transaction of epoch 1."""
    for sid in (1, 2):
        story.drop(f"s{sid}/disk", Record, 1)


def lose_commit_everywhere(story: Story) -> None:
    """Remove the last transaction of epoch 1 from all servers, and give each a snapshot in epoch 2."""
    for sid in (1, 2, 3):
        story.drop(f"s{sid}/disk", Record, 1)
        add_snapshot(story, sid, TWO + 1)


def add_snapshot(story: Story, sid: int, zxid: int) -> None:
    """Add a second snapshot to a server's disk."""
    disk = story.tracks[f"s{sid}/disk"]
    index = disk.index(story.find(f"s{sid}/disk", Snapshot))
    disk.insert(index + 1, {"kind": Snapshot, "server": sid, "zxid": Hex(zxid)})


def lose_acked_history(story: Story) -> None:
    """Let server 1 restart and vote without history that it had acknowledged."""
    for kind in (Loaded, ElectionBegan):
        change("s1/log", kind, 2, zxid=ONE + 1)(story)
    own = [f for f in story.tracks["s1/log"] if f["kind"] is Notified]
    own[-1]["zxid"] = Hex(ONE + 1)


VIOLATIONS = [
    ("LeaderNamed", FindingKind.ROLE_CONTRADICTS_LEADER, change("s2/log", Notified, 0, leader=1)),
    ("VoteOrder", FindingKind.UNEXPECTED_VOTE, change("s1/log", Notified, 2, leader=2)),
    ("VoteOrder", FindingKind.UNEXPECTED_VOTE, change("s1/log", Notified, 2, round=2)),
    ("DecisionSupport", FindingKind.UNSUPPORTED_DECISION, change("s3/log", RoleTaken, 0, role="following")),
    ("DecisionSupport", FindingKind.UNSUPPORTED_DECISION, drop("s3/log", Notified, 1, 2)),
    ("Leadership2", FindingKind.EPOCH_ACTIVATED_TWICE, change("s3/log", Activated, 1, epoch=1)),
    (
        "ActivationSupport",
        FindingKind.ACTIVATION_WITHOUT_QUORUM,
        change("s3/log", Activated, 0, supporters=(3,)),
    ),
    ("ActivationSupport", FindingKind.UNCONNECTED_SUPPORTERS, change("s3/log", LearnerCame, 0, learner=2)),
    ("ActivationSupport", FindingKind.TOO_FEW_NEWLEADERS, drop("s1/log", NewleaderReceived, 0, 1)),
    ("EpochsMonotone", FindingKind.EPOCH_DECREASED, change("s3/log", Activated, 0, epoch=5)),
    ("VoteTruth", FindingKind.VOTE_DIFFERS_FROM_DISK, change("s1/log", ElectionBegan, 1, zxid=ONE + 1)),
    ("VoteTruth", FindingKind.WRONG_FIRST_VOTE, change("s1/log", Notified, 0, zxid=ONE)),
    (
        "VoteTruth",
        FindingKind.SYNC_DIFFERS_FROM_VOTE,
        change("s3/log", SyncInputs, 1, last_processed=ONE + 1),
    ),
    ("AckDurability", FindingKind.ACKED_HISTORY_LOST, lose_acked_history),
    ("SyncDecision", FindingKind.WRONG_SYNC_DECISION, change("s3/log", SyncSent, 0, mode="snap")),
    ("SyncDecision", FindingKind.WRONG_SYNC_DECISION, change("s3/log", SyncSent, 1, zxid=ONE + 1)),
    ("SyncAgreement", FindingKind.UNMATCHED_SYNC, change("s1/log", SyncReceived, 0, mode="trunc")),
    ("SyncAgreement", FindingKind.UNKNOWN_LEARNER_ZXID, change("s3/log", SyncInputs, 1, peer_last=ONE + 1)),
    ("ProposalOrder", FindingKind.PROPOSAL_OUT_OF_ORDER, change("s3/log", Proposed, 1, zxid=ONE + 3)),
    ("CommitOrder", FindingKind.COMMIT_OUT_OF_ORDER, change("s1/log", Committed, 1, zxid=ONE + 3)),
    ("CommitSupport", FindingKind.COMMIT_WITHOUT_QUORUM, drop("s3/log", Counted, 1)),
    ("TreeAgreement", FindingKind.DIGEST_MISMATCH, change("s1/log", Applied, 0, digest=1)),
    ("SameZxid", FindingKind.RECORD_MISMATCH, change("s2/disk", Record, 1, body=5)),
    ("LogContiguity", FindingKind.LOG_GAP, change("s2/disk", Record, 3, zxid=TWO + 3)),
    ("LogContiguity", FindingKind.EPOCH_START_MISMATCH, drop("s2/disk", Record, 2)),
    ("TotalOrder", FindingKind.EPOCH_END_MISMATCH, drop("s2/disk", Record, 1)),
    ("P2", FindingKind.EPOCH_END_MISMATCH, keep_discarded_proposal),
    ("P1s", FindingKind.COMMIT_MISSING_FROM_HISTORY, lose_commit),
    ("P1s", FindingKind.COMMIT_MISSING_FROM_HISTORY, lose_commit_everywhere),
    ("P1s", FindingKind.COMMIT_ON_TOO_FEW_DISKS, change("client/a", Operation, 1, zxid=TWO + 9)),
    ("EpochFiles", FindingKind.INCONSISTENT_EPOCH_FILES, change("s1/disk", Epochs, 0, current=1)),
    ("EpochFiles", FindingKind.INCONSISTENT_EPOCH_FILES, change("s1/disk", Epochs, 0, accepted=1)),
    ("MonotonicReads", FindingKind.REPLY_ZXID_DECREASED, change("client/a", Operation, 2, seen=TWO)),
    ("ClientOrder", FindingKind.WRITE_OUT_OF_ORDER, change("client/a", Operation, 1, zxid=ONE)),
    ("AcknowledgedWrites", FindingKind.WRITE_MISMATCH, change("client/a", Operation, 0, path="/b")),
    ("ReadsExplained", FindingKind.VALUE_MISMATCH, change("client/a", Operation, 2, value="z")),
]


def test_accepts_interrupted_update_of_current_epoch() -> None:
    story = legal()
    change("s1/disk", Epochs, 0, current=1, updating=True)(story)
    assert story.outcome().findings == ()


def test_the_learners_may_form_the_quorum_before_the_leader_counts_itself() -> None:
    story = legal()
    story.find("s3/log", Activated, 0)["supporters"] = (1, 2)
    kinds = {finding.kind for finding in story.outcome().findings}
    # In this story, server 2 has not connected.
    assert FindingKind.UNCONNECTED_SUPPORTERS in kinds
    assert FindingKind.ACTIVATION_WITHOUT_QUORUM not in kinds


def test_legal_recording_conforms() -> None:
    outcome = legal().outcome()
    assert outcome.findings == ()
    assert outcome.verdict == "conforms"
    decided = {result.property.name for result in outcome.properties if result.verdict == "holds"}
    assert decided >= {name for name, _, _ in VIOLATIONS}


@pytest.mark.slow
@pytest.mark.parametrize(("name", "kind", "mutate"), VIOLATIONS)
def test_single_change_yields_finding(name: str, kind: FindingKind, mutate: Callable[[Story], None]) -> None:
    story = legal()
    mutate(story)
    outcome = story.outcome()
    assert outcome.verdict == "violates"
    found = [finding for finding in outcome.findings if finding.property == name]
    assert kind in {finding.kind for finding in found}, outcome.findings
    assert all(f.observed and f.allowed and f.guard and f.events for f in found)


def test_short_log_of_an_earlier_candidate_does_not_excuse_an_unmatched_sync() -> None:
    story = Story()
    for sid in (1, 2):
        add_start(story, sid, 0)
        vote(story, f"s{sid}/log", sid, sid, 0, 0)
    vote(story, "s1/log", 2, 2, 0, 0)
    vote(story, "s1/log", 1, 2, 0, 0)
    add_election(story, 0, 0)
    add_sync(story, 0, 1)
    story.find("s1/log", SyncReceived)["mode"] = "trunc"
    for track, events in story.tracks.items():
        for fields in events:
            fields["wall"] = 0.0 if track == "s2/log" else 60.0
    (finding,) = story.outcome().findings
    assert (finding.kind, finding.doubt_reason) == (FindingKind.UNMATCHED_SYNC, None)


def add_observer_votes(story: Story) -> None:
    """Let server 3 send observer 4 the leader of epoch 1 with round 2, between two of its own votes."""
    vote(story, "s4/log", 3, 3, 0, 0)
    vote(story, "s4/log", 3, 3, 0, 1, round=2)
    vote(story, "s4/log", 3, 3, ONE + 2, 1)
    vote(story, "s4/log", 1, 1, ONE + 2, 1, state="following", round=2)


def enter_round_two(story: Story, *own: tuple[int, int, int]) -> None:
    """Let server 2 receive a vote for 1 in round 2, then its own first vote, then these own votes."""
    vote(story, "s2/log", 1, 1, ONE + 2, 1, round=2)
    vote(story, "s2/log", 2, 2, 0, 0)
    for leader, zxid, epoch in own:
        vote(story, "s2/log", 2, leader, zxid, epoch, round=2)


@pytest.mark.slow
def test_accepts_one_self_reply_with_previous_rounds_vote() -> None:
    new, old = (1, ONE + 2, 1), (2, 0, 0)
    for own in ((new, old), (old, new), (old, new, new)):
        story = legal()
        enter_round_two(story, *own)
        assert story.outcome().findings == ()
    for own in ((new, old, old), (old, old), (new, (3, 0, 0))):
        story = legal()
        enter_round_two(story, *own)
        assert [f.property for f in story.outcome().findings] == ["VoteOrder"]


def test_reports_leader_commit_missing_from_next_epoch() -> None:
    """Only the leader's log proves the commit: there is no client history, and a snapshot hides the gap."""
    story = Story()
    add_election(story, 0, 0)
    add_sync(story, 0, 1)
    add_broadcast(story, [ONE + 1, ONE + 2])
    add_election(story, ONE + 1, 1)
    add_sync(story, ONE + 1, 2)
    for sid in (1, 3):
        add_disk(story, sid, [ONE + 1, TWO + 1, TWO + 2], 2)
        add_snapshot(story, sid, TWO + 1)
    (finding,) = story.outcome().findings
    assert finding.property == "P1s"
    assert (finding.kind, finding.detail.zxid) == (FindingKind.COMMIT_MISSING_FROM_HISTORY, ONE + 2)


def test_gap_before_snapshot_needs_an_older_snapshot() -> None:
    """A snapshot inside the gap explains it, as does one that may have been purged."""
    for first, second, findings in (
        (0, None, ["LogContiguity"]),
        (0, ONE + 2, []),
        (ONE + 3, None, []),
    ):
        story = Story()
        add_disk(story, 1, [ONE + 1, ONE + 3, ONE + 4], 1)
        change("s1/disk", Snapshot, 0, zxid=first)(story)
        add_snapshot(story, 1, ONE + 4)
        if second is not None:
            add_snapshot(story, 1, second)
        assert [f.property for f in story.outcome().findings] == findings


def test_gap_is_no_loss_if_a_snapshot_may_have_the_commit() -> None:
    story = Story()
    add_disk(story, 1, [ONE + 1, ONE + 3, ONE + 4, TWO + 1], 2)
    add_snapshot(story, 1, ONE + 4)
    story.tracks["client/a"] = [legal().find("client/a", Operation) | {"zxid": Hex(ONE + 2), "seen": None}]
    outcome = story.outcome()
    assert outcome.status == "violation"
    assert {(finding.property, finding.doubt_reason) for finding in outcome.findings} == {
        ("LogContiguity", None),
        ("P1s", SnapshotCoversGap(1)),
    }


def test_no_guarantee_holds_after_a_wrong_synchronization() -> None:
    story = legal()
    change("s3/log", SyncSent, 1, zxid=ONE + 1)(story)
    verdicts = {result.property.name: result.verdict for result in story.outcome().properties}
    assert (verdicts["P1s"], verdicts["P2"]) == ("not decidable", "not decidable")


@pytest.mark.slow
def test_warns_that_older_copies_of_the_disks_also_lack_a_write() -> None:
    def has_warning(mutate) -> bool:
        story = legal()
        mutate(story)
        return any("copied before the write" in line for line in describe_outcome(story.outcome()))

    assert has_warning(change("client/a", Operation, 1, zxid=TWO + 9))
    assert not has_warning(lose_commit)


def test_a_violation_says_if_the_rest_was_not_read() -> None:
    story = legal()
    change("s2/disk", Record, 1, body=5)(story)
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3}), release="3.8.0"))
    validator.feed(story.events())
    outcome = validator.build_stopped_outcome("the time limit was reached")
    assert outcome.verdict == "violates"
    assert any("the time limit was reached" in remark for remark in outcome.remarks)


def test_attributes_commit_lost_in_log_gap_to_zookeeper_4541() -> None:
    story = Story()
    for sid in (1, 2, 3):
        add_disk(story, sid, [ONE + 1, *([ONE + 2] if sid > 1 else []), ONE + 3, TWO + 1], 2)
    add_snapshot(story, 1, TWO + 1)
    add_operation(story, "set", zxid=ONE + 2)
    findings = story.outcome().findings
    assert {(f.property, f.server, f.known_bug) for f in findings} == {
        ("LogContiguity", 1, "ZOOKEEPER-4541"),
        ("P1s", 1, "ZOOKEEPER-4541"),
    }


LEGAL_CHANGES: dict[str, Callable[[Story], Any]] = {
    "repeated record": lambda s: s.tracks["s1/disk"].append(dict(s.find("s1/disk", Record, 3))),
    "torn record": lambda s: s.add("s1/disk", Torn),
    "vote resent after a timeout": lambda s: s.tracks["s1/log"].insert(5, dict(s.tracks["s1/log"][4])),
    "epoch accepted but never activated": change("s2/disk", Epochs, 0, accepted=7),
    "lagging follower": drop("s2/disk", Record, 2, 3),
    "snapshot instead of records": lambda s: (
        change("s2/disk", Snapshot, 0, zxid=TWO + 1)(s),
        drop("s2/disk", Record, 0, 2)(s),
    ),
    "replies to an observer": add_observer_votes,
    "no log of the leader": lambda s: s.tracks.pop("s3/log"),
    "no disks": lambda s: [s.tracks.pop(f"s{sid}/disk") for sid in (1, 2, 3)],
    "no client": lambda s: s.tracks.pop("client/a"),
}


@pytest.mark.parametrize("name", LEGAL_CHANGES)
def test_unusual_but_legal_change_conforms(name: str) -> None:
    story = legal()
    LEGAL_CHANGES[name](story)
    outcome = story.outcome()
    assert outcome.findings == ()
    assert outcome.verdict == "conforms"


def test_skips_election_with_sequence_gap(golden) -> None:
    """The leader would lack a quorum without server 1's votes, but the sequence numbers reveal the gap."""
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3})))
    events = [event for event in legal().events() if event.track == "s3/log"]
    validator.feed(event for event in events if not (isinstance(event, Notified) and event.sender == 1))
    outcome = validator.build_outcome()
    assert outcome.findings == ()
    gap = validator.context.gaps.find("log", 3)
    assert gap.seq - gap.expected_seq == 2
    golden("\n".join(outcome.notes))
    (decisions,) = (j for j in outcome.properties if j.property.name == "DecisionSupport")
    assert decisions.verdict == "not decidable"


def test_shrinks_finding_to_minimal_events() -> None:
    story = legal()
    keep_discarded_proposal(story)
    (finding,) = story.outcome().findings
    assert finding.minimal
    assert {Hex(ONE + 3), Hex(TWO + 1)} <= {getattr(event, "zxid", None) for event in finding.events}


def test_anomalies_are_not_violations() -> None:
    story = legal()
    story.drop("s3/log", Activated, 0)
    story.drop("s1/log", UptodateReceived, 0)
    story.add("s2/log", Alarm, what="log thread died", text="SyncThread:2")
    story.add("s2/log", Refused, reason="the log is damaged")
    story.find("s1/log", Loaded)["digest"] = 1
    story.find("s3/log", Loaded)["digest"] = 2
    outcome = story.outcome()
    assert {a.kind for a in outcome.anomalies} == {
        AnomalyKind.SYNC_NOT_COMPLETED,
        AnomalyKind.EPOCH_NOT_ACTIVATED,
        AnomalyKind.LOG_THREAD_DIED,
        AnomalyKind.START_REFUSED,
        AnomalyKind.LOADED_DIGEST_MISMATCH,
    }
    assert not any(f.property in {"Leadership2", "ActivationSupport"} for f in outcome.findings)


def test_vote_logged_before_looking_may_be_processed() -> None:
    story = legal()
    votes = [f for f in story.tracks["s1/log"] if f["kind"] is Notified]
    votes[1]["my_state"] = "following"
    assert votes[1]["sender"] == 3
    story.tracks["s1/log"].remove(votes[1])
    story.tracks["s1/log"].insert(story.tracks["s1/log"].index(votes[0]), votes[1])
    assert story.outcome().findings == ()


@pytest.mark.slow
def test_own_vote_may_be_logged_after_election_ends() -> None:
    """Server 2 joins leader 3 in round 2 before its own vote of that round is logged.

    That line says LOOKING and follows the line with the role, but it is not the first vote of round 3.
    """
    story = legal()
    story.tracks["s2/log"].pop()
    vote(story, "s2/log", 2, 2, 0, 0)
    vote(story, "s2/log", 3, 1, 0, 0, round=2)
    vote(story, "s2/log", 3, 3, ONE + 2, 2, state="leading", round=2)
    vote(story, "s2/log", 1, 3, ONE + 2, 2, state="following", round=2)
    story.add("s2/log", RoleTaken, role="following", leader=3)
    vote(story, "s2/log", 2, 2, 0, 0, round=2)
    vote(story, "s2/log", 2, 3, ONE + 2, 2, state="following", round=2, my_state="following")
    story.add("s2/log", Looking)
    story.add("s2/log", ElectionBegan, zxid=0)
    vote(story, "s2/log", 2, 2, 0, 0, round=3)
    assert story.outcome().findings == ()
    story.tracks["s2/log"][-1]["round"] = Hex(4)
    assert [f.property for f in story.outcome().findings] == ["VoteOrder"]


@pytest.mark.parametrize(("next_round", "findings"), [(2, []), (3, []), (4, ["VoteOrder"])])
def test_later_round_may_be_ignored_during_finalize_wait(next_round: int, findings: list[str]) -> None:
    """During ``finalizeWait``, votes that are no better do not move server 2 to round 2.

    They do if its own vote had not arrived yet, so the next round may be 2 or 3.
    """
    story = legal()
    vote(story, "s2/log", 2, 2, 0, 0)
    vote(story, "s2/log", 3, 3, 0, 0)
    vote(story, "s2/log", 2, 3, 0, 0)
    vote(story, "s2/log", 1, 1, 0, 0, round=2)
    vote(story, "s2/log", 3, 3, 0, 0, round=2)
    story.add("s2/log", RoleTaken, role="following", leader=3)
    story.add("s2/log", Looking)
    story.add("s2/log", ElectionBegan, zxid=0)
    vote(story, "s2/log", 2, 2, 0, 0, round=next_round)
    assert [f.property for f in story.outcome().findings] == findings


def test_violates_tells_the_properties_apart() -> None:
    story = legal()
    drop("s3/log", Counted, 1)(story)
    outcome = story.outcome()
    assert outcome.violates("CommitSupport")
    assert not outcome.violates("ActivationSupport")


def test_reports_server_that_reloads_more_than_trunc_allows() -> None:
    story = legal()
    story.add("s2/log", SyncReceived, mode="trunc", zxid=ONE + 1)
    story.add("s2/log", Loaded, zxid=ONE + 2, snapshot=ONE + 2)
    (finding,) = (finding for finding in story.outcome().findings if finding.property == "P2")
    assert finding.detail == TruncIgnored(server=2, trunc_zxid=ONE + 1, loaded_zxid=ONE + 2)
    assert finding.known_bug == "ZOOKEEPER-1549"


@pytest.mark.parametrize(("mode", "expected"), [("diff", [VoteZxidDecreased(1, ONE, ONE + 1)]), ("snap", [])])
def test_vote_zxid_only_decreases_after_trunc_or_snap(mode: str, expected: list[VoteZxidDecreased]) -> None:
    story = Story()
    add_start(story, 1, ONE + 1)
    vote(story, "s1/log", 1, 1, ONE + 1, 1)
    story.add("s1/log", SyncReceived, mode=mode, zxid=ONE)
    story.add("s1/log", ElectionBegan, zxid=ONE)
    vote(story, "s1/log", 1, 1, ONE, 1, round=2)
    assert [
        finding.detail for finding in story.outcome().findings if finding.property == "VoteTruth"
    ] == expected


@pytest.mark.parametrize(("last_epoch", "doubt"), [(0, LogMayPrecedeEpoch(2)), (2, None)])
def test_reports_records_of_an_epoch_without_activation(
    last_epoch: int, doubt: LogMayPrecedeEpoch | None
) -> None:
    story = legal()
    story.drop("s3/log", Activated, 0)
    story.add("s2/log", EpochSet, epoch=0)
    story.add("s2/log", EpochSet, epoch=last_epoch)
    (finding,) = (finding for finding in story.outcome().findings if finding.property == "Integrity")
    assert (finding.kind, finding.detail.epoch) == (FindingKind.RECORD_OF_UNACTIVATED_EPOCH, 1)
    assert finding.doubt_reason == doubt
