"""Missing evidence and routine maintenance are not violations, and do not hide the violations that the logs prove.

``maintenance.tar.xz`` holds trimmed INFO logs of healthy Apache ZooKeeper 3.8.0 and 3.9.5 ensembles on loopback.
"""

from __future__ import annotations

import re
import shutil
import tarfile
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.traces import degradations
from tests.traces.evidence_mutations import keep_sources
from tests.traces.incidents.summary import describe_incident
from tests.traces.mutations import MUTATIONS, unpacked
from tests.traces.outages import ServerLog
from tests.traces.story import ONE, Story, add_disk, legal
from zabcheck.checker import UsageError
from zabcheck.traces.event import Activated, ElectionRestarted, LogFile, LogFileOpened, Record, Snapshot
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.ingest.redaction import Redactor
from zabcheck.traces.results.details.anomalies import CheckSkipped
from zabcheck.traces.results.details.doubts import (
    DifferentServerList,
    MissingTransactionLog,
    OracleQuorum,
    UnknownReconfiguration,
)
from zabcheck.traces.results.status import Status
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from zabcheck.traces.results.outcome import Outcome

ARCHIVE = Path(__file__).parents[2] / "data" / "maintenance.tar.xz"
HEALTHY = ("current-pod-logs", "grown-3-to-5", "host-replaced", "observer-no-config", "rotation-gap")


@pytest.fixture
def cases(tmp_path: Path) -> Path:
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(tmp_path / "cases")
    return tmp_path / "cases"


def validate(folder: Path, redactor: Redactor | None = None) -> Outcome:
    return validate_recording(open_recording([str(folder)], redaction=redactor))


def list_skipped_checks(outcome: Outcome) -> list[CheckSkipped]:
    return [anomaly.detail for anomaly in outcome.anomalies if isinstance(anomaly.detail, CheckSkipped)]


def replace_in_file(path: Path, old: str, new: str) -> None:
    text = path.read_text()
    assert old in text
    path.write_text(text.replace(old, new))


@pytest.mark.slow
@pytest.mark.parametrize("name", HEALTHY)
def test_maintenance_is_healthy(name: str, cases: Path) -> None:
    outcome = validate(cases / name)
    assert (outcome.status, outcome.findings) == (Status.HEALTHY, ())


@pytest.mark.slow
def test_final_server_list_is_not_applied_to_earlier_elections(cases: Path) -> None:
    outcome = validate(cases / "grown-3-to-5")
    skipped = {check.property_name: check.reason for check in list_skipped_checks(outcome)}
    assert skipped["ActivationSupport"] == DifferentServerList(3, frozenset({1, 2, 3}))
    verdicts = {result.property.name: result.verdict for result in outcome.properties}
    assert (verdicts["ActivationSupport"], verdicts["Leadership2"]) == ("not decidable", "holds")


@pytest.mark.slow
def test_final_server_list_applies_to_a_leader_that_knows_all_its_voters(cases: Path) -> None:
    log = cases / "grown-3-to-5" / "zk5" / "zookeeper.log"
    log.write_text(re.sub(r"sids: \[\[.*\]\]", "sids: [[4, 5]]", log.read_text()))
    assert validate(cases / "grown-3-to-5").violates("ActivationSupport")


@pytest.mark.slow
def test_earlier_server_list_does_not_excuse_a_leader_without_followers(cases: Path) -> None:
    replace_in_file(cases / "grown-3-to-5" / "zk3" / "zookeeper.log", "[[2, 3]]", "[[3]]")
    assert validate(cases / "grown-3-to-5").violates("ActivationSupport")


@pytest.mark.parametrize("knows_candidate", [False, True])
def test_server_may_ignore_the_votes_for_a_candidate_outside_its_earlier_list(
    *, knows_candidate: bool, tmp_path: Path
) -> None:
    """Four voters and five have the same quorum size, but only the five count the votes for server 5."""
    log = ServerLog(4)
    log.start()
    log.vote(4)
    log.cannot_reach(3, *[5] * knows_candidate)
    log.vote(4, 1)
    log.vote(5, 1, 2)
    log.vote(4, 2)
    log.vote(4)
    log.vote(4)
    log.say("QuorumPeer", "LEADING")
    (tmp_path / "zookeeper.log").write_text("".join(log.lines))
    (tmp_path / "zoo.cfg").write_text(
        "".join(f"server.{sid}=10.0.0.{sid}:2888:3888\n" for sid in range(1, 6))
    )
    outcome = validate(tmp_path)
    assert bool(outcome.findings) == knows_candidate
    skipped = [check.reason for check in list_skipped_checks(outcome)]
    assert skipped == ([] if knows_candidate else [DifferentServerList(4, frozenset({1, 2, 3, 4}))])


