"""A server of an ensemble, whole: the replicated peer, its database, and the port of its clients (``QuorumPeerMain``).

The peer says when it serves; only then clients are connected.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.implementation.clients.client_port import ClientPort
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.peer_configuration import peer_configuration
from zabcheck.implementation.quorum.peer import QuorumPeer
from zabcheck.implementation.quorum.reconfig_request import proposal
from zabcheck.model.zookeeper.catalog.versions import FIXED

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.implementation.configuration import Configuration


class EnsembleMember:
    """A process of an ensemble; `run` is its whole life."""

    def __init__(self, configuration: Configuration, release: str = FIXED, bugs: Sequence[str] = ()) -> None:
        self.configuration = configuration
        self.database = Database(tick=configuration.tick, ensemble=configuration.ensemble, release=release)
        settings = peer_configuration(configuration, release, bugs)
        try:
            self.peer = QuorumPeer(settings, self.database, self._serves, self.database.configure)
        except OSError as error:
            place = error.filename or configuration.snapshots.parent
            raise ServerError(f"cannot use {place}: {error.strerror}") from error
        if settings.static:
            fewest = 1 if configuration.settings.text("standaloneEnabled").lower() == "false" else 2
            self.database.reconfigure = partial(proposal, self.peer.me, fewest)
        self._port = ClientPort(self.database, self.peer, configuration.clients)
        self._told: Callable[[str], None] = lambda _: None
        self._task: asyncio.Task[None] | None = None

    def stop(self) -> None:
        """End `run`; to be called in its loop."""
        if self._task is not None:
            self._task.cancel()

    async def run(self, told: Callable[[str], None] = lambda _: None) -> None:
        """Start, take part until `stop`, and end; ``told`` hears each change of the server's role, and of its end."""
        self._told = self._port.told = lambda what: told(f"server {self.peer.server_id}: {what}")
        self._task = asyncio.create_task(self.peer.run())
        try:
            with suppress(asyncio.CancelledError):
                await self.peer.loaded(self._task)
                await self._port.start()
                await self._task
        except OSError as error:
            place = "" if error.filename else f": '{self.configuration.snapshots.parent}'"
            raise ServerError(f"the server stopped: {error}{place}") from error
        finally:
            self._task.cancel()
            with suppress(asyncio.CancelledError, OSError, ServerError):
                await self._task
            await self._port.stop()
        self._told(f"stopped at zxid 0x{self.peer.zxid:x}")

    def _serves(self, now: bool) -> None:  # noqa: FBT001 - what the peer tells
        """Let clients in, or send them to another server."""
        if now:
            self._told(f"{self.peer.role} in epoch {self.peer.epoch}, zxid 0x{self.database.last_zxid:x}")
        else:
            self._port.drop_all()
            self._told("looking for a leader")
