"""Times `validate` on three replicas, and ZooKeeper's ``ZKDatabase.loadDataBase`` on one of them, in alternating runs.

    python benchmarks/replicas.py old/.venv/bin/zabcheck zabcheck
    python benchmarks/replicas.py --znodes 1000000
    python benchmarks/replicas.py --recording DIR

The replicas are generated, with multis and three snapshots each, unless a recording is given. Times include start-up.
The loader needs ``javac`` and ZooKeeper's jars. All commands must give the same result.
"""

from __future__ import annotations

import argparse
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

from _replica_files import LEAVES_PER_PARENT, write_replicas
from _timing import CURRENT_COMMAND

from zabcheck.implementation.local.jars import build_classpath

LOADER = "ZooKeeper's loadDataBase, one server"
COMPARED_KEYS = ("status", "verdict", "events", "findings", "replicas")
LOADER_SOURCE = """
import java.io.File;
import org.apache.zookeeper.server.ZKDatabase;
import org.apache.zookeeper.server.persistence.FileTxnSnapLog;

public class Loader {
    public static void main(String[] arguments) throws Exception {
        File folder = new File(arguments[0]);
        System.out.println(new ZKDatabase(new FileTxnSnapLog(folder, folder)).loadDataBase());
        System.exit(0);
    }
}
"""


class Run(NamedTuple):
    """The cost and the standard output of one process."""

    cpu_seconds: float
    wall_seconds: float
    peak_mebibytes: float
    output: bytes


def measure(command: list[str]) -> Run:
    start = time.perf_counter()
    with (
        tempfile.TemporaryFile() as output,
        subprocess.Popen(command, stdout=output, stderr=subprocess.DEVNULL) as child,
    ):
        usage = os.wait4(child.pid, 0)[2]
        seconds = time.perf_counter() - start
        output.seek(0)
        return Run(usage.ru_utime + usage.ru_stime, seconds, usage.ru_maxrss / 1024, output.read())


def build_loader(recording: Path, jars: Path, scratch: Path) -> list[str]:
    """Return the command that loads the first data directory. It gets a copy, because it may repair the files."""
    shutil.copytree(min(recording.rglob("version-2")), scratch / "version-2")
    (scratch / "Loader.java").write_text(LOADER_SOURCE)
    classpath = os.pathsep.join(map(str, [scratch, *build_classpath(jars)]))
    compile_command = ["javac", "-nowarn", "-cp", classpath, str(scratch / "Loader.java")]
    subprocess.run(compile_command, check=True)
    return ["java", "-cp", classpath, "Loader", str(scratch)]


def check_results(runs: dict[str, list[Run]], *, is_generated: bool) -> None:
    """Exit unless the runs agree with each other, and with the generator."""
    results: list[dict[str, Any]] = [
        json.loads(run.output) for name in runs if name != LOADER for run in runs[name]
    ]
    # Later releases add keys.
    for result in results:
        result["replicas"] = {key: result["replicas"][key] for key in results[0]["replicas"]}
    if any(result[key] != results[0][key] for result in results for key in COMPARED_KEYS):
        sys.exit("the results differ")
    replicas = results[0]["replicas"]
    if is_generated and (replicas["odd_servers"], replicas["difference_count"]) != ([2], 2):
        sys.exit(f"wrong result: {replicas}")
    if not all(run.output.strip().isdigit() for run in runs.get(LOADER, ())):
        sys.exit("ZooKeeper did not load the data directory")


def print_table(runs: dict[str, list[Run]]) -> None:
    baseline = next(iter(runs.values()))
    print(
        f"Medians of {len(baseline)} rounds. The ratio is of CPU time, to the first command in the same round."
    )
    for name, own in runs.items():
        ratios = [run.cpu_seconds / other.cpu_seconds for run, other in zip(own, baseline, strict=True)]
        print(
            f"{median(run.cpu_seconds for run in own):6.2f} s CPU {median(run.wall_seconds for run in own):6.2f} s wall"
            f" {max(run.peak_mebibytes for run in own):6,.0f} MiB"
            f"  ratio {median(ratios):.3f} ({min(ratios):.3f} to {max(ratios):.3f})  {name}"
        )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("commands", nargs="*", default=[CURRENT_COMMAND], help="the first is the baseline")
    parser.add_argument("--znodes", type=int, default=200_000, help="znodes per server")
    parser.add_argument(
        "--transactions", type=int, default=116_000, help="writes after the znodes are created"
    )
    parser.add_argument("--recording", type=Path, help="a directory with real replicas")
    parser.add_argument("--jars", type=Path, default=Path("/usr/share/java"), help="ZooKeeper's jars")
    parser.add_argument("--turns", type=int, default=3)
    arguments = parser.parse_args()
    if arguments.znodes % LEAVES_PER_PARENT or not 100 <= arguments.transactions <= arguments.znodes - 2:
        parser.error("--znodes must be a multiple of 1000, and --transactions from 100 to 2 less than that")
    # pip compiles what it installs, but an editable installation would otherwise compile at every start.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    with tempfile.TemporaryDirectory() as name:
        recording = arguments.recording or Path(name, "recording")
        if not arguments.recording:
            write_replicas(recording, arguments.znodes, arguments.transactions)
        options = ["validate", str(recording), "--quiet", "--json", "-"]
        commands = {command: [*shlex.split(command), *options] for command in arguments.commands}
        if shutil.which("javac") and any(arguments.jars.glob("zookeeper*.jar")):
            commands[LOADER] = build_loader(recording, arguments.jars, Path(name, "loader"))
        else:
            print(f"Not timed without javac and the jars: {LOADER}")
        runs: dict[str, list[Run]] = {label: [] for label in commands}
        for label in [*commands] * arguments.turns:
            runs[label].append(measure(commands[label]))
    check_results(runs, is_generated=not arguments.recording)
    print_table(runs)


if __name__ == "__main__":
    main()
