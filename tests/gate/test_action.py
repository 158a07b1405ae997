"""The GitHub composite action and the pre-commit hook."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

import pytest

from tests.gate.workflow import ACTION, ROOT, run
from zabcheck import __version__

if TYPE_CHECKING:
    from pathlib import Path

TINY = 'model = "zab"\nservers = 2\ntimeouts = 0\ntransactions = 1\nepochs = 1\nrestarts = 0\n'
PASSES = f'[[check]]\n{TINY}property = "Integrity"\nexpect = "holds"\n'
FAILS = f'[[check]]\n{TINY}expect = "violated by Integrity"\n'


@pytest.fixture(autouse=True)
def _cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Create the repository that uses the action."""
    repository = tmp_path / "theirs"
    repository.mkdir()
    (repository / "zabcheck.toml").write_text(PASSES, encoding="utf-8")
    return repository


@pytest.fixture
def path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Return a PATH whose ``python`` records pip's arguments instead of installing."""
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "src"))
    programs = tmp_path / "bin"
    programs.mkdir()
    python, log = shlex.quote(sys.executable), shlex.quote(str(tmp_path / "installed"))
    for name, script in {
        "python": (
            f'[ "$1 $2 $3" != "-P -m pip" ] || {{ printf "%s\\n" "${{@:4}}" >> {log}; exit; }}\n'
            '[[ " $* " != *" pip "* ]] || exit 99\n'  # the real pip would change the test environment
            f'exec {python} "$@"\n'
        ),
        "zabcheck": f'exec {python} -m zabcheck "$@"\n',
    }.items():
        (programs / name).write_text(f"#!/bin/bash\n{script}", encoding="utf-8")
        (programs / name).chmod(0o755)
    return f"{programs}{os.pathsep}{os.environ['PATH']}"


def read_pip_arguments(tmp_path):
    return (tmp_path / "installed").read_text(encoding="utf-8").splitlines()


@pytest.mark.slow
def test_action_matches_github_schema() -> None:
    command = [sys.executable, "-m", "check_jsonschema", "--builtin-schema", "vendor.github-actions"]
    process = subprocess.run(
        [*command, str(ROOT / "action.yml")], check=False, capture_output=True, text=True
    )
    assert process.returncode == 0, process.stdout


def test_inputs_and_outputs_are_documented() -> None:
    text = (ROOT / "docs/guides/ci.md").read_text(encoding="utf-8")
    for name in (*ACTION["inputs"], *ACTION["outputs"]):
        assert f"`{name}`" in text


@pytest.mark.slow
def test_passing_gate_writes_reports_and_saves_cache(folder: Path, path: str, tmp_path: Path, golden) -> None:
    job = run(folder, path)
    assert job.status == 0, job.log
    assert job.outputs == {
        "verdict": "passed",
        "sarif": "zabcheck.sarif",
        "junit": "zabcheck.xml",
        "evidence": "",
    }
    assert job.summary.startswith("### zabcheck gate zabcheck.toml\n")
    assert len(ET.parse(folder / "zabcheck.xml").findall(".//testcase")) == 1  # noqa: S314 - trusted output
    assert (folder / "zabcheck.sarif").exists()
    assert read_pip_arguments(tmp_path) == ["install", "--only-binary=z3-solver", str(ROOT)]
    cache = {"path": str(tmp_path / "cache" / "zabcheck"), "key": "zabcheck-Linux-test-0-77-1"}
    assert job.used == [
        ("actions/setup-python", {"python-version": "3.15"}),
        ("actions/cache/restore", {**cache, "restore-keys": "zabcheck-Linux-test-0-\nzabcheck-Linux-\n"}),
        ("actions/cache/save", cache),
    ]
    assert list((tmp_path / "cache" / "zabcheck" / "gate").iterdir()), "the cached path holds no gate results"
    log = run(folder, path).log
    golden("\n".join(line for line in log.splitlines() if line.startswith("✓")))  # the result is cached


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "status", "verdict", "annotation"),
    [
        pytest.param(FAILS, 1, "failed", "::error file=zabcheck.toml,line=1,title=", marks=pytest.mark.long),
        pytest.param(
            PASSES + "max-states = 2\n",
            3,
            "undecided",
            "::warning file=zabcheck.toml,line=1,title=",
            marks=pytest.mark.long,
        ),
        (
            PASSES + "severs = 2\n",
            2,
            "mistaken",
            "::error file=zabcheck.toml,line=10,title=command%3A error",
        ),
    ],
)
def test_unsuccessful_gate_annotates_and_saves_cache(
    folder: Path, path: str, text: str, status: int, verdict: str, annotation: str
) -> None:
    (folder / "zabcheck.toml").write_text(text, encoding="utf-8")
    job = run(folder, path)
    assert (job.status, job.outputs["verdict"]) == (status, verdict)
    assert annotation in job.log
    assert job.outputs["junit"] == "zabcheck.xml"
    assert (folder / "zabcheck.xml").exists()
    uploaded = [inputs["path"] for action, inputs in job.used if action == "actions/upload-artifact"]
    assert uploaded == (["zabcheck-evidence"] if verdict in ("failed", "undecided") else [])
    assert job.used[-1][0] == "actions/cache/save", "the cache is not saved after a failure"


