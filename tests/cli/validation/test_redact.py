"""Nothing that identifies is in any output with ``--redact``."""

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
PLACE = re.compile(r"(:\d+|,? (frame|at byte|byte|line) \d+)$")


def secrets(recording: str) -> Iterator[str]:
    """All that identifies in a recording, but for short words and those that are English: any page may have them."""
    whole = open_recording([recording])
    for view in range(whole.view_count):
        for event in whole.read_events(view):
            words = [PLACE.sub("", event.at)]
            for name in IDENTIFYING:
                value = getattr(event, name, None) or ()
                words += map(str, value) if isinstance(value, tuple) else [str(value)]
            text = " ".join(str(getattr(event, name)) for name in event.__struct_fields__)
            words += re.findall(r"\d+\.\d+\.\d+\.\d+", text)
            yield from (word for word in words if len(word) > 3 and not word.isalpha())


@pytest.mark.slow
@pytest.mark.parametrize("recording", RECORDINGS)
def test_no_output_tells_who_it_was(
    recording: str, tmp_path: Path, zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(ROOT)
    monkeypatch.setenv("COLUMNS", "4000")  # a line that is broken could hide something
    plain = zabcheck("validate", recording)
    endings = ("svg", "mmd", "shiviz", "itf.json")
    files = {
        f"--{name}": tmp_path / f"report.{name}" for name in ("json", "junit", "sarif", "markdown", "html")
    }
    exports = [word for ending in endings for word in ("--export", tmp_path / f"run.{ending}")]
    options = [word for option in files.items() for word in option]
    told = zabcheck("validate", recording, "--redact", "--github", "--diagram", *options, *exports)
    traced = zabcheck("trace", recording, "--redact", "--show", "--output", tmp_path / "events.jsonl")
    assert (told.status, traced.status) == (plain.status, 0)
    names = Redactor()
    whole = open_recording([recording], redaction=names)
    explored = RecordingEndpoints(names.redact_file_path(recording), whole, validate_recording(whole))
    outputs = {path.name: path.read_text(encoding="utf-8") for path in tmp_path.iterdir()}
    outputs |= {"terminal": told.out, "errors": told.err + traced.err, "timeline": traced.out}
    outputs["explorer"] = json.dumps(
        [explored.dispatch(question, {"at": 0}) for question in ("about", "events", "event")]
    )
    assert len(outputs) >= 9
    found = {
        (name, secret)
        for secret in {*secrets(recording), recording, Path(recording).name}
        for name, text in outputs.items()
        if re.search(rf"(?<![\w/.-]){re.escape(secret)}(?![\w-])", text)
    }
    assert found == set()


def test_a_gate_does_not_name_the_recording(tmp_path: Path, zabcheck: Callable[..., Any]) -> None:
    (tmp_path / "prod-alice").mkdir()
    shutil.copy(ROOT / "src/zabcheck/recordings/lost-write.zip", tmp_path / "prod-alice" / "zk-prod7.zip")
    gate = tmp_path / "zabcheck.toml"
    gate.write_text('[[validate]]\nrecordings = "prod-alice/*"\nredact = true\nexpect = "conforms"\n')
    files = {
        f"--{name}": tmp_path / "out" / name for name in ("json", "junit", "sarif", "markdown", "evidence")
    }
    (tmp_path / "out").mkdir()
    told = zabcheck(
        "gate", gate, "--github", "--no-cache", *(word for option in files.items() for word in option)
    )
    assert told.status == 1
    written = [path for path in (tmp_path / "out").rglob("*") if path.is_file()]
    assert len(written) > len(files)
    texts = [told.out, told.err, *(f"{path} {path.read_text(encoding='utf-8')}" for path in written)]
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
