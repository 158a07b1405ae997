"""Checks that validation diagnoses Apache ZooKeeper servers correctly from logs in each of several layouts.

    python -m tests.real.layouts [JARS]

JARS is the jar directory of one release. The default is each build of `tests.real.jars` in turn. The script kills
the leader, kills a follower, pauses the leader until another is elected, and performs a rolling restart. Every layout
must then show a healthy ensemble. Finally two servers are killed, and every layout must show an outage.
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

from tests.real.ensemble import TIMEOUT, Ensemble
from tests.real.jars import find_builds
from tests.traces.incidents.summary import describe_incident
from tests.traces.layouts import entries, relaid
from zabcheck import validate
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.validation.validate import compute_exit_status
from zabcheck.implementation.local.apache import build_classpath, detect_release

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

# Conversion patterns, by name.
PATTERNS = {
    "upstream": "%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n",
    "Kafka": "[%d] %p %m (%c)%n",
    "Strimzi": "%d{ISO8601} %p %m (%c) [%t]%n",
    "Cloudera": "%d{ISO8601} %p %c: %m%n",
    "HBase": "%d{ISO8601} %-5p [%t] %c{2}: %m%n",
    "without a date": "%d{HH:mm:ss.SSS} [%t] %-5p %c - %m%n",
}
# Layouts derived from the upstream log, each with the log collector whose prefix is added.
COLLECTED = {"ECS": "nothing", "NiFi": "docker compose", "Kafka": "stern", "upstream": "kubectl --prefix"}
# Seconds for which the last server runs alone.
OUTAGE_SECONDS = 12


def build_log4j_config() -> str:
    """Return a log4j configuration that writes one file per layout."""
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


def build_logback_config() -> str:
    """Return the same configuration for Logback."""
    appenders = "".join(
        f'<appender name="{name}" class="ch.qos.logback.core.FileAppender">'
        f"<file>{name}.log</file><encoder><pattern>{pattern}</pattern></encoder></appender>"
        for name, pattern in PATTERNS.items()
    ).replace("(%c)", r"\(%c\)")
    references = "".join(f'<appender-ref ref="{name}"/>' for name in PATTERNS)
    return f'<configuration>{appenders}<root level="INFO">{references}</root></configuration>'


def inject_faults(ensemble: Ensemble) -> Iterator[str]:
    """Inject one fault at a time, yielding its name after all servers are running again."""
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
        process.wait(TIMEOUT)
        ensemble.start(sid)
        ensemble.leader()
    yield "rolling restart"


def iter_recordings(folder: Path, sids: Sequence[int]) -> Iterator[tuple[str, list[str]]]:
    """Yield each layout's name with the input paths for validation."""
    disks = [str(folder / f"s{sid}" / name) for sid in sids for name in ("data", "zoo.cfg")]
    for name in PATTERNS:
        yield name, [*disks, *(str(folder / f"s{sid}" / f"{name}.log") for sid in sids)]
    logs = {sid: list(entries((folder / f"s{sid}" / "upstream.log").read_text())) for sid in sids}
    for layout, collector in COLLECTED.items():
        log_paths = []
        for sid, log in logs.items():
            path = folder / f"s{sid}" / f"{layout} behind {collector}.log"
            path.write_text("".join(f"{line}\n" for line in relaid(log, layout, collector, sid)))
            log_paths.append(str(path))
        yield f"{layout} behind {collector}", [*disks, *log_paths]


def count_wrong_layouts(folder: Path, sids: Sequence[int], leader: int | None) -> int:
    """Return the number of layouts that fail to show ``leader`` leading, or an outage if it is ``None``."""
    wrong = 0
    expected = ExitStatus.OUTAGE if leader is None else ExitStatus.HOLDS
    for name, paths in iter_recordings(folder, sids):
        outcome = validate(paths)
        incident = outcome.incident
        is_diagnosed = (
            incident is not None and incident.leader == leader and incident.is_outage == (leader is None)
        )
        followers = () if leader is None else tuple(sid for sid in sids if sid != leader)
        good = is_diagnosed and compute_exit_status(outcome) == expected and not outcome.findings
        good = good and incident is not None and incident.followers == followers
        wrong += not good
        print(f"  {'right' if good else 'WRONG'}  {name}")  # noqa: T201 - a script
        if not good:
            findings = (f"{f.property}: {f.observed}" for f in outcome.findings)
            details = (*describe_incident(outcome), *findings, outcome.reason, *outcome.remarks)
            print(*(f"    {detail}" for detail in details), sep="\n")  # noqa: T201 - a script
    return wrong


def main(jars: Path) -> int:
    """Inject the faults and validate the logs. The directory is kept if any result is wrong."""
    getLogger("kazoo").setLevel(CRITICAL)
    folder = Path(tempfile.mkdtemp(prefix="zabcheck-layouts-"))
    ensemble, sids = Ensemble(folder, jars=build_classpath(jars)), (1, 2, 3)
    try:
        print(f"ZooKeeper {detect_release(jars)}")  # noqa: T201 - a script
        for sid in sids:
            (folder / f"s{sid}/conf/log4j.properties").write_text(build_log4j_config())
            (folder / f"s{sid}/conf/logback.xml").write_text(build_logback_config())
            ensemble.start(sid)
        ensemble.leader()
        client = KazooClient(",".join(f"127.0.0.1:{port}" for port in ensemble.clients.values()), timeout=30)
        client.start(timeout=TIMEOUT)
        for fault in inject_faults(ensemble):
            ensemble.leader()
            for number in range(20):
                client.retry(client.ensure_path, f"/{fault}/{number}")
            print(f"{fault}: server {ensemble.leader()} leads", flush=True)  # noqa: T201 - a script
        client.stop()
        client.close()
        wrong = count_wrong_layouts(folder, sids, ensemble.leader())
        survivor = next(sid for sid in sids if sid != ensemble.leader())
        for sid in sids:
            if sid != survivor:
                ensemble.kill(sid)
        time.sleep(OUTAGE_SECONDS)
        print(f"only server {survivor} is left")  # noqa: T201 - a script
        wrong += count_wrong_layouts(folder, sids, None)
    finally:
        ensemble.stop()
    if wrong:
        print(f"{wrong} answers are wrong; see {folder}")  # noqa: T201 - a script
    else:
        shutil.rmtree(folder)
    return int(wrong > 0)


if __name__ == "__main__":
    builds = [Path(name).resolve() for name in sys.argv[1:]] or find_builds().values()
    sys.exit(max(map(main, builds), default="ZooKeeper is not installed: make zookeeper-jars"))
