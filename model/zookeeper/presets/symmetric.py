"""The Zab part of ``failover --compose`` with an election that may choose any server, and interchangeable ids.

It has every run of the abstract election, because it drops only the guard on eligibility, and no property reads the
votes. Its safety properties therefore carry over. Without that guard, no step depends on the order of the ids, which
the engine confirms for every table entry.
"""

from dataclasses import dataclass, fields, replace
from functools import cached_property, total_ordering
from typing import TYPE_CHECKING, Any, cast

from zabcheck.checker import Id
from zabcheck.checker.dsl.erased import ErasedReadError
from zabcheck.checker.dsl.values import permute
from zabcheck.model.zookeeper.presets.failover import FailoverScope
from zabcheck.model.zookeeper.starts import Start, list_starts

if TYPE_CHECKING:
    from zabcheck.checker import Model
    from zabcheck.model.zookeeper.ensemble import State

# Checkpoints store this name, so it must not change.
MODEL_NAME = "failover-symmetric"


@total_ordering
class ServerId(Id):
    """An id with an order, because the protocol iterates over sorted ids. An outcome must not depend on that order."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        if type(other) is int:
            raise ErasedReadError("the number of a server")
        return self is other or (isinstance(other, Id) and other.name == self.name)

    __hash__ = Id.__hash__

    def __lt__(self, other: ServerId) -> bool:
        return self.name < other.name

    def __reduce__(self) -> tuple[type[Id], tuple[str]]:
        return ServerId, (self.name,)


@dataclass(frozen=True)
class SymmetricScope(FailoverScope):
    """The bounds of ``failover``, with a `ServerId` in place of each number and no record of the votes."""

    @cached_property
    def voters(self) -> tuple[int, ...]:
        return cast("tuple[int, ...]", tuple(ServerId(str(sid)) for sid in range(1, self.servers + 1)))

    @cached_property
    def members(self) -> tuple[int, ...]:
        return self.voters

    @cached_property
    def sids(self) -> tuple[int, ...]:
        return self.voters

    @property
    def records_votes(self) -> bool:
        return False

    def get_pair_key(self, one: int, other: int) -> frozenset[int]:
        return frozenset({one, other})


def make_scope(scope: FailoverScope) -> SymmetricScope | None:
    """Return ``scope`` with interchangeable ids, or ``None`` if it treats some servers specially."""
    if scope.absent or scope.quorum_system is not None:
        return None
    return SymmetricScope(**{f.name: getattr(scope, f.name) for f in fields(scope)})


def make_model(zab: Model[FailoverScope]) -> Model[SymmetricScope]:
    """Return the symmetric form of the Zab part's model."""
    model = zab.make_preset(MODEL_NAME, zab.sentence, SymmetricScope)
    model.identities(lambda scope: scope.voters)
    model.initial(build_initial_states)
    return model


def build_initial_states(scope: SymmetricScope) -> list[State]:
    """Return the initial states of ``failover``, closed under a swap and a rotation, and so under all permutations."""
    ids = scope.voters
    generators = [
        dict(zip(ids, order, strict=True)) for order in ((*ids[1::-1], *ids[2:]), (*ids[1:], ids[0]))
    ]
    starts, states = list_starts(scope), []
    for start in starts:
        if (state := start.build_state(scope)) not in states:
            states.append(state)
            starts += [_permute_start(start, mapping) for mapping in generators]
    return states


def _permute_start(start: Start, mapping: dict[Any, Any]) -> Start:
    disks = {mapping[sid]: disk for sid, disk in start.disks.items()}
    return Start(
        disks, tuple(replace(step, arguments=permute(step.arguments, mapping)) for step in start.steps)
    )
