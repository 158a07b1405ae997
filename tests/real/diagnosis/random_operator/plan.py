"""Draws an ensemble and a sequence of operator actions from a seed. No sequence is scripted after an incident."""

from __future__ import annotations

import random
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import Storage
from tests.real.diagnosis.writes import Mix

if TYPE_CHECKING:
    from collections.abc import Collection

ALL_IDS = range(1, 6)


class Kind(StrEnum):
    STOP = "stop"
    KILL = "kill"
    START = "start"
    WIPE = "wipe"
    BACK_UP = "back up"
    RESTORE = "restore"
    DELETE_LOGS = "delete logs"
    EDIT = "edit the server list"
    RECONFIG = "reconfig"
    PURGE = "purge"


WEIGHTS = {
    Kind.STOP: 2,
    Kind.KILL: 2,
    Kind.START: 3,
    Kind.WIPE: 2,
    Kind.BACK_UP: 3,
    Kind.RESTORE: 5,
    Kind.DELETE_LOGS: 2,
    Kind.EDIT: 3,
    Kind.PURGE: 2,
}
# The weights with which an action applies to one, several or all servers. Each run draws one row.
SCOPE_WEIGHTS = ((6, 2, 1), (2, 3, 3))


@dataclass(frozen=True)
class Action:
    kind: Kind
    servers: tuple[int, ...]
    pause: float = 0
    """seconds of writes after the ensemble has settled"""
    members: tuple[int, ...] = ()
    """the new server list"""
    backup: int | None = None
    """the index of the action that made the backup"""
    source: int | None = None
    """the server whose backup is restored; ``None`` if each gets its own"""

    def __str__(self) -> str:
        text = f"{self.kind} {list(self.servers)}"
        if self.members:
            return f"{text} to {list(self.members)}"
        if self.kind is Kind.RESTORE:
            return f"{text} from action {self.backup}" + (f", server {self.source}" if self.source else "")
        return text


@dataclass(frozen=True)
class OperatorPlan:
    seed: int
    size: int
    snap_count: int
    storage: Storage
    is_bursty: bool
    actions: tuple[Action, ...]
    final_members: tuple[int, ...]
    mix: Mix | None = None
    """``None`` if the clients only create markers"""
    observer: int | None = None
    """the server that is an observer in every list that includes it"""
    is_dynamic: bool = False
    """whether the members change by reconfig"""

    def __str__(self) -> str:
        return f"seed {self.seed}"

    @property
    def is_likely_to_lose(self) -> bool:
        """Whether one action changes the disks of as many servers as an initial majority, and a start follows."""
        last_start = max(index for index, action in enumerate(self.actions) if action.kind is Kind.START)
        return any(
            action.kind in (Kind.WIPE, Kind.RESTORE, Kind.DELETE_LOGS) and 2 * len(action.servers) > self.size
            for action in self.actions[:last_start]
        )


