"""The disk of one server as a track: epochs, snapshots, then the records of its log in the order of files.

The files are those of its folder ``version-2``, or of both if ``dataLogDir`` is another than ``dataDir``. Which of
them are what, and their order, is as ``Util.getZxidFromName`` and ``Util.sortDataDir`` decide it. What a server would
make of it at its next start is for `effective` to say.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.config.config_string import CONFIG_NODE
from zabcheck.formats.disk import epoch_files
from zabcheck.formats.disk.epoch_files import ACCEPTED_EPOCH, CURRENT_EPOCH, MYID, UPDATING_EPOCH
from zabcheck.formats.disk.snapshot import SnapshotReader
from zabcheck.formats.disk.transaction_log import RECORD_PREFIX, TxnLogReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams import snappy
from zabcheck.formats.transactions import MULTI, RECONFIG, TXN_HEADER, decode_txn, fingerprint_txn
from zabcheck.formats.zxids import parse_zxid_from_name
from zabcheck.traces import event as e
from zabcheck.traces.membership.config_events import parse_config_text, parse_reconfig_transaction

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.track import Track

IGNORED_FILES = (f"{ACCEPTED_EPOCH}.tmp", f"{CURRENT_EPOCH}.tmp", "initialize")
"""Files that belong there and say nothing: an epoch on the way to its file, and leave to begin without data."""


def read_data_dir(
    files: Iterable[Source], track: Track, name: str = "", *, detail: bool = False
) -> Iterator[e.Event]:
    """The events of a disk; ``name`` is that of the image, ``detail`` as for `read_log`.

    If the track is about no server yet, a file ``myid`` among them decides.
    """
    by_name: dict[str, Source] = {}
    for source in files:
        if source.basename in by_name and source.basename != MYID:
            raise UnreadableError(
                source.name,
                None,
                f"there is also {by_name[source.basename].name}; these are the files of two servers",
            )
        by_name[source.basename] = source
    if MYID in by_name and track.server is None:
        track.server = epoch_files.read_long(by_name[MYID])
    yield track.create_event(e.Image, "", name=name)
    accepted, current = by_name.get(ACCEPTED_EPOCH), by_name.get(CURRENT_EPOCH)
    try:
        epochs = [epoch_files.read_long(file) if file else None for file in (accepted, current)]
    except UnreadableError as error:
        yield track.create_event(e.Damaged, "", what=str(error))
    else:
        if accepted or current:
            place = " and ".join(file.name for file in (accepted, current) if file)
            updating = UPDATING_EPOCH in by_name
            yield track.create_event(
                e.Epochs, place, accepted=epochs[0], current=epochs[1], updating=updating
            )
    snapshots = _sort_by_zxid(by_name, "snapshot")
    logs = _sort_by_zxid(by_name, "log")
    known = {
        ACCEPTED_EPOCH,
        CURRENT_EPOCH,
        UPDATING_EPOCH,
        MYID,
        *IGNORED_FILES,
        *(source.basename for source in snapshots + logs),
    }
    for base, source in sorted(by_name.items()):
        if base not in known:
            yield track.create_event(e.Unrecognised, source.name, what="a file that does not belong there")
    for source in snapshots:
        yield from read_snapshot(source, track)
    last = None
    for source in logs:
        try:
            for event in read_transaction_log(source, track, detail=detail):
                yield event
                if type(event) is e.Record:
                    last = event.zxid
        except UnreadableError as error:
            yield track.create_event(e.Damaged, "", what=str(error), last=last)
        else:
            if type(event) is e.Torn and event.at.endswith("at byte 0"):
                what = f"{source.name}: the file is empty; not every release starts with it"
                yield track.create_event(e.Damaged, "", what=what, last=last)


def _sort_by_zxid(files: dict[str, Source], prefix: str) -> list[Source]:
    found = [(zxid, base) for base in files if (zxid := parse_zxid_from_name(base, prefix)) is not None]
    return [files[base] for _, base in sorted(found)]


def read_transaction_log(
    source: Source, track: Track, *, detail: bool = False
) -> Iterator[e.LogFile | e.Record | e.Torn | e.Unrecognised | e.Configured]:
    """The events of a file whose name is ``log.<zxid>``; with ``detail`` also paths, data and digest of each record."""
    if (zxid := parse_zxid_from_name(source.basename, "log")) is None:
        raise UnreadableError(source.name, None, "a transaction log is called log.<zxid>")
    yield track.create_event(e.LogFile, source.name, zxid=e.Hex(zxid))
    place = f"{source.name} at byte "
    records = TxnLogReader(source)
    name, server, unpack = track.name, track.server, TXN_HEADER.unpack_from
    for offset, checksum, payload in records:
        if len(payload) < TXN_HEADER.size:
            raise UnreadableError(source.name, offset, f"a record of {len(payload)} bytes has no header")
        session, cxid, zxid, time, kind = unpack(payload)
        seq = track.length
        track.length = seq + 1
        record = e.Record(
            track=name,
            seq=seq,
            server=server,
            wall=time / 1000,
            at=f"{place}{offset}",
            zxid=e.Hex(zxid),
            body=e.Hex(checksum << 32 | len(payload)) if kind != MULTI else e.Hex(fingerprint_txn(payload)),
            type=kind,
            session=e.Hex(session),
            cxid=cxid,
        )
        if detail:
            whole = decode_txn(payload, source.name, offset + RECORD_PREFIX.size)
            record.path, record.digest = whole.path, whole.digest
            record.made, record.gone = whole.created_paths, whole.deleted_paths
            if (value := whole.data_fingerprint) is not None:
                record.value = e.Hex(value)
        yield record
        if kind == RECONFIG:
            yield from (
                track.create_event(e.Configured, record.at, **fields)
                for fields in parse_reconfig_transaction(payload)
            )
    if records.torn_offset is not None:
        yield track.create_event(e.Torn, f"{place}{records.torn_offset}")
    if records.garbage_offset is not None:
        yield track.create_event(
            e.Unrecognised,
            f"{place}{records.garbage_offset}",
            what="bytes behind the end of the log, which a server does not look at",
        )


def read_snapshot(source: Source, track: Track) -> Iterator[e.Snapshot | e.Unrecognised | e.Configured]:
    """The event of a file whose name is ``snapshot.<zxid>``; if it is damaged, another says where."""
    if (zxid := parse_zxid_from_name(source.basename, "snapshot")) is None:
        raise UnreadableError(source.name, None, "a snapshot is called snapshot.<zxid>")
    nodes = SnapshotReader(
        snappy.decompress_source(source) if source.basename.lower().endswith(".snappy") else source
    )
    damage, texts = None, []
    try:
        texts = [node.data for node in nodes if node.path == CONFIG_NODE]
    except UnreadableError as error:
        damage = str(error)
    yield track.create_event(
        e.Snapshot,
        source.name,
        zxid=e.Hex(zxid),
        valid=damage is None,
        digest=nodes.trailer.digest,
        digest_zxid=None if nodes.trailer.digest_zxid is None else e.Hex(nodes.trailer.digest_zxid),
    )
    yield from (
        track.create_event(e.Configured, source.name, **fields)
        for text in texts
        for fields in parse_config_text(text)
    )
    if damage is not None:
        yield track.create_event(e.Unrecognised, source.name, what=damage)
    if nodes.trailer.unknown_data_offset is not None:
        yield track.create_event(
            e.Unrecognised,
            f"{source.name} at byte {nodes.trailer.unknown_data_offset}",
            what="bytes behind the snapshot",
        )
