"""Every output carries its format version and the tool's; readers reject a newer format."""

import json
import re
import shutil
import tomllib
from contextlib import chdir
from pathlib import Path

import pytest

from tests.compatibility.command_surface import VIOLATION, ZAB, run
from zabcheck import __version__
from zabcheck.cli.main import main

pytestmark = pytest.mark.slow

VERSIONS = {"format_version": 1, "zabcheck_version": __version__}
EXPORTS = ("run.svg", "run.steps.svg", "run.mmd", "run.itf.json", "run.jsonl")
REPORTS = (
    "--json run.json --junit run.xml --sarif run.sarif --markdown run.md --html run.html --charts charts.svg"
)


@pytest.fixture(scope="module")
def written(tmp_path_factory):
    folder = tmp_path_factory.mktemp("written")
    commands = {
        f"check {VIOLATION} {REPORTS} --evidence evidence --export {' --export '.join(EXPORTS)}": 1,
        "replay run.json --data ensemble --json replay.json": 1,
        "validate ensemble --json validate.json": 1,
        "trace ensemble -o events.jsonl": 0,
        "check no-such-model --json error.json": 2,
        "bugs --json bugs.json": 0,
        "gate --init": 0,
        **{f"graph {ZAB} --servers 1 -o graph.{suffix}": 0 for suffix in ("json", "dot", "graphml", "svg")},
    }
    with chdir(folder):
        assert {command: run(command)[0] for command in commands} == commands
    return folder


def test_structured_files_have_version_keys(written):
    def load(name):
        return json.loads((written / name).read_bytes())

    results = ("run", "replay", "validate", "error", "graph", "evidence/run")
    for fields in (
        *(load(f"{name}.json") for name in results),
        *load("bugs.json"),
        load("run.itf.json")["#meta"],
        load("ensemble/client.jsonl"),
        tomllib.loads((written / "zabcheck.toml").read_text(encoding="utf-8")),
    ):
        assert fields.items() >= VERSIONS.items()
    assert load("run.sarif")["runs"][0]["tool"]["driver"]["version"] == __version__


def test_event_headers_have_the_schema_and_the_tool_version(written):
    for name in ("run.jsonl", "events.jsonl", "ensemble/s1/data/recording/events-00000001.jsonl"):
        header = json.loads((written / name).read_bytes().splitlines()[0])
        assert (header["schema"], header["zabcheck_version"]) == (1, __version__)


def test_other_reports_name_both_versions(written):
    for name in ("run.md", "run.html", "run.mmd", "graph.dot", "evidence/.gitignore", *written.glob("*.svg")):
        assert f"zabcheck {__version__}, format version 1".encode() in (written / name).read_bytes(), name
    for name in ("run.xml", "graph.graphml"):
        assert all(word.encode() in (written / name).read_bytes() for word in (*VERSIONS, __version__))


READERS = {
    "run.json": "replay run.json",
    "events.jsonl": "validate events.jsonl",
    "ensemble/client.jsonl": "validate ensemble/client.jsonl",
    "zabcheck.toml": "gate --list",
    "evidence/.gitignore": "validate events.jsonl --evidence evidence",
}


def test_unreadable_version_is_an_input_error_and_the_file_is_kept(written, capsys):
    cases = [(name, b"2", "upgrade zabcheck") for name in READERS]
    for name in list(READERS)[:-1]:
        cases += [(name, version, "positive integer") for version in (b"0", b"true", b'"1"', b"1.5")]
    shutil.copytree(written, ".", dirs_exist_ok=True)
    for name, version, message in cases:
        content = re.sub(rb"((?:format.version|schema)\W+)1", rb"\g<1>" + version, Path(name).read_bytes())
        # The version must be reported even if the rest of the file no longer fits.
        content = re.sub(rb"\b(model|voters)\b", b"renamed", content)
        Path(name).write_bytes(content)
        assert main(READERS[name].split()) == 2, name
        error = capsys.readouterr().err
        assert message in error
        assert Path(name).parts[0] in error or Path(name).name in error
        assert Path(name).read_bytes() == content
        shutil.copy(written / name, name)
