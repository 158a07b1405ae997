"""Compares the models' properties with their sentences on random walks. The exit code is 1 if one is refuted.

python -m tests.model.oracle --first-seed N [--minutes 10] [--seeds N] [--subject NAME]

The subject `mutant` takes walks of `fixed` in a copy of the package that has a stored mutant of the protocol's code.

The oracle lists the proposals, commits, established epochs and deliveries of a walk, which it reads from the servers
and packets. `sentences` states both guarantees and the Zab paper's ordering properties on that list. If a statement is
false, the model's property must have failed by that step. The walks cover `fixed`, the releases, the variants, the
stored mutants and `zab`.

The oracle does not check liveness, or what a server keeps on disk.

The score in docs/accuracy.md is that of 202 seeds from 14930000.
"""

import argparse
import itertools
import os
from collections import Counter

from tests.model.oracle.campaign import ALL_SUBJECTS, tally_seed
from zabcheck.checker.garbage_collection import collect_garbage_rarely


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--first-seed", type=int, required=True)
    parser.add_argument("--minutes", type=float, default=10, help="CPU time")
    parser.add_argument("--seeds", type=int)
    parser.add_argument("--subject", choices=ALL_SUBJECTS, action="append")
    args = parser.parse_args()
    totals = {subject: Counter() for subject in args.subject or ALL_SUBJECTS}
    for seed in itertools.islice(itertools.count(args.first_seed), args.seeds):
        for subject, total in totals.items():
            counts, failures = tally_seed(subject, seed)
            total.update(counts, seeds=1, failures=len(failures))
            for failure in failures:
                print(f"--subject {subject} --first-seed {seed} --seeds 1: {failure}", flush=True)  # noqa: T201
        if sum(os.times()[:4]) > 60 * args.minutes:
            break
    for subject, total in totals.items():
        print(f"{subject}:", ", ".join(f"{count:,} {name}" for name, count in total.most_common()))  # noqa: T201
    return 1 if any(total["failures"] for total in totals.values()) else 0


with collect_garbage_rarely():
    raise SystemExit(main())