@pytest.mark.slow
def test_servers_outside_the_final_list_may_have_voted_earlier(cases: Path) -> None:
    """Epoch 2 is established by five voters, of which the final list has three."""
    folder = cases / "grown-3-to-5"
    for sid in (4, 5):
        shutil.rmtree(folder / f"zk{sid}")
    for path in folder.glob("*/zoo.cfg"):
        path.write_text(re.sub(r"server\.[45]=.*\n", "", path.read_text()))
    assert validate(folder).findings == ()


@pytest.mark.slow
def test_servers_keep_a_removed_voter_until_they_restart(cases: Path) -> None:
    folder = cases / "grown-3-to-5"
    for sid in (1, 2, 3, 5):
        path = folder / f"zk{sid}" / "zoo.cfg"
        path.write_text(re.sub(r"server\.4=.*\n", "", path.read_text()))
    recording = open_recording([str(folder)])
    assert (recording.conflict_kind, recording.members.voters) == (None, (1, 2, 3, 4, 5))


@pytest.mark.slow
def test_infers_observer_from_its_log(cases: Path) -> None:
    members = open_recording([str(cases / "observer-no-config")]).members
    assert (members.voters, members.recorded_observers) == ((1, 2, 3), (4,))


@pytest.mark.slow
def test_summary_does_not_call_an_observer_a_follower(cases: Path) -> None:
    summary = "\n".join(describe_incident(validate(cases / "observer-no-config")))
    assert re.search(r"followers [123] and [123]; observer 4", summary)


@pytest.mark.slow
def test_names_missing_rotated_file(cases: Path) -> None:
    folder = cases / "rotation-gap"
    assert f"{folder}/zk2/zookeeper.log.2 is missing" in validate(folder).remarks


@pytest.mark.slow
def test_redacts_name_of_missing_file(cases: Path) -> None:
    for path in (cases / "rotation-gap").glob("*/zookeeper.log*"):
        path.rename(path.with_name(path.name.replace("zookeeper", "zookeeper-secret")))
    outcome = validate(cases / "rotation-gap", Redactor())
    texts = [*outcome.remarks, *outcome.notes, *(anomaly.text for anomaly in outcome.anomalies)]
    assert sum("is missing" in text for text in outcome.remarks) == 3
    assert [text for text in texts if "secret" in text or "rotation-gap" in text] == []


@pytest.mark.slow
@pytest.mark.parametrize("previous", ["zookeeper.previous.log", "old-pod/zookeeper.log"])
def test_previous_log_precedes_current_log(previous: str, cases: Path) -> None:
    folder = cases / "grown-3-to-5"
    whole = validate(folder)
    for sid in (1, 2, 3):
        log = folder / f"zk{sid}" / "zookeeper.log"
        entries = degradations.read_entries(log)
        start = max(index for index, entry in enumerate(entries) if degradations.START_MESSAGE in entry)
        (log.parent / previous).parent.mkdir(exist_ok=True)
        (log.parent / previous).write_bytes(b"".join(entries[:start]))
        log.write_bytes(b"".join(entries[start:]))
    split = validate(folder)
    assert (split.status, split.tracks) == (Status.HEALTHY, whole.tracks)


@pytest.mark.slow
@pytest.mark.parametrize("has_config", [True, False])
def test_oracle_makes_quorums_inconclusive(has_config: bool, cases: Path) -> None:  # noqa: FBT001 - a test parameter
    if not has_config:
        degradations.drop_configuration(cases / "oracle", Random(0))
    outcome = validate(cases / "oracle")
    assert outcome.status is Status.INCONCLUSIVE
    assert {finding.doubt_reason for finding in outcome.findings} == {OracleQuorum()}


@pytest.mark.slow
def test_pair_of_voters_without_oracle_needs_both(cases: Path) -> None:
    for path in (cases / "oracle").glob("*/zoo.cfg"):
        replace_in_file(path, "oraclePath=oracle\n", "")
    assert validate(cases / "oracle").violates("ActivationSupport")


@pytest.mark.slow
def test_time_zones_do_not_hide_an_unmatched_synchronization(cases: Path) -> None:
    """The logs of servers 2 and 3 are five and a half hours apart."""
    log = cases / "observer-no-config" / "zk2" / "zookeeper.log"
    log.write_text(log.read_text().replace("Getting a diff from the", "Getting a snapshot from", 1))
    assert validate(cases / "observer-no-config").violates("SyncAgreement")


