"""``zabcheck check`` without a model. Most tests replace the suite's scopes with small ones."""

import json
import re
import shlex
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

import zabcheck as api
from tests.checker.agreement import needs_core
from tests.docs.test_commands import PAGES, compare_output, list_commands
from zabcheck.checker import Options, UsageError
from zabcheck.checker.diagnostics import NoteKind, SearchNote
from zabcheck.checker.exploration.problem import Problem, StopSearch
from zabcheck.checker.exploration.simulation import Simulation
from zabcheck.checker.native_engine.persistence.cache import TABLES
from zabcheck.checker.result import Remark, RemarkKind, append_remarks
from zabcheck.checker.run import run_query
from zabcheck.checker.walks.walker import Walker
from zabcheck.checks.search import prepare_query
from zabcheck.checks.suite import list_arguments, prepare_suite, prepare_walks
from zabcheck.checks.suite_runner import run_suite
from zabcheck.model import shipped
from zabcheck.model.zookeeper.assertions import own_round
from zabcheck.model.zookeeper.presets import reductions, suite
from zabcheck.model.zookeeper.presets.suite import WALK_COUNT, SuiteScope
from zabcheck.model.zookeeper.protocol import election, leader, reconfiguration
from zabcheck.model.zookeeper.state.messages import Commit
from zabcheck.model.zookeeper.transitions import replication

pytestmark = [needs_core, pytest.mark.usefixtures("in_tmp_path")]

COARSE = {"election": "coarse", "discovery": "coarse"}
SMALL_SCOPES = (
    SuiteScope("no write", {**COARSE, "servers": 2, "transactions": 0}),
    SuiteScope("two servers", {**COARSE, "servers": 2}, ("CommittedEventually",)),
    SuiteScope("vote by vote", {"servers": 2}),
)
UNDECIDED = SuiteScope("no spare epoch", {**COARSE, "servers": 2, "transactions": 0, "epochs": 2})
(ELECTION,) = (scope for scope in suite.SCOPES[: suite.EARLY_SCOPE_COUNT] if scope.base.name == "fle")


@pytest.fixture(autouse=True)
def few_walks(monkeypatch):
    monkeypatch.setattr(suite, "WALK_COUNT", 1)


@pytest.fixture
def small_suite(monkeypatch):
    monkeypatch.setattr(suite, "SCOPES", SMALL_SCOPES)
    monkeypatch.setattr(suite, "REQUIRED_GOALS", ("UnannouncedCommitSurvives", "CommittedEverywhere"))


def read_json(name):
    return json.loads(Path(name).read_bytes())


def list_verdicts(document):
    return [scope["verdict"] for scope in document["suite"]]


@pytest.mark.system
def test_the_standard_suite_holds_and_fits_one_screen(zabcheck, monkeypatch, rewrite):
    restarts = []
    monkeypatch.setattr(suite, "WALK_COUNT", WALK_COUNT)
    monkeypatch.setattr(Problem, "announce_restart", lambda _problem, reason: restarts.append(reason))
    outcome = zabcheck("check", "--no-cache", "--json", "r.json")  # cached tables would hide a restart
    assert restarts == []
    lines, result = outcome.out.splitlines(), read_json("r.json")
    assert (outcome.status, list_verdicts(result)) == (0, ["holds"] * len(suite.SCOPES))
    assert len(lines) < 24
    assert max(map(len, lines)) <= 80
    assert [result["property_details"][name]["vacuous"] for name in suite.GUARANTEES] == [False] * 3
    assert result["properties"]["SecondKeptThirdDropped"] == "reached"
    assert result["properties"]["Refinement"] == "holds"
    shown = [
        (page, output)
        for page, text in PAGES.items()
        for command, output in list_commands(text)
        if command == "zabcheck check"
    ]
    assert shown
    without_options = re.sub(r"  Wrote: .*\n| --no-cache", "", outcome.out)
    for page, output in shown:
        compare_output(page, "zabcheck check", output, without_options, rewrite=rewrite)


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_pass_combines_the_evidence_of_all_scopes(zabcheck, golden_output):
    reports = ("--json", "r.json", "--junit", "r.xml", "--markdown", "r.md", "--html", "r.html")
    outcome = zabcheck("check", *reports)
    assert outcome.status == 0
    golden_output(outcome)
    result = read_json("r.json")
    assert (result["model"], result["release"], list_verdicts(result)) == ("suite", "fixed", ["holds"] * 3)
    assert result["distinct_states"] == sum(scope["distinct_states"] for scope in result["suite"])
    # The first scope leaves P1s vacuous, and only the second checks CommittedEventually.
    assert (result["property_details"]["P1s"]["vacuous"], result["properties"]["CommittedEventually"]) == (
        False,
        "holds",
    )
    assert ET.parse("r.xml").find(".//failure") is None  # noqa: S314 - our own file
    for name in ("r.md", "r.html"):
        assert "vote by vote: holds" in Path(name).read_text(encoding="utf-8")
    assert "| ! | OwnRound | vacuous" in Path("r.md").read_text(encoding="utf-8")
    assert (result["properties"]["NoFalseElection"], "NoFalseElection" in outcome.out) == ("holds", False)
    assert "zabcheck check failover --servers 2" in zabcheck("check", "--verbose").out
    assert zabcheck("replay", "r.json").status == 2


