"""Legal mutations of server logs: the result describes the same run, or part of it."""

from __future__ import annotations

import gzip
import re
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from tests.traces import artefacts
from tests.traces.mutation import mutation

if TYPE_CHECKING:
    from pathlib import Path
    from random import Random

TIMESTAMP_FORMAT = "%Y-%m-%d %H:%M:%S"


def _pick_server(folder: Path, random: Random) -> int:
    return random.choice(artefacts.servers(folder))


@mutation("log", "A server resends its vote after a timeout.", legal=True)
def own_vote_sent_again(folder: Path, random: Random) -> bool:
    election = artefacts.pick(random, [election for election in artefacts.elections(folder) if election.own])
    if election:
        lines = artefacts.lines(folder, election.sid)
        number = election.own[-1].number
        lines.insert(number + 1, lines[number])
        artefacts.write_lines(folder, election.sid, lines)
    return election is not None


@mutation("log", "A peer resends its vote after a timeout.", legal=True)
def last_vote_of_a_peer_again(folder: Path, random: Random) -> bool:
    options = []
    for election in artefacts.elections(folder):
        last = {v["sender"]: v for v in election.heard if v["state"] == "LOOKING"}
        options += [(election, vote) for vote in last.values() if vote["round"] == election.own[-1]["round"]]
    option = artefacts.pick(random, options)
    if option:
        election, vote = option
        lines = artefacts.lines(folder, election.sid)
        lines.insert(vote.number + 1, lines[vote.number])
        artefacts.write_lines(folder, election.sid, lines)
    return option is not None


@mutation(
    "log", "Other programs write to the same file, and stack traces have lines without a prefix.", legal=True
)
def foreign_lines(folder: Path, random: Random) -> bool:
    sid = _pick_server(folder, random)
    lines = artefacts.lines(folder, sid)
    for _ in range(30):
        number = random.randrange(len(lines))
        lines[number:number] = random.choice(
            (
                [
                    "java.lang.IllegalStateException: example",
                    "\tat java.base/java.lang.Thread.run(Thread.java:840)",
                ],
                ["OpenJDK 64-Bit Server VM warning: something"],
                ["", "### rotated by cron ###"],
                ["2026-01-01 00:00:00,000 - INFO  [example:Example@1] - New election of the example"],
            )
        )
    artefacts.write_lines(folder, sid, lines)
    return True


@mutation("log", "Server clocks are not trusted to order events.", legal=True)
def clock_of_one_server_shifted(folder: Path, random: Random) -> bool:
    sid = _pick_server(folder, random)
    offset = timedelta(minutes=random.randrange(-600, 600))
    lines = []
    for line in artefacts.lines(folder, sid):
        stamp = re.match(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", line)
        if stamp:
            moved = datetime.strptime(stamp[0], TIMESTAMP_FORMAT) + offset  # noqa: DTZ007 - logs name no zone
            line = moved.strftime(TIMESTAMP_FORMAT) + line[stamp.end() :]  # noqa: PLW2901
        lines.append(line)
    artefacts.write_lines(folder, sid, lines)
    return True


@mutation("log", "A file that was copied through Windows has CRLF line endings.", legal=True)
def windows_line_ends(folder: Path, random: Random) -> bool:
    for sid in artefacts.servers(folder):
        artefacts.write_lines(folder, sid, artefacts.lines(folder, sid), "\r\n")
    return True


@mutation("log", "Old lines were removed to save space.", legal=True, loses=True)
def log_cut_at_the_beginning(folder: Path, random: Random) -> bool:
    sid = _pick_server(folder, random)
    lines = artefacts.lines(folder, sid)
    artefacts.write_lines(folder, sid, lines[random.randrange(1, len(lines) - 1) :])
    return True


@mutation("log", "The log was copied earlier than everything else.", legal=True, loses=True)
def log_cut_at_the_end(folder: Path, random: Random) -> bool:
    path = artefacts.log_path(folder, _pick_server(folder, random))
    data = path.read_bytes()
    path.write_bytes(data[: random.randrange(len(data) // 4, len(data))])
    return True


@mutation("log", "Rotating and compressing a log does not change its content.", legal=True)
def log_rotated(folder: Path, random: Random) -> bool:
    path = artefacts.log_path(folder, _pick_server(folder, random))
    lines = path.read_bytes().splitlines(keepends=True)
    one, two = sorted(random.sample(range(1, len(lines)), 2))
    path.with_name("zookeeper.log.2.gz").write_bytes(gzip.compress(b"".join(lines[:one])))
    path.with_name("zookeeper.log.1").write_bytes(b"".join(lines[one:two]))
    path.write_bytes(b"".join(lines[two:]))
    return True


@mutation("log", "Only the logs of some servers were collected.", legal=True, loses=True)
def log_of_one_server_removed(folder: Path, random: Random) -> bool:
    sid = _pick_server(folder, random)
    for path in (folder / f"s{sid}").glob("zookeeper*.log"):
        path.unlink()
    return True


@mutation("log", "No log was collected.", legal=True, loses=True)
def all_logs_removed(folder: Path, random: Random) -> bool:
    for path in folder.glob("s*/zookeeper*.log"):
        path.unlink()
    return True


@mutation("log", "A log at INFO is a subset of the log at TRACE.", legal=True)
def low_levels_removed(folder: Path, random: Random) -> bool:
    paths = list(folder.glob("s*/zookeeper_trace.log"))
    for path in paths:
        kept = re.sub(rb"(?m)^\d{4}-\S+ \S+ - (?:DEBUG|TRACE) .*\n", b"", path.read_bytes())
        path.write_bytes(kept)
    return bool(paths)


@mutation("log", "The upstream layout has the server's id in every line.", legal=True)
def layout_with_myid(folder: Path, random: Random) -> bool:
    for sid in artefacts.servers(folder):
        stamp = r"^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}) - "
        lines = [re.sub(stamp, rf"\1 [myid:{sid}] - ", line) for line in artefacts.lines(folder, sid)]
        artefacts.write_lines(folder, sid, lines)
    return True


@mutation("log", "Logback abbreviates package names, whereas log4j omits them.", legal=True)
def layout_of_logback(folder: Path, random: Random) -> bool:
    sid = _pick_server(folder, random)
    prefix = r"^(\S+ \S+) - (\w+ +\[.*?):(\w[\w$]*@\d+\] - )"
    lines = [re.sub(prefix, r"\1 [myid:] - \2:o.a.z.s.q.\3", line) for line in artefacts.lines(folder, sid)]
    artefacts.write_lines(folder, sid, lines)
    return True
