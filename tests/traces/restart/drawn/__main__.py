"""Checks the recovery plans of drawn ensembles: python -m tests.traces.restart.drawn --minutes 20"""

import argparse
import os
import sys
from collections import defaultdict
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.traces.restart.drawn.trial import Trial


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--minutes", type=float, default=0, help="of CPU time; by default, one seed runs")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the disks and plans in FOLDER/SEED")
    args = parser.parse_args()
    seeds, failed = defaultdict(list), 0
    for seed in count(args.first_seed):
        with TemporaryDirectory() as scratch:
            if (folder := Path(args.keep or scratch, str(seed)).resolve()).exists():
                parser.error(f"{folder} exists; remove it, or choose another folder")
            trial = Trial(seed, folder)
            try:
                trial.run()
            except Exception as error:  # noqa: BLE001 - one crash must not end a long run
                trial.faults.append(f"crash: {error!r:.200}")
        for kind in {*trial.answers, *(f"FAULT {fault.partition(':')[0]}" for fault in trial.faults)}:
            seeds[kind].append(seed)
        failed += bool(trial.faults)
        if trial.faults or not args.minutes:
            print(f"seed {seed}: {'; '.join(trial.events)}", *trial.faults, sep="\n    ", flush=True)  # noqa: T201
        if sum(os.times()[:4]) >= 60 * args.minutes:
            break
    for kind, each in sorted(seeds.items()):
        print(f"{len(each):6} {kind}; first seeds {each[:5]}")  # noqa: T201
    print(f"{failed} of {seed - args.first_seed + 1} seeds failed")  # noqa: T201
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
