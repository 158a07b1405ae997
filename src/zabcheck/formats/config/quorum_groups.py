"""Parses the ``group.N`` and ``weight.N`` lines of a hierarchical quorum system (``QuorumHierarchical``).

A single line of either kind selects hierarchical quorums, and every voter must then belong to a group.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.java_compat import split
from zabcheck.model.quorums import Group, Hierarchical

if TYPE_CHECKING:
    from zabcheck.formats.config.java_properties import JavaProperty


def index_by_number(properties: dict[str, JavaProperty], prefix: str) -> dict[int, JavaProperty]:
    """Return the properties whose keys start with ``prefix``, keyed and sorted by the number after the dot.

    Duplicates such as ``server.1`` and ``server.01`` are rejected, because ZooKeeper would pick one of them by hash
    table order.
    """
    by_number: dict[int, JavaProperty] = {}
    for key, line in properties.items():
        if key.startswith(prefix):
            number = line.parse_int(key[key.find(".") + 1 :])
            if number in by_number:
                raise line.make_error(
                    f"the same as {by_number[number].key} at {by_number[number].location}; remove one"
                )
            by_number[number] = line
    return dict(sorted(by_number.items()))


def parse_hierarchical_quorums(
    properties: dict[str, JavaProperty], voters: dict[int, JavaProperty]
) -> tuple[Hierarchical, list[str]]:
    """Return the hierarchical quorum system and warnings about lines with no effect or a surprising one.

    ``voters`` maps each voter's id to its ``server.N`` line.
    """
    weight_lines = index_by_number(properties, "weight")
    weights = {sid: line.parse_int(line.value) for sid, line in weight_lines.items()}
    groups, members = _parse_groups(index_by_number(properties, "group"))
    for sid, line in voters.items():
        if sid not in members:
            raise line.make_error("it is in no group; with groups or weights, every voter must be in one")
    for sid, line in members.items():
        if sid not in voters and sid not in weights:
            raise line.make_error(f"server {sid} does not vote and has no weight; remove it from the group")
    if sum(abs(weights.get(sid, 1)) for sid in members) >= 2**63:
        raise next(iter(weight_lines.values())).make_error("the weights add up to more than 64 bits hold")
    warnings = [
        f"weight.{sid} has no effect: server {sid} is in no group" for sid in weights if sid not in members
    ]
    warnings += [
        f"server {sid} in {line.key} does not vote, but its weight of {weights[sid]} counts in the whole"
        for sid, line in members.items()
        if sid not in voters
    ]
    member_weights = frozenset((sid, weights[sid]) for sid in members if sid in weights)
    return Hierarchical(frozenset(voters), groups, member_weights), warnings


def _parse_groups(lines: dict[int, JavaProperty]) -> tuple[tuple[Group, ...], dict[int, JavaProperty]]:
    """Return the groups and, for each member's server id, the line that lists it."""
    groups = []
    members: dict[int, JavaProperty] = {}
    for number, line in lines.items():
        sids = [line.parse_int(text) for text in split(line.value, ":")]
        if not sids:
            raise line.make_error("there are no servers in it, yet ZooKeeper would count it; remove the line")
        for sid in sids:
            if sid in members:
                raise line.make_error(
                    f"server {sid} is already in {members[sid].key}; it can be in one group only"
                )
            members[sid] = line
        groups.append(Group(number, frozenset(sids)))
    return tuple(groups), members