def describe_gaps(scopes):
    queries = zip(suite.SCOPES, prepare_suite(None, Options(), ()), strict=True)
    return suite.describe_gaps([vars(query.scope) for scope, query in queries if scope in scopes])


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_the_bounds_say_if_no_search_has_all_limits(zabcheck, monkeypatch):
    no_crash = SuiteScope("no crash", {**COARSE, "crashes": 0, "transactions": 0})
    monkeypatch.setattr(suite, "SCOPES", (SMALL_SCOPES[1], no_crash))
    bounds = (
        "up to 3 servers, 1 write, 1 crash, no partition and no timeout, but never all of these in one search"
    )
    assert bounds in " ".join(zabcheck("check").out.split())


@pytest.mark.slow
def test_the_gaps_follow_from_the_scopes():
    assert describe_gaps(suite.SCOPES).startswith("weights and groups (--quorum); ")
    assert describe_gaps(suite.SCOPES).endswith("liveness beyond 3 servers or 2 crashes")
    fewer = [s for s in suite.SCOPES if "observers" not in s.bounds and s.bounds.get("change") != "weight"]
    assert describe_gaps(fewer).startswith("--observers, --change weight, weights and groups (--quorum); ")
    assert describe_gaps([s for s in suite.SCOPES if s.bounds.get("crashes") != 2]).endswith("or 1 crash")


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_the_first_violation_ends_the_suite_and_replays(zabcheck, golden_output):
    outcome = zabcheck(
        "check", "--variant", "value-mangled", "--json", "r.json", "--write-test", "test_it.py"
    )
    assert outcome.status == 1
    golden_output(outcome)
    result = read_json("r.json")
    assert list_verdicts(result) == ["holds", "violated", "not checked"]
    assert zabcheck(*shlex.split(result["suite"][1]["command"])[1:], "--json", "alone.json").status == 1
    assert read_json("alone.json")["counterexample"] == result["counterexample"]
    assert zabcheck("replay", "r.json").status == 1
    assert '"failover"' in Path("test_it.py").read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_commit_that_never_reaches_a_follower_violates_the_first_guarantee(zabcheck, monkeypatch):
    monkeypatch.setitem(replication.PACKET_HANDLERS, Commit, lambda *_: None)
    scope = SuiteScope("no crash", {**COARSE, "servers": 2, "crashes": 0}, ("CommittedEventually",))
    monkeypatch.setattr(suite, "SCOPES", (scope,))
    properties = dict(scope.base.properties)  # a copy, because restoring a deleted key would reorder them
    del properties["CatchUp"], properties["Deadlock"]  # these would fail first
    monkeypatch.setattr(scope.base, "properties", properties)
    outcome = zabcheck("check", "--no-cache", "--json", "r.json")
    result = read_json("r.json")
    assert (outcome.status, result["counterexample"]["property"]) == (1, "CommittedEventually")
    command = shlex.split(result["suite"][0]["command"])[1:]
    assert zabcheck(*command, "--no-cache").status == 1


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_guarantee_that_no_scope_exercises_fails_the_suite(zabcheck, monkeypatch, golden_output):
    monkeypatch.setattr(suite, "REQUIRED_GOALS", ("CommittedEverywhere", "LeaderOnlyProposalTruncated"))
    outcome = zabcheck("check", "--junit", "r.xml")
    assert outcome.status == 1
    golden_output(outcome)
    failed = ET.parse("r.xml").findall(".//testcase[failure]")  # noqa: S314 - our own file
    assert [case.get("name") for case in failed] == ["LeaderOnlyProposalTruncated"]


