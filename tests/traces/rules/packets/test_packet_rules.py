"""The packet rules accept a legal capture, and report each forbidden change to it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from tests.traces.captures import Line, events
from zabcheck.model.properties import PROPERTIES
from zabcheck.traces.event import Ballot, Closed, Hex, Missing, Unrecognised
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.results.details.anomalies import AckBeforeNewleader, AnomalyKind
from zabcheck.traces.results.details.doubts import CaptureLossCause
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.rules.base import ValidationContext
from zabcheck.traces.rules.packets.leader_epochs import LeaderEpochRule
from zabcheck.traces.rules.packets.packet_order import PacketOrderRule

if TYPE_CHECKING:
    from collections.abc import Callable

L, A, B = 3, 1, 2
E1, E2 = 1 << 32, 2 << 32
Lines = list[Line]


def make_discovery(
    connection: int, learner: int, mode: str, last_zxid: int, end: int, leader: int = L, **more: Any
) -> Lines:
    """Return the packets from FOLLOWERINFO to DIFF, TRUNC or SNAP."""
    accepted = more.get("accepted", last_zxid >> 32)
    epoch = more.get("epoch", 1)
    kind = more.get("kind", "FOLLOWERINFO")
    reported_epoch = -1 if accepted == epoch else accepted
    return [
        Line(connection, learner, leader, kind, accepted << 32),
        Line(connection, leader, learner, "LEADERINFO", epoch << 32),
        Line(connection, learner, leader, "ACKEPOCH", last_zxid, reported_epoch),
        Line(connection, leader, learner, mode, end),
    ]


def make_activation(connection: int, learner: int, epoch: int = 1, leader: int = L) -> Lines:
    """Return the packets from NEWLEADER to the first PING."""
    return [
        Line(connection, leader, learner, "NEWLEADER", epoch << 32),
        Line(connection, learner, leader, "ACK", epoch << 32),
        Line(connection, leader, learner, "UPTODATE"),
        Line(connection, learner, leader, "ACK", epoch << 32),
        Line(connection, leader, learner, "PING", epoch << 32),
        Line(connection, learner, leader, "PING", 0),
    ]


def make_proposal(connection: int, learner: int, zxid: int, leader: int = L) -> Lines:
    return [Line(connection, leader, learner, "PROPOSAL", zxid, body=zxid << 32 | 50)]


def make_broadcast(zxid: int, *ends: tuple[int, int], leader: int = L) -> Lines:
    """Return the PROPOSAL, ACK and COMMIT of one transaction on each (connection, learner) pair."""
    lines = [line for end in ends for line in make_proposal(*end, zxid, leader)]
    lines += [Line(c, learner, leader, "ACK", zxid) for c, learner in ends]
    return lines + [Line(c, leader, learner, "COMMIT", zxid) for c, learner in ends]


def make_legal_capture() -> Lines:
    """Return two epochs of leader 3 with two followers (one rejoins by DIFF) and an observer that gets SNAP."""
    lines = make_discovery(1, A, "DIFF", 0, 0)
    lines += make_activation(1, A)
    lines += make_discovery(2, B, "DIFF", 0, 0) + make_activation(2, B)
    lines += make_broadcast(E1 + 1, (1, A), (2, B)) + make_broadcast(E1 + 2, (1, A), (2, B))
    lines += [Line(1, A, L, "REQUEST"), Line(1, L, A, "SYNC"), Line(1, A, L, "REVALIDATE")]
    lines += make_broadcast(E1 + 3, (1, A))
    lines += make_discovery(3, B, "DIFF", E1 + 2, E1 + 3, accepted=1)
    lines += [*make_proposal(3, B, E1 + 3), Line(3, L, B, "COMMIT", E1 + 3)]
    lines += make_activation(3, B)
    lines += make_discovery(4, 4, "SNAP", 0, E1 + 3, kind="OBSERVERINFO") + make_activation(4, 4)
    lines += [
        *make_broadcast(E1 + 4, (1, A), (3, B)),
        Line(4, L, 4, "INFORM", E1 + 4, body=E1 + 4 << 32 | 50),
    ]
    # The same leader starts epoch 2. One follower reports an extra proposal and is truncated.
    begin = [
        make_discovery(5, A, "DIFF", E1 + 4, E1 + 4, epoch=2),
        make_discovery(6, B, "TRUNC", E1 + 5, E1 + 4, epoch=2),
    ]
    lines += [line for pair in zip(*begin, strict=True) for line in pair]
    lines += make_activation(5, A, 2) + make_activation(6, B, 2)
    return lines + make_broadcast(E2 + 1, (5, A), (6, B))


def run_packet_rules(lines: list[Any], *others: Any, last: tuple[Any, ...] = ()) -> ValidationContext:
    context = ValidationContext(build_recorded_ensemble(frozenset({1, 2, 3}), frozenset({4})))
    rules = [PacketOrderRule(context), LeaderEpochRule(context)]
    for event in [
        *make_election(),
        *others,
        *(events(lines) if lines and isinstance(lines[0], Line) else lines),
        *last,
    ]:
        for rule in rules:
            if handler := rule.get_handlers().get(type(event)):
                handler(event)
    for rule in rules:
        rule.finish()
    return context


def make_election() -> list[Any]:
    """Return votes between all pairs of voters, which prove that the capture observes all servers."""
    pairs = [(1, 2), (1, 3), (2, 3)]
    zero = Hex(0)
    return [
        Ballot(
            track=f"wire/e{a}{b}/x",
            seq=0,
            server=a,
            to=b,
            state="looking",
            leader=3,
            zxid=zero,
            epoch=zero,
            round=zero,
        )
        for a, b in pairs
    ]


def find_packet(
    lines: Lines, connection: int, type_: str, zxid: int | None = None, sender: int | None = None
) -> int:
    """Return the index of the first matching packet."""
    return next(
        i
        for i, line in enumerate(lines)
        if (line.connection, line.type) == (connection, type_)
        and zxid in (None, line.zxid)
        and sender in (None, line.server)
    )


def test_legal_capture_checks_every_property_without_findings() -> None:
    context = run_packet_rules(make_legal_capture())
    assert context.findings == []
    assert context.anomalies == []
    names = {p.name for rule in (PacketOrderRule, LeaderEpochRule) for p in rule.properties}
    assert {name for name in PROPERTIES if context.get_check_count(name)} == names


def drop_packet(
    connection: int, type_: str, zxid: int | None = None, sender: int | None = None
) -> Callable[[Lines], None]:
    def drop(lines: Lines) -> None:
        del lines[find_packet(lines, connection, type_, zxid, sender)]

    return drop


def change_packet(
    connection: int, type_: str, zxid: int | None = None, /, **fields: Any
) -> Callable[[Lines], None]:
    def change(lines: Lines) -> None:
        line = lines[find_packet(lines, connection, type_, zxid)]
        for key, value in fields.items():
            setattr(line, key, value)

    return change


def move_packet(connection: int, type_: str, zxid: int | None, by: int) -> Callable[[Lines], None]:
    def move(lines: Lines) -> None:
        index = find_packet(lines, connection, type_, zxid)
        lines.insert(index + by, lines.pop(index))

    return move


def remove_ackepoch_quorum(lines: Lines) -> None:
    lines[:] = [line for line in lines if line.connection != 1]
    index = find_packet(lines, 2, "ACKEPOCH")
    lines[index].epoch = -1


def lead_two_epochs(lines: Lines) -> None:
    """Let server 3 continue epoch 1 with server 2 after it has offered epoch 2 to server 1."""
    lines[:] = lines[: find_packet(lines, 5, "FOLLOWERINFO")]
    lines += make_discovery(5, A, "DIFF", E1 + 4, E1 + 4, epoch=2)[:2]
    lines += make_broadcast(E1 + 5, (3, B))


def reoffer_earlier_epoch(lines: Lines) -> None:
    lines += make_discovery(7, B, "DIFF", E1 + 4, E1 + 4, accepted=1, epoch=1)


def add_second_leader(lines: Lines) -> None:
    lines += make_discovery(7, B, "DIFF", E2 + 1, E2 + 1, 1, accepted=1, epoch=2) + make_activation(
        7, B, 2, 1
    )


def lose_committed_history(lines: Lines) -> None:
    """Let server 1 lead epoch 3 without a commit of epoch 2."""
    lines += make_discovery(7, B, "DIFF", E1 + 4, E1 + 4, 1, accepted=2, epoch=3) + make_activation(
        7, B, 3, 1
    )


FORBIDDEN = {
    "no LEADERINFO": (drop_packet(1, "LEADERINFO"), "PacketOrder", FindingKind.UNEXPECTED_PACKET),
    "no ACKEPOCH": (drop_packet(1, "ACKEPOCH"), "PacketOrder", FindingKind.UNEXPECTED_PACKET),
    "no DIFF": (drop_packet(1, "DIFF"), "PacketOrder", FindingKind.UNEXPECTED_PACKET),
    "no NEWLEADER": (drop_packet(1, "NEWLEADER"), "PacketOrder", FindingKind.UNEXPECTED_PACKET),
    "no acknowledgement of NEWLEADER": (
        drop_packet(1, "ACK", E1),
        "PacketOrder",
        FindingKind.PREMATURE_PACKET,
    ),
    "no UPTODATE": (drop_packet(1, "UPTODATE"), "PacketOrder", FindingKind.UNEXPECTED_PACKET),
    "a second NEWLEADER": (
        change_packet(1, "UPTODATE", type="NEWLEADER", zxid=E1),
        "PacketOrder",
        FindingKind.UNEXPECTED_PACKET,
    ),
    "LEADERINFO before FOLLOWERINFO": (
        move_packet(2, "LEADERINFO", None, -1),
        "PacketOrder",
        FindingKind.PREMATURE_PACKET,
    ),
    "ACKEPOCH before LEADERINFO": (
        move_packet(2, "ACKEPOCH", None, -1),
        "PacketOrder",
        FindingKind.PREMATURE_PACKET,
    ),
    "DIFF before ACKEPOCH": (move_packet(2, "DIFF", None, -1), "PacketOrder", FindingKind.PREMATURE_PACKET),
    "a request before UPTODATE": (
        change_packet(1, "ACK", E1, type="REQUEST", zxid=None),
        "PacketOrder",
        FindingKind.UNEXPECTED_PACKET,
    ),
    "an unknown packet": (change_packet(1, "SYNC", type="99"), "PacketOrder", FindingKind.UNEXPECTED_PACKET),
    "a missing proposal": (
        drop_packet(2, "PROPOSAL", E1 + 1),
        "ProposalConsistent",
        FindingKind.PROPOSAL_PACKET_OUT_OF_ORDER,
    ),
    "a proposal twice": (
        change_packet(2, "PROPOSAL", E1 + 2, zxid=E1 + 1),
        "ProposalConsistent",
        FindingKind.PROPOSAL_PACKET_OUT_OF_ORDER,
    ),
    "a proposal of another epoch": (
        change_packet(2, "PROPOSAL", E1 + 1, zxid=E2 + 1),
        "ProposalConsistent",
        FindingKind.PROPOSAL_OF_WRONG_EPOCH,
    ),
    "a gap at the start of a DIFF": (
        change_packet(3, "ACKEPOCH", zxid=E1 + 1),
        "ProposalConsistent",
        FindingKind.PROPOSAL_PACKET_OUT_OF_ORDER,
    ),
    "a gap after a SNAP": (
        change_packet(4, "SNAP", zxid=E1 + 2),
        "ProposalConsistent",
        FindingKind.PROPOSAL_PACKET_OUT_OF_ORDER,
    ),
    "a gap of INFORMs": (
        change_packet(4, "INFORM", zxid=E1 + 5),
        "ProposalConsistent",
        FindingKind.PROPOSAL_PACKET_OUT_OF_ORDER,
    ),
    "a missing commit": (
        drop_packet(2, "COMMIT", E1 + 1),
        "CommitConsistent",
        FindingKind.COMMIT_PACKET_OUT_OF_ORDER,
    ),
    "a commit without a proposal": (
        change_packet(2, "COMMIT", E1 + 2, zxid=E1 + 7),
        "CommitConsistent",
        FindingKind.COMMIT_PACKET_OUT_OF_ORDER,
    ),
    "an acknowledgement without a proposal": (
        change_packet(2, "ACK", E1 + 2, zxid=E1 + 7),
        "AckConsistent",
        FindingKind.ACK_OF_UNSENT_ZXID,
    ),
    "an acknowledgement of another epoch": (
        change_packet(1, "ACK", E1, zxid=E2),
        "AckConsistent",
        FindingKind.ACK_OF_UNSENT_ZXID,
    ),
    "an acknowledgement before NEWLEADER": (
        move_packet(1, "ACK", E1, -1),
        "AckConsistent",
        FindingKind.ACK_OF_UNSENT_ZXID,
    ),
    "DIFF that ends later": (
        change_packet(3, "DIFF", zxid=E1 + 9),
        "SyncContent",
        FindingKind.INCOMPLETE_DIFF,
    ),
    "DIFF for a learner that is ahead": (
        change_packet(6, "TRUNC", type="DIFF"),
        "SyncContent",
        FindingKind.WRONG_SYNC_ZXID,
    ),
    "TRUNC to a later zxid": (
        change_packet(6, "TRUNC", zxid=E1 + 6),
        "SyncContent",
        FindingKind.WRONG_SYNC_ZXID,
    ),
    "NEWLEADER of another epoch": (
        change_packet(1, "NEWLEADER", zxid=E2),
        "SyncContent",
        FindingKind.WRONG_NEWLEADER_ZXID,
    ),
    "ACKEPOCH without -1 for an accepted epoch": (
        change_packet(3, "ACKEPOCH", epoch=1),
        "EpochAnswer",
        FindingKind.WRONG_ACK_EPOCH,
    ),
    "ACKEPOCH with -1 for a new epoch": (
        change_packet(1, "ACKEPOCH", epoch=-1),
        "EpochAnswer",
        FindingKind.WRONG_ACK_EPOCH,
    ),
    "ACKEPOCH after accepting a later epoch": (
        change_packet(1, "FOLLOWERINFO", zxid=2 << 32),
        "EpochAnswer",
        FindingKind.WRONG_ACK_EPOCH,
    ),
    "an epoch that was accepted": (
        change_packet(1, "FOLLOWERINFO", zxid=E1),
        "EpochSupport",
        FindingKind.PACKET_WITHOUT_QUORUM,
    ),
    "synchronization without an ACKEPOCH quorum": (
        remove_ackepoch_quorum,
        "EpochSupport",
        FindingKind.PACKET_WITHOUT_QUORUM,
    ),
    "serves without a quorum": (
        change_packet(1, "ACK", E1, zxid=0),
        "ActivationSupport",
        FindingKind.PACKET_WITHOUT_QUORUM,
    ),
    "a commit without acknowledgement": (
        drop_packet(1, "ACK", E1 + 3),
        "CommitSupport",
        FindingKind.PACKET_WITHOUT_QUORUM,
    ),
    "a commit before its acknowledgement": (
        move_packet(1, "ACK", E1 + 3, 1),
        "CommitSupport",
        FindingKind.PACKET_WITHOUT_QUORUM,
    ),
    "an observer's acknowledgement counts": (
        change_packet(1, "ACK", E1 + 3, connection=4, server=4),
        "CommitSupport",
        FindingKind.PACKET_WITHOUT_QUORUM,
    ),
    "other bytes": (change_packet(2, "PROPOSAL", E1 + 2, body=7), "SameZxid", FindingKind.PROPOSAL_MISMATCH),
    "two epochs at once": (lead_two_epochs, "Leadership2", FindingKind.SUPERSEDED_EPOCH),
    "back to an earlier epoch": (reoffer_earlier_epoch, "Leadership2", FindingKind.SUPERSEDED_EPOCH),
    "two leaders of an epoch": (add_second_leader, "Leadership2", FindingKind.TWO_LEADERS),
    "committed history is lost": (
        lose_committed_history,
        "LeaderLogCompleteness",
        FindingKind.INCOMPLETE_INITIAL_HISTORY,
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", FORBIDDEN)
def test_forbidden_change_yields_finding(name: str) -> None:
    change, property_name, kind = FORBIDDEN[name]
    lines = make_legal_capture()
    change(lines)
    findings = run_packet_rules(lines).findings
    assert (property_name, kind) in {(finding.property, finding.kind) for finding in findings}
    for finding in findings:
        assert finding.events
        assert all((finding.observed, finding.allowed, finding.guard))


def test_every_packet_property_has_a_forbidden_change() -> None:
    names = {p.name for rule in (PacketOrderRule, LeaderEpochRule) for p in rule.properties}
    assert {name for _, name, _ in FORBIDDEN.values()} == names


def test_attributes_loss_of_acked_history_to_zookeeper_4646() -> None:
    lines = make_discovery(1, A, "DIFF", E1 + 2, E1 + 3, accepted=1, epoch=2) + make_proposal(1, A, E1 + 3)
    lines += [Line(1, L, A, "COMMIT", E1 + 3), *make_activation(1, A, 2)]
    lines += make_discovery(2, B, "DIFF", E1 + 2, E1 + 2, A, accepted=1, epoch=3) + make_activation(
        2, B, 3, A
    )
    (finding,) = run_packet_rules(lines).findings
    assert (finding.property, finding.known_bug) == ("LeaderLogCompleteness", "ZOOKEEPER-4646")
    lines = [line for line in lines if not (line.connection == 1 and line.type == "ACK")]
    assert "ZOOKEEPER-4643" in {other.known_bug for other in run_packet_rules(lines).findings}


def test_attributes_early_epoch_adoption_to_zookeeper_4643() -> None:
    lines = make_legal_capture() + make_discovery(7, A, "DIFF", E1 + 4, E2 + 1, accepted=2, epoch=3)
    lines += [*make_proposal(7, A, E2 + 1), Line(7, L, A, "COMMIT", E2 + 1), *make_activation(7, A, 3)[:2]]
    lines += make_discovery(8, B, "DIFF", E1 + 4, E1 + 4, A, accepted=2, epoch=4) + make_activation(
        8, B, 4, A
    )
    (finding,) = run_packet_rules(lines).findings
    assert (finding.property, finding.known_bug) == ("LeaderLogCompleteness", "ZOOKEEPER-4643")


def test_flags_proposal_ack_before_newleader_ack() -> None:
    lines = make_discovery(1, A, "DIFF", 0, 0) + make_activation(1, A)
    lines += make_discovery(2, B, "DIFF", 0, 0)[:4] + make_proposal(2, B, E1 + 1)
    lines += [Line(2, L, B, "NEWLEADER", E1), Line(2, B, L, "ACK", E1 + 1), Line(2, B, L, "ACK", E1)]
    context = run_packet_rules(lines)
    assert context.findings == []
    (anomaly,) = context.anomalies
    assert anomaly.detail == AckBeforeNewleader(learner=B, epoch=1, zxid=E1 + 1)


def test_flags_epoch_that_does_not_start_at_one() -> None:
    first = E1 + 0xFFFFFFF1
    lines = (
        make_discovery(1, A, "DIFF", 0, 0)
        + make_activation(1, A)
        + make_discovery(2, B, "DIFF", 0, 0)
        + make_activation(2, B)
    )
    context = run_packet_rules(lines + make_broadcast(first, (1, A), (2, B)))
    assert context.findings == []
    assert {item.kind for item in context.anomalies} == {AnomalyKind.UNUSUAL_EPOCH_START}


def test_omitted_digest_is_only_an_anomaly() -> None:
    lines = make_legal_capture()
    change_packet(3, "PROPOSAL", E1 + 3, body=7 << 32 | 38)(lines)
    context = run_packet_rules(lines)
    assert context.findings == []
    assert [item.kind for item in context.anomalies] == [AnomalyKind.DIGEST_OMITTED]


def test_first_proposal_may_overlap_snapshot() -> None:
    lines = make_legal_capture()
    change_packet(4, "SNAP", zxid=E1 + 4)(lines)
    assert run_packet_rules(lines).findings == []


def test_learner_at_counter_zero_may_be_ahead_of_diff() -> None:
    lines = make_discovery(1, A, "DIFF", E1, E1, accepted=1, epoch=2)
    change_packet(1, "DIFF", zxid=5)(lines)
    assert run_packet_rules(lines + make_activation(1, A, 2)).findings == []


@pytest.mark.parametrize("kind", [Missing, Unrecognised])
def test_lost_frame_leaves_check_undecided(kind: Any) -> None:
    lines = make_legal_capture()
    index = find_packet(lines, 1, "ACK", E1 + 3)
    all_events: list[Any] = list(events(lines))
    missing = all_events[index]
    later = next(i for i, item in enumerate(all_events) if i > index and item.track == missing.track)
    captured = all_events[:index] + all_events[index + 1 : later]
    captured += [kind(track=missing.track, seq=missing.seq, server=1, what="lost")]
    captured += [item for item in all_events[later:] if not item.track.startswith("wire/1/")]
    context = run_packet_rules(captured)
    assert context.findings == []
    assert AnomalyKind.UNDECIDED in {item.kind for item in context.anomalies}


def test_ack_of_server_zero_counts_towards_quorum() -> None:
    lines = make_discovery(1, 0, "DIFF", 0, 0) + make_activation(1, 0) + make_broadcast(E1 + 1, (1, 0))
    context = ValidationContext(build_recorded_ensemble(frozenset({0, L}), frozenset()))
    rule = LeaderEpochRule(context)
    for item in events(lines):
        rule.get_handlers()[type(item)](item)
    rule.finish()
    assert (context.findings, context.anomalies) == ([], [])
    assert context.get_check_count("CommitSupport") == 1


def test_unobserved_voter_leaves_quorum_undecided() -> None:
    lines = [line for line in make_legal_capture() if line.connection == 1]
    drop_packet(1, "ACK", E1 + 2)(lines)
    observed = run_packet_rules(lines)
    assert {item.property for item in observed.findings} == {"CommitSupport"}
    context = ValidationContext(build_recorded_ensemble(frozenset({1, 2, 3}), frozenset({4})))
    rule = LeaderEpochRule(context)
    for item in events(lines):
        rule.get_handlers()[type(item)](item)
    rule.finish()
    assert context.findings == []
    assert {item.kind for item in context.anomalies} == {AnomalyKind.UNDECIDED}


def test_capture_without_epoch_start_leaves_quorums_undecided() -> None:
    lines = [line for line in make_legal_capture() if line.connection in (3, 4)]
    before = Missing(track="wire/9/a-b", seq=0, server=1, what="the connection began before the capture")
    context = run_packet_rules(lines, before)
    assert context.findings == []
    assert {item.kind for item in context.anomalies} == {AnomalyKind.UNDECIDED}


def test_reconfiguration_leaves_quorums_undecided() -> None:
    lines = make_legal_capture()
    drop_packet(1, "ACK", E1 + 3)(lines)
    change_packet(1, "COMMIT", E1 + 4, type="COMMITANDACTIVATE")(lines)
    context = run_packet_rules(lines)
    assert context.findings == []
    (dropped,) = (anomaly.detail for anomaly in context.anomalies)
    assert (dropped.property_name, dropped.cause) == ("CommitSupport", CaptureLossCause.RECONFIGURED)


def test_later_unreadable_connection_drops_deferred_finding() -> None:
    lines = [line for line in make_legal_capture() if line.connection == 1]
    drop_packet(1, "ACK", E1 + 2)(lines)
    late = Missing(track="wire/2/2-3", seq=0, server=2, what="bytes of the connection were not captured")
    assert run_packet_rules(lines).findings != []
    assert run_packet_rules(lines, last=(late,)).findings == []


def test_evicts_closed_connections() -> None:
    all_events = events(make_legal_capture())
    rule = PacketOrderRule(ValidationContext(build_recorded_ensemble(frozenset({1, 2, 3}))))
    for event in all_events:
        rule.get_handlers()[type(event)](event)
    for event in {e.track: e for e in all_events}.values():
        rule.get_handlers()[Closed](Closed(track=event.track, seq=0, connection=event.connection))
    assert len(rule._connections) == 0  # noqa: SLF001 - the test is about memory use
