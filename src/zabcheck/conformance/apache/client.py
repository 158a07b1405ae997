"""The kazoo clients that issue a run's writes, verify them afterwards, and record a client history."""

import time
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoNodeError
from kazoo.handlers.threading import KazooTimeoutError

from zabcheck.conformance.in_process.writes import get_znode_path
from zabcheck.conformance.recipes.driver import SILENT_LOGGER
from zabcheck.formats import zxids
from zabcheck.formats.config.config_string import encode_configuration
from zabcheck.implementation.local.layout import HOST
from zabcheck.model.quorums import Majority
from zabcheck.traces.readers.client_history import format_line

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.model.configuration import Configuration

# Seconds to wait for a connection or a reply.
CLIENT_TIMEOUT = 20.0
CLIENT_ERRORS = (KazooException, KazooTimeoutError)


class WriteClients:
    """The clients of one replay. Each serving leader has one, which sends writes without waiting for the reply."""

    def __init__(self, port: Callable[[int], int], history: Path) -> None:
        self._port = port
        self._history = history
        self._clients: list[KazooClient] = []
        self._leader_clients: dict[int, KazooClient] = {}
        # (incomplete history entry, kazoo async result) by write number.
        self._writes: dict[int, tuple[dict[str, Any], Any]] = {}

    def connect_to_leaders(self, leaders: Collection[int]) -> None:
        """Connect to each serving leader in advance: a leader with an unapplied write accepts no new session."""
        self._leader_clients = {sid: self._leader_clients.get(sid) or self._connect(sid) for sid in leaders}

    def write(self, leader: int) -> None:
        """Send the next numbered create request to ``leader`` asynchronously."""
        number = len(self._writes) + 1
        client = self._leader_clients[leader]
        entry = self._start_history_entry(
            "create", leader, get_znode_path(number), f"writer-{number}", client
        )
        pending = client.create_async(get_znode_path(number), str(number).encode(), include_data=True)
        pending.rawlink(lambda _: entry.update(end=time.time()))
        self._writes[number] = entry, pending

    def reconfigure(self, leader: int, old: Configuration, new: Configuration) -> None:
        """Request a change from ``old`` to ``new``: incremental for majority quorums, otherwise non-incremental."""
        reconfig = partial(
            self._leader_clients[leader].reconfig_async, from_config=zxids.pack_zxid(old.version)
        )
        if isinstance(old.quorums, Majority) and isinstance(new.quorums, Majority):
            joining = ",".join(line for *_, line in set(new.lines) - set(old.lines))
            reconfig(joining, ",".join(map(str, old.sids - new.sids)), None)
        else:
            reconfig(None, None, ",".join(encode_configuration(new).splitlines()[:-1]))

    def await_reply(self, leader: int) -> None:
        """Wait for the reply to the oldest pending write at ``leader``, if there is one."""
        pending = (
            pending
            for entry, pending in self._writes.values()
            if entry["server"] == leader and not pending.ready()
        )
        if first := next(pending, None):
            first.wait(CLIENT_TIMEOUT)

    def verify_writes(self, servers: list[int]) -> list[str]:
        """Check which of ``servers`` have each write, append the history, and return one sentence per write."""
        lines = []
        with self._history.open("a", encoding="utf-8") as history:
            for number, (entry, pending) in self._writes.items():
                reply = f"the create of {get_znode_path(number)} was acknowledged to the client"
                try:
                    entry |= {
                        "ok": True,
                        "zxid": pending.get(timeout=CLIENT_TIMEOUT)[1].czxid,
                        "value": str(number),
                    }
                except CLIENT_ERRORS as error:
                    entry |= {"ok": None, "error": type(error).__name__}
                    reply = f"the create of {get_znode_path(number)} was not acknowledged to the client"
                try:
                    holders = _describe_holders(
                        [sid for sid in servers if self._has_znode(sid, get_znode_path(number), history)],
                        servers,
                    )
                except CLIENT_ERRORS:
                    holders = f"after recovery, a server did not respond within {CLIENT_TIMEOUT:.0f} s"
                history.write(format_line(entry))
                lines.append(f"{reply}; {holders}")
        return lines

    def _has_znode(self, sid: int, path: str, history: Any) -> bool:
        """Sync with server ``sid`` and return whether it has ``path``. The read is appended to ``history``."""
        client = self._connect(sid)
        client.sync_async("/").get(timeout=CLIENT_TIMEOUT)
        entry = self._start_history_entry("get", sid, path, f"reader-{sid}", client)
        with suppress(NoNodeError):
            value, stat = client.get(path)
            entry |= {"ok": True, "value": value.decode(), "mzxid": stat.mzxid, "version": stat.version}
        history.write(format_line({"ok": False, "error": "NoNodeError", "end": time.time()} | entry))
        return "mzxid" in entry

    def _start_history_entry(
        self, op: str, sid: int, path: str, name: str, client: KazooClient
    ) -> dict[str, Any]:
        """Return the history entry of an operation that starts now, without its outcome."""
        session = client.client_id[0] if client.client_id else None
        return {
            "client": name,
            "op": op,
            "server": sid,
            "path": path,
            "start": time.time(),
            "session": session,
        }

    def _connect(self, sid: int) -> KazooClient:
        client = KazooClient(f"{HOST}:{self._port(sid)}", timeout=3600, logger=SILENT_LOGGER)
        client.start(timeout=CLIENT_TIMEOUT)
        self._clients.append(client)
        return client

    def close(self) -> None:
        """Close all sessions."""
        for client in self._clients:
            with suppress(Exception):
                client.stop()
                client.close()


def _describe_holders(holders: list[int], servers: list[int]) -> str:
    """Describe which of the serving ``servers`` have a write."""
    if not servers:
        return "after recovery, no server is serving"
    if not holders:
        return "after recovery, no server has the znode"
    if holders == servers:
        return "after recovery, all servers have the znode"
    sids = " and ".join(map(str, holders))
    subject = f"server {sids} has" if len(holders) == 1 else f"servers {sids} have"
    return f"after recovery, only {subject} the znode"
