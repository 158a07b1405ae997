"""The native engine agrees with the interpreted engine. This file also runs under the sanitizers."""

from __future__ import annotations

from dataclasses import dataclass
from math import comb
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker import protocols
from tests.checker.agreement import (
    CONFIGURATIONS,
    TWO_PHASE_COMMIT,
    TWO_PHASE_COUNTS,
    agree,
    bounded,
    facts,
    fired,
    first_goal,
    native,
    needs_core,
)
from tests.checker.sampling import run_examples
from tests.strategies import Program, Scope, build, programs
from zabcheck.checker import Limits, Model, choose, require

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.slow, needs_core]


@pytest.mark.long_cases("None-5")
@pytest.mark.parametrize("rms", [1, 3, 5])
@pytest.mark.parametrize("variant", [None, "hasty"])
def test_two_phase_commit_is_the_same_in_both_engines(rms: int, variant: str | None) -> None:
    result = agree(
        TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(rms=rms), variant=variant, witness="all_committed"
    )
    if variant is None and rms > 1:
        assert result.distinct_states == TWO_PHASE_COUNTS[rms]


@pytest.mark.parametrize(
    "rms", [6, pytest.param(7, marks=pytest.mark.long), pytest.param(8, marks=pytest.mark.long)]
)
def test_two_phase_commit_matches_published_state_counts(rms: int) -> None:
    results = [
        native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(rms=rms), workers=workers, store=store)
        for workers, store in CONFIGURATIONS
    ]
    assert [r.distinct_states for r in results] == [TWO_PHASE_COUNTS[rms]] * len(CONFIGURATIONS)
    assert all(facts(r) == facts(results[0]) for r in results)


EXPECTED_COUNTS: list[tuple[Model[Any], int, str | None, str, int, int, int]] = [
    # model, size, variant: verdict, distinct states, steps, levels
    (protocols.philosophers, 5, None, "holds", 81, 260, 6),
    (protocols.philosophers, 5, "crowded", "violated", 82, 265, 6),
    (protocols.alternating_bit, 3, None, "holds", 84, 233, 15),
    (protocols.alternating_bit, 3, "credulous", "violated", 15, 24, 5),
    (protocols.gossip, 3, None, "holds", 121, 462, 7),
    (protocols.lottery, 1, None, "violated", 2, 1, 2),  # the requested goal is unreachable
    (protocols.lottery, 3, None, "holds", 23, 34, 3),
    (protocols.lottery, 5, None, "violated", 294, 419, 3),
    (protocols.switches, 3, None, "holds", 7, 18, 3),
    (protocols.odometer, 3, None, "holds", 1_000, 2_700, 28),
    (protocols.odometer, 3, "endless", "holds", 1_000, 3_000, 28),
]


@pytest.mark.parametrize(
    ("model", "size", "variant", "verdict", "states", "steps", "levels"),
    EXPECTED_COUNTS,
    ids=[f"{model.name} {size} {variant or ''}".strip() for model, size, variant, *_ in EXPECTED_COUNTS],
)
def test_small_protocols_have_the_expected_verdicts_and_counts(
    model: Model[Any], size: int, variant: str | None, verdict: str, states: int, steps: int, levels: int
) -> None:
    result = agree(model, model.scope(size), variant=variant, witness=first_goal(model))
    assert (result.verdict, result.distinct_states, result.depth) == (verdict, states, levels)
    assert sum(fired(result).values()) == steps


def test_masks_span_several_words() -> None:
    n = 70
    result = agree(protocols.switches, protocols.Scope(n), configurations=((1, "fingerprint"), (2, "exact")))
    assert result.states_by_depth == (1, n, comb(n, 2))
    assert fired(result) == {"switch_on": n + n * (n - 1), "switch_off": n + n * (n - 1)}


@dataclass
class Point:
    x: int = 0
    y: int = 0
    moves: int = 0


def test_choices_of_one_batch_keep_their_own_branches() -> None:
    """Each state has two choices of its own width. One also has more branches than a batch may fire."""
    n = 70
    model: Model[Any] = Model("jumps", "two moves on a square", protocols.Scope)
    model.initial(lambda _: Point())

    @model.transition()
    def jump(s: Point) -> None:
        require(s.moves < 2 and s.x == 0 and s.y == 0)
        s.x, s.y, s.moves = choose(range(n)), choose(range(n)), s.moves + 1

    @model.transition(over=lambda _: ("x", "y"))
    def slide(s: Point, axis: str) -> None:
        require(s.moves == 1)
        distance = choose(range(getattr(s, axis) % 5))
        require(distance % 2 == 1)
        setattr(s, axis, getattr(s, axis) - distance)
        s.moves = 3

    result = agree(model, protocols.Scope(n), configurations=((1, "fingerprint"), (2, "exact")))
    assert result.states_by_depth[1] == n * n > 16 * 256  # a smaller level is expanded by one worker
    assert fired(result) == {"jump": 2 * n * n, "slide": 2 * n * sum(i % 5 // 2 for i in range(n))}


@pytest.mark.parametrize("variant", [None, "endless"])
@pytest.mark.parametrize(("workers", "store"), CONFIGURATIONS)
def test_levels_shared_between_workers_have_exact_sizes(
    variant: str | None, workers: int, store: str
) -> None:
    """The level of a five-digit number is its digit sum, so the level sizes can be computed independently."""
    wheels = 5
    result = native(
        protocols.odometer, protocols.Scope(wheels), workers=workers, store=store, variant=variant
    )
    levels = [1]
    for _ in range(wheels):
        levels = [sum(levels[max(0, i - 9) : i + 1]) for i in range(len(levels) + 9)]
    assert result.states_by_depth == tuple(levels)
    assert max(levels) > 16 * 256  # a smaller level is expanded by one worker
    assert fired(result) == {"turn": wheels * 10 ** (wheels - 1) * (10 if variant else 9)}
    assert result.terminal_states == (0 if variant else 1)
    assert result.properties["all_nines"].depth == 9 * wheels + 1


@pytest.mark.parametrize("symmetry", [pytest.param(False, marks=pytest.mark.long), True])
def test_resumes_with_every_store_and_worker_count(tmp_path: Path, symmetry: bool) -> None:  # noqa: FBT001
    scope = TWO_PHASE_COMMIT.scope(rms=5)
    for workers, store in CONFIGURATIONS[:: 2 if symmetry else 1]:
        options: dict[str, Any] = {"workers": workers, "store": store, "symmetry": symmetry}
        uninterrupted = native(TWO_PHASE_COMMIT, scope, **options)
        path = tmp_path / f"{workers} {store}"
        native(
            TWO_PHASE_COMMIT,
            scope,
            checkpoint=path,
            limits=Limits(states=uninterrupted.distinct_states // 2),
            **options,
        )
        assert facts(native(TWO_PHASE_COMMIT, scope, resume=path, **options)) == facts(uninterrupted)


@pytest.mark.long_cases("large")
@pytest.mark.parametrize(
    ("examples", "states", "configurations"),
    [(20, 150, ((1, "fingerprint"), (2, "exact"))), (60, 2_000, CONFIGURATIONS)],
    ids=["small", "large"],
)
def test_engines_agree_on_random_protocols(examples, states, configurations) -> None:
    def compare(program: Program) -> int:
        model, scope = build(program), Scope(program.nodes)
        options = {"limits": bounded(model, scope, states), "witness": first_goal(model)}
        return agree(model, scope, configurations=configurations, **options).distinct_states

    assert max(run_examples(compare, programs(), examples)) > states / 5
