"""Every kind of finding, anomaly and doubt describes itself, in sentences that are pinned by a golden file."""

from __future__ import annotations

import runpy
import subprocess
import sys
from typing import get_args, get_type_hints

import pytest

from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.state.messages import Role, Vote
from zabcheck.traces.event import Alarm, Hex
from zabcheck.traces.results.details import anomalies, clients, disks, doubts, kinds, logs, packets, steps
from zabcheck.traces.results.details.evidence import Basis, NeededEvidence
from zabcheck.traces.results.details.kinds import FindingDetail, FindingKind
from zabcheck.traces.results.finding import Anomaly, Finding
from zabcheck.traces.rules.logs.lost_lines import WEIGHERS

ONE_COPY = logs.UnderReplicatedCommit(
    Hex(0x100000003), frozenset({3}), frozenset({1, 2, 3}), (logs.RevokedAck(1, Hex(0x100000002)),)
)
FINDINGS = [
    logs.UnexpectedVote(
        1,
        Vote(2, Zxid(1, 2), 1),
        1,
        (Vote(1, Zxid(1, 2), 1), Vote(3, Zxid(1, 2), 1)),
        frozenset({1, 2}),
    ),
    logs.UnsupportedDecision(
        server=3,
        role="leading",
        leader=None,
        candidate=3,
        received=(
            logs.ReceivedVote(sender=1, role=Role.LOOKING, leader=1),
            logs.ReceivedVote(sender=3, role=Role.LOOKING, leader=3),
        ),
        has_quorum=False,
    ),
    logs.RoleContradictsLeader(sender=3, role="leading", leader=4),
    logs.UnsentVote(
        sender=1,
        vote=logs.VoteValue(leader=3, zxid=0, epoch=0),
        round=1,
        logged_votes=frozenset(
            {
                logs.VoteValue(leader=1, zxid=0, epoch=0),
                logs.VoteValue(leader=1, zxid=4294967298, epoch=1),
                logs.VoteValue(leader=2, zxid=0, epoch=0),
                logs.VoteValue(leader=3, zxid=4294967298, epoch=1),
                logs.VoteValue(leader=1, zxid=8589934594, epoch=2),
            }
        ),
    ),
    logs.TruncIgnored(server=3, trunc_zxid=Hex(0x100000001), loaded_zxid=Hex(0x100000002)),
    logs.VoteDiffersFromDisk(server=1, vote_zxid=Hex(0x100000002), loaded_zxid=Hex(0x200000002)),
    logs.WrongFirstVote(server=1, leader=1, vote_zxid=Hex(0x200000002), election_zxid=Hex(0x100000002)),
    logs.VoteZxidDecreased(server=1, zxid=Hex(0x100000001), previous_zxid=Hex(0x100000002)),
    logs.EpochDecreased(server=3, epoch=1, previous_epoch=3),
    logs.SyncDiffersFromVote(leader=3, last_processed=Hex(0x100000004), vote_zxid=Hex(0x100000002)),
    logs.EpochActivatedTwice(leader=3, epoch=1, first_leader=3),
    logs.ActivationWithoutQuorum(
        leader=3, epoch=Hex(0x1), supporters=frozenset({1, 3}), voters=frozenset({1, 2})
    ),
    logs.UnconnectedSupporters(epoch=Hex(0x1), unconnected=frozenset({1}), connected=frozenset({3})),
    logs.LoggedTransactionLost(server=1, zxid=Hex(0x100000002), zxid_after_restart=Hex(0x0)),
    logs.AckedHistoryLost(server=1, epoch=0, initial_zxid=Hex(0x100000002), zxid_after_restart=Hex(0x0)),
    logs.CommitOmittedByEpoch(zxid=Hex(0x200000001), leader=3, epoch=4, initial_zxid=Hex(0x100000001)),
    logs.DiscardedProposalKept(
        server=2, zxid=Hex(0x200000001), current_epoch=4, omitting_epoch=3, initial_zxid=Hex(0x100000001)
    ),
    logs.TooFewNewleaders(server=1, activation_count=2, newleader_count=1),
    logs.AckedEpochLost(server=1, vote_epoch=0, activation_count=2, newleader_count=1),
    logs.WrongSyncDecision(
        3,
        1,
        "snap",
        Hex(0x100000004),
        frozenset({logs.SyncChoice("diff", 4, 4), logs.SyncChoice("trunc", 0, 3)}),
        Hex(0x1),
        Hex(0x2),
        Hex(0x3),
        Hex(0x4),
    ),
    logs.UnmatchedSync(1, "trunc", Hex(0x100000002), frozenset()),
    logs.UnknownLearnerZxid(3, 1, Hex(0x5), frozenset({2, 3})),
    logs.ProposalOutOfOrder(server=3, zxid=Hex(0x200000002), previous_zxid=Hex(0x300000001)),
    logs.CommitOutOfOrder(server=1, zxid=Hex(0x100000002), previous_zxid=Hex(0x100000002)),
    logs.ApplyOutOfOrder(server=3, zxid=Hex(0x200000002), previous_zxid=Hex(0x200000002)),
    logs.CommitWithoutQuorum(
        leader=3, zxid=Hex(0x100000001), ack_count=0, ackers=frozenset(), voters=frozenset({1, 2, 3})
    ),
    ONE_COPY,
    logs.DigestMismatch(zxid=Hex(0x200000002), server=3, digest=594, other_server=3, other_digest=593),
    disks.RecordMismatch(
        zxid=Hex(0x200000002),
        copy=disks.TransactionCopy(server=2, checksum=Hex(0xD0000000E), is_proposal=False),
        other_copy=disks.TransactionCopy(server=1, checksum=Hex(0xE0000000E), is_proposal=False),
    ),
    disks.LogGap(2, "before-restart", Hex(0x100000001), Hex(0x100000004), snapshot_zxids=(0, 16)),
    disks.InconsistentEpochFiles(
        server=3,
        image_name="",
        last_zxid=Hex(0x700000001),
        stored_accepted_epoch=2,
        stored_current_epoch=2,
        accepted_epoch=2,
        current_epoch=2,
    ),
    disks.EpochStartMismatch(
        epoch=1, server=2, first_zxid=Hex(0x100000002), other_server=1, other_first_zxid=Hex(0x100000001)
    ),
    disks.EpochEndMismatch(
        epoch=1, longer_server=1, longer_end=Hex(0x100000002), shorter_server=2, shorter_end=Hex(0x100000001)
    ),
    disks.RecordOfUnactivatedEpoch(server=1, zxid=Hex(0x700000001), epoch=7),
    disks.CommitOnTooFewDisks(zxid=Hex(0x200000003), holders=frozenset()),
    disks.CommitMissingFromHistory(
        zxid=Hex(0x100000002),
        server=2,
        later_epoch_zxid=Hex(0x200000001),
        previous_zxid=Hex(0x100000001),
        next_zxid=Hex(0x200000001),
    ),
    disks.UnderReplicatedCommitLost(ONE_COPY),
    disks.CommitTruncatedByLeader(3, 1, disks.CommitOnTooFewDisks(Hex(0x100000003), frozenset({3}))),
    packets.UnexpectedPacket(
        "UPTODATE", packets.ConnectionEnds(3, None, is_observer=True), "epoch", frozenset({"DIFF", "SNAP"})
    ),
    packets.PrematurePacket(
        packet_type="UPTODATE",
        ends=packets.ConnectionEnds(leader=3, learner=1, is_observer=False),
        peer_stage="promised",
        required_stages=("acknowledged",),
    ),
    packets.WrongAckEpoch(1, accepted_epoch=0, offered_epoch=1, reported_epoch=-1),
    packets.WrongAckEpoch(1, accepted_epoch=1, offered_epoch=1, reported_epoch=0),
    packets.WrongAckEpoch(1, accepted_epoch=2, offered_epoch=1, reported_epoch=0),
    packets.WrongSyncZxid(packet_type="DIFF", zxid=Hex(0x3), learner=2, learner_last_zxid=Hex(0x100000002)),
    packets.WrongNewleaderZxid(learner=1, zxid=Hex(0x100000000), leaderinfo_zxid=Hex(0x0)),
    packets.IncompleteDiff(learner=1, diff_zxid=Hex(0x200000004), last_committed=Hex(0x100000004)),
    packets.ProposalPacketOutOfOrder(
        packet_type="PROPOSAL", learner=1, zxid=Hex(0x100000002), previous_zxid=Hex(0x100000003)
    ),
    packets.ProposalOfWrongEpoch(
        packet_type="INFORM", learner=4, zxid=Hex(0x200000004), leader_epoch=1, before_newleader=False
    ),
    packets.CommitPacketOutOfOrder(
        packet_type="COMMIT", learner=1, zxid=Hex(0x100000001), oldest_outstanding=Hex(0x200000001)
    ),
    packets.AckOfUnsentZxid(leader=3, learner=2, zxid=Hex(0x100000002)),
    packets.PacketWithoutQuorum(
        3,
        1,
        "COMMIT",
        Hex(0x100000002),
        packets.QuorumResponse.PROPOSAL_ACK,
        frozenset({3}),
        frozenset({1, 2, 3}),
        Hex(0x100000001),
    ),
    packets.PacketWithoutQuorum(
        3,
        1,
        "LEADERINFO",
        Hex(0x100000000),
        packets.QuorumResponse.FOLLOWERINFO,
        frozenset({3}),
        frozenset({1, 2, 3}),
    ),
    packets.PacketWithoutQuorum(
        3, 1, "DIFF", Hex(0x0), packets.QuorumResponse.ACKEPOCH, frozenset({3}), frozenset({1, 2, 3})
    ),
    packets.PacketWithoutQuorum(
        3, 1, "UPTODATE", None, packets.QuorumResponse.NEWLEADER_ACK, frozenset({3}), frozenset({1, 2, 3})
    ),
    packets.SupersededEpoch(
        leader=3, epoch=1, later_epoch=2, packet_type="LEADERINFO", packet_zxid=Hex(0x100000000)
    ),
    packets.TwoLeaders(epoch=2, first_leader=3, second_leader=1),
    packets.IncompleteInitialHistory(
        leader=3,
        epoch=2,
        learner=1,
        history_end=Hex(0x100000004),
        committed_zxid=Hex(0x100000005),
        committed_epoch=1,
    ),
    packets.ProposalMismatch(
        packet_type="INFORM",
        zxid=Hex(0x100000004),
        sender=3,
        receiver=4,
        checksum=Hex(0x10000000400000032),
        first_sender=3,
        first_receiver=1,
        first_checksum=Hex(0x10000000400000034),
    ),
    clients.ReplyZxidDecreased(client="a", zxid=Hex(0x100000001), previous_zxid=Hex(0x200000001)),
    clients.ReplyBehindChange(client="a", reply_zxid=Hex(0x200000001), change_zxid=Hex(0x200000003)),
    clients.NodeZxidDecreased(client="a", path="/a", mzxid=Hex(0x200000001), previous_mzxid=Hex(0x200000003)),
    clients.WriteOutOfOrder(client="a", zxid=Hex(0x100000001), previous_zxid=Hex(0x200000001)),
    clients.VersionMismatch(
        path="/l", mzxid=Hex(0x2), client="c", version=1, other_client="a", other_version=3
    ),
    clients.ValueMismatch(
        path="/a", mzxid=Hex(0x100000001), client="a", value="y", other_value="x", other_is_write=True
    ),
    clients.WriteMismatch(
        zxid=Hex(0x100000001), logged_path="/a", client="a", operation="set", path="/b", value="x"
    ),
    clients.WriteNotObserved(client="a", path="/a", write_zxid=Hex(0x100000001), mzxid=None),
    clients.ReadOfUnrelatedRecord(
        client="a", path="/a", mzxid=Hex(0x200000001), logged_path="/a", logged_opcode=4
    ),
    clients.DuplicateLockNode(
        session=Hex(0x1), path="/l/a-0000000004", first_path="/l/a-0000000001", first_zxid=Hex(0x1)
    ),
    clients.UnusedLock(path="/m"),
    clients.ClaimVersionDecreased(client="a", claim="holds", version=0, previous_version=3),
    clients.StaleFinalVersion(client="b", path="/l", version=0, written_version=1, written_zxid=Hex(0x8)),
    clients.OverlappingClaims(
        client="b",
        claim="holds",
        start_zxid=Hex(0x6),
        other_client="c",
        other_claim="holds",
        other_end_zxid=Hex(0x11),
    ),
    clients.BarrierPassedEarly(
        client="c", claim="holds", zxid=Hex(0x7), other_client="a", registration_zxid=Hex(0xC)
    ),
    clients.DuplicateName(client="b", claim="holds", path="/l", token=5, first_client="a"),
    clients.OperationCannotFollow("read 1 by process 2", expected="1", actual="2", is_written=True),
    steps.StepRejected(
        "s1",
        4,
        "crash(1)",
        alternatives=("restart(1)", "connect(1, 3)"),
        reasons=("first reason", "second reason"),
        location="walk.jsonl:5",
    ),
    steps.ModelPropertyViolated("P2", "The statement.", "after step 3"),
]
ANOMALIES = [
    anomalies.ServerAlarm(2, "Java heap space"),
    anomalies.StartRefused(2, "CRC check failed"),
    anomalies.LeaderNotJoined(server=1),
    anomalies.EpochNotActivated(server=3),
    anomalies.SyncNotCompleted(server=1, mode="diff"),
    anomalies.EpochExhausted(3, "zookeeper.log:9", "04:01:00", "04:02:00"),
    anomalies.EpochExhausted(3, "zookeeper.log:9"),
    anomalies.UnreadableSnapshot(server=2, zxid=Hex(0x100000001)),
    anomalies.LoadedDigestMismatch(
        zxid=Hex(0x100000002), server=1, digest=3, other_server=1, other_digest=None
    ),
    anomalies.UnusualEpochStart(learner=4, zxid=Hex(0x200000004)),
    anomalies.AckBeforeNewleader(learner=1, epoch=2, zxid=Hex(0x200000002)),
    anomalies.DigestOmitted(zxid=Hex(0x100000003)),
    anomalies.FindingDropped("CommitSupport", ONE_COPY, doubts.CaptureLossCause.FRAMES_MISSING),
    anomalies.QuorumUndecided("CommitSupport", 1, unobserved_voters=frozenset({2})),
    anomalies.CheckSkipped("SyncAgreement", doubts.NoServerLog(server=2)),
    anomalies.QuorumUndecided("CommitSupport", 1),
    anomalies.QuorumUndecided("CommitSupport", 1, reconfigured=True),
]
DOUBTS = [
    doubts.ExternalDoubt("s1/zookeeper.log:7: a file was rotated away"),
    doubts.SequenceGap("s1/log", seq=7, expected_seq=5),
    doubts.SequenceGap("s1/log", seq=3, expected_seq=5),
    doubts.NoServerLog(server=2),
    doubts.UnrecordedProcess(server=2),
    doubts.IncompleteLogging(release="3.4.6"),
    doubts.LogStartMissing(),
    doubts.PossibleRotationGap(1, "zookeeper.log:1"),
    doubts.LinesMayBeLost(1),
    doubts.LinesOmitted(1, "zookeeper.log:9"),
    doubts.DifferentServerList(1, frozenset({1, 2, 3})),
    doubts.UnknownWeights(),
    doubts.SnapMayBeForced(),
    doubts.OracleQuorum(),
    doubts.MissingTransactionLog(server=1, zxid=0x100000001),
    doubts.RecordOutOfOrder(server=1, zxid=0x100000001),
    doubts.TruncatedLog(server=1, last_zxid=0x100000001),
    doubts.UncoveredLogStart(server=1, zxid=0x100000001),
    doubts.LostSnapshot(server=1, zxid=0x100000001),
    doubts.LogEndsEarlier(1, "zookeeper.log:9"),
    doubts.LogStartsLater(1, ""),
    doubts.LogMayPrecedeEpoch(server=2),
    doubts.UnreportedLogRecords(),
    doubts.EarlierQuorum(),
    doubts.CommitMayPrecedeRollback(learner=1),
    doubts.CommitUnproven(holders=frozenset({2}), others=frozenset({3}), is_disk_replaced=False),
    doubts.EpochWithoutRecord(epoch=2),
    doubts.StaleDiskCopies(servers=frozenset({1, 2})),
    doubts.SnapshotCoversGap(server=3),
    doubts.UnrecordedDelete(path="/a"),
    doubts.NoLockNodes(path="/m"),
    doubts.CaptureLoss(track="wire/1/1-3", cause=doubts.CaptureLossCause.FRAMES_MISSING),
    doubts.UnknownConfigVersion(4294967298, "log.1 at byte 16"),
    doubts.UnknownReconfiguration("zookeeper.log:9"),
    doubts.UnknownEpochMembers(epoch=1),
]


