"""Walks remember a trigger, and say of each property whether they exercised it."""

from dataclasses import dataclass

import pytest

from zabcheck.checker import (
    Model,
    Options,
    Simulation,
    check,
    choose,
    ignored,
    option,
    require,
    require_bound,
    simulate,
)


@dataclass(frozen=True)
class Scope:
    work: int = option(20, "steps before the request, and again after it")
    audit: int = option(0, "1 enables a property")


@dataclass
class State:
    scope: Scope
    done: int = 0
    request: str = "none"


def build_server(outcome, kind="eventually", **receive_options):
    """Return a model with one run, in one state of which the request is "sent"."""
    model = Model("server", "A server with one request", Scope)
    model.initial(State)

    @model.transition()
    def work(s):
        require(s.request != "sent" and s.done < s.scope.work * (1 if s.request == "none" else 2))
        s.done += 1

    @model.transition()
    def send(s):
        require(s.request == "none" and s.done == s.scope.work)
        s.request = "sent"

    @model.transition(**receive_options)
    def receive(s):
        require(s.request == "sent")
        s.request = outcome

    getattr(model, kind)(name="answered", when=lambda s: s.request == "sent")(
        lambda s: s.request == "answered"
    )
    model.final(lambda s: s.done >= 2 * s.scope.work)
    return model


def build_duel():
    """Return a model whose ballot grows up to its bound, and that never decides."""
    model = Model("duel", "A livelock with growing ballots", Scope)
    model.initial(State)

    @model.transition()
    def preempt(s):
        require_bound(s.done < s.scope.work)
        s.done += 1

    model.eventually(name="decides")(lambda s: s.request == "answered")
    model.goal(name="decision")(lambda s: s.request == "answered")
    return model


def list_statuses(result):
    return {name: outcome.status for name, outcome in result.properties.items()}


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["eventually", "recoverable"])
@pytest.mark.parametrize("seed", range(10))
def test_a_trigger_that_has_passed_still_requires_its_goal(kind, seed):
    model = build_server("dropped", kind)
    trace = simulate(model, None, Simulation(seed, 10)).counterexample
    assert (trace.property, trace.since) == ("answered", check(model).counterexample.since)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["fault", "intervention"])
def test_a_fault_cancels_the_obligation_of_a_trigger(kind):
    model = build_server("dropped", **{kind: True})

    @model.transition()
    def answer(s):
        require(s.request == "sent")
        s.request = "answered"

    assert check(model).verdict == "holds"
    assert simulate(model, None, Simulation(0, 50)).properties["answered"].status == "exercised"


def test_a_trigger_and_goal_that_both_pass_confirm_the_property():
    result = simulate(build_server("answered"), None, Simulation(0, 10))
    assert (list_statuses(result), result.caveats) == ({"answered": "exercised", "Deadlock": "exercised"}, ())


@pytest.mark.slow
def test_liveness_that_no_walk_confirms_is_undecided():
    result = simulate(build_duel(), None, Simulation(0, 10))
    assert (result.undecided, result.properties["decides"].status) == (("decides",), "undecided")
    assert str(result.caveats[0]) == "Undecided: decides (confirmed by no walk)"


def test_one_instance_does_not_confirm_a_property_that_another_leaves_open():
    model = build_duel()
    model.eventually(name="each", over=lambda _: (1, 99))(lambda s, ballot: s.done >= ballot)
    assert simulate(model, None, Simulation(0, 10), Options(("each",))).undecided == ("each",)


def test_a_selected_goal_that_no_walk_reaches_is_undecided():
    model = build_duel()
    model.invariant(name="small")(lambda s: s.done < 99)
    result = simulate(model, None, Simulation(0, 10), Options(("small", "decision")))
    assert list_statuses(result) == {"decision": "undecided", "small": "exercised"}
    assert list(map(str, result.caveats)) == ["Undecided: decision (reached by no walk)"]


