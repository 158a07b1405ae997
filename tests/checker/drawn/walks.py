"""Compares random walks with the oracle. They may miss a violation, but must claim nothing that is false."""

from tests.checker.drawn.counterexamples import compare_counterexamples
from tests.checker.drawn.oracle import LIVENESS_KINDS
from tests.checker.drawn.searches import compare_caveats, list_warned
from zabcheck.checker import Options, Simulation, simulate
from zabcheck.checker.exploration.query import build_query
from zabcheck.checks.root_cause import add_root_causes
from zabcheck.model_loader import load_model

FEW_WALKS = 3
MANY_WALKS = 60


def format_walk_flags(trial, walks):
    return f"--seed={trial.seed}", f"--walks={walks}"


def compare_walks(trial):
    """Return the result of `FEW_WALKS` walks for the drawn query."""
    model, answer = load_model(trial.file), trial.full_answer
    _compare_simulation(trial, model, trial.select(*answer.list_with_verdict("holds", "incomplete"), "goal"))
    if violated := answer.list_with_verdict("violated"):
        query = trial.select(trial.random.choice(violated))
        outcome = "find" if _compare_simulation(trial, model, query, MANY_WALKS).counterexample else "miss"
        trial.observed[f"{MANY_WALKS} walks {outcome} a violation"] += 1
    return _compare_simulation(trial, model, trial.case.query)


def _compare_simulation(trial, model, query, walks=FEW_WALKS):
    simulation, options = Simulation(trial.seed, walks), Options(query.properties)
    result = simulate(model, query.options, simulation, options, variant=query.variants)
    answer = trial.oracle.answer(query)
    subject = trial.format_command("simulate", query, *format_walk_flags(trial, walks))
    trial.expect(
        "walks: verdict", subject, result.verdict, "violated" if result.counterexample else "incomplete"
    )
    trial.expect("walks: scope", subject, result.scope, vars(answer.graph.scope))
    trial.expect("walks: listed properties", subject, set(result.properties), set(answer.verdicts))
    for name, prop in result.properties.items():
        trial.observed[f"walks: {prop.status}"] += 1
        expected, about = answer.verdicts[name], f"{subject}: {name}"
        if prop.verdict != "incomplete":
            trial.expect("walks: decided property", about, prop.verdict, expected)
        trial.expect("walks: unchecked", about, prop.status == "unchecked", expected == "not checked")
        if prop.status == "exercised" and prop.verdict != "violated":
            trial.expect("walks: exercised without evidence", about, _explain_unexercised(answer, name), "")
    explained = add_root_causes(build_query(model, query.options, options, query.variants), result)
    compare_counterexamples(trial, "walks", subject, model, explained, query)
    trial.expect("walks: false warnings", subject, set(list_warned(result)) - answer.graph.discarded, set())
    if not result.counterexample:
        compare_caveats(trial, "walks", subject, result, query)
    return result


def _explain_unexercised(answer, name):
    """Return why no walk can exercise a property; empty if one can."""
    if answer.is_never_triggered(name):
        return "nothing triggers it"
    if name in answer.list_names("goal", *LIVENESS_KINDS) and not answer.is_ever_true(name):
        return "its goal is true in no state"
    return "it is vacuous in the whole state space" * answer.is_vacuous(name)
