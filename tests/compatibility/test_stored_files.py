"""Files written by earlier releases still open. Expected values are those that the writing release reports."""

import gzip
import json
import re
import shutil
import subprocess
import sys
import tarfile
from codecs import BOM_UTF8
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.security import make_acl

from tests.cli.validation.test_earlier_exports import EXPORTS
from tests.compatibility.command_surface import VIOLATION, follow, run, run_json
from tests.waiting import TIMEOUT, wait_until
from zabcheck.implementation.local.ensemble import ask
from zabcheck.implementation.local.layout import free_ports
from zabcheck.traces import jsonl

DATA = Path(__file__).parent / "data"
MODEL = VIOLATION.removesuffix(" --property P1s")
TRACKS = {"client/client": 1, "s1/log": 32, "s2/log": 39, "s1/disk": 5, "s2/disk": 5}
RELEASES = ("74528c5", "a4ecc25", "53db6445", "892652c8", "50ce8322", "61f551c8", "05ed105f", "82507799")


def written_since(first):
    """Run a test on the files of release ``first`` and of every later one."""
    return pytest.mark.parametrize("release", RELEASES[RELEASES.index(first) :], indirect=True)


@pytest.fixture(params=RELEASES)
def release(request, tmp_path):
    shutil.copytree(
        DATA / request.param, tmp_path, ignore=shutil.ignore_patterns("checkpoints"), dirs_exist_ok=True
    )
    return request.param


@pytest.mark.slow
@pytest.mark.parametrize(("path", "events"), [("ensemble", 84), ("events.jsonl", 85)])
def test_recording_shows_the_lost_write(release, path, events):
    status, result = run_json(f"validate {path}")
    assert (status, result["reason"], result["events"], result["notes"]) == (1, "P1s", events, [])
    assert result["tracks"].items() >= TRACKS.items()
    assert "0x200000001" in result["rejection"]["observed"]


def read_event(line):
    """Return the fields of a stored line, without the versions, which describe the writer and not the event."""
    fields = json.loads(line.replace(b'"release":"mended"', b'"release":"fixed"'))
    return {key: fields[key] for key in fields.keys() - {"format_version", "zabcheck_version"}}


def test_events_keep_every_field(release):
    stored = Path("events.jsonl")
    with stored.open("rb") as stream:
        for line, event in zip(stored.read_bytes().splitlines(), jsonl.read(stream, "events"), strict=True):
            assert json.loads(jsonl.line(event)).items() >= read_event(line).items()


@pytest.mark.slow
def test_client_history_keeps_every_field(release):
    status, output = run("trace ensemble/client.jsonl -o -")
    _header, operation = map(json.loads, output.splitlines())
    assert (status, operation["path"]) == (0, "/write-1")
    assert operation.items() >= read_event(Path("ensemble/client.jsonl").read_bytes()).items()


@pytest.mark.slow
@written_since("50ce8322")
def test_simulation_replays_and_is_repeated_within_its_bounds(release):
    status, result = run_json("replay simulation.json")
    assert (status, result["taken"], result["parted"]) == (1, result["steps"], "")
    status, result = run_json("replay simulation.json --release fixed")
    walks = result["search"]["walks"]
    assert (status, walks["count"], walks["max_length"], walks["drawn"]) == (3, 50, 60, {})


@pytest.mark.slow
def test_counterexample_replays_to_its_last_step(release):
    status, result = run_json("replay result.json")
    assert (status, result["property"], result["steps"], result["taken"]) == (1, "P1s", 26, 26)


@pytest.mark.slow
def test_generated_test_passes(release, pytester):
    pytester.makepyfile(test_generated=(DATA / release / "generated.py").read_text(encoding="utf-8"))
    pytester.runpytest_inprocess("-p", "no:cacheprovider").assert_outcomes(passed=1)


