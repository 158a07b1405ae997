"""With ``--redact``, no output contains identifying data."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.traces import outages
from zabcheck.explorer.recording_endpoints import RecordingEndpoints
from zabcheck.traces.ingest.recording import open_recording
from zabcheck.traces.ingest.redaction import Redactor
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

ROOT = Path(__file__).parents[3]
RECORDINGS = (
    "src/zabcheck/recordings/lost-write.zip",
    pytest.param("tests/data/recordings/trunc-then-snap.tar.gz", marks=pytest.mark.slow),
)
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


@pytest.mark.slow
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
    gate.write_text('[[validate]]\nrecordings = "prod-alice/*"\nredact = true\nexpect = "conforms"\n')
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
