"""No command overwrites an input or a user's file. The oracle is a byte-for-byte comparison of the working folder."""

import gzip
import os
import re
import shlex
import shutil
import tarfile
from pathlib import Path

import pytest

from tests.cli.conftest import COUNTER, HEADER, ROOT
from tests.traces import outages
from zabcheck.cli import completion
from zabcheck.cli.commands import COMMANDS, list_flags
from zabcheck.cli.ensemble.run import check_paths
from zabcheck.cli.paths import FILE_OUTPUTS, FOLDER_OUTPUTS, INPUT_OPTIONS, CommandPaths
from zabcheck.implementation.local.layout import EnsembleLayout
from zabcheck.reports.file_kind import FileKind, classify_file
from zabcheck.reports.files.atomic_directory import OutputDirectory

LOG = "".join(outages.healthy()[1].lines)
REPORT = '{"verdict": "holds", "format_version": 1, "zabcheck_version": "0.2.0"}\n'
MODEL = f'{HEADER}{COUNTER}\n@model.invariant()\ndef small(s):\n    """Below two."""\n    return s.n < 2\n'
GATE = '[[validate]]\nrecordings = "{}"\nexpect = "conforms"\n'
USER_FILES = {
    "zookeeper.log.3": LOG.encode(),
    "log-named.json": LOG.encode(),
    "utf16": LOG.encode("utf-16"),
    "compressed": gzip.compress(LOG.encode()),
    "structured.json": b'{"message": "LOOKING", "verdict": 1}\n{"message": "LEADING"}\n',
    "empty.log": b"",
    "empty.log.2026-03-01": b"",
    "log.100000001": b"",
    "zoo.cfg.dynamic.next": b"",
    "epoch-copy": b"3",
    "zoo.cfg": outages.ZOO_CFG.encode(),
    "logback.xml": b'<?xml version="1.0"?>\n<configuration/>\n',
    "limits.json": b'{"most": 3}',
    "review.json": b'{"verdict": "approved", "reason": "looks good"}',
    "scan.json": b'{"verdict": "clean", "results": [{"file": "a"}], "cells": []}',
    "corpus.json": b'[{"name": "first", "sentence": "It rains."}]',
    "notes.json": b'{"note": "keep", "last": ' + REPORT.encode() + b"}",
    "network.json": b'{"directed": true, "multigraph": true, "graph": {}, "nodes": [{"id": 0}], "edges": []}',
    "commented.json": b'{"verdict": "holds"} // checked by hand',
    "checks.toml": GATE.format("*").encode(),
    "other_model.py": MODEL.encode(),
    "test_mine.py": b"def test_mine():\n    assert True\n",
    "README.md": b"# Notes\n\nRun zabcheck.\n",
    "events.jsonl": b'{"kind":"recording","made_by":"zabcheck server","zabcheck_version":"0.2.0"}\n',
    "quint.itf.json": b'{"#meta": {"format": "ITF", "source": "a.qnt"}, "vars": [], "states": []}',
}


def list_options():
    return [
        (command, option, action)
        for command in COMMANDS
        for action in completion._build_command_parser(command, "").option_actions  # noqa: SLF001 - it covers the list commands too
        for option in action.option_strings
        if action.nargs != 0
    ]


def read_tree():
    return {path: path.is_file() and path.read_bytes() for path in Path().rglob("*")}