@pytest.mark.slow
@written_since("53db6445")
@pytest.mark.parametrize("arguments", ["exported.jsonl", f"exported.itf.json --model {MODEL}"])
def test_exported_trace_shows_the_violation_at_its_last_step(release, arguments):
    status, result = run_json(f"validate {arguments}")
    assert (status, result["properties"]["P1s"], result["kinds"]["Step"]) == (1, "violated", 26)
    violated = ["CommittedLogDurability", "LeaderLogCompleteness", "P1s", "CommittedLogMonotonicity"]
    assert [finding["property"] for finding in result["findings"]] == violated


@pytest.mark.slow
@pytest.mark.parametrize("release", ["a4ecc25"], indirect=True)
def test_export_that_does_not_name_its_variant_needs_the_option(release):
    assert run("validate exported.jsonl")[0] == 3
    status, result = run_json(f"validate exported.jsonl --model {MODEL}")
    assert (status, result["properties"]["P1s"], result["kinds"]["Step"]) == (1, "violated", 26)


@pytest.mark.slow
def test_export_with_the_former_send_order_is_inconclusive_until_it_is_corrected():
    shutil.copy(EXPORTS / "a4ecc25-counterexample.jsonl", "early-diff.jsonl")
    status, result = run_json("validate early-diff.jsonl")
    assert (status, result["verdict"]) == (3, "inconclusive")
    assert "step 19, learner_process_proposal(1, 3), is not enabled" in result["reason"]

    # In step 10, server 1 receives its DIFF. ZooKeeper sends that only after step 18 has queued NEWLEADER.
    lines = Path("early-diff.jsonl").read_bytes().splitlines(keepends=True)
    lines.insert(18, lines.pop(10))
    Path("corrected.jsonl").write_bytes(b"".join(lines))
    status, result = run_json("validate corrected.jsonl")
    assert (status, result["properties"]["AckConsistent"]) == (1, "violated")


@pytest.mark.slow
@pytest.mark.parametrize("release", ["a4ecc25"], indirect=True)
def test_result_with_the_former_send_order_shows_its_trace_and_is_inconclusive(release):
    Path("early-diff.json").write_bytes(gzip.decompress(Path("early-diff.json.gz").read_bytes()))
    stored = json.loads(Path("early-diff.json").read_bytes())["counterexample"]
    status, result = run_json("replay early-diff.json")
    assert (status, result["verdict"], result["taken"], result["search"]) == (3, "incomplete", 18, None)
    assert result["reason"] == "step 19, learner_process_proposal(1, 3), is not enabled"
    for key in ("property", "clause", "evidence", "initial", "steps"):
        assert select_stored(result["recorded"][key], stored[key]) == stored[key]
    for arguments in ("", "--verbose"):
        assert stored["steps"][-1]["story"] in run(f"replay early-diff.json {arguments}")[1]


@pytest.mark.slow
@written_since("53db6445")
@pytest.mark.parametrize(("name", "expected_status"), [("steps", 0), ("steps-rejected", 1)])
def test_step_log_gets_the_result_that_the_release_gave(release, name, expected_status):
    stored = json.loads(Path(f"{name}.json").read_bytes())
    status, result = run_json(f"validate {name}.jsonl --model lock_model.py --unlogged request")
    assert status == expected_status
    for key in ("verdict", "events", "properties", "shown"):
        assert result[key] == stored[key]
    for key in ("total_steps", "matched_steps", "inferred_steps"):
        assert result["match"][key] == stored["match"][key]


@pytest.mark.parametrize("release", ["53db6445"], indirect=True)
def test_versioned_gate_file_lists_its_checks(release):
    status, output = run("gate gate.toml --list")
    assert status == 0
    assert output.replace("zabcheck check ", "").splitlines() == [
        "failover  # holds",
        "zab --timeouts 2 --epochs 3  # holds",
        "zookeeper --release fixed --storage coarse  # holds",
        "zookeeper --release fixed --storage fine  # holds",
        "zookeeper --bug ZOOKEEPER-4643 --property LeaderLogCompleteness  # violated by LeaderLogCompleteness",
    ]


