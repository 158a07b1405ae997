"""Compares what a choice says that it gives up and brings back with the markers on the disks and in the live tree."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.real.diagnosis.disk import read_log
from tests.real.diagnosis.random_operator.run import name_transaction
from tests.real.diagnosis.writes import MARKER

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path


def read_times(folder: Path) -> dict[str, int]:
    """Return the time, in ms, of each transaction in the logs below a folder. A marker's key is its path."""
    records = (record for log in folder.rglob("log.*") for record in read_log(log.read_bytes()))
    return {name_transaction(record): record.millis for record in records}


def select_markers(writes: Mapping) -> set[str]:
    return set(filter(MARKER.fullmatch, [*writes["paths"], *writes["other_paths"]]))


def find_false_lines(
    loss: Mapping, live: set[str], lost: set[str], revived: set[str], times: Mapping[str, int]
) -> Iterator[str]:
    """Yield each false statement of a choice.

    ``live`` has the markers that the servers serve, ``lost`` the supplied ones that they lack, and ``revived`` the live
    ones that only a copy had. Markers are only some of the client writes, so they bound a count from below.
    """
    given_up, brought_back = loss["given_up"], loss["brought_back"]
    if present := select_markers(given_up) & live:
        yield f"given_up names {sorted(present)}, which the tree has"
    if absent := select_markers(brought_back) - live:
        yield f"brought_back names {sorted(absent)}, which the tree lacks"
    for key, expected in (("given_up", lost), ("brought_back", revived)):
        writes = loss[key]
        named = select_markers(writes)
        if omitted := expected - named:
            yield f"{key} omits {sorted(omitted)}"
        if not writes["is_count_exact"]:
            continue
        if writes["count"] < len(named):
            yield f"{key} counts {writes['count']} writes, but names {len(named)} markers"
        elif any(
            not writes["first_time"] <= times[path] <= writes["last_time"] for path in named & times.keys()
        ):
            yield f"{key} names a marker outside its times"
