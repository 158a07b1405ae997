"""Decides from observations of live servers whether a run lost a transaction.

The truth follows the *tracked* transactions, whose effects never end: the creates of markers, and of the session that
each client keeps. A server's state shows which of them it has applied. They are named by their path or session id,
because a restore can reuse zxids and epochs. Each burst of other writes ends with a marker, so only the loss of part of
one burst can leave all markers in place. The leaders' disks reveal that case, which is `Truth.LOGGED_ONLY`.

Times are seconds since the Unix epoch, on the one clock of the machine.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from tests.real.diagnosis.truth import OBSERVATION_NAME

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

EVIDENCE_NAME = "evidence"
# The same files, but with probes in place of the logs up to each server's last election.
ROTATED_NAME = "rotated"
# The same files with probes, and with the logs since each server's last start, as ``zkServer.sh`` leaves them.
LAST_START_NAME = "last-start"
# What ``zabcheck collect`` would have copied before the action with this index.
ARCHIVE_NAME = "before-{}"
DISK_ACTIONS = ("wipe", "restore", "delete logs")


class Truth(StrEnum):
    LOSS = "loss"
    NO_LOSS = "no loss"
    # Either answer of the validator is defensible for the other runs, so they are only counted.
    LOGGED_ONLY = (
        "logged only"  # a quorum logged what a later epoch omits, but no server was seen to apply it
    )
    OLDER_EPOCH = "older epoch"  # only an earlier epoch, which still served, omits an applied transaction
    NO_COPY = "no copy"  # no disk has an applied transaction, and no epoch has been established since
    INVALID = "invalid"


@dataclass
class Epoch:
    number: int
    leader: int
    established: float
    voters: list[int]
    """the voters with which the leader started"""
    state: list[str] | None = None
    """the leader's markers and sessions when it began to serve; ``None`` if it stopped before they were read"""
    last_acknowledged: float = 0
    """when the leader last responded to a write"""
    inherited: int = 0
    """the last zxid of an earlier epoch on the leader's disk; read with `state`"""


@dataclass
class Transaction:
    zxid: int
    proposed: float
    logged_by: list[int] = field(default_factory=list)
    """the servers that had it in a transaction log at any time"""
    copies: list[str] = field(default_factory=list)
    """the files of the evidence that contain it"""


@dataclass
class Run:
    seed: int
    release: str
    actions: list[tuple[float, str]]
    epochs: list[Epoch]
    """in the order of their establishment"""
    transactions: dict[str, Transaction]
    applied: dict[str, float]
    """when a serving server first acknowledged or returned each transaction"""
    final_modes: dict[str, str]
    ends_equal: bool
    """whether all members, and no other servers, serve equal trees under one leader"""


class Loss(NamedTuple):
    name: str
    kind: Truth
    omitted_by: Epoch | None


def load_run(folder: Path) -> Run:
    fields = json.loads((folder / OBSERVATION_NAME).read_text())
    fields["epochs"] = [Epoch(**epoch) for epoch in fields["epochs"]]
    fields["transactions"] = {name: Transaction(**txn) for name, txn in fields["transactions"].items()}
    return Run(**fields)


def stops_all_voters(run: Run) -> bool:
    """Return whether, at some time, no voter of the latest epoch was running."""
    running: set[int] = set()
    for time, text in run.actions:
        kind, servers = text.partition(" ")[::2]
        if kind == "start":
            running.update(json.loads(servers))
        elif kind in ("stop", "kill"):
            running.difference_update(json.loads(servers))
            latest = [epoch for epoch in run.epochs if epoch.established < time][-1:]
            if latest and running.isdisjoint(latest[0].voters):
                return True
    return False


def is_tracked(name: str) -> bool:
    return name.startswith(("/", "0x"))


def find_origin(run: Run, txn: Transaction) -> Epoch | None:
    """Return the epoch that proposed a transaction."""
    earlier = [e for e in run.epochs if e.number == txn.zxid >> 32 and e.established <= txn.proposed]
    return earlier[-1] if earlier else None


def find_loss(run: Run, name: str) -> Loss | None:
    txn = run.transactions[name]
    if not (origin := find_origin(run, txn)):
        return None
    later = [e for e in run.epochs if e.established > origin.established and e.state is not None]
    omitting = [e for e in later if (name not in e.state if is_tracked(name) else e.inherited < txn.zxid)]
    # A proposal that its own epoch never applied is applied by the first epoch that starts with it.
    heir = next((epoch for epoch in later if name in epoch.state), None)
    is_applied_by_origin = name in run.applied and (heir is None or run.applied[name] < heir.established)
    applier = origin if is_applied_by_origin else heir
    if applier:
        for epoch in omitting:
            if epoch.established > applier.established:
                return Loss(name, Truth.LOSS, epoch)
    if omitting and 2 * len(set(txn.logged_by) & set(origin.voters)) > len(origin.voters):
        return Loss(name, Truth.LOGGED_ONLY, omitting[0])
    if name in run.applied:
        for epoch in run.epochs:
            if epoch.established < origin.established and epoch.last_acknowledged > run.applied[name]:
                return Loss(name, Truth.OLDER_EPOCH, epoch)
    if applier and not txn.copies:
        return Loss(name, Truth.NO_COPY, None)
    return None


def find_losses(run: Run) -> list[Loss]:
    names = sorted(
        run.transactions, key=lambda name: (run.transactions[name].proposed, run.transactions[name].zxid)
    )
    return [loss for name in names if (loss := find_loss(run, name))]


def find_archive_before(run: Run, loss: Loss) -> str:
    """Return the last archive before a disk was changed after the commit, or else before the epoch that omits it."""
    since, until = (
        run.applied.get(loss.name, run.transactions[loss.name].proposed),
        loss.omitted_by.established,
    )
    earlier = [(index, began, text) for index, (began, text) in enumerate(run.actions) if began < until]
    changes = (index for index, began, text in earlier if began > since and text.startswith(DISK_ACTIONS))
    return ARCHIVE_NAME.format(next(changes, earlier[-1][0]))


def list_blind_spots(run: Run) -> Iterator[str]:
    """Yield each reason why a loss may have gone unobserved."""
    for epoch in run.epochs:
        if epoch.state is None:
            yield f"server {epoch.leader} stopped leading epoch {epoch.number} before its tree was read"
    for name in run.applied.keys() - run.transactions.keys():
        yield f"{name} was applied, but found in no transaction log"
    for name, txn in run.transactions.items():
        if not find_origin(run, txn):
            yield f"no known epoch proposed {name}"


def derive_truth(run: Run) -> Truth:
    kinds = {loss.kind for loss in find_losses(run)}
    if Truth.LOSS in kinds:
        return Truth.LOSS
    if any(list_blind_spots(run)):
        return Truth.INVALID
    return next((kind for kind in Truth if kind in kinds), Truth.NO_LOSS)
