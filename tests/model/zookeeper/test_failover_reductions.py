"""The reductions of the vote-by-vote `failover` against the unreduced search, and the search that applies them."""

from dataclasses import replace

import pytest

import zabcheck
import zabcheck.checks.reduction
from tests.checker.agreement import facts, needs_core, verdicts
from tests.model.zookeeper.test_composition import collect
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Limits, Options, UsageError, check
from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.checker.diagnostics import NoteKind
from zabcheck.checker.exploration.query import build_query
from zabcheck.checker.run import run_query
from zabcheck.checks.reduction import run_reduced
from zabcheck.model.zookeeper.assertions import own_round
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.presets import failover, reductions
from zabcheck.model.zookeeper.presets.failover import FailoverScope
from zabcheck.model.zookeeper.presets.reductions import EXACT, WITH_DUPLICATES
from zabcheck.model.zookeeper.protocol import learner, threads
from zabcheck.model.zookeeper.state.messages import Commit
from zabcheck.model.zookeeper.transitions import replication

pytestmark = [pytest.mark.slow, needs_core]

SMALL = {"servers": 2}
SAFETY = {"liveness": False}


def check_reduced(scope, variant=(), **options):
    return zabcheck.check("failover", scope, Options(cache=False, **options), variant=variant)


def check_unreduced(scope, variant=(), **options):
    return check(failover.model, scope, Options(cache=False, **options), variant=variant)


def project_servers(state):
    return tuple(
        (me.role, me.phase, me.leader, me.accepted_epoch, me.current_epoch, me.disk.log, me.tree.log)
        for me in state.servers.values()
    )


@pytest.mark.parametrize(
    "bounds",
    [
        SMALL,
        pytest.param(SMALL | {"crashes": 2, "rounds": 3}, marks=pytest.mark.long),
        SMALL | {"partitions": 1, "timeouts": 1, "write_failures": 1, "transactions": 0},
        pytest.param({"absent": 1, "start": "cold", "grain": "fine"}, marks=pytest.mark.long),
        {"crashes": 0, "timeouts": 1, "transactions": 0},
        pytest.param({}, marks=pytest.mark.long),
    ],
    ids=str,
)
def test_exact_reductions_reach_the_same_servers_and_duplicates_at_least_those(bounds):
    scope = FailoverScope(**bounds)
    unreduced = collect(failover.model, scope, project_servers)
    assert collect(EXACT.build_model(), scope, project_servers) == unreduced
    assert collect(WITH_DUPLICATES.build_model(), scope, project_servers) >= unreduced


@pytest.mark.long_cases("large")
@pytest.mark.parametrize(
    ("bounds", "counts"), [(SMALL, (858, 578)), ({}, (3_398_898, 455_272))], ids=["small", "large"]
)
def test_duplicates_reach_no_further_goal(bounds, counts):
    exact, duplicates = (
        check(reduction.build_model(), bounds | {"liveness": "off"}, Options(cache=False))
        for reduction in reductions.ALL
    )
    assert verdicts(duplicates) == verdicts(exact)
    assert (exact.distinct_states, duplicates.distinct_states) == counts


@pytest.mark.parametrize(
    ("bounds", "options", "names"),
    [
        ({}, {}, EXACT.names),
        ({}, {"properties": ("P1s", "CatchUp")}, EXACT.names),
        ({}, {"properties": ("TwoEpochsEstablished",)}, EXACT.names),
        ({}, {"properties": ("Leadership1", "Deadlock")}, WITH_DUPLICATES.names),
        ({}, {"liveness": False}, WITH_DUPLICATES.names),
        ({"liveness": "off"}, {}, WITH_DUPLICATES.names),
        ({}, {"witness": "Diff"}, EXACT.names),
        ({}, {"properties": ("P1s", "Diff"), "witness": "Diff"}, WITH_DUPLICATES.names),
        ({"resets": 1}, {}, ()),
        ({"election": "coarse"}, {}, ()),
    ],
    ids=str,
)
def test_a_pass_uses_only_the_reductions_that_preserve_its_properties(bounds, options, names):
    reduced, unreduced = (run(SMALL | bounds, **options) for run in (check_reduced, check_unreduced))
    assert (ignore_vacuity(reduced), reduced.model, reduced.reductions) == ("holds", "failover", names)
    assert verdicts(reduced) == verdicts(unreduced)
    assert (reduced.distinct_states < unreduced.distinct_states) == bool(names)


