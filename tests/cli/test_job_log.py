"""Recorded text and file names never control a terminal or form a workflow command."""

import io
import json
import re
import sys
import unicodedata
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.traces import outages
from zabcheck.cli.output import enable_ascii_fallback
from zabcheck.reports.json import encode_verbatim
from zabcheck.reports.text.job_log import escape_xml
from zabcheck.reports.tty.console import PlainConsole

pytestmark = pytest.mark.usefixtures("in_tmp_path")

TEXT = "::notice::a " * 9 + "##[error]b \x1b]0;c\x07 \x9b2J \u202e \r::notice::d\n::notice::e"
NAME = "::notice::f ##[error]g \x1b[2J\n::notice::h"
FRAGMENTS = [
    ":",
    "::",
    "#",
    "##",
    "[",
    "vso",
    "\\",
    " ",
    "\xa0",
    "\n",
    "\r",
    "\x1b",
    "\x7f",
    "\x9b",
    "é",
    '"',
]
TEXTS = st.lists(st.sampled_from(FRAGMENTS), max_size=30).map("".join)


def assert_inert(output):
    """Check each line as GitHub's runner does. zabcheck's own annotations are errors and warnings with a title."""
    assert [c for c in output if c != "\n" and unicodedata.category(c) in ("Cc", "Cf")] == []
    assert "##[" not in output
    commands = [line for line in output.split("\n") if line.strip().startswith("::")]
    assert [line for line in commands if not re.match(r"::(error|warning) (file|title)=", line)] == []


@pytest.fixture
def inputs(in_tmp_path):
    """Write a violating history and a failed ensemble's logs, with hostile text in their content and names."""
    claims = (
        {"client": f"{TEXT}{n}", "op": "say", "belief": TEXT, "of": "/l", "token": n, "session": hex(n + 1)}
        | {"hdr_zxid": "0x100000002"}
        for n in range(2)
    )
    Path(f"{NAME}.jsonl").write_text("".join(f"{json.dumps(claim)}\n" for claim in claims), encoding="utf-8")
    outages.write("healthy", Path()).rename(NAME)
    log = outages.ServerLog(1)
    log.start()
    log.say("QuorumPeer", "Unable to load database on disk", f"java.io.IOException: {TEXT}")
    Path("failed.log").write_text("".join(log.lines), encoding="utf-8")
    table = '[[validate]]\nexpect = "conforms"\nrecordings = "*.jsonl"\n'
    Path("zabcheck.toml").write_text(table, encoding="utf-8")


@pytest.mark.slow
@pytest.mark.usefixtures("inputs", "follow_clock")
@pytest.mark.parametrize(
    "command",
    [
        *(
            ("validate", f"{NAME}.jsonl", *options.split())
            for options in (
                *("", "--quiet", "--github", "--verbose --diagram"),
                *("--json -", "--junit -", "--sarif -", "--markdown -"),
            )
        ),
        ("validate", NAME, "--verbose"),
        ("validate", "failed.log", "--verbose"),
        ("validate", "failed.log", "--follow", "--max-seconds", "0.2"),
        ("validate", f"{NAME} missing", "--github"),
        ("trace", f"{NAME}.jsonl"),
        ("trace", "failed.log"),
        ("trace", f"{NAME}.jsonl", "-o", "-"),
        ("trace", "failed.log", "-o", f"{NAME}.events.jsonl"),
        ("gate", "--list"),
        ("gate", "--github", "--verbose"),
        ("gate", f"{NAME}.toml", "--init"),
        ("prove", "--obligation", "initial-state/left-accepted", "--smtlib", f"{NAME} scripts"),
    ],
    ids=lambda command: " ".join(command).replace(NAME, "NAME"),
)
def test_output_is_inert(zabcheck, command):
    outcome = zabcheck(*command)
    assert (outcome.status == 2) == ("missing" in command[1] if command[1:] else False), outcome.err
    assert "notice" in outcome.out + outcome.err
    assert_inert(outcome.out + outcome.err)


@pytest.mark.slow
@pytest.mark.usefixtures("inputs")
def test_own_annotations_are_kept(zabcheck):
    assert zabcheck("validate", f"{NAME}.jsonl", "--github").err.startswith("::error ")


@pytest.mark.usefixtures("inputs")
def test_closed_standard_error_does_not_leak_into_the_json(zabcheck, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "stderr", None)
        outcome = zabcheck("validate", f"{NAME}.jsonl", "--github", "--json", "-", "--export", "none.svg")
    assert json.loads(outcome.out)["verdict"] == "violates"


@pytest.mark.slow
def test_ascii_fallback_forms_no_command():
    stream = io.TextIOWrapper(io.BytesIO(), encoding="ascii")
    enable_ascii_fallback(stream)
    stream.writelines(f"{chr(code) * 2}[\n" for code in range(0xA0, 0x3000))
    stream.seek(0)
    assert_inert(stream.read())


@pytest.mark.slow
@settings(max_examples=50)
@given(TEXTS, st.integers(2, 20))
def test_console_escapes_after_wrapping(text, width):
    PlainConsole(stream := io.StringIO(), width).print(text)
    assert_inert(stream.getvalue())


@pytest.mark.slow
@given(TEXTS)
def test_json_keeps_its_value(text):
    document = encode_verbatim({text: [text]})
    assert_inert(document.decode())
    assert json.loads(document) == {text: [text]}


@pytest.mark.slow
@given(TEXTS.map(lambda text: re.sub("[\r\x1b\x7f\x9b]", "", text)))
def test_xml_keeps_its_content(text):
    element = ET.Element("failure", message=text)
    element.text = text
    document = escape_xml(ET.tostring(element, encoding="unicode"))
    assert_inert(document)
    parsed = ET.fromstring(document)  # noqa: S314 - the test's own document
    assert (parsed.text or "", parsed.get("message")) == (text, text)
