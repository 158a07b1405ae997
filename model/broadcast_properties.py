"""Atomic broadcast properties, checked on sequences of transactions.

Each model extracts the sequences from its state and calls these functions. A ``check_*`` function returns ``True``
or a falsy ``because(...)`` that explains the violation; its server arguments appear only in that message.
`properties` has the definitions and their sources.
"""

from collections.abc import Callable, Container, Iterable, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model.formatting import (
    format_log,
    format_server_name,
    format_transactions,
    format_txn_pair,
    format_zxids,
    join_with_and,
)

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn

Txns = tuple["Txn", ...]
Verdict = bool | because


def find_missing(txns: Iterable[Txn], known: Container[Txn]) -> Txns:
    """Return the transactions of ``txns`` that are not in ``known``, in order."""
    return tuple([txn for txn in txns if txn not in known])


def get_zxid_epoch(txn: Txn) -> int:
    return txn.zxid.epoch


def filter_before_epoch(txns: Iterable[Txn], epoch: int) -> Txns:
    """Return the transactions of ``txns`` that were proposed in an epoch before ``epoch``."""
    return tuple(txn for txn in txns if txn.zxid.epoch < epoch)


def is_prefix(first: Sequence[Txn], second: Sequence[Txn]) -> bool:
    """Return whether ``first`` is a prefix of ``second``."""
    return second[: len(first)] == first


def check_all(verdicts: Iterable[Verdict]) -> Verdict:
    """Return the first violation, with its explanation."""
    for verdict in verdicts:
        if not verdict:
            return verdict
    return True


def check_integrity(server: object, delivered: Txns, broadcast: Container[Txn]) -> Verdict:
    """Check that a server delivered only transactions that were broadcast."""
    unknown = find_missing(delivered, broadcast)
    return not unknown or because(
        f"{format_server_name(server)} delivered {join_with_and(unknown)}, which no leader broadcast"
    )


def check_prefix_consistency(one: object, first: Txns, other: object, second: Txns) -> Verdict:
    """Check that one of two delivered sequences is a prefix of the other."""
    for position, (a, b) in enumerate(zip(first, second, strict=False), start=1):
        if a is not b and a != b:
            first_text, second_text = format_txn_pair(a, b)
            return because(
                f"delivery {position} is {first_text} on {format_server_name(one)} "
                f"but {second_text} on {format_server_name(other)}"
            )
    return True


def check_agreement(one: object, first: Txns, other: object, second: Txns) -> Verdict:
    """Check that one of two servers delivered every transaction that the other delivered."""
    if is_prefix(first, second) or is_prefix(second, first):
        return True
    only_first, only_second = find_missing(first, second), find_missing(second, first)
    if only_first and only_second:
        a, b = format_txn_pair(only_first[0], only_second[0])
        return because(
            f"{format_server_name(one)} delivered {a} but not {b}, "
            f"and {format_server_name(other)} delivered {b} but not {a}"
        )
    return True


def find_misordered_pair(first: Txns, second: Txns) -> Txns:
    """Return the first ``(a, b)`` where ``first`` has ``a`` before ``b``, and ``second`` has ``b`` without that.

    Only the first delivery of a duplicate counts.
    """
    if is_prefix(first, second) or is_prefix(second, first):
        return ()
    for b in first:
        if b in second:
            for a in find_missing(first[: first.index(b)], second[: second.index(b)]):
                return a, b
    return ()


def check_total_order(one: object, first: Txns, other: object, second: Txns) -> Verdict:
    """Check that, in ``second``, each common transaction comes after all its predecessors in ``first``.

    The check is asymmetric, so call it in both directions.
    """
    if not (pair := find_misordered_pair(first, second)):
        return True
    early, late = format_txn_pair(*pair)
    return because(
        f"{format_server_name(one)} delivered {early} before {late}, "
        f"but {format_server_name(other)} delivered {late} without {early} before it"
    )


