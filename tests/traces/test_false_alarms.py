"""A sound ensemble is no violation, loss or outage where its recording lacks the premise of a finding.

The stored recordings are of Debian's 3.8.0. In each, a quorum served at the end and no write was lost.
"""

import re
import tarfile
from pathlib import Path

import pytest

from tests.traces.incidents.test_final_state import elect, lose_leader
from tests.traces.outages import ServerLog, save, serving
from tests.traces.replica_files import Leader
from tests.traces.scripted_logs import serve
from tests.traces.story import ONE, TWO, Story, add_disk
from zabcheck import validate
from zabcheck.traces.results.details import doubts
from zabcheck.traces.results.status import ProblemKind

pytestmark = pytest.mark.slow

ARCHIVE = Path(__file__).parents[1] / "data/recordings/false-alarms.tar.xz"
FOLDER = "false-alarms"
LOGS, DISKS, PROBES, CONFIGS = "s*/zookeeper.log", "s*/data/version-2/*", "s*/srvr.txt", "s*/zoo.cfg*"


@pytest.fixture
def unpack(tmp_path):
    def unpack(name, *omitted):
        with tarfile.open(ARCHIVE) as archive:
            files = [each for each in archive if each.isfile() and each.name.startswith(f"{FOLDER}/{name}/")]
            kept = [each for each in files if not any(map(Path(each.name).match, omitted))]
            archive.extractall(tmp_path, kept)
        return tmp_path / FOLDER / name

    return unpack


def edit(path, pattern, replacement, count=0):
    text, matches = re.subn(pattern, replacement, path.read_text(), count=count)
    assert matches
    path.write_text(text)


def judge(folder):
    outcome = validate(folder)
    return outcome.status, {(each.property, type(each.doubt_reason)) for each in outcome.findings}


def list_problems(outcome):
    return [(each.kind, each.servers) for each in outcome.problems]


@pytest.mark.usefixtures("without_blind_spots")
def test_wiped_server_owes_no_epoch_to_a_leader_that_was_wiped_too(unpack):
    """Servers 2 and 1 were wiped in turn. Only the absent log of server 3 has an epoch from before both."""
    assert judge(unpack("two-wipes", "s3/zookeeper.log")) == ("healthy", set())


def test_server_that_keeps_its_disk_owes_the_epoch(tmp_path):
    ensemble = serve()
    ensemble.look(1, 2, 3)
    ensemble.elect(3, 2, 1, 2)
    ensemble.state[1] = 1, ensemble.state[1][1]
    ensemble.look(1)
    assert ensemble.validate(tmp_path).violates("AckDurability")


def test_weights_may_have_been_edited(unpack):
    """Servers 2 and 3 established epoch 1 before server 1 got the weight 3."""
    assert judge(unpack("edited-weights")) == ("inconclusive", {("ActivationSupport", doubts.UnknownWeights)})


@pytest.mark.usefixtures("without_blind_spots")
def test_a_minority_is_a_violation_only_if_no_log_shows_weights(unpack):
    folder = unpack("edited-weights")
    for config in folder.glob(CONFIGS):
        edit(config, r"(group|weight)\..*\n", "")
    assert judge(folder) == ("healthy", set())
    edit(folder / "s3/zookeeper.log", r"\[\[2, 3\]\]", "[[3]]")
    assert judge(folder) == ("inconclusive", {("ActivationSupport", doubts.UnknownWeights)})
    for log in folder.glob(LOGS):
        edit(log, r".*QuorumHierarchical.*\n", "")
    assert validate(folder).violates("ActivationSupport")


def test_observer_that_was_promoted_by_hand_had_no_zxid_in_its_votes(unpack):
    assert judge(unpack("promoted-by-hand")) == ("healthy", set())


def test_promoted_observer_must_report_the_zxid_of_its_vote(unpack):
    folder = unpack("promoted-by-hand")
    edit(folder / "s3/zookeeper.log", r"(?s)(.*Learner sid: 4 [^\n]*peerLastZxid=)\w+", r"\g<1>0x100000003")
    assert validate(folder).violates("SyncAgreement")


