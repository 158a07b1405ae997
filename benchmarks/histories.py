"""Checks the published histories of Porcupine and Knossos, and compares the CPU time with Porcupine's.

    python benchmarks/histories.py [--porcupine FOLDER [--porcupine-tests FILE]] [--knossos FOLDER]

The folders are clones of github.com/anishathalye/porcupine and github.com/jepsen-io/knossos. `--porcupine-tests` is
Porcupine's compiled test program, which checks the same histories.

The score in docs/accuracy.md is that of the 102 histories of etcd in Porcupine 97cd067, and the 120 of `cas-register`
in Knossos 21d60ab.

The inconclusive histories have no successful operation, and Knossos calls them valid.

`make bench` omits this script, which needs the clones.
"""

from __future__ import annotations

import argparse
import re
import shlex
from collections import Counter
from contextlib import chdir
from pathlib import Path
from statistics import median

from _timing import time_check, time_command

ROUNDS = 5


def check_all(expected: dict[Path, bool]) -> tuple[Counter[str], float]:
    """Validate the histories in one process. Return the counts of right, wrong and undecided ones, and the time."""
    timed = time_check(f"--each {shlex.join(map(str, expected))}", verb="validate")
    verdicts = (recording["verdict"] for recording in timed.result["recordings"])
    return Counter(
        verdict if verdict == "inconclusive" else "right" if (verdict == "conforms") == is_valid else "wrong"
        for verdict, is_valid in zip(verdicts, expected.values(), strict=True)
    ), timed.cpu_seconds


def compare_with_porcupine(folder: Path, tests: Path | None) -> None:
    cases = re.findall(
        r"checkJepsen\(t, (\d+), (\w+)\)", (folder / "porcupine_test.go").read_text(encoding="utf-8")
    )
    expected = {
        folder / f"test_data/jepsen/etcd_{int(number):03}.log": word == "true" for number, word in cases
    }
    ours, theirs = [], []
    for _ in range(ROUNDS):
        score, seconds = check_all(expected)
        ours.append(seconds)
        if tests:
            command = [str(tests.resolve()), "-test.run", "TestEtcdJepsen"]
            with chdir(folder):
                theirs.append(time_command(command))
    print(f"Porcupine's histories: {dict(score)}, {median(ours):.1f} CPU s")
    if theirs:
        ratio = median(one / other for one, other in zip(ours, theirs, strict=True))
        print(f"Porcupine: {median(theirs):.1f} CPU s; zabcheck takes {ratio:.2f} times as long")


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    for name in ("--porcupine", "--porcupine-tests", "--knossos"):
        parser.add_argument(name, type=Path)
    args = parser.parse_args()
    if args.porcupine:
        compare_with_porcupine(args.porcupine, args.porcupine_tests)
    if args.knossos:
        paths = sorted(args.knossos.glob("data/cas-register/*/*.edn"))
        score, seconds = check_all({path: path.parent.name == "good" for path in paths})
        print(f"Knossos's histories: {dict(score)}, {seconds:.1f} CPU s")
    if not (args.porcupine or args.knossos):
        print("histories: skipped, because neither --porcupine nor --knossos is given")


if __name__ == "__main__":
    main()
