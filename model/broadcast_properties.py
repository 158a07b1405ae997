"""The promises of atomic broadcast, decided on plain sequences of transactions.

A model's property is a view: it says which sequences these are in its state. `properties` has the sentences.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model.formatting import (
    format_server_name,
    format_transactions,
    format_txn_pair,
    format_zxids,
    join_with_and,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Sequence

    from zabcheck.model.transaction import Txn

Txns = tuple["Txn", ...]
Verdict = bool | because


def find_missing(txns: Iterable[Txn], known: Container[Txn]) -> Txns:
    """The transactions among ``txns`` that are not ``known``, in their order."""
    return tuple(txn for txn in txns if txn not in known)


def filter_before_epoch(txns: Iterable[Txn], epoch: int) -> Txns:
    """The transactions among ``txns`` that were proposed before ``epoch``."""
    return tuple(txn for txn in txns if txn.zxid.epoch < epoch)


def is_prefix(first: Sequence[Txn], second: Sequence[Txn]) -> bool:
    """True if ``second`` begins with ``first``."""
    return second[: len(first)] == first


def check_integrity(server: object, delivered: Txns, broadcast: Container[Txn]) -> Verdict:
    """Integrity of the deliveries of one server."""
    unknown = find_missing(delivered, broadcast)
    return not unknown or because(
        f"{format_server_name(server)} delivered {join_with_and(unknown)}, which no leader broadcast"
    )


def check_prefix_consistency(one: object, first: Txns, other: object, second: Txns) -> Verdict:
    """Prefix consistency of the deliveries of two servers."""
    for number, (a, b) in enumerate(zip(first, second, strict=False), start=1):
        if a != b:
            mine, theirs = format_txn_pair(a, b)
            return because(
                f"transaction {number} of {format_server_name(one)} is {mine}, and of {format_server_name(other)} {theirs}"
            )
    return True


def check_agreement(one: object, first: Txns, other: object, second: Txns) -> Verdict:
    """Agreement of the deliveries of two servers."""
    only_first, only_second = find_missing(first, second), find_missing(second, first)
    if only_first and only_second:
        a, b = format_txn_pair(only_first[0], only_second[0])
        return because(
            f"{format_server_name(one)} delivered {a} and not {b}, {format_server_name(other)} {b} and not {a}"
        )
    return True


def check_total_order(one: object, first: Txns, other: object, second: Txns) -> Verdict:
    """Total order of the deliveries of two servers, with ``first`` as the measure: ask for both directions.

    A transaction that is delivered again counts where it was delivered first.
    """
    for b in first:
        if b in second:
            for a in find_missing(first[: first.index(b)], second[: second.index(b)]):
                early, late = format_txn_pair(a, b)
                return because(
                    f"{format_server_name(one)} delivered {early} before {late}, {format_server_name(other)} {late} without {early}"
                )
    return True


def find_skipped_pair(delivered: Txns, before: Callable[[Txn], Iterable[Txn]]) -> Txns:
    """The first delivered transaction without all that its primary broadcast ``before`` it: that one, and it."""
    for position, b in enumerate(delivered):
        for a in find_missing(sorted(before(b)), delivered[:position]):
            return a, b
    return ()


def check_local_primary_order(server: object, skipped: Txns) -> Verdict:
    """Local primary order of the deliveries of one server, given the pair that it `skipped`."""
    if not skipped:
        return True
    early, late = format_txn_pair(*skipped)
    return because(
        f"{format_server_name(server)} delivered {late} without {early}, which was broadcast before it"
    )


def check_global_primary_order(server: object, delivered: Txns) -> Verdict:
    """Global primary order of the deliveries of one server."""
    for a, b in pairwise(delivered):
        if a.zxid.epoch > b.zxid.epoch:
            return because(
                f"{format_server_name(server)} delivered {a.zxid} before {b.zxid}, which is of an earlier epoch"
            )
    return True


def check_primary_integrity(server: object, delivered: Txns, epoch: int, known: Container[Txn]) -> Verdict:
    """Primary integrity of the leader of ``epoch``; ``known`` are its deliveries when it first broadcast."""
    late = find_missing(filter_before_epoch(delivered, epoch), known)
    return not late or because(
        f"{format_server_name(server)} delivered {format_zxids(late)}, which the leader of epoch {epoch} lacked when it first broadcast"
    )


def check_p1s(epoch: int, initial: Container[Txn], committed: Iterable[Txn]) -> Verdict:
    """P1s of an established epoch, its initial history, and the transactions ``committed`` before it."""
    lost = find_missing(committed, initial)
    return not lost or because(f"epoch {epoch} began without {format_transactions(lost, 'committed')}")


def check_p2(server: object, epoch: int, orphans: Txns, *, joined: bool) -> Verdict:
    """P2 of a server that has ``orphans``: proposals of earlier epochs that ``epoch`` started without."""
    return not orphans or because(
        f"{format_server_name(server)} {'kept' if joined else 'delivered'} {format_transactions(orphans)}, which epoch {epoch} "
        f"began without"
    )


def check_commit_consistency(server: object, epoch: int, initial: Txns, delivered: Txns) -> Verdict:
    """Commit consistency of a server that serves in an established epoch with this initial history."""
    return is_prefix(initial, delivered) or because(
        f"epoch {epoch} began with {format_zxids(initial)}; {format_server_name(server)} serves in it and delivered {format_zxids(delivered)}"
    )


def check_process_consistency(learner: object, mine: Txns, leader: object, theirs: Txns) -> Verdict:
    """Process consistency of the logs of a learner and its leader."""
    return is_prefix(mine, theirs) or because(
        f"{format_server_name(learner)} has {format_zxids(mine)} in its log, and its leader, {format_server_name(leader)}, {format_zxids(theirs)}"
    )


def check_leader_completeness(leader: object, epoch: int, lost: Txns) -> Verdict:
    """The completeness of a leader that lacks the committed transactions ``lost``."""
    return not lost or because(
        f"{format_server_name(leader)} leads epoch {epoch} without {format_transactions(lost, 'committed')}"
    )
