"""The coverage goals of the invariants on delivery, which `zab` and `zookeeper` share."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from itertools import combinations
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from zabcheck.checker import Model

# By goal: the invariants that it exercises. One delivered transaction can violate the first group, but has no order.
INVARIANTS_BY_GOAL = {
    "WriteDelivered": ("Integrity", "Agreement", "PrefixConsistency", "PrimaryIntegrity", "SameZxid"),
    "SequenceDelivered": ("TotalOrder", "LocalPrimaryOrder", "GlobalPrimaryOrder"),
}


def add_delivery_goals(
    model: Model[Any],
    list_servers: Callable[[Any], Sequence[Any]],
    locate_last_write: Callable[[Any], int],
    needs: Mapping[str, int | str],
    sequence_bounds: Mapping[str, int | str],
) -> None:
    """Declare both goals, and assign them to the model's invariants and their ``Published`` forms.

    ``locate_last_write(server)`` is the position, from 1, of the last transaction that the server has delivered and a
    client requested during the run, or else 0. ``sequence_bounds`` are known to reach ``SequenceDelivered``.
    """

    def list_groups(scope: Any) -> list[tuple[Any, ...]]:
        servers = list_servers(scope)
        return list(combinations(servers, min(len(servers), 2)))

    @model.goal(name="WriteDelivered", over=list_groups, needs=needs, reached_with={"transactions": 1})
    def has_delivered_write(state: Any, *servers: Any) -> bool:
        return all(locate_last_write(state.servers[each]) >= 1 for each in servers)

    @model.goal(name="SequenceDelivered", over=list_groups, needs=needs, reached_with=sequence_bounds)
    def has_delivered_sequence(state: Any, *servers: Any) -> bool:
        return all(locate_last_write(state.servers[each]) >= 2 for each in servers)

    for name, prop in model.properties.items():
        for goal, invariants in INVARIANTS_BY_GOAL.items():
            if name.removeprefix("Published") in invariants:
                model.properties[name] = replace(prop, exercised_by=goal)
