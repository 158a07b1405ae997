"""The log on disk, sent to a learner that lacks more than the leader keeps in memory."""

from __future__ import annotations

import asyncio
import os
import random
from collections import Counter
from itertools import pairwise
from typing import TYPE_CHECKING

import pytest

from tests.implementation.group import Group, ensemble
from tests.implementation.quorum.test_histories import disk_of
from tests.implementation.quorum.test_peers import conforms, received
from tests.implementation.tiny import Tiny, body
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

    from zabcheck.implementation.quorum.histories import DiskHistory

FOREIGN = TxnEntry(9, 9, 9, OpCode.SET_DATA, body("/foreign", b""))


def zxid(text: str) -> Zxid:
    epoch, counter = map(int, text.split("."))
    return Zxid(epoch, counter)


def txn(zxid: Zxid) -> Txn:
    return Txn(zxid, TxnEntry(1, zxid.counter, 1_700_000_000_000, OpCode.SET_DATA, body(f"/{zxid}", b"x")))


def sent(plan: Plan) -> list[Packet]:
    """The packets of a plan as they come out of the connection."""
    data = b""
    for packet in plan.packets:
        if isinstance(packet, Proposal) and isinstance(packet.txn.value, LogRange):
            data += b"".join(encode_log_records(packet.txn.value))
        else:
            data += encode_message(packet, sid=1, observer=False, config="")
    return [decode_from_leader(raw) for raw in QuorumDecoder(keep_payloads=True).feed(data)]  # type: ignore[misc]


def learned(log: Log, packets: list[Packet]) -> Log:
    """The log of a learner that does what it is told; each transaction is proposed, then committed."""
    first, *rest = packets
    if isinstance(first, Trunc):
        log = log.up_to(first.zxid)
        assert log.zxid == first.zxid, "a learner can only cut to what it has"
    for proposal, commit in zip(rest[::2], rest[1::2], strict=True):
        assert isinstance(proposal, Proposal)
        assert commit == Commit(proposal.txn.zxid)
        log = log.append(proposal.txn)
    return log


def history(chance: random.Random) -> list[Txn]:
    """The transactions of some epochs, of which some have none; where numbers lack, a learner may have one to cut."""
    lengths = [chance.randint(1, 12), *(chance.randint(0, 12) for _ in range(chance.randrange(4)))]
    zxids = [Zxid(epoch, counter) for epoch, last in enumerate(lengths, 1) for counter in range(1, last + 1)]
    return [txn(each) for each in zxids if each == zxids[0] or chance.random() < 0.75]


def write(disk: DiskHistory, txns: list[Txn], chance: random.Random) -> None:
    """Write records to up to three files, some of them twice."""
    cuts = sorted(chance.choices(range(len(txns) + 1), k=2))
    for begin, end in pairwise([0, *cuts, len(txns)]):
        disk.storage.append(each for each in txns[begin:end] for _ in range(chance.choice((1, 1, 2))))
        disk.storage.roll_log()


def learners(txns: list[Txn], chance: random.Random) -> Iterator[tuple[Zxid, Log]]:
    """Logs that a learner may have, with the last zxid that it tells: some with a transaction of its own."""
    zxids = {each.zxid for each in txns}
    for length in range(len(txns)):
        log = make_log(*txns[:length])
        yield log.zxid, log
        own = Zxid(log.zxid.epoch, log.zxid.counter + 1)
        if own not in zxids and length:
            yield own, log.append(Txn(own, FOREIGN))
        if txns[length].zxid.epoch > log.zxid.epoch and chance.random() < 0.5:
            yield Zxid(txns[length].zxid.epoch, 0), log


def synchronizations(folder: Path, chance: random.Random) -> Iterator[str]:
    """Compare what each learner is sent from a log in files, of which some may be missing, with the model."""
    txns = history(chance)
    window = tuple(txns[chance.randrange(len(txns)) :])
    begin, hole = sorted(chance.choices(range(len(txns)), k=2)) if chance.random() < 0.7 else (0, 0)
    end = chance.randint(hole, len(txns)) if chance.random() < 0.3 else hole
    on_disk = txns[begin:hole] + txns[end:]
    tree, records = Stored(make_log(*txns), txns[-1].zxid), History(Files(make_log(*on_disk)).restore())
    disk = disk_of(folder, Tiny(), 0.0)
    write(disk, on_disk, chance)
    began = end if end > hole else chance.choice((0, 0, chance.randint(1, len(txns))))
    disk.storage.base_zxid = pack_zxid(txns[began - 1].zxid) if began else 0
    for peer, log in learners(txns, chance):
        if peer >= window[0].zxid:
            continue
        for release in ("3.5.10", "master", "fixed"):
            plans = [
                plan_from_txn_log(RELEASE_SWITCHES[release], each, tree, window, peer)
                for each in (disk, records)
            ]
            ours, models = (plan and (sent(plan), plan.last_seen) for plan in plans)
            if release != "fixed" or not began:
                assert ours == models, (release, peer)
        if ours:
            assert learned(log, ours[0]) == tree.log
        yield type(ours[0][0]).__name__ if ours else "Snap"
    disk.thread.close()


