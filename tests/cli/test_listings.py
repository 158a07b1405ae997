"""The top-level help and version, and the commands that list models, properties and variants."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck import __version__
from zabcheck.model import MODEL_NAMES
from zabcheck.model.zookeeper.catalog.bugs import BUGS, MUTANTS

if TYPE_CHECKING:
    from collections.abc import Callable

TWO_PHASE_COMMIT = "tests/model/two_phase_commit.py"


def test_prints_help_and_version(zabcheck: Callable[..., Any]) -> None:
    bare, requested = zabcheck(), zabcheck("--help")
    assert (bare.status, requested.status) == (2, 0)
    assert bare.out == requested.out
    commands = ("check", "simulate", "quorum", "models", "properties", "variants", "bugs", "releases", "demo")
    for command in commands:
        assert f"\n  {command:<12}" in requested.out
        help_text = zabcheck(command, "--help")
        assert help_text.status == 0
        assert help_text.out.startswith(f"usage: zabcheck {command} ")
    assert zabcheck("--version").out == f"zabcheck {__version__}\n"


def test_lists_each_built_in_model_on_one_line(zabcheck: Callable[..., Any], golden_output) -> None:
    outcome = zabcheck("models")
    golden_output(outcome)
    rows = [line for line in outcome.out.splitlines() if line.startswith(" ")]
    assert sorted(row.split()[0] for row in rows) == sorted(MODEL_NAMES)
    assert zabcheck("models", "--quiet").out.split() == list(MODEL_NAMES)


@pytest.mark.parametrize("command", ["models", "properties", "variants"])
def test_describes_a_user_model(zabcheck, golden_output, monkeypatch, command: str) -> None:
    # The commands in the output repeat the path, so an absolute one would decide where the lines break.
    monkeypatch.chdir(Path(__file__).parents[2])
    golden_output(zabcheck(command, TWO_PHASE_COMMIT))


@pytest.mark.slow
def test_harmless_variants_and_switches_are_labelled(zabcheck: Callable[..., Any], golden) -> None:
    for command in ("variants", "models"):
        listed = zabcheck(command, "zookeeper", "--verbose").out
        for name in ("commit-in-any-order", "checks-recency=no"):
            # An entry is the line with its name and the following lines that are indented further.
            entry = re.search(rf"^( *){name}\s.*\n(\1 .*\n)*", listed, re.MULTILINE)
            assert entry, name
            golden(entry[0])


@pytest.mark.slow
@pytest.mark.parametrize("command", ["models", "variants"])
def test_a_listing_of_failover_has_at_most_80_lines(zabcheck, monkeypatch, command: str) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    lines = zabcheck(command, "failover").out.splitlines()
    assert len(lines) <= 80
    assert [line for line in lines if len(line) > 80 and not line.startswith("  /")] == []
    names = zabcheck("variants", "failover", "--quiet").out.split()
    assert set(names) <= set(zabcheck(command, "failover", "--verbose").out.split())


def test_models_names_every_file_with_handlers(zabcheck) -> None:
    directory, *rows = (
        zabcheck("models", "failover").out.partition("\nHandlers\n")[2].split("\n\n")[0].split("\n")
    )
    files = {path.name for path in Path(directory.strip()).glob("[!_]*.py")}
    assert {row.split()[0] for row in rows} == files


def test_variants_has_one_line_for_each_mutant_and_counts_the_rest(zabcheck, golden_output) -> None:
    outcome = zabcheck("variants", "failover")
    golden_output(outcome)
    for mutant in MUTANTS:
        assert re.search(
            rf"^  {mutant.name} +{re.escape(mutant.title)}( \(harmless\))?$", outcome.out, re.MULTILINE
        )
    bugs, switches = map(int, re.findall(r"(\d+)\s(?:known\sbugs|switches)", outcome.out))
    total = len(zabcheck("variants", "failover", "--quiet").out.split())
    assert (bugs, len(MUTANTS) + bugs + switches) == (len(BUGS), total)


def test_a_switch_is_described_by_what_it_changes(zabcheck) -> None:
    variants = json.loads(zabcheck("variants", "zookeeper", "--json", "-").out)
    sentences = {v["name"]: v["sentence"] for v in variants if v["switch"]}
    assert len(set(sentences.values())) == len(sentences)
    assert (
        sentences["truncs=no"] == "Turns off this behavior: A learner that is ahead of the leader gets TRUNC."
    )
    assert sentences["counts-observers=yes"] == "Turns on this behavior: Observers count toward quorums."
    assert sentences["vote-order=sid"].endswith("With this value: by sid alone.")


def test_json_includes_variant_labels(zabcheck: Callable[..., Any]) -> None:
    variants = {v["name"]: v for v in json.loads(zabcheck("variants", "zookeeper", "--json", "-").out)}
    harmless = {name: v["harmless"] for name, v in variants.items() if v["harmless"]}
    assert list(harmless) == ["commit-in-any-order"]
    assert json.loads(zabcheck("models", "zookeeper", "--json", "-").out)["harmless_variants"] == harmless
    assert all(v["switch"] == ("=" in name) for name, v in variants.items())
    assert variants["epoch-marker=no"]["used_by"] == ["ZOOKEEPER-1653", "ZOOKEEPER-2354"]
    assert variants["stops-when-log-fails=no"]["used_by"] == ["ZOOKEEPER-4882"]


def test_json_describes_scope_properties_and_variants(zabcheck: Callable[..., Any]) -> None:
    properties = json.loads(zabcheck("properties", TWO_PHASE_COMMIT, "--json", "-").out)
    assert [p["name"] for p in properties] == ["consistent", "all_committed"]
    assert properties[0]["catches"] == ["hasty"]
    (variant,) = json.loads(zabcheck("variants", TWO_PHASE_COMMIT, "--json", "-").out)
    assert variant["caught_by"] == ["consistent"]
    model = json.loads(zabcheck("models", TWO_PHASE_COMMIT, "--json", "-").out)
    assert model["scope"] == [
        {"option": "--rms", "help": "number of resource managers", "default": 3, "minimum": 1, "choices": []}
    ]
    assert json.loads(zabcheck("models", "--json", "-").out)[0]["name"] == "zab"
