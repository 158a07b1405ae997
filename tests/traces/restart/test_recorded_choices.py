"""The choices of four real recordings, with figures from the logs and from servers that followed the steps."""

import json
from pathlib import Path
from typing import NamedTuple

import pytest

import zabcheck
from zabcheck.cli.main import main

pytestmark = pytest.mark.slow


class Writes(NamedTuple):
    count: int = 0
    first_time: int | None = None
    last_time: int | None = None
    path_count: int = 0


class Choice(NamedTuple):
    znode_count: int
    given_up: Writes
    brought_back: Writes
    status: int
    """of `check restart --keep`, which judges a start without the steps"""


NONE = Writes()
SNAPSHOT_TAIL = Writes(30, 1798983900429, 1798983905338, 29)
OLD_LIFE = Writes(151, 1798984481263, 1798984556497, 91)
NEW_LIFE = Writes(61, 1798984647326, 1798984673164, 46)
AFTER_BACKUP = Writes(50, 1798984277390, 1798984288281, 40)
LOGGED_TAIL = Writes(30, 1798984472193, 1798984480571, 30)
AFTER_WIPE = Writes(4, 1798984544951, 1798984546578, 4)
SERVED_LAST = "1"
CHOICES = {
    "false-loss": {"1": Choice(41, SNAPSHOT_TAIL, NONE, 3), "3": Choice(56, NONE, SNAPSHOT_TAIL, 3)},
    "old-reset": {"1": Choice(51, OLD_LIFE, NONE, 0), "1:version-2.old": Choice(96, NEW_LIFE, OLD_LIFE, 3)},
    "restored-and-started": {
        "1": Choice(40, AFTER_BACKUP, NONE, 0),
        "1:version-2.bak": Choice(69, NONE, AFTER_BACKUP, 1),
    },
    "wiped-and-rejoined": {
        "1": Choice(44, LOGGED_TAIL, NONE, 0),
        "3": Choice(62, AFTER_WIPE, LOGGED_TAIL, 1),
    },
}
# `validate` judges what has happened, which no choice changes.
VALIDATE_STATUS = {"false-loss": 1, "old-reset": 1, "restored-and-started": 1, "wiped-and-rejoined": 4}
RESTART, VALIDATE = ("check", "restart", "--from"), ("validate",)
each_command = pytest.mark.parametrize("command", [RESTART, VALIDATE], ids=["restart", "validate"])


