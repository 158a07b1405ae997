"""The common part of the refinements: abstract steps, quorums by name, and the comparison of two states."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.model.abstract.instance import find_latest_epoch
from zabcheck.model.formatting import format_server_name, join_with_and

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator

    from zabcheck.checker.proof.finite_model import Structure

AbstractStep = tuple[object, ...]
EMPTY_HISTORY_ZXID = "0.1"
"""The zxid up to which an empty history goes."""


def format_last_zxid(txns: tuple[Any, ...]) -> str:
    """The last zxid of a history."""
    return str(txns[-1].zxid) if txns else EMPTY_HISTORY_ZXID


def format_zxids(txns: Iterable[Any]) -> tuple[str, ...]:
    """The zxids of transactions."""
    return tuple(str(txn.zxid) for txn in txns)


def adopt_history(name: object, epoch: int, last: str) -> Iterator[AbstractStep]:
    """A server writes a history up to its last zxid, then currentEpoch, and acknowledges."""
    yield "write_log", name, epoch, last
    yield "enter_epoch", name, epoch
    yield "acknowledge_newleader", name, epoch


def choose_quorum(quorums: Iterable[tuple[object, ...]], members: Container[object]) -> str:
    """A quorum of these servers; if they are too few, one that has most of them, so that a guard is false."""
    return "".join(map(str, min(quorums, key=lambda quorum: sum(one not in members for one in quorum))))


def compare_disk(
    structure: Structure, number: int, name: object, disk: tuple[int, int, tuple[str, ...]]
) -> Iterator[str]:
    """The differences between a server's acceptedEpoch, currentEpoch and log and those in the theory, in words."""
    accepted, entered, log = disk
    name = format_server_name(name)
    yield from describe_mismatch(
        f"acceptedEpoch of {name}", accepted, find_latest_epoch(structure, "accepted", number)
    )
    yield from describe_mismatch(
        f"currentEpoch of {name}", entered, find_latest_epoch(structure, "entered", number)
    )
    yield from describe_mismatch(f"log of {name}", log, list_related_zxids(structure, "log", number))


def describe_mismatch(what: str, concrete: object, abstract: object) -> Iterator[str]:
    """A difference in words, if it is one."""
    if concrete != abstract:
        yield f"{what} is {format_value(concrete)}; by the protocol it is {format_value(abstract)}"


def format_value(value: object) -> str:
    """A number, or zxids."""
    return join_with_and(value) or "nothing" if isinstance(value, tuple) else str(value)


def list_related_zxids(structure: Structure, relation: str, individual: int) -> tuple[str, ...]:
    """The zxids that are in a relation whose first argument is this individual, in their order."""
    numbers = {row[-1] for row in structure.relations[relation] if row[0] == individual}
    return tuple(structure.domain.names["txn"][number] for number in sorted(numbers))
