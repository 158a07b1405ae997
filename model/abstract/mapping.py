"""Building blocks of the refinement mappings: abstract steps, quorum names and state comparison.

After each step of a model, it and abstract Zab must agree on each server's epochs, log and delivered transactions. For
``zookeeper``, they must also agree on each leader's history and counted ACKs.
"""

from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import dataclass
from operator import getitem
from typing import TYPE_CHECKING, Any

from zabcheck.model.abstract.instance import find_latest_epoch
from zabcheck.model.formatting import format_server_name

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.proof.finite_model import Structure

    # The functions of which a mapping consists; see `zabcheck.checker.proof.refinement.Refinement`.
    StepMapper = tuple[tuple[str, ...], Callable[[Any, Any, Instance], Iterable[tuple[str, ...]]]]
    Observer = Callable[[Any], Iterable["Expectation"]]

AbstractStep = tuple[object, ...]  # the transition's name, then its arguments
EMPTY_HISTORY_ZXID = "0.1"  # smaller than every proposed zxid


def format_last_zxid(txns: tuple[Any, ...]) -> str:
    return str(txns[-1].zxid) if txns else EMPTY_HISTORY_ZXID


def format_zxids(txns: Iterable[Any]) -> tuple[str, ...]:
    return tuple(str(txn.zxid) for txn in txns)


def adopt_history(name: object, epoch: int, last: str) -> Iterator[AbstractStep]:
    """Yield the steps in which a server writes a history up to ``last``, writes currentEpoch and acks NEWLEADER."""
    yield "write_log", name, epoch, last
    yield "enter_epoch", name, epoch
    yield "acknowledge_newleader", name, epoch


def choose_quorum(quorums: Iterable[tuple[object, ...]], members: Container[object]) -> str:
    """Name a quorum within ``members``. If none exists, name the closest one, so that the step's guard fails."""
    return "".join(map(str, min(quorums, key=lambda quorum: sum(server not in members for server in quorum))))


@dataclass(frozen=True)
class ExpectedEpoch:
    """The latest epoch that ``relation`` relates to a server."""

    subject: str
    relation: str
    server: str
    epoch: int

    def describe_differences(self, structure: Structure) -> Iterator[str]:
        server = structure.domain.names["server"].index(self.server)
        return describe_mismatch(
            self.subject, self.epoch, find_latest_epoch(structure, self.relation, server)
        )


@dataclass(frozen=True)
class ExpectedZxids:
    """The zxids that ``relation`` relates to a server, or to an epoch if ``owner`` is a number."""

    subject: str
    relation: str
    owner: str | int
    zxids: tuple[str, ...]

    def describe_differences(self, structure: Structure) -> Iterator[str]:
        owner = (
            self.owner if isinstance(self.owner, int) else structure.domain.names["server"].index(self.owner)
        )
        return describe_mismatch(
            self.subject, self.zxids, list_related_zxids(structure, self.relation, owner)
        )


@dataclass(frozen=True)
class ExpectedAck:
    """An ACK that a leader counts: a server, an epoch and, unless it answers NEWLEADER, a zxid."""

    complaint: str
    relation: str
    names: tuple[str, ...]

    def describe_differences(self, structure: Structure) -> Iterator[str]:
        sorts = [structure.domain.names[sort] for sort in ("server", "epoch", "txn")]
        if not any(
            tuple(map(getitem, sorts, row)) == self.names for row in structure.relations[self.relation]
        ):
            yield self.complaint


Expectation = ExpectedEpoch | ExpectedZxids | ExpectedAck


def expect_disk(
    server: str, name: object, accepted: int, entered: int, log: Iterable[Any]
) -> Iterator[Expectation]:
    """Yield the acceptedEpoch, currentEpoch and log of the abstract ``server``, which the model calls ``name``."""
    name = format_server_name(name)
    yield ExpectedEpoch(f"acceptedEpoch of {name}", "accepted", server, accepted)
    yield ExpectedEpoch(f"currentEpoch of {name}", "entered", server, entered)
    yield ExpectedZxids(f"the log of {name}", "log", server, format_zxids(log))


def describe_mismatch(subject: str, concrete: object, abstract: object) -> Iterator[str]:
    """Yield one message if the concrete and the abstract value differ."""
    if concrete != abstract:
        yield (
            f"{subject} is {format_value(concrete)} in the model but {format_value(abstract)} in abstract Zab"
        )


def format_value(value: object) -> str:
    """Format an epoch or a tuple of zxids."""
    return f"[{', '.join(value)}]" if isinstance(value, tuple) else str(value)


def list_related_zxids(structure: Structure, relation: str, individual: int) -> tuple[str, ...]:
    """Return, in order, the zxids that ``relation`` relates to a server or an epoch."""
    numbers = {row[-1] for row in structure.relations[relation] if row[0] == individual}
    return tuple(structure.domain.names["txn"][number] for number in sorted(numbers))
