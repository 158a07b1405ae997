"""Compares the exhaustive search with the oracle, for each engine and store, with symmetry, and after a checkpoint."""

import re
from itertools import groupby
from pathlib import Path

import zabcheck
from tests.checker.drawn.counterexamples import compare_counterexamples, compare_run_to_end
from tests.checker.drawn.oracle import LIVENESS_KINDS, SAFETY_KINDS, STEP_KINDS
from tests.checker.drawn.pass_rule import DOUBTS, find_undeclared_ends, may_stop_before_sharing
from zabcheck.checker import Limits, Options, UsageError
from zabcheck.model_loader import load_model

STATUS_BY_VERDICT = {"not checked": "unchecked", "incomplete": "undecided"}


def search(model, query, engine="native", **options):
    options = Options(query.properties, **options)
    return zabcheck.check(model, query.options, options, variant=query.variants, engine=engine)


def compare_engines(trial):
    """Return the native engine's results for the drawn query, and for all properties with all their counterexamples."""
    model, draws = load_model(trial.file), trial.random
    native = {"store": draws.choice(("fingerprint", "exact")), "workers": draws.choice((1, 1, 1, 2))}
    full_result = _compare_search(trial, "native search", model, trial.all_properties, **native)
    _compare_search(trial, "native search", model, trial.exercised, **native)
    for query in (trial.all_properties, trial.exercised):
        _compare_search(trial, "interpreted search", model, query, engine="interpreted")
    _compare_search(
        trial, "interpreted query", model, trial.case.query, engine="interpreted", all_violations=False
    )
    return _compare_search(trial, "drawn query", model, trial.case.query, all_violations=False), full_result


def compare_searches(trial):
    """Return the results of `compare_engines`."""
    model, draws = load_model(trial.file), trial.random
    results = compare_engines(trial)
    query = draws.choice((trial.all_properties, trial.exercised))
    symmetric = trial.select(
        *(name for name in query.properties if _allows_symmetry(trial.oracle.properties[name]))
    )
    if symmetric.properties:
        _compare_symmetric_search(trial, model, symmetric)
    if symmetric.properties and not trial.case.is_lopsided and draws.random() < 0.4:
        _compare_resumed_search(trial, model, symmetric, symmetry=True)
    else:
        _compare_resumed_search(trial, model, draws.choice((query, trial.case.query)))
    return results


def _compare_symmetric_search(trial, model, symmetric):
    try:
        _compare_search(trial, "symmetric search", model, symmetric, symmetry=True)
    except UsageError as error:
        trial.expect("symmetry is refused only if lopsided", str(error), trial.case.is_lopsided, True)
    else:
        subject = trial.format_command("check", symmetric, "--symmetry")
        # Only deadlocks and liveness tell a bound from a guard.
        kinds = {trial.oracle.properties[name].kind for name in symmetric.properties}
        holds = trial.answer.graph.has_symmetric_bounds or kinds.isdisjoint(("final", *LIVENESS_KINDS))
        trial.expect("symmetry is accepted only if it holds", subject, holds, True)


def _allows_symmetry(prop):
    return prop.kind not in ("eventually", "leads_to") and not (prop.kind == "recoverable" and prop.over)


def _compare_resumed_search(trial, model, query, **options):
    checkpoint, limits = Path("checkpoint"), Limits(depth=trial.random.randint(1, 4))
    search(model, query, all_violations=True, checkpoint=checkpoint, limits=limits, **options)
    if checkpoint.exists():
        _compare_search(trial, "resumed search", model, query, resume=checkpoint, **options)
        checkpoint.unlink(missing_ok=True)


def _compare_search(trial, kind, model, query, **options):
    options = {"all_violations": True} | options
    result = search(model, query, **options)
    subject = f"{trial.format_command('check', query)} with {options}"
    compare_result(trial, kind, subject, result, query, stops_early=not options["all_violations"])
    compare_counterexamples(trial, kind, subject, model, result, query)
    compare_run_to_end(trial, kind, subject, model, result, query)
    if trial.warms_caches and result.engine == "native" and "resume" not in options:
        cold, result = result, search(model, query, **options)
        compare_result(
            trial, f"warm {kind}", subject, result, query, stops_early=not options["all_violations"]
        )
        trial.expect("warm search: caveats", subject, result.caveats, cold.caveats)
        # This shows that the cache was used. A search that stops early evaluates more or fewer states by chance.
        is_cached = (
            result.evaluations < cold.evaluations or not result.evaluations or not result.is_exhaustive
        )
        trial.expect("warm search: fewer evaluations", subject, is_cached, True)
    return result


