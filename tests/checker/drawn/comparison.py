"""Runs all comparisons on the model of one seed."""

import hashlib
import math
import os
import traceback
from contextlib import ExitStack, chdir, contextmanager
from pathlib import Path
from unittest import mock

from tests.checker.drawn.command_line import compare_command, set_cross_check
from tests.checker.drawn.gate import compare_gate, run_checks_in_process
from tests.checker.drawn.pytest_run import PytestRun
from tests.checker.drawn.replays import compare_replayed_traces, compare_stored_violation
from tests.checker.drawn.searches import compare_engines, compare_searches
from tests.checker.drawn.step_logs import compare_step_log
from tests.checker.drawn.stepping import compare_stepping
from tests.checker.drawn.trial import Disagreement, Trial
from tests.checker.drawn.walks import FEW_WALKS, compare_walks, format_walk_flags


def run_trial(seed, folder, *, warms_caches=False, starts_processes=False, engines_only=False):
    """Return the finished `Trial` of ``seed``, whose files are in the empty ``folder``."""
    trial = Trial(seed, folder, warms_caches=warms_caches)
    with ExitStack() as stack:
        stack.enter_context(chdir(folder))
        stack.enter_context(mock.patch.dict(os.environ, XDG_CACHE_HOME=str(Path.cwd() / "cache")))
        stack.enter_context(set_cross_check(is_on=False))
        if warms_caches:
            stack.enter_context(_cache_drawn_models())
        if not starts_processes:
            stack.enter_context(run_checks_in_process())
        with _report_crash(trial):
            trial.observed.update(_list_features(trial.full_answer))
            trial.observed.update(_list_near_misses(trial.answer))
            trial.observed[" ".join(["drawn query:", trial.answer.verdict, *trial.answer.doubts[:1]])] += 1
            (compare_engines if engines_only else _compare_everything)(trial)
    return trial


def _compare_everything(trial):
    query, tests = trial.case.query, PytestRun(trial)
    searched, full_result = compare_searches(trial)
    walked = compare_walks(trial)
    trial.observed.update(f"oracle: property {verdict}" for verdict in trial.full_answer.verdicts.values())
    trial.observed.update(f"search: {prop.status}" for prop in searched.properties.values())
    trial.observed.update(f"caveat: {caveat.label}" for caveat in (*searched.caveats, *walked.caveats))
    passes = searched.verdict == "holds"
    tests.add_assertion(
        "fixture", query, "holds()", passes=passes, caveats=searched.caveats if passes else None
    )
    traces = [trace for trace in (full_result.counterexample, *full_result.other_violations) if trace]
    walk_command = trial.format_command("simulate", query, *format_walk_flags(trial, FEW_WALKS))
    for compare, *arguments in (
        (compare_command, trial.format_command("check", query), searched),
        (compare_command, walk_command, walked),
        (compare_gate, searched),
        (compare_gate, walked),
        (compare_stepping, tests, traces),
        (compare_replayed_traces, traces),
        (compare_stored_violation, tests),
        (compare_step_log,),
    ):
        with _report_crash(trial):
            compare(trial, *arguments)
    tests.compare()


def _list_features(answer):
    """Return the features of a model that only few of the drawn ones have."""
    steps = [(source, edge) for source, edges in enumerate(answer.graph.edges) for edge in edges]
    features = {
        "model: a fault has an effect": any(e.transition.fault and e.target != source for source, e in steps),
        "model: a fault decides a leads_to": any(
            map(answer.depends_on_later_faults, answer.list_names("leads_to"))
        ),
        "model: an assertion fails before a bound": answer.graph.failed_at_bound,
        "model: a guard discards every failure": answer.list_discarded_failures(),
    }
    return [name for name, is_present in features.items() if is_present]


def _list_near_misses(answer):
    """Return the cases near the edge of the pass rule that the drawn query has, each with its verdict."""
    graph, holding = answer.graph, answer.list_with_verdict("holds")
    has_cut_run = any(not graph.edges[number] for number in graph.bounded | graph.cut)
    cases = {
        "declared ends": "Deadlock" in answer.properties and answer.ends,
        "only ends at a bound": "Deadlock" not in answer.properties and has_cut_run and not answer.ends,
        "undeclared ends, and ends at a bound": "UNDECLARED_END" in answer.doubts and has_cut_run,
        "an unset flag, and all transitions fire": "flag" in holding and not graph.unfired,
        "an unset flag, and an unfired transition": "flag" in holding and graph.unfired,
        "only goals": answer.verdicts and answer.list_names("goal") == list(answer.verdicts),
        "no property": not answer.properties,
        "a vacuous property": any(map(answer.is_vacuous, holding)),
    }
    return [f"pass rule: {name}: {answer.verdict}" for name, is_present in cases.items() if is_present]


@contextmanager
def _report_crash(trial):
    try:
        yield
    except Exception:  # noqa: BLE001 - one crash must not hide the other comparisons
        trial.disagreements.append(Disagreement("crash", traceback.format_exc(-4), "an exception", "none"))


@contextmanager
def _cache_drawn_models():
    """Cache the tables of drawn models as those of built-in ones. A drawn model depends on nothing but its file."""

    def hash_code(model, scope):
        source = Path(next(iter(model.transitions.values())).function.__code__.co_filename).read_text()
        return hashlib.sha256(f"{source}{scope}".encode()).hexdigest()

    with (
        mock.patch("zabcheck.checker.native_engine.persistence.tables.hash_shipped_code", hash_code),
        mock.patch(
            "zabcheck.IMPORTED_AT_NS", math.inf
        ),  # otherwise, an edit during a long run disables the cache
    ):
        yield