@pytest.fixture(autouse=True)
def _workspace(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    outages.write("healthy", Path())
    for name, text in {"zk1.log": LOG, "zk2.log": LOG, "old.json": REPORT, "mine.py": MODEL}.items():
        Path(name).write_text(text)


@pytest.fixture
def refuses(zabcheck, golden):
    def run(command):
        before = read_tree()
        outcome = zabcheck(*shlex.split(command))
        assert read_tree() == before, command
        assert (outcome.status, outcome.out) == (2, ""), command
        golden(re.sub(r"/dev/fd/\d+", "/dev/fd/N", f"$ {command}\n{outcome.err}"))

    return run


def test_every_path_option_is_declared_as_input_or_output():
    paths = {
        option
        for _, option, action in list_options()
        if action.metavar in ("FILE", "FOLDER", "DIR", "PATH") or (action.help or "").startswith("write ")
    }
    assert paths | {"--quorum", "--from", "--recording"} == {*FILE_OUTPUTS, *FOLDER_OUTPUTS, *INPUT_OPTIONS}


@pytest.mark.slow
def test_every_file_option_of_every_command_protects_a_log(refuses):
    pairs = [(command, option) for command, option, _ in list_options() if option in FILE_OUTPUTS]
    assert {option for _, option in pairs} == FILE_OUTPUTS.keys()
    for command, option in pairs:
        refuses(f"{command} missing {option} zk1.log")


@pytest.mark.slow
@pytest.mark.parametrize("name", USER_FILES)
def test_user_file_is_protected(name, refuses):
    Path(name).write_bytes(USER_FILES[name])
    for command in ("validate healthy --json", "trace healthy -o", "check mine.py --write-test"):
        refuses(f"{command} {name}")


def test_every_file_of_a_real_recording_is_protected():
    archive = ROOT / "src/zabcheck/recordings/lost-write.zip"
    shutil.unpack_archive(archive)
    files = [path for path in Path("lost-write").rglob("*") if path.is_file()]
    assert {"myid", "currentEpoch", "snapshot.0", "peer-traffic.pcap"} <= {path.name for path in files}
    assert {classify_file(path) for path in (archive, *files)} == {FileKind.OTHER}


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "validate --json zk1.log zk2.log",
        "validate zk2.log --html zk2.log --json old.json --junit new.xml",
        "validate healthy --json=healthy/zoo.cfg",
        "validate healthy --json missing/../zk1.log",
        "validate healthy --typo --json zk1.log",
        "validate healthy --json zk1.log --json new.json",
        "validate --json zk1.log -- zk2.log --help",
        "validate healthy --redact --json zk1.log",
        "valdiate --json zk1.log zk2.log",
        "models --quiet --json zk1.log",
        "trace healthy -ozk1.log",
        "replay old.json --json ./old.json",
        "check mine.py:work --write-test mine.py",
        "check mine.py --checkpoint old.json",
    ],
)
def test_refusal_changes_no_file(command, refuses):
    refuses(command)


@pytest.mark.slow
@pytest.mark.parametrize("link", [os.link, os.symlink])
def test_links_are_followed(link, refuses):
    link("zk1.log", "log.json")
    link("old.json", "alias.json")
    refuses("validate healthy --json log.json")
    refuses("replay old.json --json alias.json")
    refuses("validate healthy --json old.json --junit alias.json")


def test_conflicting_outputs_write_nothing(refuses):
    refuses("validate healthy --json new --junit ./new")
    refuses("check mine.py --evidence out --checkpoint out/search")


@pytest.mark.parametrize("command", ["replay x.json --data", "prove --smtlib"])
def test_folder_inside_the_evidence_folder_is_refused(command, refuses):
    refuses(f"{command} out/folder --evidence out")


@pytest.mark.parametrize("command", ["replay x.json --data", "prove --smtlib", "check mine.py --evidence"])
def test_folder_option_protects_a_folder_of_logs(command, refuses):
    refuses(f"{command} healthy --json old.json")


@pytest.mark.slow
def test_redirected_input_is_protected(zabcheck, start, golden):
    assert zabcheck("trace", "healthy", "-o", "events.jsonl").status == 0
    before = read_tree()
    with Path("events.jsonl").open() as stdin:
        process = start("trace", "-", "-o", "events.jsonl", stdin=stdin)
        golden(process.communicate()[1])
    assert (process.returncode, read_tree()) == (2, before)


def test_recording_is_replaced_only_by_a_trace_that_does_not_read_it(zabcheck, refuses):
    assert zabcheck("trace", "healthy", "-o", "healthy/events.jsonl").status == 0
    refuses("trace healthy -o healthy/events.jsonl")
    refuses("validate --json healthy/events.jsonl zk1.log")


@pytest.mark.slow
def test_checkpoint_is_replaced_only_by_a_checkpoint(zabcheck, refuses):
    search = ("check", "mine.py", "--workers", "1", "--checkpoint", "search.json")
    assert zabcheck(*search, "--max-depth", "1").status == 3
    refuses("check mine.py --json search.json")
    assert zabcheck(*search, "--resume", "search.json").status == 1


def test_generated_test_with_added_code_is_protected(zabcheck, refuses):
    assert zabcheck("check", "mine.py", "--write-test", "test_it.py").status == 1
    with Path("test_it.py").open("ab") as file:
        file.write(USER_FILES["test_mine.py"])
    refuses("check mine.py --write-test test_it.py")


def test_evidence_folder_with_an_input_or_a_log_is_protected(refuses):
    OutputDirectory("out").write({"events.jsonl": b"{}\n"})
    refuses("validate out/events.jsonl --evidence out")
    shutil.copy("zk1.log", "out")
    refuses("validate healthy --evidence out")


@pytest.mark.parametrize("ending", ["", "not TOML"])
def test_inputs_of_a_gate_file_are_protected(ending, refuses):
    OutputDirectory("zabcheck-evidence").write({"1/events.jsonl": b"{}\n"})
    Path("zabcheck.toml").write_text(GATE.format("zabcheck-evidence/*/events.jsonl") + ending)
    refuses("gate --json old.json")
    Path("pod-0").touch()
    Path("zabcheck.toml").write_text(GATE.format("pod-*") + ending)
    refuses("gate --json pod-0")


