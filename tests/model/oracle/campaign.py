"""Counts the outcomes of one seed's walks. As a program, it does so for a mutant, in the package on ``PYTHONPATH``."""

import json
import os
import subprocess
import sys
import tomllib
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.model.oracle.runs import SUBJECTS, compare_walks

ALL_SUBJECTS = (*SUBJECTS, "mutant")
ROOT = Path(__file__).parents[3]


def read_mutants():
    """Return the edits of each stored mutant, with paths below ``model/zookeeper``."""
    edits = {}
    for path in sorted(ROOT.glob("tests/model/zookeeper/*_mutants.toml")):
        folder = "protocol/" if path.name == "source_mutants.toml" else ""
        for name, mutant in tomllib.loads(path.read_text(encoding="utf-8")).items():
            edits[name] = [(folder + file, old, new) for file, old, new in mutant["edits"]]
    return edits


def tally_walks(subject, seed, *, is_correct=False):
    """Return counts and the descriptions of failures. In a correct protocol, any violation is a failure."""
    drawn, comparisons = compare_walks(subject, seed)
    counts, failures = Counter(), []
    for each in comparisons:
        false = each.list_false_sentences()
        counts.update(f"false {name}" for name in false)
        counts.update(walks=1, states=each.recorder.step, epochs=len(each.recorder.history.establishments))
        counts.update(
            {"with a false sentence": int(bool(false)), "ended by an exception": int(each.has_raised)}
        )
        failures += [
            f"{name} holds in {drawn} despite {found}" for name, found in each.find_refuted().items()
        ]
        if is_correct and (each.failed_at or each.has_raised):
            failures.append(f"{drawn} fails with {list(each.failed_at) or 'an exception'}")
    return counts, failures


def tally_mutant(name, seed):
    from tests.model.zookeeper.test_source_mutants import copy_with_edits  # noqa: PLC0415 - slow in each subprocess

    with TemporaryDirectory() as folder:
        copy_with_edits(Path(folder), read_mutants()[name])
        command = [sys.executable, "-m", __name__, str(seed)]
        output = subprocess.check_output(command, cwd=ROOT, env=os.environ | {"PYTHONPATH": folder})
    counts, failures = json.loads(output)
    return Counter(counts), [f"{name}: {failure}" for failure in failures]


def tally_seed(subject, seed):
    if subject == "mutant":
        names = list(read_mutants())
        return tally_mutant(names[seed % len(names)], seed)
    return tally_walks(subject, seed, is_correct=subject == "fixed")


if __name__ == "__main__":
    print(json.dumps(tally_walks("fixed", int(sys.argv[1]))))  # noqa: T201
