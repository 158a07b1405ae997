"""An ensemble as one text, which its servers tell each other and clients read in ``/zookeeper/config``.

It has a line for each server, then for each group and weight, and the version (``QuorumMaj.toString``,
``QuorumHierarchical.toString``). Lines have the order of Java's hash tables.
"""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.config.java_properties import parse_properties
from zabcheck.formats.config.server_line import format_server_line
from zabcheck.formats.config.zoo_cfg import MEMBERSHIP_PREFIXES, parse_ensemble
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.transactions import RECONFIG, decode_body
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.model.configuration import Configuration
from zabcheck.model.quorums import Hierarchical

if TYPE_CHECKING:
    from collections.abc import Collection

    from zabcheck.formats.config.ensemble import EnsembleConfig

CONFIG_NODE = "/zookeeper/config"


def parse_config_string(text: str) -> EnsembleConfig:
    """The ensemble of a text; a `DecodeError` if it is none (``QuorumPeer.configFromString``)."""
    try:
        lines = parse_properties(text, "a configuration")
        if strange := [key for key in lines if not key.startswith((*MEMBERSHIP_PREFIXES, "version"))]:
            raise lines[strange[0]].make_error("this is neither a server, nor a group, nor a weight")
        return parse_ensemble(
            Path("a configuration"), lines | parse_properties("standaloneEnabled=false", "")
        )
    except UsageError as error:
        raise DecodeError(str(error)) from error


def to_model_configuration(ensemble: EnsembleConfig) -> Configuration:
    """An ensemble as the model has it."""
    servers = (*ensemble.voters, *ensemble.observers)
    lines = (
        (s.sid, f"{s.addresses[0].host}:{s.addresses[0].quorum_port}", format_server_line(s)) for s in servers
    )
    observers = frozenset(server.sid for server in ensemble.observers)
    quorums = ensemble.quorums
    if isinstance(quorums, Hierarchical):  # in one form, however it was written
        groups = tuple(sorted(quorums.groups, key=lambda group: group.number))
        quorums = Hierarchical(
            quorums.voters, groups, frozenset(pair for pair in quorums.weights if pair[1] != 1)
        )
    return Configuration(quorums, observers, unpack_zxid(ensemble.version % 2**64), tuple(sorted(lines)))


@lru_cache(16)
def decode_configuration(text: str) -> Configuration:
    """The configuration in a text, which comes again with every vote; a `DecodeError` if it is none."""
    return to_model_configuration(parse_config_string(text))


def decode_reconfig_body(body: bytes) -> Configuration:
    """The configuration in the body of a ``reconfig`` transaction; a `DecodeError` if there is none."""
    try:
        data = getattr(decode_body(RECONFIG, body), "data", None)
    except UnreadableError as error:
        raise DecodeError(str(error)) from error
    return decode_configuration((data or b"").decode(errors="replace"))


def format_ensemble(ensemble: EnsembleConfig) -> str:
    """The text of an ensemble."""
    sids = [server.sid for server in (*ensemble.voters, *ensemble.observers)]
    return encode_configuration(to_model_configuration(ensemble), sids)


def encode_configuration(configuration: Configuration, order: Collection[int] = ()) -> str:
    """The text of a configuration whose servers were listed in an ``order``, by default that of their numbers."""
    servers = {sid: line for sid, _, line in configuration.lines}
    lines = [servers[sid] for sid in sort_like_java_hash_map(order or servers)]
    quorums = configuration.quorums
    if isinstance(quorums, Hierarchical):
        groups = {group.number: group.sids for group in quorums.groups}
        members = sort_like_java_hash_map(frozenset().union(*groups.values()))
        inside = {
            number: [str(sid) for sid in members if sid in groups[number]]
            for number in sort_like_java_hash_map(groups)
        }
        lines += [f"group.{number}={':'.join(sids)}" for number, sids in inside.items()]
        lines += [f"weight.{sid}={quorums.weight(sid)}" for sid in members]
    return "\n".join([*lines, f"version={pack_zxid(configuration.version):x}"])


def sort_like_java_hash_map(numbers: Collection[int]) -> list[int]:
    """The numbers in the order of a ``HashMap<Long, …>``; those in one place of its table in the order given."""
    size = 16
    while len(numbers) > size * 3 // 4:
        size *= 2

    def place(number: int) -> int:
        folded = (number ^ (number % 2**64) >> 32) % 2**32
        return (folded ^ folded >> 16) % size

    return sorted(numbers, key=place)
