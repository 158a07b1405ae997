"""Illegal and legal mutations of data directories."""

from __future__ import annotations

import gzip
import shutil
import struct
from itertools import pairwise
from typing import TYPE_CHECKING
from zlib import adler32

from tests.traces import artefacts
from tests.traces.mutation import mutation
from tests.traces.packets import capture, messages

if TYPE_CHECKING:
    from pathlib import Path
    from random import Random

COUNTER = artefacts.COUNTER


def _list_live_records(folder: Path) -> list[artefacts.Spot]:
    return [record for sid in artefacts.servers(folder) for record in artefacts.living(folder, sid)]


def _flip_value_bit(payload: bytes, random: Random) -> bytes | None:
    """Return the payload with one bit of the znode's data flipped, or ``None`` if it has no data."""
    span = artefacts.value_span(payload)
    if span is None:
        return None
    at = random.randrange(*span)
    return payload[:at] + bytes([payload[at] ^ 1]) + payload[at + 1 :]


def _is_on_another_server(folder: Path, record: artefacts.Spot) -> bool:
    """Return whether another server has a record with the same zxid."""
    return any(
        other.zxid == record.zxid
        for sid in artefacts.servers(folder)
        if sid != record.sid
        for other in artefacts.spots(folder, sid)
    )


def _find_acknowledged_writes(folder: Path) -> dict[int, str | None]:
    return {
        int(operation["zxid"], 16): artefacts.path_of(operation)
        for operation in artefacts.operations(folder)
        if artefacts.acknowledged(operation)
    }


# Records


@mutation(
    "disk",
    "Zxids are contiguous within an epoch, and no snapshot of this server covers the missing one.",
)
def record_removed(folder: Path, random: Random) -> bool:
    options = []
    for sid in artefacts.servers(folder):
        live_records = artefacts.living(folder, sid)
        zxids = {record.zxid for record in live_records}
        options += [
            record for record in live_records if record.zxid - 1 in zxids and record.zxid + 1 in zxids
        ]
    record = artefacts.pick(random, options)
    if record:
        for log in artefacts.logs(folder, record.sid):
            log.records = [p for p in log.records if artefacts.zxid_of(p) != record.zxid]
            log.write()
    return record is not None


@mutation(
    "disk",
    "A gap before the newest snapshot needs a SNAP, whose file outlives older snapshots.",
)
def record_under_a_snapshot_removed(folder: Path, random: Random) -> bool:
    options = []
    for sid in artefacts.servers(folder):
        zxids = {record.zxid for record in artefacts.spots(folder, sid)}
        snapshots = [int(path.name[9:], 16) for path in artefacts.version2(folder, sid).glob("snapshot.*")]
        options += [
            (sid, zxid)
            for zxid in sorted(zxids)
            if {zxid - 1, zxid + 1} <= zxids
            and zxid + 1 <= artefacts.base(folder, sid)
            and zxid not in snapshots
            and min(snapshots) < zxid
        ]
    option = artefacts.pick(random, options)
    if option:
        sid, zxid = option
        for log in artefacts.logs(folder, sid):
            log.records = [p for p in log.records if artefacts.zxid_of(p) != zxid]
            log.write()
    return option is not None


@mutation("disk", "A zxid identifies one transaction, and another server has different bytes for it.")
def record_changed(folder: Path, random: Random) -> bool:
    options = [
        record
        for record in _list_live_records(folder)
        if artefacts.value_span(record.payload) and _is_on_another_server(folder, record)
    ]
    record = artefacts.pick(random, options)
    changed = _flip_value_bit(record.payload, random) if record else None
    if changed:
        artefacts.set_record(folder, record, changed)
    return changed is not None


@mutation("disk", "Records that a snapshot covers must also be identical on all servers.")
def record_under_a_snapshot_changed(folder: Path, random: Random) -> bool:
    options = [
        record
        for sid in artefacts.servers(folder)
        for record in artefacts.spots(folder, sid)
        if record.zxid <= artefacts.base(folder, sid)
        and artefacts.value_span(record.payload)
        and _is_on_another_server(folder, record)
    ]
    record = artefacts.pick(random, options)
    changed = _flip_value_bit(record.payload, random) if record else None
    if changed:
        artefacts.set_record(folder, record, changed)
    return changed is not None


