"""The choices of four real recordings, with figures from servers that followed the steps."""

import json
from pathlib import Path
from typing import NamedTuple

import pytest

import zabcheck
from zabcheck.cli.main import main

pytestmark = pytest.mark.slow


class Choice(NamedTuple):
    znode_count: int
    status: int
    """of `check restart --keep`, which judges a start without the steps"""


CHOICES = {
    "false-loss": {"1": Choice(41, 3), "3": Choice(56, 1)},
    "old-reset": {"1": Choice(51, 0), "1:version-2.old": Choice(96, 1)},
    "restored-and-started": {"1": Choice(40, 0), "1:version-2.bak": Choice(69, 1)},
    "wiped-and-rejoined": {"1": Choice(44, 0), "3": Choice(62, 1)},
}
# The failed condition, and the folders of each row of the inventory.
INVENTORIES = {
    "false-loss": ("omitted by an epoch", ["1 or 2", "3"]),
    "old-reset": ("later copy", ["1 or 2 or 3", "1:version-2.old or 2:version-2.old", "3:version-2.old"]),
    "restored-and-started": (
        "later copy",
        ["1 or 2 or 3", "1:version-2.bak or 2:version-2.bak or 3:version-2.bak"],
    ),
    "wiped-and-rejoined": ("omitted by an epoch", ["1 or 2", "3"]),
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


def shows_steps(screen, choice):
    """Return whether the screen has the last step of a choice, which alone gives its node count."""
    return f"Node count: {choice.znode_count}" in screen


@each_command
@pytest.mark.parametrize("recording", CHOICES)
def test_an_open_choice_has_an_inventory_and_no_steps(command, recording, run):
    status, screen, plan = run(command, recording, "--verbose")
    kind, rows = INVENTORIES[recording]
    assert status == (3 if command is RESTART else VALIDATE_STATUS[recording])
    assert (plan["needs_choice"], plan["kept"], plan["steps"], plan["loss"]) == (True, None, [], None)
    assert (plan["unverified"]["kind"], [" or ".join(row["names"]) for row in plan["inventory"]]) == (
        kind,
        rows,
    )
    counts = {name: row["znode_count"] for row in plan["inventory"] for name in row["names"]}
    assert {choice["name"]: choice["znode_count"] for choice in plan["choices"]} == counts
    assert {name: choice.znode_count for name, choice in CHOICES[recording].items()}.items() <= counts.items()
    assert all(f"Keep {row}: epoch" in screen for row in rows)
    assert "--keep NAME" in screen
    assert not any(shows_steps(screen, choice) for choice in CHOICES[recording].values())
    assert "sh -ec" not in screen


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
    assert (plan["needs_choice"], plan["kept"]) == (False, name)
    assert plan["steps"][-1]["znode_count"] == CHOICES[recording][name].znode_count
    assert [each for each, choice in CHOICES[recording].items() if shows_steps(screen, choice)] == [name]


@each_command
def test_a_wrong_name_is_an_error_that_lists_the_right_ones(command, recorded_choices, capsys):
    assert main([*command, str(recorded_choices / "old-reset"), "--keep", "4"]) == 2
    screen, error = capsys.readouterr()
    assert not screen
    assert "there is no choice '4'" in error
    assert {*CHOICES["old-reset"]} <= {*error.replace(",", " ").split()}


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
    assert plan.procedure.steps[-1].znode_count == CHOICES["wiped-and-rejoined"]["3"].znode_count
    with pytest.raises(zabcheck.UsageError, match="there is no choice '4'"):
        ask(folder, keep="4")


def run_gate(table, name):
    Path("zabcheck.toml").write_text(table + (f'keep = "{name}"\n' if name else ""))
    return main(["gate"])


@pytest.mark.parametrize(("name", "status"), [(None, 3), ("1", 0), ("3", 1), ("4", 2)])
def test_the_gate_passes_a_restart_only_with_a_choice_that_a_start_keeps(name, status, recorded_choices):
    folder = recorded_choices / "wiped-and-rejoined"
    table = f"[[check]]\nmodel = 'restart'\nrecording = '{folder}'\nexpect = 'holds'\n"
    assert run_gate(table, name) == status


@pytest.mark.parametrize(("name", "status"), [("1:version-2.old", 0), ("4", 2)])
def test_the_gate_passes_keep_to_validate(name, status, recorded_choices, capsys):
    table = f"[[validate]]\nrecordings = '{recorded_choices / 'old-reset'}'\nexpect = 'violates SameZxid'\n"
    assert run_gate(table, name) == status
    assert ("there is no choice '4'" in "".join(capsys.readouterr())) == (name == "4")
