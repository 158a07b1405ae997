"""Compares the checker and its front ends with an oracle: python -m tests.checker.drawn --first-seed 0 --models 300"""

# ruff: noqa: T201 - a script prints its result

import argparse
import gc
import os
import shutil
import sys
import tempfile
from collections import Counter, defaultdict
from pathlib import Path

from tests.checker.drawn.comparison import run_trial


def main(arguments=None):
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first-seed", type=int, default=0, metavar="N")
    parser.add_argument("--models", type=int, default=1, metavar="N", help="each seed gives one model")
    parser.add_argument("--warm-caches", action="store_true", help="repeat the searches with cached tables")
    parser.add_argument("--engines-only", action="store_true", help="run only the plain searches")
    args = parser.parse_args(arguments)
    root = Path(tempfile.mkdtemp(prefix="zabcheck-drawn-"))
    compared, observed, seeds_by_kind, failed = Counter(), Counter(), defaultdict(list), 0
    for seed in range(args.first_seed, args.first_seed + args.models):
        (folder := root / str(seed)).mkdir()
        trial = run_trial(seed, folder, warms_caches=args.warm_caches, engines_only=args.engines_only)
        compared += trial.compared
        observed += trial.observed
        for disagreement in trial.disagreements:
            seeds_by_kind[disagreement.kind].append(seed)
        if trial.disagreements:
            failed += 1
            print(f"seed {seed}, in {folder}:", *trial.disagreements, sep="\n    ", flush=True)
        else:
            shutil.rmtree(folder)
    if not failed:
        root.rmdir()
    print("Observed:", *(f"{count:7} {kind}" for kind, count in sorted(observed.items())), sep="\n")
    print("Compared:")
    for kind in sorted({*compared, *seeds_by_kind}):
        seeds = seeds_by_kind[kind]
        print(
            f"{compared[kind]:7} {kind}" + f"; {len(seeds)} DISAGREE, first seeds {seeds[:5]}" * bool(seeds)
        )
    disagreements, seconds = sum(map(len, seeds_by_kind.values())), sum(os.times()[:4])
    print(
        f"{disagreements} of {compared.total():,} comparisons disagree, on {failed} of {args.models} models"
    )
    print(f"{seconds:.0f} CPU seconds")
    return int(failed > 0)


if __name__ == "__main__":
    gc.set_threshold(50_000)  # as in conftest.py
    sys.exit(main())