@pytest.mark.parametrize(
    ("created", "doubt"), [(ONE + 2, MissingTransactionLog(1, ONE + 2)), (ONE + 3, None)]
)
def test_gap_is_inconclusive_if_the_copy_lacks_a_file(
    created: int, doubt: MissingTransactionLog | None
) -> None:
    story = Story()
    story.add("s1/log", LogFileOpened, zxid=created)
    add_disk(story, 1, [], 1)
    for zxid in (ONE + 1, ONE + 3):
        story.add("s1/disk", LogFile, zxid=zxid)
        story.add("s1/disk", Record, zxid=zxid, body=zxid)
    assert [(f.property, f.doubt_reason) for f in story.outcome().findings] == [("LogContiguity", doubt)]


@pytest.mark.parametrize(
    ("snapshot", "is_between_files", "doubt"),
    [
        (ONE + 3, True, MissingTransactionLog(1, ONE + 2)),
        (ONE + 3, False, None),
        (ONE + 1, True, MissingTransactionLog(1, ONE + 2)),
        (ONE + 1, False, None),
    ],
)
def test_gap_between_files_is_inconclusive(snapshot, is_between_files, doubt) -> None:
    story = Story()
    add_disk(story, 1, [], 1)
    for zxid in (0, snapshot):
        story.add("s1/disk", Snapshot, zxid=zxid)
    for zxid in (ONE + 1, ONE + 3):
        if zxid == ONE + 1 or is_between_files:
            story.add("s1/disk", LogFile, zxid=zxid)
        story.add("s1/disk", Record, zxid=zxid, body=zxid)
    assert [(f.property, f.doubt_reason) for f in story.outcome().findings] == [("LogContiguity", doubt)]


def test_unknown_reconfiguration_leaves_activations_unchecked() -> None:
    story = legal()
    story.find("s3/log", Activated, 1)["supporters"] = (3,)
    assert story.outcome().violates("ActivationSupport")
    story.add("s1/log", ElectionRestarted)
    outcome = story.outcome()
    assert (outcome.verdict, outcome.findings) == ("conforms", ())
    assert [(check.property_name, type(check.reason)) for check in list_skipped_checks(outcome)] == [
        ("ActivationSupport", UnknownReconfiguration)
    ]


def assert_degraded_copy_has_no_violation(recording: Path, seed: int, scratch: Path) -> None:
    """Apply one to three random degradations to a copy of a healthy recording, and validate the copy."""
    random = Random(f"{recording.name} {seed}")
    copy = shutil.copytree(recording, scratch / f"{recording.name}-{seed}")
    steps = random.sample(degradations.DEGRADATIONS, random.choice([1, 1, 2, 3]))
    for degrade in steps:
        degrade(copy, random)
    try:
        outcome = validate(copy)
    except UsageError:
        assert not any(path.stat().st_size > 5000 for path in degradations.list_logs(copy))
    else:
        violations = [finding.observed for finding in outcome.findings if not finding.doubt_reason]
        assert violations == [], (copy, [step.__name__ for step in steps])


@pytest.mark.slow
@pytest.mark.long_except("1")
@pytest.mark.parametrize("batch", range(8))
def test_degraded_logs_have_no_violation(batch: int, cases: Path, tmp_path: Path) -> None:
    for name in HEALTHY:
        for seed in range(5 * batch, 5 * (batch + 1)):
            assert_degraded_copy_has_no_violation(cases / name, seed, tmp_path)


@pytest.mark.slow
@pytest.mark.long_except("3")
@pytest.mark.parametrize("seed", range(5))
def test_degraded_recordings_of_faults_have_no_violation(seed: int, tmp_path: Path) -> None:
    """These recordings also have TRACE logs, disks, captures and client histories."""
    for recording in unpacked(tmp_path / "recordings"):
        assert_degraded_copy_has_no_violation(recording, seed, tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["activation-without-quorum", "activation-repeated-by-another", "own-vote-for-nobody"]
)
def test_rotation_does_not_hide_a_violation_within_a_file(name: str, tmp_path: Path) -> None:
    folder = unpacked(tmp_path)[0]
    keep_sources(folder, "log")
    mutation = next(mutation for mutation in MUTATIONS if mutation.name == name)
    assert mutation.apply(folder, Random(0))
    expected = {finding.observed for finding in validate(folder).findings}
    for log in degradations.list_logs(folder):
        entries = degradations.read_entries(log)
        log.with_name("zookeeper.log.1").write_bytes(b"".join(entries[:-3]))
        log.write_bytes(b"".join(entries[-3:]))
    outcome = validate(folder)
    assert outcome.verdict == "violates"
    assert {finding.observed for finding in outcome.findings} & expected
