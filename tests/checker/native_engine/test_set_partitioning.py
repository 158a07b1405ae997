"""Splitting a growing set or dict over several fields does not change results, and keeps misses rare."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker import random_invariants as messages
from tests.checker.agreement import CONFIGURATIONS, bounded, facts, interpreted, native, needs_core
from tests.checker.sampling import run_examples
from tests.strategies import Program, Scope, build, programs
from zabcheck.checker import (
    Id,
    Limits,
    Model,
    Options,
    SetOf,
    check,
    option,
    require,
)
from zabcheck.checker.native_engine.set_partitioning import PartitionedSchema

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker import CheckResult

pytestmark = [pytest.mark.slow, needs_core]


@dataclass(frozen=True)
class TalkScope:
    ids: int = option(3, "the number of speakers")
    words: int = option(4, "the number of words")


@dataclass
class Talk:
    said: SetOf[tuple[Id, int]] = field(default_factory=SetOf)
    heard: dict[Id, SetOf[tuple[Id, int]]] = field(default_factory=dict)


def speakers(scope: TalkScope) -> tuple[Id, ...]:
    return tuple(Id(f"i{number}") for number in range(scope.ids))


talk = Model[TalkScope](
    "talk", "Each speaker says the words in order and hears the others' last word.", TalkScope
)
talk.identities(speakers)


@talk.initial
def quiet(scope: TalkScope) -> Talk:
    return Talk(heard={speaker: SetOf() for speaker in speakers(scope)})


def sentences(scope: TalkScope) -> list[tuple[Id, int]]:
    return [(speaker, word) for speaker in speakers(scope) for word in range(scope.words)]


@talk.transition(over=sentences)
def say(s: Talk, speaker: Id, word: int) -> None:
    require((speaker, word) not in s.said)
    require(word == 0 or (speaker, word - 1) in s.said)
    s.said.add((speaker, word))


@talk.transition(
    over=lambda scope: [(speaker, other) for speaker in speakers(scope) for other in speakers(scope)]
)
def hear_the_last(s: Talk, speaker: Id, other: Id) -> None:
    require((other, 3) in s.said)
    s.heard[speaker].add((other, 3))


@talk.transition(over=speakers)
def forget(s: Talk, speaker: Id) -> None:
    require((speaker, 3) in s.heard[speaker])
    s.heard[speaker].value = frozenset()


@talk.invariant(over=sentences)
def in_order(s: Talk, speaker: Id, word: int) -> bool:
    return word == 0 or (speaker, word) not in s.said or (speaker, word - 1) in s.said


@talk.invariant()
def not_all_is_said(s: Talk) -> bool:
    """Reads the whole set, and is violated once every word has been said."""
    return len(s.said.value) < 12


def comparable_facts(result: CheckResult) -> dict[str, Any]:
    """Return the facts with traces reduced to their lengths; the engines may report different states of a level."""
    actual = facts(result)
    actual["counterexample"] = actual["counterexample"] and len(actual["counterexample"].steps)
    actual["witness"] = actual["witness"] and len(actual["witness"].steps)
    return actual


@pytest.mark.parametrize(("workers", "store"), CONFIGURATIONS)
def test_engines_agree_on_a_set_with_many_members(workers: int, store: str) -> None:
    scope = talk.scope(ids=3)
    expected = interpreted(talk, scope)
    actual = native(talk, scope, workers=workers, store=store)
    assert expected.distinct_states > 500
    assert comparable_facts(actual) == comparable_facts(expected)


def test_misses_grow_with_set_members_not_set_values() -> None:
    few, many = (native(talk, talk.scope(ids=4), limits=Limits(depth=depth)) for depth in (9, 12))
    assert many.distinct_states > 3 * few.distinct_states
    assert many.evaluations < 1.5 * few.evaluations


def test_symmetry_counts_the_same_orbits() -> None:
    scope = talk.scope(ids=3)
    limits = Limits(depth=9)
    whole, orbits = native(talk, scope, limits=limits), native(talk, scope, limits=limits, symmetry=True)
    assert orbits.symmetric_states == whole.distinct_states
    assert orbits.distinct_states < whole.distinct_states / 4


def test_resumes_with_partitioned_sets(tmp_path: Path) -> None:
    scope, path = talk.scope(ids=3), tmp_path / "checkpoint"
    whole = native(talk, scope)
    native(talk, scope, checkpoint=path, limits=Limits(states=whole.distinct_states // 2))
    assert facts(native(talk, scope, resume=path)) == facts(whole)


def test_repeated_check_with_the_cache_gives_the_same_result() -> None:
    first, second = (check(talk, talk.scope(ids=3), Options(), engine="native") for _ in range(2))
    assert facts(first) == facts(second)


def test_a_set_with_one_value_for_each_member_does_not_restart_the_search(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    monkeypatch.delitem(talk.properties, "not_all_is_said")

    def has_restart(scope: TalkScope) -> bool:
        reports = []
        native(talk, scope, on_progress=reports.append)
        return any("restarts" in remark for progress in reports for remark in progress.remarks)

    # Both sets have twelve members, which one speaker says in a fixed order.
    assert not has_restart(talk.scope(ids=1, words=12))
    assert has_restart(talk.scope(ids=2, words=6))


def test_a_restart_leaves_room_for_more_members(monkeypatch: pytest.MonkeyPatch) -> None:
    plans, plan_parts = [], PartitionedSchema.plan_parts
    monkeypatch.setattr(PartitionedSchema, "plan_parts", lambda *a: plans.append(plan_parts(*a)) or plans[-1])
    # The set is first split when 21 members are known. Four parts would be full at once.
    native(messages.build(lambda _: True), messages.Scope(5), symmetry=True)
    assert [list(plan.values()) for plan in plans if plan] == [[16]]


@pytest.mark.long_cases("large")
@pytest.mark.parametrize(("examples", "states"), [(15, 50), (40, 300)], ids=["small", "large"])
def test_engines_agree_on_random_protocols_with_one_member_per_part(monkeypatch, examples, states) -> None:
    monkeypatch.setattr(SetOf, "room", 1)
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)

    def compare(program: Program) -> bool:
        model, scope = build(program), Scope(program.nodes)
        limits, reports = bounded(model, scope, states), []
        expected = comparable_facts(interpreted(model, scope, limits=limits))
        for workers, store in ((1, "fingerprint"), (2, "exact")):
            result = native(
                model, scope, workers=workers, store=store, limits=limits, on_progress=reports.append
            )
            assert comparable_facts(result) == expected
        return any("restarts" in remark for progress in reports for remark in progress.remarks)

    assert any(run_examples(compare, programs(), examples)), "no set outgrew its parts"


@dataclass
class Entry:
    writer: Id
    done: bool = False


@dataclass
class Journal:
    entries: dict[int, Entry] = field(default_factory=dict)


journal = Model[TalkScope](
    "journal", "Entries are added, finished and removed in a dict that starts empty.", TalkScope
)
journal.identities(speakers)


@journal.initial
def empty(scope: TalkScope) -> Journal:
    return Journal()


@journal.transition(
    over=lambda scope: [(speaker, at) for speaker in speakers(scope) for at in range(scope.words)]
)
def write(s: Journal, speaker: Id, at: int) -> None:
    require(at not in s.entries)
    s.entries[at] = Entry(speaker)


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
    keys = [at for at in range(8) if at in s.entries]
    return sorted(s.entries) == keys and len(s.entries) == sum(1 for _ in s.entries.values())


def test_engines_agree_on_a_growing_dict() -> None:
    scope = journal.scope(ids=2, words=4)
    expected = interpreted(journal, scope)
    assert expected.verdict == "holds"
    assert expected.distinct_states == 5**4
    for workers, store in CONFIGURATIONS:
        assert facts(native(journal, scope, workers=workers, store=store)) == facts(expected)
    orbits = native(journal, scope, symmetry=True)
    assert orbits.symmetric_states == expected.distinct_states


def test_misses_grow_with_dict_keys_not_dict_values(monkeypatch: pytest.MonkeyPatch) -> None:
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


post = Model[TalkScope]("post", "Two message classes in one set, each read without the other.", TalkScope)
post.identities(speakers)


@post.initial
def no_letters(scope: TalkScope) -> Post:
    return Post()


@post.transition(over=sentences)
def ask(s: Post, speaker: Id, word: int) -> None:
    s.letters.add(Ask(speaker, word))


@post.transition(over=speakers)
def answer(s: Post, speaker: Id) -> None:
    """Anyone may answer once two speakers have asked for the first word."""
    require(len(s.letters.of(Ask, word=0)) > 1)
    s.letters.add(Answer(speaker, 0))


@post.invariant()
def answers_are_about_the_first_word(s: Post) -> bool:
    return len(s.letters.of(Answer)) == len(s.letters.of(Answer, word=0))


def test_members_of_a_class_are_read_without_the_others() -> None:
    scope = post.scope(ids=3, words=3)
    expected = interpreted(post, scope)
    assert expected.distinct_states == 2**9 + 4 * 2**6 * 7
    for workers, store in CONFIGURATIONS:
        assert facts(native(post, scope, workers=workers, store=store)) == facts(expected)
    assert native(post, scope, symmetry=True).symmetric_states == expected.distinct_states
    many = native(post, post.scope(ids=3, words=5))
    assert many.distinct_states == 64 * expected.distinct_states
    assert many.evaluations < many.distinct_states / 20
