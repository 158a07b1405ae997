"""Real servers under faults, logged in several layouts at once: each log must give the answer that is true.

    python -m tests.real.layouts [JARS]

JARS is a folder with the jars of another release than the installed one, such as that of PyPI's pyspark. Faults are a
leader that is killed, a follower that is killed, a leader that is paused until the others have another one, and a
rolling restart. Then all must be well in every layout. At last two servers are killed, which must be an outage.
"""

from __future__ import annotations

import shutil
import signal
import sys
import tempfile
import time
from logging import CRITICAL, getLogger
from pathlib import Path
from typing import TYPE_CHECKING

from kazoo.client import KazooClient

from tests.real.ensemble import JARS, PATIENCE, Ensemble
from tests.traces.layouts import entries, relaid
from zabcheck import validate
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.validation.validate import compute_exit_status
from zabcheck.reports.text.incident import describe_incident

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

PATTERNS = {
    "upstream": "%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n",
    "Kafka": "[%d] %p %m (%c)%n",
    "Strimzi": "%d{ISO8601} %p %m (%c) [%t]%n",
    "Cloudera": "%d{ISO8601} %p %c: %m%n",
    "HBase": "%d{ISO8601} %-5p [%t] %c{2}: %m%n",
    "without a date": "%d{HH:mm:ss.SSS} [%t] %-5p %c - %m%n",
}
"""Layouts of log4j."""
COLLECTED = {"ECS": "nothing", "NiFi": "docker compose", "Kafka": "stern", "upstream": "kubectl --prefix"}
"""Layouts made of upstream's, each behind what a collector puts in front."""
OUTAGE = 12
"""Seconds that the last server looks for the others."""


def log4j() -> str:
    """A configuration of log4j that writes one file for each layout."""
    lines = [f"log4j.rootLogger=INFO, {', '.join(map(str, range(len(PATTERNS))))}"]
    for number, (name, pattern) in enumerate(PATTERNS.items()):
        appender = f"log4j.appender.{number}"
        lines += [
            f"{appender}=org.apache.log4j.FileAppender",
            f"{appender}.File={name}.log",
            f"{appender}.layout=org.apache.log4j.PatternLayout",
            f"{appender}.layout.ConversionPattern={pattern}",
        ]
    return "\n".join(lines) + "\n"


def faults(ensemble: Ensemble) -> Iterator[str]:
    """Hurt an ensemble in one way after the other; it is whole again when the next name comes."""
    yield "start"
    leader = ensemble.leader()
    ensemble.kill(leader)
    ensemble.leader()
    ensemble.start(leader)
    yield "leader killed"
    follower = next(sid for sid in ensemble.clients if sid != ensemble.leader())
    ensemble.kill(follower)
    time.sleep(2)
    ensemble.start(follower)
    yield "follower killed"
    leader = ensemble.leader()
    paused = ensemble.processes.pop(leader)
    paused.send_signal(signal.SIGSTOP)
    time.sleep(2)
    try:
        ensemble.leader()
    finally:
        paused.send_signal(signal.SIGCONT)
        ensemble.processes[leader] = paused
    yield "leader paused"
    for sid in ensemble.clients:
        process = ensemble.processes.pop(sid)
        process.terminate()
        process.wait(PATIENCE)
        ensemble.start(sid)
        ensemble.leader()
    yield "rolling restart"


def recordings(folder: Path, sids: Sequence[int]) -> Iterator[tuple[str, list[str]]]:
    """Each layout with the paths that hold it."""
    disks = [str(folder / f"s{sid}" / name) for sid in sids for name in ("data", "zoo.cfg")]
    for name in PATTERNS:
        yield name, [*disks, *(str(folder / f"s{sid}" / f"{name}.log") for sid in sids)]
    logs = {sid: list(entries((folder / f"s{sid}" / "upstream.log").read_text())) for sid in sids}
    for layout, front in COLLECTED.items():
        made = []
        for sid, log in logs.items():
            path = folder / f"s{sid}" / f"{layout} behind {front}.log"
            path.write_text("".join(f"{line}\n" for line in relaid(log, layout, front, sid)))
            made.append(str(path))
        yield f"{layout} behind {front}", [*disks, *made]


def judged(folder: Path, sids: Sequence[int], leader: int | None) -> int:
    """The number of layouts that do not tell that this server leads, or that nobody does."""
    wrong = 0
    expected = ExitStatus.OUTAGE if leader is None else ExitStatus.HOLDS
    for name, paths in recordings(folder, sids):
        outcome = validate(paths)
        found = outcome.incident
        told = found is not None and found.leader == leader and found.is_outage == (leader is None)
        followers = () if leader is None else tuple(sid for sid in sids if sid != leader)
        good = told and compute_exit_status(outcome) == expected and not outcome.findings
        good = good and found is not None and found.followers == followers
        wrong += not good
        print(f"  {'right' if good else 'WRONG'}  {name}")  # noqa: T201 - a script
        if not good:
            findings = (f"{f.property}: {f.observed}" for f in outcome.findings)
            said = (*describe_incident(outcome), *findings, outcome.reason, *outcome.remarks)
            print(*(f"    {sentence}" for sentence in said), sep="\n")  # noqa: T201 - a script
    return wrong


def main(jars: Sequence[Path]) -> int:
    """Run the faults and judge what the servers wrote; the folder is kept if an answer is wrong."""
    getLogger("kazoo").setLevel(CRITICAL)
    folder = Path(tempfile.mkdtemp(prefix="zabcheck-layouts-"))
    ensemble, sids = Ensemble(folder, logging=log4j(), jars=jars), (1, 2, 3)
    try:
        for sid in sids:
            ensemble.start(sid)
        ensemble.leader()
        client = KazooClient(",".join(f"127.0.0.1:{port}" for port in ensemble.clients.values()), timeout=30)
        client.start(timeout=PATIENCE)
        for fault in faults(ensemble):
            ensemble.leader()
            for number in range(20):
                client.retry(client.ensure_path, f"/{fault}/{number}")
            print(f"{fault}: server {ensemble.leader()} leads", flush=True)  # noqa: T201 - a script
        client.stop()
        client.close()
        wrong = judged(folder, sids, ensemble.leader())
        survivor = next(sid for sid in sids if sid != ensemble.leader())
        for sid in sids:
            if sid != survivor:
                ensemble.kill(sid)
        time.sleep(OUTAGE)
        print(f"only server {survivor} is left")  # noqa: T201 - a script
        wrong += judged(folder, sids, None)
    finally:
        ensemble.stop()
    if wrong:
        print(f"{wrong} answers are wrong; see {folder}")  # noqa: T201 - a script
    else:
        shutil.rmtree(folder)
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main(sorted(Path(sys.argv[1]).glob("*.jar")) if sys.argv[1:] else JARS))