@mutation("disk", "Two transactions have swapped zxids on one server.")
def zxids_exchanged(folder: Path, random: Random) -> bool:
    options = []
    for sid in artefacts.servers(folder):
        live_records = artefacts.living(folder, sid)
        options += [
            (one, two)
            for one, two in pairwise(live_records)
            if two.zxid == one.zxid + 1
            and artefacts.MULTI not in (artefacts.type_of(one.payload), artefacts.type_of(two.payload))
            and _is_on_another_server(folder, one)
        ]
    pair = artefacts.pick(random, options)
    if pair:
        one, two = pair
        artefacts.set_record(folder, one, artefacts.with_zxid(two.payload, one.zxid))
        artefacts.set_record(folder, two, artefacts.with_zxid(one.payload, two.zxid))
    return pair is not None


@mutation("disk", "A repeated record must be identical to the original.")
def repeat_with_other_bytes(folder: Path, random: Random) -> bool:
    options = [record for record in _list_live_records(folder) if artefacts.value_span(record.payload)]
    record = artefacts.pick(random, options)
    changed = _flip_value_bit(record.payload, random) if record else None
    if changed is None:
        return False
    log = artefacts.logs(folder, record.sid)[-1]
    log.records.append(changed)
    log.write()
    return True


@mutation("disk", "An acknowledged write is in the logs or snapshots of a quorum.")
def acknowledged_tail_removed_from_a_quorum(folder: Path, random: Random) -> bool:
    voters = artefacts.voters(folder)
    held = {sid: {record.zxid for record in artefacts.living(folder, sid)} for sid in voters}
    acknowledged = [
        zxid
        for zxid in _find_acknowledged_writes(folder)
        if 2 * sum(zxid in held[sid] for sid in voters) > len(voters)
        and all(zxid in held[sid] or zxid > artefacts.base(folder, sid) for sid in voters)
    ]
    last = max((zxid >> 32 for zxid in acknowledged), default=0)
    zxid = artefacts.pick(random, [z for z in acknowledged if z >> 32 == last])
    if zxid is None:
        return False
    for sid in random.sample(voters, len(voters) // 2 + 1):
        artefacts.remove_from(folder, sid, zxid)
    return True


def _list_epoch_ends(folder: Path) -> list[tuple[int, int]]:
    """Return the sid and zxid of each record that ends an epoch, precedes later ones, and follows the snapshot."""
    matches = []
    for sid in artefacts.servers(folder):
        live_records = artefacts.living(folder, sid)
        matches += [(sid, one.zxid) for one, two in pairwise(live_records) if two.zxid >> 32 > one.zxid >> 32]
    return matches


def _is_epoch_end_on_another_server(folder: Path, sid: int, zxid: int) -> bool:
    """Return whether `_list_epoch_ends` has the same zxid for another server."""
    return any(other != sid and end == zxid for other, end in _list_epoch_ends(folder))


@mutation(
    "disk",
    "A proposal that a later epoch discarded is in no history that reaches that epoch.",
)
def orphan_at_the_end_of_an_epoch(folder: Path, random: Random) -> bool:
    options = [
        (sid, zxid)
        for sid, zxid in _list_epoch_ends(folder)
        if _is_epoch_end_on_another_server(folder, sid, zxid) and zxid & COUNTER < COUNTER - 1
    ]
    option = artefacts.pick(random, options)
    if option:
        sid, zxid = option
        record = next(record for record in artefacts.living(folder, sid) if record.zxid == zxid)
        orphan = artefacts.with_zxid(record.payload, zxid + 1)
        artefacts.edit_log(folder, record, lambda records, index: records.insert(index + 1, orphan))
    return option is not None


@mutation("disk", "An epoch's initial history is in every history that reaches that epoch.")
def end_of_an_epoch_removed(folder: Path, random: Random) -> bool:
    options = [
        (sid, zxid)
        for sid, zxid in _list_epoch_ends(folder)
        if _is_epoch_end_on_another_server(folder, sid, zxid)
    ]
    option = artefacts.pick(random, options)
    if option:
        sid, zxid = option
        for log in artefacts.logs(folder, sid):
            log.records = [p for p in log.records if artefacts.zxid_of(p) != zxid]
            log.write()
    return option is not None


@mutation("disk", "An epoch starts with the same record on all servers.")
def beginning_of_an_epoch_removed(folder: Path, random: Random) -> bool:
    options = []
    for sid in artefacts.servers(folder):
        live_records = artefacts.living(folder, sid)
        options += [
            two
            for one, two, three in zip(live_records, live_records[1:], live_records[2:], strict=False)
            if one.zxid >> 32 < two.zxid >> 32 == three.zxid >> 32 and _is_on_another_server(folder, two)
        ]
    record = artefacts.pick(random, options)
    if record:
        artefacts.edit_log(folder, record, lambda records, index: records.pop(index))
    return record is not None


@mutation("disk", "A server with later epochs lacks a whole epoch that other servers have.")
def epoch_removed(folder: Path, random: Random) -> bool:
    options = []
    for sid in artefacts.servers(folder):
        epochs = sorted({record.zxid >> 32 for record in artefacts.living(folder, sid)})
        options += [(sid, epoch) for epoch in epochs[1:-1] if artefacts.base(folder, sid) >> 32 < epoch]
    option = artefacts.pick(random, options)
    if option:
        sid, epoch = option
        for log in artefacts.logs(folder, sid):
            log.records = [p for p in log.records if artefacts.zxid_of(p) >> 32 != epoch]
            log.write()
    return option is not None


@mutation(
    "disk",
    "No server's log shows an activation of the last record's epoch.",
    missed="the logs may have been copied before the disks, and so may end before the activation",
)
def record_of_an_epoch_that_nobody_began(folder: Path, random: Random) -> bool:
    sid = random.choice(artefacts.servers(folder))
    log = artefacts.logs(folder, sid)[-1]
    epoch = max(zxid >> 32 for zxid in artefacts.all_zxids(folder)) + 3
    log.records.append(artefacts.with_zxid(log.records[-1], epoch << 32 | 1))
    log.write()
    for name in ("acceptedEpoch", "currentEpoch"):
        artefacts.set_epoch(folder, sid, name, epoch)
    return True


@mutation("disk", "The client's write was acknowledged, but every disk has different data.")
def acknowledged_value_changed_everywhere(folder: Path, random: Random) -> bool:
    acknowledged = _find_acknowledged_writes(folder)
    options = {
        record.zxid
        for record in _list_live_records(folder)
        if record.zxid in acknowledged
        and artefacts.value_span(record.payload)
        and artefacts.path_in(record.payload) == acknowledged[record.zxid]
    }
    zxid = artefacts.pick(random, sorted(options))
    if zxid is None:
        return False
    fraction = random.random()
    for sid in artefacts.servers(folder):
        for record in [record for record in artefacts.spots(folder, sid) if record.zxid == zxid]:
            span = artefacts.value_span(record.payload)
            if span is None:
                return False
            at = span[0] + int(fraction * (span[1] - span[0]))
            artefacts.set_record(
                folder,
                record,
                record.payload[:at] + bytes([record.payload[at] ^ 1]) + record.payload[at + 1 :],
            )
    return True


# Epochs and snapshots


@mutation("disk", "A server persists an epoch before its records, and rejects such a disk.")
def current_epoch_under_that_of_a_record(folder: Path, random: Random) -> bool:
    options = [sid for sid in artefacts.servers(folder) if artefacts.living(folder, sid)]
    sid = artefacts.pick(random, options)
    if sid:
        artefacts.set_epoch(folder, sid, "currentEpoch", (artefacts.living(folder, sid)[-1].zxid >> 32) - 1)
    return sid is not None


@mutation("disk", "An epoch is accepted before it becomes current, and a server rejects such a disk.")
def accepted_epoch_under_the_current(folder: Path, random: Random) -> bool:
    sid = random.choice(artefacts.servers(folder))
    artefacts.set_epoch(folder, sid, "acceptedEpoch", artefacts.epoch(folder, sid, "currentEpoch") - 1)
    return True


def _find_snapshot_checksum(data: bytes) -> int | None:
    """Return the offset of the data tree's checksum in a snapshot."""
    at = data.find(b"\0\0\0\1/")
    while at >= 0:
        end = at + 5
        if end + 8 <= len(data) and struct.unpack_from(">Q", data, end)[0] == adler32(data[:end]):
            return end
        at = data.find(b"\0\0\0\1/", at + 1)
    return None


@mutation(
    "disk",
    "The znode has data that no transaction wrote, although the checksum is valid.",
    missed="the verdict ignores data trees; the status is `diverged`",
)
def snapshot_with_a_changed_node(folder: Path, random: Random) -> bool:
    options = []
    for sid in artefacts.servers(folder):
        path = artefacts.version2(folder, sid) / f"snapshot.{artefacts.base(folder, sid):x}"
        data = path.read_bytes() if path.exists() else b""
        end = _find_snapshot_checksum(data)
        for record in artefacts.spots(folder, sid) if end else ():
            span = artefacts.value_span(record.payload)
            value = record.payload[slice(*span)] if span else b""
            at = data.find(struct.pack(">i", len(value)) + value, 0, end) if value else -1
            if at > 0:
                options.append((path, data, end, at + 4))
    option = artefacts.pick(random, options)
    if option is None:
        return False
    path, data, end, at = option
    data = data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]
    data = data[:end] + struct.pack(">Q", adler32(data[:end])) + data[end + 8 :]
    rest = end + 8 + 5 + 20  # skip the checksum, the "/" that follows it, and the digest
    if len(data) >= rest + 8:
        data = data[:rest] + struct.pack(">Q", adler32(data[:rest])) + data[rest + 8 :]
    path.write_bytes(data)
    return True