def test_leader_may_have_connected_to_the_later_voter_as_an_observer(unpack):
    folder = unpack("promoted-by-hand")
    edit(folder / "s3/zookeeper.log", "Cannot open channel to 2", "Cannot open channel to 4", count=1)
    assert judge(folder) == ("inconclusive", {("ActivationSupport", doubts.DifferentServerList)})


@pytest.mark.parametrize(
    ("version", "status", "doubt"),
    [("0x0", "inconclusive", doubts.DifferentServerList), ("0x100000000", "violation", type(None))],
    ids=["edited", "superseded"],
)
def test_list_after_a_reconfig_is_known_by_its_version(version, status, doubt, unpack):
    """A reconfig went from three voters to five. The first three then started with a static list of their own."""
    folder = unpack("edited-after-reconfig")
    edit(folder / "s2/zookeeper.log", r"(n.config version:)0x0\b", rf"\g<1>{version}")
    assert judge(folder) == (status, {("ActivationSupport", doubt)})


def test_snap_may_be_forced(unpack):
    findings = {(name, doubts.SnapMayBeForced) for name in ("SyncDecision", "SyncAgreement")}
    assert judge(unpack("forced-snap")) == ("inconclusive", findings)


def test_forced_snap_must_have_the_state_of_the_leader(unpack):
    folder = unpack("forced-snap")
    for log in folder.glob(LOGS):
        log.write_text(re.sub(r"zxid of db as 0x2\w+", "zxid of db as 0x100000001", log.read_text()))
    assert validate(folder).violates("SyncDecision")


@pytest.mark.parametrize(
    ("order", "status", "doubt"),
    [
        ((0, 2, 1, 3), "inconclusive", doubts.RecordOutOfOrder),
        ((0, 3, 1), "violation", type(None)),
    ],
)
def test_record_out_of_order_leaves_no_gap(order, status, doubt, tmp_path):
    leader = Leader()
    zxids = [leader.commit(leader.create(f"/{name}")) for name in "abcd"]
    for sid in (1, 2, 3):
        home = tmp_path / f"s{sid}"
        for zxid in (0, zxids[-1]):
            leader.write_snapshot(home, zxid)
        leader.write_log(home, [zxids[index] for index in order] if sid == 1 else zxids)
    assert judge(tmp_path) == (status, {("LogContiguity", doubt)})


def test_first_record_of_an_epoch_may_be_out_of_order():
    story = Story()
    add_disk(story, 1, [ONE + 1, TWO + 2, TWO + 1], 2)
    add_disk(story, 2, [ONE + 1, TWO + 1, TWO + 2], 2)
    assert [each.doubt_reason for each in story.outcome().findings] == [doubts.RecordOutOfOrder(1, TWO + 1)]


def test_copy_may_lack_the_log_after_the_newest_snapshot(unpack):
    folder = unpack("frequent-snapshots", LOGS, PROBES, "s1/data/version-2/log.300000006")
    assert judge(folder) == ("inconclusive", {("LogContiguity", doubts.MissingTransactionLog)})


def test_followers_show_that_a_leaders_log_lacks_the_end_of_its_election(unpack):
    folder = unpack("slow-election", DISKS, PROBES)
    edit(folder / "s2/zookeeper.log", r"(?s)(Notification time out: 6400 ms\n).*", r"\1")
    assert validate(folder).status == "inconclusive"


@pytest.mark.parametrize(("joined_at", "status"), [(70, "inconclusive"), (60, "outage")])
def test_leader_shows_that_a_followers_log_lacks_the_end_of_its_election(joined_at, status, tmp_path):
    logs = serving()
    lose_leader(logs[1], 60)
    logs[1].second = 70
    logs[1].vote(3, 3, state="LEADING", epoch=1)
    logs[3].second = joined_at
    logs[3].say("LearnerHandler", "Follower sid: 1 : info : x", thread="LearnerHandler-/10.0.0.1:6")
    assert validate(save(logs, tmp_path / "r")).status == status


