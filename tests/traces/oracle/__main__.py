"""Scores `zabcheck validate` on replayed runs of the model, and exits with 1 if it disagrees with the model on any.

The runs are replayed on reference servers. If a run violates a guarantee, `validate` must report the violation. Even
with part of the evidence removed, it must not say that the guarantee holds. For a correct run, `validate` must report
no problem, and must confirm `CommittedSurvives` if a committed transaction reaches a later epoch.

The score in docs/accuracy.md is that of `--first-seed 109001000 --violating 10 --correct 36`.

In that run, `validate` never contradicted the model about a guarantee. In all ten runs of the bug
`snapshot-during-shutdown`, it reported `diverged`, but gave no verdict on the violated guarantee. Two runs of the bug
`trunc-after-snap` could not be replayed to their end.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.traces.oracle.agreement import list_disagreements
from tests.traces.oracle.runs import CORRECT_SCOPES, FAULTS, make_correct_run, make_violating_run


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.traces.oracle", description=__doc__)
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--violating", type=int, default=16, help="runs per bug or mutant")
    parser.add_argument("--correct", type=int, default=60, help="runs per scope")
    options = parser.parse_args()
    first = options.first_seed
    cases = [(fault, seed) for fault in FAULTS for seed in range(first, first + options.violating)]
    cases += [(name, seed) for name in CORRECT_SCOPES for seed in range(first, first + options.correct)]
    counts, seen = Counter(), set()
    for source, seed in cases:
        guarantee = getattr(source, "guarantee", None)
        run = (make_violating_run if guarantee else make_correct_run)(source, seed)
        if (key := (source, run.path)) in seen:
            continue
        seen.add(key)
        with TemporaryDirectory() as folder:
            found = list_disagreements(run, Path(folder), guarantee)
        counts["violating runs" if guarantee else "correct runs"] += 1
        counts["correct runs that carry a commit across epochs"] += not guarantee and run.carries_commit
        counts["runs with a disagreement"] += bool(found)
        if found:
            print(f"{source}, seed {seed}: {found[0]}", flush=True)  # noqa: T201
    print(*(f"{count} {name}" for name, count in counts.items()), sep="\n")  # noqa: T201
    return int(counts["runs with a disagreement"] > 0)


if __name__ == "__main__":
    sys.exit(main())
