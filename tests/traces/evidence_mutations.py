"""Mutations that remove whole sources of evidence from a recording."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING

from tests.traces.mutation import mutation

if TYPE_CHECKING:
    from pathlib import Path
    from random import Random

# The files of each source. Configuration files are never removed.
PATTERNS_BY_SOURCE = {
    "log": ("s*/zookeeper*.log",),
    "disk": ("s*/version-2", "disk-images"),
    "client": ("client-ops.jsonl",),
    "wire": ("*.pcap",),
}


def keep_sources(folder: Path, *sources: str) -> None:
    """Delete the files of all other sources."""
    for source, patterns in PATTERNS_BY_SOURCE.items():
        for path in (
            [p for pattern in patterns for p in folder.glob(pattern)] if source not in sources else ()
        ):
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink()


@mutation("log", "Only the logs were collected.", legal=True, loses=True)
def only_logs(folder: Path, random: Random) -> bool:
    keep_sources(folder, "log")
    return True


@mutation("disk", "Only the disks were collected.", legal=True, loses=True)
def only_disks(folder: Path, random: Random) -> bool:
    keep_sources(folder, "disk")
    return True


@mutation("client", "Only the client history was collected.", legal=True, loses=True)
def only_the_client_history(folder: Path, random: Random) -> bool:
    keep_sources(folder, "client")
    return True


@mutation("wire", "Only the packets were captured.", legal=True, loses=True)
def only_the_capture(folder: Path, random: Random) -> bool:
    keep_sources(folder, "wire")
    return True


@mutation("wire", "Only the logs and the capture were collected.", legal=True, loses=True)
def only_logs_and_capture(folder: Path, random: Random) -> bool:
    keep_sources(folder, "log", "wire")
    return True