@pytest.mark.slow
def test_a_change_that_one_scope_never_accepts_fails_the_suite(zabcheck, monkeypatch):
    addition = {**COARSE, "reconfigurations": 1, "change": "add", "crashes": 0, "transactions": 0}
    monkeypatch.setattr(suite, "SCOPES", tuple(SuiteScope(str(n), addition | {"servers": n}) for n in (1, 2)))
    monkeypatch.setattr(suite, "REQUIRED_GOALS", ())
    monkeypatch.setattr(suite, "GUARANTEES", {})
    assert zabcheck("check", "--no-cache").status == 0
    check_reconfig = reconfiguration.check_reconfig
    monkeypatch.setattr(
        reconfiguration,
        "check_reconfig",
        lambda me, new: check_reconfig(me, new) if me.voters[1:] else "refused",
    )
    outcome = zabcheck("check", "--no-cache")
    assert (outcome.status, "Reconfigured" in outcome.out) == (1, True)


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_limit_ends_the_suite_as_inconclusive(zabcheck):
    assert zabcheck("check", "--max-states", 600, "--json", "r.json").status == 3
    assert list_verdicts(read_json("r.json")) == ["holds", "holds", "incomplete"]
    assert zabcheck("check", "--max-depth", 2, "--json", "r.json").status == 3
    assert list_verdicts(read_json("r.json")) == ["incomplete", "not checked", "not checked"]


@pytest.mark.slow
def test_a_scope_that_a_bound_leaves_undecided_makes_the_suite_inconclusive(
    zabcheck, monkeypatch, golden_output
):
    again = replace(UNDECIDED, name="no history", bounds={**UNDECIDED.bounds, "history": 0, "epochs": 1})
    monkeypatch.setattr(suite, "SCOPES", (UNDECIDED, again, SMALL_SCOPES[1]))
    outcome = zabcheck("check", "--json", "r.json", "--junit", "r.xml")
    golden_output(outcome)
    result = read_json("r.json")
    assert (outcome.status, result["verdict"], result["scope"]["epochs"]) == (3, "incomplete", 2)
    assert (list_verdicts(result), bool(result["undecided_run"])) == (["incomplete"] * 2 + ["holds"], True)
    assert "2 of the suite's 3 searches" in Path("r.xml").read_text(encoding="utf-8")
    returned = api.check()
    assert (returned.verdict, returned.is_clean) == ("incomplete", False)


@pytest.mark.slow
def test_a_violation_wins_over_an_earlier_undecided_scope(zabcheck, monkeypatch):
    monkeypatch.setattr(suite, "SCOPES", (UNDECIDED, *SMALL_SCOPES[1:]))
    outcome = zabcheck("check", "--variant", "value-mangled", "--json", "r.json")
    assert (outcome.status, list_verdicts(read_json("r.json"))) == (
        1,
        ["incomplete", "violated", "not checked"],
    )
    assert re.findall(r"Part: +(.*)", outcome.out) == ["two servers (search 2 of 3 in the standard suite)"]


@pytest.mark.slow
def test_a_limit_ends_the_suite_after_an_undecided_scope(zabcheck, monkeypatch):
    monkeypatch.setattr(suite, "SCOPES", (UNDECIDED, SMALL_SCOPES[2], SMALL_SCOPES[1]))
    outcome = zabcheck("check", "--max-states", 600, "--json", "r.json")
    result = read_json("r.json")
    assert (outcome.status, list_verdicts(result)) == (3, ["incomplete", "incomplete", "not checked"])
    assert result["reason"] == "the state limit of 600 was reached"
    assert re.findall(r"Part: +(.*)", outcome.out) == ["vote by vote (search 2 of 3 in the standard suite)"]
    assert '"no spare epoch"' in outcome.out


@pytest.mark.slow
def test_a_scope_without_an_initial_state_is_skipped_only_after_an_undecided_one(zabcheck, monkeypatch):
    impossible = SuiteScope("no epoch to serve in", {**COARSE, "servers": 2, "epochs": 1})
    monkeypatch.setattr(suite, "SCOPES", (UNDECIDED, impossible, SMALL_SCOPES[0]))
    assert [scope.verdict for scope in api.check().suite] == ["incomplete", "not checked", "holds"]
    monkeypatch.setattr(suite, "SCOPES", (SMALL_SCOPES[0], impossible))
    outcome = zabcheck("check")
    assert (outcome.status, "has no initial state" in outcome.err) == (2, True)


