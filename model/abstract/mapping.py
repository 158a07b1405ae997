"""Building blocks of the refinement mappings: abstract steps, quorum names and state comparison."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.model.abstract.instance import find_latest_epoch
from zabcheck.model.formatting import format_server_name

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator

    from zabcheck.checker.proof.finite_model import Structure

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


def compare_disk(
    structure: Structure, number: int, name: object, disk: tuple[int, int, tuple[str, ...]]
) -> Iterator[str]:
    """Describe each difference between a server's acceptedEpoch, currentEpoch and log and the abstract state."""
    accepted, entered, log = disk
    name = format_server_name(name)
    yield from describe_mismatch(
        f"acceptedEpoch of {name}", accepted, find_latest_epoch(structure, "accepted", number)
    )
    yield from describe_mismatch(
        f"currentEpoch of {name}", entered, find_latest_epoch(structure, "entered", number)
    )
    yield from describe_mismatch(f"the log of {name}", log, list_related_zxids(structure, "log", number))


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
