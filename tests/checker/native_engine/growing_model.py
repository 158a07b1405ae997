"""A small symmetric model whose native search goes through every change of layout."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import Id, Model, SetOf, option, require
from zabcheck.checker.native_engine import block_selection

if TYPE_CHECKING:
    from collections.abc import Iterator

    import pytest


@dataclass(frozen=True)
class Scope:
    writers: int = option(2, "the number of writers")
    entries: int = option(2, "the entries of each writer")


@dataclass
class Writer:
    count: int = 0


@dataclass
class Ledger:
    scope: Scope
    writers: dict[Id, Writer]
    written: SetOf[tuple[Id, int]]
    sealed: bool
    audits: int


def writers(scope: Scope) -> tuple[Id, ...]:
    return tuple(Id(f"w{number}") for number in range(scope.writers))


ledger = Model("ledger", "Writers add entries to a set, which is then sealed and audited.", Scope)
ledger.identities(writers)


@ledger.initial
def initial(scope: Scope) -> Iterator[Ledger]:
    for audits in (0, 1):
        yield Ledger(scope, {name: Writer() for name in writers(scope)}, SetOf(), sealed=False, audits=audits)


@ledger.transition(over=writers)
def write(s: Ledger, name: Id) -> None:
    me = s.writers[name]
    require(me.count < s.scope.entries)
    s.written.add((name, me.count))
    me.count += 1


@ledger.transition()
def seal(s: Ledger) -> None:
    require(not s.sealed and all(writer.count for writer in s.writers.values()))
    s.sealed = True


@ledger.transition()
def audit(s: Ledger) -> None:
    require(s.audits < 2)
    s.audits += 1


@ledger.step_property()
def audits_grow(before: Ledger, after: Ledger) -> bool:
    """Reads ``audits`` only in later states, which makes the engine watch another field."""
    return not before.sealed or after.audits >= before.audits


@ledger.recoverable()
def can_seal(s: Ledger) -> bool:
    return s.sealed


@ledger.goal()
def audited(s: Ledger) -> bool:
    return s.sealed and s.audits == 2


ledger.final(audited)


def force_layout_changes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the set outgrow its parts at its second entry, and merge all records after 25 states."""
    monkeypatch.setattr(SetOf, "room", 2)
    monkeypatch.setattr(block_selection, "SELECT_AFTER_STATES", 25)
    monkeypatch.setattr(block_selection, "STATES_PER_IMAGE_PATH", 0)
    monkeypatch.setattr(block_selection, "MIN_LEVEL_GROWTH", 0)
    monkeypatch.setattr(
        block_selection,
        "select_blocks",
        lambda columns, isolated: tuple(int(n == isolated) for n in range(len(columns))),
    )
