"""The configuration string that servers exchange and that clients read from ``/zookeeper/config``.

It has one line per server, group and weight, followed by the version (``QuorumMaj.toString``,
``QuorumHierarchical.toString``). Lines appear in the iteration order of Java's ``HashMap``.
"""

from collections.abc import Collection
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.config.java_properties import parse_properties
from zabcheck.formats.config.server_line import format_server_line
from zabcheck.formats.config.zoo_cfg import MEMBERSHIP_PREFIXES, parse_ensemble
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.transactions import RECONFIG, decode_body
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.model.configuration import Configuration
from zabcheck.model.quorums import Hierarchical

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig

CONFIG_NODE = "/zookeeper/config"


def parse_config_string(text: str) -> EnsembleConfig:
    """Parse a configuration string (``QuorumPeer.configFromString``); raise `DecodeError` if it is invalid."""
    try:
        lines = parse_properties(text, "configuration")
        if unknown_keys := [key for key in lines if not key.startswith((*MEMBERSHIP_PREFIXES, "version"))]:
            raise lines[unknown_keys[0]].make_error("expected a server, group or weight key")
        return parse_ensemble(Path("configuration"), lines | parse_properties("standaloneEnabled=false", ""))
    except UsageError as error:
        raise DecodeError(str(error)) from error


def to_model_configuration(ensemble: EnsembleConfig) -> Configuration:
    """Convert a parsed ensemble to the model's `Configuration`."""
    servers = (*ensemble.voters, *ensemble.observers)
    lines = (
        (s.sid, f"{s.addresses[0].host}:{s.addresses[0].quorum_port}", format_server_line(s)) for s in servers
    )
    observers = frozenset(server.sid for server in ensemble.observers)
    quorums = ensemble.quorums
    if isinstance(quorums, Hierarchical):  # normalize, so that equivalent configurations are equal
        groups = tuple(sorted(quorums.groups, key=lambda group: group.number))
        quorums = Hierarchical(
            quorums.voters, groups, frozenset(pair for pair in quorums.weights if pair[1] != 1)
        )
    return Configuration(
        quorums, observers, unpack_zxid(to_unsigned64(ensemble.version)), tuple(sorted(lines))
    )


@lru_cache(16)
def decode_configuration(text: str) -> Configuration:
    """Parse a configuration string into the model's `Configuration`; raise `DecodeError` if it is invalid.

    The result is memoized because every vote repeats the string.
    """
    return to_model_configuration(parse_config_string(text))


def decode_reconfig_body(body: bytes) -> Configuration:
    """Return the configuration proposed by a ``reconfig`` transaction body; raise `DecodeError` if it is invalid."""
    try:
        data = getattr(decode_body(RECONFIG, body), "data", None)
    except UnreadableError as error:
        raise DecodeError(str(error)) from error
    return decode_configuration((data or b"").decode(errors="replace"))


def format_ensemble(ensemble: EnsembleConfig) -> str:
    """Return the configuration string of a parsed ensemble."""
    sids = [server.sid for server in (*ensemble.voters, *ensemble.observers)]
    return encode_configuration(to_model_configuration(ensemble), sids)


def encode_configuration(configuration: Configuration, order: Collection[int] = ()) -> str:
    """Return the configuration string of the model's ``configuration``.

    ``order`` lists the server ids in insertion order, which breaks ties within a hash bucket. The default is
    ascending order.
    """
    servers = {sid: line for sid, _, line in configuration.lines}
    lines = [servers[sid] for sid in sort_like_java_hash_map(order or servers)]
    quorums = configuration.quorums
    if isinstance(quorums, Hierarchical):
        groups = {group.number: group.sids for group in quorums.groups}
        members = sort_like_java_hash_map(frozenset().union(*groups.values()))
        group_members = {
            number: [str(sid) for sid in members if sid in groups[number]]
            for number in sort_like_java_hash_map(groups)
        }
        lines += [f"group.{number}={':'.join(sids)}" for number, sids in group_members.items()]
        lines += [f"weight.{sid}={quorums.weight(sid)}" for sid in members]
    return "\n".join([*lines, f"version={pack_zxid(configuration.version):x}"])


def sort_like_java_hash_map(keys: Collection[int]) -> list[int]:
    """Return ``keys`` in the iteration order of a ``HashMap<Long, ?>`` into which they were inserted in order."""
    capacity = 16
    while len(keys) > capacity * 3 // 4:
        capacity *= 2

    def compute_bucket(key: int) -> int:
        folded = (key ^ (key % 2**64) >> 32) % 2**32
        return (folded ^ folded >> 16) % capacity

    return sorted(keys, key=compute_bucket)