# Legal mutations


@mutation("disk", "A server that loses its leader during a synchronization logs records again.", legal=True)
def records_repeated_at_the_end(folder: Path, random: Random) -> bool:
    sid = random.choice(artefacts.servers(folder))
    log = artefacts.logs(folder, sid)[-1]
    epoch = artefacts.zxid_of(log.records[-1]) >> 32
    same = [p for p in log.records if artefacts.zxid_of(p) >> 32 == epoch]
    log.records += same[-random.randrange(1, 20) :]
    log.write()
    return True


@mutation("disk", "The preallocated space at the end of a log depends on a setting.", legal=True)
def reserved_space_changed(folder: Path, random: Random) -> bool:
    for sid in artefacts.servers(folder):
        for log in artefacts.logs(folder, sid):
            log.tail = bytes(random.choice((0, 1, 12, 4096, 100_000)))
            log.write()
    return True


@mutation("disk", "A crash leaves the last record half written, and a server ignores it.", legal=True)
def torn_last_record(folder: Path, random: Random) -> bool:
    sid = random.choice(artefacts.servers(folder))
    log = artefacts.logs(folder, sid)[-1]
    payload = artefacts.with_zxid(log.records[-1], artefacts.zxid_of(log.records[-1]) + 1)
    encoded = struct.pack(">Qi", adler32(payload), len(payload)) + payload + b"B"
    log.tail = encoded[: random.randrange(13, len(encoded) - 1)]
    log.write()
    return True