def describe_traces(result):
    """Return what must not depend on the reductions. Equally short traces may differ in their steps."""
    traces = filter(None, (result.counterexample, result.witness))
    return (
        result.verdict,
        [(trace.property, len(trace.steps)) for trace in traces],
        [name for name, outcome in result.properties.items() if outcome.verdict == "violated"],
        [bug.name for bug in result.known_bugs],
    )


def search_both_ways(bounds, variant, options):
    """Return the query, and the results with and without reductions."""
    query = build_query(failover.model, bounds, Options(cache=False, **options), variant)
    return query, run_reduced(query, None), run_query(query)


def witness(goal):
    return {"properties": (goal,), "witness": goal}


@pytest.mark.parametrize(
    ("bounds", "variant", "options", "reduction"),
    [
        pytest.param(SMALL, "acknowledged-before-logged", SAFETY, WITH_DUPLICATES, id="duplicates"),
        pytest.param(SMALL, "value-mangled", {}, EXACT, id="exact"),
        pytest.param(SMALL, "ZOOKEEPER-2845", SAFETY, WITH_DUPLICATES, id="two properties"),
        pytest.param(SMALL, "ZOOKEEPER-4646", SAFETY, WITH_DUPLICATES, id="assertion"),
        pytest.param({}, "ZOOKEEPER-975", SAFETY, WITH_DUPLICATES, id="election"),
        pytest.param(SMALL, (), witness("TwoEpochsEstablished"), WITH_DUPLICATES, id="witness"),
        pytest.param(SMALL, (), {"witness": "Diff"}, EXACT, id="witness of a pass"),
        pytest.param(
            SMALL, "ZOOKEEPER-2845", SAFETY | {"witness": "WriteDelivered"}, WITH_DUPLICATES, id="both"
        ),
        *(
            pytest.param({}, variant, options, WITH_DUPLICATES, marks=pytest.mark.long, id=name)
            for name, variant, options in (
                ("no-trunc", "no-trunc", {"properties": ("P2",)}),
                ("vote-by-sid", "vote-by-sid", SAFETY),
                ("three servers", (), witness("UnannouncedCommitSurvives")),
            )
        ),
    ],
)
def test_a_trace_of_the_reduced_search_is_a_shortest_unreduced_run(bounds, variant, options, reduction):
    query, reduced, unreduced = search_both_ways(bounds, variant, options)
    assert (reduced.model, reduced.reductions) == ("failover", reduction.names)
    assert describe_traces(reduced) == describe_traces(unreduced)
    assert reduced.trace
    for trace in filter(None, (reduced.counterexample, reduced.witness)):
        assert replay_trace(failover.model, query.varied_scope, trace).result.trace == trace


@pytest.mark.parametrize(
    ("bounds", "variant", "options"),
    [
        pytest.param(SMALL | {"start": "cold"}, "value-mangled", SAFETY, id="counterexample"),
        pytest.param(SMALL | {"start": "cold"}, (), witness("LeaderElected"), id="witness"),
        pytest.param(SMALL | {"election": "fine"}, "uptodate-forgotten", SAFETY, id="deadlock"),
        pytest.param(
            SMALL | {"election": "fine"}, "uptodate-forgotten", {"properties": ("CatchUp",)}, id="liveness"
        ),
        pytest.param(SMALL | {"rounds": 1}, (), {"properties": ("Recovery",)}, id="undecided"),
    ],
)
def test_an_unconfirmed_trace_is_replaced_by_that_of_the_unreduced_search(bounds, variant, options):
    query, reduced, unreduced = search_both_ways(bounds, variant, options)
    assert reductions.is_reducible(query.varied_scope)
    assert reduced.trace.steps == unreduced.trace.steps
    assert (reduced.distinct_states, reduced.reductions) == (unreduced.distinct_states, ())


