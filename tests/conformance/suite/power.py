"""Estimates which errors of the model a suite exposes, with the unchanged model in place of the servers.

An error is exposed if it disables a step of a trace, raises an exception, or changes a value that the replay compares.

An *inversion* changes the model so that one `if` never has one of its confirmed outcomes. Some inversions change no
behavior. The estimate is an upper bound: real 3.9.6 servers agreed with an inversion that ends an election's
`finalizeWait` early, because the harness ends that wait when the model does.

The traces of 3.9.6 expose neither ZOOKEEPER-1277, which needs an exhausted zxid counter, nor ZOOKEEPER-1653, which does
not change the model of 3.9.6 because ZOOKEEPER-2354 has the same switch.

The traces were written with these scores in view. Real 3.9.6 servers rejected three of three bugs and three of four
inversions at the estimated step.
"""

import argparse
from dataclasses import replace

from tests.conformance.suite.branches import intercept, trace_branches
from tests.conformance.suite.observation import observe
from tests.conformance.suite.stored import SUITES, list_traces, load_run
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.conformance.apache.random_runs import ModelRun
from zabcheck.model.zookeeper.catalog.bugs import BUGS
from zabcheck.model.zookeeper.catalog.releases import list_release_bugs


def take_similar_step(evaluator, state, step):
    """Return a step of a changed model and its successor, or None. That model may have other choices."""
    successors = dict(evaluator.successors(state, step.instance))
    choices = step.choices if step.choices in successors else next(iter(successors), None)
    return None if choices is None else (PathStep(step.instance, choices), successors[choices])


def follow(run, evaluator, is_affected=lambda index: True):
    """Take the steps of a run on a changed model. Return that model's run up to the first difference, if there is one.

    A step that is not ``is_affected`` is copied from ``run`` while the states are equal.
    """
    path, states = [], [evaluator.initial[0]]
    for index, step in enumerate(run.path):
        expected = run.states[index + 1]
        is_copied = not is_affected(index) and states[-1] == run.states[index]
        try:
            taken = (step, expected) if is_copied else take_similar_step(evaluator, states[-1], step)
        except Exception:  # noqa: BLE001 - a changed handler can fail in any way
            taken = None
        if taken:
            path.append(taken[0])
            states.append(taken[1])
        if not taken or (
            taken[1] != expected and observe(evaluator, taken[1]) != observe(run.evaluator, expected)
        ):
            return ModelRun(evaluator, tuple(path), tuple(states))
    return None


def follow_inverted(run, branch, taken=None):
    """Call `follow` for a model that never takes ``branch``. ``taken`` is the result of `trace_branches`."""
    taken = taken or trace_branches(run)
    with intercept(branch.__eq__):
        return follow(run, run.evaluator, lambda index: branch in taken[index])


def follow_with_switches(run, switches):
    """Call `follow` for a model with other values of these switches."""
    model, scope = run.evaluator.model, replace(run.evaluator.scope, changed=tuple(switches.items()))
    return follow(run, Evaluator(model, scope, build_selection(model, scope, ("P1s",))))


def expose_inversions(runs):
    """Return, for each branch of an ``if`` that the runs take, the first run that exposes its inversion, or None."""
    exposed_by = {}
    for name, run in runs.items():
        taken = trace_branches(run)
        for branch in frozenset().union(*taken):
            if ": if " in branch and not exposed_by.get(branch):
                exposed_by[branch] = follow_inverted(run, branch, taken) and name
    return dict(sorted(exposed_by.items()))


def expose_bugs(runs, release):
    """Return, for each modeled bug that a release lacks, the first run that exposes it, or None."""
    return {
        bug.name: next((name for name, run in runs.items() if follow_with_switches(run, bug.switches)), None)
        for bug in BUGS
        if bug not in list_release_bugs(release)
    }


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.conformance.suite.power", description=__doc__)
    parser.add_argument("release", choices=[release for releases in SUITES for release in releases])
    release = parser.parse_args().release
    runs = {name: load_run(file, release) for name, file in list_traces(release).items()}
    for kind, exposed_by in (("inversions", expose_inversions(runs)), ("bugs", expose_bugs(runs, release))):
        lines = [f"not exposed: {error}" for error, name in exposed_by.items() if not name]
        print(*lines, f"{len(exposed_by) - len(lines)} of {len(exposed_by)} {kind} exposed", sep="\n")  # noqa: T201


if __name__ == "__main__":
    main()
