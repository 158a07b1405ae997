"""Sets that grow: the native engine holds them in several fields, and finds the same."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import HealthCheck, given, settings

from tests.checker.agreement import CONFIGURATIONS, bounded, facts, interpreted, native, needs_core
from tests.strategies import Program, Scope, build, programs
from zabcheck.checker import (
    Id,
    Limits,
    Model,
    Options,
    SetOf,
    Simulation,
    check,
    option,
    require,
    simulate,
)

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker import CheckResult

pytestmark = needs_core


@dataclass(frozen=True)
class Rooms:
    ids: int = option(3, "those who speak")
    words: int = option(4, "things to say")


@dataclass
class Talk:
    said: SetOf[tuple[Id, int]] = field(default_factory=SetOf)
    heard: dict[Id, SetOf[tuple[Id, int]]] = field(default_factory=dict)


def speakers(scope: Rooms) -> tuple[Id, ...]:
    return tuple(Id(f"i{number}") for number in range(scope.ids))


talk = Model[Rooms]("talk", "Everybody says one thing after the other, and hears what was said.", Rooms)
talk.identities(speakers)


@talk.initial
def quiet(scope: Rooms) -> Talk:
    return Talk(heard={one: SetOf() for one in speakers(scope)})


def sentences(scope: Rooms) -> list[tuple[Id, int]]:
    return [(one, word) for one in speakers(scope) for word in range(scope.words)]


@talk.transition(over=sentences)
def say(s: Talk, one: Id, word: int) -> None:
    require((one, word) not in s.said)
    require(word == 0 or (one, word - 1) in s.said)
    s.said.add((one, word))


@talk.transition(over=lambda scope: [(one, other) for one in speakers(scope) for other in speakers(scope)])
def hear_the_last(s: Talk, one: Id, other: Id) -> None:
    require((other, 3) in s.said)
    s.heard[one].add((other, 3))


@talk.transition(over=speakers)
def forget(s: Talk, one: Id) -> None:
    require((one, 3) in s.heard[one])
    s.heard[one].value = frozenset()


@talk.invariant(over=sentences)
def in_order(s: Talk, one: Id, word: int) -> bool:
    return word == 0 or (one, word) not in s.said or (one, word - 1) in s.said


@talk.invariant()
def not_all_is_said(s: Talk) -> bool:
    """False in the end, and reads the whole set."""
    return len(s.said.value) < 12


def without_choice(result: CheckResult) -> dict[str, Any]:
    """The facts that both engines agree on: of several violating states on a level, either may show another."""
    found = facts(result)
    found["counterexample"] = found["counterexample"] and len(found["counterexample"].steps)
    found["witness"] = found["witness"] and len(found["witness"].steps)
    return found


@pytest.mark.parametrize(("workers", "store"), CONFIGURATIONS)
def test_a_set_with_many_members(workers: int, store: str) -> None:
    scope = talk.scope(ids=3)
    plain = interpreted(talk, scope)
    found = native(talk, scope, workers=workers, store=store)
    assert plain.distinct_states > 500
    assert without_choice(found) == without_choice(plain)


def test_a_set_costs_an_evaluation_for_a_member_and_not_for_a_value() -> None:
    few, many = (native(talk, talk.scope(ids=4), limits=Limits(depth=depth)) for depth in (9, 12))
    assert many.distinct_states > 3 * few.distinct_states
    assert many.evaluations < 1.5 * few.evaluations


def test_symmetry_counts_the_same_orbits() -> None:
    scope = talk.scope(ids=3)
    limits = Limits(depth=9)
    whole, orbits = native(talk, scope, limits=limits), native(talk, scope, limits=limits, symmetry=True)
    assert orbits.symmetric_states == whole.distinct_states
    assert orbits.distinct_states < whole.distinct_states / 4


def test_a_search_is_taken_up_again(tmp_path: Path) -> None:
    scope, path = talk.scope(ids=3), tmp_path / "checkpoint"
    whole = native(talk, scope)
    native(talk, scope, checkpoint=path, limits=Limits(states=whole.distinct_states // 2))
    assert facts(native(talk, scope, resume=path)) == facts(whole)


def test_what_was_learned_serves_again() -> None:
    first, second = (check(talk, talk.scope(ids=3), Options(), engine="native") for _ in range(2))
    assert facts(first) == facts(second)


def test_random_walks_are_the_same() -> None:
    walks = Simulation(seed=7, walks=50, length=40)
    results = [
        simulate(talk, talk.scope(ids=3), walks, Options(cache=False), engine=engine)
        for engine in ("interpreted", "native")
    ]
    assert facts(results[0]) == facts(results[1])


@pytest.mark.slow
@settings(
    max_examples=60,
    derandomize=True,
    database=None,
    suppress_health_check=list(HealthCheck),
)
@given(programs())
def test_random_protocols_with_every_set_divided(program: Program) -> None:
    model, scope = build(program), Scope(program.nodes)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SetOf, "room", 1)
        limits = bounded(model, scope, 300)
        plain = without_choice(interpreted(model, scope, limits=limits))
        for workers, store in ((1, "fingerprint"), (2, "exact")):
            assert without_choice(native(model, scope, workers=workers, store=store, limits=limits)) == plain


@dataclass
class Entry:
    writer: Id
    done: bool = False


@dataclass
class Journal:
    entries: dict[int, Entry] = field(default_factory=dict)


journal = Model[Rooms](
    "journal", "Entries come, are finished, and go: a dict whose keys are not there at first.", Rooms
)
journal.identities(speakers)


@journal.initial
def empty(scope: Rooms) -> Journal:
    return Journal()


@journal.transition(over=lambda scope: [(one, at) for one in speakers(scope) for at in range(scope.words)])
def write(s: Journal, one: Id, at: int) -> None:
    require(at not in s.entries)
    s.entries[at] = Entry(one)


@journal.transition(over=lambda scope: range(scope.words))
def finish(s: Journal, at: int) -> None:
    require(at in s.entries)
    require(not s.entries[at].done)
    s.entries[at].done = True


@journal.transition(over=lambda scope: range(scope.words))
def remove(s: Journal, at: int) -> None:
    require(at in s.entries and s.entries[at] == Entry(s.entries[at].writer, done=True))
    del s.entries[at]


@journal.invariant()
def in_place(s: Journal) -> bool:
    """Reads the whole dict."""
    return list(s.entries) == sorted(s.entries) and len(s.entries) == sum(1 for _ in s.entries.values())


def test_a_dict_that_grows() -> None:
    scope = journal.scope(ids=2, words=4)
    plain = interpreted(journal, scope)
    assert plain.verdict == "holds"
    assert plain.distinct_states == 5**4
    for workers, store in CONFIGURATIONS:
        assert facts(native(journal, scope, workers=workers, store=store)) == facts(plain)
    orbits = native(journal, scope, symmetry=True)
    assert orbits.symmetric_states == plain.distinct_states


def test_a_dict_costs_an_evaluation_for_a_key_and_not_for_a_value(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delitem(journal.properties, "in_place")
    few, many = (native(journal, journal.scope(ids=2, words=words)) for words in (4, 8))
    assert (few.distinct_states, many.distinct_states) == (5**4, 5**8)
    assert many.evaluations < 4 * few.evaluations


@journal.transition()
def lose_all(s: Journal) -> None:
    """A crash."""
    s.entries = {}


@dataclass(frozen=True)
class Ask:
    sender: Id
    word: int


@dataclass(frozen=True)
class Answer:
    sender: Id
    word: int


@dataclass
class Post:
    letters: SetOf[Ask | Answer] = field(default_factory=SetOf)


post = Model[Rooms]("post", "Two kinds of letters, each gone through without the other.", Rooms)
post.identities(speakers)


@post.initial
def no_letters(scope: Rooms) -> Post:
    return Post()


@post.transition(over=sentences)
def ask(s: Post, one: Id, word: int) -> None:
    s.letters.add(Ask(one, word))


@post.transition(over=speakers)
def answer(s: Post, one: Id) -> None:
    """Two ask for the first word, and anybody answers."""
    require(len(s.letters.of(Ask, word=0)) > 1)
    s.letters.add(Answer(one, 0))


@post.invariant()
def answers_are_about_the_first_word(s: Post) -> bool:
    return len(s.letters.of(Answer)) == len(s.letters.of(Answer, word=0))


@pytest.mark.slow
def test_members_of_a_class_are_read_without_the_others() -> None:
    scope = post.scope(ids=3, words=3)
    plain = interpreted(post, scope)
    assert plain.distinct_states == 2**9 + 4 * 2**6 * 7
    for workers, store in CONFIGURATIONS:
        assert facts(native(post, scope, workers=workers, store=store)) == facts(plain)
    assert native(post, scope, symmetry=True).symmetric_states == plain.distinct_states
    many = native(post, post.scope(ids=3, words=5))
    assert many.distinct_states == 64 * plain.distinct_states
    assert many.evaluations < many.distinct_states / 20