def test_a_violation_that_is_not_shown_needs_an_unreduced_run_too(monkeypatch):
    build, names = reductions.Reduction.build_model, ("SameZxid", "EpochFiles")

    def build_with_extra_violation(reduction):
        model = build(reduction)
        model.properties["EpochFiles"] = replace(model.properties["SameZxid"], name="EpochFiles")
        return model

    monkeypatch.setattr(reductions.Reduction, "build_model", build_with_extra_violation)
    alone = check(WITH_DUPLICATES.build_model(), SMALL, Options(names, cache=False), variant="value-mangled")
    assert (alone.counterexample.property, alone.properties["EpochFiles"].verdict) == ("SameZxid", "violated")
    _, reduced, unreduced = search_both_ways(SMALL, "value-mangled", {"properties": names})
    assert describe_traces(reduced) == describe_traces(unreduced)


def test_a_trace_needs_only_the_states_of_the_reduced_search():
    options = {"properties": ("P2",), "limits": Limits(states=800)}
    _, reduced, unreduced = search_both_ways(SMALL, "ZOOKEEPER-2845", options)
    assert (reduced.verdict, unreduced.verdict) == ("violated", "incomplete")


@pytest.mark.parametrize("reduction", reductions.ALL, ids=["exact", "duplicates"])
def test_a_deadlock_remains_one(monkeypatch, reduction):
    monkeypatch.setitem(replication.PACKET_HANDLERS, Commit, lambda *_: None)
    result = check(
        reduction.build_model(), SMALL | {"rounds": 4, "epochs": 6}, Options(("Deadlock",), cache=False)
    )
    assert result.counterexample.property == "Deadlock"


def test_a_deadlock_remains_one_if_a_server_cannot_restart(monkeypatch):
    def drop_later_commits(me, *arguments):
        return me.promised_epoch > 2 or learner.on_commit(me, *arguments)

    monkeypatch.setitem(replication.PACKET_HANDLERS, Commit, drop_later_commits)
    monkeypatch.setattr(threads, "can_start", lambda _: False)
    result = check_reduced({"rounds": 3, "epochs": 5}, properties=("Deadlock",))
    assert result.counterexample.property == "Deadlock"


def test_a_property_that_a_program_adds_is_checked_on_unreduced_states(monkeypatch):
    check_reduced(SMALL, limits=Limits(depth=1))
    extended = failover.model.make_preset("extended", "", FailoverScope)

    @extended.invariant(name="HasNoQuorumOfAcks")
    def has_no_quorum_of_acks(state):
        return all(me.epoch < 3 or len(me.electing) < 2 for me in state.servers.values())

    monkeypatch.setattr(failover.model, "properties", extended.properties)
    assert check_reduced(SMALL).counterexample.property == "HasNoQuorumOfAcks"


def test_the_reduced_search_stops_at_its_first_violation(monkeypatch):
    searches, run = [], zabcheck.checks.reduction.run_query

    def record(query, engine):
        searches.append(query.options.all_violations)
        return run(query, engine)

    monkeypatch.setattr(zabcheck.checks.reduction, "run_query", record)
    result = check_reduced(SMALL, "value-mangled", all_violations=True, limits=Limits(depth=6))
    assert (searches, bool(result.other_violations)) == ([False, True], True)