@pytest.mark.slow
@pytest.mark.parametrize("selected", [(), ("uncovered", "covered")])
@pytest.mark.parametrize("workers", [1, 2])
def test_walks_and_the_search_find_the_same_properties_vacuous(selected, workers):
    model = build_server("answered")
    used, disabled = model.assertion("used", "Evaluated."), model.assertion("disabled", "Not in any step.")

    @model.transition()
    def finish(s):
        disabled.check(s.done >= 0) if s.done == 0 else used.check(s.done > 0)
        require(s.done == 2 * s.scope.work)
        s.done += 1

    model.goal(name="never")(lambda s: s.done < 0)
    model.goal(name="once")(lambda s: s.done == 1)
    model.invariant(name="uncovered", exercised_by="never")(lambda s: s.done >= 0)
    model.invariant(name="covered", exercised_by="once")(lambda s: s.done >= 0)
    model.invariant(name="constant")(lambda s: s.scope.work > 0)
    model.invariant(name="empty", over=lambda _: ())(lambda s, _: False)
    model.invariant(name="audited", needs={"audit": 1})(lambda _: False)
    model.eventually(name="untriggered", when=lambda s: s.done < 0)(lambda _: False)
    options = Options(selected, workers=workers)
    searched, walked = check(model, None, options), simulate(model, None, Simulation(0, 30), options)
    statuses = list_statuses(searched)
    vacuous = {"uncovered"} if selected else {"uncovered", "empty", "untriggered", "disabled"}
    assert {name for name in statuses if statuses[name] == "vacuous"} == vacuous
    assert list_statuses(walked) == statuses | ({} if selected else {"never": "undecided"})
    assert walked.vacuous == searched.vacuous
    assert [each.detail for each in walked.doubts] == [each.detail for each in searched.doubts]
    # The caveat on a further doubt includes its remedy, which differs for walks.
    assert [each for each in walked.caveats if each.label != "Undecided"] == [
        each for each in searched.caveats if each.label not in ("Undecided", "Not covered")
    ]


def test_a_violation_leaves_the_other_properties_undecided():
    model = build_server("answered")
    model.invariant(name="idle")(lambda s: s.done < 3)
    assert list_statuses(simulate(model, None, Simulation())) == {
        "answered": "undecided",
        "Deadlock": "undecided",
        "idle": "exercised",
    }


def test_a_step_that_changes_only_an_ignored_counter_can_repeat_forever():
    @ignored("retries")
    @dataclass
    class Sender:
        is_done: bool = False
        retries: int = 0

    model = Model("retry", "A send that can fail forever", Scope)
    model.initial(lambda _: Sender())

    @model.transition()
    def send(s):
        require(not s.is_done)
        if choose((True, False)):
            s.is_done = True
        else:
            s.retries += 1

    model.eventually(name="delivered")(lambda s: s.is_done)
    assert check(model).verdict == simulate(model, None, Simulation(0, 50)).verdict == "violated"


@pytest.mark.slow
def test_a_goal_that_is_true_before_a_fault_confirms_nothing():
    model = Model("lockup", "No election succeeds after the leader's crash", Scope)
    model.initial(State)

    @model.transition(fault=True)
    def crash(s):
        require(s.request == "none")
        s.request = "leaderless"

    @model.transition()
    def elect(s):
        require(s.request == "leaderless")
        require_bound(s.done < s.scope.work)
        s.done += 1

    model.eventually(name="has_leader")(lambda s: s.request == "none")
    model.eventually(name="never_false")(lambda s: s.done >= 0)
    statuses = list_statuses(simulate(model, None, Simulation(0, 50)))
    assert statuses == {"has_leader": "undecided", "never_false": "exercised"}


@pytest.mark.slow
def test_a_trigger_in_the_last_fair_steps_is_examined():
    model = Model("chain", "Each goal is the trigger of the next", Scope)
    model.initial(State)

    @model.transition()
    def advance(s):
        require(s.done < 1000)
        s.done += 1

    @model.transition()
    def heartbeat(s):
        require(s.done == 1000)
        s.request = "ping" if s.request == "none" else "none"

    model.eventually(name="first")(lambda s: s.done >= 700)
    model.eventually(name="second", when=lambda s: s.done >= 700)(lambda s: s.done == 1000)
    model.eventually(name="third", when=lambda s: s.done == 1000)(lambda s: s.done < 0)
    assert simulate(model, None, Simulation(0, 3)).counterexample.property == "third"


@pytest.mark.slow
@pytest.mark.parametrize("workers", [1, 2])
def test_a_coverage_goal_counts_only_in_a_walk_that_checks_the_property(workers):
    model = build_server("answered")
    model.varies(lambda random: {"audit": random.randint(0, 1)})
    for audit in (0, 1):
        model.goal(name=f"goal{audit}")(lambda s, audit=audit: s.scope.audit == audit and s.done > 0)
        model.invariant(name=f"p{audit}", needs={"audit": 1}, exercised_by=f"goal{audit}")(
            lambda s: s.done >= 0
        )
    statuses = list_statuses(simulate(model, None, Simulation(0, 40), Options(workers=workers)))
    assert (statuses["p0"], statuses["p1"]) == ("vacuous", "exercised")


def test_an_assertion_in_a_step_without_an_effect_is_exercised():
    model = build_server("answered")
    fresh = model.assertion("fresh", "A read is not stale.")
    model.transition(name="read")(lambda s: fresh.check(s.done >= 0))
    assert simulate(model, None, Simulation(0, 10)).properties["fresh"].status == "exercised"
