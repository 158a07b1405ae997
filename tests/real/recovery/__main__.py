"""Scores the predictions: ``python -m tests.real.recovery FOLDER FIRST_SEED COUNT``.

The seeds alternate between the builds of `tests.real.jars`. FOLDER keeps the undamaged directories for later runs,
and each damaged directory whose prediction is wrong.
"""

from __future__ import annotations

import argparse
import shutil
import sys
from pathlib import Path

from tests.real.jars import find_builds
from tests.real.recovery.directories import write_damaged, write_originals
from tests.real.recovery.oracle import Start, load_in_one_jvm, start_server
from zabcheck import validate
from zabcheck.implementation.local.apache import build_classpath


def predict(data_dir, release):
    (recovery,) = validate(data_dir, release=release).recoveries
    if not recovery.starts:
        return Start(error=recovery.reason)
    return Start(recovery.zxid, int(recovery.snapshot.split(".")[1], 16) if recovery.snapshot else 0)


def compare(folder, seeds, release, jars, *, in_one_jvm=False):
    """Yield the seed, the faults, the prediction and the real start of each damaged directory."""
    originals = sorted((folder / release).glob("[0-9]")) or write_originals(folder / release, jars, seeds[0])
    copies = [folder / f"copy-{seed}" for seed in seeds]
    for seed, copy in zip(seeds, copies, strict=True):
        shutil.rmtree(copy, ignore_errors=True)
        write_damaged(originals, seed, copy)
    starts = load_in_one_jvm(copies, jars) if in_one_jvm else (start_server(copy, jars) for copy in copies)
    for seed, copy, start in zip(seeds, copies, starts, strict=True):
        shutil.rmtree(copy)
        faults = write_damaged(originals, seed, copy)
        if (prediction := predict(copy, release)) == start:
            shutil.rmtree(copy)
        yield seed, faults, prediction, start


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("first_seed", type=int)
    parser.add_argument("count", type=int)
    parser.add_argument(
        "--one-jvm", action="store_true", help="call the loading code instead of starting servers"
    )
    options = parser.parse_args()
    releases, wrong = find_builds(), 0
    for index, (release, jars) in enumerate(list(releases.items())[: options.count]):
        seeds = range(options.first_seed + index, options.first_seed + options.count, len(releases))
        results = compare(
            options.folder.resolve(), seeds, release, build_classpath(jars), in_one_jvm=options.one_jvm
        )
        for seed, faults, prediction, start in results:
            wrong += prediction != start
            verdict = "right" if prediction == start else f"WRONG, predicted {prediction}"
            print(f"{seed} {release} {'; '.join(faults)}: {start}: {verdict}", flush=True)
    print(f"{options.count - wrong} of {options.count} predictions are right")
    return int(wrong > 0 or not releases)


if __name__ == "__main__":
    sys.exit(main())
