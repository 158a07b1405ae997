"""Finds the logged operations that a release does not apply, as after a rollback or during an upgrade.

``DataTree.processTxn`` abandons a multi at an unknown type, keeps its earlier operations, and logs that only at DEBUG.

If a multi creates ``/a`` with ``create``, ``/b`` with ``create2``, and then ``/c``, release 3.8.1 replays only ``/a``.
A validation reports the loss while the server runs the older release and keeps an earlier snapshot with all later logs.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import TYPE_NAMES, decode_txn, list_changed_paths, list_txn_types
from zabcheck.model.zookeeper.catalog.client_behavior import BEHAVIOR_RELEASES
from zabcheck.model.zookeeper.catalog.versions import FIXED, is_in_ranges
from zabcheck.traces.readers.disks.log_index import PROGRESS_INTERVAL, read_segments
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from zabcheck.traces.readers.disks.log_index import LogSegment

# The releases that apply a type alone, and inside a multi. All releases apply the other types.
RELEASES_BY_TYPE = {
    "create2": ("since 3.5.0", BEHAVIOR_RELEASES["multi_creates_with_stat"]),  # ZOOKEEPER-4026
    "reconfig": ("since 3.5.0", "since 3.5.0"),
    "createContainer": ("since 3.5.1", "since 3.5.1"),
    "deleteContainer": ("since 3.5.1", "since 3.5.1"),
    "createTTL": ("since 3.5.3", "since 3.5.3"),
}


def list_unapplied_changes(
    select: Callable[[], Iterable[LogSegment]], release: str
) -> Iterator[tuple[int, str]]:
    """Yield the zxid and path of each change that the release omits. ``select`` is not called if it knows all types."""
    alone, in_multi = (
        {
            code
            for code, name in TYPE_NAMES.items()
            if name in RELEASES_BY_TYPE
            and release != FIXED
            and not is_in_ranges(release, RELEASES_BY_TYPE[name][column])
        }
        for column in (0, 1)
    )
    with suppress(UnreadableError):  # the prediction for the log's damage has precedence
        for zxid, payload in read_segments(select() if in_multi else ()):
            if zxid % PROGRESS_INTERVAL == 0:
                report_progress("checking the types of the transactions")
            outer, *inner = list_txn_types(payload)
            first = (
                0 if outer in alone else next((i for i, code in enumerate(inner) if code in in_multi), None)
            )
            if first is not None:
                omitted = decode_txn(payload, "a transaction").effective_operations[first:]
                yield from ((zxid, path) for path in list_changed_paths(omitted))
