"""Compares counterexamples with the oracle: each lasso violates its formula, and the marked cause is the right step."""

from types import SimpleNamespace

from tests.checker.drawn.temporal import Lasso, Step
from zabcheck.checker.counterexample.replay import replay_trace


def compare_counterexamples(trial, kind, subject, model, result, query):
    answer = trial.oracle.answer(query)
    for trace in filter(None, (result.counterexample, *result.other_violations)):
        run = replay_trace(model, model.scope(**result.scope), trace)
        states = [_copy_state(run.evaluator.load_proxy(state)) for state in run.states]
        actions = [(step.transition, tuple(step.arguments.values())) for step in trace.steps]
        about = f"{subject}: {trace.property}"
        if trace.cycle_from is not None:
            lasso = _build_lasso(list(map(answer.graph.find_number, states)), actions, trace.cycle_from)
            is_valid = answer.is_counterexample(trace.property, tuple(trace.arguments.values()), lasso)
            trial.expect(f"{kind}: lasso", about, is_valid, True)
        if query.variants and (cause := trial.oracle.find_cause(query, states, actions)):
            # A step that a bound cuts short is in no graph, so it is the cause unless an earlier step is.
            marked = trace.followed.turning_point
            if marked or not (cause == len(actions) and trace.property == "asserted"):
                trial.expect(f"{kind}: cause", about, marked, cause)
                trial.observed["cause: a later step" if cause > 1 else "cause: the first step"] += 1
        elif query.variants and trace.steps:
            marked = trace.followed and trace.followed.turning_point
            trial.expect(f"{kind}: innocent step marked", about, marked, None)


def _copy_state(proxy):
    return SimpleNamespace(x=dict(proxy.x), g=proxy.g, owner=proxy.owner, net=set(proxy.net))


def _build_lasso(states, actions, cycle_from):
    """A step without an effect is stuttering, and so is a run that stops."""
    steps = [
        Step(source, action if source != target else None, target)
        for source, action, target in zip(states, actions, states[1:], strict=False)
    ]
    return Lasso(steps[:cycle_from], steps[cycle_from:] or [Step(states[-1], None, states[-1])])
