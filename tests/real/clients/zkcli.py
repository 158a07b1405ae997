"""Runs the commands in ``zkcli.txt`` in ZooKeeper's shell: `python zkcli.py HOSTS`, with CLASSPATH set."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import IO

KILL = "kill the leader\n"
# Zxids, session ids, times of day and server ports.
VARYING = re.compile(r"0x[1-9a-f][0-9a-f]*|\d\d:\d\d:\d\d .*|(?<=127\.0\.0\.1)(:\d+)+")


def read_output(output: IO[str], last: str) -> Iterator[str]:
    """Yield normalized output up to the line that starts with ``last``, then the watch events, whose timing varies."""
    events = []
    for line in output:
        if line.startswith("WatchedEvent"):
            events += [line] if "type:None" not in line else []  # type None is a connection event
        elif line.strip() not in ("", "WATCHER::"):
            nodes = sorted(line.strip("[]\n").split(", "))  # the order is unspecified
            yield f"{nodes}\n" if line.startswith("[") else VARYING.sub("...", line)
        if line.startswith(last):
            break
    yield from events


def main(hosts: str) -> int:
    """Run all commands and print their normalized output."""
    options = ["-waitforconnection", "-timeout", "10000", "-server", hosts]
    shell = subprocess.Popen(
        ["java", "-XX:TieredStopAtLevel=1", "org.apache.zookeeper.ZooKeeperMain", *options],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    before, after = Path(__file__).with_suffix(".txt").read_text(encoding="utf-8").split(KILL)
    assert shell.stdin is not None
    assert shell.stdout is not None
    shell.stdin.write(before)
    shell.stdin.flush()
    print(*read_output(shell.stdout, "Command not found"), sep="", end="")
    print(KILL, end="", flush=True)
    sys.stdin.readline()
    sync_line = ""
    while "OK" not in sync_line:
        shell.stdin.write("sync /\n")
        shell.stdin.flush()
        *_, sync_line = (line for line in read_output(shell.stdout, "Sync ") if line.startswith("Sync "))
    shell.stdin.write(after)
    shell.stdin.flush()
    print(*read_output(shell.stdout, "never"), sep="", end="")
    return shell.wait()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
