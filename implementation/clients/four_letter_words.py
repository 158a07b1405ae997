"""The four-letter administrative commands (``org.apache.zookeeper.server.command``)."""

import platform
import resource
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck import __version__

if TYPE_CHECKING:
    from zabcheck.implementation.clients.client_port import ClientPort

# Monitoring tools parse this: the ZooKeeper release whose protocol is implemented, then zabcheck's version.
VERSION = f"3.8.0-zabcheck-{__version__}"

_FD_DIRECTORY = Path("/dev/fd")


def execute_command(word: str, port: ClientPort) -> bytes:
    """Return the response to ``word``, which must be in `COMMANDS`, or a refusal if it is not whitelisted."""
    whitelist = port.settings.command_whitelist
    if "*" not in whitelist and word not in whitelist:
        return f"{word} is not executed because it is not in the whitelist.\n".encode()
    if word in ("srvr", "stat", "mntr") and not port.replication.is_serving():
        return b"This ZooKeeper instance is not currently serving requests\n"
    return COMMANDS[word.encode()](port).encode()


def _run_srvr(port: ClientPort) -> str:
    """Return the output of ``srvr``: the version and server statistics."""
    return _format_version_line() + _format_server_stats(port)


def _run_stat(port: ClientPort) -> str:
    """Return the output of ``stat``: that of ``srvr`` plus one line per connection."""
    clients = [
        f" {client.peer}[{int(client.established)}]"
        f"(queued={client.outstanding},recved={client.received},sent={client.sent})\n"
        for client in port.connections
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
    """Return the number of client requests that await a response."""
    return sum(connection.outstanding for connection in port.connections)


def _run_mntr(port: ClientPort) -> str:
    """Return the output of ``mntr``: one tab-separated metric per line."""
    tree = port.database.tree
    open_files = len(list(_FD_DIRECTORY.iterdir())) if _FD_DIRECTORY.is_dir() else -1
    metrics = {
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
        "open_file_descriptor_count": open_files,
        "max_file_descriptor_count": resource.getrlimit(resource.RLIMIT_NOFILE)[0],
    }
    return "".join(f"zk_{name}\t{value}\n" for name, value in metrics.items())


def _run_conf(port: ClientPort) -> str:
    """Return the output of ``conf``: the server's settings."""
    values = {**port.settings.conf_values, "serverId": port.replication.server_id}
    return "".join(f"{name}={value}\n" for name, value in values.items())


def _run_envi(_: ClientPort) -> str:
    """Return the output of ``envi``: the host and runtime environment."""
    return (
        f"Environment:\nzookeeper.version={VERSION}\nhost.name={platform.node()}\n"
        f"python.version={platform.python_version()}\nos.name={platform.system()}\nos.arch={platform.machine()}\n"
        f"os.version={platform.release()}\nuser.dir={Path.cwd()}\n"
    )


def _run_isro(port: ClientPort) -> str:
    """Return the output of ``isro``. Read-only mode is not implemented, so it is never ``ro``."""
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
