"""Degrades a recording into the partial evidence that operators typically have."""

from __future__ import annotations

import os
import random
import re
import shutil
from dataclasses import dataclass
from enum import Enum, auto
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from tests.real.diagnosis.cluster import DISK_NAMES, LOG_NAME

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from tests.real.diagnosis.cluster import Server
    from tests.real.diagnosis.truth import Observation, ServerObservation

RECORD_START = re.compile(rb"^\d{4}-\d\d-\d\d \S+ \[myid:\d*\] - (\w+)", re.MULTILINE)
ROTATED_FILES = 6


class Logs(Enum):
    ALL = auto()
    NONE = auto()
    ROTATION_GAP = auto()  # each log is rotated, and some servers lack one of the middle files
    WARN = auto()
    LAST_START = auto()
    REPLACED_HOST = (
        auto()
    )  # a server's log begins with its new disk or, if no disk was replaced, its last start


@dataclass(frozen=True)
class View:
    name: str
    logs: Logs = Logs.ALL
    has_disks: bool = False
    has_config: bool = True
    has_srvr: bool = False
    omits_server: bool = False

    @property
    def is_complete(self) -> bool:
        return self.logs is Logs.ALL and self.has_disks and self.has_config and not self.omits_server


EVERYTHING = View("complete-srvr", has_disks=True, has_srvr=True)
LOGS_ONLY = View("logs-only")
VIEWS = (
    View("complete", has_disks=True),
    EVERYTHING,
    LOGS_ONLY,
    View("disks-only", Logs.NONE, has_disks=True),
    View("disks-srvr", Logs.NONE, has_disks=True, has_srvr=True),
    View("rotation-gap", Logs.ROTATION_GAP),
    View("rotation-gap-disks", Logs.ROTATION_GAP, has_disks=True),
    View("warn", Logs.WARN),
    View("warn-srvr", Logs.WARN, has_srvr=True),
    View("last-start", Logs.LAST_START),
    View("last-start-disks", Logs.LAST_START, has_disks=True),
    View("last-start-no-config", Logs.LAST_START, has_config=False),
    View("replaced-host", Logs.REPLACED_HOST, has_disks=True),
    View("no-config", has_config=False),
    View("server-missing", has_disks=True, omits_server=True),
)


class LogRecord(NamedTuple):
    offset: int
    level: bytes
    text: bytes
    """with its stack trace"""


@dataclass(frozen=True)
class Evidence:
    """The part of one server's files that a view retains."""

    server: ServerObservation
    full_log: list[LogRecord]
    log: list[LogRecord]
    has_disk: bool
    srvr: str
    """the response, which is empty if the probe failed"""
    has_probe: bool


def split_records(log: bytes) -> list[LogRecord]:
    starts = list(RECORD_START.finditer(log))
    ends = [*(start.start() for start in starts), len(log)][1:]
    return [
        LogRecord(start.start(), start[1], log[start.start() : end])
        for start, end in zip(starts, ends, strict=True)
    ]


def rotate(records: list[LogRecord], missing: int | None) -> dict[str, list[LogRecord]]:
    """Split a log into equal files, oldest first, and omit the file with the suffix ``missing``."""
    bounds = [len(records) * index // ROTATED_FILES for index in range(ROTATED_FILES + 1)]
    return {
        f"{LOG_NAME}.{suffix}" if suffix else LOG_NAME: records[first:end]
        for suffix, (first, end) in zip(reversed(range(ROTATED_FILES)), pairwise(bounds), strict=True)
        if suffix != missing
    }


def link_copy(source: Path, target: Path) -> None:
    shutil.copytree(source, target, copy_function=os.link)


def cut_logs(folder: Path, first_offsets: Mapping[str, int], *, is_split: bool) -> None:
    """Drop the start of each server's log, as rotation does, and perhaps split the rest into several files."""
    for name, offset in first_offsets.items():
        log = folder / name / LOG_NAME
        records = [record for record in split_records(log.read_bytes()) if record.offset >= offset]
        log.unlink()  # another copy may link to it
        for file, part in (rotate(records, None) if is_split else {LOG_NAME: records}).items():
            if part or file == LOG_NAME:
                log.with_name(file).write_bytes(b"".join(record.text for record in part))


def cut_to_last_start(home: Path, server: Server) -> None:
    """Leave the copy of a server's log as ``zkServer.sh`` would."""
    cut_logs(home.parent, {home.name: max(server.start_offsets, default=0)}, is_split=False)


def write_view(recording: Path, observation: Observation, view: View, target: Path) -> list[Evidence]:
    """Write a view of ``recording`` to ``target``, and return the evidence of each server in it."""
    rng = random.Random(f"{observation.seed} {view.name}")
    servers = observation.servers
    chosen = rng.choice(servers)
    is_any_wiped = any(server.wipe_offset is not None for server in servers)

    def cut_log(server: ServerObservation, records: list[LogRecord]) -> dict[str, list[LogRecord]]:
        first_offset = 0
        match view.logs:
            case Logs.NONE:
                return {}
            case Logs.ROTATION_GAP:
                has_gap = server is chosen or rng.random() < 0.5
                return rotate(records, rng.randrange(1, ROTATED_FILES - 1) if has_gap else None)
            case Logs.WARN:
                records = [record for record in records if record.level != b"INFO"]
            case Logs.LAST_START:
                first_offset = server.start_offsets[-1]
            case Logs.REPLACED_HOST if is_any_wiped:
                first_offset = server.wipe_offset or 0
            case Logs.REPLACED_HOST if server is chosen:
                first_offset = server.start_offsets[-1]
        return {LOG_NAME: [record for record in records if record.offset >= first_offset]}

    evidence = []
    for server in servers:
        if view.omits_server and server is chosen:
            continue
        source, home = recording / server.name, target / server.name
        home.mkdir(parents=True)
        full_log = split_records((source / LOG_NAME).read_bytes())
        files = cut_log(server, full_log)
        for name, records in files.items():
            (home / name).write_bytes(b"".join(record.text for record in records))
        for name in DISK_NAMES:
            if view.has_disks and (source / name).exists():
                shutil.copytree(source / name, home / name)
        if view.has_config:
            for config in source.glob("zoo.cfg*"):
                shutil.copy(config, home)
        srvr, probe = (server.srvr, server.probe or server.srvr) if view.has_srvr else ("", "")
        if probe:
            (home / "srvr.txt").write_text(probe)
        log = [record for records in files.values() for record in records]
        evidence.append(Evidence(server, full_log, log, view.has_disks, srvr, bool(probe)))
    return evidence
