"""Configurations in events: the model's values as plain fields, and back."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.formats.config import config_string
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.transactions import RECONFIG, TXN_HEADER
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.model.configuration import Configuration
from zabcheck.model.quorums import Group, Hierarchical, Majority
from zabcheck.traces.event import Configured, Hex, Recording
from zabcheck.traces.membership.config_history import ConfigHistory

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.traces.membership.members import RecordedEnsemble


def encode_membership(configuration: Configuration) -> dict[str, Any]:
    """The fields with which `Recording` and `Configured` say who is in an ensemble."""
    quorums = configuration.quorums
    fields: dict[str, Any] = {
        "voters": tuple(sorted(quorums.voters)),
        "observers": tuple(sorted(configuration.observers)),
    }
    if isinstance(quorums, Hierarchical):
        fields["groups"] = {group.number: tuple(sorted(group.sids)) for group in quorums.groups}
        fields["weights"] = dict(sorted(quorums.weights))
    return fields


def encode_configuration(configuration: Configuration, *, committed: bool = False) -> dict[str, Any]:
    """The fields of a `Configured`."""
    return {
        "version": Hex(pack_zxid(configuration.version)),
        "committed": committed,
        **encode_membership(configuration),
    }


def decode_quorums(event: Recording | Configured) -> QuorumVerifier:
    """The quorums that an event describes."""
    groups = tuple(Group(group, frozenset(sids)) for group, sids in sorted(event.groups.items()))
    voters = frozenset(event.voters)
    return Hierarchical(voters, groups, frozenset(event.weights.items())) if groups else Majority(voters)


def decode_configuration(event: Configured) -> Configuration:
    """The configuration that an event describes."""
    return Configuration(decode_quorums(event), frozenset(event.observers), unpack_zxid(event.version))


def parse_config_text(data: bytes | None, *, committed: bool = False) -> Iterator[dict[str, Any]]:
    """The fields of a `Configured` for the text of a configuration, if it is one, and has a version."""
    with suppress(DecodeError):
        configuration = config_string.decode_configuration((data or b"").decode(errors="replace"))
        if pack_zxid(configuration.version):
            yield encode_configuration(configuration, committed=committed)


def parse_reconfig_transaction(transaction: bytes | None) -> Iterator[dict[str, Any]]:
    """The same for a transaction, with its header, if it is a ``reconfig``."""
    if (
        transaction
        and len(transaction) > TXN_HEADER.size
        and TXN_HEADER.unpack_from(transaction)[4] == RECONFIG
    ):
        with suppress(DecodeError):
            yield encode_configuration(config_string.decode_reconfig_body(transaction[TXN_HEADER.size :]))


def build_config_history(
    found: Iterable[Configured],
    committed: Iterable[int],
    members: RecordedEnsemble,
    *,
    has_joiner: bool = False,
) -> ConfigHistory | None:
    """The succession of these configurations; ``None`` where all servers always went by that of ``members``."""
    known = sorted({event.version: decode_configuration(event) for event in found}.items())
    if not any(
        has_joiner or members.config_history or each.differs_from(members.configuration) for _, each in known
    ):
        return None
    return ConfigHistory(tuple(each for _, each in known), frozenset(map(unpack_zxid, committed)))
