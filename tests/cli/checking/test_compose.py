"""``zabcheck check failover --compose``: its reports, its counterexamples, and the hints that lead to it."""

import json
from pathlib import Path

import pytest

from tests.checker.agreement import needs_core

pytestmark = [pytest.mark.slow, needs_core]

COMPOSE = ("check", "failover", "--compose", "--workers", "1", "--rounds", "1")


@pytest.fixture(autouse=True)
def wide_terminal(isolated_cache, in_tmp_path, monkeypatch):
    monkeypatch.setenv("COLUMNS", "400")


def test_every_report_of_a_pass_gives_both_parts_and_the_assumptions(zabcheck):
    reports = ("--json", "r.json", "--html", "r.html", "--junit", "r.xml", "--markdown", "r.md")
    outcome = zabcheck(*COMPOSE, *reports)
    result = json.loads(Path("r.json").read_bytes())
    assert outcome.status == 0
    assert "(compositional check)" in outcome.out.splitlines()[0]
    assert [(part["name"], part["verdict"]) for part in result["composition"]] == [
        ("election", "holds"),
        ("zab", "holds"),
    ]
    assert (result["properties"]["LeaderEligible"], result["properties"]["Recovery"]) == (
        "holds",
        "not checked",
    )
    assert len(result["assumptions"]) == 4
    for text in (
        outcome.out,
        *(Path(name).read_text(encoding="utf-8") for name in ("r.html", "r.xml", "r.md")),
    ):
        assert all(f"holds, {part['distinct_states']:,} states" in text for part in result["composition"])
        assert "a recorded vote counts only toward its own candidate" in text


@pytest.mark.parametrize(
    ("variant", "name"),
    [("vote-by-sid", "VoteAllowed"), pytest.param("no-trunc", "P2", marks=pytest.mark.long)],
)
def test_a_counterexample_of_either_part_is_labelled_and_replays(zabcheck, variant, name):
    outputs = ("--json", "r.json", "--export", "r.jsonl", "--write-test", "test_r.py")
    outcome = zabcheck(*COMPOSE, "--variant", variant, "--property", "P2", *outputs)
    assert outcome.status == 1
    assert "may not realize it" in outcome.out
    assert f'violates("{name}")' in Path("test_r.py").read_text(encoding="utf-8")
    replayed = zabcheck("replay", "r.json")
    assert (replayed.status, f"({name})" in replayed.out) == (1, True)


@pytest.mark.usefixtures("without_preemption")
def test_the_time_limit_makes_the_check_inconclusive(zabcheck):
    outcome = zabcheck(*COMPOSE, "--servers", "5", "--max-seconds", "1")
    assert outcome.status == 3
    assert "the time limit of 1 s was reached (compositional check)" in outcome.out


@pytest.mark.parametrize(
    ("options", "hints"),
    [
        (("--crashes", "2"), (True, True)),
        ((), (False, True)),
        (("--crashes", "2", "--observers", "1"), (False, False)),
    ],
)
def test_a_direct_check_suggests_composition_where_it_applies(zabcheck, options, hints):
    outcome = zabcheck("check", "failover", *options, "--max-depth", "2")
    assert (outcome.status, "--compose" in outcome.err, "--compose" in outcome.out) == (3, *hints)
