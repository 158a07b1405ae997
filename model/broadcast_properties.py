"""The promises of atomic broadcast, decided on plain sequences of transactions.

A model's property is a view: it says which sequences these are in its state. `properties` has the sentences.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model.formatting import apart, named, together, transactions, zxids

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Sequence

    from zabcheck.model.transaction import Txn

Txns = tuple["Txn", ...]
Verdict = bool | because


def missing(txns: Iterable[Txn], known: Container[Txn]) -> Txns:
    """The transactions among ``txns`` that are not ``known``, in their order."""
    return tuple(txn for txn in txns if txn not in known)


def earlier(txns: Iterable[Txn], epoch: int) -> Txns:
    """The transactions among ``txns`` that were proposed before ``epoch``."""
    return tuple(txn for txn in txns if txn.zxid.epoch < epoch)


def begins(first: Sequence[Txn], second: Sequence[Txn]) -> bool:
    """True if ``second`` begins with ``first``."""
    return second[: len(first)] == first


def integrity(server: object, delivered: Txns, broadcast: Container[Txn]) -> Verdict:
    """Integrity of the deliveries of one server."""
    unknown = missing(delivered, broadcast)
    return not unknown or because(f"{named(server)} delivered {together(unknown)}, which no leader broadcast")


def prefix_consistency(one: object, first: Txns, other: object, second: Txns) -> Verdict:
    """Prefix consistency of the deliveries of two servers."""
    for number, (a, b) in enumerate(zip(first, second, strict=False), start=1):
        if a != b:
            mine, theirs = apart(a, b)
            return because(f"transaction {number} of {named(one)} is {mine}, and of {named(other)} {theirs}")
    return True


def agreement(one: object, first: Txns, other: object, second: Txns) -> Verdict:
    """Agreement of the deliveries of two servers."""
    only_first, only_second = missing(first, second), missing(second, first)
    if only_first and only_second:
        a, b = apart(only_first[0], only_second[0])
        return because(f"{named(one)} delivered {a} and not {b}, {named(other)} {b} and not {a}")
    return True


def total_order(one: object, first: Txns, other: object, second: Txns) -> Verdict:
    """Total order of the deliveries of two servers, with ``first`` as the measure: ask for both directions.

    A transaction that is delivered again counts where it was delivered first.
    """
    for b in first:
        if b in second:
            for a in missing(first[: first.index(b)], second[: second.index(b)]):
                early, late = apart(a, b)
                return because(
                    f"{named(one)} delivered {early} before {late}, {named(other)} {late} without {early}"
                )
    return True


def skipped(delivered: Txns, before: Callable[[Txn], Iterable[Txn]]) -> Txns:
    """The first delivered transaction without all that its primary broadcast ``before`` it: that one, and it."""
    for position, b in enumerate(delivered):
        for a in missing(sorted(before(b)), delivered[:position]):
            return a, b
    return ()


def local_primary_order(server: object, skipped: Txns) -> Verdict:
    """Local primary order of the deliveries of one server, given the pair that it `skipped`."""
    if not skipped:
        return True
    early, late = apart(*skipped)
    return because(f"{named(server)} delivered {late} without {early}, which was broadcast before it")


def global_primary_order(server: object, delivered: Txns) -> Verdict:
    """Global primary order of the deliveries of one server."""
    for a, b in pairwise(delivered):
        if a.zxid.epoch > b.zxid.epoch:
            return because(
                f"{named(server)} delivered {a.zxid} before {b.zxid}, which is of an earlier epoch"
            )
    return True


def primary_integrity(server: object, delivered: Txns, epoch: int, known: Container[Txn]) -> Verdict:
    """Primary integrity of the leader of ``epoch``; ``known`` are its deliveries when it first broadcast."""
    late = missing(earlier(delivered, epoch), known)
    return not late or because(
        f"{named(server)} delivered {zxids(late)}, which the leader of epoch {epoch} lacked when it first broadcast"
    )


def p1s(epoch: int, initial: Container[Txn], committed: Iterable[Txn]) -> Verdict:
    """P1s of an established epoch, its initial history, and the transactions ``committed`` before it."""
    lost = missing(committed, initial)
    return not lost or because(f"epoch {epoch} began without {transactions(lost, 'committed')}")


def p2(server: object, epoch: int, orphans: Txns, *, joined: bool) -> Verdict:
    """P2 of a server that has ``orphans``: proposals of earlier epochs that ``epoch`` started without."""
    return not orphans or because(
        f"{named(server)} {'kept' if joined else 'delivered'} {transactions(orphans)}, which epoch {epoch} "
        f"began without"
    )


def commit_consistency(server: object, epoch: int, initial: Txns, delivered: Txns) -> Verdict:
    """Commit consistency of a server that serves in an established epoch with this initial history."""
    return begins(initial, delivered) or because(
        f"epoch {epoch} began with {zxids(initial)}; {named(server)} serves in it and delivered {zxids(delivered)}"
    )


def process_consistency(learner: object, mine: Txns, leader: object, theirs: Txns) -> Verdict:
    """Process consistency of the logs of a learner and its leader."""
    return begins(mine, theirs) or because(
        f"{named(learner)} has {zxids(mine)} in its log, and its leader, {named(leader)}, {zxids(theirs)}"
    )


def completeness(leader: object, epoch: int, lost: Txns) -> Verdict:
    """The completeness of a leader that lacks the committed transactions ``lost``."""
    return not lost or because(
        f"{named(leader)} leads epoch {epoch} without {transactions(lost, 'committed')}"
    )
