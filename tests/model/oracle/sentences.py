"""Both guarantees and the Zab paper's ordering properties, stated on the whole history of a run.

This module imports nothing of zabcheck. A transaction is opaque: it belongs to the epoch of the leader that proposed
it, whatever its zxid says. Each statement yields its counterexamples.
"""

from dataclasses import dataclass, field
from itertools import combinations, permutations, product
from typing import NamedTuple


class Proposal(NamedTuple):
    step: int
    leader: object
    epoch: int
    txn: object
    # What the leader had delivered when it broadcast the proposal. None if it has only logged it, as `zab` does first.
    delivered: tuple | None


class Commit(NamedTuple):
    step: int
    epoch: int
    txn: object


class Establishment(NamedTuple):
    step: int
    epoch: int
    txns: tuple  # the initial history


class Delivery(NamedTuple):
    """A server's whole delivered sequence, after it has changed. A restarted server delivers from the beginning."""

    step: int
    server: object
    epoch: int
    txns: tuple


@dataclass
class History:
    proposals: list[Proposal] = field(default_factory=list)
    commits: list[Commit] = field(default_factory=list)
    establishments: list[Establishment] = field(default_factory=list)
    deliveries: list[Delivery] = field(default_factory=list)

    def before(self, step):
        return History(*([event for event in events if event.step < step] for events in vars(self).values()))

    @property
    def broadcasts(self):
        return [proposal for proposal in self.proposals if proposal.delivered is not None]

    @property
    def sequences(self):
        return list(dict.fromkeys(delivery.txns for delivery in self.deliveries))


def precedes(a, b, sequence):
    return a in sequence[: sequence.index(b)]


def list_omissions(history):
    """Return each proposal with each establishment of a later epoch that starts without it."""
    pairs = product(history.proposals, history.establishments)
    return [
        (each.txn, later) for each, later in pairs if each.epoch < later.epoch and each.txn not in later.txns
    ]


def committed_survives(history):
    """An epoch starts with each proposal that an earlier one commits, starts with, or delivers before its omission."""
    omissions = list_omissions(history)
    for txn, later in omissions:
        first_omission = min(each.step for omitted, each in omissions if omitted == txn)
        holders = [*history.establishments, *history.before(first_omission).deliveries]
        commits = [each for each in history.commits if each.txn == txn] + [
            e for e in holders if txn in e.txns
        ]
        if any(commit.epoch < later.epoch for commit in commits):
            yield "lost", txn, later.epoch


def uncommitted_discarded(history):
    """Once an epoch omits an earlier proposal, no later epoch starts with it, and no server delivers it."""
    for txn, omitting in list_omissions(history):
        for later in history.establishments:
            if later.epoch > omitting.epoch and txn in later.txns:
                yield "revived", txn, omitting.epoch, later.epoch
        for delivery in history.deliveries:
            if delivery.step >= omitting.step and txn in delivery.txns:
                yield "delivered", txn, omitting.epoch, delivery.server


def integrity(history):
    """A delivered transaction has been proposed."""
    for delivery in history.deliveries:
        proposed = {each.txn for each in history.proposals if each.step <= delivery.step}
        yield from (txn for txn in delivery.txns if txn not in proposed)


def agreement(history):
    """If one server delivers a and another b, then the first delivers b or the second a."""
    for one, other in combinations(history.sequences, 2):
        yield from ((a, b) for a, b in product(one, other) if b not in one and a not in other)


def total_order(history):
    """If a server delivers a before b, then so does every server that delivers b."""
    for one, other in permutations(history.sequences, 2):
        for a, b in combinations(dict.fromkeys(one), 2):
            if b in other and not precedes(a, b, other):
                yield a, b


def prefix_consistency(history):
    """Any two delivered sequences are equal as far as both go."""
    for one, other in combinations(history.sequences, 2):
        yield from ((a, b) for a, b in zip(one, other, strict=False) if a != b)


def local_primary_order(history):
    """If a leader broadcasts a before b in one epoch, then a server that delivers b delivers a first."""
    for (a, b), sequence in product(combinations(history.broadcasts, 2), history.sequences):
        is_same_primary = (a.leader, a.epoch) == (b.leader, b.epoch)
        if is_same_primary and b.txn in sequence and not precedes(a.txn, b.txn, sequence):
            yield a.txn, b.txn


def global_primary_order(history):
    """A server that delivers proposals of two epochs delivers that of the earlier epoch first."""
    for (a, b), sequence in product(permutations(history.proposals, 2), history.sequences):
        if a.epoch < b.epoch and a.txn in sequence and b.txn in sequence and precedes(b.txn, a.txn, sequence):
            yield a.txn, b.txn


def primary_integrity(history):
    """Before it broadcasts, a leader has delivered each proposal of an earlier epoch that any server ever delivers."""
    delivered = set().union(*history.sequences)
    for a, b in product(history.proposals, history.broadcasts):
        if a.epoch < b.epoch and a.txn in delivered and a.txn not in b.delivered:
            yield a.txn, b.epoch


# By the name of the models' property.
STATEMENTS = {
    "P1s": committed_survives,
    "P2": uncommitted_discarded,
    "Integrity": integrity,
    "Agreement": agreement,
    "TotalOrder": total_order,
    "PrefixConsistency": prefix_consistency,
    "LocalPrimaryOrder": local_primary_order,
    "GlobalPrimaryOrder": global_primary_order,
    "PrimaryIntegrity": primary_integrity,
}


def find_counterexample(name, history):
    return next(STATEMENTS[name](history), None)
