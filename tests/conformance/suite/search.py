"""Repeats the searches of reasons.toml for the branches that have no witness, or that a release excludes.

If a search finds a run that takes one of them, it prints the steps for a new script.
"""

import argparse
import sys
import traceback

from tests.conformance.suite.branches import intercept
from tests.conformance.suite.reasons import REASONS, list_excluded, list_without_witness
from tests.conformance.suite.stored import SUITES
from zabcheck.api import check
from zabcheck.checker.exploration.problem import Limits, Options
from zabcheck.model.zookeeper.assertions import no_exit


def _is_testing_premise():
    """Return whether the handlers run on the artificial servers of `premises`."""
    return any(frame.f_code.co_name == "explain_failure" for frame, _ in traceback.walk_stack(None))


def search(branches, scope, states):
    """Check a scope in which each of these branches fails the assertion NoExit, with its name as the message."""

    def fail(branch):
        if branch in branches and not _is_testing_premise():
            no_exit.check(False, branch)

    options = Options(properties=(no_exit.name,), limits=Limits(states=states), workers=1, cache=False)
    with intercept(fail):
        return check("zookeeper", {"storage": "fine"} | scope, options)


def main():
    names = [releases[-1] for releases in SUITES]
    parser = argparse.ArgumentParser(prog="python -m tests.conformance.suite.search", description=__doc__)
    parser.add_argument("--suite", nargs="+", choices=names, default=names, help="default: all")
    witnesses = 0
    for release in parser.parse_args().suite:
        branches = {*list_without_witness(release), *list_excluded(release)}
        for scope in REASONS["search"]["scopes"]:
            result = search(branches, scope | {"release": release}, REASONS["search"]["states"])
            outcome = f"no witness in {result.distinct_states:,} states"
            if trace := result.trace:
                witnesses += 1
                steps = (f"{step.transition}({', '.join(step.arguments.values())})" for step in trace.steps)
                outcome = f"{trace.clause}\n{'; '.join(steps)}"
            print(f"{release} {scope}: {outcome}", flush=True)  # noqa: T201
    return f"error: searches that found a witness: {witnesses}" if witnesses else 0


if __name__ == "__main__":
    sys.exit(main())
