"""Quorum peers on real sockets and files: election, replication, failover and resynchronization."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import pytest

from tests.implementation.group import PeerGroup, ensemble
from zabcheck.api import validate
from zabcheck.formats.wire.quorum_packets import QuorumDecoder
from zabcheck.implementation.wire.quorum_messages import encode_message
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.state.messages import Ack, AckEpoch, FollowerInfo
from zabcheck.traces import jsonl
from zabcheck.traces.event import SyncReceived

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.traces.results.outcome import Outcome

pytestmark = pytest.mark.servers


def read_sync_modes(folder: Path, sid: int) -> list[str]:
    """Return the mode of each synchronization in a server's trace."""
    modes: list[str] = []
    for path in sorted((folder / f"s{sid}" / "recording").iterdir()):
        with path.open("rb") as source:
            modes += [e.mode for e in jsonl.read(source, path.name) if isinstance(e, SyncReceived)]
    return modes


def validated(folder: Path) -> Outcome:
    """Validate the traces and data directories in ``folder``."""
    return validate(folder, "fixed")


def assert_conforms(folder: Path) -> None:
    outcome = validated(folder)
    assert outcome.verdict == "conforms", [outcome.reason, *map(str, outcome.findings)]


@pytest.mark.parametrize("voters", [3, 5])
def test_servers_elect_a_leader_and_replicate(tmp_path: Path, voters: int) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(voters))
        group.start()
        leader = await group.wait_for_leader()
        for sid in group.tasks:
            group.write(sid, 10)
        await group.wait_until_replicated(10 * voters)
        await group.wait_until_converged()
        assert leader
        await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)


def test_old_leader_rejoins_with_diff(tmp_path: Path) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        group.start()
        old = await group.wait_for_leader()
        group.write(old, 20)
        await group.wait_until_replicated(20)
        await group.stop(old)
        new = await group.wait_for_leader()
        assert new != old
        assert group.peers[new].epoch == 2
        group.write(new, 5)
        await group.wait_until_replicated(25)
        group.start(old)
        await group.wait_for_leader()
        await group.wait_until_converged()
        assert read_sync_modes(tmp_path, old) == ["diff"]
        await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)


def test_learner_behind_window_gets_snap(tmp_path: Path) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3, observers=1, window=10))
        group.start(1, 2, 3)
        leader = await group.wait_for_leader()
        for _ in range(10):
            group.write(leader, 20)
            await group.wait_until(lambda: len(group.machine(leader).nodes) == group.cxid)
        await group.wait_until_replicated(200)
        group.start(4)
        await group.wait_for_leader()
        await group.wait_until_converged()
        group.write(4, 30)
        await group.wait_until_replicated(230)
        assert read_sync_modes(tmp_path, 4) == ["snap"]
        await group.stop()
        group.start()
        await group.wait_for_leader()
        await group.wait_until_converged()
        assert len(group.machine(4).nodes) == 230, "the received snapshot survives a restart"
        await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)


def test_uncommitted_txns_of_old_leader_are_truncated(tmp_path: Path) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        group.start()
        old = await group.wait_for_leader()
        group.write(old, 5)
        await group.wait_until_replicated(5)
        others = [s for s in group.tasks if s != old]
        # No peer runs between these calls, so the leader proposes with a quorum, but no follower receives anything.
        group.write(old, 3)
        await group.stop(*others)
        await group.wait_until(lambda: group.peers[old].me.disk.zxid.counter == 8)
        await group.stop(old)
        group.start(*others)
        await group.wait_for_leader()
        group.start(old)
        await group.wait_for_leader()
        await group.wait_until_converged()
        assert read_sync_modes(tmp_path, old)[-1] == "trunc"
        assert len(group.machine(old).nodes) == 5
        group.write(old, 2)
        await group.wait_until_replicated(7)
        await group.stop()
        group.start()
        await group.wait_for_leader()
        await group.wait_until_converged()
        assert len(group.machine(old).nodes) == 7
        await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)


def test_single_voter_leads_an_observer(tmp_path: Path) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(1, observers=1))
        group.start()
        assert await group.wait_for_leader() == 1
        group.write(2, 5)
        await group.wait_until_replicated(5)
        await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)


def test_leader_tolerates_proposal_ack_before_newleader_ack(tmp_path: Path) -> None:
    """Followers of 3.8.0 do this when their log thread overtakes the main thread."""

    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(1, observers=1))
        group.start(1)
        await group.wait_for_leader()
        group.write(1, 3)
        await group.wait_until(lambda: len(group.machine(1).nodes) == 3)
        reader, writer = await asyncio.open_connection(
            "127.0.0.1", group.configurations[1].endpoints[1].quorum_port
        )
        source, received_types = QuorumDecoder(keep_payloads=True), list[str]()

        async def read_until(kind: str) -> None:
            async with asyncio.timeout(20):
                while kind not in received_types:
                    data = await reader.read(1 << 16)
                    assert data, f"the leader ended the connection after {received_types}"
                    received_types.extend(packet.type for packet in source.feed(data))

        writer.write(encode_message(FollowerInfo(0), sid=2, observer=True))
        await read_until("LEADERINFO")
        writer.write(encode_message(AckEpoch(0, Zxid(0, 0))))
        await read_until("NEWLEADER")
        writer.write(encode_message(Ack(Zxid(1, 3))))
        await asyncio.sleep(0.1)
        writer.write(encode_message(Ack(Zxid(1, 2))) + encode_message(Ack(Zxid(1, 0))))
        await read_until("UPTODATE")
        writer.close()
        await group.stop()

    asyncio.run(run())