def test_each_finding_kind_has_exactly_one_detail_class() -> None:
    assert sorted(detail.kind.name for detail in FindingDetail.__subclasses__()) == sorted(
        FindingKind.__members__
    )


def test_a_kind_of_finding_must_declare_its_evidence() -> None:
    # In a fresh copy of the module, since a class remains among the subclasses even if its definition fails.
    base = runpy.run_path(kinds.__file__)["FindingDetail"]
    with pytest.raises(TypeError, match="UnsentVote must declare its evidence"):
        type(base)("UnsentVote", (base,), {})
    assert not NeededEvidence._field_defaults


def test_exactly_the_weighed_kinds_have_a_weigher() -> None:
    weighed = {detail for detail in FindingDetail.__subclasses__() if detail.needs.basis is Basis.WEIGHED}
    assert WEIGHERS.keys() == weighed


def test_each_alarm_has_an_anomaly_kind() -> None:
    assert set(get_args(get_type_hints(Alarm)["what"])) <= {kind.value for kind in anomalies.AnomalyKind}


@pytest.mark.parametrize(
    ("base", "samples"),
    [(FindingDetail, FINDINGS), (anomalies.AnomalyDetail, ANOMALIES), (doubts.Doubt, DOUBTS)],
)
def test_each_detail_class_has_a_sample(base: type, samples: list[object]) -> None:
    # Findings are deduplicated on their details, so each must be hashable.
    assert {type(sample) for sample in set(samples)} == set(base.__subclasses__())


def test_renders_findings(golden) -> None:
    for detail in FINDINGS:
        finding = Finding("P2", 1, detail, ())
        golden(
            f"{finding.kind.name}\nobserved: {finding.observed}\nallowed: {finding.allowed}\nguard: {finding.guard}"
        )


def test_renders_anomalies(golden) -> None:
    golden("\n".join(Anomaly(anomalies.AnomalyKind.UNDECIDED, detail, ()).text for detail in ANOMALIES))


def test_renders_doubts(golden) -> None:
    golden("\n".join(Finding("P2", 1, ONE_COPY, (), doubt_reason=doubt).doubt for doubt in DOUBTS))


def test_renders_under_replication_remarks(golden) -> None:
    for is_lost, has_others in ((True, False), (False, False), (False, True)):
        golden(logs.describe_under_replication(ONE_COPY, is_lost=is_lost, has_other_violations=has_others))


@pytest.mark.slow
def test_importing_the_validator_does_not_import_reports() -> None:
    program = "import sys, zabcheck.traces.validate; sys.exit('zabcheck.reports' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0
