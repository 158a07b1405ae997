"""Controls the replication lag of each follower by blocking the traffic from the leader.

While replication is blocked, a write is ordered in the leader's log but not committed. To expose it to one client, the
links to that client's server and to all spare servers open briefly. With the leader, those servers form a quorum.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.layout import HOST

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.implementation.local.ensemble import LocalEnsemble

# Seconds.
WAIT_TIMEOUT = 20.0


class LaggingServers:
    """A running ensemble in which each client has its own follower, whose lag is controlled separately.

    Followers without a client are *spares*.
    """

    def __init__(self, ensemble: LocalEnsemble, clients: Sequence[Id]) -> None:
        self._ensemble = ensemble
        self._leader = ensemble.settle(60)
        self._followers = [sid for sid in ensemble.layout.sids if sid != self._leader]
        self._sid_by_client = dict(zip(clients, self._followers, strict=False))
        # Ordered so that the follower that most recently lost its client is last.
        self._spares = self._followers[len(clients) :]
        self._log = TransactionLog(ensemble.layout.home(self._leader) / "data" / "version-2")

    @property
    def leader_address(self) -> str:
        """The leader's client address, as ``host:port``."""
        return self._get_address(self._leader)

    def get_client_address(self, client: Id) -> str:
        """Return the address of the follower assigned to ``client``."""
        return self._get_address(self._sid_by_client[client])

    @property
    def spare_address(self) -> str:
        """The address of a follower that has no client."""
        return self._get_address(self._spares[0])

    def move_client(self, client: Id) -> str:
        """Assign ``client`` to a spare, which has every committed write, and return the spare's address."""
        self._spares.append(self._sid_by_client[client])
        self._sid_by_client[client] = self._spares.pop(0)
        return self.get_client_address(client)

    def block_replication(self) -> None:
        """Block the traffic from the leader to every follower."""
        for sid in self._followers:
            self._ensemble.cut(self._leader, sid, one_way=True)

    def unblock_replication(self) -> None:
        """Restore all links."""
        self._ensemble.heal()

    @contextmanager
    def unblock_server(self, address: str) -> Iterator[None]:
        """Unblock one follower while the context is active. One follower is no quorum, so nothing commits."""
        with self._unblock_links([sid for sid in self._followers if self._get_address(sid) == address]):
            yield

    @contextmanager
    def replicate_to(self, *clients: Id) -> Iterator[None]:
        """Unblock the followers of ``clients`` and all spares. On exit, wait until they have every logged write."""
        sids = [*(self._sid_by_client[client] for client in clients), *self._spares]
        with self._unblock_links(sids):
            yield
            target_zxid = self.leader_zxid
            wait_until(
                lambda: all(self._read_zxid(sid) >= target_zxid for sid in sids),
                "a follower did not catch up",
            )

    @contextmanager
    def _unblock_links(self, sids: Sequence[int]) -> Iterator[None]:
        """Restore the leader's links to ``sids`` while the context is active, then block them again."""
        for sid in sids:
            self._ensemble.heal(self._leader, sid)
        yield
        for sid in sids:
            self._ensemble.cut(self._leader, sid, one_way=True)

    @property
    def leader_zxid(self) -> int:
        """The zxid of the last transaction in the leader's log."""
        while True:
            with suppress(UnreadableError):  # a record is partly written
                return self._log.read_last_zxid()

    def _get_address(self, sid: int) -> str:
        return f"{HOST}:{self._ensemble.layout.port(sid)}"

    def _read_zxid(self, sid: int) -> int:
        """Return the last zxid that a running server reports."""
        return int(self._ensemble.state(sid).zxid or "0", 16)


def wait_until(condition: Callable[[], bool], message: str) -> None:
    """Poll ``condition`` until it holds. After `WAIT_TIMEOUT`, raise a `ServerError` that starts with ``message``."""
    deadline = time.monotonic() + WAIT_TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise ServerError(f"{message} within {WAIT_TIMEOUT:g} s")
        time.sleep(0.02)
