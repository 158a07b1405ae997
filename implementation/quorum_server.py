"""The entry point of a replicated server, which connects the quorum peer, the database and the client port.

Client sessions are accepted only while the peer is serving.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.implementation.clients.client_port import ClientPort
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.peer_configuration import build_peer_configuration
from zabcheck.implementation.quorum.peer import QuorumPeer
from zabcheck.implementation.quorum.reconfig_request import prepare_reconfig
from zabcheck.implementation.security_settings import refuse_security_settings
from zabcheck.implementation.status_lines import format_status_prefix
from zabcheck.model.zookeeper.catalog.versions import FIXED

if TYPE_CHECKING:
    from zabcheck.implementation.configuration import ServerConfiguration


class QuorumPeerMain:
    """One server process of an ensemble. Call `run` once.

    Unless ``insecure`` is set, the constructor raises `ServerError` if the configuration needs authentication or TLS.
    """

    def __init__(
        self,
        configuration: ServerConfiguration,
        release: str = FIXED,
        bugs: Sequence[str] = (),
        *,
        insecure: bool = False,
    ) -> None:
        if not insecure:
            refuse_security_settings(configuration.settings.path, configuration.settings.properties)
        self.configuration = configuration
        self.database = Database(
            tick=configuration.tick_ms,
            ensemble=configuration.ensemble,
            release=release,
            extended_types_enabled=configuration.extended_types_enabled,
        )
        peer_config = build_peer_configuration(configuration, release, bugs)
        try:
            self.peer = QuorumPeer(
                peer_config, self.database, self._on_serving_changed, self.database.set_ensemble
            )
        except OSError as error:
            location = error.filename or configuration.snap_dir.parent
            raise ServerError(f"cannot use {location}: {error.strerror}") from error
        if peer_config.static_config_path:
            min_voters = 1 if configuration.settings.get_string("standaloneEnabled").lower() == "false" else 2
            self.database.prepare_reconfig = partial(prepare_reconfig, self.peer.me, min_voters)
        self._client_port = ClientPort(self.database, self.peer, configuration.clients)
        self._log: Callable[[str], None] = lambda _: None
        self._task: asyncio.Task[None] | None = None

    def stop(self) -> None:
        """Make `run` return. Must be called on the event loop's thread."""
        if self._task is not None:
            self._task.cancel()

    async def run(self, log: Callable[[str], None] = lambda _: None) -> None:
        """Run the server until `stop` is called, passing a line to ``log`` on each role change and on exit."""
        prefix = format_status_prefix(self.peer.server_id)
        self._log = self._client_port.log = self.peer.drops.log = lambda message: log(prefix + message)
        self._task = asyncio.create_task(self.peer.run())
        try:
            with suppress(asyncio.CancelledError):
                await self.peer.wait_until_loaded(self._task)
                await self._client_port.start()
                await self._task
        except OSError as error:
            location = "" if error.filename else f": '{self.configuration.snap_dir.parent}'"
            raise ServerError(f"the server stopped: {error}{location}") from error
        finally:
            self._task.cancel()
            with suppress(asyncio.CancelledError, OSError, ServerError):
                await self._task
            await self._client_port.stop()
            self.peer.drops.flush()
        self._log(f"stopped at zxid 0x{self.peer.zxid:x}")

    def _on_serving_changed(self, is_serving: bool) -> None:  # noqa: FBT001 - callback signature
        """Log the new role, and disconnect all clients if the peer has stopped serving."""
        if is_serving:
            self._log(f"{self.peer.role} in epoch {self.peer.epoch}, zxid 0x{self.database.last_zxid:x}")
        else:
            self._client_port.close_connections()
            self._log("LOOKING, not serving clients")
