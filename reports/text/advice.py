"""The text of the advice to operators."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.model.formatting import join_with_and
from zabcheck.traces.results.advice import Advice, AdviceKind

if TYPE_CHECKING:
    from collections.abc import Sequence

ADVICE_TEMPLATES = {
    AdviceKind.RESCUE_LOST_WRITES: (
        "stop the clients and back up all data directories; the lost writes are still on {to}"
    ),
    AdviceKind.PRESERVE_ALL_VOLUMES: (
        "stop the clients, back up all data directories, and keep every remaining volume and backup"
    ),
    AdviceKind.BACK_UP_BEFORE_REPAIR: "back up all data directories before you change any of them",
    AdviceKind.COPY_DATA_DIRECTORIES: (
        "copy all data directories now; one of them, or a backup, may still contain the transaction"
    ),
    AdviceKind.KEEP_SERVER_WITH_NEWER_EPOCH: (
        "back up server {server} and keep its data; its epoch is ahead of the leader's, "
        "so the server may hold the only copy of some writes"
    ),
    AdviceKind.ASSIGN_UNIQUE_IDS: "give each server a unique myid that matches its server.N line",
    AdviceKind.FIX_NAME_RESOLUTION: "make sure that server {server} can resolve {host}",
    AdviceKind.FIX_LISTEN_ADDRESS: (
        "check that the address in server.{server} belongs to that server's host and that its ports are free"
    ),
    AdviceKind.ADD_TO_PEER_LIST: (
        "correct the myid file of server {server}, or add a server.{server} line to every zoo.cfg"
    ),
    AdviceKind.FREE_DISK_SPACE: (
        "free disk space on server {server} and restart the server; "
        "do not delete snapshots or transaction logs by hand"
    ),
    AdviceKind.ADD_MEMORY: "give server {server} more memory, such as a larger heap (-Xmx)",
    AdviceKind.FREE_PORTS: "find out which process is using the ports of server {server}",
    AdviceKind.FIX_CONFIGURATION: "correct the configuration of server {server} and restart the server",
    AdviceKind.REPLACE_WILDCARD_ADDRESS: "replace 0.0.0.0 with a reachable address for {to} in every zoo.cfg",
    AdviceKind.START_PEER: "start {to}, or check why nothing is listening on {address}",
    AdviceKind.CHECK_NETWORK: (
        "check the route from server {server} to {address} for a firewall, a network policy or a wrong address"
    ),
    AdviceKind.RAISE_INIT_LIMIT: (
        "raise initLimit on all servers if server {server} needs more time to synchronize"
    ),
}


def list_action_fields(advice: Advice | None, *, has_lost: bool = False) -> list[tuple[str, str]]:
    """Return the (label, text) pairs for the advice. A lost write without advice gets a backup."""
    if advice is None and has_lost:
        advice = Advice(AdviceKind.COPY_DATA_DIRECTORIES)
    return [("Action", format_advice(advice))] if advice else []


def format_advice(advice: Advice) -> str:
    """Return the advice as an imperative in lower case, without a final period."""
    addresses = join_with_and(advice.addresses)
    return ADVICE_TEMPLATES[advice.kind].format(
        server=advice.server,
        to=format_servers(advice.peers) if advice.peers else addresses,
        address=addresses,
        host=join_with_and(address.rpartition(":")[0] or address for address in advice.addresses),
    )


def format_servers(sids: Sequence[int]) -> str:
    """Return ``server 1`` or ``servers 1, 2 and 3``."""
    return f"server{'s' * (len(sids) > 1)} {join_with_and(sids)}"
