"""An input in UTF-16 or UTF-32 gets one refusal, and never lets a recording pass."""

import gzip
import json
from pathlib import Path

import pytest

from tests.traces.outages import save, serving
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.format_versions import ARCHIVE_MARKER
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.results.status import Status

REFUSAL = "the file is UTF-16 or UTF-32 text"
LOG = "".join(serving()[1].lines)
each_encoding = pytest.mark.parametrize(
    "encode",
    [
        pytest.param(
            lambda text, form=form, mark=mark: (mark + text).encode(form), id=form + "-marked" * len(mark)
        )
        for form in ("utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be")
        for mark in ("", "\ufeff")
    ],
)


@pytest.fixture(autouse=True)
def _work_in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def assert_no_pass(name, content, refusal=REFUSAL):
    root = save(serving(), Path("logs"))
    (root / name).write_bytes(gzip.compress(content) if name.endswith(".gz") else content)
    outcome = validate(root)
    assert (outcome.status, outcome.safety) == (Status.INCONCLUSIVE, "undecided")
    assert any(
        f"{name}: {refusal}" in each.detail and each.detail.count("iconv") == 1 for each in outcome.problems
    )


@each_encoding
def test_an_older_log_is_not_skipped(encode):
    assert_no_pass("s1/zookeeper.log.1", encode(LOG))


@pytest.mark.parametrize("name", ["s1/zookeeper.log.2.gz", "s1/srvr.txt", "s1/zoo.cfg", "export.csv"])
def test_no_name_lets_it_pass(name):
    assert_no_pass(name, "any text".encode("utf-16"))


MIXTURES = {
    "in the middle": lambda wide: LOG.encode() + wide + f"\n{LOG}".encode(),
    "at the end": lambda wide: LOG.encode() + wide,
    "after a banner": lambda wide: b"collected by an operator\n" + wide,
}


@pytest.mark.slow
@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("name", ["s1/zookeeper.log", "s1/zookeeper.log.1.gz", "s1/zookeeper-2.log"])
@pytest.mark.parametrize("mixture", MIXTURES)
def test_a_part_of_a_log_is_not_skipped(mixture, name, encoding):
    assert_no_pass(name, MIXTURES[mixture](LOG.encode(encoding)), f"a part of {REFUSAL}")


@pytest.mark.parametrize("is_appended", [False, True])
def test_following_the_logs_ends_without_a_pass(is_appended):
    root, wide = save(serving(), Path("logs")), LOG.encode("utf-16") + b"\n"
    (root / "s1/zookeeper.log").write_bytes(LOG.encode() + (b"" if is_appended else wide))
    live = LiveValidator(open_recording([str(root)]))
    list(live.poll_events())
    with (root / "s1/zookeeper.log").open("ab") as file:
        file.write(wide if is_appended else b"")
    list(live.poll_events())
    outcome = live.finish()
    assert outcome.status is Status.INCONCLUSIVE
    assert any(REFUSAL in each.detail for each in outcome.problems)


def test_a_document_is_no_evidence():
    root = save(serving(), Path("logs"))
    (root / "README.txt").write_text(LOG, encoding="utf-16")
    assert validate(root).status is Status.HEALTHY


@pytest.mark.parametrize(
    ("name", "text", "command"),
    [
        ("in/zookeeper.log", LOG, "validate in/zookeeper.log"),
        (f"in/{ARCHIVE_MARKER}", '{"format_version": 1}', "validate in"),
        ("in/steps.txt", json.dumps({"action": "a"}), "validate in --model two-phase-commit"),
        ("in/result.json", json.dumps({"format_version": 1}), "replay in/result.json"),
        ("in/gate.toml", '[[check]]\nmodel = "zab"\n', "gate in/gate.toml"),
        ("in/zoo.cfg", "server.1=a:2888:3888\n", "quorum in/zoo.cfg"),
    ],
    ids=["log", "marker", "step log", "result", "gate file", "zoo.cfg"],
)
def test_each_command_says_how_to_convert(name, text, command, capsys):
    Path("in").mkdir()
    Path(name).write_text(text, encoding="utf-16")
    assert main(command.split()) == 2
    message = " ".join(capsys.readouterr().err.split())
    assert f"{name}: {REFUSAL}" in message
    assert "iconv -f UTF-16 -t UTF-8" in message