def test_a_settled_server_that_exits_turns_the_reductions_off(monkeypatch):
    start = learner.SYNC_STEP_HANDLERS[Sync.START]

    def exit_after_a_failover(me, out):
        return threads.crash(me) if me.promised_epoch > 2 else start(me, out)

    monkeypatch.setitem(learner.SYNC_STEP_HANDLERS, Sync.START, exit_after_a_failover)
    reduced, unreduced = (run(SMALL, properties=("Leadership1",)) for run in (check_reduced, check_unreduced))
    assert (reduced.verdict, reduced.reductions) == ("holds", ())
    assert facts(replace(reduced, remarks=reduced.remarks[:-1])) == facts(unreduced)
    assert "without reductions, because server 1 loses its role" in reduced.remarks[-1]


def test_a_violation_that_needs_a_duplicate_becomes_an_assumption(monkeypatch):
    monkeypatch.setattr(reductions, "_is_quiet", lambda _: own_round.check(False, lambda: "a duplicate"))
    result = check_reduced(SMALL, liveness=False)
    assert (ignore_vacuity(result), result.reductions) == ("holds", ())
    assert result.assumptions == ("no vote is delivered twice, which would violate OwnRound",)


def test_a_limit_that_stops_the_unreduced_search_keeps_the_finding():
    result = check_reduced(
        SMALL | {"start": "cold"}, "value-mangled", properties=("SameZxid",), limits=Limits(states=720)
    )
    assert (result.verdict, result.counterexample) == ("incomplete", None)
    assert result.remarks[-1].startswith("SameZxid is violated in the reduced model")
    assert result.suspected == ("SameZxid",)


@pytest.mark.parametrize("liveness", [True, False])
def test_a_checkpoint_resumes_with_its_reductions(tmp_path, liveness):
    path, whole = tmp_path / "search", check_reduced(SMALL, liveness=liveness)
    check_reduced(SMALL, liveness=liveness, limits=Limits(depth=9), checkpoint=path)
    resumed = check_reduced(SMALL, liveness=liveness, resume=path)
    assert [note.kind for note in resumed.search_notes] == [NoteKind.CHECKPOINT_RESUMED]
    assert (facts(resumed), resumed.reductions) == (facts(whole), whole.reductions)
    with pytest.raises(UsageError, match="--no-liveness was"):
        check_reduced(SMALL, liveness=not liveness, resume=path)
    with pytest.raises(UsageError, match="election was"):
        check_reduced(SMALL | {"election": "coarse"}, liveness=liveness, resume=path)


def test_a_resumed_reduced_search_reports_an_unreduced_counterexample(tmp_path):
    path, variant = tmp_path / "search", "value-mangled"
    check_reduced(SMALL, variant, limits=Limits(depth=2), checkpoint=path)
    resumed = check_reduced(SMALL, variant, resume=path)
    query, whole, unreduced = search_both_ways(SMALL, variant, {})
    assert resumed.trace.steps == whole.trace.steps
    assert describe_traces(resumed) == describe_traces(unreduced)
    assert replay_trace(failover.model, query.varied_scope, whole.trace).result.trace == whole.trace


def test_a_goal_is_not_reached_by_duplicates_if_a_resumed_search_has_no_witness(tmp_path):
    path, goal = tmp_path / "search", "TwoEpochsEstablished"
    check_reduced(SMALL, **witness(goal), limits=Limits(depth=3), checkpoint=path)
    assert check_reduced(SMALL, **witness(goal), resume=path).reductions == WITH_DUPLICATES.names
    resumed = check_reduced(SMALL, properties=(goal,), resume=path)
    assert (resumed.verdict, resumed.reductions) == ("holds", ())


def test_an_unreduced_checkpoint_resumes_without_reductions_and_says_so(tmp_path):
    path, whole = tmp_path / "search", check_unreduced(SMALL)
    check_unreduced(SMALL, limits=Limits(depth=9), checkpoint=path)
    resumed = check_reduced(SMALL, resume=path)
    assert facts(replace(resumed, remarks=resumed.remarks[:-1])) == facts(whole)
    assert "without reductions" in resumed.remarks[-1]
