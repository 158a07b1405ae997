"""``zabcheck demo``: the list, an example on the terminal and as JSON, and mistakes."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import Claim, native_available
from zabcheck.cli.demo import BUG_DEMOS, RECORDING_DEMOS
from zabcheck.model.zookeeper.scenarios import SCENARIOS

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path


def test_the_list(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("demo")
    assert outcome.status == 0
    everything = [*RECORDING_DEMOS, *BUG_DEMOS, *SCENARIOS]
    assert re.findall(r"^  (\S+)", outcome.out, re.MULTILINE) == everything
    assert all(len(line) <= 80 for line in outcome.out.splitlines())
    assert [each["name"] for each in json.loads(zabcheck("demo", "--json", "-").out)] == everything


@pytest.mark.slow
@pytest.mark.parametrize("name", RECORDING_DEMOS)
def test_a_recording(
    zabcheck: Callable[..., Any], name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It can be looked at again, and is then what the command that is named says of it."""
    monkeypatch.chdir(tmp_path)
    for _ in range(2):
        outcome = zabcheck("demo", name, "--html", "page.html")
        assert (outcome.status, outcome.err) == (0, "")
        assert f"$ zabcheck validate {name}\n" in outcome.out
        assert "zabcheck validate FOLDER" in outcome.out
    assert (tmp_path / "page.html").exists()
    assert zabcheck("validate", name).status == RECORDING_DEMOS[name].expected_status


@pytest.mark.parametrize(
    ("name", "bug", "answer"),
    [
        ("lost-write", "trunc-of-committed", "committed data is lost"),
        ("returned-write", "ZOOKEEPER-1549", "a write that was discarded is back"),
    ],
)
def test_the_cause(
    zabcheck: Callable[..., Any],
    name: str,
    bug: str,
    answer: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.chdir(tmp_path)
    said = json.loads(zabcheck("demo", name, "--json", "-").out)
    assert said["release"] == "3.9.4"
    assert said["rejection"]["known_bug"] == bug
    assert answer in said["answer"][0]


@pytest.mark.slow
@pytest.mark.skipif(not native_available(), reason="takes long without the core")
@pytest.mark.parametrize("name", BUG_DEMOS)
def test_a_bug(zabcheck: Callable[..., Any], name: str) -> None:
    outcome = zabcheck("demo", name)
    assert outcome.status == 0
    assert outcome.out.startswith(BUG_DEMOS[name].description[:50])


def test_a_verdict_that_was_not_expected(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    shown = replace(RECORDING_DEMOS["lost-write"], command="validate discarded-write")
    monkeypatch.setitem(RECORDING_DEMOS, "discarded-write", shown)
    assert zabcheck("demo", "discarded-write", "--quiet").status == 1


def test_a_folder_that_cannot_be_written(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "lost-write").write_text("a file")
    outcome = zabcheck("demo", "lost-write")
    assert (outcome.status, outcome.out) == (2, "")
    assert outcome.err.startswith("zabcheck: cannot unpack the recording into lost-write: ")


@pytest.mark.slow
@pytest.mark.parametrize("name", SCENARIOS)
def test_an_example(zabcheck: Callable[..., Any], name: str) -> None:
    outcome = zabcheck("demo", name)
    assert (outcome.status, outcome.err) == (0, "")
    assert outcome.out.startswith(f"{name}: ")
    *_, end = outcome.out.split("\n\nIn the end\n")
    claims = [line for line in end.splitlines() if line.startswith("  ✓ ")]
    assert len(claims) == len(SCENARIOS[name].claims)
    assert "✗" not in end
    assert all(len(line) <= 80 for line in outcome.out.splitlines())


def test_remarks_and_steps_alternate(zabcheck: Callable[..., Any]) -> None:
    lines = zabcheck("demo", "orphan-discarded").out.splitlines()
    remark = lines.index("2 does not have that: 3 must cut its log.")
    assert lines[remark + 1].startswith("  29  server 3 cuts its log")
    assert lines[remark + 2] == ""


def test_json(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    played = json.loads(zabcheck("demo", "orphan-survives", "--json", "-").out)
    assert (played["name"], played["holds"], played["stopped"]) == ("orphan-survives", True, "")
    assert [claim["holds"] for claim in played["claims"]] == [True] * 3
    assert played["acts"][1]["steps"][0]["transition"] == "leader_process_request"
    outcome = zabcheck("demo", "orphan-survives", "--json", tmp_path / "played.json")
    assert outcome.out.startswith("orphan-survives: ")
    assert json.loads((tmp_path / "played.json").read_text(encoding="utf-8")) == played


def test_a_claim_that_is_false(zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch) -> None:
    example = SCENARIOS["startup-election"]
    wrong = Claim("1 leads.", lambda state: state.servers[1].is_leading)
    monkeypatch.setitem(SCENARIOS, example.name, replace(example, claims=(wrong,)))
    outcome = zabcheck("demo", "startup-election")
    assert outcome.status == 1
    assert "\n\nIn the end\n  ✗ 1 leads.\n" in outcome.out


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["startup"], "zabcheck demo has no example startup"),
        (["startup-elections"], "did you mean startup-election?"),
        (["--walks", "3"], "unknown option --walks"),
        (["startup-election", "--json", "no/such/place"], "--json: cannot write"),
    ],
)
def test_mistakes_are_one_line(zabcheck: Callable[..., Any], arguments: list[str], said: str) -> None:
    outcome = zabcheck("demo", *arguments)
    assert (outcome.status, outcome.out) == (2, "")
    assert said in outcome.err
    assert outcome.err.count("\n") == 1
