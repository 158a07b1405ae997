"""Derives views of a recording in which the disks, or a part of the text logs, are missing."""

from __future__ import annotations

import re
import shutil
from typing import TYPE_CHECKING, NamedTuple

from tests.real.diagnosis.cluster import LOG_NAME
from tests.real.diagnosis.views import split_records

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

# The first line of a start, and the first and the last line of an election.
BOUNDARY = re.compile(rb" - (Reading configuration from: |(LOOKING|FOLLOWING|LEADING|OBSERVING)$)")


TIME_SIZE = len("2024-01-01 00:00:00,000")


class Cut(NamedTuple):
    name: str
    kept: Mapping[str, slice]
    """the bytes that remain of each log that is cut, by the server's folder"""


WHOLE = Cut("whole", {})


def list_cuts(evidence: Path) -> Iterator[Cut]:
    """Cut each log at each start and election, in both directions; and let all logs begin at each leader's election."""
    logs = {
        log.parent.name: split_records(log.read_bytes()) for log in sorted(evidence.glob(f"*/{LOG_NAME}"))
    }
    for server, records in logs.items():
        for record in records:
            if not (boundary := BOUNDARY.search(record.text)):
                continue
            if record.offset:
                yield Cut(f"{server}-from-{record.offset}", {server: slice(record.offset, None)})
            yield Cut(f"{server}-until-{record.offset}", {server: slice(record.offset)})
            if boundary[2] == b"LEADING":
                time = record.text[:TIME_SIZE]
                kept = {
                    name: slice(sum(len(each.text) for each in log if each.text[:TIME_SIZE] < time), None)
                    for name, log in logs.items()
                }
                yield Cut(f"all-from-{server}-{record.offset}", kept)


def write_cut(evidence: Path, cut: Cut, target: Path, *, has_disks: bool) -> None:
    shutil.copytree(evidence, target, ignore=None if has_disks else shutil.ignore_patterns("version-2"))
    for server, kept in cut.kept.items():
        log = target / server / LOG_NAME
        log.write_bytes(log.read_bytes()[kept])
