"""The layout of the help texts."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.cli.commands import COMMANDS

if TYPE_CHECKING:
    from collections.abc import Callable

COMMON_BOUNDS = [
    *("servers", "history", "transactions", "epochs", "crashes", "partitions", "timeouts", "rounds"),
    *("grain", "election", "discovery", "release", "start"),
]


def test_top_level_help_groups_the_commands(
    zabcheck: Callable[..., Any], golden: Callable[[str], None]
) -> None:
    golden(zabcheck("--help").out)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["", *COMMANDS])
def test_help_fits_80_columns(zabcheck: Callable[..., Any], command: str) -> None:
    lines = zabcheck(*command.split(), "--help").out.splitlines()
    assert [line for line in lines if len(line) > 80] == []


@pytest.mark.parametrize("columns", range(50, 81, 3))
def test_option_help_splits_no_command_or_option(
    zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch, columns: int
) -> None:
    monkeypatch.setenv("COLUMNS", str(columns))
    lines = zabcheck("check", "zookeeper", "--help").out.splitlines()
    assert [line for line in lines if line.count("`") % 2 or re.search(r"\w-$", line)] == []


def test_common_bounds_come_first(zabcheck: Callable[..., Any]) -> None:
    text = zabcheck("check", "failover", "--help").out
    order = ["--servers N", "--crashes N", "--release NAME", "--max-states N", "--html FILE", "--counter N"]
    assert sorted(order, key=lambda option: text.index(f"\n  {option}")) == order


def test_the_first_40_lines_have_the_common_bounds(zabcheck, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    text = zabcheck("check", "failover", "--help").out
    top, advanced = "\n".join(text.splitlines()[:40]), text.partition("\nadvanced options")[2]
    assert top.count("(default:") == len(COMMON_BOUNDS)
    assert re.findall(r"^  --([\w-]+)", top, re.MULTILINE) == COMMON_BOUNDS
    for option in ("counter", "window", "late-acks", "engine", "store", "junit", "sarif"):
        assert f"\n  --{option} " in advanced


def test_usage_line_names_only_required_arguments(zabcheck: Callable[..., Any]) -> None:
    assert zabcheck("check", "zab", "--help").out.startswith("usage: zabcheck check [options] [MODEL]\n")
    assert zabcheck("graph", "--help").out.startswith("usage: zabcheck graph [options] -o FILE MODEL\n")


def test_every_search_limit_states_its_default(zabcheck: Callable[..., Any]) -> None:
    limits = zabcheck("check", "--help").out.partition("\nlimits:\n")[2].partition("\noutput:\n")[0]
    assert limits.count("(default:") == limits.count("\n  --max-") == 4
    assert "90% of the machine's or container's memory" in " ".join(limits.split())
