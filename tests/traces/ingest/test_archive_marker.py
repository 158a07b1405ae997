"""The marker in an archive of ``zabcheck collect``."""

import gzip
import json
import shutil
from pathlib import Path

import pytest

import zabcheck
from tests.errors import is_one_error
from tests.traces import outages
from zabcheck.checker import UsageError
from zabcheck.cli.main import main

MARKER = Path("recording/zabcheck-archive.json")
CURRENT = '{"format_version": 1, "zabcheck_version": "9.9.9", "added_later": []}\n'
FOLLOW = ("--follow", "--max-seconds", "0.5")


@pytest.fixture(autouse=True)
def _write_recording(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    outages.save(outages.no_quorum(), MARKER.parent)


def pack():
    shutil.make_archive("recording", "gztar", ".", "recording")


def validate(capsys, *arguments):
    pack()
    status = main(["validate", *arguments, "--json", "-"])
    return json.loads(capsys.readouterr().out) | {"seconds": 0, "exit code": status}


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    [
        ("recording",),
        ("recording.tar.gz",),
        ("recording.tar.gz", "--redact"),
        ("recording", *FOLLOW),
    ],
    ids=" ".join,
)
def test_the_marker_does_not_change_the_result(capsys, arguments):
    unmarked = validate(capsys, *arguments)
    MARKER.write_text(CURRENT)
    assert validate(capsys, *arguments) == unmarked
    assert unmarked["exit code"] == 4


@pytest.mark.slow
@pytest.mark.parametrize(
    ("suffix", "content"),
    [
        ("", CURRENT.replace("\n", "\r\n").encode("utf-8-sig")),
        (".gz", gzip.compress(CURRENT.encode())),
    ],
    ids=["bom", "gzip"],
)
def test_a_marker_that_was_saved_again_is_read(capsys, suffix, content):
    unmarked = validate(capsys, "recording")
    Path(f"{MARKER}{suffix}").write_bytes(content)
    assert validate(capsys, "recording") == unmarked


@pytest.mark.slow
@pytest.mark.parametrize("path", ["recording", "recording.tar.gz"])
def test_an_incomplete_archive_says_why_and_keeps_its_status(capsys, path):
    unmarked = validate(capsys, path)
    MARKER.write_text(json.dumps({"format_version": 1, "incomplete": ["zk1: one", "zk2: \x1b[2J\ud800"]}))
    marked = validate(capsys, path)
    assert marked["remarks"].pop().startswith("the archive is incomplete: zk1: one; zk2: ")
    assert marked == unmarked
    main(["validate", path])
    text = capsys.readouterr().out
    assert "the archive is incomplete: zk1: one" in text
    assert "\x1b" not in text


@pytest.mark.slow
def test_redaction_hides_why_an_archive_is_incomplete(capsys):
    MARKER.write_text('{"format_version": 1, "incomplete": ["alice@billing: cannot copy /srv/payroll"]}')
    text = json.dumps(validate(capsys, "recording", "--redact"))
    assert "the archive is incomplete" in text
    assert not any(word in text for word in ("alice", "billing", "payroll"))


@pytest.mark.parametrize("gaps", ["null", '"text"', "[1]", "{}"])
def test_damaged_reasons_are_an_input_error(gaps):
    MARKER.write_text(f'{{"format_version": 1, "incomplete": {gaps}}}')
    with pytest.raises(UsageError, match=f"{MARKER}: .*list of strings"):
        zabcheck.validate("recording")


@pytest.mark.slow
def test_each_does_not_take_the_marker_for_a_recording(capsys):
    expected = validate(capsys, "--each", "recording/s1")["exit code"]
    MARKER.write_text(CURRENT)
    result = validate(capsys, "--each", "recording/s1", str(MARKER))
    assert (result["exit code"], len(result["recordings"])) == (expected, 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    [
        ("validate", "recording"),
        ("validate", "recording.tar.gz"),
        ("validate", "recording", "--redact"),
        ("validate", "recording", *FOLLOW),
        ("trace", "recording.tar.gz"),
    ],
    ids=" ".join,
)
def test_a_newer_format_is_refused(capsys, arguments):
    MARKER.write_text('{"format_version": 2}')
    pack()
    assert main(arguments) == 2
    out, err = capsys.readouterr()
    assert (out, is_one_error(err)) == ("", True)
    assert "--redact" in arguments or f"{MARKER}: the archive has format_version 2" in " ".join(err.split())
    assert "2, but this release supports only up to 1" in " ".join(err.split())
    assert "upgrade zabcheck" in err


@pytest.mark.parametrize(
    "content",
    [
        *(b"", CURRENT[:20].encode(), b"\xff\0\xfe", b"[" * 100_000, b"[1]", b"1", b"{}"),
        *(
            b'{"format_version": %s}' % value
            for value in (b"null", b"0", b"true", b'"1"', b"1.5", b"9" * 5000)
        ),
    ],
    ids=lambda content: repr(content[:24]),
)
def test_a_damaged_marker_is_an_input_error(content):
    MARKER.write_bytes(content)
    with pytest.raises(UsageError, match=f"{MARKER}: .*format_version") as raised:
        zabcheck.validate("recording")
    assert "delete this file" in raised.value.hint
