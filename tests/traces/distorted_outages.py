"""Applies pauses, clock steps and deleted spans to the logs of outages, and lists those that become healthy.

Each trial is repeated with probes that were saved while the servers still served.

Usage: python -m tests.traces.distorted_outages [--seed N] [--trials N] FOLDER...
"""

# ruff: noqa: T201 - a script prints its result

from __future__ import annotations

import argparse
import re
import shutil
import tempfile
from collections import Counter
from datetime import datetime, timedelta
from pathlib import Path
from random import Random

from tests.traces.degradations import read_entries
from tests.traces.lossy_logs import TIMESTAMP_BYTES
from tests.traces.readers.test_four_letter_words import format_srvr
from zabcheck import validate
from zabcheck.traces.results.status import Status

ELECTION_LINE = re.compile(
    rb"- LOOKING|New election|Notification time out|my state:LOOKING|Cannot open channel"
)
ROLE_LINE = re.compile(
    rb"- (?:FOLLOWING|LEADING|OBSERVING)|UPTODATE|- broadcast|Have quorum|my state:(?!LOOKING)"
)
SERVICE_LINE = re.compile(rb"UPTODATE message|Have quorum of supporters")
STEP_SECONDS = (3, 12, 25, 75, 600, 3600, 86_400)


def read_time(entry):
    return datetime.fromisoformat(entry[:TIMESTAMP_BYTES].decode())


def shift(entry, seconds):
    time = read_time(entry) + timedelta(seconds=seconds)
    return f"{time:%F %T},{time.microsecond // 1000:03}".encode() + entry[TIMESTAMP_BYTES:]


def ends_in_election(entries):
    last = next(
        (entry for entry in reversed(entries) if ELECTION_LINE.search(entry) or ROLE_LINE.search(entry)), b""
    )
    return ELECTION_LINE.search(last) is not None


def pick_index(entries, random):
    """Return any index, with half of the choices among the last entries, which decide the status."""
    return random.randrange(random.choice([0, max(len(entries) - 12, 0)]), len(entries))


# Each change takes the entries of all logs by path, and returns a description and the logs that it changes.


def step_clock(logs, random, sign):
    """Shift the later lines of one log or of all. In a log, a pause looks like a step forward."""
    path = random.choice(list(logs))
    index, seconds = pick_index(logs[path], random), sign * random.choice(STEP_SECONDS)
    changed = {path: logs[path][:index] + [shift(entry, seconds) for entry in logs[path][index:]]}
    if random.random() < 0.5:
        time = read_time(logs[path][index])
        for other in logs.keys() - {path}:
            changed[other] = [
                shift(entry, seconds) if read_time(entry) >= time else entry for entry in logs[other]
            ]
    return f"{seconds:+} s from entry {index} of {path.parent.name}, in {len(changed)} logs", changed


def pause(logs, random):
    return step_clock(logs, random, 1)


def set_clock_back(logs, random):
    return step_clock(logs, random, -1)


def delete_span(logs, random):
    """Delete a span from one log or from all. Without its last entries, a log would just be an earlier one."""
    path = random.choice(list(logs))
    entries = logs[path]
    end = pick_index(entries, random)
    start = random.randint(0, end)
    changed = {path: entries[:start] + entries[end:]}
    if random.random() < 0.5:
        first, last = read_time(entries[start]), read_time(entries[end])
        for other in logs.keys() - {path}:
            changed[other] = [e for e in logs[other][:-1] if not first <= read_time(e) < last] + logs[other][
                -1:
            ]
    return f"entries {start} to {end} of {path.parent.name}, in {len(changed)} logs", changed


CHANGES = (pause, set_clock_back, delete_span)


def add_earlier_probes(logs, is_dated):
    """Save a probe beside each log that shows service, dated at the last start of it, and return the files."""
    files = []
    for path, entries in logs.items():
        entry = next(filter(SERVICE_LINE.search, reversed(entries)), None)
        if entry and not (file := path.with_name("srvr.txt")).exists():
            date = f"{read_time(entry):%FT%T}+00:00\n" if is_dated else ""
            file.write_text(date + format_srvr("leader" if b"Have quorum" in entry else "follower", 1 << 32))
            files.append(file)
    return files


def distort(folder, seed, trials):
    """Yield a description and the status of each trial in which an unavailable server's log ends in an election."""
    logs = {
        path: entries
        for path in sorted(folder.rglob("zookeeper.[lo][ou][gt]"))
        if (entries := read_entries(path))
    }
    if not logs:
        return
    incident = validate(folder).incident
    out = [
        path
        for path in logs
        if incident.is_outage or int(re.findall(r"\d+", str(path.relative_to(folder)))[-1]) in incident.out
    ]
    for change in CHANGES:
        for trial in range(seed, seed + trials):
            description, changed = change(logs, Random(f"{folder.name} {change.__name__} {trial}"))
            if not any(ends_in_election((logs | changed)[path]) for path in out):
                continue
            for path, entries in changed.items():
                path.write_bytes(b"".join(entries))
            yield f"{change.__name__} {trial}: {description}", validate(folder).status
            is_dated = trial % 2 == 0
            # A probe reads the same clock as the log, and outlasts the deletion of lines.
            if probes := add_earlier_probes(logs if change is delete_span else logs | changed, is_dated):
                kind = "dated" if is_dated else "undated"
                yield f"{change.__name__} {trial}: {description}, {kind} probes", validate(folder).status
            for path in probes:
                path.unlink()
            for path in changed:
                path.write_bytes(b"".join(logs[path]))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "folders", nargs="+", type=Path, help="recordings; those without an outage are skipped"
    )
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--trials", type=int, default=20, help="of each change, per recording")
    options = parser.parse_args()
    counts = Counter()
    for folder in options.folders:
        outcome = validate(folder)
        if not (outcome.incident and outcome.incident.needs_help):
            continue
        with tempfile.TemporaryDirectory() as scratch:
            copy = shutil.copytree(folder, Path(scratch, folder.name), copy_function=shutil.copyfile)
            for description, status in distort(copy, options.seed, options.trials):
                counts[str(status)] += 1
                if status is Status.HEALTHY:
                    print(f"{folder.name}: {description}", flush=True)
    print(dict(counts))


if __name__ == "__main__":
    main()
