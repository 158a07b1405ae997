"""The absent log of one member of a mixed ensemble is missing evidence.

``mixed.tar.xz`` holds the logs and events of correct servers under kills and partitions. In ``apache-member``, server 3
is Apache ZooKeeper 3.9.5, as leader and as follower. In ``changed-software``, servers 2 and 3 change from the reference
server to that release and back; it also has the data directories. In ``reference``, all are reference servers.
"""

import json
import tarfile
from pathlib import Path

import pytest

from zabcheck import validate
from zabcheck.traces.results.details.doubts import UnrecordedProcess

pytestmark = pytest.mark.slow

ARCHIVE = Path(__file__).parents[2] / "data" / "mixed.tar.xz"
EVENTS = "data/recording/events-00000001.jsonl"
LOGS = [
    *(f"apache-member/{name}" for name in (f"s1/{EVENTS}", f"s2/{EVENTS}", "s3/zookeeper.log")),
    *(f"changed-software/s{sid}/{name}" for sid in (2, 3) for name in (EVENTS, "zookeeper.log")),
]


def unpack(name: str, folder: Path) -> Path:
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(folder, [each for each in archive if each.name.startswith(name)])
    return folder / name


def read_events(folder: Path, sid: int) -> list[dict]:
    return [json.loads(line) for line in (folder / f"s{sid}" / EVENTS).read_text().splitlines()]


def write_events(folder: Path, sid: int, events: list[dict]) -> None:
    (folder / f"s{sid}" / EVENTS).write_text("".join(f"{json.dumps(event)}\n" for event in events))


def list_violated(folder: Path) -> set[str]:
    return {finding.property for finding in validate(folder).findings if not finding.doubt_reason}


@pytest.fixture
def without_apache_logs(tmp_path: Path) -> Path:
    folder = unpack("changed-software", tmp_path)
    for log in folder.glob("s*/zookeeper.log"):
        log.unlink()
    return folder


@pytest.mark.parametrize("name", ["apache-member", "changed-software", "reference"])
def test_complete_recording_is_healthy(tmp_path: Path, name: str) -> None:
    assert validate(unpack(name, tmp_path)).status == "healthy"


@pytest.mark.parametrize("kept", ["no file", "empty file", "first half", "second half"])
@pytest.mark.parametrize("log", LOGS)
def test_incomplete_log_is_no_violation(tmp_path: Path, log: str, kept: str) -> None:
    folder, path = unpack(log.partition("/")[0], tmp_path), tmp_path / log
    lines = path.read_bytes().splitlines(keepends=True)
    middle = len(lines) // 2
    path.write_bytes(b"".join({"first half": lines[:middle], "second half": lines[middle:]}.get(kept, [])))
    if kept == "no file":
        path.unlink()
    assert validate(folder).status in ("healthy", "inconclusive")


def test_names_the_servers_whose_logs_are_missing(without_apache_logs: Path) -> None:
    outcome = validate(without_apache_logs)
    assert outcome.status == "inconclusive"
    assert {each.doubt_reason for each in outcome.findings} == {UnrecordedProcess(2), UnrecordedProcess(3)}
    assert {each.property for each in outcome.findings} == {"VoteDelivery", "SyncAgreement", "Integrity"}


def test_forged_vote_of_a_recorded_process_is_a_violation(without_apache_logs: Path) -> None:
    """Server 2 runs Apache ZooKeeper only later."""
    events = read_events(without_apache_logs, 1)
    votes = [each for each in events if each.get("sender") == 2 and each.get("state") == "looking"]
    forged = next(each for each in votes if each["epoch"] != "0x0")
    forged["zxid"] = "0x100000000"
    write_events(without_apache_logs, 1, events)
    assert "VoteDelivery" in list_violated(without_apache_logs)


@pytest.mark.parametrize("skew", [-3, -1, 0, 0.3, 1, 1.9, 3])
@pytest.mark.parametrize(("name", "is_violation"), [("reference", True), ("changed-software", False)])
def test_restart_with_a_shorter_log(tmp_path: Path, name: str, skew: float, *, is_violation: bool) -> None:
    """Only a process that the event file lacks may have removed the transaction. Apache's log shows such a SNAP."""
    folder = unpack(name, tmp_path)
    events = read_events(folder, 2)
    restart = max(index for index, event in enumerate(events) if event["kind"] == "started")
    last_logged = [event for event in events[:restart] if event["kind"] == "logged"][-1]
    last_logged["zxid"] = hex(int(events[restart + 1]["zxid"], 16) + 1)
    for event in events[1:]:
        event["wall"] += skew
    write_events(folder, 2, events)
    findings = [each for each in validate(folder).findings if each.property == "AckDurability"]
    assert [each.doubt_reason for each in findings] == [None if is_violation else UnrecordedProcess(2)]
