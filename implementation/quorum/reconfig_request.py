"""A client's ``reconfig`` at the leader: from joiners and leavers, or a whole list, to the configuration to propose.

`model.zookeeper.protocol.reconfiguration` decides whether it may be proposed now; this is the rest of that case of
``PrepRequestProcessor.pRequest2Txn``.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats import java_compat
from zabcheck.formats.config import config_string
from zabcheck.formats.config.server_line import ANY_HOST
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.implementation.errors import ErrorCode, KeeperError
from zabcheck.model.quorums import Majority
from zabcheck.model.transaction import next_zxid
from zabcheck.model.zookeeper.protocol.reconfiguration import check_reconfig

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import QuorumServer
    from zabcheck.formats.jute import JuteReader
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.zookeeper.state.server import Server

ANY_VERSION = -1


def prepare_reconfig(me: Server, fewest_voters: int, request: JuteReader) -> str:
    """The text of the configuration that a ``ReconfigRequest`` asks for; a `RefusedError` with the client's answer."""
    joining, leaving, whole = (_split_list(request.read_buffer()) for _ in range(3))
    version = request.read_long()
    try:
        new = (
            config_string.decode_configuration("\n".join(whole))
            if whole
            else _apply_incremental_change(me.configuration, joining, leaving)
        )
    except DecodeError as error:
        raise KeeperError(ErrorCode.BAD_ARGUMENTS) from error
    if len(new.voters) < fewest_voters:
        raise KeeperError(ErrorCode.BAD_ARGUMENTS)
    if why := check_reconfig(me, new, None if version == ANY_VERSION else unpack_zxid(version % 2**64)):
        raise KeeperError(ErrorCode[why.name])
    return config_string.encode_configuration(replace(new, version=next_zxid(me.last_proposed, me.epoch)))


def _split_list(listed: bytes | None) -> list[str]:
    return [part.strip() for part in (listed or b"").decode(errors="replace").split(",") if part.strip()]


def _apply_incremental_change(old: Configuration, joining: list[str], leaving: list[str]) -> Configuration:
    """The configuration without some servers, and with the lines of others; a later line replaces an earlier one."""
    gone = set(map(java_compat.parse_int, leaving))
    joiners = {
        java_compat.parse_int(key.rpartition(".")[2]): rest
        for key, _, rest in (line.partition("=") for line in joining)
    }
    if not isinstance(old.quorums, Majority) or None in gone or None in joiners:
        raise DecodeError("servers join and leave by their numbers, and only where a majority decides")
    lines = [line for sid, _, line in old.lines if sid not in gone]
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
            raise DecodeError("a server that joins has three ports, which no other has")
    return config_string.to_model_configuration(ensemble)


def _collect_routable_endpoints(server: QuorumServer) -> set[tuple[str, int]]:
    """The addresses of a server; not those that any machine has (``QuorumServer.checkAddressDuplicate``)."""
    own = [(at.host, port) for at in server.addresses for port in (at.quorum_port, at.election_port)]
    named = filter(None, (*own, server.client))
    return {
        (host, port)
        for host, port in named
        if host not in ("", ANY_HOST, "localhost") and not host.startswith("127.")
    }
