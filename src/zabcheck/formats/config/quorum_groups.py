"""The lines ``group.N`` and ``weight.N``: what they make a quorum, as ``QuorumHierarchical`` reads them.

One line of either kind is enough to have quorums of groups, and then every voter must be in one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.java_compat import split
from zabcheck.model.quorums import Group, Hierarchical

if TYPE_CHECKING:
    from zabcheck.formats.config.java_properties import JavaProperty


def index_by_number(properties: dict[str, JavaProperty], prefix: str) -> dict[int, JavaProperty]:
    """The lines whose keys begin with ``prefix`` and end with a number, in the order of the numbers.

    Of ``server.1`` and ``server.01`` ZooKeeper takes the one that its hash table has last: refused.
    """
    found: dict[int, JavaProperty] = {}
    for key, line in properties.items():
        if key.startswith(prefix):
            number = line.parse_int(key[key.find(".") + 1 :])
            if number in found:
                raise line.make_error(
                    f"the same as {found[number].key} at {found[number].location}; remove one"
                )
            found[number] = line
    return dict(sorted(found.items()))


def parse_hierarchical_quorums(
    properties: dict[str, JavaProperty], voters: dict[int, JavaProperty]
) -> tuple[Hierarchical, list[str]]:
    """The quorums of groups and weights, and remarks on lines without the effect that they seem to have.

    ``voters`` are the lines of the servers that vote.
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
    remarks = [
        f"weight.{sid} has no effect: server {sid} is in no group" for sid in weights if sid not in members
    ]
    remarks += [
        f"server {sid} in {line.key} does not vote, but its weight of {weights[sid]} counts in the whole"
        for sid, line in members.items()
        if sid not in voters
    ]
    used = frozenset((sid, weights[sid]) for sid in members if sid in weights)
    return Hierarchical(frozenset(voters), groups, used), remarks


def _parse_groups(lines: dict[int, JavaProperty]) -> tuple[tuple[Group, ...], dict[int, JavaProperty]]:
    """The groups, and the line that each of their members is in."""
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