@pytest.mark.slow
def test_inputs_are_not_expanded_by_shell(folder: Path, path: str, tmp_path: Path) -> None:
    name = '$(touch told) "x" `touch told`;.toml'
    (folder / name).write_text(PASSES, encoding="utf-8")
    job = run(
        folder,
        path,
        file=name,
        arguments="--jobs 1  --quiet",
        cache="false",
        junit="a b.xml",
        sarif="c d.sarif",
    )
    assert job.status == 0, job.log
    assert {file.name for file in folder.iterdir()} == {name, "a b.xml", "c d.sarif", "zabcheck.toml"}
    assert [action for action, _ in job.used] == ["actions/setup-python"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("version", "ref"),
    [
        pytest.param("9.9", "v9.9", marks=pytest.mark.long),
        ("v9.9", "v9.9"),
        pytest.param("74528c5", "74528c5", marks=pytest.mark.long),
    ],
)
def test_a_version_is_installed_from_the_actions_repository(
    folder, path, tmp_path, monkeypatch, version, ref
):
    monkeypatch.setenv("GITHUB_SERVER_URL", "https://git.example")
    assert run(folder, path, version=version, arguments="--help").status == 0
    assert read_pip_arguments(tmp_path) == [
        "install",
        "--only-binary=z3-solver",
        f"git+https://git.example/OWNER/zabcheck@{ref}",
    ]


@pytest.mark.slow
def test_a_local_action_installs_only_its_own_version(folder, path, tmp_path, golden):
    job = run(folder, path, repository="", version="9.9")
    assert job.status == 2
    golden(job.log.replace(__version__, "<version>"))
    assert run(folder, path, repository="", version=__version__, arguments="--help").status == 0
    assert read_pip_arguments(tmp_path) == ["install", "--only-binary=z3-solver", str(ROOT)]


@pytest.mark.slow
def test_each_line_of_the_dependency_inputs_is_one_argument(folder, path, tmp_path):
    job = run(
        folder,
        path,
        requirements="a b.txt\r\n\r\nc.txt",
        dependencies=" attrs >= 23\n.[test]\n",
        arguments="--help",
    )
    assert job.status == 0, job.log
    assert read_pip_arguments(tmp_path)[3:] == [
        *("install", "--requirement=a b.txt", "--requirement=c.txt"),
        *("install", "attrs >= 23", ".[test]"),
    ]


@pytest.mark.slow
def test_pre_commit_manifest_is_valid() -> None:
    command = [sys.executable, "-m", "pre_commit", "validate-manifest", str(ROOT / ".pre-commit-hooks.yaml")]
    assert subprocess.run(command, check=False).returncode == 0
