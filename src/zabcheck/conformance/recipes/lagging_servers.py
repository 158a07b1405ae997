"""Servers that learn of a write when a run says so: all that the leader sends to them is held up.

So a write is in the leader's log, in its place, and nobody has been told. To let one client see it, the links to its
server and to all servers without a client are whole for a moment: with the leader these are a quorum, which commits.
"""

from __future__ import annotations

import time
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.layout import HOST

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.checker import Id
    from zabcheck.implementation.local.ensemble import LocalEnsemble

PATIENCE = 20.0
"""Seconds that servers have to do what they are let to do."""


class HeldServers:
    """The servers of an ensemble that runs, and which of them has which client."""

    def __init__(self, ensemble: LocalEnsemble, clients: Sequence[Id]) -> None:
        self._ensemble = ensemble
        self._leader = ensemble.settle(60)
        self._others = [sid for sid in ensemble.layout.sids if sid != self._leader]
        self._at = dict(zip(clients, self._others, strict=False))
        self._free = self._others[len(clients) :]
        """those without a client, the one that lost its client last at the end"""
        self._log = TransactionLog(ensemble.layout.home(self._leader) / "data" / "version-2")

    @property
    def leader(self) -> str:
        """The address of the leader, as kazoo takes it."""
        return self._address(self._leader)

    def address(self, client: Id) -> str:
        """The address of a client's server."""
        return self._address(self._at[client])

    @property
    def spare(self) -> str:
        """The address of a server without a client."""
        return self._address(self._free[0])

    def move(self, client: Id) -> str:
        """Give a client another server, which has all that was committed. Returns its address."""
        self._free.append(self._at[client])
        self._at[client] = self._free.pop(0)
        return self.address(client)

    def hold(self) -> None:
        """Let nothing more pass from the leader to the others."""
        for sid in self._others:
            self._ensemble.cut(self._leader, sid, one_way=True)

    def release(self) -> None:
        """Let everything pass."""
        self._ensemble.heal()

    @contextmanager
    def reached(self, address: str) -> Iterator[None]:
        """Let the leader talk to one server: that is no quorum, so nothing is committed."""
        with self._linked([sid for sid in self._others if self._address(sid) == address]):
            yield

    @contextmanager
    def informed(self, *clients: Id) -> Iterator[None]:
        """Let the servers of these clients, and those without one, have all writes; they do when this is left."""
        sids = [*(self._at[client] for client in clients), *self._free]
        with self._linked(sids):
            yield
            newest = self.newest
            wait(lambda: all(self._zxid(sid) >= newest for sid in sids), "a server does not get a write")

    @contextmanager
    def _linked(self, sids: Sequence[int]) -> Iterator[None]:
        for sid in sids:
            self._ensemble.heal(self._leader, sid)
        yield
        for sid in sids:
            self._ensemble.cut(self._leader, sid, one_way=True)

    @property
    def newest(self) -> int:
        """The zxid of the last write in the leader's log."""
        while True:
            with suppress(UnreadableError):  # it is being written
                return self._log.last_zxid()

    def _address(self, sid: int) -> str:
        return f"{HOST}:{self._ensemble.layout.port(sid)}"

    def _zxid(self, sid: int) -> int:
        return int(self._ensemble.state(sid).zxid or "0", 16)


def wait(is_true: Callable[[], bool], otherwise: str) -> None:
    """Wait until something is true; a `ServerError` if it does not come."""
    end = time.monotonic() + PATIENCE
    while not is_true():
        if time.monotonic() > end:
            raise ServerError(f"{otherwise} in {PATIENCE:g} seconds")
        time.sleep(0.02)
