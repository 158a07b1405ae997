"""The disk of one server as a track: epochs, snapshots, then the records of its log in the order of files.

The files are those of its folder ``version-2``, or of both if ``dataLogDir`` is another than ``dataDir``. Which of
them are what, and their order, is as ``Util.getZxidFromName`` and ``Util.sortDataDir`` decide it. What a server would
make of it at its next start is for `effective` to say.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.config.config_string import CONFIG
from zabcheck.formats.disk import epoch_files
from zabcheck.formats.disk.epoch_files import ACCEPTED, CURRENT, IDENTITY, UPDATING
from zabcheck.formats.disk.snapshot import Nodes
from zabcheck.formats.disk.transaction_log import FRAME, Records
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams import snappy
from zabcheck.formats.transactions import HEADER, MULTI, RECONFIG, decode, identity
from zabcheck.formats.zxids import zxid_in
from zabcheck.traces import event as e
from zabcheck.traces.membership.config_events import found_in, proposed_in

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.track import Track

LEFT_OVER = (f"{ACCEPTED}.tmp", f"{CURRENT}.tmp", "initialize")
"""Files that belong there and say nothing: an epoch on the way to its file, and leave to begin without data."""


def read(files: Iterable[Source], track: Track, name: str = "", *, detail: bool = False) -> Iterator[e.Event]:
    """The events of a disk; ``name`` is that of the image, ``detail`` as for `read_log`.

    If the track is about no server yet, a file ``myid`` among them decides.
    """
    by_name: dict[str, Source] = {}
    for source in files:
        if source.base in by_name and source.base != IDENTITY:
            raise UnreadableError(
                source.name,
                None,
                f"there is also {by_name[source.base].name}; these are the files of two servers",
            )
        by_name[source.base] = source
    if IDENTITY in by_name and track.server is None:
        track.server = epoch_files.read(by_name[IDENTITY])
    yield track.event(e.Image, "", name=name)
    accepted, current = by_name.get(ACCEPTED), by_name.get(CURRENT)
    try:
        epochs = [epoch_files.read(file) if file else None for file in (accepted, current)]
    except UnreadableError as error:
        yield track.event(e.Damaged, "", what=str(error))
    else:
        if accepted or current:
            place = " and ".join(file.name for file in (accepted, current) if file)
            updating = UPDATING in by_name
            yield track.event(e.Epochs, place, accepted=epochs[0], current=epochs[1], updating=updating)
    snapshots = _numbered(by_name, "snapshot")
    logs = _numbered(by_name, "log")
    known = {ACCEPTED, CURRENT, UPDATING, IDENTITY, *LEFT_OVER, *(source.base for source in snapshots + logs)}
    for base, source in sorted(by_name.items()):
        if base not in known:
            yield track.event(e.Unrecognised, source.name, what="a file that does not belong there")
    for source in snapshots:
        yield from read_snapshot(source, track)
    last = None
    for source in logs:
        try:
            for event in read_log(source, track, detail=detail):
                yield event
                if type(event) is e.Record:
                    last = event.zxid
        except UnreadableError as error:
            yield track.event(e.Damaged, "", what=str(error), last=last)
        else:
            if type(event) is e.Torn and event.at.endswith("at byte 0"):
                what = f"{source.name}: the file is empty; not every release starts with it"
                yield track.event(e.Damaged, "", what=what, last=last)


def _numbered(files: dict[str, Source], prefix: str) -> list[Source]:
    found = [(zxid, base) for base in files if (zxid := zxid_in(base, prefix)) is not None]
    return [files[base] for _, base in sorted(found)]


def read_log(
    source: Source, track: Track, *, detail: bool = False
) -> Iterator[e.LogFile | e.Record | e.Torn | e.Unrecognised | e.Configured]:
    """The events of a file whose name is ``log.<zxid>``; with ``detail`` also paths, data and digest of each record."""
    if (zxid := zxid_in(source.base, "log")) is None:
        raise UnreadableError(source.name, None, "a transaction log is called log.<zxid>")
    yield track.event(e.LogFile, source.name, zxid=e.Hex(zxid))
    place = f"{source.name} at byte "
    records = Records(source)
    name, server, unpack = track.name, track.server, HEADER.unpack_from
    for offset, checksum, payload in records:
        if len(payload) < HEADER.size:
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
            body=e.Hex(checksum << 32 | len(payload)) if kind != MULTI else e.Hex(identity(payload)),
            type=kind,
            session=e.Hex(session),
            cxid=cxid,
        )
        if detail:
            whole = decode(payload, source.name, offset + FRAME.size)
            record.path, record.digest = whole.path, whole.digest
            record.made, record.gone = whole.made, whole.gone
            if (value := whole.value) is not None:
                record.value = e.Hex(value)
        yield record
        if kind == RECONFIG:
            yield from (track.event(e.Configured, record.at, **fields) for fields in proposed_in(payload))
    if records.torn is not None:
        yield track.event(e.Torn, f"{place}{records.torn}")
    if records.strange is not None:
        yield track.event(
            e.Unrecognised,
            f"{place}{records.strange}",
            what="bytes behind the end of the log, which a server does not look at",
        )


def read_snapshot(source: Source, track: Track) -> Iterator[e.Snapshot | e.Unrecognised | e.Configured]:
    """The event of a file whose name is ``snapshot.<zxid>``; if it is damaged, another says where."""
    if (zxid := zxid_in(source.base, "snapshot")) is None:
        raise UnreadableError(source.name, None, "a snapshot is called snapshot.<zxid>")
    nodes = Nodes(snappy.unpacked(source) if source.base.lower().endswith(".snappy") else source)
    damage, texts = None, []
    try:
        texts = [node.data for node in nodes if node.path == CONFIG]
    except UnreadableError as error:
        damage = str(error)
    yield track.event(
        e.Snapshot,
        source.name,
        zxid=e.Hex(zxid),
        valid=damage is None,
        digest=nodes.ending.digest,
        digest_zxid=None if nodes.ending.digest_zxid is None else e.Hex(nodes.ending.digest_zxid),
    )
    yield from (
        track.event(e.Configured, source.name, **fields) for text in texts for fields in found_in(text)
    )
    if damage is not None:
        yield track.event(e.Unrecognised, source.name, what=damage)
    if nodes.ending.rest is not None:
        yield track.event(
            e.Unrecognised, f"{source.name} at byte {nodes.ending.rest}", what="bytes behind the snapshot"
        )
