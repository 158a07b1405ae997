"""Finds the first znodes that lost transactions changed, by decoding their copies."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import suppress
from operator import itemgetter
from typing import TYPE_CHECKING

from zabcheck.formats.disk.transaction_log import TxnLogReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import decode_txn, fingerprint_txn, list_changed_paths
from zabcheck.traces.event import Record
from zabcheck.traces.results.location import parse_event_location
from zabcheck.traces.results.losses import MAX_CHANGED_PATHS

if TYPE_CHECKING:
    from zabcheck.traces.event import Operation
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.incident import DataLoss


def find_changed_paths(
    changes: Iterable[tuple[DataLoss, Record | Operation]], recording: OpenRecording
) -> dict[DataLoss, tuple[str, ...]]:
    """Return the first paths of each loss in zxid order, given its records and its acknowledged writes."""
    events = list(changes)
    decoded = dict(_decode_records((event for _, event in events if isinstance(event, Record)), recording))
    found: dict[DataLoss, list[tuple[int, str]]] = defaultdict(list)
    for loss, event in events:
        zxid, paths = event.zxid or 0, [event.path, *event.gone]
        if isinstance(event, Record):
            # A record from an event file has only the paths that were exported with it.
            paths = [*decoded.get((zxid, event.body), (*event.made, *paths))]
        found[loss] += ((zxid, path) for path in paths if path)
    return {
        loss: tuple(dict.fromkeys(path for _, path in sorted(pairs, key=itemgetter(0))))[:MAX_CHANGED_PATHS]
        for loss, pairs in found.items()
    }


def _decode_records(
    records: Iterable[Record], recording: OpenRecording
) -> Iterator[tuple[tuple[int, int], tuple[str, ...]]]:
    """Yield the zxid and fingerprint of each record, with its paths.

    Redaction hides a record's folder, so all of its server's files of that name are read.
    """
    # By server and file name.
    offsets: dict[tuple[int | None, str], set[int]] = defaultdict(set)
    for record in {(record.zxid, record.body): record for record in records}.values():
        location = parse_event_location(record.at)
        if location.unit == "byte":
            offsets[record.server, location.file.rpartition("/")[2]].add(location.number)
    for sid, folders in recording.files.disks.items():
        for source in (source for sources in folders.values() for source in sources):
            if not (wanted := offsets.get((sid, source.basename))):
                continue
            last = max(wanted)
            with suppress(UnreadableError):  # the rules report damage
                for offset, _, payload in TxnLogReader(source):
                    if offset in wanted:
                        transaction = decode_txn(payload, source.name)
                        paths = map(
                            recording.redact_znode_path, list_changed_paths(transaction.effective_operations)
                        )
                        yield (transaction.zxid, fingerprint_txn(payload)), tuple(paths)
                    if offset >= last:
                        break
