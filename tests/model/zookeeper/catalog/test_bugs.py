"""Each known bug is found by the command that ``zabcheck bugs`` prints for it."""

from __future__ import annotations

import json
import shlex
from typing import TYPE_CHECKING

import pytest

import zabcheck
from zabcheck.cli.main import main
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.catalog.bugs import BUGS, HARMS, UNMODELED, Bug, find_bug
from zabcheck.model.zookeeper.catalog.defects import Feature
from zabcheck.model.zookeeper.catalog.versions import NUMBERED_RELEASES, is_in_ranges, version_key
from zabcheck.traces.disks.record_types import RELEASES_BY_TYPE

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.slow
@pytest.mark.long_except(
    "ZOOKEEPER-1419",
    "ZOOKEEPER-975",
    "ZOOKEEPER-3769",
    "ZOOKEEPER-1277",
    "ZOOKEEPER-962",
    "reconfig-activated-early",
    "reconfig-leader-removed",
)
@pytest.mark.parametrize("name", [bug.name for bug in BUGS])
def test_the_printed_command_finds_the_bug(
    name: str, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    assert main(["bugs", name]) == 0
    command = shlex.split(capsys.readouterr().out.splitlines()[-1].removeprefix("  Reproduce: "))
    assert main([*command[1:], "--json", str(tmp_path / "result.json")]) == 1
    result = json.loads((tmp_path / "result.json").read_text())
    assert (result["verdict"], result["variants"]) == ("violated", [name])
    assert result["counterexample"]["property"] == model.variants[name].caught_by[0]
    assert any(remark.startswith(f"known bug {name}:") for remark in result["remarks"])


@pytest.mark.slow
@pytest.mark.long_except("reconfig-stalls-election")
@pytest.mark.parametrize(
    "name",
    [
        "overwritten-snapshot",
        "reconfig-stalls-election",
        "reconfig-stalls-promotion",
        "reconfig-promotes-unlogged",
        "reconfig-joiner-ahead",
    ],
)
def test_no_other_bug_of_the_latest_release_hides_the_bug(name: str) -> None:
    result = zabcheck.check("zookeeper", {"release": "3.9.5"}, variant=name)
    assert [bug.name for bug in result.known_bugs] == [name]


def test_each_bug_has_a_harm_and_a_trigger() -> None:
    assert [bug.name for bug in BUGS if bug.harm not in HARMS or not bug.trigger] == []
    assert {bug.harm for bug in BUGS} == set(HARMS)


def test_each_bug_says_what_it_needs_and_what_to_do() -> None:
    assert [bug.name for bug in (*BUGS, *UNMODELED) if not (bug.precondition and bug.choose_action())] == []


def test_a_modeled_bug_needs_a_feature_only_if_its_bounds_do() -> None:
    for bug in BUGS:
        reconfigures = bug.needs.get("reconfigurations") and bug.needs.get("change_by") != "restart"
        assert (bug.feature is Feature.RECONFIG) == bool(reconfigures), bug.name
        assert bug.feature is not Feature.OBSERVERS or bug.needs["observers"]


def test_the_loader_and_the_catalog_agree_on_the_releases_that_tear_a_multi() -> None:
    applies, tears = RELEASES_BY_TYPE["create2"][1], find_bug("torn-multi").affects
    assert [
        name for name in NUMBERED_RELEASES if is_in_ranges(name, applies) == is_in_ranges(name, tears)
    ] == []


def test_each_harm_has_its_own_label() -> None:
    assert len({harm.label for harm in HARMS}) == len(HARMS)


@pytest.mark.parametrize("bug", [bug for bug in BUGS if not bug.url], ids=lambda bug: bug.name)
def test_a_bug_without_an_issue_states_its_evidence(bug: Bug) -> None:
    assert bug.reproduced_on
    is_attributed = bug.name == "epoch-strands-server"
    for text in (bug.history, model.variants[bug.name].source):
        assert ("ZOOKEEPER-4040 and 3481" in text) == is_attributed
        assert ("not reported upstream" in text) != is_attributed
        releases = sorted(bug.reproduced_on, key=version_key)
        if len(releases) > 4:
            assert f"{len(releases)} releases from {releases[0]} to {releases[-1]}" in text
        else:
            assert all(release in text for release in releases)
