"""`make verify` prints the README's screen, and fails if any result is not the expected one."""

import importlib.util
import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.checker.agreement import needs_core
from tests.docs.test_commands import PAGES, ROOT, compare_output, list_commands
from zabcheck.reports.tty.summary import COLUMNS, ROWS

pytestmark = needs_core
SMALL = "check failover --election coarse --discovery coarse"


@pytest.fixture
def verify(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "120")
    spec = importlib.util.spec_from_file_location("verify", ROOT / "scripts/verify.py")
    module = importlib.util.module_from_spec(spec)
    monkeypatch.setitem(sys.modules, "verify", module)
    spec.loader.exec_module(module)
    return module


def keep_only(verify, monkeypatch, part):
    for name in {"compare_releases", "check_election", "replay_lost_write"} - {part}:
        monkeypatch.setattr(verify.Verification, name, lambda _: None)


@pytest.mark.system
def test_the_readme_shows_the_screen(verify, capsys, rewrite):
    Path(".verify/servers").mkdir(parents=True)
    Path(".verify/servers/from-the-last-run").touch()
    assert verify.main() == 0
    printed = capsys.readouterr().out
    shown = dict(list_commands(PAGES["README.md"]))["make verify"]
    compare_output("README.md", "make verify", shown, printed, rewrite=rewrite)
    assert shown
    assert len(printed.splitlines()) < ROWS
    assert max(map(len, printed.splitlines())) <= COLUMNS
    suggested = [word for _, command in verify.NEXT_COMMANDS for word in command.split() if "/" in word]
    assert [Path(word).exists() for word in suggested] == [True, True]


@pytest.mark.system
@pytest.mark.long_except("unchecked")
@pytest.mark.parametrize(
    ("part", "constants", "complaint"),
    [
        ("compare_releases", {"BOTH_BUGS": SMALL}, "expected 'violated', but got 'holds'"),
        (
            "compare_releases",
            {"BOTH_BUGS": f"{SMALL} --variant no-trunc"},
            "expected 'holds', but got 'violated'",
        ),
        (
            "compare_releases",
            {"BOTH_BUGS": f"{SMALL} --variant no-trunc --max-depth 25"},
            "expected 'holds', but got 'incomplete'",
        ),
        ("check_election", {"ELECTION": f"{SMALL} --property Agreement"}, "but got 'not checked'"),
        ("replay_lost_write", {"LOST_WRITE": SMALL}, "expected 'violated', but got 'holds'"),
    ],
    ids=["no-bug", "wrong-fix", "limit", "unchecked", "no-counterexample"],
)
def test_an_unexpected_search_fails(verify, monkeypatch, capsys, part, constants, complaint):
    keep_only(verify, monkeypatch, part)
    for name, value in constants.items():
        monkeypatch.setattr(verify, name, value)
    assert verify.main() == 1
    printed = " ".join(capsys.readouterr().out.split())
    assert "failed:" in printed
    assert complaint in printed


@pytest.mark.system
def test_a_vacuous_search_gives_no_verdict(verify, monkeypatch, capsys):
    keep_only(verify, monkeypatch, "check_election")
    monkeypatch.setattr(verify, "ELECTION", f"{SMALL} --crashes 0")
    assert verify.main() == 2
    assert "CommittedSurvives is vacuous" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    ("replay_exit", "status", "exit_status"), [(1, "data loss", 0), (3, "data loss", 2), (1, "healthy", 1)]
)
def test_the_servers_must_match_the_model_and_lose_the_write(
    verify, monkeypatch, replay_exit, status, exit_status
):
    result = {"verdict": "violated", "counterexample": ["step"], "steps": 1, "servers": {"taken": 1}}

    def run(words, **_):
        Path(words[-1]).write_text(json.dumps(result | {"status": status, "headline": ""}))
        return subprocess.CompletedProcess(words, replay_exit if "replay" in words else 1, "", "")

    keep_only(verify, monkeypatch, "replay_lost_write")
    monkeypatch.setattr(subprocess, "run", run)
    assert verify.main() == exit_status


@pytest.mark.system
@pytest.mark.parametrize(
    ("options", "reason"), [("--crashs 1", "did you mean '--crashes'"), ("--max-states 10", "incomplete")]
)
def test_a_command_without_a_verdict_is_an_error(verify, monkeypatch, capsys, options, reason):
    monkeypatch.setattr(verify, "BOTH_BUGS", f"{SMALL} {options}")
    assert verify.main() == 2
    assert reason in capsys.readouterr().err