class Operator:
    """Chooses actions that are possible after the earlier ones, without regard to their consequences."""

    def __init__(self, rng: random.Random, size: int) -> None:
        self.members = set(ALL_IDS[:size])
        self.running: set[int] = set()
        self.actions: list[Action] = []
        self.weights = WEIGHTS
        self.is_dynamic = False
        self.restart_chance = 0.7
        """of the servers whose disks have just been changed"""
        self._rng = rng
        self.scope_weights = rng.choice(SCOPE_WEIGHTS)
        self.add(Kind.START, self.members)

    def add(self, kind: Kind, servers: Collection[int], **details) -> None:
        if not servers:
            return
        pause = round(self._rng.uniform(0.3, 2), 1)
        self.actions.append(Action(kind, tuple(sorted(servers)), pause, **details))
        if kind is Kind.START:
            self.running = self.running | set(servers)
        elif kind in (Kind.STOP, Kind.KILL):
            self.running = self.running - set(servers)

    def choose(self, candidates: Collection[int]) -> set[int]:
        """Return one, several or all of the candidates."""
        total = len(candidates)
        several = self._rng.randint(2, max(2, total - 1))
        [count] = self._rng.choices((1, several, total), self.scope_weights)
        return set(self._rng.sample(sorted(candidates), min(count, total)))

    def halt(self, servers: set[int]) -> None:
        self.add(self._rng.choice((Kind.STOP, Kind.KILL)), servers & self.running)

    def act(self) -> None:
        [kind] = self._rng.choices(list(self.weights), list(self.weights.values()))
        if kind in (Kind.STOP, Kind.KILL):
            self.add(kind, self.choose(self.running))
        elif kind is Kind.START:
            self.add(kind, self.choose(self.members - self.running))
        elif kind is Kind.BACK_UP:
            self.add(kind, self.members if self._rng.random() < 0.5 else self.choose(self.members))
        elif kind is Kind.PURGE:
            self.add(kind, self.choose(self.members))
        elif kind is Kind.EDIT:
            self._edit()
        elif kind is Kind.RESTORE:
            self._restore()
        else:
            self._change_disks(kind, self.choose(self.members))

    def _change_disks(self, kind: Kind, servers: set[int], **details) -> None:
        self.halt(servers)
        self.add(kind, servers, **details)
        if self._rng.random() < self.restart_chance:
            self.add(Kind.START, servers)

    def _restore(self) -> None:
        backups = [index for index, action in enumerate(self.actions) if action.kind is Kind.BACK_UP]
        if backups:
            backup = self._rng.choice(backups)
            saved = self.actions[backup].servers
            source = self._rng.choice(saved) if self._rng.random() < 0.3 else None
            servers = self.choose(self.members if source else self.members & set(saved))
            self._change_disks(Kind.RESTORE, servers, backup=backup, source=source)

    def _edit(self) -> None:
        """Grow or shrink the list on all or some of its servers. A removed server keeps its old list."""
        old, rng = self.members, self._rng
        size = rng.choice([size for size in (1, 2, 3, 3, 4, 5, 5) if size != len(old)])
        if size > len(old):
            new = old | set(rng.sample(sorted(set(ALL_IDS) - old), size - len(old)))
        else:
            new = set(rng.sample(sorted(old), size))
        self.members = new
        if self.is_dynamic:
            self._reconfigure(old, new)
            return
        edited = new if rng.random() < 0.8 else self.choose(new) | (new - old)
        self.add(Kind.EDIT, edited, members=tuple(sorted(new)))
        if rng.random() < 0.7:
            self.halt(old - new)
        if rng.random() < 0.7:
            restarted = self.choose(edited)
            self.halt(restarted)
            self.add(Kind.START, restarted)

    def _reconfigure(self, old: set[int], new: set[int]) -> None:
        """Start the joining servers, and send the new list to any running server. The request may fail."""
        self.halt(new - old)
        self.add(Kind.EDIT, new - old, members=tuple(sorted(new)))
        self.add(Kind.START, new - old)
        self.add(Kind.RECONFIG, self.running & old, members=tuple(sorted(new)))
        if self._rng.random() < 0.7:
            self.halt(old - new)


def draw_plan(seed: int) -> OperatorPlan:
    rng = random.Random(f"operator {seed}")
    size, observer = rng.choice(((3, None), (3, None), (4, 4), (5, None)))
    operator = Operator(rng, size)
    operator.is_dynamic = rng.random() < 0.3
    if operator.is_dynamic:
        operator.weights = WEIGHTS | {Kind.EDIT: 8}
    length = rng.randint(8, 12)
    while len(operator.actions) < length:
        operator.act()
    if rng.random() < 0.85:
        operator.halt(operator.running - operator.members)
        operator.add(Kind.START, operator.members - operator.running)
    return OperatorPlan(
        seed,
        size,
        snap_count=rng.choice((40, 100, 300, 100_000)),
        storage=Storage.draw(rng),
        is_bursty=rng.random() < 0.5,
        actions=tuple(operator.actions),
        final_members=tuple(sorted(operator.members)),
        mix=Mix(),
        observer=observer,
        is_dynamic=operator.is_dynamic,
    )


def draw_restart(seed: int) -> OperatorPlan:
    """Return a plan whose only maintenance is a restart: a rolling one for an even seed, and else a full one."""
    plan, rng = draw_plan(seed), random.Random(f"restart {seed}")
    operator, members = Operator(rng, plan.size), ALL_IDS[: plan.size]
    for servers in [set(members)] if seed % 2 else [{sid} for sid in rng.sample(members, plan.size)]:
        operator.halt(servers)
        operator.add(Kind.START, servers)
    return replace(plan, actions=tuple(operator.actions), final_members=tuple(members))
