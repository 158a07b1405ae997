"""The assignment of files to servers, including servers without an id."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING

import pytest

from tests.traces.outages import ServerLog, serving
from tests.traces.zookeeper_files import log_of
from zabcheck import UsageError, validate
from zabcheck.cli.main import main
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.ingest.owners import parse_server_number
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

STANDALONE_LOG = """\
2026-03-01 04:00:00,000 [myid:] - INFO  [main:QuorumPeerConfig@1] - Reading configuration from: zoo.cfg
2026-03-01 04:00:00,100 [myid:] - INFO  [main:ZooKeeperServerMain@1] - Starting server
"""
CRASH = """\
2026-03-01 04:00:09,000 [myid:] - ERROR [main:ZooKeeperServerMain@1] - Unexpected exception, exiting abnormally
java.io.IOException: cannot open /srv/acme/data on db7.acme.com
"""
WARNING = "2026-03-01 04:00:00,000 - WARN  [{thread}:FileTxnLog@1] - Creating new log file: log.5\n"
OPERATIONS = [{"client": "a", "op": "set", "path": "/x", "zxid": zxid, "ok": True} for zxid in (1, 2)]


def write_files(folder: Path, files: Mapping[str, str | bytes]) -> Path:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    return folder


@pytest.mark.parametrize(
    ("name", "sid"),
    [
        *(("s1", 1), ("zk-2", 2), ("zoo3", 3), ("s3-version-2.tar.gz", 3), ("zk-0.zk-hs", 0), ("s1-2026-03-01", 1)),
        *(("zookeeper-3.4.x", None), ("zookeeper-3.4.14", None), ("zk-3.x", None), ("zookeeper-13.4", None)),
        *(("host-10.0.0.1", None), ("node-10-0-0-1", None), ("zk-2026-03-01", None), ("zk-20260301", None)),
    ],
)  # fmt: skip
def test_takes_no_id_from_a_release_address_or_date(name: str, sid: int | None) -> None:
    assert parse_server_number(name) == sid


def test_pod_numbers_follow_the_other_pods(tmp_path: Path) -> None:
    files = {f"zk-{sid - 1}/log": "".join(log.lines) for sid, log in serving().items()}
    files["zk-1/log"] = WARNING.format(thread="main")
    assert sorted(open_recording([str(write_files(tmp_path, files))]).files.logs) == [1, 2, 3]


@pytest.mark.parametrize(("thread", "sid", "anonymous"), [("SyncThread:2", 2, None), ("main", 0, 0)])
def test_accepts_an_excerpt_without_an_id(
    thread: str, sid: int, anonymous: int | None, tmp_path: Path
) -> None:
    outcome = validate(write_files(tmp_path, {"excerpt.log": WARNING.format(thread=thread)}))
    assert (outcome.status, outcome.incident.anonymous) == (Status.INCONCLUSIVE, anonymous)
    assert [item.server for item in outcome.incident.unaccounted] == [sid]


def test_rejects_two_excerpts_without_ids(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="which server"):
        validate(write_files(tmp_path, dict.fromkeys(("a.log", "b.log"), WARNING.format(thread="main"))))


@pytest.mark.parametrize(
    ("files", "exit_code"),
    [
        ({"logs/zookeeper.log": STANDALONE_LOG}, 0),
        ({"logs/zookeeper.log": STANDALONE_LOG + CRASH}, 4),
        ({"logs/zookeeper.log": WARNING.format(thread="ProcessThread(sid:0 cport:2181):")}, 0),
        ({"data/version-2/log.1": log_of(1, 2)}, 0),
        ({"logs/zookeeper.log": STANDALONE_LOG, "data/version-2/log.1": log_of(1, 2)}, 0),
        ({"srvr.txt": "Zookeeper version: 3.8.0\nZxid: 0x2\nMode: standalone\n"}, 0),
    ],
    ids=["running", "crashed", "excerpt", "data", "log and data", "srvr"],
)
def test_standalone_server_needs_no_id(
    files: dict[str, str | bytes], exit_code: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["validate", str(write_files(tmp_path / "zookeeper-3.4.x", files))]) == exit_code
    assert not re.search(r"(?:servers?|voters|leader)\s+\d", capsys.readouterr().out)


@pytest.mark.slow
def test_redacts_the_error_of_an_anonymous_server(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    folder = write_files(tmp_path / "acme", {"acme.log": STANDALONE_LOG + CRASH})
    assert main(["validate", str(folder), "--redact", "--json", "-"]) == 4
    assert "acme" not in "".join(capsys.readouterr())


@pytest.mark.parametrize(("text", "duplicates"), [("another line", [2]), ("line 1", [])])
def test_overlapping_excerpts_of_one_id_must_share_lines(
    text: str, duplicates: list[int], tmp_path: Path
) -> None:
    long, short = ServerLog(2), ServerLog(2, second=1)
    for long.second in range(3):
        long.say("ZooKeeperServer", f"line {long.second}")
    short.say("ZooKeeperServer", text)
    write_files(tmp_path, {"a/zk.log": "".join(long.lines), "b/zk.log": "".join(short.lines)})
    assert list(open_recording([str(tmp_path)]).files.duplicate_ids) == duplicates


def test_two_processes_with_one_id_may_share_some_lines(tmp_path: Path) -> None:
    logs = {"a": ServerLog(2), "b": ServerLog(2)}
    for name, log in logs.items():
        for log.second in range(4):
            log.say("ZooKeeperServer", "a common line" if log.second in (0, 3) else f"a line of {name}")
    write_files(tmp_path, {f"{name}/zk.log": "".join(log.lines) for name, log in logs.items()})
    assert list(open_recording([str(tmp_path)]).files.duplicate_ids) == [2]


@pytest.mark.parametrize(("running", "duplicates"), [("earlier", [2]), ("later", [])])
def test_id_of_a_running_server_is_not_reused(running: str, duplicates: list[int], tmp_path: Path) -> None:
    files = {
        f"{running}/srvr.txt": "Zookeeper version: 3.8.0\nZxid: 0x100000001\nMode: follower\nNode count: 5\n"
    }
    for name, log in (("earlier", ServerLog(2)), ("later", ServerLog(2, second=9))):
        log.say("ZooKeeperServer", "a line")
        files[f"{name}/zk.log"] = "".join(log.lines)
    assert list(open_recording([str(write_files(tmp_path, files))]).files.duplicate_ids) == duplicates


@pytest.mark.parametrize(
    "text",
    [
        json.dumps(OPERATIONS),
        json.dumps(OPERATIONS, indent=2),
        "// run 7\n" + json.dumps(OPERATIONS),
        "# run 7\n\n" + "\n# next\n".join(map(json.dumps, OPERATIONS)),
    ],
    ids=["array", "indented array", "commented array", "commented lines"],
)
def test_reads_a_client_history_with_comments_or_as_an_array(text: str, tmp_path: Path) -> None:
    assert validate(write_files(tmp_path, {"history.json": text})).kinds == {"Operation": 2}


def test_explains_a_truncated_array(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="line 1: invalid JSON"):
        validate(write_files(tmp_path, {"history.json": json.dumps(OPERATIONS)[:-5]}))


def test_names_a_configuration_without_servers(tmp_path: Path) -> None:
    files = {
        "zookeeper.log": STANDALONE_LOG,
        "zoo.cfg": "tickTime=2000\ndataDir=/data\n",
        "other.conf": "a=1\n",
    }
    assert open_recording([str(write_files(tmp_path, files))]).notes == (
        "zoo.cfg has no server lines, so it configures a standalone server",
        "ignored as unrecognized: other.conf",
    )
