"""``zabcheck validate`` and ``zabcheck trace``: verdicts, output and errors."""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import mask_line_numbers
from tests.cli.conftest import ROOT
from tests.cli.interrupting import run_interrupted
from tests.cli.masking import mask_measurements
from tests.traces.story import ONE, legal
from zabcheck.cli.main import main
from zabcheck.traces import event, jsonl
from zabcheck.traces.validate import LIMIT_CHECK_INTERVAL

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.traces.story import Story

pytestmark = pytest.mark.usefixtures("in_tmp_path")

HEADER = event.Recording(track="recording", seq=0, release="3.8.0", voters=(1, 2, 3))
CFG = "".join(f"server.{n}=127.0.0.1{n}:2888:3888\n" for n in (1, 2, 3))


def write_recording(story: Story, path: Path) -> Path:
    with path.open("wb") as file:
        jsonl.write([HEADER, *story.events()], file)
    return path


@pytest.fixture
def conforming(tmp_path: Path) -> Path:
    # The log of server 2 ends during an election, which would leave its state unknown.
    path = tmp_path / "legal.jsonl"
    with path.open("wb") as file:
        jsonl.write([HEADER, *(e for e in legal().events() if e.track != "s2/log")], file)
    return path


@pytest.fixture
def violating(tmp_path: Path) -> Path:
    story = legal()
    story.drop("s2/disk", event.Record, 1)
    return write_recording(story, tmp_path / "hole.jsonl")


@pytest.fixture
def silent(tmp_path: Path) -> Path:
    path = tmp_path / "silent.jsonl"
    with path.open("wb") as file:
        jsonl.write([HEADER, event.Looking(track="s1/log", seq=3, server=1)], file)
    return path


@pytest.mark.slow
def test_conforming_recording_exits_0(zabcheck, conforming: Path, golden_output) -> None:
    outcome = zabcheck("validate", conforming.name, "--quiet")
    assert (outcome.status, outcome.err) == (0, "")
    golden_output(outcome)
    golden_output(zabcheck("validate", conforming.name, "--verbose"))


@pytest.mark.slow
def test_lists_unrecognized_files(zabcheck, conforming: Path, golden_output) -> None:
    folder = conforming.parent
    (folder / "shopping.txt").write_text("bread\n")
    (folder / "s1").mkdir()
    (folder / "s1" / "server.out").write_text("zabcheck: server 1: looking for a leader\n")
    outcome = zabcheck("validate", ".")
    assert outcome.status == 0
    golden_output(outcome)


@pytest.mark.slow
def test_violating_recording_exits_1(zabcheck, violating: Path, golden_output) -> None:
    outcome = zabcheck("validate", violating.name)
    assert outcome.status == 1
    golden_output(outcome)
    outcome = zabcheck("validate", violating.name, "--verbose")
    golden_output(outcome)
    assert max(map(len, outcome.out.splitlines())) <= 100


@pytest.mark.slow
def test_verbose_shows_the_lifecycle_of_the_lost_transaction(zabcheck, monkeypatch, golden_output) -> None:
    monkeypatch.chdir(ROOT / "src/zabcheck/recordings")
    golden_output(zabcheck("validate", "lost-write.zip", "--verbose"))


@pytest.mark.slow
def test_no_report_says_only_that_equal_trees_were_not_compared(zabcheck, tmp_path: Path) -> None:
    page, junit = tmp_path / "r.html", tmp_path / "r.xml"
    text = zabcheck("validate", "discarded-write", "--verbose", "--html", page, "--junit", junit).out
    assert "have the same 11 znodes" in text
    for report in (text, page.read_text("utf-8"), junit.read_text("utf-8")):
        entry = " ".join(report.split()).rpartition("TreeAgreement")[2][:400]
        assert "the trees on the disks were compared instead" in entry


@pytest.mark.slow
def test_recording_without_evidence_is_inconclusive(zabcheck, silent: Path, golden_output) -> None:
    outcome = zabcheck("validate", silent.name, "--verbose")
    assert outcome.status == 3
    golden_output(outcome)