@pytest.mark.slow
def test_an_exception_after_an_undecided_scope_is_an_error(zabcheck, monkeypatch):
    monkeypatch.setattr(leader, "propose", lambda *_: 1 // 0)
    monkeypatch.setattr(suite, "SCOPES", (UNDECIDED, SMALL_SCOPES[1]))
    outcome = zabcheck("check", "--no-cache")
    assert (outcome.status, "ZeroDivisionError" in outcome.err) == (2, True)


@pytest.mark.slow
def test_votes_that_compare_only_ids_violate_a_property_of_the_election(zabcheck, monkeypatch):
    monkeypatch.setattr(election, "beats_proposal", lambda me, vote: vote.leader > me.proposal.leader)
    monkeypatch.setattr(suite, "SCOPES", (ELECTION,))
    assert zabcheck("check", "--no-cache", "--json", "r.json").status == 1
    result = read_json("r.json")
    assert (result["verdict"], result["counterexample"]["property"]) == ("violated", "LeaderUpToDate")
    assert result["suite"][0]["command"] == "zabcheck check fle --rounds 1 --no-liveness"
    assert zabcheck("replay", "r.json").status == 1


def test_the_election_is_checked_with_the_release_and_the_variants(monkeypatch):
    monkeypatch.setattr(suite, "SCOPES", (ELECTION,))
    (query,) = prepare_suite({"release": "3.4.0"}, Options(), "ZOOKEEPER-4643")
    assert (query.scope.release, query.variants, query.scope.phases) == (
        "3.4.0",
        ("ZOOKEEPER-4643",),
        "election",
    )


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_pass_counts_the_searches_that_check_the_eventual_guarantee(monkeypatch):
    monkeypatch.setattr(suite, "SCOPES", (SMALL_SCOPES[1], SMALL_SCOPES[0], SMALL_SCOPES[1]))
    assert api.check().guarantees["CommittedEventually"].startswith("in 2 searches, ")


@pytest.mark.slow
def test_the_stall_is_named_only_if_it_is_exempt():
    plain, strict = (prepare_suite(None, Options(), v)[0].varied_scope for v in ((), "reconfig-joiner-ahead"))
    assert "reconfig-joiner-ahead" in suite.describe_model_gaps(plain)
    page, heading = re.fullmatch(r"[^(]*\((.*)#(.*)\)", suite.describe_model_gaps(strict)).groups()
    text = (Path(__file__).parents[3] / page).read_text(encoding="utf-8")
    assert f"\n## {heading.replace('-', ' ').capitalize()}\n" in text


@pytest.mark.slow
def test_the_cache_keeps_the_tables_of_the_suite_during_a_hundred_other_checks(monkeypatch, tmp_path):
    monkeypatch.setattr("zabcheck.checker.native_engine.persistence.cache.find_directory", lambda: tmp_path)
    keys = [str(number) for number in range(len(suite.SCOPES) + 100)]
    for key in keys:
        TABLES.store(key, b"tables")
    assert {TABLES.load(key) for key in keys} == {b"tables"}


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_an_error_in_the_protocol_names_its_scope(zabcheck, monkeypatch):
    monkeypatch.setattr(leader, "propose", lambda *_: 1 // 0)
    outcome = zabcheck("check", "--no-cache")
    assert outcome.status == 2
    assert re.search(r"stopped in `zabcheck check failover --servers 2 --election coarse", outcome.err)


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_pass_keeps_the_assumptions_of_its_scopes(zabcheck, monkeypatch):
    monkeypatch.setattr(reductions, "_is_quiet", lambda _: own_round.check(False, lambda: "a duplicate"))
    safety = SuiteScope("safety", {"servers": 2, "liveness": "off"})
    monkeypatch.setattr(suite, "SCOPES", (safety, SMALL_SCOPES[1]))
    outcome = zabcheck("check", "--no-cache")
    assert (outcome.status, "no vote is delivered twice" in outcome.out) == (0, True)


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_pass_keeps_the_search_notes_of_its_scopes():
    note = SearchNote(NoteKind.FELL_BACK)

    def run(query, simulation=None):
        result = run_query(query, simulation=simulation)
        return result if query.scope.election == "fine" else replace(result, search_notes=(note,))

    result, _ = run_suite(prepare_suite(None, Options(), ()), run)
    assert (result.verdict, result.search_notes, result.notes) == ("holds", (note,), (str(note),))


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_bug_that_the_scopes_miss_is_named(zabcheck):
    outcome = zabcheck("check", "--variant", "ZOOKEEPER-3769", "--json", "r.json")
    assert outcome.status == 0
    assert "ZOOKEEPER-3769 fails only in other bounds" in outcome.out


@pytest.mark.slow
@pytest.mark.parametrize("variant", ["ZOOKEEPER-4643", "ZOOKEEPER-2172", "no-trunc", "commit-in-any-order"])
def test_a_variant_changes_no_bound_of_a_scope_or_of_its_command(variant):
    for plain, varied in zip(*(prepare_suite(None, Options(), v) for v in ((), variant)), strict=True):
        arguments = [word for word in list_arguments(varied) if word != "--no-liveness"]
        model, *words = arguments[: -2 * len(varied.variants)]
        given = {
            flag[2:].replace("-", "_"): int(value) if value.isdigit() else value
            for flag, value in zip(words[::2], words[1::2], strict=True)
        }
        alone = prepare_query(shipped(model), given, variant=varied.variants)
        assert variant in varied.variants
        assert varied.scope == alone.scope == plain.scope


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_the_python_api_runs_the_suite_without_a_model():
    assert [scope.verdict for scope in api.check().suite] == ["holds"] * 3
    old = api.check(scope={"release": "3.4.0"}, options=Options(limits=api.Limits(states=1)))
    assert old.scope["release"] == "3.4.0"
    with pytest.raises(UsageError, match="--servers does not apply"):
        api.check(scope={"servers": 2})


@pytest.fixture
def refining_suite(monkeypatch):
    """A scope without writes, and a refinement scope with one."""
    refining = SuiteScope("refinement", {"election": "abstract", "servers": 2}, refines=True)
    monkeypatch.setattr(suite, "SCOPES", (SMALL_SCOPES[0], refining))
    monkeypatch.setattr(suite, "REQUIRED_GOALS", ())
    monkeypatch.setattr(suite, "GUARANTEES", {})


@pytest.mark.slow
@pytest.mark.usefixtures("refining_suite")
def test_a_refinement_scope_counts_the_pairs_of_its_command(zabcheck):
    assert zabcheck("check", "--json", "r.json").status == 0
    result = read_json("r.json")
    assert (result["properties"]["Refinement"], list_verdicts(result)) == ("holds", ["holds"] * 2)
    assert zabcheck(*shlex.split(result["suite"][1]["command"])[1:], "--json", "alone.json").status == 0
    assert result["suite"][1]["distinct_states"] == read_json("alone.json")["pairs"] > 0
    assert api.check().properties["Refinement"].verdict == "holds"


@pytest.mark.slow
@pytest.mark.usefixtures("refining_suite")
def test_a_forbidden_step_fails_the_suite(zabcheck, golden_output):
    reports = ("--json", "r.json", "--export", "r.jsonl", "--junit", "r.xml", "--write-test", "test_it.py")
    outcome = zabcheck("check", "--variant", "acknowledged-before-logged", *reports)
    assert outcome.status == 1
    golden_output(outcome)
    result = read_json("r.json")
    assert (result["properties"], list_verdicts(result)) == (
        {"Refinement": "violated"},
        ["holds", "violated"],
    )
    assert zabcheck(*shlex.split(result["suite"][1]["command"])[1:], "--json", "alone.json").status == 1
    assert read_json("alone.json")["misstep"]["trace"] == result["counterexample"]
    assert (Path("r.jsonl").exists(), Path("test_it.py").exists()) == (True, False)
    replayed = zabcheck("replay", "r.json")
    assert (replayed.status, "run `zabcheck refine`" in replayed.err) == (2, True)


@pytest.mark.slow
@pytest.mark.usefixtures("refining_suite")
@pytest.mark.parametrize("limit", [("--max-states", 1), ("--max-depth", 3)])
def test_a_limit_leaves_refinement_undecided(zabcheck, monkeypatch, limit):
    monkeypatch.setattr(suite, "SCOPES", suite.SCOPES[1:])
    assert zabcheck("check", *limit, "--json", "r.json").status == 3
    result = read_json("r.json")
    assert (result["properties"], list_verdicts(result)) == ({"Refinement": "not checked"}, ["incomplete"])


@pytest.mark.slow
def test_a_gate_table_without_a_model_runs_the_suite(zabcheck):
    Path("zabcheck.toml").write_text('[[check]]\nrelease = "3.9.5"\nexpect = "holds"\n', encoding="utf-8")
    for _ in ("computed", "cached"):
        outcome = zabcheck("gate")
        assert outcome.status == 1
        assert "Rerun:       zabcheck check zookeeper --storage fine --release 3.9.5" in outcome.out
        (evidence,) = Path("zabcheck-evidence").glob("*/run.json")
        assert zabcheck("replay", evidence).status == 1


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_pass_shows_the_walks_as_a_sample(zabcheck):
    outcome = zabcheck("check", "--json", "r.json")
    result = read_json("r.json")
    assert (outcome.status, result["walks"]["count"], result["simulation"]) == (0, 1, None)
    assert "1 with random options; a sample, not a proof" in outcome.out
    assert f"more than {max(2, *result['walks']['drawn']['servers'])} voters" in result["not_covered"][-1]


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_the_walks_before_and_after_the_later_scopes_count_as_one_sample(monkeypatch):
    for name, value in {"EARLY_SCOPE_COUNT": 1, "EARLY_WALK_COUNT": 3, "WALK_COUNT": 5}.items():
        monkeypatch.setattr(suite, name, value)
    order, gap = [], Remark(RemarkKind.NOT_COVERED, "a gap of the first walks")

    def run(query, simulation=None):
        order.append(simulation)
        result = run_query(query, simulation=simulation)
        return append_remarks(result, gap) if simulation and simulation.first == 1 else result

    queries = prepare_suite(None, Options(), ())
    result, _ = run_suite(queries, run)
    assert order == [None, Simulation(0, 3), None, None, Simulation(0, 2, first=4)]
    whole = run_query(prepare_walks(queries[0]), simulation=Simulation(0, 5))
    assert replace(result.walks, idle={}) == replace(whole.walks, idle={})
    assert (result.verdict, gap.text in result.not_covered) == ("holds", True)


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_violation_in_the_later_walks_counts_the_first_ones(monkeypatch):
    for name, value in {"EARLY_SCOPE_COUNT": 1, "EARLY_WALK_COUNT": 2, "WALK_COUNT": 500}.items():
        monkeypatch.setattr(suite, name, value)
    faulty = prepare_walks(prepare_suite(None, Options(), "observers-count")[0])

    def run(query, simulation=None):
        return run_query(faulty if simulation and simulation.first > 1 else query, simulation=simulation)

    result, _ = run_suite(prepare_suite(None, Options(), ()), run)
    assert (result.verdict, [scope.verdict for scope in result.suite]) == ("violated", ["holds"] * 3)
    assert result.walks.count == result.walks.failed > 2


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_a_walk_finds_what_the_scopes_miss(zabcheck, monkeypatch):
    for name, value in {"EARLY_SCOPE_COUNT": 1, "WALK_COUNT": 500}.items():
        monkeypatch.setattr(suite, name, value)
    outcome = zabcheck(
        "check", "--variant", "observers-count", "--json", "r.json", "--write-test", "test_it.py"
    )
    result = read_json("r.json")
    assert (outcome.status, list_verdicts(result)) == (1, ["holds", "not checked", "not checked"])
    assert "after 1 of its 3 searches" in outcome.out
    assert (zabcheck("replay", "r.json").status, Path("test_it.py").exists()) == (1, True)
    (line,) = (line for line in outcome.out.splitlines() if line.startswith("  Repeat:"))
    repeated = json.loads(zabcheck(*line.split()[2:], "--json", "-").out)
    assert repeated["counterexample"] == result["counterexample"]


@pytest.mark.slow
@pytest.mark.usefixtures("small_suite")
def test_walks_that_are_stopped_are_no_pass(monkeypatch):
    def stop(*_):
        raise StopSearch

    monkeypatch.setattr(Walker, "run", stop)
    result, _ = run_suite(prepare_suite(None, Options(), ()), run_query)
    assert (result.verdict, result.walks.count) == ("incomplete", 0)
