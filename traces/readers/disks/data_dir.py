"""Reads one server's data directory as a track: epoch files, snapshots, then transaction log records.

The input is the server's ``version-2`` folder, or both folders if ``dataLogDir`` differs from ``dataDir``. Files
are recognized and ordered as by ``Util.getZxidFromName`` and ``Util.sortDataDir``. This module only reports the
contents; `rules.recovery` determines what a server would recover from them.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from struct import Struct
from typing import TYPE_CHECKING, Literal, NamedTuple

from zabcheck.formats.config.config_string import CONFIG_NODE
from zabcheck.formats.data_tree import OPEN_ACL_KEY
from zabcheck.formats.disk import epoch_files, native
from zabcheck.formats.disk.epoch_files import (
    ACCEPTED_EPOCH,
    CURRENT_EPOCH,
    EPOCH_FILES,
    MYID,
    PENDING_EPOCH,
    UPDATING_EPOCH,
)
from zabcheck.formats.disk.snapshot import looks_finished, open_snapshot
from zabcheck.formats.disk.transaction_log import (
    RECORD_PREFIX,
    BlankLogError,
    IgnoredRecordsError,
    RecordBlock,
    TxnLogReader,
)
from zabcheck.formats.errors import UncaughtError, UnreadableError
from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.formats.jute import DEFAULT_LENGTH_LIMIT, encode_long
from zabcheck.formats.transactions import (
    MULTI,
    RECONFIG,
    TXN_HEADER,
    decode_txn,
    fingerprint_txn,
    fingerprint_without_digest,
)
from zabcheck.formats.zxids import parse_zxid_from_name
from zabcheck.traces.event import (
    Configured,
    Damaged,
    Epochs,
    Hex,
    Image,
    LogFile,
    Record,
    Snapshot,
    Torn,
    Unrecognised,
)
from zabcheck.traces.membership.config_events import parse_config_text, parse_reconfig_transaction
from zabcheck.traces.readers.disks.record_runs import RecordRun
from zabcheck.traces.readers.supervision import report_reading
from zabcheck.traces.threads import choose_thread_count, map_in_threads

if TYPE_CHECKING:
    from zabcheck.formats.disk.snapshot import SnapshotTrailer
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.track import Track

# Expected files that carry no evidence: a partly written epoch file, and the marker that allows an empty start.
IGNORED_FILES = (f"{ACCEPTED_EPOCH}.tmp", "initialize")
_KEY_AND_CZXID = Struct(">qQ")


def summarize_damage(text: str) -> str:
    """Turn an event's ``PATH: PROBLEM`` into ``FILE: PROBLEM``. The file is followed by the position, if any.

    The event schema stores only the text. In older event files, it may end with ``; CONSEQUENCE``.
    """
    path, _, description = text.partition(": ")
    return f"{path.rpartition('/')[2]}: {description.partition('; ')[0]}"


def read_data_dir(
    files: Iterable[Source],
    track: Track,
    name: str = "",
    *,
    detail: bool = False,
    has_runs: bool = False,
    scans: Mapping[Source, SnapshotScan] | None = None,
) -> Iterator[Base]:
    """Yield the events of one disk image called ``name``. See `read_transaction_log` for ``detail``.

    If the track has no server yet, it is taken from a ``myid`` among the files. With ``has_runs`` and without
    ``detail``, a `RecordRun` may replace `Record` events. The snapshots in ``scans`` are not read again.
    """
    by_name: dict[str, Source] = {}
    for source in files:
        if source.basename in by_name and source.basename != MYID:
            raise UnreadableError(
                source.name,
                None,
                f"the same server already has {by_name[source.basename].name}",
                hint="put each server's files in a separate directory",
            )
        by_name[source.basename] = source
    if MYID in by_name and track.server is None:
        track.server = epoch_files.read_long(by_name[MYID])
    yield track.create_event(Image, "", name=name)
    yield from _read_epoch_files(by_name, track)
    snapshots = [source for _, source in sort_by_zxid(by_name.values(), "snapshot")]
    logs = [source for _, source in sort_by_zxid(by_name.values(), "log")]
    known = {*EPOCH_FILES, MYID, *IGNORED_FILES, *(source.basename for source in snapshots + logs)}
    for basename, source in sorted(by_name.items()):
        if basename not in known:
            yield track.create_event(Unrecognised, source.name, what="unexpected file in a data directory")
    for source in snapshots:
        yield from read_snapshot(source, track, scans.get(source) if scans else None)
    last = None
    for source in logs:
        records, error = TxnLogReader(source), None
        try:
            for event in _convert_log_records(records, track, detail=detail, has_runs=has_runs):
                yield event
                if type(event) is Record:
                    last = event.zxid
                elif type(event) is RecordRun:
                    last = Hex(event.last_zxid)
        except UnreadableError as raised:
            error = raised
        if records.torn_length > DEFAULT_LENGTH_LIMIT:
            reason = (
                f"an incomplete record has the length {records.torn_length}, above the default jute.maxbuffer"
            )
            error = UnreadableError(source.name, records.torn_offset, reason)
        if isinstance(error, IgnoredRecordsError):
            ignored = Hex(error.last_zxid)
            yield track.create_event(Damaged, "", what=str(error), last=last, fault="ignored", zxid=ignored)
        elif error:
            fault = "blank" if isinstance(error, BlankLogError) else "corrupt"
            yield track.create_event(Damaged, "", what=str(error), last=last, fault=fault)
        elif records.torn_offset == 0:
            yield track.create_event(
                Damaged, "", what=f"{source.name}: the file is empty", last=last, fault="empty"
            )


def _read_epoch_files(by_name: Mapping[str, Source], track: Track) -> Iterator[Damaged | Epochs]:
    epochs: dict[str, int] = {}
    for name in (ACCEPTED_EPOCH, CURRENT_EPOCH, PENDING_EPOCH):
        try:
            epochs |= {name: epoch_files.read_long(by_name[name])} if name in by_name else {}
        except UnreadableError as error:
            yield track.create_event(Damaged, "", what=str(error))
    if epochs:
        yield track.create_event(
            Epochs,
            " and ".join(by_name[name].name for name in epochs),
            accepted=epochs.get(ACCEPTED_EPOCH),
            current=epochs.get(CURRENT_EPOCH),
            updating=UPDATING_EPOCH in by_name,
            pending=epochs.get(PENDING_EPOCH),
        )


def sort_by_zxid(files: Iterable[Source], prefix: str) -> list[tuple[int, Source]]:
    """Return (zxid, file) for the files named ``<prefix>.<zxid>``, in zxid order."""
    by_zxid = [
        (zxid, file) for file in files if (zxid := parse_zxid_from_name(file.basename, prefix)) is not None
    ]
    return sorted(by_zxid, key=lambda entry: (entry[0], entry[1].basename))


def read_transaction_log(source: Source, track: Track, *, detail: bool = False) -> Iterator[Base]:
    """Yield the events of a ``log.<zxid>`` file.

    With ``detail``, decode each record for its path, data checksum and digest, which is slower.
    """
    return _convert_log_records(TxnLogReader(source), track, detail=detail)


def _convert_log_records(
    records: TxnLogReader, track: Track, *, detail: bool, has_runs: bool = False
) -> Iterator[Base]:
    """Yield a `LogFile` event, an event per record or run, and an event for a torn record or trailing garbage."""
    source = records.source
    if (zxid := parse_zxid_from_name(source.basename, "log")) is None:
        raise UnreadableError(source.name, None, "the name of a transaction log must be log.<zxid>")
    yield track.create_event(LogFile, source.name, zxid=Hex(zxid))
    location = f"{source.name} at byte "
    name, server, unpack = track.name, track.server, TXN_HEADER.unpack_from
    for item in records.read() if has_runs and not detail else records:
        if isinstance(item, RecordBlock):
            yield track.create_event(
                RecordRun, source.name, zxid=item.first_zxid, length=len(item), block=item
            )
            track.length += len(item) - 1
            continue
        offset, checksum, payload = item
        if len(payload) < TXN_HEADER.size:
            raise UnreadableError(
                source.name, offset, f"a record of {len(payload)} bytes is too short for a header"
            )
        session, cxid, zxid, time, kind = unpack(payload)
        # Inlined `Track.create_event`: this loop runs once per transaction.
        seq = track.length
        track.length = seq + 1
        record = Record(
            track=name,
            seq=seq,
            server=server,
            wall=time / 1000,
            at=f"{location}{offset}",
            zxid=Hex(zxid),
            body=Hex(checksum << 32 | len(payload)) if kind != MULTI else Hex(fingerprint_txn(payload)),
            bare_body=Hex(bare) if (bare := fingerprint_without_digest(payload)) else None,
            type=kind,
            session=Hex(to_unsigned64(session)),
            cxid=cxid,
        )
        if detail:
            transaction = decode_txn(payload, source.name, offset + RECORD_PREFIX.size)
            record.path, record.digest = transaction.path, transaction.digest
            record.made, record.gone = transaction.created_paths, transaction.deleted_paths
            if (value := transaction.data_fingerprint) is not None:
                record.value = Hex(value)
        yield record
        if kind == RECONFIG:
            yield from (
                track.create_event(Configured, record.at, **fields)
                for fields in parse_reconfig_transaction(payload)
            )
    if records.torn_offset is not None:
        yield track.create_event(Torn, f"{location}{records.torn_offset}")
    if records.garbage_offset is not None:
        yield track.create_event(
            Unrecognised,
            f"{location}{records.garbage_offset}",
            what="trailing bytes after the end of the log, which ZooKeeper ignores",
        )


class SnapshotScan(NamedTuple):
    """The trailer, configuration data and damage of a snapshot, and the signs that it is fuzzy."""

    trailer: SnapshotTrailer
    # The data of ``/zookeeper/config``.
    configs: list[bytes | None]
    fault: Literal["unfinished", "corrupt", "fatal"] | None = None
    damage: str | None = None
    # Whether a znode has a key that the ACL table lacks.
    lacks_acl: bool = False
    # By path, the czxid of each znode that has a child, and was created after the zxid in the file's name.
    new_parents: Mapping[str, int] = {}


def scan_snapshot(source: Source, report: Callable[[str], None] = lambda _: None) -> SnapshotScan:
    """Read a snapshot without keeping its tree."""
    nodes, config_path = open_snapshot(source), CONFIG_NODE.encode()
    nodes.on_refill = lambda: report(source.name)
    zxid = parse_zxid_from_name(source.basename, "snapshot") or 0
    configs, lacks_acl, acl_keys = [], False, b""
    new_nodes: dict[bytes, int] = {}
    new_parents: dict[str, int] = {}

    def skip(buffer: bytes, position: int) -> int:
        return native.skip_nodes(buffer, position, zxid, acl_keys)

    try:
        for path, data, tail in nodes.read_encoded(skip if native.IS_AVAILABLE else None):
            acl_keys = acl_keys or b"".join(sorted(map(encode_long, (*nodes.acls, OPEN_ACL_KEY))))
            key, czxid = _KEY_AND_CZXID.unpack_from(tail)
            lacks_acl |= key != OPEN_ACL_KEY and key not in nodes.acls
            if czxid > zxid:
                new_nodes[path] = czxid
                if (parent := path.rpartition(b"/")[0]) in new_nodes:
                    new_parents[parent.decode("utf-8", "replace")] = new_nodes[parent]
            if path == config_path:
                configs.append(data)
    except UnreadableError as error:
        if not looks_finished(source):
            return SnapshotScan(nodes.trailer, [], "unfinished", str(error))
        return SnapshotScan(
            nodes.trailer, [], "fatal" if isinstance(error, UncaughtError) else "corrupt", str(error)
        )
    return SnapshotScan(nodes.trailer, configs, lacks_acl=lacks_acl, new_parents=new_parents)


def scan_snapshots(files: Iterable[Source], scans: dict[Source, SnapshotScan]) -> None:
    """Add the snapshots among ``files`` that ``scans`` lacks, in parallel. Does nothing without the C extension."""
    if native.IS_AVAILABLE:
        sources = [source for _, source in sort_by_zxid(files, "snapshot") if source not in scans]
        results = map_in_threads(
            scan_snapshot, sources, lambda _: report_reading(), choose_thread_count(sources)
        )
        scans.update(zip(sources, results, strict=True))


def read_snapshot(
    source: Source, track: Track, scan: SnapshotScan | None = None
) -> Iterator[Snapshot | Unrecognised | Configured]:
    """Yield the events of a ``snapshot.<zxid>`` file: the snapshot, its configuration, and any damage."""
    if (zxid := parse_zxid_from_name(source.basename, "snapshot")) is None:
        raise UnreadableError(source.name, None, "the name of a snapshot must be snapshot.<zxid>")
    trailer, configs, fault, damage, *_ = scan or scan_snapshot(source)
    yield track.create_event(
        Snapshot,
        source.name,
        zxid=Hex(zxid),
        valid=damage is None,
        fault=fault,
        digest=trailer.digest,
        digest_zxid=None if trailer.digest_zxid is None else Hex(trailer.digest_zxid),
    )
    yield from (
        track.create_event(Configured, source.name, **fields)
        for text in configs
        for fields in parse_config_text(text)
    )
    if damage is not None:
        yield track.create_event(Unrecognised, source.name, what=damage)
    if trailer.unknown_data_offset is not None:
        yield track.create_event(
            Unrecognised,
            f"{source.name} at byte {trailer.unknown_data_offset}",
            what="trailing bytes after the end of the snapshot",
        )
