"""Converts a log from ZooKeeper's default layout to the layouts and collector prefixes found in practice."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

HEAD = re.compile(
    r"([\d-]+)[ T](\S+),(\d{3}) (?:\[myid:\d*\] )?- (\w+) +\[(.*?):(?:\w\.)*([\w$]+)@\d+\] - (.*)", re.DOTALL
)
PACKAGE = "org.apache.zookeeper.server.quorum."
MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]


class Entry(NamedTuple):
    """A log line split into fields, with its stack trace lines in ``more``."""

    date: str
    time: str
    ms: str
    level: str
    thread: str
    name: str
    text: str
    more: tuple[str, ...]

    @property
    def stamp(self) -> str:
        return f"{self.date} {self.time},{self.ms}"

    @property
    def syslog(self) -> str:
        _, month, day = self.date.split("-")
        return f"{MONTHS[int(month) - 1]} {int(day):2} {self.time}"


def entries(log: str) -> Iterator[Entry]:
    """Parse a log in ZooKeeper's default layout."""
    head: Any = None
    more: list[str] = []
    for line in log.splitlines():
        if match := HEAD.fullmatch(line):
            if head:
                yield Entry._make([*head, tuple(more)])
            head, more = match.groups(), []
        else:
            more.append(line)
    if head:
        yield Entry._make([*head, tuple(more)])


def _is_uncaught(e: Entry) -> bool:
    """Return whether the JVM, rather than a logger, printed the entry's stack trace."""
    return bool(e.more) and e.more[0].startswith("Exception in thread")


def _json(e: Entry, **fields: object) -> str:
    trace = {"stack_trace": "\n".join(e.more)} if e.more and not _is_uncaught(e) else {}
    return json.dumps(fields | trace)


# Formatters by product name.
LAYOUTS: dict[str, Callable[[Entry], str]] = {
    "upstream": lambda e: f"{e.stamp} [myid:] - {e.level:5} [{e.thread}:{e.name}@12] - {e.text}",
    "logback": lambda e: f"{e.stamp} [myid:] - {e.level:5} [{e.thread}:o.a.z.s.q.{e.name}@12] - {e.text}",
    "Kafka": lambda e: f"[{e.stamp}] {e.level} {e.text} ({PACKAGE}{e.name})",
    "Strimzi": lambda e: f"{e.stamp} {e.level} {e.text} ({PACKAGE}{e.name}) [{e.thread}]",
    "no time": lambda e: f"{e.level} {e.text} ({PACKAGE}{e.name})",
    "Markdown": lambda e: f"{e.stamp} myid: - {e.level:5} [{e.thread}:{e.name}@12] - {e.text}",
    "Cloudera": lambda e: f"{e.stamp} {e.level} {PACKAGE}{e.name}: {e.text}",
    "HBase": lambda e: f"{e.stamp} {e.level:5} [{e.thread}] quorum.{e.name}: {e.text}",
    "NiFi": lambda e: f"{e.stamp} {e.level} [{e.thread}] o.a.z.server.quorum.{e.name} {e.text}",
    "Solr": lambda e: f"{e.date} {e.time}.{e.ms} {e.level:5} ({e.thread}) [   ] o.a.z.s.q.{e.name} {e.text}",
    "Pulsar": lambda e: f"{e.date}T{e.time},{e.ms}+0000 [{e.thread}] {e.level:5} {PACKAGE}{e.name} - {e.text}",
    "Hadoop": lambda e: f"{e.date[2:].replace('-', '/')} {e.time} {e.level} quorum.{e.name}: {e.text}",
    "Spring": lambda e: f"{e.date} {e.time}.{e.ms} {e.level:>5} 1 --- [{e.thread:>15}] o.a.z.s.{e.name} : {e.text}",
    "ECS": lambda e: _json(e, **{
        "@timestamp": f"{e.date}T{e.time}.{e.ms}Z", "log.level": e.level, "message": e.text,
        "ecs.version": "1.2.0", "process.thread.name": e.thread, "log.logger": PACKAGE + e.name}),
    "Logstash": lambda e: _json(e, **{
        "@timestamp": f"{e.date}T{e.time}.{e.ms}Z", "@version": "1", "message": e.text,
        "logger_name": PACKAGE + e.name, "thread_name": e.thread, "level": e.level, "level_value": 20000}),
    "GCP": lambda e: _json(e, timestamp=f"{e.date}T{e.time}.{e.ms}Z", severity=e.level, message=e.text,
                           _thread=e.thread, _logger=PACKAGE + e.name),
}  # fmt: skip

WITHOUT_THREADS = {"Kafka", "no time", "Cloudera", "Hadoop"}

# Collector formats, which add a prefix to a line or wrap it.
FRONTS: dict[str, Callable[[str, Entry, int], str]] = {
    "nothing": lambda line, _e, _sid: line,
    "indentation": lambda line, _e, _sid: f"    {line}",
    "colours": lambda line, _e, _sid: f"\x1b[32m{line}\x1b[0m",
    "docker compose": lambda line, _e, sid: f"zoo{sid}-1  | {line}",
    "kubectl --prefix": lambda line, _e, sid: f"[pod/zk-{sid - 1}/zookeeper] {line}",
    "kubectl --timestamps": lambda line, e, _sid: f"{e.date}T{e.time}.{e.ms}123456Z {line}",
    "kubectl with both": lambda line, e, sid: f"[pod/zk-{sid - 1}/zk] {e.date}T{e.time}.{e.ms}123456Z {line}",
    "stern": lambda line, _e, sid: f"zk-{sid - 1} zookeeper {line}",
    "CRI": lambda line, e, _sid: f"{e.date}T{e.time}.{e.ms}123456+01:00 stdout F {line}",
    "json-file": lambda line, e, _sid: json.dumps(
        {"log": f"{line}\n", "stream": "stdout", "time": f"{e.date}T{e.time}.{e.ms}123456Z"}
    ),
    "journald": lambda line, e, sid: f"{e.syslog} host{sid} java[{1000 + int(e.ms)}]: {line}",
    "Kibana": lambda line, e, sid: f"{e.syslog[:6]}, {e.date[:4]} @ {e.time}.{e.ms} zk-{sid - 1} {line}",
    "syslog": lambda line, e, sid: f"<134>1 {e.date}T{e.time}.{e.ms}Z host{sid} zookeeper 17 - - {line}",
}
# The collector formats that identify the server.
NAMING = ("docker compose", "kubectl --prefix", "kubectl with both", "stern", "journald", "Kibana", "syslog")


def relaid(log: Iterable[Entry], layout: str, front: str = "nothing", sid: int = 1) -> list[str]:
    """Format a log in another layout and collector format, and return its lines."""
    lines = []
    for entry in log:
        lines.append(FRONTS[front](LAYOUTS[layout](entry), entry, sid))
        if layout not in ("ECS", "Logstash", "GCP") or _is_uncaught(entry):
            lines += [FRONTS[front](line, entry, sid) for line in entry.more]
    return lines
