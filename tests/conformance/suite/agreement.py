"""The record of the replays that agreed with Apache ZooKeeper, in agreed.csv.

A row has a digest of the steps and the compared values, so it expires if the model or the trace changes either.
"""

import csv
import json
from hashlib import sha256
from pathlib import Path

from tests.conformance.suite.observation import observe
from zabcheck.model.zookeeper.catalog.versions import version_key

FILE = Path(__file__).with_name("agreed.csv")


def compute_digest(run):
    steps = [(str(step.instance), step.choices) for step in run.path]
    values = [observe(run.evaluator, state) for state in run.states]
    return sha256(json.dumps([steps, values]).encode()).hexdigest()[:12]


def load_digests():
    """Return the digest of each run that agreed, by release and trace."""
    with FILE.open(encoding="utf-8", newline="") as file:
        return {(row["release"], row["trace"]): row["digest"] for row in csv.DictReader(file)}


def store_digests(digests):
    with FILE.open("w", encoding="utf-8", newline="") as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow(("release", "trace", "digest"))
        rows = ((*key, digest) for key, digest in digests.items())
        writer.writerows(sorted(rows, key=lambda row: (version_key(row[0]), row)))
