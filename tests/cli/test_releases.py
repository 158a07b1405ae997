"""The answers that an operator gets about releases and their known bugs."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any

import pytest

from tests.traces.outages import write
from zabcheck import validate

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path


@pytest.fixture(autouse=True)
def _narrow(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")


@pytest.mark.slow
def test_a_release_with_bugs_that_others_fix(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("releases", "3.8.3")
    first, second, worst, *_ = outcome.out.splitlines()
    assert outcome.status == 0
    assert first == "3.8.3 has 10 known bugs that can lose data or bring it back, and 6 others."
    assert second == "3.9.4 is the first release without 6 of them; no release has fixed the other 10."
    assert worst == "ZOOKEEPER-4643  a write is lost; fixed in 3.8.5 and 3.9.2"
    assert " Signs: zabcheck validate names it.\n" in outcome.out
    assert (
        "\nZOOKEEPER-1549  a failed write returns; not fixed yet\n" in outcome.out
    )  # 3.4.6 has the fix, 3.8 not
    assert outcome.out.endswith("\n    zabcheck check zookeeper --bug ZOOKEEPER-4643\n")
    (listed,) = json.loads(zabcheck("releases", "3.8.3", "--json", "-").out)
    assert (listed["name"], listed["same_as"], listed["upgrade_to"]) == ("3.8.3", "3.8.0", "3.9.4")
    assert [bug["name"] for bug in listed["known_bugs"]] == re.findall(
        r"^(\S+-\S+)  ", outcome.out, re.MULTILINE
    )
    assert {bug["name"] for bug in listed["known_bugs"]} == set(listed["bugs"])


@pytest.mark.slow
def test_a_release_that_no_other_is_better_than(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("releases", "3.9.7")
    assert outcome.err == "zabcheck: 3.9.7 is not known yet; treated as 3.9.5\n"
    assert outcome.out.startswith(
        "3.9.5 has 7 known bugs that can lose data or bring it back, and 3 others.\nNo release has fixed them yet.\n"
    )
    assert zabcheck("releases", "mended").out.startswith("Release fixed has no known bugs")


def test_a_line_that_is_not_known(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("releases", "4.0")
    assert (outcome.status, outcome.out) == (2, "")
    assert outcome.err.startswith(
        "zabcheck: unknown release 4.0: known are 3.4.0 to 3.9.5, master, and fixed"
    )


@pytest.mark.slow
def test_all_releases(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("releases")
    assert outcome.out.startswith(
        "From 3.9.4 on, ZooKeeper has only those known bugs that no release has fixed.\n"
    )
    assert re.search(r"^3\.8\.0 to 3\.8\.4 +16 +10 +3\.9\.4$", outcome.out, re.MULTILINE)
    assert len(outcome.out.splitlines()) <= 30
    listed = {release["name"]: release for release in json.loads(zabcheck("releases", "--json", "-").out)}
    assert listed["3.8.0"]["differs"]["log_thread"] == "survives"
    assert listed["3.9.4"]["bugs"] == [
        "ZOOKEEPER-5094",
        "trunc-of-committed",
        "ZOOKEEPER-4882",
        "ZOOKEEPER-1549",
        "ZOOKEEPER-2846",
        "reconfig-forgotten",
        "reconfig-activated-early",
        "reconfig-not-activated",
        "reconfig-stalls-writes",
        "reconfig-strands-server",
    ]


def test_all_bugs(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("bugs")
    assert outcome.status == 0
    assert outcome.out.startswith("A write is lost\n")
    assert "\n  trunc-of-committed  in every release since 3.4.0; not fixed yet\n" in outcome.out
    assert all(bug["affects"] and bug["caught_by"] for bug in json.loads(zabcheck("bugs", "--json", "-").out))


@pytest.mark.parametrize("name", ["ZOOKEEPER-4643", "4643"])
def test_one_bug(name: str, zabcheck: Callable[..., Any]) -> None:
    lines = zabcheck("bugs", name).out.splitlines()
    assert lines[0] == "ZOOKEEPER-4643  a write is lost; fixed in 3.8.5 and 3.9.2"
    assert "    Affected: 3.5.3 to 3.8.4, 3.9.0 and 3.9.1." in lines
    assert lines[-1] == "    zabcheck check zookeeper --bug ZOOKEEPER-4643"


def test_another_report_of_a_bug_is_known(zabcheck: Callable[..., Any]) -> None:
    assert zabcheck("bugs", "ZOOKEEPER-4541").out.startswith("ZOOKEEPER-4712  ")


def test_an_unknown_bug_gets_no_guess(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("bugs", "ZOOKEEPER-9999")
    assert (outcome.status, outcome.err) == (
        2,
        "zabcheck: no bug ZOOKEEPER-9999 is known here; zabcheck bugs lists those that are\n",
    )


@pytest.mark.parametrize(
    ("written", "said"),
    [
        ("3.9.7", "3.9.7 is not known yet; treated as 3.9.5"),
        ("4.0.0", "release 4.0.0 is not known; treated as 3.9.4"),
        ("3.8.3", None),
    ],
)
def test_the_release_that_logs_name(written: str, said: str | None, tmp_path: Path) -> None:
    folder = write("healthy", tmp_path)
    for log in folder.rglob("*.log"):
        log.write_text(log.read_text().replace("zookeeper.version=3.8.0", f"zookeeper.version={written}"))
    assert [note for note in validate(folder).remarks if "treated as" in note] == ([said] if said else [])
