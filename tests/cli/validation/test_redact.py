"""With ``--redact``, no output contains identifying data."""

from __future__ import annotations

import json
import re
import shutil
from itertools import cycle
from pathlib import Path
from traceback import format_exception
from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from tests.traces import outages
from tests.traces.marked_recordings import WRITERS, format_log, write_files
from tests.traces.markers import MARKERS, find_markers
from zabcheck import UsageError, validate
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.explorer.recording_endpoints import RecordingEndpoints
from zabcheck.model import shipped
from zabcheck.traces import jsonl
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.ingest.redaction import Redactor
from zabcheck.traces.step_matching.recorder import StepRecorder, record_walk
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
RECORDINGS = (
    "src/zabcheck/recordings/lost-write.zip",
    "tests/data/recordings/trunc-then-snap.tar.gz",
)
REPORT_OPTIONS = ("json", "junit", "sarif", "markdown", "html", "evidence")
EXPORT_SUFFIXES = ("svg", "steps.svg", "mmd", "shiviz", "itf.json")
IDENTIFYING = ("client", "path", "value", "belief", "of", "session", "made", "gone", "address")
LOCATION_SUFFIX = re.compile(r"(:\d+|,? (frame|at byte|byte|line) \d+)$")


def find_identifiers(recording: str) -> Iterator[str]:
    """Yield the identifying strings in a recording, except short or alphabetic words, which any output may contain."""
    opened = open_recording([recording])
    for view in range(opened.view_count):
        for event in opened.read_events(view):
            words = [LOCATION_SUFFIX.sub("", event.at)]
            for name in IDENTIFYING:
                value = getattr(event, name, None) or ()
                words += map(str, value) if isinstance(value, tuple) else [str(value)]
            text = " ".join(str(getattr(event, name)) for name in event.__struct_fields__)
            words += re.findall(r"\d+\.\d+\.\d+\.\d+", text)
            yield from (word for word in words if len(word) > 3 and not word.isalpha())


