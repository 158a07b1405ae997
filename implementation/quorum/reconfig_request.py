"""Computes the configuration that a client's ``reconfig`` request asks the leader to propose.

`zabcheck.model.zookeeper.protocol.reconfiguration` decides whether the proposal is allowed. This module covers the
rest of the ``reconfig`` case in ``PrepRequestProcessor.pRequest2Txn``.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats import java_compat
from zabcheck.formats.config import config_string
from zabcheck.formats.config.server_line import ANY_HOST
from zabcheck.formats.keeper_error import ErrorCode, KeeperError
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.implementation.security_settings import has_secure_client_port
from zabcheck.model.quorums import Majority
from zabcheck.model.transaction import next_zxid
from zabcheck.model.zookeeper.protocol.reconfiguration import check_reconfig

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import QuorumServer
    from zabcheck.formats.jute import JuteReader
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.zookeeper.state.server import Server

ANY_VERSION = -1


def prepare_reconfig(me: Server, min_voters: int, request: JuteReader) -> str:
    """Return the configuration string to propose for a ``ReconfigRequest``; raise `KeeperError` to reject it.

    The request lists either joining and leaving servers or the complete new membership. The version of the result
    is the zxid that the proposal will get.
    """
    joining, leaving, new_members = (_split_list(request.read_buffer()) for _ in range(3))
    version = request.read_long()
    if any(map(has_secure_client_port, (*joining, *new_members))):
        raise KeeperError(ErrorCode.BAD_ARGUMENTS)  # TLS is not implemented
    try:
        new = (
            config_string.decode_configuration("\n".join(new_members))
            if new_members
            else _apply_incremental_change(me.configuration, joining, leaving)
        )
    except DecodeError as error:
        raise KeeperError(ErrorCode.BAD_ARGUMENTS) from error
    if len(new.voters) < min_voters:
        raise KeeperError(ErrorCode.BAD_ARGUMENTS)
    if reason := check_reconfig(me, new, None if version == ANY_VERSION else unpack_zxid(version % 2**64)):
        raise KeeperError(ErrorCode[reason.name])
    return config_string.encode_configuration(replace(new, version=next_zxid(me.last_proposed, me.epoch)))


def _split_list(data: bytes | None) -> list[str]:
    """Split a comma-separated list, dropping empty items."""
    return [part.strip() for part in (data or b"").decode(errors="replace").split(",") if part.strip()]


def _apply_incremental_change(old: Configuration, joining: list[str], leaving: list[str]) -> Configuration:
    """Return ``old`` without the ``leaving`` ids and with the ``joining`` lines, which override existing entries.

    Raises `DecodeError` if the change is malformed, reuses a port, or applies to hierarchical quorums.
    """
    leaving_ids = set(map(java_compat.parse_int, leaving))
    joiners = {
        java_compat.parse_int(key.rpartition(".")[2]): rest
        for key, _, rest in (line.partition("=") for line in joining)
    }
    if not isinstance(old.quorums, Majority) or None in leaving_ids or None in joiners:
        raise DecodeError("incremental reconfig requires numeric server ids and majority quorums")
    lines = [line for sid, _, line in old.lines if sid not in leaving_ids]
    ensemble = config_string.parse_config_string(
        "\n".join([*lines, *(f"server.{sid}={rest}" for sid, rest in joiners.items())])
    )
    servers = (*ensemble.voters, *ensemble.observers)
    for joiner in (server for server in servers if server.sid in joiners):
        if joiner.client is None or any(
            _collect_routable_endpoints(joiner) & _collect_routable_endpoints(other)
            for other in servers
            if other is not joiner
        ):
            raise DecodeError("a joining server needs a client port, and ports that no other server uses")
    return config_string.to_model_configuration(ensemble)


def _collect_routable_endpoints(server: QuorumServer) -> set[tuple[str, int]]:
    """Return a server's (host, port) pairs, except wildcard and loopback ones (``checkAddressDuplicate``)."""
    peer_endpoints = [
        (address.host, port)
        for address in server.addresses
        for port in (address.quorum_port, address.election_port)
    ]
    endpoints = filter(None, (*peer_endpoints, server.client))
    return {
        (host, port)
        for host, port in endpoints
        if host not in ("", ANY_HOST, "localhost") and not host.startswith("127.")
    }
