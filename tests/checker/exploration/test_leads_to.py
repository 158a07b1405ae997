"""`leads_to` keeps its obligation across faults. tests/docs/test_tla_terms.py has the small cases."""

from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.checker.agreement import agree, native, needs_core, verdicts
from zabcheck.checker import Model, Simulation, require, require_bound, simulate
from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.model_loader import load_model

pytestmark = needs_core

QUEUE = Path(__file__).parents[2] / "compatibility/user_files/job_queue.py"


def load_queue():
    """Return a copy of the model in `QUEUE` that may end anywhere."""
    model = load_model(QUEUE)
    model = model.make_preset("queue", "A job queue", model.scope)
    model.final(lambda _: True)
    return model


@pytest.mark.parametrize("requeues", [0, 1])
def test_searches_walks_and_replays_find_the_lost_job(requeues):
    model, scope = load_queue(), {"requeues": requeues}
    searched, walked = agree(model, scope), simulate(model, scope, Simulation(1, 20))
    assert (searched.verdict, walked.verdict) == (
        ("holds", "incomplete") if requeues else ("violated", "violated")
    )
    for trace in filter(None, (searched.counterexample, walked.counterexample)):
        assert any(step.fault for step in trace.steps[trace.since : trace.cycle_from])
        assert replay_trace(model, model.scope(), trace).result.trace
        assert not replay_trace(model, model.scope(requeues=1), trace).result.trace


@pytest.mark.slow
def test_one_graph_serves_properties_with_and_without_faults():
    """The graph is large enough for parallel sweeps, and for the workers to replace their decoded edges."""
    model = load_queue()
    lost = model.properties["no_job_is_lost"]
    model.eventually(when=lost.when, over=lost.over, name="without_faults")(lost.function)
    model.recoverable(when=lost.when, over=lost.over, name="possible")(lost.function)
    model.leads_to(lambda s: s.queue, lambda s: not s.queue, name="drains")
    scope = {"jobs": 14, "crashes": 4}
    result = native(model, scope, workers=2, all_violations=True)
    assert result.distinct_states > 10_000
    assert verdicts(result) == {
        "no_job_is_lost": "violated",
        "without_faults": "holds",
        "possible": "holds",
        "drains": "holds",
        "Deadlock": "holds",
    }


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    phase: str = "asked"
    round: int = 0


@pytest.mark.parametrize(
    ("spare_bounds", "verdict"),
    [(None, "incomplete"), (lambda s: s.round < 3, "holds"), (lambda s: s.round < 4, "incomplete")],
)
def test_a_fault_may_use_up_the_spare_bounds(spare_bounds, verdict):
    model = Model("rounds", "A request needs one more round", Scope)
    model.initial(lambda scope: State())

    @model.transition()
    def accept(s):
        require(s.phase == "asked")
        s.phase = "accepted"

    @model.transition()
    def serve(s):
        require(s.phase == "accepted")
        require_bound(s.round < 3)
        s.phase, s.round = "served", s.round + 1

    @model.transition(fault=True)
    def waste_round(s):
        require(s.phase == "accepted" and s.round < 3)
        s.round += 1

    model.leads_to(
        lambda s: s.phase == "asked", lambda s: s.phase == "served", name="p", spare_bounds=spare_bounds
    )
    model.final(lambda s: s.phase == "served")
    result = agree(model, Scope(), configurations=((1, "exact"),))
    assert result.verdict == verdict
    if verdict == "incomplete":
        assert [step.transition for step in result.undecided_run.steps] == ["accept", *["waste_round"] * 3]