@pytest.mark.long_except("src/zabcheck/recordings/lost-write.zip")
@pytest.mark.parametrize("recording", RECORDINGS)
def test_no_output_contains_identifiers(
    recording: str, tmp_path: Path, zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(ROOT)
    monkeypatch.setenv("COLUMNS", "4000")  # wrapping could split a leaked string
    plain = zabcheck("validate", recording)
    suffixes = ("svg", "mmd", "shiviz", "itf.json")
    files = {
        f"--{name}": tmp_path / f"report.{name}" for name in ("json", "junit", "sarif", "markdown", "html")
    }
    exports = [word for suffix in suffixes for word in ("--export", tmp_path / f"run.{suffix}")]
    options = [word for option in files.items() for word in option]
    redacted_run = zabcheck("validate", recording, "--redact", "--github", "--diagram", *options, *exports)
    traced = zabcheck("trace", recording, "--redact", "--show", "--output", tmp_path / "events.jsonl")
    assert (redacted_run.status, traced.status) == (plain.status, 0)
    names = Redactor()
    opened = open_recording([recording], redaction=names)
    explored = RecordingEndpoints(names.redact_file_path(recording), opened, validate_recording(opened))
    outputs = {path.name: path.read_text(encoding="utf-8") for path in tmp_path.iterdir()}
    outputs |= {"terminal": redacted_run.out, "errors": redacted_run.err + traced.err, "timeline": traced.out}
    outputs["explorer"] = json.dumps(
        [explored.dispatch(endpoint, {"at": 0}) for endpoint in ("about", "events", "event")]
    )
    assert len(outputs) >= 9
    leaks = {
        (name, identifier)
        for identifier in {*find_identifiers(recording), recording, Path(recording).name}
        for name, text in outputs.items()
        if re.search(rf"(?<![\w/.-]){re.escape(identifier)}(?![\w-])", text)
    }
    assert leaks == set()


def test_a_gate_does_not_name_the_recording(tmp_path: Path, zabcheck: Callable[..., Any]) -> None:
    (tmp_path / "prod-alice").mkdir()
    shutil.copy(ROOT / "src/zabcheck/recordings/lost-write.zip", tmp_path / "prod-alice" / "zk-prod7.zip")
    gate = tmp_path / "zabcheck.toml"
    gate.write_text(
        '[[validate]]\nrecordings = "prod-alice/*"\nredact = true\nexpect = "conforms"\n'
        'recipe = "lock=/prod-alice"\n'
    )
    files = {
        f"--{name}": tmp_path / "out" / name for name in ("json", "junit", "sarif", "markdown", "evidence")
    }
    (tmp_path / "out").mkdir()
    redacted_run = zabcheck(
        "gate", gate, "--github", "--no-cache", *(word for option in files.items() for word in option)
    )
    assert redacted_run.status == 1
    written = [path for path in (tmp_path / "out").rglob("*") if path.is_file()]
    assert len(written) > len(files)
    texts = [
        redacted_run.out,
        redacted_run.err,
        *(f"{path} {path.read_text(encoding='utf-8')}" for path in written),
    ]
    assert [text for text in texts if re.search("prod-alice|prod7", text)] == []


@pytest.mark.parametrize(
    "error",
    [
        "No subject alternative DNS name matching acme-2.example.com found.",
        "Certificate for <acme-2> doesn't match any of the subject alternative names: [acme-7, *.acme.test]",
        "Path does not chain with the trust anchor CN=acme-ca, O=acme",
    ],
)
def test_quoted_tls_error_names_no_host(error: str, tmp_path: Path, zabcheck: Callable[..., Any]) -> None:
    log = outages.ServerLog(1)
    log.start()
    why = f"javax.net.ssl.SSLHandshakeException: failed\nCaused by: java.security.cert.CertificateException: {error}"
    log.cannot_reach(2, 3, why=why, times=8)
    folder = outages.save({1: log}, tmp_path / "logs")
    for output in ((), ("--verbose",), ("--json", "-")):
        plain = zabcheck("validate", folder, *output)
        redacted = zabcheck("validate", folder, "--redact", *output)
        assert redacted.status == plain.status
        assert "acme" in plain.out
        assert "acme" not in redacted.out + redacted.err


def run_with_all_outputs(zabcheck: Callable[..., Any], marker: str, path: str) -> tuple[int, dict[str, str]]:
    """Validate and export a recording with ``--redact``; return the exit status and the text of every output."""
    out = Path(f"out {marker}")
    out.mkdir()
    options = [word for name in REPORT_OPTIONS for word in (f"--{name}", out / name)]
    options += [word for suffix in EXPORT_SUFFIXES for word in ("--export", out / f"run.{suffix}")]
    runs = [
        zabcheck("validate", path, "--redact", "--verbose", "--github", "--diagram", *options),
        zabcheck(
            "validate", "--redact", f"--recipe=lock=/{marker}", "--release", f"3.8.0-{marker}", "--", path
        ),
        zabcheck("trace", path, "--redact", "--show", "--output", out / "events.jsonl"),
    ]
    outputs = {f"run {number}": run.out + run.err for number, run in enumerate(runs)}
    assert "internal error" not in "".join(outputs.values())
    files = (file for file in out.rglob("*") if file.is_file())
    return runs[0].status, outputs | {file.name: file.read_text(encoding="utf-8") for file in files}


@pytest.mark.long_cases("logs-qzmarker", "archive-2125550199")
@pytest.mark.parametrize(
    ("kind", "marker"),
    # Unit tests try every marker in every field, so one marker for each kind of input suffices here.
    list(zip(WRITERS, cycle(MARKERS))),
)
def test_no_output_contains_a_marker(
    kind: str, marker: str, tmp_path: Path, zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / ".git").mkdir()  # CI reports have paths relative to the checkout
    WRITERS[kind](tmp_path / marker / marker, marker)
    monkeypatch.chdir(tmp_path / marker)
    monkeypatch.setenv("COLUMNS", "4000")
    plain = zabcheck("validate", marker, "--json", "-")
    assert find_markers(plain.out + plain.err, marker)
    status, outputs = run_with_all_outputs(zabcheck, marker, marker)
    assert {name: found[:3] for name, text in outputs.items() if (found := find_markers(text, marker))} == {}
    assert status == plain.status
    if status == 2:
        with pytest.raises(UsageError) as error:
            validate(marker, redact=True)
        assert find_markers("".join(format_exception(error.value, limit=0)), marker) == []
        return
    before, after = json.loads(plain.out), json.loads(outputs["json"])
    assert [after[key] for key in ("status", "verdict", "properties")] == [
        before[key] for key in ("status", "verdict", "properties")
    ]
    assert find_markers(repr(validate(marker, redact=True)), marker) == []
    endpoints, _ = load_endpoints([marker, "--redact"])
    pages = [endpoints.dispatch(name, {"at": 0}) for name in ("about", "events", "event")]
    assert find_markers(json.dumps(pages), marker) == []
    zabcheck("trace", marker, "--output", "plain.jsonl")
    exported = zabcheck("validate", f"out {marker}/events.jsonl").status
    assert exported == zabcheck("validate", "plain.jsonl").status


@pytest.mark.usefixtures("follow_clock")
def test_follow_redacts_the_logs(tmp_path: Path, zabcheck: Callable[..., Any]) -> None:
    marker = MARKERS[0]
    write_files(tmp_path, {f"{marker}/{marker}.log": format_log(marker, ["{0}"])})
    plain, redacted = (
        zabcheck("validate", tmp_path / marker, "--follow", "--max-seconds", 0.5, *options)
        for options in ((), ("--redact",))
    )
    assert plain.status == redacted.status == 1
    assert find_markers(plain.out.partition("Evidence")[2].partition("\n")[0], marker)
    assert find_markers(redacted.out + redacted.err, marker) == []


@pytest.mark.parametrize(
    "arguments",
    [
        "validate {0}",
        "validate . --config {0}",
        "validate . --release {0}",
        "validate . --recipe {0}",
        "validate . --max-seconds {0}",
        "validate . --{0}",
        "validate . --html {0}/x.html",
        "validate . --export {0}",
        "trace . --output {0}/x",
        "explore {0}",
    ],
)
def test_usage_errors_quote_no_argument(
    arguments: str, tmp_path: Path, zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(outages.write("no-quorum", tmp_path))
    result = zabcheck(*arguments.format(MARKERS[0]).split(), "--redact")
    assert result.status == 2
    assert find_markers(result.out + result.err, MARKERS[0]) == []


@pytest.mark.parametrize("name", ["zab", "zookeeper", "lock"])
def test_steps_of_a_shipped_model_are_unchanged(name: str) -> None:
    model, redactor = shipped(name), Redactor()
    redactor.has_model_steps = True
    steps = [replace(step, at="") for step in record_walk(model, model.scope(), 1, 40, seen=lambda _: True)]
    events = [StepRecorder(model).build_header(model.scope()), *steps]
    assert list(redactor.redact_events(events)) == events


def test_an_event_file_can_be_redacted_and_validated_again(
    tmp_path: Path, zabcheck: Callable[..., Any]
) -> None:
    plain, redacted = tmp_path / "plain.jsonl", tmp_path / "redacted.jsonl"
    zabcheck("trace", outages.write("healthy", tmp_path), "--output", plain)
    zabcheck("trace", plain, "--redact", "--output", redacted)
    assert zabcheck("validate", redacted).status == 0


def test_an_exported_model_trace_keeps_its_verdict(tmp_path: Path, zabcheck: Callable[..., Any]) -> None:
    marker, model = MARKERS[0], shipped("zookeeper")
    header = StepRecorder(model).build_header(model.scope(), made_by=marker)
    steps = [replace(step, at=marker) for step in record_walk(model, model.scope(), 1, 3)]
    plain, redacted = tmp_path / f"{marker}.jsonl", tmp_path / "redacted.jsonl"
    plain.write_bytes(jsonl.lines([header, *steps]))
    zabcheck("trace", plain, "--redact", "--output", redacted)
    runs = [zabcheck("validate", plain, "--redact", "--verbose"), zabcheck("validate", redacted, "--verbose")]
    assert [run.status for run in runs] == [0, 0]
    assert find_markers(runs[0].out + redacted.read_text(encoding="utf-8"), marker) == []
