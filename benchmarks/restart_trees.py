"""Times `check restart` and `validate` on three stopped replicas with large trees, in alternating runs.

    python benchmarks/restart_trees.py old/.venv/bin/zabcheck zabcheck
    python benchmarks/restart_trees.py --znodes 20000 200000 --logs purged --verbs check

Server 3 lags, and server 1 has an older backup. After the znodes are created, half of them are written once. With
purged logs, each folder has one snapshot and the log that follows it, so nothing links the folders. With linked logs,
each has three snapshots and all its logs, so they are one history. Times include start-up.
"""

from __future__ import annotations

import argparse
import json
import os
import shlex
import sys
import tempfile
from itertools import pairwise, product
from pathlib import Path

from _replica_files import (
    FIRST_ZXID,
    LEAVES_PER_PARENT,
    SERVERS,
    encode_records,
    get_czxid,
    list_nodes,
    write_snapshot,
)
from _timing import CURRENT_COMMAND
from replicas import Run, measure, print_table

from zabcheck.formats.disk import transaction_log

VERBS = {"check": ["check", "restart", "--from"], "validate": ["validate"]}
# By folder, in percent of the writes: its three snapshots, and the end of its log.
FOLDERS = {
    "s1/version-2": (30, 60, 90, 100),
    "s2/version-2": (32, 62, 92, 100),
    "s3/version-2": (15, 35, 55, 65),
    "s1/version-2.bak": (5, 10, 20, 25),
}


def write_ensemble(recording: Path, znodes: int, *, is_purged: bool) -> None:
    writes = znodes // 2
    records = list(encode_records(znodes, writes))
    for name, percents in FOLDERS.items():
        (folder := recording / name).mkdir(parents=True)
        *snapshots, end = (get_czxid(znodes) - 1 + writes * percent // 100 for percent in percents)
        log_bounds = [FIRST_ZXID - 1, *snapshots, end]
        if is_purged:
            snapshots, log_bounds = snapshots[-1:], log_bounds[-2:]
        for zxid in snapshots:
            write_snapshot(folder, zxid, list_nodes(znodes, zxid))
        for before, last in pairwise(log_bounds):
            logged = records[before + 1 - FIRST_ZXID : last + 1 - FIRST_ZXID]
            content = b"".join([transaction_log.HEADER_BYTES, *logged, bytes(16)])
            (folder / f"log.{before + 1:x}").write_bytes(content)
        for epoch_file in ("acceptedEpoch", "currentEpoch"):
            (folder / epoch_file).write_text("1")
    config = "dataDir=/var/lib/zookeeper\n" + "".join(f"server.{sid}=zk{sid}:2888:3888\n" for sid in SERVERS)
    for sid in SERVERS:
        (recording / f"s{sid}/zoo.cfg").write_text(config)
        (recording / f"s{sid}/myid").write_text(str(sid))


def describe_answer(run: Run, verb: str, *, is_purged: bool) -> str:
    """Return the result of a run. Exit if it is wrong, since a run that gives up early would seem fast."""
    result = json.loads(run.output)
    if verb == "validate":
        if result["findings"]:
            sys.exit(f"wrong result: {result['findings']}")
        return str(result["status"])
    plan = result["plan"]
    # Releases differ in whether they ask about folders that nothing links.
    is_right = bool(plan["steps"] or plan["choices"]) if is_purged else result["verdict"] == "holds"
    if not is_right:
        sys.exit(f"wrong result: {result['verdict']}, {result['reason']}")
    return f"{result['verdict']}, {'with steps' if plan['steps'] else 'asks'}"


def time_commands(commands: list[str], recording: Path, verb: str, turns: int, *, is_purged: bool) -> None:
    options = [*VERBS[verb], str(recording), "--quiet", "--json", "-"]
    runs: dict[str, list[Run]] = {}
    for command in commands * turns:
        run = measure([*shlex.split(command), *options])
        runs.setdefault(f"{command} ({describe_answer(run, verb, is_purged=is_purged)})", []).append(run)
    print_table(runs)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("commands", nargs="*", default=[CURRENT_COMMAND], help="the first is the baseline")
    parser.add_argument("--znodes", type=int, nargs="+", default=[200_000], help="znodes per server")
    parser.add_argument("--logs", nargs="+", choices=["purged", "linked"], default=["purged", "linked"])
    parser.add_argument("--verbs", nargs="+", choices=VERBS, default=list(VERBS))
    parser.add_argument("--turns", type=int, default=3)
    arguments = parser.parse_args()
    if any(znodes <= 0 or znodes % LEAVES_PER_PARENT for znodes in arguments.znodes):
        parser.error(f"--znodes must be positive multiples of {LEAVES_PER_PARENT}")
    # pip compiles what it installs, but an editable installation would otherwise compile at every start.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    # The smallest first, because a child's peak memory is at least that of this process.
    for znodes, logs in product(sorted(arguments.znodes), arguments.logs):
        is_purged = logs == "purged"
        with tempfile.TemporaryDirectory() as name:
            write_ensemble(Path(name), znodes, is_purged=is_purged)
            for verb in arguments.verbs:
                print(f"\n{verb}, {logs} logs, {znodes:,} znodes", flush=True)
                time_commands(arguments.commands, Path(name), verb, arguments.turns, is_purged=is_purged)


if __name__ == "__main__":
    main()
