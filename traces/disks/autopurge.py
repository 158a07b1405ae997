"""Predicts whether the purge at a server's start (``DatadirCleanupManager``) deletes the snapshot that it needs.

The purge keeps the newest snapshots that look finished, whether or not they load, and the logs that follow them.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.formats.config.java_properties import JavaProperty
from zabcheck.formats.config.settings import PURGE_INTERVAL_KEY, parse_purge_interval
from zabcheck.model.zookeeper.catalog.versions import FIXED, is_in_ranges
from zabcheck.traces.results.recovery import StartFailure

if TYPE_CHECKING:
    from zabcheck.traces.history.data_directory import DataDirectory
    from zabcheck.traces.ingest.settings import Settings
    from zabcheck.traces.results.recovery import Recovery

MIN_RETAINED = 3
COUNTS_UNFINISHED = "up to 3.5.x"  # ZOOKEEPER-3231


def add_purge(recovery: Recovery, directory: DataDirectory, settings: Settings, release: str) -> Recovery:
    """Return the recovery as a failure, with its repair, if damaged snapshots displace the one that loads."""
    loaded = directory.newest_valid_snapshot
    # A plan may copy the files to any server.
    retained = min(_list_retained_counts(settings), default=None)
    if loaded is None or retained is None or recovery.reason:
        return recovery
    counts_unfinished = release != FIXED and is_in_ranges(release, COUNTS_UNFINISHED)
    damaged = tuple(
        each.name
        for each in directory.snapshots
        if each.event.zxid > loaded.event.zxid and (counts_unfinished or each.event.fault != "unfinished")
    )
    if len(damaged) < retained:
        return recovery
    return replace(
        recovery,
        zxid=None,
        failure=StartFailure.PURGE,
        file=loaded.name,
        reason=f"{loaded.name}: autopurge would delete it at the start, and keep only later, damaged snapshots",
        last_readable=recovery.zxid,
        repair=damaged,
    )


def _list_retained_counts(settings: Settings) -> Iterator[int]:
    """Yield the number of snapshots that the purge keeps, for each zoo.cfg that enables it."""
    for each in settings.by_path.values():
        if _may_purge(each.get(PURGE_INTERVAL_KEY, "0")):
            count = MIN_RETAINED
            with suppress(ValueError):
                count = max(int(each.get("autopurge.snapRetainCount", "")), MIN_RETAINED)
            yield count


def _may_purge(interval: str) -> bool:
    try:
        return parse_purge_interval(JavaProperty(PURGE_INTERVAL_KEY, interval, "zoo.cfg")) > 0
    except UsageError:
        return True  # the operator must correct the value before a start