@mutation(
    "disk", "A leader logged a proposal that no follower received before the recording ended.", legal=True
)
def proposal_that_only_the_leader_has(folder: Path, random: Random) -> bool:
    matches = artefacts.places(folder, artefacts.ACTIVATED)
    last = max(matches, key=lambda p: p.hex("zxid"))
    log = artefacts.logs(folder, last.sid)[-1]
    zxid = artefacts.zxid_of(log.records[-1])
    if zxid >> 32 != last.hex("zxid") >> 32:
        return False
    log.records.append(artefacts.with_zxid(log.records[-1], zxid + 1))
    log.write()
    return True


@mutation(
    "disk", "After SNAP, an uncommitted proposal stays in a log file older than the snapshot.", legal=True
)
def dead_record_in_front_of_a_snapshot(folder: Path, random: Random) -> bool:
    options = []
    for sid in artefacts.servers(folder):
        covered = [
            record for record in artefacts.spots(folder, sid) if record.zxid <= artefacts.base(folder, sid)
        ]
        ends = {record.zxid >> 32: record for record in covered}
        options += [
            record for record in ends.values() if record.zxid >> 32 < artefacts.base(folder, sid) >> 32
        ]
    path = capture(folder)
    proposed = {m.zxid for m in messages(path) if m.kind == "packet"} if path else set()
    used = artefacts.all_zxids(folder) | proposed
    options = [record for record in options if record.zxid + 1 not in used]
    record = artefacts.pick(random, options)
    if record:
        orphan = artefacts.with_zxid(record.payload, record.zxid + 1)
        artefacts.edit_log(folder, record, lambda records, index: records.insert(index + 1, orphan))
    return record is not None