def test_demo_does_not_unpack_over_other_files(refuses):
    Path("lost-write/s1").mkdir(parents=True)
    Path("lost-write/s1/myid").write_text("7\n")
    refuses("demo lost-write --json old.json")


@pytest.mark.slow
@pytest.mark.parametrize(("name", "text"), [("zoo.cfg", "dataDir=/data\n"), ("data/myid", "7\n")])
def test_run_does_not_reconfigure_other_servers(name, text, refuses):
    EnsembleLayout(Path("own")).write()
    Path("own").rename("moved")
    check_paths(CommandPaths.scan(["run", "--data", "moved"], list_flags("run")))
    Path("moved/s1/zoo.cfg").unlink()
    Path("moved/s1", name).write_text(text)
    refuses("run --data moved --tick 0")  # The invalid tick keeps servers from starting if the check fails.


CI = "--json out.json --junit out.xml --sarif out.sarif --markdown out.md"
EXPORTS = " ".join(
    f"--export out.{end}" for end in ("svg", "steps.svg", "mmd", "shiviz", "itf.json", "jsonl")
)
LISTS = ("models mine.py", "properties mine.py", "variants mine.py", "demo")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "status"),
    [
        (f"check mine.py {CI} {EXPORTS} --html out.html --charts charts --write-test t.py --evidence ev", 1),
        (f"validate healthy {CI} --html healthy/out.html", 0),
        ("validate healthy --json out.log --junit /dev/null --sarif /dev/null", 0),
        ("simulate mine.py --record out.jsonl --json out.json", 1),
        ("trace healthy -o out.jsonl", 0),
        ("quorum healthy/zoo.cfg --json out.json", 0),
        ("properties zab --json zab", 0),
        *((f"graph mine.py -o out.{end}", 0) for end in ("dot", "graphml", "json", "svg")),
        *((f"{command} --json out.json", 0) for command in (*LISTS, "bugs", "releases")),
    ],
)
def test_command_replaces_its_own_outputs(command, status, zabcheck):
    before = read_tree()
    for _ in range(2):
        outcome = zabcheck(*command.split())
        assert outcome.status == status, outcome.err
    assert read_tree().items() > before.items()


@pytest.mark.slow
def test_failing_gate_replaces_its_reports_and_evidence(zabcheck):
    Path("zabcheck.toml").write_text('[[check]]\nmodel = "mine.py"\nexpect = "holds"\n')
    assert [zabcheck("gate", *CI.split()).status for _ in range(2)] == [1, 1]


@pytest.mark.parametrize("release", ["74528c5", "a4ecc25", "53db6445"])
def test_outputs_of_earlier_releases_are_recognised(release):
    folder = ROOT / "tests/compatibility/data" / release
    assert classify_file(folder / "result.json") is FileKind.REPORT
    assert classify_file(folder / "generated.py") is FileKind.TEST


@pytest.mark.parametrize("release", ["74528c5", "a4ecc25"])
def test_every_json_report_of_earlier_releases_is_recognised(release):
    with tarfile.open(ROOT / "tests/compatibility/data" / f"{release}-reports.tar.xz") as archive:
        archive.extractall("reports")
    kinds = {path.name: classify_file(path) for path in Path("reports").iterdir()}
    assert len(kinds) >= 18
    assert kinds == dict.fromkeys(kinds, FileKind.REPORT)


@pytest.mark.slow
def test_error_reports_are_replaced(zabcheck):
    assert zabcheck("validate", "missing", *CI.split()).status == 2
    assert zabcheck("validate", "healthy", *CI.split()).status == 0


@pytest.mark.slow
@pytest.mark.linux("reopening a file through /dev/fd")
def test_empty_temporary_file_and_descriptor_are_written(zabcheck, refuses):
    Path("tmp.x8Fq2").touch()
    with Path("opened").open("w") as file, Path("zk1.log").open() as log:
        descriptor = f"/dev/fd/{file.fileno()}"
        assert zabcheck("validate", "healthy", "--json", "tmp.x8Fq2", "--junit", descriptor).status == 0
        refuses(f"validate healthy --json /dev/fd/{log.fileno()}")
    assert "conforms" in Path("tmp.x8Fq2").read_text()
    assert "<testsuites" in Path("opened").read_text()


@pytest.mark.slow
def test_redirected_standard_error_is_not_truncated(start):
    with Path("zk1.log").open("a") as log:
        process = start("validate", "healthy", "--json", "/dev/stderr", stderr=log)
        process.communicate()
    assert process.returncode == 0
    assert Path("zk1.log").read_text().startswith(LOG + "{")