@written_since("892652c8")
def test_gate_file_of_a_project_lists_its_checks(release):
    status, output = run("gate gate.toml --list")
    assert status == 0
    assert output.replace("zabcheck check ", "").splitlines() == [
        *(["job_queue.py  # holds"] if Path("job_queue.py").exists() else []),
        "lock_model.py  # holds",
        *(["network_model.py  # holds"] if Path("network_model.py").exists() else []),
        "printer.py:work --crashes 1  # holds",
    ]


@pytest.mark.parametrize("release", ["74528c5", "a4ecc25"], indirect=True)
def test_gate_file_lists_its_checks(release):
    status, output = run("gate gate.toml --list")
    bounds = "--transactions 1 --epochs 2 --timeouts 1 --restarts 1"
    assert status == 0
    assert output.replace("zabcheck check ", "").splitlines() == [
        f"zab --servers 2 {bounds}  # holds",
        f"zab --servers 3 {bounds}  # holds",
        "zookeeper --release fixed  # holds",
        "zookeeper --bug ZOOKEEPER-4643 --property LeaderLogCompleteness  # violated by LeaderLogCompleteness",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("release", ["a4ecc25"], indirect=True)
@pytest.mark.parametrize(
    "command",
    [
        "gate gate.toml --list",
        "replay result.json --quiet",
        "validate events.jsonl --quiet",
        "trace ensemble/client.jsonl -o -",
    ],
)
def test_bom_and_crlf_do_not_change_the_result(release, command):
    expected = run(command)
    path = Path(command.split()[1])
    path.write_bytes(BOM_UTF8 + path.read_bytes().replace(b"\n", b"\r\n") + b"\r\n")
    assert run(command) == expected


@pytest.mark.slow
@written_since("a4ecc25")
def test_evidence_folder_holds_the_result_and_can_be_replaced(release):
    assert (
        Path("evidence/run.json").read_bytes() == Path("result.json").read_bytes()
    )  # which is replayed above
    assert run("validate events.jsonl --evidence evidence")[0] == 1
    assert Path("evidence/events.jsonl").exists()
    assert not Path("evidence/run.json").exists()


def select_stored(current, stored):
    """Return the part of a result that a stored one also has, so that later keys do not count as a difference."""
    if isinstance(current, dict) and isinstance(stored, dict):
        return {key: select_stored(value, stored[key]) for key, value in current.items() if key in stored}
    if isinstance(current, list) and isinstance(stored, list) and len(current) == len(stored):
        return list(map(select_stored, current, stored))
    return current


def read_facts(text):
    """Parse a result without its sentences, which may be reworded, and without what describes the run itself."""
    omitted = {"headline", "answer", "text", "sentence", "shows", "detail", "zabcheck_version"}
    omitted |= {"seconds", "time", "silent_seconds", "recording"}
    return json.loads(text, object_hook=lambda fields: {key: fields[key] for key in fields.keys() - omitted})


CHANGED_TRANSITIONS = {
    *(
        "break_with_late_acks",
        "leader_process_late_ack",
        "crash_in_snapshot",
        "log_write_fail",
        "epoch_write_fail",
    ),
    *(
        "start_slow_snapshot",
        "stall_handler",
        "resume_handler",
        "resume_former_handler",
        "crash_during",
        "fail_during",
    ),
}


def validate_archive(path):
    """Return the exit status and the facts for the stored archive or its unpacked form, and the stored facts."""
    with tarfile.open("collected.tar.gz") as archive:
        archive.extractall("unpacked")
    stored = read_facts(Path("collected.json").read_text(encoding="utf-8").replace("collected.tar.gz", path))
    for former_name in stored.pop("property_aliases"):
        del stored["properties"][former_name], stored["property_details"][former_name]
    status, output = run(f"validate {path} --json -")
    current = read_facts(output)
    # The recording shows none of the transitions that the model has gained or lost since.
    never = [result["coverage"]["transitions"]["never"] for result in (current, stored)]
    for names in never:
        names[:] = [name for name in names if name not in CHANGED_TRANSITIONS]
    return status, current, stored


@pytest.mark.slow
@pytest.mark.parametrize("release", ["892652c8"], indirect=True)
@pytest.mark.parametrize("path", ["collected.tar.gz", "unpacked"])
def test_archive_gets_the_result_that_the_release_gave(release, path):
    """The archive is of `lost-write` without its capture. The release missed the loss, which two votes show."""
    status, current, stored = validate_archive(path)
    assert (status, current["lost_transactions"]["ranges"]) == (1, [["0x100000003", "0x100000003"]])
    for result in (current, stored):
        for key in ("status", "verdict", "reason", "action", "lost_transactions"):
            del result[key]
        for key in ("followed", "shown", "rejection", "findings"):
            del result[key]
        for name in ("P1s", "P2"):
            del result["properties"][name], result["property_details"][name]
        del result["disruptions"][-1]["action"], result["property_details"]["AckDurability"]["needs"]
    assert select_stored(current, stored) == stored
    assert [len(stored[key]) for key in ("server_reports", "recoveries", "tracks", "notes")] == [3, 3, 6, 0]


@pytest.mark.slow
@written_since("50ce8322")
@pytest.mark.parametrize("path", ["collected.tar.gz", "unpacked"])
def test_archive_with_a_marker_gets_the_result_that_the_release_gave(release, path):
    status, current, stored = validate_archive(path)
    assert json.loads(Path("unpacked/recording/zabcheck-archive.json").read_bytes())["format_version"] == 1
    assert (status, stored["lost_transactions"]["ranges"]) == (1, [["0x100000003", "0x100000003"]])
    if release == "50ce8322":
        # Since 0.5.0, two disks that agree on the end of epoch 1 are evidence of P2 too.
        details = stored["property_details"]["P2"]
        details |= {key: details[key] + 2 for key in ("checked", "comparisons")}
        details["needs"] = details["needs"].replace("a new leader's log,", "a new leader's log or disk,")
    assert select_stored(current, stored) == stored


@pytest.mark.slow
@written_since("892652c8")
def test_status_changes_keep_their_keys_and_values(release):
    lines = Path("followed.jsonl").read_text(encoding="utf-8").splitlines()
    first, silence, last = map(json.loads, lines)
    status, updates = follow("followed.log")
    assert (status, silence["event"], silence.keys()) == (4, "silence", first.keys())
    for update, line in zip(updates, (first, last), strict=True):
        text = re.sub(r'"at": "[^":]*', '"at": "followed.log', json.dumps(update))
        stored = read_facts(json.dumps(line))
        assert update.keys() >= line.keys()
        assert select_stored(read_facts(text), stored) == stored


@pytest.fixture
def client(release):
    # Without the older logs, the first nodes can only come from the snapshot.
    for name in ("log.1", "log.3"):
        Path("server/version-2", name).unlink()
    [port] = free_ports(1)
    Path("zoo.cfg").write_text(f"dataDir=server\nclientPort={port}\nclientPortAddress=127.0.0.1\n")
    client = KazooClient(f"127.0.0.1:{port}", timeout=TIMEOUT)
    with subprocess.Popen([sys.executable, "-m", "zabcheck", "server", "zoo.cfg"]) as server:
        try:
            wait_until(lambda: "standalone" in ask(port, "srvr"), "the server has started")
            client.start(TIMEOUT)
            yield client
        finally:
            client.stop()
            client.close()
            server.kill()


@pytest.mark.slow
def test_server_restores_the_snapshot_and_the_log(client):
    assert sorted(client.get_children("/")) == ["config", "read-only", "zookeeper"]
    value, stat = client.get("/config")
    assert (value, stat.version, stat.czxid, stat.mzxid, stat.numChildren) == (b"second", 1, 2, 7, 1)
    assert client.get("/config/item-0000000000")[0] == "größe".encode()
    assert client.get("/read-only")[0] == b"\x00\xff"
    assert client.get_acls("/read-only")[0] == [make_acl("world", "anyone", read=True)]
