"""``zabcheck demo``: the listing, each kind of demo, and errors."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import Claim, native_available
from zabcheck.cli.demo import FEATURED, RECORDING_DEMOS, list_bug_demos
from zabcheck.model.zookeeper.catalog.bugs import find_bug
from zabcheck.model.zookeeper.catalog.versions import NEWEST_RELEASE
from zabcheck.model.zookeeper.presets.failover import NO_SUCH_RELEASE
from zabcheck.model.zookeeper.scenarios import SCENARIOS

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

BUG_DEMOS = list_bug_demos()


def test_short_listing_fits_one_screen(zabcheck: Callable[..., Any], golden_output) -> None:
    outcome = zabcheck("demo")
    golden_output(outcome)
    assert len(outcome.out.splitlines()) < 24
    assert re.findall(r"^  (\S+)", outcome.out, re.MULTILINE) == list(FEATURED)


def test_lists_every_demo(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("demo", "--all")
    assert outcome.status == 0
    assert re.findall(r"^  (\S+)", outcome.out, re.MULTILINE) == [*SCENARIOS, *RECORDING_DEMOS, *BUG_DEMOS]
    assert all(len(line) <= 80 for line in outcome.out.splitlines())
    names = [*RECORDING_DEMOS, *BUG_DEMOS, *SCENARIOS]
    assert [entry["name"] for entry in json.loads(zabcheck("demo", "--json", "-").out)] == names
    assert zabcheck("demo", "--quiet").out.split() == names


@pytest.mark.slow
@pytest.mark.long_cases("lost-write", "returned-write", "lost-volume")
@pytest.mark.parametrize("name", RECORDING_DEMOS)
def test_recording_demo_unpacks_and_validates(
    zabcheck: Callable[..., Any], name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The demo can be repeated, and the command that it prints gives the same verdict."""
    monkeypatch.chdir(tmp_path)
    command = "check restart --from {} --repair 3" if name == "lost-volume" else "validate {}"
    for _ in range(2):
        outcome = zabcheck("demo", name, "--html", "page.html")
        assert (outcome.status, outcome.err) == (0, "")
        assert f"$ zabcheck {command.format(name)}\n" in outcome.out
        assert f"zabcheck {command.partition('{')[0]}DIRECTORY" in outcome.out
    assert (tmp_path / "page.html").exists()
    assert zabcheck(*command.format(name).split()).status == RECORDING_DEMOS[name].expected_status


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "bug"), [("lost-write", "trunc-of-committed"), ("returned-write", "ZOOKEEPER-1549")]
)
def test_recording_demo_identifies_the_bug(
    zabcheck: Callable[..., Any],
    name: str,
    bug: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    golden,
) -> None:
    monkeypatch.chdir(tmp_path)
    result = json.loads(zabcheck("demo", name, "--json", "-").out)
    assert result["release"] == "3.9.4"
    assert result["rejection"]["known_bug"] == bug
    golden(result["answer"][0])


@pytest.mark.slow
@pytest.mark.long_except(
    "lock-held-by-nobody", "reconfig-activated-early", "reconfig-leader-removed", "reconfig-stalls-election"
)
@pytest.mark.skipif(not native_available(), reason="takes long without the core")
@pytest.mark.parametrize("name", BUG_DEMOS)
def test_bug_demo_finds_its_violation(zabcheck: Callable[..., Any], name: str) -> None:
    outcome = zabcheck("demo", name)
    assert outcome.status == 0
    assert outcome.out.startswith(BUG_DEMOS[name].sentence[:50])
    if not name.startswith("lock-"):
        assert find_bug(name).affected in " ".join(zabcheck(*outcome.out.split()[-2:]).out.split())


@pytest.mark.slow
@pytest.mark.skipif(not native_available(), reason="takes long without the core")
def test_demo_that_the_warning_names_loses_a_write(zabcheck: Callable[..., Any]) -> None:
    (command,) = re.findall(r"`zabcheck (.*?)`", NO_SUCH_RELEASE.text)
    text = " ".join(zabcheck(*command.split()).out.split())
    assert re.search(rf"violated: ZooKeeper {NEWEST_RELEASE} .*? can lose a committed transaction", text)
    assert "Known bug: trunc-of-committed" in text
    assert "The write is lost although the crashed leader's disk still has it." in text


@pytest.mark.slow
def test_fails_on_unexpected_verdict(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    mislabelled = replace(RECORDING_DEMOS["lost-write"], command="validate discarded-write")
    monkeypatch.setitem(RECORDING_DEMOS, "discarded-write", mislabelled)
    assert zabcheck("demo", "discarded-write", "--quiet").status == 1


@pytest.mark.usefixtures("in_tmp_path")
def test_reports_failure_to_unpack(zabcheck, tmp_path: Path, golden_error) -> None:
    (tmp_path / "lost-write").write_text("a file")
    golden_error(zabcheck("demo", "lost-write"))


@pytest.mark.slow
@pytest.mark.parametrize("name", SCENARIOS)
def test_every_expectation_of_a_scenario_holds(zabcheck: Callable[..., Any], name: str) -> None:
    outcome = zabcheck("demo", name)
    assert (outcome.status, outcome.err) == (0, "")
    assert outcome.out.startswith("holds: ")
    assert outcome.out.endswith(f"zabcheck explore {name}\n")
    *_, end = outcome.out.split("\n\nExpected outcome\n")
    claims = [line for line in end.splitlines() if line.startswith("  ✓ ")]
    assert len(claims) == len(SCENARIOS[name].claims)
    assert "✗" not in end
    assert all(len(line) <= 80 for line in outcome.out.splitlines())


@pytest.mark.slow
def test_scenario_alternates_commentary_and_steps(zabcheck, golden_output) -> None:
    golden_output(zabcheck("demo", "orphan-discarded"))


@pytest.mark.slow
def test_writes_scenario_as_json(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    document = json.loads(zabcheck("demo", "orphan-survives", "--json", "-").out)
    assert (document["name"], document["holds"], document["stopped"]) == ("orphan-survives", True, "")
    assert [claim["holds"] for claim in document["claims"]] == [True] * 3
    assert document["acts"][1]["steps"][0]["transition"] == "leader_process_request"
    outcome = zabcheck("demo", "orphan-survives", "--json", tmp_path / "played.json")
    assert outcome.out.startswith("holds: Only a crashed leader has a proposal.")
    assert json.loads((tmp_path / "played.json").read_text(encoding="utf-8")) == document


@pytest.mark.slow
def test_fails_on_false_expectation(
    zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch, golden_output
) -> None:
    example = SCENARIOS["startup-election"]
    wrong = Claim("1 leads.", lambda state: state.servers[1].is_leading)
    monkeypatch.setitem(SCENARIOS, example.name, replace(example, claims=(wrong,)))
    outcome = zabcheck("demo", "startup-election")
    assert outcome.status == 1
    golden_output(outcome)


@pytest.mark.parametrize(
    "arguments", ["startup", "startup-elections", "--walks 3", "startup-election --json no/such/place"]
)
def test_rejects_bad_arguments(zabcheck, golden_error, arguments: str) -> None:
    golden_error(zabcheck("demo", *arguments.split()))