@pytest.mark.parametrize(
    ("logger", "message", "status"),
    [
        (
            "FileTxnLog",
            "fsync-ing the write ahead log in SyncThread:1 took 2000ms which will",
            "inconclusive",
        ),
        ("FastLeaderElection", "Notification time out: 400 ms", "outage"),
    ],
)
def test_only_a_line_of_the_election_shows_that_it_lasts(logger, message, status, tmp_path):
    logs = serving()
    lose_leader(logs[1], 60)
    logs[1].second = 90
    logs[1].say(logger, message)
    assert validate(save(logs, tmp_path / "r")).status == status


@pytest.mark.parametrize("is_dynamic", [False, True])
@pytest.mark.parametrize("is_probed", [False, True])
def test_split_brain_needs_more_than_unrelated_clocks(is_probed, is_dynamic, tmp_path):
    """With a clock that is a minute ahead, server 2 stopped before server 5 began."""
    logs = {sid: ServerLog(sid, second=0 if sid < 3 else 60) for sid in (1, 2, 4, 5)}
    for log in logs.values():
        log.start()
    elect(logs, 2, 1, 1)
    elect(logs, 5, 2, 4)
    logs[2].second = 90
    logs[2].say("PurgeTxnLog", "Purge task completed.")
    folder = save(logs, tmp_path / "r")
    name = "zoo.cfg.dynamic.200000000" if is_dynamic else "zoo.cfg"
    (folder / "s5" / name).write_text("".join(f"server.{n}=10.0.0.{n}:2888:3888\n" for n in (3, 4, 5)))
    if is_dynamic:
        (folder / "zoo.cfg").rename(folder / "s2/zoo.cfg.dynamic.100000000")
    for sid in (2, 5) if is_probed else ():
        (folder / f"s{sid}/mntr.txt").write_text("zk_version\t3.8.0-abc\nzk_server_state\tleader\n")
    outcome = validate(folder)
    kinds = {kind for kind, _ in list_problems(outcome)}
    assert outcome.status == ("violation" if is_probed else "inconclusive")
    assert (ProblemKind.TWO_LEADERS if is_probed else ProblemKind.POSSIBLE_SPLIT_BRAIN) in kinds


@pytest.mark.parametrize("is_probed", [False, True])
def test_only_copy_needs_more_than_unrelated_clocks(is_probed, tmp_path):
    """With a clock that is an hour behind, the log of server 1 begins after those of the others end."""
    logs = {sid: ServerLog(sid, second=0 if sid == 1 else 600) for sid in (1, 2, 3)}
    logs[1].start(0x500000007)
    for sid in (2, 3):
        logs[sid].start()
    elect(logs, 3, 1, 2)
    folder = save(logs, tmp_path / "r")
    if is_probed:
        (folder / "s3/mntr.txt").write_text("zk_version\t3.8.0-abc\nzk_server_state\tleader\n")
    outcome = validate(folder)
    assert (outcome.status, outcome.safety) == (
        ("data loss", "unsafe") if is_probed else ("inconclusive", "undecided")
    )
    assert (ProblemKind.ONLY_COPY if is_probed else ProblemKind.UNMATCHED_WRITES, (1,)) in list_problems(
        outcome
    )


@pytest.mark.parametrize(
    "omitted", [(DISKS,), ("s[124]/data/version-2/*", CONFIGS)], ids=["its file", "its record"]
)
def test_later_leader_may_have_cancelled_a_promotion(omitted, unpack):
    """Only the stopped server 3 has the promotion of server 4, and nothing shows the epoch of leader 2."""
    outcome = validate(unpack("cancelled-promotion", "s2/zookeeper.log", PROBES, *omitted))
    assert (outcome.status, outcome.incident.stall) == ("inconclusive", None)


@pytest.mark.parametrize("omitted", [(), (CONFIGS,), (LOGS,), (CONFIGS, LOGS), (CONFIGS, PROBES, "s4/*.log")])
def test_completed_promotion_is_no_stall_after_a_voter_stops(omitted, unpack):
    outcome = validate(unpack("completed-promotion", *omitted))
    assert (outcome.status, outcome.incident.stall) == ("healthy", None)
