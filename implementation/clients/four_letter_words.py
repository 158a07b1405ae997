"""Commands of four letters, for operators and their tools (``org.apache.zookeeper.server.command``)."""

from __future__ import annotations

import platform
import resource
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck import __version__

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.clients.client_port import ClientPort

VERSION = f"3.8.0-zabcheck-{__version__}"
"""The version that tools read: that of Apache's release whose protocol this is, then ours."""

_FD_DIRECTORY = Path("/proc/self/fd")


def execute_command(word: str, port: ClientPort) -> bytes:
    """The answer to a word that is one of `WORDS`."""
    allowed = port.settings.command_whitelist
    if "*" not in allowed and word not in allowed:
        return f"{word} is not executed because it is not in the whitelist.\n".encode()
    if word in ("srvr", "stat", "mntr") and not port.replication.is_serving():
        return b"This ZooKeeper instance is not currently serving requests\n"
    return COMMANDS[word.encode()](port).encode()


def _run_srvr(port: ClientPort) -> str:
    return _format_version_line() + _format_server_stats(port)


def _run_stat(port: ClientPort) -> str:
    clients = [
        f" {one.peer}[{int(one.established)}](queued={one.outstanding},recved={one.received},sent={one.sent})\n"
        for one in port.connections
    ]
    return _format_version_line() + "Clients:\n" + "".join(clients) + "\n" + _format_server_stats(port)


def _format_version_line() -> str:
    return f"Zookeeper version: {VERSION}\n"


def _format_server_stats(port: ClientPort) -> str:
    return (
        f"Received: {port.received}\nSent: {port.sent}\nConnections: {len(port.connections)}\n"
        f"Outstanding: {_count_outstanding(port)}\nZxid: 0x{port.database.last_zxid:x}\n"
        f"Mode: {port.replication.role}\nNode count: {len(port.database.tree.nodes)}\n"
    )


def _count_outstanding(port: ClientPort) -> int:
    return sum(one.outstanding for one in port.connections)


def _run_mntr(port: ClientPort) -> str:
    tree = port.database.tree
    files = len(list(_FD_DIRECTORY.iterdir())) if _FD_DIRECTORY.is_dir() else -1
    figures = {
        "version": VERSION,
        "server_state": port.replication.role,
        "packets_received": port.received,
        "packets_sent": port.sent,
        "num_alive_connections": len(port.connections),
        "outstanding_requests": _count_outstanding(port),
        "znode_count": len(tree.nodes),
        "watch_count": len(tree.data_watches) + len(tree.child_watches),
        "ephemerals_count": sum(map(len, tree.ephemerals.values())),
        "approximate_data_size": tree.approximate_size,
        "global_sessions": len(port.database.sessions),
        "open_file_descriptor_count": files,
        "max_file_descriptor_count": resource.getrlimit(resource.RLIMIT_NOFILE)[0],
    }
    return "".join(f"zk_{name}\t{value}\n" for name, value in figures.items())


def _run_conf(port: ClientPort) -> str:
    shown = {**port.settings.conf_values, "serverId": port.replication.server_id}
    return "".join(f"{name}={value}\n" for name, value in shown.items())


def _run_envi(_: ClientPort) -> str:
    return (
        f"Environment:\nzookeeper.version={VERSION}\nhost.name={platform.node()}\n"
        f"python.version={platform.python_version()}\nos.name={platform.system()}\nos.arch={platform.machine()}\n"
        f"os.version={platform.release()}\nuser.dir={Path.cwd()}\n"
    )


def _run_isro(port: ClientPort) -> str:
    return "rw" if port.replication.is_serving() else "null"


COMMANDS: dict[bytes, Callable[[ClientPort], str]] = {
    b"ruok": lambda _: "imok",
    b"srvr": _run_srvr,
    b"stat": _run_stat,
    b"mntr": _run_mntr,
    b"conf": _run_conf,
    b"envi": _run_envi,
    b"isro": _run_isro,
}
