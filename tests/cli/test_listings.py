"""The top-level help and version, and the commands that list models, properties and variants."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck import __version__
from zabcheck.model import MODEL_NAMES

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
def test_describes_a_user_model(zabcheck, golden_output, command: str) -> None:
    golden_output(zabcheck(command, Path(TWO_PHASE_COMMIT).absolute()))


@pytest.mark.slow
def test_harmless_variants_and_switches_are_labelled(zabcheck: Callable[..., Any], golden) -> None:
    for command in ("variants", "models"):
        listed = zabcheck(command, "zookeeper").out
        for name in ("commit-in-any-order", "checks-recency=no"):
            # An entry is the line with its name and the following lines that are indented further.
            entry = re.search(rf"^( *){name}\s.*\n(\1 .*\n)*", listed, re.MULTILINE)
            assert entry, name
            golden(entry[0])


def test_json_includes_variant_labels(zabcheck: Callable[..., Any]) -> None:
    variants = {v["name"]: v for v in json.loads(zabcheck("variants", "zookeeper", "--json", "-").out)}
    harmless = {name: v["harmless"] for name, v in variants.items() if v["harmless"]}
    assert list(harmless) == ["commit-in-any-order"]
    assert json.loads(zabcheck("models", "zookeeper", "--json", "-").out)["harmless_variants"] == harmless
    assert all(v["switch"] == ("=" in name) for name, v in variants.items())
    assert variants["epoch-marker=no"]["used_by"] == ["ZOOKEEPER-1653", "ZOOKEEPER-2354"]
    assert variants["log-writes-fail=yes"]["used_by"] == ["ZOOKEEPER-4882"]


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
