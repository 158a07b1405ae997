"""Lists the cataloged bugs that the random walks find in a release, with the CPU time until each first appears.

python benchmarks/walk_bugs.py [--release 3.9.5] [--seed 0] [--seconds 600]

The walks continue past violations, which are attributed as in `zabcheck check`, but without shrinking. The time
includes this attribution. The exit code is 1 if a violation is unexplained.

On the model of 3.9.5, ten CPU minutes of walks find 18 cataloged bugs, but miss `reconfig-stalls-promotion`.

`make bench` omits this script, which is about accuracy.
"""

from __future__ import annotations

import argparse
import time
from collections import Counter
from typing import TYPE_CHECKING

from _walks import prepare_walks

from zabcheck.checker.dsl.model import ViolationContext
from zabcheck.checker.garbage_collection import collect_garbage_rarely
from zabcheck.checker.walks.walker import Walker
from zabcheck.model.zookeeper.bug_attribution import attribute_violation
from zabcheck.model.zookeeper.catalog.releases import list_release_bugs

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.walks.shrinking import ScopedWalk
    from zabcheck.model.zookeeper.scope import Scope

UNEXPLAINED = "unexplained"


def attribute(failure: ScopedWalk) -> str:
    """Return the name of the bug that explains a failure, or of those that do so together."""
    problem, walk = failure.walker.problem, failure.walk

    def reproduces_in(scope: Scope) -> bool:
        walker = Walker(problem.derive(scope, (walk.violated,)))
        steps = walker.translate(walk.steps, failure.walker)
        return walker.replay(walk.root, steps, searches=True).violated != ""

    def iterate_states(_scope: Scope) -> Iterator[object]:
        state, path = failure.walker.get_path(walk)
        yield problem.evaluator.load_proxy(state)
        for step in path:
            state = problem.evaluator.take_step(state, step) or state
            yield problem.evaluator.load_proxy(state)

    violated = ViolationContext(walk.violated, reproduces_in, iterate_states=iterate_states)
    return " with ".join(bug.name for bug in attribute_violation(problem.scope, violated)) or UNEXPLAINED


def main() -> None:
    """Print each cause when it first appears, and then the counts and the bugs that were not found."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--release", default="3.9.5")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--seconds", type=float, default=600)
    args = parser.parse_args()
    (_, walks), bugs = prepare_walks(args.seed, args.release), list(list_release_bugs(args.release))
    started, number, counts = time.process_time(), 0, Counter[str]()
    while time.process_time() - started < args.seconds:
        number += 1
        if (failure := walks.take_walk(number)).walk.violated:
            counts[cause := attribute(failure)] += 1
            if counts[cause] == 1 or cause == UNEXPLAINED:
                seconds = time.process_time() - started
                print(f"{seconds:5.0f} s  walk {number:<6} {failure.walk.violated}: {cause}", flush=True)
    print(f"{number:,} walks:", ", ".join(f"{count} {cause}" for cause, count in counts.most_common()))
    print("not found alone:", ", ".join(bug.name for bug in bugs if bug.name not in counts))
    raise SystemExit(UNEXPLAINED in counts)


if __name__ == "__main__":
    with collect_garbage_rarely():
        main()
