"""Compares random walks with the oracle. They may miss a violation, but must claim nothing that is false."""

from tests.checker.drawn.counterexamples import compare_counterexamples, compare_run_to_end
from tests.checker.drawn.oracle import LIVENESS_KINDS
from tests.checker.drawn.pass_rule import accepts_every_end, find_undeclared_ends, list_important
from tests.checker.drawn.searches import compare_caveats, list_blamed, list_declared, list_doubts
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
    unviolated = answer.list_with_verdict("holds", "incomplete", "reached", "unreached")
    _compare_simulation(trial, model, trial.select(*(name for name in unviolated if name != "stall")))
    _compare_simulation(trial, model, trial.exercised)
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
    declared = list_declared(result, answer)
    trial.expect("walks: listed properties", subject, set(declared), set(answer.verdicts))
    for name, prop in declared.items():
        trial.observed[f"walks: {prop.status}"] += 1
        expected, about = answer.verdicts[name], f"{subject}: {name}"
        if prop.verdict != "incomplete":
            trial.expect("walks: decided property", about, prop.verdict, expected)
        trial.expect("walks: unchecked", about, prop.status == "unchecked", expected == "not checked")
        if prop.status == "exercised" and prop.verdict != "violated":
            trial.expect("walks: exercised without evidence", about, _explain_unexercised(answer, name), "")
    explained = add_root_causes(build_query(model, query.options, options, query.variants), result)
    compare_counterexamples(trial, "walks", subject, model, explained, query)
    compare_run_to_end(trial, "walks", subject, model, result, query)
    if not result.counterexample:
        _compare_doubts(trial, subject, result, answer)
        compare_caveats(trial, "walks", subject, result, query)
    return result


def _compare_doubts(trial, subject, result, answer):
    """Walks see a part of the graph. They may miss a fault, and may leave a property untested that a search tests."""
    faults = {
        "SHARED_OBJECT": answer.graph.sharing,
        "DISCARDED_ASSERTION": answer.graph.discarded and "asserted" in answer.verdicts,
        "UNDECLARED_END": find_undeclared_ends(answer),
    }
    found = [doubt for doubt in list_doubts(result) if doubt in faults]
    trial.expect("walks: false doubts", subject, [doubt for doubt in found if not faults[doubt]], [])
    trial.expect(
        "walks: discarded failures", subject, set(list_blamed(result)) - answer.graph.discarded, set()
    )
    trial.observed.update(
        f"walks {'find' if doubt in found else 'miss'} {doubt}" for doubt, exists in faults.items() if exists
    )
    trial.observed[f"walks {'pass' if result.has_finished_walks else 'do not pass'}"] += 1
    is_certain = not {"VACUOUS", "NOTHING_CHECKED"}.isdisjoint(answer.doubts) or answer.graph.is_inevitable(
        faults["UNDECLARED_END"]
    )
    passes = not (found or is_certain) and _have_tested_enough(result, answer)
    trial.expect("walks: pass", f"{subject} ({result.reason})", result.has_finished_walks, passes)
    trial.expect("walks: has a remedy", subject, passes or bool(result.remedy), True)


def _have_tested_enough(result, answer):
    """Apply the pass rule to the statuses of the properties, which the caller has compared with the graph."""
    statuses = {name: prop.status for name, prop in list_declared(result, answer).items()}
    important = {statuses[name] for name in list_important(answer)}
    selected = {statuses[name] for name in answer.selected}
    awaited = {statuses[name] for name in answer.list_names(*LIVENESS_KINDS)}
    has_evidence = any(
        status == "exercised" and not accepts_every_end(answer, name) for name, status in statuses.items()
    )
    return (
        has_evidence
        and "vacuous" not in important
        and selected <= {"exercised"}
        and "undecided" not in awaited
    )


def _explain_unexercised(answer, name):
    """Return why no walk can exercise a property; empty if one can."""
    if answer.is_never_triggered(name):
        return "nothing triggers it"
    if name in answer.list_names("goal", *LIVENESS_KINDS) and not answer.is_ever_true(name):
        return "its goal is true in no state"
    return "it is vacuous in the whole state space" * answer.is_vacuous(name)
