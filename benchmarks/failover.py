"""Finds the smallest bounds of `failover` that catch each mutant, in about ten minutes.

python benchmarks/failover.py [MUTANT ...]   # by default, all

`make bench` omits this script, which is about accuracy.
"""

from __future__ import annotations

import argparse

from _timing import time_check

# By the variants of a mutant: the guarantees that it may violate.
MUTANTS = {
    "vote-by-sid": "CommittedSurvives",
    "acknowledged-before-logged": "CommittedSurvives",
    "no-trunc": "UncommittedDiscarded",
    "vote-order=zxid-sid": "CommittedSurvives UncommittedDiscarded",
    "vote-order=zxid-sid checks-recency=no": "CommittedSurvives UncommittedDiscarded",
}
BOUNDS = (
    "--crashes 0 --transactions 1 --rounds 2",
    "--crashes 1 --transactions 0 --rounds 2",
    "--crashes 1 --transactions 1 --rounds 1",
    "--crashes 1 --transactions 1 --rounds 2",
    "--crashes 1 --transactions 2 --rounds 2",
    # More crashes are affordable only with the election and discovery as one step.
    "--crashes 2 --transactions 1 --epochs 5 --election coarse --discovery coarse",
    "--crashes 2 --transactions 2 --epochs 5 --election coarse --discovery coarse",
    "--crashes 3 --transactions 1 --epochs 5 --election coarse --discovery coarse",
    "--crashes 3 --transactions 2 --epochs 5 --election coarse --discovery coarse",
)
"""Tried in this order. The first three each lower one bound of the default, which is the fourth."""


def main() -> None:
    """Print, for each mutant, the first bounds in which it violates a guarantee."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("mutants", nargs="*", choices=MUTANTS)
    mutants = parser.parse_args().mutants or MUTANTS
    print("| Guarantee | Mutant | Smallest bounds that catch it | Steps |\n|---|---|---|---:|")
    for variants in mutants:
        selection = [f"--property {name}" for name in MUTANTS[variants].split()]
        selection += [f"--variant {name}" for name in variants.split()]
        mutant = " with ".join(f"`{name}`" for name in variants.split())
        for bounds in BOUNDS:
            if trace := time_check(f"failover {' '.join(selection)} {bounds}").result["counterexample"]:
                print(f"| {trace['property']} | {mutant} | `{bounds}` | {len(trace['steps'])} |", flush=True)
                break
        else:
            print(f"| both | {mutant} | none, up to `{BOUNDS[4]}` and `{BOUNDS[-1]}` | |", flush=True)


if __name__ == "__main__":
    main()