@pytest.mark.slow
def test_a_learner_has_what_the_leader_has(tmp_path: Path) -> None:
    """The decision on files is the model's on all records; a log with a hole is sent by releases with the bug alone."""
    done: Counter[str] = Counter()
    for seed in range(40):
        folder = tmp_path / str(seed)
        folder.mkdir()
        done.update(synchronizations(folder, random.Random(seed)))
    assert min(done[kind] for kind in ("Diff", "Trunc", "Snap")) >= 20, done


@pytest.mark.parametrize(
    ("records", "snapshot", "first", "is_whole"),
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
def test_a_log_is_whole_from_the_snapshot_on_or_where_numbers_say_so(
    tmp_path: Path, records: str, snapshot: str, first: str, *, is_whole: bool
) -> None:
    disk = disk_of(tmp_path, Tiny(), 0.0)
    write(disk, [txn(zxid(text)) for text in records.split()], random.Random(1))
    disk.storage.base_zxid = pack_zxid(zxid(snapshot))
    assert disk.storage.is_log_complete_after(pack_zxid(zxid(first))) == is_whole
    disk.thread.close()


@pytest.mark.parametrize(
    ("factor", "sizes", "is_sent"),
    [
        (0.33, [10**9], True),  # the file in which it begins does not count
        (0.33, [10, 330], True),
        (0.33, [10, 331], False),
        (0.33, [10, 200, 131], False),
        (1.0, [10, 1000], True),
        (0.0, [10, 10**9], True),
        (-1.0, [10], False),
    ],
)
def test_a_log_is_sent_if_it_is_small_beside_a_snapshot(
    tmp_path: Path, factor: float, sizes: list[int], *, is_sent: bool
) -> None:
    disk = disk_of(tmp_path, Tiny(), factor)
    for at in range(1, len(sizes) + 1):
        disk.storage.append([txn(Zxid(1, at))])
        disk.storage.roll_log()
    for path, size in zip(sorted(disk.storage.snap_dir.iterdir()), sizes, strict=True):
        os.truncate(path, max(size, path.stat().st_size))
    for at, size in ((5, 10**9), (0x100000001, 1000)):
        with (disk.storage.snap_dir / f"snapshot.{at:x}").open("wb") as file:
            file.truncate(size)
    assert bool(disk.records_for(Zxid(1, 1), Zxid(1, len(sizes)))) == is_sent
    disk.thread.close()


def test_a_log_that_is_removed_while_it_is_sent_ends_the_connection(tmp_path: Path) -> None:
    disk = disk_of(tmp_path, Tiny(), 0.0)
    for at in range(1, 9):
        disk.storage.append([txn(Zxid(1, at))])
        disk.storage.roll_log()
    *_, last = disk.records_for(Zxid(1, 2), Zxid(1, 8))
    assert [at & 0xFF for at, _ in last.value] == [4, 5, 6, 7, 8]
    sending = iter(last.value)
    next(sending)
    for path in disk.storage.snap_dir.iterdir():
        path.unlink()
    for records in (sending, last.value):
        with pytest.raises(UsageError):
            list(records)
    disk.thread.close()


@pytest.mark.slow
def test_learners_that_were_away_are_sent_the_log(tmp_path: Path) -> None:
    """A follower and an observer come back while writes go on; the leader keeps ten transactions in memory."""

    async def run() -> None:
        group = Group(tmp_path, ensemble(3, observers=1, window=10), tick=0.5)
        group.start()
        leader = await group.settle()
        group.write(leader, 20)
        await group.until(lambda: all(len(group.machine(sid).nodes) == 20 for sid in group.tasks))
        away = next(sid for sid in (1, 2, 3) if sid != leader), 4
        await group.stop(*away)
        for _ in range(10):
            group.write(leader, 100)
            await asyncio.sleep(0.01)
        await group.until(lambda: len(group.machine(leader).nodes) == 1020)
        group.start(*away)
        while not all(group.peers[sid].is_serving() for sid in away):
            group.write(leader, 2)
            await asyncio.sleep(0.01)
        await group.until(lambda: len(group.machine(leader).nodes) == group.cxid)
        await group.agree()
        assert [received(tmp_path, sid)[-1] for sid in away] == ["diff", "diff"]
        await group.stop()

    asyncio.run(run())
    conforms(tmp_path)
    recording = b"".join(path.read_bytes() for path in tmp_path.glob("s*/recording/*"))
    assert recording.count(b'"source":"disk"') == 2