@pytest.fixture(autouse=True)
def working_directory(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def run(recorded_choices, capsys):
    """Return a function that runs a command, and returns its status, its screen as one line, and its plan."""

    def run(command, recording, *options):
        status = main([*command, str(recorded_choices / recording), "--json", "report.json", *options])
        screen = " ".join(capsys.readouterr().out.split())
        return status, screen, json.loads(Path("report.json").read_text())["plan"]

    return run


def summarize(writes):
    assert writes["is_count_exact"]
    return Writes(writes["count"], writes["first_time"], writes["last_time"], len(writes["paths"]))


def shows_steps(screen, choice):
    """Return whether the screen has the last step of a choice, which alone gives its node count."""
    return f"Node count: {choice.znode_count}" in screen


@each_command
@pytest.mark.parametrize("recording", CHOICES)
def test_an_open_choice_has_its_figures_and_its_steps_only_in_json(command, recording, run):
    status, screen, plan = run(command, recording)
    assert status == (3 if command is RESTART else VALIDATE_STATUS[recording])
    assert (plan["needs_choice"], plan["kept"], plan["steps"], plan["loss"]) == (True, None, [], None)
    assert sorted(choice["name"] for choice in plan["choices"]) == sorted(CHOICES[recording])
    for choice in plan["choices"]:
        expected, loss = CHOICES[recording][choice["name"]], choice["loss"]
        assert choice["znode_count"] == choice["steps"][-1]["znode_count"] == expected.znode_count
        assert summarize(loss["given_up"]) == expected.given_up
        assert summarize(loss["brought_back"]) == expected.brought_back
        assert choice["served_last"] == (choice["name"] == SERVED_LAST)
        assert {"back up", "start", "verify"} <= {step["kind"] for step in choice["steps"]}
        assert f"Keep {choice['name']}: {expected.znode_count} znodes" in screen
        assert not shows_steps(screen, expected)
    assert "--keep NAME" in screen
    assert "sh -ec" not in screen


@each_command
def test_verbose_prints_the_steps_of_all_choices(command, run):
    _, screen, _ = run(command, "wiped-and-rejoined", "--verbose")
    assert all(shows_steps(screen, choice) for choice in CHOICES["wiped-and-rejoined"].values())


@pytest.mark.parametrize(
    ("command", "recording", "name"),
    [
        *((RESTART, recording, name) for recording in CHOICES for name in CHOICES[recording]),
        (VALIDATE, "wiped-and-rejoined", "1"),
        (VALIDATE, "restored-and-started", "1:version-2.bak"),
    ],
    ids=lambda value: value[0] if isinstance(value, tuple) else value,
)
def test_keep_prints_the_steps_of_one_choice(command, recording, name, run):
    status, screen, plan = run(command, recording, "--keep", name)
    assert status == (CHOICES[recording][name].status if command is RESTART else VALIDATE_STATUS[recording])
    [kept] = (choice for choice in plan["choices"] if choice["name"] == name)
    assert (plan["needs_choice"], plan["kept"]) == (False, name)
    assert (plan["steps"], plan["loss"]) == (kept["steps"], kept["loss"])
    assert [each for each, choice in CHOICES[recording].items() if shows_steps(screen, choice)] == [name]


@each_command
def test_a_wrong_name_is_an_error_that_lists_the_right_ones(command, recorded_choices, capsys):
    assert main([*command, str(recorded_choices / "old-reset"), "--keep", "2"]) == 2
    screen, error = capsys.readouterr()
    assert not screen
    assert "there is no choice '2'" in error
    assert {*CHOICES["old-reset"]} <= {*error.split()}


@pytest.mark.parametrize(
    "ask",
    [
        lambda folder, **keep: zabcheck.check("restart", {"recording": folder, **keep}),
        zabcheck.validate,
    ],
    ids=["restart", "validate"],
)
def test_python_takes_keep(ask, recorded_choices):
    folder = recorded_choices / "wiped-and-rejoined"
    plan = ask(folder).plan
    assert (plan.needs_choice, plan.procedure) == (True, None)
    plan = ask(folder, keep="3").plan
    assert (plan.needs_choice, plan.kept) == (False, "3")
    assert plan.procedure.znode_count == CHOICES["wiped-and-rejoined"]["3"].znode_count
    with pytest.raises(zabcheck.UsageError, match="there is no choice '2'"):
        ask(folder, keep="2")


def run_gate(table, name):
    Path("zabcheck.toml").write_text(table + (f'keep = "{name}"\n' if name else ""))
    return main(["gate"])


@pytest.mark.parametrize(("name", "status"), [(None, 3), ("1", 0), ("3", 1), ("2", 2)])
def test_the_gate_passes_a_restart_only_with_a_choice_that_a_start_keeps(name, status, recorded_choices):
    folder = recorded_choices / "wiped-and-rejoined"
    table = f"[[check]]\nmodel = 'restart'\nrecording = '{folder}'\nexpect = 'holds'\n"
    assert run_gate(table, name) == status


@pytest.mark.parametrize(("name", "status"), [("1:version-2.old", 0), ("2", 2)])
def test_the_gate_passes_keep_to_validate(name, status, recorded_choices, capsys):
    table = f"[[validate]]\nrecordings = '{recorded_choices / 'old-reset'}'\nexpect = 'violates SameZxid'\n"
    assert run_gate(table, name) == status
    assert ("there is no choice '2'" in "".join(capsys.readouterr())) == (name == "2")