@pytest.mark.slow
def test_json_reports_rejection_and_coverage(zabcheck: Callable[..., Any], violating: Path) -> None:
    outcome = zabcheck("validate", violating, "--json", "-")
    assert outcome.status == 1
    result = json.loads(outcome.out)
    assert result["verdict"] == "violates"
    assert result["properties"]["TotalOrder"] == "violated"
    assert result["properties"]["PacketOrder"] == "not decidable"
    assert result["servers"] == {"voters": [1, 2, 3], "observers": []}
    rejection = result["rejection"]
    assert rejection["property"] == "TotalOrder"
    assert rejection["minimal"] is True
    assert {event["track"] for event in rejection["events"]} == rejection["consistent_up_to"].keys()
    assert "leader_process_request" in result["coverage"]["transitions"]["seen"]
    assert "heal" in result["coverage"]["transitions"]["never"]


@pytest.mark.slow
def test_each_validates_recordings_separately(
    zabcheck: Callable[..., Any], conforming: Path, violating: Path
) -> None:
    outcome = zabcheck("validate", "--each", conforming, violating, "--json", "-")
    assert outcome.status == 1
    result = json.loads(outcome.out)
    assert [r["verdict"] for r in result["recordings"]] == ["conforms", "violates"]
    assert result["coverage"] == result["recordings"][0]["coverage"]


@pytest.mark.slow
def test_exported_events_give_the_same_verdict(
    zabcheck: Callable[..., Any], violating: Path, tmp_path: Path, golden
) -> None:
    exported = tmp_path / "kept.jsonl"
    written = zabcheck("trace", violating, "-o", exported)
    assert written.status == 0
    golden(mask_measurements(written.err))
    revalidated = zabcheck("validate", exported, "--json", "-")
    assert json.loads(revalidated.out)["properties"]["TotalOrder"] == "violated"


@pytest.mark.slow
def test_trace_prints_timeline(zabcheck, conforming: Path, golden_output) -> None:
    outcome = zabcheck("trace", conforming.name)
    assert outcome.status == 0
    golden_output(outcome)


INVALID_RECORDINGS = {
    "missing": None,
    "empty": b"",
    "not JSON": b"hello\n",
    "missing field": b'{"kind":"looking","track":"s1/log"}\n',
    "unknown schema": b'{"kind":"recording","track":"r","seq":0,"schema":9,"voters":[1]}\n',
    "no voters": b'{"kind":"recording","track":"r","seq":0}\n',
    "invalid zxid": (
        b'{"kind":"recording","track":"r","seq":0,"voters":[1]}\n'
        b'{"kind":"loaded","track":"a","seq":0,"zxid":"one"}\n'
    ),
}


@pytest.mark.parametrize("content", INVALID_RECORDINGS.values(), ids=INVALID_RECORDINGS)
def test_rejects_invalid_recording(zabcheck, golden_error, content: bytes | None) -> None:
    if content is not None:
        Path("events.jsonl").write_bytes(content)
    golden_error(zabcheck("validate", "events.jsonl"))


def test_rejects_unknown_release(zabcheck, conforming: Path, golden_error) -> None:
    golden_error(zabcheck("validate", conforming, "--release", "9.9"))


def test_rejects_several_recordings_in_one_directory(zabcheck, tmp_path: Path, golden_error) -> None:
    for name in ("a", "b"):
        (tmp_path / name / "s1").mkdir(parents=True)
        (tmp_path / name / "s1" / "myid").write_text("1\n")
    golden_error(zabcheck("validate", tmp_path))


def test_empty_transaction_log_without_server_id_is_inconclusive(zabcheck, tmp_path: Path) -> None:
    (tmp_path / "log.100000001").write_bytes(b"ZKLG" + bytes(12))
    outcome = zabcheck("validate", tmp_path)
    assert (outcome.status, outcome.err) == (3, "")


@pytest.mark.slow
def test_conflicting_configurations_make_quorum_findings_inconclusive(
    zabcheck, tmp_path: Path, violating: Path, golden
) -> None:
    (tmp_path / "s1").mkdir()
    (tmp_path / "s1" / "zoo.cfg").write_text(CFG)
    (tmp_path / "s2").mkdir()
    (tmp_path / "s2" / "zoo.cfg").write_text(CFG + "server.4=127.0.0.14:2888:3888\n")
    outcome = zabcheck("validate", tmp_path, "--json", "-")
    result = json.loads(outcome.out)
    assert result["properties"]["TotalOrder"] == "violated"
    assert violating.exists()
    (tmp_path / "hole.jsonl").unlink()
    story = legal()
    story.find("s3/log", event.Activated)["supporters"] = (3,)
    write_recording(story, tmp_path / "alone.jsonl")
    outcome = zabcheck("validate", tmp_path, "--json", "-")
    result = json.loads(outcome.out)
    assert (outcome.status, result["verdict"]) == (3, "inconclusive")
    golden(result["reason"])


