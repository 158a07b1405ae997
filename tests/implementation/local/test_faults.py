"""Malformed input, disk failures and inconsistent data directories: which end a connection, and which a server."""

from __future__ import annotations

import asyncio
import os
import re
from typing import TYPE_CHECKING

import pytest

from tests.implementation.group import PeerGroup, ensemble
from tests.implementation.quorum.test_peers import assert_conforms
from tests.implementation.tiny import TinyStateMachine
from zabcheck.formats.disk import epoch_files
from zabcheck.formats.wire.election_messages import encode_initial_message
from zabcheck.formats.wire.quorum_packets import QuorumPacket, encode_packet
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.quorum.peer import QuorumPeer
from zabcheck.implementation.wire.quorum_messages import encode_message
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.state import messages

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.servers

FOLLOWER_1 = encode_message(messages.FollowerInfo(1), sid=1)
GARBAGE = {
    "nothing": b"",
    "zeros": bytes(100_000),
    "ones": b"\xff" * 1000,
    "text": b"GET / HTTP/1.1\r\n\r\n" * 50,
    "a huge buffer": b"\0\0\0\2" + bytes(8) + b"\x03\xff\xff\xff" + bytes(5000),
    "an unknown learner": encode_message(messages.FollowerInfo(1), sid=77),
    "not the first packet": encode_message(messages.Ack(Zxid(1, 1))),
    "itself": encode_message(messages.FollowerInfo(1), sid=3),
    "the last epoch": encode_message(messages.FollowerInfo(2**31 - 1), sid=1),
    "a learner that leads": FOLLOWER_1 + encode_message(messages.NewLeader(9)),
    "a learner that comes twice": FOLLOWER_1 * 2,
    "a short answer": FOLLOWER_1 + encode_packet(QuorumPacket("ACKEPOCH", 0, b"x")),
    "a request without a body": FOLLOWER_1 + encode_packet(QuorumPacket("REQUEST", 0, b"x")),
    "acknowledgements of nothing": FOLLOWER_1 + encode_message(messages.Ack(Zxid(1, 99))) * 3000,
    "a message too long": b"\xff\xff\xff\xff\xff\xff\0\0" + bytes(7) + b"\1" + b"\x7f\xff\xff\xff",
    "a greeting of a server that is connected": encode_initial_message(3, "127.0.0.1", 1),
    "votes of a server that is connected": encode_initial_message(3, "127.0.0.1", 1) + bytes(200),
    "a greeting of nobody": b"\xff\xff\xff\xff\xff\xff\0\0" + b"\0" * 7 + b"\x4d\0\0\0\3a:1",
}


async def send_garbage(port: int, data: bytes) -> None:
    """Send ``data`` to a loopback port, wait briefly for a reply, and disconnect."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(data)
    try:
        await asyncio.wait_for(reader.read(100), 0.2)
    except TimeoutError, OSError:
        pass
    finally:
        writer.close()


@pytest.mark.parametrize("case", GARBAGE)
def test_garbage_closes_connection_and_servers_continue(tmp_path: Path, case: str) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        group.start()
        leader = await group.wait_for_leader()
        group.write(leader, 5)
        await group.wait_until_replicated(5)
        for sid in group.tasks:
            address = group.configurations[sid].endpoints[sid]
            await send_garbage(address.election_port, GARBAGE[case])
            if sid == leader:
                await send_garbage(address.quorum_port, GARBAGE[case])
        leader = await group.wait_for_leader()
        group.write(leader, 5)
        await group.wait_until_replicated(10)
        await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)


def test_server_stops_without_acknowledging_when_log_write_fails(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        group.start()
        leader = await group.wait_for_leader()
        group.write(leader, 5)
        await group.wait_until_replicated(5)
        victim = next(s for s in group.tasks if s != leader)
        last_logged = group.peers[victim].me.disk.zxid
        commit = TransactionLog.commit

        def failing(log: TransactionLog) -> None:
            if f"/s{victim}/" in f"{log.log_dir}/" and log._buffered:  # noqa: SLF001 - fail only real writes
                raise OSError(5, "Input/output error")
            commit(log)

        monkeypatch.setattr(TransactionLog, "commit", failing)
        group.write(leader, 5)
        task = group.tasks.pop(victim)
        with pytest.raises(OSError, match="Input/output"):
            await task
        await group.wait_until_replicated(10)
        assert group.peers[victim].me.disk.zxid == last_logged
        monkeypatch.setattr(TransactionLog, "commit", commit)
        group.start(victim)
        await group.wait_for_leader()
        await group.wait_until_converged()
        await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)


def test_server_recovers_from_torn_log_record(tmp_path: Path) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        group.start()
        leader = await group.wait_for_leader()
        group.write(leader, 5)
        await group.wait_until_replicated(5)
        await group.stop()
        log = next((tmp_path / "s1" / "version-2").glob("log.*"))
        os.truncate(log, len(log.read_bytes().rstrip(b"\0")) - 7)
        group.start()
        await group.wait_for_leader()
        await group.wait_until_converged()
        assert len(group.machine(1).nodes) == 5
        await group.stop()

    asyncio.run(run())


@pytest.mark.parametrize(("accepted", "current"), [(1, 2), (0, 0), (2**31 - 1, 1)])
def test_inconsistent_epochs_prevent_startup(tmp_path: Path, accepted: int, current: int, golden) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        group.start()
        leader = await group.wait_for_leader()
        group.write(leader, 5)
        await group.wait_until_replicated(5)
        await group.stop()
        configuration = group.configurations[1]
        (configuration.snap_dir / epoch_files.ACCEPTED_EPOCH).write_bytes(epoch_files.encode_long(accepted))
        (configuration.snap_dir / epoch_files.CURRENT_EPOCH).write_bytes(epoch_files.encode_long(current))
        peer = QuorumPeer(configuration, TinyStateMachine())
        with pytest.raises(ServerError) as error:
            await peer.run()
        golden(re.sub(r"\d+\.\d+$", "<zxid>", str(error.value)))  # a busy machine may need a second election

    asyncio.run(run())


def test_server_that_accepted_a_later_epoch_joins_after_an_election(tmp_path: Path) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        group.start()
        leader = await group.wait_for_leader()
        learner = min(group.tasks.keys() - {leader})
        await group.stop(learner)
        group.write(leader, 5)
        await group.wait_until(lambda: len(group.machine(leader).nodes) == 5)
        accepted = group.configurations[learner].snap_dir / epoch_files.ACCEPTED_EPOCH
        accepted.write_bytes(epoch_files.encode_long(9))
        group.start(learner)
        await group.wait_for_leader()
        assert all(peer.epoch > 9 and len(peer.machine.nodes) == 5 for peer in group.peers.values())
        await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)


def test_second_peer_cannot_use_same_directory(tmp_path: Path, golden) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        group.start()
        await group.wait_for_leader()
        with pytest.raises(ServerError) as error:
            QuorumPeer(group.configurations[1], TinyStateMachine())
        golden(error.value)
        await group.stop()

    asyncio.run(run())