@mutation("disk", "An epoch may be accepted and never activated.", legal=True)
def epoch_burnt(folder: Path, random: Random) -> bool:
    sid = random.choice(artefacts.servers(folder))
    artefacts.set_epoch(
        folder, sid, "acceptedEpoch", artefacts.epoch(folder, sid, "acceptedEpoch") + random.randrange(1, 4)
    )
    return True


@mutation("disk", "A crash leaves the temporary file through which an epoch file is replaced.", legal=True)
def half_written_epoch_file(folder: Path, random: Random) -> bool:
    sid = random.choice(artefacts.servers(folder))
    (artefacts.version2(folder, sid) / "acceptedEpoch.tmp").write_text("9")
    return True


@mutation("disk", "Unrelated files are ignored.", legal=True)
def foreign_files(folder: Path, random: Random) -> bool:
    sid = random.choice(artefacts.servers(folder))
    (artefacts.version2(folder, sid) / "lost+found").write_bytes(b"\0\1\2")
    (folder / "notes.txt").write_text("taken on Friday")
    return True


@mutation("disk", "A snapshot that was being written at a crash is skipped.", legal=True)
def torn_snapshot(folder: Path, random: Random) -> bool:
    options = [sid for sid in artefacts.servers(folder) if artefacts.living(folder, sid)]
    sid = artefacts.pick(random, options)
    if sid is None:
        return False
    source = max(artefacts.version2(folder, sid).glob("snapshot.*")).read_bytes()
    zxid = random.choice(artefacts.living(folder, sid)).zxid
    path = artefacts.version2(folder, sid) / f"snapshot.{zxid:x}"
    path.write_bytes(source[: random.randrange(1, len(source) - 1)])
    return True


@mutation(
    "disk",
    "Old snapshots, and the log files that the newest snapshot covers, are purged.",
    legal=True,
    loses=True,
)
def old_files_purged(folder: Path, random: Random) -> bool:
    options = [
        sid
        for sid in artefacts.servers(folder)
        if len(list(artefacts.version2(folder, sid).glob("snapshot.*"))) > 1
    ]
    sid = artefacts.pick(random, options)
    if sid is None:
        return False
    newest = artefacts.base(folder, sid)
    for path in artefacts.version2(folder, sid).glob("snapshot.*"):
        if int(path.name[9:], 16) < newest:
            path.unlink()
    files = artefacts.logs(folder, sid)
    for one, two in pairwise(files):
        if int(two.path.name[4:], 16) <= newest + 1:
            one.path.unlink()
    return True


@mutation("disk", "A snapshot may be compressed.", legal=True)
def snapshots_compressed(folder: Path, random: Random) -> bool:
    for path in folder.glob("s*/version-2/snapshot.*"):
        path.with_name(path.name + ".gz").write_bytes(gzip.compress(path.read_bytes()))
        path.unlink()
    return True


@mutation("disk", "Only the disks of some servers were collected.", legal=True, loses=True)
def disk_of_one_server_removed(folder: Path, random: Random) -> bool:
    sid = random.choice(artefacts.servers(folder))
    for path in [artefacts.version2(folder, sid), *folder.glob(f"disk-images/*/s{sid}")]:
        shutil.rmtree(path)
    return True


@mutation("disk", "No disk was collected.", legal=True, loses=True)
def all_disks_removed(folder: Path, random: Random) -> bool:
    for sid in artefacts.servers(folder):
        shutil.rmtree(artefacts.version2(folder, sid))
    shutil.rmtree(folder / "disk-images", ignore_errors=True)
    return True


@mutation("disk", "Only epoch files and snapshots were collected.", legal=True, loses=True)
def transaction_logs_removed(folder: Path, random: Random) -> bool:
    for path in folder.glob("s*/version-2/log.*"):
        path.unlink()
    return True


@mutation(
    "disk",
    "A disk was copied earlier than everything else, without its last records.",
    legal=True,
    loses=True,
)
def disk_copied_earlier(folder: Path, random: Random) -> bool:
    """Truncate only one server's log, so that a quorum still has every acknowledged write."""
    options = []
    for sid in artefacts.servers(folder):
        live_records = artefacts.living(folder, sid)
        if len(live_records) > 12:
            options.append((sid, live_records[-random.randrange(1, 12)].zxid))
    option = artefacts.pick(random, options)
    if option:
        artefacts.remove_from(folder, *option)
    return option is not None