@pytest.mark.parametrize("limit", ["--max-seconds=0.000001", "--max-memory=1M"])
def test_limit_makes_verdict_inconclusive(zabcheck, conforming: Path, golden_output, limit: str) -> None:
    outcome = zabcheck("validate", conforming.name, limit)
    assert outcome.status == 3
    golden_output(outcome)


@pytest.mark.slow
@pytest.mark.parametrize(
    "point",
    [
        "zabcheck.traces.validate:<module>",
        pytest.param("zabcheck.traces.ingest.opening:open_recording", marks=pytest.mark.long),
    ],
)
def test_interrupt_before_reading_aborts(conforming, point):
    process = run_interrupted(point, "validate", conforming)
    assert (process.returncode, process.stdout, process.stderr) == (3, "", "zabcheck: interrupted\n")


@pytest.mark.slow
def test_interrupt_after_opening_is_inconclusive(conforming):
    """Opening a recording reads the last line of each file, so reading has begun."""
    process = run_interrupted(
        "zabcheck.traces.validate:validate_recording", "validate", conforming, "--json", "-"
    )
    result = json.loads(process.stdout)
    assert (process.returncode, result["verdict"], result["reason"]) == (3, "inconclusive", "interrupted")


@pytest.mark.slow
def test_interrupted_while_reading_reports_a_partial_result(tmp_path):
    events = [
        HEADER,
        *(event.Looking(track="s1/log", seq=n, server=1) for n in range(2 * LIMIT_CHECK_INTERVAL)),
    ]
    path = tmp_path / "events.jsonl"
    path.write_bytes(b"".join(map(jsonl.line, events)))
    process = run_interrupted("zabcheck.cli.validation.validate:show", "validate", path, "--json", "-")
    assert process.returncode == 3
    assert "Traceback" not in process.stderr
    result = json.loads(process.stdout)
    assert result["verdict"] == "inconclusive"
    assert "interrupted" in result["reason"]


def test_timeline_prints_zxids_in_hex(zabcheck: Callable[..., Any], conforming: Path) -> None:
    assert hex(ONE + 1) in zabcheck("trace", conforming).out


@pytest.mark.slow
@pytest.mark.usefixtures("in_tmp_path")
def test_recorded_walk_conforms_unless_a_step_is_disabled(zabcheck: Callable[..., Any], golden) -> None:
    walk = Path("walk.jsonl")
    written = zabcheck(
        "simulate", "zookeeper", "--walks", 1, "--length", 60, "--seed", 3, "--record", walk, "--quiet"
    )
    assert written.status == 3
    lines = walk.read_text().splitlines()
    assert json.loads(lines[0])["model"] == "zookeeper"
    outcome = zabcheck("validate", walk)
    assert outcome.status == 0
    golden(mask_measurements(outcome.out))

    del lines[9]
    walk.write_text("\n".join(lines) + "\n")
    assert zabcheck("validate", walk).status == 0

    step = json.loads(lines[15])
    step |= {"transition": "leader_process_ack", "arguments": {"leader": "1", "learner": "3"}}
    lines[15] = json.dumps(step)
    walk.write_text("\n".join(lines) + "\n")
    outcome = zabcheck("validate", walk)
    assert outcome.status == 1
    golden(mask_line_numbers(mask_measurements(outcome.out)))


@pytest.mark.slow
def test_reads_voters_from_archived_configuration(tmp_path: Path) -> None:
    packed = Path(__file__).parents[2] / "data" / "recordings" / "observer-and-follower-killed.tar.gz"
    report = tmp_path / "report.json"
    assert main(["validate", str(packed), "--json", str(report), "--quiet"]) == 0
    assert json.loads(report.read_bytes())["verdict"] == "conforms"
