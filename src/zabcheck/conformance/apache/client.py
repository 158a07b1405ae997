"""The clients that ask for the writes of a run, and look for them when it is over: what they saw is a file, too."""

from __future__ import annotations

import time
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
    from collections.abc import Callable, Collection
    from pathlib import Path

    from zabcheck.model.configuration import Configuration

CLIENT_TIMEOUT = 20.0
"""Seconds that a client waits for a server, or for an answer."""
CLIENT_ERRORS = (KazooException, KazooTimeoutError)


class WriteClients:
    """The writes that were asked for, each by a client of its own at the server that leads."""

    def __init__(self, port: Callable[[int], int], history: Path) -> None:
        self._port = port
        self._history = history
        self._clients: list[KazooClient] = []
        self._leader_clients: dict[int, KazooClient] = {}
        """by leader that serves"""
        self._writes: dict[int, tuple[dict[str, Any], Any]] = {}
        """by the number of a write: its line in the history so far, and what is to come"""

    def connect_to_leaders(self, leaders: Collection[int]) -> None:
        """Connect to those who have begun to serve: with a write to be applied, a leader answers no new client."""
        self._leader_clients = {sid: self._leader_clients.get(sid) or self._connect(sid) for sid in leaders}

    def write(self, leader: int) -> None:
        """Ask a leader for the next write."""
        number = len(self._writes) + 1
        client = self._leader_clients[leader]
        line = self._start_history_entry("create", leader, get_znode_path(number), f"writer-{number}", client)
        waits = client.create_async(get_znode_path(number), str(number).encode(), include_data=True)
        waits.rawlink(lambda _: line.update(end=time.time()))
        self._writes[number] = line, waits

    def reconfigure(self, leader: int, old: Configuration, new: Configuration) -> None:
        """Ask a leader for a change from this version: by joiners and leavers where ZooKeeper allows that."""
        ask = partial(self._leader_clients[leader].reconfig_async, from_config=zxids.pack_zxid(old.version))
        if isinstance(old.quorums, Majority) and isinstance(new.quorums, Majority):
            joining = ",".join(line for *_, line in set(new.lines) - set(old.lines))
            ask(joining, ",".join(map(str, old.sids - new.sids)), None)
        else:
            ask(None, None, ",".join(encode_configuration(new).splitlines()[:-1]))

    def await_reply(self, leader: int) -> None:
        """Wait for the answer to the first write at a leader that has none, where there is one."""
        waits = (
            waits for line, waits in self._writes.values() if line["server"] == leader and not waits.ready()
        )
        if first := next(waits, None):
            first.wait(CLIENT_TIMEOUT)

    def verify_writes(self, servers: list[int]) -> list[str]:
        """The answer that the client of each write got, and those of ``servers`` that have it now."""
        lines = []
        with self._history.open("a", encoding="utf-8") as file:
            for number, (line, waits) in self._writes.items():
                told = f"a client was told that {get_znode_path(number)} is created"
                try:
                    line |= {
                        "ok": True,
                        "zxid": waits.get(timeout=CLIENT_TIMEOUT)[1].czxid,
                        "value": str(number),
                    }
                except CLIENT_ERRORS as error:
                    line |= {"ok": None, "error": type(error).__name__}
                    told = f"the client that created {get_znode_path(number)} was told nothing"
                try:
                    kept = _describe_holders(
                        [sid for sid in servers if self._has_znode(sid, get_znode_path(number), file)],
                        servers,
                    )
                except CLIENT_ERRORS:
                    kept = f"in the end a server that serves does not answer in {CLIENT_TIMEOUT:.0f} s"
                file.write(format_line(line))
                lines.append(f"{told}; {kept}")
        return lines

    def _has_znode(self, sid: int, path: str, file: Any) -> bool:
        """True if a server has a node, once it has all that its leader has."""
        client = self._connect(sid)
        client.sync_async("/").get(timeout=CLIENT_TIMEOUT)
        line = self._start_history_entry("get", sid, path, f"reader-{sid}", client)
        with suppress(NoNodeError):
            value, stat = client.get(path)
            line |= {"ok": True, "value": value.decode(), "mzxid": stat.mzxid, "version": stat.version}
        file.write(format_line({"ok": False, "error": "NoNodeError", "end": time.time()} | line))
        return "mzxid" in line

    def _start_history_entry(
        self, op: str, sid: int, path: str, name: str, client: KazooClient
    ) -> dict[str, Any]:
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
        """End all clients."""
        for client in self._clients:
            with suppress(Exception):
                client.stop()
                client.close()


def _describe_holders(holders: list[int], servers: list[int]) -> str:
    """The servers that have a write, in words."""
    if not servers:
        return "in the end no server answers"
    if not holders:
        return "in the end no server has it"
    if holders == servers:
        return "in the end all servers have it"
    return f"in the end server {' and '.join(map(str, holders))} has it, and the others do not"
