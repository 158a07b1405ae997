"""An ensemble of quorum peers in one process, using loopback sockets and real files."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from tests.implementation.tiny import TinyStateMachine, write
from tests.waiting import TIMEOUT
from zabcheck.formats.config.ensemble import PeerAddress
from zabcheck.implementation.local.layout import free_ports
from zabcheck.implementation.peer_configuration import PeerConfiguration
from zabcheck.implementation.quorum.peer import QuorumPeer
from zabcheck.traces.membership.members import build_recorded_ensemble

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from zabcheck.traces.membership.members import RecordedEnsemble

TICK = 0.1


def ensemble(voters: int, observers: int = 0, **overrides: object) -> RecordedEnsemble:
    """Return the membership with ids from 1, voters first. ``overrides`` replace its fields."""
    members = build_recorded_ensemble(
        frozenset(range(1, voters + 1)),
        frozenset(range(voters + 1, voters + observers + 1)),
        release="fixed",
    )
    return replace(members, **overrides)  # type: ignore[arg-type]


class PeerGroup:
    """The peers of one ensemble, with methods to start and stop them, submit writes and wait for conditions."""

    def __init__(self, folder: Path, scope: RecordedEnsemble, tick: float = TICK) -> None:
        self.folder = folder
        ports = free_ports(2 * len(scope.sids))
        endpoints = {sid: PeerAddress("127.0.0.1", ports.pop(), ports.pop()) for sid in scope.sids}
        self.configurations = {
            sid: PeerConfiguration(
                sid,
                folder / f"s{sid}" / "version-2",
                folder / f"s{sid}" / "version-2",
                scope,
                endpoints,
                tick_seconds=tick,
                # A stopped peer closes its connections, so only a stalled machine would exceed a shorter limit.
                sync_limit=round(TIMEOUT / tick),
            )
            for sid in scope.sids
        }
        self.peers: dict[int, QuorumPeer] = {}
        self.tasks: dict[int, asyncio.Task[None]] = {}
        self.cxid = 0

    def start(self, *sids: int) -> None:
        for sid in sids or self.configurations:
            folder = self.configurations[sid].snap_dir.parent
            folder.mkdir(exist_ok=True)
            (folder / "myid").write_text(f"{sid}\n")
            self.peers[sid] = QuorumPeer(self.configurations[sid], TinyStateMachine())
            self.tasks[sid] = asyncio.create_task(self.peers[sid].run())

    async def stop(self, *sids: int) -> None:
        """Stop the given peers, or all, at once and as in a crash: queued messages are not sent."""
        tasks = [self.tasks.pop(sid) for sid in sids or tuple(self.tasks)]
        for task in tasks:
            task.cancel()
        for task in tasks:
            with suppress(asyncio.CancelledError):
                await task

    def machine(self, sid: int) -> TinyStateMachine:
        machine = self.peers[sid].machine
        assert isinstance(machine, TinyStateMachine)
        return machine

    async def wait_until(self, condition: Callable[[], bool], seconds: float = TIMEOUT) -> None:
        """Wait until ``condition`` holds; re-raise the error of any peer that fails meanwhile."""
        async with asyncio.timeout(seconds):
            while not condition():
                for task in self.tasks.values():
                    if task.done():
                        task.result()
                await asyncio.sleep(0.01)

    @property
    def leader(self) -> int | None:
        """The id of the serving leader, if there is one."""
        return next(
            (s for s in self.tasks if self.peers[s].role == "leader" and self.peers[s].is_serving()), None
        )

    async def wait_for_leader(self, seconds: float = TIMEOUT) -> int:
        """Wait until there is a leader and all running peers serve; return the leader's id."""
        await self.wait_until(
            lambda: self.leader is not None and all(self.peers[s].is_serving() for s in self.tasks), seconds
        )
        assert self.leader is not None
        return self.leader

    def write(self, sid: int, count: int = 1) -> None:
        for _ in range(count):
            self.cxid += 1
            self.peers[sid].submit(write(self.cxid, f"/n{self.cxid}", b"%d" % self.cxid))

    async def wait_until_replicated(self, count: int) -> None:
        """Wait until all running peers have applied and logged ``count`` writes. A peer can do either first."""

        def has_all_writes(sid: int) -> bool:
            me = self.peers[sid].me
            return len(self.machine(sid).nodes) == count and me.disk.zxid >= me.tree.zxid

        await self.wait_until(lambda: all(map(has_all_writes, self.tasks)))

    async def wait_until_converged(self) -> None:
        """Wait until all running peers have the same nodes."""
        await self.wait_until(
            lambda: all(
                self.machine(s).nodes == self.machine(next(iter(self.tasks))).nodes for s in self.tasks
            )
        )
