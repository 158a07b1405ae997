"""Synchronization from the on-disk log, for a learner that is behind the leader's in-memory window."""

from __future__ import annotations

import asyncio
import os
import random
from collections import Counter
from itertools import pairwise
from typing import TYPE_CHECKING

import pytest

from tests.implementation.group import PeerGroup, ensemble
from tests.implementation.quorum.test_histories import make_disk_history
from tests.implementation.quorum.test_peers import assert_conforms, read_sync_modes
from tests.implementation.tiny import TinyStateMachine, body
from zabcheck.checker import UsageError
from zabcheck.formats.wire.quorum_packets import QuorumDecoder
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.disk.txn_log_sync import LogRange
from zabcheck.implementation.replication import TxnEntry
from zabcheck.implementation.wire.quorum_messages import (
    decode_from_leader,
    encode_log_records,
    encode_message,
)
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES
from zabcheck.model.zookeeper.protocol.synchronization import Plan, plan_from_txn_log
from zabcheck.model.zookeeper.state.log import History, Log, Stored, make_log
from zabcheck.model.zookeeper.state.messages import Commit, Packet, Proposal, Trunc
from zabcheck.model.zookeeper.state.storage import Files

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zabcheck.implementation.quorum.histories import FileBackedHistory

DIVERGENT_ENTRY = TxnEntry(9, 9, 9, OpCode.SET_DATA, body("/foreign", b""))


def zxid(text: str) -> Zxid:
    epoch, counter = map(int, text.split("."))
    return Zxid(epoch, counter)


def txn(zxid: Zxid) -> Txn:
    return Txn(zxid, TxnEntry(1, zxid.counter, 1_700_000_000_000, OpCode.SET_DATA, body(f"/{zxid}", b"x")))


def transmit(plan: Plan) -> list[Packet]:
    """Return a plan's packets after encoding and decoding, which expands its log ranges."""
    data = b""
    for packet in plan.packets:
        if isinstance(packet, Proposal) and isinstance(packet.txn.value, LogRange):
            data += b"".join(encode_log_records(packet.txn.value))
        else:
            data += encode_message(packet, sid=1, observer=False, config="")
    return [decode_from_leader(raw) for raw in QuorumDecoder(keep_payloads=True).feed(data)]  # type: ignore[misc]


def apply_sync(log: Log, packets: list[Packet]) -> Log:
    """Return a learner's log after it handles ``packets``, in which each proposal is followed by its commit."""
    first, *rest = packets
    if isinstance(first, Trunc):
        log = log.up_to(first.zxid)
        assert log.zxid == first.zxid, "a learner can truncate only to a zxid that it has"
    for proposal, commit in zip(rest[::2], rest[1::2], strict=True):
        assert isinstance(proposal, Proposal)
        assert commit == Commit(proposal.txn.zxid)
        log = log.append(proposal.txn)
    return log


def make_history(rng: random.Random) -> list[Txn]:
    """Return random transactions of several epochs. The gaps are zxids that a learner may have to truncate."""
    lengths = [rng.randint(1, 12), *(rng.randint(0, 12) for _ in range(rng.randrange(4)))]
    zxids = [Zxid(epoch, counter) for epoch, last in enumerate(lengths, 1) for counter in range(1, last + 1)]
    return [txn(item) for item in zxids if item == zxids[0] or rng.random() < 0.75]


def write_log_files(disk: FileBackedHistory, txns: list[Txn], rng: random.Random) -> None:
    """Write the records to up to three log files, duplicating some."""
    cuts = sorted(rng.choices(range(len(txns) + 1), k=2))
    for begin, end in pairwise([0, *cuts, len(txns)]):
        disk.storage.append(item for item in txns[begin:end] for _ in range(rng.choice((1, 1, 2))))
        disk.storage.roll_log()


def iter_learners(txns: list[Txn], rng: random.Random) -> Iterator[tuple[Zxid, Log]]:
    """Yield (reported zxid, log) for possible learners, some with a transaction that the leader lacks."""
    zxids = {item.zxid for item in txns}
    for length in range(len(txns)):
        log = make_log(*txns[:length])
        yield log.zxid, log
        divergent_zxid = Zxid(log.zxid.epoch, log.zxid.counter + 1)
        if divergent_zxid not in zxids and length:
            yield divergent_zxid, log.append(Txn(divergent_zxid, DIVERGENT_ENTRY))
        if txns[length].zxid.epoch > log.zxid.epoch and rng.random() < 0.5:
            yield Zxid(txns[length].zxid.epoch, 0), log


def check_synchronizations(folder: Path, rng: random.Random) -> Iterator[str]:
    """Check that sync plans from a random log with gaps match the model's; yield each plan's mode."""
    txns = make_history(rng)
    window = tuple(txns[rng.randrange(len(txns)) :])
    begin, hole = sorted(rng.choices(range(len(txns)), k=2)) if rng.random() < 0.7 else (0, 0)
    end = rng.randint(hole, len(txns)) if rng.random() < 0.3 else hole
    on_disk = txns[begin:hole] + txns[end:]
    tree, records = Stored(make_log(*txns), txns[-1].zxid), History(Files(make_log(*on_disk)).restore())
    disk = make_disk_history(folder, TinyStateMachine(), 0.0)
    write_log_files(disk, on_disk, rng)
    base_length = end if end > hole else rng.choice((0, 0, rng.randint(1, len(txns))))
    disk.storage.base_zxid = pack_zxid(txns[base_length - 1].zxid) if base_length else 0
    for peer, log in iter_learners(txns, rng):
        if peer >= window[0].zxid:
            continue
        for release in ("3.5.10", "master", "fixed"):
            plans = [
                plan_from_txn_log(RELEASE_SWITCHES[release], item, tree, window, peer)
                for item in (disk, records)
            ]
            from_disk, from_model = (plan and (transmit(plan), plan.last_seen) for plan in plans)
            if release != "fixed" or not base_length:
                assert from_disk == from_model, (release, peer)
        if from_disk:
            assert apply_sync(log, from_disk[0]) == tree.log
        yield type(from_disk[0][0]).__name__ if from_disk else "Snap"
    disk.thread.close()


