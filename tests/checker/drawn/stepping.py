"""Compares the stepper and the fixture's schedules with the oracle."""

from collections import Counter

from tests.checker.drawn.oracle import SAFETY_KINDS, STATE_KINDS, STEP_KINDS
from tests.checker.drawn.state_graph import find_reachable
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.model_loader import load_model

MAX_STEPS = 12


def compare_stepping(trial, tests, traces):
    """``traces`` are the search's counterexamples. The schedules are added to ``tests``."""
    model, answer, query = load_model(trial.file), trial.full_answer, trial.all_properties
    scope, subject = model.scope(**answer.options), trial.format_command("explore", query)
    safety = answer.list_names(*SAFETY_KINDS)
    # A state remembers a failed step, so only a stepper without properties of steps has the oracle's states.
    if names := answer.list_names(*STATE_KINDS):
        counts = _count_violating_states(Stepper(model, scope, names, query.variants))
        expected = Counter({name: len(answer.find_violating(name)) for name in names})
        trial.expect("stepper: violating states", subject, counts, +expected)
    if names := answer.list_names(*STEP_KINDS):
        counts = _count_violating_states(Stepper(model, scope, names, query.variants))
        expected = {*names} & {*answer.list_with_verdict("violated")}
        trial.expect("stepper: violated by steps", subject, set(counts), expected)

    def add_schedule(kind, initial, steps, assertion, *, passes):
        """The query selects nothing, so the assertion must enable a property that is opt-in or has needs."""
        arguments = ", ".join([*map(repr, steps), f"initial={initial}"])
        tests.add_assertion(kind, trial.select(), f"along({arguments}).{assertion}", passes=passes)

    for trace in trial.random.sample(traces, min(2, len(traces))):
        schedule = int(dict(trace.initial)["g"]), [step.name for step in trace.steps]
        add_schedule("along a counterexample: keeps", *schedule, f"keeps({trace.property!r})", passes=False)
        if trace.property in safety:
            add_schedule(
                "along a counterexample: violates", *schedule, f"violates({trace.property!r})", passes=True
            )
    if holding := [name for name in safety if answer.verdicts[name] == "holds"]:
        name = (
            "Deadlock"
            if "Deadlock" in holding and trial.random.random() < 0.5
            else trial.random.choice(holding)
        )
        schedule = _draw_schedule(trial.random, Stepper(model, scope, [name], query.variants))
        if (passes := _predict_keeps(trial, name, has_steps=bool(schedule[1]))) is not None:
            add_schedule("along a random run: keeps", *schedule, f"keeps({name!r})", passes=passes)
        add_schedule("along a random run: violates", *schedule, f"violates({name!r})", passes=False)


def _predict_keeps(trial, name, *, has_steps):
    """Return whether ``keeps`` passes for a safety property that holds; ``None`` if that depends on the steps.

    A search decides if the steps do not test the property.
    """
    answer, prop = trial.oracle.answer(trial.select(name)), trial.oracle.properties[name]
    if answer.verdict == "holds":
        return True
    is_assertion = prop.kind == "assertion"
    is_untestable = (
        answer.is_never_triggered(name) if is_assertion else not prop.list_arguments(answer.graph.scope)
    )
    if is_untestable or not has_steps:
        return False
    return None if is_assertion or answer.graph.sharing else True


def _count_violating_states(stepper):
    states = find_reachable(
        stepper.initial, lambda state: (each.state for each in stepper.list_successors(state))
    )
    return Counter(
        each.prop.name for state in states for each in stepper.evaluate_properties(state) if each.violated
    )


def _draw_schedule(draws, stepper):
    initial = draws.randrange(len(stepper.initial))
    state, steps = stepper.initial[initial], []
    while len(steps) < MAX_STEPS and (successors := stepper.list_successors(state)):
        successor = draws.choice(successors)
        state = successor.state
        steps.append(successor.name)
    return initial, steps