def compare_result(trial, kind, subject, result, query, *, stops_early):
    answer = trial.oracle.answer(query)
    if result.verdict == "holds" and may_stop_before_sharing(answer):
        trial.observed["a search for goals stops before a shared object"] += 1
        return
    trial.expect(f"{kind}: verdict", subject, result.verdict, answer.verdict)
    if answer.doubts or answer.verdict == "holds":
        trial.observed[f"{kind}: {answer.doubts[0] if answer.doubts else 'no doubt'}"] += 1
        trial.expect(f"{kind}: doubts", subject, list_doubts(result), answer.doubts)
        blamed = sorted(set(list_blamed(result)))
        trial.expect(f"{kind}: discarded failures", subject, blamed, answer.list_discarded_failures())
        trial.expect(f"{kind}: has a remedy", subject, bool(result.remedy), bool(answer.doubts))
    cause = result.stop_reason and result.stop_reason.cause.name
    trial.expect(f"{kind}: reported doubt", subject, [cause] if cause in DOUBTS else [], answer.doubts[:1])
    trial.expect(f"{kind}: truth", subject, bool(result), answer.verdict == "holds")
    trial.expect(f"{kind}: scope", subject, result.scope, vars(answer.graph.scope))
    verdicts = {name: prop.verdict for name, prop in list_declared(result, answer).items()}
    if stops_early and answer.list_with_verdict("violated"):
        decided = {name: verdict for name, verdict in verdicts.items() if verdict != "incomplete"}
        trial.expect(
            f"{kind}: properties", subject, decided, {name: answer.verdicts[name] for name in decided}
        )
        return
    trial.expect(f"{kind}: properties", subject, verdicts, answer.verdicts)
    expected = {
        name: "vacuous"
        if answer.is_vacuous(name)
        else STATUS_BY_VERDICT.get(answer.verdicts[name], "exercised")
        for name in answer.list_names(*SAFETY_KINDS, *LIVENESS_KINDS)
    }
    trial.expect(
        f"{kind}: statuses", subject, {name: result.properties[name].status for name in expected}, expected
    )
    if answer.verdict == "holds":
        compare_caveats(trial, kind, subject, result, query)
    # The checker counts a state again if the step to it violates an assertion or a step property.
    has_failed_step = set(answer.list_names(*STEP_KINDS)) & set(answer.list_with_verdict("violated"))
    if result.is_exhaustive and not has_failed_step:
        states = result.symmetric_states or result.distinct_states
        trial.expect(f"{kind}: states", subject, states, len(answer.graph.states))


def list_doubts(result):
    """Return the causes of a result's doubts. A cause may have several, such as one for each vacuous property."""
    return [name for name, _ in groupby(doubt.cause.name for doubt in result.doubts)]


def list_declared(result, answer):
    """Return a result's properties by name, without the entry for an undeclared end, which must then exist."""
    implied = {"Deadlock"} if find_undeclared_ends(answer) else set()
    return {name: prop for name, prop in result.properties.items() if name not in implied}


def list_blamed(result):
    """Return (assertion, transition) for each doubt about an assertion that fails in a disabled step."""
    doubts = [doubt for doubt in result.doubts if doubt.cause.name == "DISCARDED_ASSERTION"]
    return [(doubt.properties[0], name) for doubt in doubts for name in re.findall(r"\bt\d\b", str(doubt))]


def compare_caveats(trial, kind, subject, result, query):
    """Require that a result without a violation names each property that was unchecked or vacuous."""
    vacuous = {name for name, prop in result.properties.items() if prop.status == "vacuous"}
    exercised = {name for name, prop in result.properties.items() if prop.status == "exercised"}
    prominent = vacuous if query.properties or exercised <= {"Deadlock", "goal", "stall"} else set()
    # A bound that the query sets can make others prominent too.
    trial.expect(f"{kind}: vacuous", subject, set(result.vacuous), prominent | vacuous & set(result.vacuous))
    text = " ".join(map(str, result.caveats))
    words = set(text.replace(",", " ").replace(";", " ").split())
    unnamed = [
        name
        for name, prop in result.properties.items()
        if prop.status in ("unchecked", "vacuous") and prop.kind != "goal" and name not in words
    ]
    trial.expect(f"{kind}: properties that no caveat names", f"{subject}: {text}", unnamed, [])
