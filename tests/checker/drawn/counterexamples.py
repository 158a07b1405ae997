"""Compares counterexamples with the oracle: each lasso violates its formula, and the marked cause is the right step."""

from types import SimpleNamespace

from tests.checker.drawn.pass_rule import find_undeclared_ends
from tests.checker.drawn.temporal import Lasso, Step
from zabcheck.checker.counterexample.replay import replay_steps
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.result import StopCause


def compare_counterexamples(trial, kind, subject, model, result, query):
    answer = trial.oracle.answer(query)
    for trace in filter(None, (result.counterexample, *result.other_violations)):
        states, actions = _replay(model, result, trace)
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


def compare_run_to_end(trial, kind, subject, model, result, query):
    """Require that a result that reports an undeclared end shows a run to one, and a search a shortest run."""
    if not (result.stop_reason and result.stop_reason.cause is StopCause.UNDECLARED_END):
        return
    answer, trace = trial.oracle.answer(query), result.undecided_run
    ends = find_undeclared_ends(answer)
    last = answer.graph.find_number(_replay(model, result, trace)[0][-1]) if trace else None
    trial.expect(f"{kind}: the run reaches an undeclared end", subject, last in ends, True)
    if last in ends and not result.walks:
        trial.expect(
            f"{kind}: steps to the end", subject, len(trace.steps), answer.graph.measure_distance(ends)
        )


def _replay(model, result, trace):
    """Return the states and the actions of a trace."""
    scope = model.scope(**result.scope)
    names = [trace.property] if trace.property in model.properties else []
    evaluator = Evaluator(model, scope, build_selection(model, scope, names))
    _, states, _, _ = replay_steps(evaluator, trace)
    states = [_copy_state(evaluator.load_proxy(state)) for state in states]
    return states, [(step.transition, tuple(step.arguments.values())) for step in trace.steps]


def _copy_state(proxy):
    return SimpleNamespace(
        x=dict(proxy.x), g=proxy.g, owner=proxy.owner, error=proxy.error, net=set(proxy.net)
    )


def _build_lasso(states, actions, cycle_from):
    """A step without an effect is stuttering, and so is a run that stops."""
    steps = [
        Step(source, action if source != target else None, target)
        for source, action, target in zip(states, actions, states[1:], strict=False)
    ]
    return Lasso(steps[:cycle_from], steps[cycle_from:] or [Step(states[-1], None, states[-1])])
