"""Converts between the model's `Configuration` values and the fields of events."""

from collections.abc import Iterable, Iterator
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
    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.traces.membership.members import RecordedEnsemble


def encode_membership(configuration: Configuration) -> dict[str, Any]:
    """Return the membership fields (voters, observers, groups, weights) of a `Recording` or `Configured` event."""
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
    """Return the fields of a `Configured` event for this configuration."""
    return {
        "version": Hex(pack_zxid(configuration.version)),
        "committed": committed,
        **encode_membership(configuration),
    }


def decode_quorums(event: Recording | Configured) -> QuorumVerifier:
    """Return the majority or hierarchical quorum verifier that an event describes."""
    groups = tuple(Group(group, frozenset(sids)) for group, sids in sorted(event.groups.items()))
    voters = frozenset(event.voters)
    return Hierarchical(voters, groups, frozenset(event.weights.items())) if groups else Majority(voters)


def decode_configuration(event: Configured) -> Configuration:
    """Return the configuration that an event describes."""
    return Configuration(decode_quorums(event), frozenset(event.observers), unpack_zxid(event.version))


def parse_config_text(data: bytes | None, *, committed: bool = False) -> Iterator[dict[str, Any]]:
    """Yield the fields of a `Configured` event if ``data`` is the text of a versioned configuration."""
    with suppress(DecodeError):
        configuration = config_string.decode_configuration((data or b"").decode(errors="replace"))
        if pack_zxid(configuration.version):
            yield encode_configuration(configuration, committed=committed)


def parse_reconfig_transaction(transaction: bytes | None) -> Iterator[dict[str, Any]]:
    """Yield the fields of a `Configured` event if the serialized transaction (with header) is a ``reconfig``."""
    if (
        transaction
        and len(transaction) > TXN_HEADER.size
        and TXN_HEADER.unpack_from(transaction)[4] == RECONFIG
    ):
        with suppress(DecodeError):
            yield encode_configuration(config_string.decode_reconfig_body(transaction[TXN_HEADER.size :]))


def build_config_history(
    events: Iterable[Configured],
    committed: Iterable[int],
    members: RecordedEnsemble,
    *,
    has_joiner: bool = False,
) -> ConfigHistory | None:
    """Build the history of the configurations in ``events``, or return ``None`` if the membership never changed.

    ``committed`` lists the versions known to be committed. ``has_joiner`` forces a history even if every
    configuration equals that of ``members``.
    """
    by_version = sorted({event.version: decode_configuration(event) for event in events}.items())
    if not any(
        has_joiner or members.config_history or config.differs_from(members.configuration)
        for _, config in by_version
    ):
        return None
    return ConfigHistory(tuple(config for _, config in by_version), frozenset(map(unpack_zxid, committed)))
