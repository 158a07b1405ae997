"""Parses the ``group.N`` and ``weight.N`` lines of a hierarchical quorum system (``QuorumHierarchical``).

A single line of either kind selects hierarchical quorums, and every voter must then belong to a group.
"""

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
                    f"duplicates {by_number[number].key} at {by_number[number].location}",
                    hint="remove one of the two lines",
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
            raise line.make_error(
                "this server is not in any group",
                hint="with groups or weights, every voter must be in a group",
            )
    for sid, line in members.items():
        if sid not in voters and sid not in weights:
            raise line.make_error(
                f"server {sid} is not a voter and has no weight", hint="remove it from the group"
            )
    if sum(abs(weights.get(sid, 1)) for sid in members) >= 2**63:
        raise next(iter(weight_lines.values())).make_error(
            "the sum of the weights overflows a 64-bit integer"
        )
    warnings = [
        f"weight.{sid} has no effect, because server {sid} is not in any group"
        for sid in weights
        if sid not in members
    ]
    warnings += [
        f"server {sid} in {line.key} is not a voter, but its weight of {weights[sid]} counts toward the group's total"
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
            raise line.make_error(
                "the group is empty, but ZooKeeper would still count it", hint="remove the line"
            )
        for sid in sids:
            if sid in members:
                raise line.make_error(
                    f"server {sid} is already in {members[sid].key}", hint="a server can be in only one group"
                )
            members[sid] = line
        groups.append(Group(number, frozenset(sids)))
    return tuple(groups), members
