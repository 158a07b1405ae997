"""Configurations in events: the model's values as plain fields, and back."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.formats.config import config_string
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.transactions import HEADER, RECONFIG
from zabcheck.formats.zxids import number, zxid
from zabcheck.model.configuration import Configuration
from zabcheck.model.quorums import Group, Hierarchical, Majority
from zabcheck.traces.event import Configured, Hex, Recording
from zabcheck.traces.membership.config_history import Succession

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.traces.membership.members import Members


def members_of(configuration: Configuration) -> dict[str, Any]:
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


def configured(configuration: Configuration, *, committed: bool = False) -> dict[str, Any]:
    """The fields of a `Configured`."""
    return {
        "version": Hex(number(configuration.version)),
        "committed": committed,
        **members_of(configuration),
    }


def quorums_of(event: Recording | Configured) -> QuorumVerifier:
    """The quorums that an event describes."""
    groups = tuple(Group(group, frozenset(sids)) for group, sids in sorted(event.groups.items()))
    voters = frozenset(event.voters)
    return Hierarchical(voters, groups, frozenset(event.weights.items())) if groups else Majority(voters)


def configuration_of(event: Configured) -> Configuration:
    """The configuration that an event describes."""
    return Configuration(quorums_of(event), frozenset(event.observers), zxid(event.version))


def found_in(data: bytes | None, *, committed: bool = False) -> Iterator[dict[str, Any]]:
    """The fields of a `Configured` for the text of a configuration, if it is one, and has a version."""
    with suppress(DecodeError):
        configuration = config_string.decoded((data or b"").decode(errors="replace"))
        if number(configuration.version):
            yield configured(configuration, committed=committed)


def proposed_in(transaction: bytes | None) -> Iterator[dict[str, Any]]:
    """The same for a transaction, with its header, if it is a ``reconfig``."""
    if transaction and len(transaction) > HEADER.size and HEADER.unpack_from(transaction)[4] == RECONFIG:
        with suppress(DecodeError):
            yield configured(config_string.proposed_in(transaction[HEADER.size :]))


def succession_of(
    found: Iterable[Configured], committed: Iterable[int], members: Members, *, has_joiner: bool = False
) -> Succession | None:
    """The succession of these configurations; ``None`` where all servers always went by that of ``members``."""
    known = sorted({event.version: configuration_of(event) for event in found}.items())
    if not any(has_joiner or members.succession or each.differs(members.configuration) for _, each in known):
        return None
    return Succession(tuple(each for _, each in known), frozenset(map(zxid, committed)))
