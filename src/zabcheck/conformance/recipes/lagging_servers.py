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

WAIT_TIMEOUT = 20.0
"""Seconds that servers have to do what they are let to do."""


class LaggingServers:
    """The servers of an ensemble that runs, and which of them has which client."""

    def __init__(self, ensemble: LocalEnsemble, clients: Sequence[Id]) -> None:
        self._ensemble = ensemble
        self._leader = ensemble.settle(60)
        self._followers = [sid for sid in ensemble.layout.sids if sid != self._leader]
        self._sid_by_client = dict(zip(clients, self._followers, strict=False))
        self._spares = self._followers[len(clients) :]
        """those without a client, the one that lost its client last at the end"""
        self._log = TransactionLog(ensemble.layout.home(self._leader) / "data" / "version-2")

    @property
    def leader_address(self) -> str:
        """The address of the leader, as kazoo takes it."""
        return self._get_address(self._leader)

    def get_client_address(self, client: Id) -> str:
        """The address of a client's server."""
        return self._get_address(self._sid_by_client[client])

    @property
    def spare_address(self) -> str:
        """The address of a server without a client."""
        return self._get_address(self._spares[0])

    def move_client(self, client: Id) -> str:
        """Give a client another server, which has all that was committed. Returns its address."""
        self._spares.append(self._sid_by_client[client])
        self._sid_by_client[client] = self._spares.pop(0)
        return self.get_client_address(client)

    def block_replication(self) -> None:
        """Let nothing more pass from the leader to the others."""
        for sid in self._followers:
            self._ensemble.cut(self._leader, sid, one_way=True)

    def unblock_replication(self) -> None:
        """Let everything pass."""
        self._ensemble.heal()

    @contextmanager
    def unblock_server(self, address: str) -> Iterator[None]:
        """Let the leader talk to one server: that is no quorum, so nothing is committed."""
        with self._unblock_links([sid for sid in self._followers if self._get_address(sid) == address]):
            yield

    @contextmanager
    def replicate_to(self, *clients: Id) -> Iterator[None]:
        """Let the servers of these clients, and those without one, have all writes; they do when this is left."""
        sids = [*(self._sid_by_client[client] for client in clients), *self._spares]
        with self._unblock_links(sids):
            yield
            newest = self.leader_zxid
            wait_until(
                lambda: all(self._read_zxid(sid) >= newest for sid in sids), "a server does not get a write"
            )

    @contextmanager
    def _unblock_links(self, sids: Sequence[int]) -> Iterator[None]:
        for sid in sids:
            self._ensemble.heal(self._leader, sid)
        yield
        for sid in sids:
            self._ensemble.cut(self._leader, sid, one_way=True)

    @property
    def leader_zxid(self) -> int:
        """The zxid of the last write in the leader's log."""
        while True:
            with suppress(UnreadableError):  # it is being written
                return self._log.read_last_zxid()

    def _get_address(self, sid: int) -> str:
        return f"{HOST}:{self._ensemble.layout.port(sid)}"

    def _read_zxid(self, sid: int) -> int:
        return int(self._ensemble.state(sid).zxid or "0", 16)


def wait_until(is_true: Callable[[], bool], otherwise: str) -> None:
    """Wait until something is true; a `ServerError` if it does not come."""
    end = time.monotonic() + WAIT_TIMEOUT
    while not is_true():
        if time.monotonic() > end:
            raise ServerError(f"{otherwise} in {WAIT_TIMEOUT:g} seconds")
        time.sleep(0.02)
