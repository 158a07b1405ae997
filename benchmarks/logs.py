"""Compares the CPU time of `zabcheck validate` on large logs with that of `grep -cE`, in alternating runs.

    .venv/bin/python benchmarks/logs.py                             # 50 MB for each of three servers, in every form
    .venv/bin/python benchmarks/logs.py --size 1000 --forms plain --keep DIR

The INFO logs are a recorded failover followed by generated client traffic. The TRACE log repeats a recorded one. The
time of validating the recording without that addition counts as start-up, and is subtracted.
"""

from __future__ import annotations

import argparse
import gzip
import shlex
import statistics
import sys
import tarfile
import tempfile
from datetime import datetime, timedelta
from itertools import chain
from pathlib import Path
from random import Random
from typing import NamedTuple

from _timing import CURRENT_COMMAND, time_check, time_command

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests.traces.client_traffic import generate_traffic
from tests.traces.layouts import entries, relaid

RECORDING = Path(__file__).parents[1] / "tests" / "data" / "recordings" / "trunc-then-snap.tar.gz"
SIDS = (1, 2, 3)
GREP_PATTERN = "Notification|LEADING|FOLLOWING|ERROR"
# One block of traffic is generated, and repeated on the following days.
BLOCK_START, BLOCK_RECORDS = datetime.fromisoformat("2030-01-01"), 10_000


class Form(NamedTuple):
    """One way in which logs are stored."""

    layout: str = "upstream"
    front: str = "nothing"
    release: str = "3.8"
    # The unit that alternates between the servers in one shared file.
    merged_by: str | None = None
    has_config: bool = True
    is_compressed: bool = False
    is_reversed: bool = False


FORMS = {
    "plain": Form(),
    "no-config": Form(has_config=False),
    "compose": Form(front="docker compose", merged_by="record"),
    "kubectl": Form(front="kubectl with both", merged_by="server", has_config=False),
    "concatenated": Form(merged_by="server"),
    "journald": Form(front="journald"),
    "Kafka": Form("Kafka"),
    "ECS": Form("ECS"),
    "json-file": Form(front="json-file"),
    "colors": Form(front="colours"),
    "3.4": Form(release="3.4"),
    "gzip": Form(is_compressed=True),
    "reversed": Form(is_reversed=True),
}


def read_recorded(name: str) -> str:
    with tarfile.open(RECORDING) as tar:
        member = tar.extractfile(f"trunc-then-snap/{name}")
        return member.read().decode(errors="replace") if member else ""


def write_logs(folder: Path, form: Form, size: int) -> None:
    """Write each server's recorded log, followed by about ``size`` bytes of traffic."""
    heads, blocks = {}, {}
    for sid in SIDS:
        (folder / f"s{sid}").mkdir(parents=True, exist_ok=True)
        recorded = entries(read_recorded(f"s{sid}/zookeeper.log"))
        heads[sid] = "".join(f"{line}\n" for line in relaid(recorded, form.layout, form.front, sid))
        blocks[sid] = [
            "".join(f"{line}\n" for line in relaid([entry], form.layout, form.front, sid))
            for entry in generate_traffic(Random(sid), sid, BLOCK_START, BLOCK_RECORDS, form.release)
        ]
    days = round(size / sum(map(len, blocks[1])))
    parts = [(f"s{sid}/zookeeper.log", heads[sid], "".join(blocks[sid])) for sid in SIDS]
    if form.merged_by == "server":
        parts = [("all.log", head, block) for _, head, block in parts]
    elif form.merged_by:
        parts = [("all.log", "".join(heads.values()), "".join(chain(*zip(*blocks.values(), strict=True))))]
    for name, head, block in parts:
        path = folder / (name + ".gz" * form.is_compressed)
        with gzip.open(path, "at", compresslevel=1) if form.is_compressed else path.open("a") as file:
            file.write(head)
            for day in range(days):
                file.write(block.replace(f"{BLOCK_START:%F}", f"{BLOCK_START + timedelta(day):%F}"))
        if form.is_reversed:
            path.write_text("".join(reversed(path.read_text().splitlines(keepends=True))))
    if form.has_config:
        (folder / "zoo.cfg").write_text(read_recorded("s1/zoo.cfg"))


def write_trace_log(folder: Path, size: int) -> None:
    folder.mkdir(parents=True)
    once = read_recorded("s3/zookeeper_trace.log")
    year = once[:5]
    with (folder / "zookeeper.log").open("w") as file:
        for number in range(size // len(once) + 1):
            file.write(once.replace(year, f"{2030 + number}-"))


def measure(folder: Path, small: Path, command: str, turns: int) -> str:
    """Return one row of medians."""
    logs = sorted(folder.rglob("*.log*"))
    grep = ["zgrep" if logs[0].suffix == ".gz" else "grep", "-cE", GREP_PATTERN, *map(str, logs)]
    rows = []
    for _ in range(turns):
        large, start_up = (
            time_check(shlex.quote(str(path)), command, verb="validate") for path in (folder, small)
        )
        seconds, baseline = large.cpu_seconds - start_up.cpu_seconds, time_command(grep)
        rows.append((seconds, baseline, seconds / baseline, large.wall_seconds))
    seconds, baseline, ratio, wall = map(statistics.median, zip(*rows, strict=True))
    return (
        f"{sum(log.stat().st_size for log in logs) / 1e6:6.0f} MB  {seconds:6.2f} s  {grep[0]} {baseline:5.2f} s  "
        f"ratio {ratio:5.1f}  {wall:5.1f} s wall with start-up  {large.result['status']}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--size", type=int, default=50, help="megabytes per server")
    parser.add_argument("--forms", nargs="*", default=[*FORMS, "TRACE"], choices=[*FORMS, "TRACE"])
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--command", default=CURRENT_COMMAND)
    parser.add_argument("--keep", type=Path, metavar="DIR", help="write the inputs here, or reuse them")
    given = parser.parse_args()
    for name in given.forms:
        with tempfile.TemporaryDirectory() as temporary:
            folder, small = (Path(given.keep or temporary, name + suffix) for suffix in ("", "-start-up"))
            for path, size in ((folder, given.size * 10**6), (small, 0)) if not folder.exists() else ():
                if name == "TRACE":
                    write_trace_log(path, size // 5)
                else:
                    write_logs(path, FORMS[name], size)
            print(f"{name:<13}{measure(folder, small, given.command, given.turns)}", flush=True)


if __name__ == "__main__":
    main()
