"""Walks remember a trigger, and say of each property whether they exercised it."""

from dataclasses import dataclass

import pytest

from zabcheck.checker import Model, Options, Simulation, check, option, require, require_bound, simulate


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


@pytest.mark.parametrize("kind", ["eventually", "recoverable"])
@pytest.mark.parametrize("seed", range(10))
def test_a_trigger_that_has_passed_still_requires_its_goal(kind, seed):
    model = build_server("dropped", kind)
    trace = simulate(model, None, Simulation(seed, 10)).counterexample
    assert (trace.property, trace.since) == ("answered", check(model).counterexample.since)


@pytest.mark.parametrize("kind", ["fault", "intervention"])
def test_a_fault_cancels_the_obligation_of_a_trigger(kind):
    model = build_server("dropped", **{kind: True})

    @model.transition()
    def answer(s):
        require(s.request == "sent")
        s.request = "answered"

    assert check(model).verdict == "holds"
    assert list_statuses(simulate(model, None, Simulation(0, 50))) == {"answered": "exercised"}


def test_a_trigger_and_goal_that_both_pass_confirm_the_property():
    result = simulate(build_server("answered"), None, Simulation(0, 10))
    assert (list_statuses(result), result.caveats) == ({"answered": "exercised"}, ())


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
    vacuous = {"uncovered"} if selected else {"uncovered", "constant", "empty", "untriggered", "disabled"}
    assert {name for name in statuses if statuses[name] == "vacuous"} == vacuous
    assert list_statuses(walked) == statuses | ({} if selected else {"never": "undecided"})
    assert walked.vacuous == searched.vacuous
    assert walked.caveats == tuple(each for each in searched.caveats if each.label != "Not covered")


def test_a_violation_leaves_the_other_properties_undecided():
    model = build_server("answered")
    model.invariant(name="idle")(lambda s: s.done < 3)
    assert list_statuses(simulate(model, None, Simulation())) == {
        "answered": "undecided",
        "idle": "exercised",
    }