def find_skipped_pair(delivered: Txns, before: Callable[[Txn], Iterable[Txn]]) -> Txns:
    """Return the first ``(a, b)`` where ``b`` was delivered without ``a`` before it, or ``()``.

    ``before(b)`` gives the transactions that the primary broadcast before ``b``.
    """
    for position, b in enumerate(delivered):
        for a in find_missing(sorted(before(b)), delivered[:position]):
            return a, b
    return ()


def check_local_primary_order(server: object, skipped: Txns) -> Verdict:
    """Report a violation of local primary order if `find_skipped_pair` found a pair."""
    if not skipped:
        return True
    early, late = format_txn_pair(*skipped)
    return because(
        f"{format_server_name(server)} delivered {late} without first delivering {early}, which was broadcast earlier"
    )


def check_global_primary_order(
    server: object, delivered: Txns, get_epoch: Callable[[Txn], int] = get_zxid_epoch
) -> Verdict:
    """Check that a server delivered transactions in non-decreasing epoch order."""
    for a, b in pairwise(delivered):
        if get_epoch(a) > get_epoch(b):
            return because(
                f"{format_server_name(server)} delivered {a.zxid} before {b.zxid}, which is from an earlier epoch"
            )
    return True


def check_primary_integrity(
    server: object | None,
    delivered: Txns,
    epoch: int,
    known: Container[Txn],
    get_epoch: Callable[[Txn], int] = get_zxid_epoch,
) -> Verdict:
    """Check that the leader of ``epoch`` had every earlier-epoch transaction that ``server`` (or any) delivered.

    ``known`` holds the transactions that the leader had delivered when it first broadcast.
    """
    late = [txn for txn in find_missing(delivered, known) if get_epoch(txn) < epoch]
    return not late or because(
        f"{'a server' if server is None else format_server_name(server)} delivered {format_zxids(late)}, "
        f"which the leader of epoch {epoch} had not delivered before its first broadcast"
    )


def check_p1s(epoch: int, initial: Container[Txn], committed: Iterable[Txn]) -> Verdict:
    """Check P1s: the initial history of ``epoch`` contains every transaction committed before that epoch."""
    lost = find_missing(committed, initial)
    return not lost or because(f"epoch {epoch} started without committed {format_transactions(lost)}")


def check_p2(server: object, epoch: int, orphans: Txns, *, joined: bool) -> Verdict:
    """Check P2: a server has no ``orphans``, which are earlier proposals that ``epoch`` started without.

    ``joined`` selects the wording: the orphans are in the log of a server that joined the epoch, or were delivered.
    """
    return not orphans or because(
        f"{format_server_name(server)} {'kept' if joined else 'delivered'} "
        f"{format_transactions(orphans)}, which epoch {epoch} discarded"
    )


def check_not_revived(epoch: int, revived: Txns, omitting: int) -> Verdict:
    """Check P2: ``epoch`` starts with none of the proposals that the earlier epoch ``omitting`` started without."""
    return not revived or because(
        f"epoch {epoch} started with {format_transactions(revived)}, which epoch {omitting} discarded"
    )


def check_commit_consistency(server: object, epoch: int, initial: Txns, delivered: Txns) -> Verdict:
    """Check that a server serving in ``epoch`` delivered the epoch's initial history first."""
    return is_prefix(initial, delivered) or because(
        f"{format_server_name(server)} serves in epoch {epoch} and has delivered {format_log(delivered)}, "
        f"but the initial history is {format_log(initial)}"
    )


def check_process_consistency(
    learner: object, learner_log: Txns, leader: object, leader_log: Txns
) -> Verdict:
    """Check that a learner's log is a prefix of its leader's log."""
    return is_prefix(learner_log, leader_log) or because(
        f"the log of {format_server_name(learner)} is {format_log(learner_log)}, "
        f"but the log of its leader, {format_server_name(leader)}, is {format_log(leader_log)}"
    )


def check_leader_completeness(leader: object, epoch: int, lost: Txns) -> Verdict:
    """Check that ``lost``, the committed transactions that the leader of ``epoch`` lacks, is empty."""
    return not lost or because(
        f"{format_server_name(leader)} leads epoch {epoch} without committed {format_transactions(lost)}"
    )