@pytest.mark.slow
def test_sync_from_disk_matches_model(tmp_path: Path) -> None:
    """Only releases with the corresponding bug sync from a log that has a gap."""
    modes: Counter[str] = Counter()
    for seed in range(40):
        folder = tmp_path / str(seed)
        folder.mkdir()
        modes.update(check_synchronizations(folder, random.Random(seed)))
    assert min(modes[kind] for kind in ("Diff", "Trunc", "Snap")) >= 20, modes


@pytest.mark.parametrize(
    ("records", "snapshot", "first", "is_complete"),
    [
        ("1.1 1.2 2.1 2.2 2.3", "2.2", "2.2", True),
        ("1.1 1.2 2.1 2.2 2.3", "2.2", "2.1", True),
        ("1.1 1.2 2.1 2.2 2.3", "2.2", "1.2", False),  # there may have been a 1.3
        ("1.1 1.2 2.1 2.2 2.3", "2.0", "1.2", False),
        ("1.1 1.2 1.4 1.5", "1.4", "1.2", False),
        ("1.1 1.2 1.5", "1.4", "1.2", False),
        ("1.1 1.2 1.3 1.4 1.5", "1.4", "1.1", True),
    ],
)
def test_log_is_complete_after_snapshot_or_with_consecutive_counters(
    tmp_path: Path, records: str, snapshot: str, first: str, *, is_complete: bool
) -> None:
    disk = make_disk_history(tmp_path, TinyStateMachine(), 0.0)
    write_log_files(disk, [txn(zxid(text)) for text in records.split()], random.Random(1))
    disk.storage.base_zxid = pack_zxid(zxid(snapshot))
    assert disk.storage.is_log_complete_after(pack_zxid(zxid(first))) == is_complete
    disk.thread.close()


@pytest.mark.parametrize(
    ("factor", "sizes", "is_sent"),
    [
        (0.33, [10**9], True),  # the first file does not count
        (0.33, [10, 330], True),
        (0.33, [10, 331], False),
        (0.33, [10, 200, 131], False),
        (1.0, [10, 1000], True),
        (0.0, [10, 10**9], True),
        (-1.0, [10], False),
    ],
)
def test_log_is_used_only_if_small_relative_to_snapshot(
    tmp_path: Path, factor: float, sizes: list[int], *, is_sent: bool
) -> None:
    disk = make_disk_history(tmp_path, TinyStateMachine(), factor)
    for number in range(1, len(sizes) + 1):
        disk.storage.append([txn(Zxid(1, number))])
        disk.storage.roll_log()
    for path, size in zip(sorted(disk.storage.snap_dir.iterdir()), sizes, strict=True):
        os.truncate(path, max(size, path.stat().st_size))
    for number, size in ((5, 10**9), (0x100000001, 1000)):
        with (disk.storage.snap_dir / f"snapshot.{number:x}").open("wb") as file:
            file.truncate(size)
    assert bool(disk.records_for(Zxid(1, 1), Zxid(1, len(sizes)))) == is_sent
    disk.thread.close()


def test_log_range_fails_if_files_are_deleted(tmp_path: Path) -> None:
    disk = make_disk_history(tmp_path, TinyStateMachine(), 0.0)
    for number in range(1, 9):
        disk.storage.append([txn(Zxid(1, number))])
        disk.storage.roll_log()
    *_, last = disk.records_for(Zxid(1, 2), Zxid(1, 8))
    assert [number & 0xFF for number, _ in last.value] == [4, 5, 6, 7, 8]
    sending = iter(last.value)
    next(sending)
    for path in disk.storage.snap_dir.iterdir():
        path.unlink()
    for records in (sending, last.value):
        with pytest.raises(UsageError):
            list(records)
    disk.thread.close()


@pytest.mark.slow
def test_lagging_learners_are_synced_from_disk(tmp_path: Path) -> None:
    """A follower and an observer rejoin during writes; the leader keeps only ten transactions in memory."""

    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3, observers=1, window=10), tick=0.5)
        group.start()
        leader = await group.wait_for_leader()
        group.write(leader, 20)
        await group.wait_until_replicated(20)
        lagging = next(sid for sid in (1, 2, 3) if sid != leader), 4
        await group.stop(*lagging)
        for _ in range(10):
            group.write(leader, 100)
            await asyncio.sleep(0.01)
        await group.wait_until(lambda: len(group.machine(leader).nodes) == 1020)
        group.start(*lagging)
        while not all(group.peers[sid].is_serving() for sid in lagging):
            group.write(leader, 2)
            await asyncio.sleep(0.01)
        await group.wait_until(lambda: len(group.machine(leader).nodes) == group.cxid)
        await group.wait_until_converged()
        assert [read_sync_modes(tmp_path, sid)[-1] for sid in lagging] == ["diff", "diff"]
        await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)
    recording = b"".join(path.read_bytes() for path in tmp_path.glob("s*/recording/*"))
    assert recording.count(b'"source":"disk"') == 2
