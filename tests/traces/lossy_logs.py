"""Drops, repeats and reorders the lines of a recording's logs, as shippers do, and counts the resulting statuses.

Usage: python -m tests.traces.lossy_logs [--seed N] [--trials N] [--change NAME] [--logs-only] FOLDER...

The score in docs/accuracy.md is that of `--logs-only --seed 9900`, on six held-out, healthy recordings of
`tests.real.diagnosis` (seeds 9909000 plus 6, 7, 15, 18, 25 and 33).

Most trials change a single line. The inconclusive ones are among the 120 that delete 1% of the lines, or 20 consecutive
ones.
"""

# ruff: noqa: T201 - a script prints its result

from __future__ import annotations

import argparse
import shutil
import tempfile
from collections import Counter
from itertools import groupby
from pathlib import Path
from random import Random

from msgspec import structs

from tests.traces.degradations import read_entries
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.ingest.log_events import read_rotated_log
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.readers.logs.files import ServerLog
from zabcheck.traces.results.status import Status
from zabcheck.traces.track import Track
from zabcheck.traces.validate import validate_recording

FAILED = (Status.DATA_LOSS, Status.DIVERGED, Status.VIOLATION, Status.OUTAGE)
BATCH_LINES = 20
TIMESTAMP_BYTES = len("2026-01-01 00:00:00,000")


# Each change takes the lines of all logs by path, and returns those of the logs that it changes.


def drop_one_percent(logs, random):
    return {path: [line for line in lines if random.random() >= 0.01] for path, lines in logs.items()}


def repeat_one_percent(logs, random):
    return {
        path: [copy for line in lines for copy in [line] * (1 + (random.random() < 0.01))]
        for path, lines in logs.items()
    }


def drop_batch(logs, random):
    path, lines = random.choice(list(logs.items()))
    start = random.randrange(len(lines))
    return {path: lines[:start] + lines[start + BATCH_LINES :]}


def resend_batch(logs, random):
    """Send a batch again, at once or at any later point."""
    path, lines = random.choice(list(logs.items()))
    end = random.randint(1, len(lines))
    later = random.choice([end, random.randint(end, len(lines))])
    return {path: lines[:later] + lines[max(end - BATCH_LINES, 0) : end] + lines[later:]}


def repeat_every_line(logs, _random):
    return {path: [copy for line in lines for copy in (line, line)] for path, lines in logs.items()}


def reorder_milliseconds(logs, random):
    """Shuffle the entries of each millisecond. A stack trace stays with its line."""
    changed = {}
    for path in logs:
        groups = (list(group) for _, group in groupby(read_entries(path), lambda e: e[:TIMESTAMP_BYTES]))
        changed[path] = [entry for group in groups for entry in random.sample(group, len(group))]
    return changed


RANDOM_CHANGES = {
    change.__name__: change
    for change in (
        drop_one_percent,
        repeat_one_percent,
        drop_batch,
        resend_batch,
        repeat_every_line,
        reorder_milliseconds,
    )
}
COPIES_BY_CHANGE = {"drop_each_line": 0, "repeat_each_line": 2}
CHANGES = (*COPIES_BY_CHANGE, *RANDOM_CHANGES)


def summarize_log(lines):
    """Return the server and the events of a log, without line numbers. Equal summaries give equal statuses."""
    track = Track("log")
    events = read_rotated_log([ServerLog.from_source(source_from_bytes("log", b"".join(lines)))], track)
    return [structs.replace(event, at="") for event in events], track.server


class Sweep:
    """Changes the logs of a recording in place, validates it, and restores them."""

    def __init__(self, folder):
        self.folder = folder
        paths = sorted(folder.glob("*/zookeeper.log"))
        self.logs = {path: path.read_bytes().splitlines(keepends=True) for path in paths}
        self.original = self.validate({})

    def validate(self, changed):
        try:
            for path, lines in changed.items():
                path.write_bytes(b"".join(lines))
            return validate_recording(open_recording([str(self.folder)]))
        finally:
            for path in changed:
                path.write_bytes(b"".join(self.logs[path]))

    def run(self, change, seed=0, trials=None):
        """Yield a description and the outcome of each trial. Without ``trials``, every single line is tried."""
        if change in RANDOM_CHANGES:
            for trial in range(seed, seed + (1 if change == "repeat_every_line" else trials or 10)):
                random = Random(f"{self.folder.name} {change} {trial}")
                yield f"seed {trial}", self.validate(RANDOM_CHANGES[change](self.logs, random))
            return
        places = [(path, index) for path, lines in self.logs.items() for index in range(len(lines))]
        if trials:
            places = Random(f"{self.folder.name} {change} {seed}").sample(places, min(trials, len(places)))
        summaries = {path: summarize_log(lines) for path, lines in self.logs.items()}
        for path, index in places:
            lines = self.logs[path]
            lines = lines[:index] + [lines[index]] * COPIES_BY_CHANGE[change] + lines[index + 1 :]
            # The last line also gives the end of the log.
            is_same = index + 1 < len(self.logs[path]) and summarize_log(lines) == summaries[path]
            yield (
                f"{path.parent.name}:{index + 1}",
                self.original if is_same else self.validate({path: lines}),
            )


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folders", nargs="+", type=Path, help="recordings with files */zookeeper.log")
    parser.add_argument("--change", action="append", choices=CHANGES)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--trials", type=int, default=10, help="of each random change, per recording")
    parser.add_argument("--logs-only", action="store_true", help="omit all but the logs and configuration")
    options = parser.parse_args()
    totals = {change: Counter() for change in options.change or CHANGES}
    for folder in options.folders:
        with tempfile.TemporaryDirectory() as scratch:
            copy = Path(scratch, folder.name)
            # An empty version-2 counts as a wiped disk, so it is copied only with the other data.
            patterns = ("*/zookeeper.log*", "*/zoo.cfg*") if options.logs_only else ("**/*",)
            for path in (path for pattern in patterns for path in folder.glob(pattern)):
                target = copy / path.relative_to(folder)
                (target if path.is_dir() else target.parent).mkdir(parents=True, exist_ok=True)
                if path.is_file():
                    shutil.copyfile(path, target)
            sweep = Sweep(copy)
            print(f"{folder.name}: {sweep.original.status}", flush=True)
            for change, counts in totals.items():
                trials = options.trials if change in RANDOM_CHANGES else None
                for name, outcome in sweep.run(change, options.seed, trials):
                    counts[str(outcome.status)] += 1
                    if outcome.status is not sweep.original.status:
                        first, problems = outcome.first, [problem.kind.name for problem in outcome.problems]
                        print(
                            f"  {change} {name}: {outcome.status}",
                            first.kind.name if first else problems,
                            flush=True,
                        )
    for change, counts in totals.items():
        print(change, dict(counts))


if __name__ == "__main__":
    main()
