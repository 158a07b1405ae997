"""Symmetry reduction gives the same verdicts with fewer states, and its orbits add up to the full state count."""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import comb
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import assume

from tests.checker import protocols
from tests.checker.agreement import (
    TWO_PHASE_COMMIT,
    TWO_PHASE_COUNTS,
    bounded,
    first_goal,
    interpreted,
    mask_line_numbers,
    native,
    needs_core,
    verdicts,
)
from tests.checker.orbit_oracle import compute_orbits, list_levels
from tests.checker.sampling import run_examples
from tests.strategies import IDS, Program, Scope, build, programs
from zabcheck.checker import CheckerError, Id, Model, Options, UsageError, check, option, require

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = needs_core


@pytest.mark.slow
@pytest.mark.parametrize("rms", [1, 2, 3, pytest.param(4, marks=pytest.mark.long)])
def test_one_state_of_each_orbit_is_stored(rms: int) -> None:
    scope = TWO_PHASE_COMMIT.scope(rms=rms)
    ids = tuple(Id(f"rm{i + 1}") for i in range(rms))
    full = list_levels(TWO_PHASE_COMMIT, scope)
    reduced = native(TWO_PHASE_COMMIT, scope, symmetry=True)
    assert reduced.states_by_depth == tuple(len(compute_orbits(level, ids)) for level in full)
    assert reduced.symmetric_states == sum(map(len, full))


@pytest.mark.slow
@pytest.mark.parametrize("rms", [5, pytest.param(6, marks=pytest.mark.long)])
def test_orbits_add_up_to_the_full_count(rms: int) -> None:
    reduced = native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(rms=rms), symmetry=True)
    assert reduced.verdict == "holds"
    assert reduced.symmetric_states == TWO_PHASE_COUNTS[rms]
    assert reduced.distinct_states < TWO_PHASE_COUNTS[rms] / 20


@pytest.mark.slow
@pytest.mark.parametrize("variant", [None, "hasty"])
@pytest.mark.parametrize("rms", [2, 3, 4])
def test_verdicts_and_depths_are_those_of_the_full_search(rms: int, variant: str | None) -> None:
    scope = TWO_PHASE_COMMIT.scope(rms=rms)
    full = native(TWO_PHASE_COMMIT, scope, variant=variant, witness="all_committed")
    reduced = native(TWO_PHASE_COMMIT, scope, variant=variant, witness="all_committed", symmetry=True)
    assert reduced.verdict == full.verdict
    assert reduced.properties == full.properties
    assert (reduced.deadlocks > 0) == (full.deadlocks > 0)
    for reduced_trace, full_trace in (
        (reduced.counterexample, full.counterexample),
        (reduced.witness, full.witness),
    ):
        assert (reduced_trace is None) == (full_trace is None)
        assert not reduced_trace or not full_trace or len(reduced_trace.steps) == len(full_trace.steps)


@dataclass
class Clock:
    hours: int = 0
    minutes: int = 0


@dataclass
class Clocks:
    clocks: dict[Id, Clock]


@dataclass(frozen=True)
class Size:
    clocks: int = option(3, "how many", minimum=1)
    dial: int = option(10, "hours, and minutes of an hour", minimum=1)


clocks = Model("clocks", "clocks that cannot be told apart", Size)


@clocks.identities
def names(scope: Size) -> tuple[Id, ...]:
    return tuple(Id(f"c{i}") for i in range(scope.clocks))


@clocks.initial
def midnight(scope: Size) -> Clocks:
    return Clocks({name: Clock() for name in names(scope)})


@clocks.transition(over=lambda scope: [(name, scope.dial) for name in names(scope)])
def tick(s: Clocks, name: Id, dial: int) -> None:
    clock = s.clocks[name]
    require(clock.minutes + 1 < dial)
    clock.minutes += 1


@clocks.transition(over=lambda scope: [(name, scope.dial) for name in names(scope)])
def strike(s: Clocks, name: Id, dial: int) -> None:
    clock = s.clocks[name]
    require(clock.hours + 1 < dial)
    clock.hours += 1


@pytest.mark.slow
@pytest.mark.parametrize("workers", [1, 2])
def test_orbits_are_multisets_of_member_states(workers: int) -> None:
    """Levels are wide enough to be shared between workers; the count is plain combinatorics."""
    reduced = native(clocks, Size(3, 10), symmetry=True, workers=workers)
    assert reduced.distinct_states == comb(100 + 3 - 1, 3)
    assert reduced.symmetric_states == 100**3
    assert max(reduced.states_by_depth) > 16 * 256
    assert reduced.terminal_states == 1


def test_collision_bound_accounts_for_storing_the_minimum_hash() -> None:
    full = native(clocks, Size(3, 4))
    reduced = native(clocks, Size(3, 4), symmetry=True)
    pairs = reduced.distinct_states * (reduced.distinct_states - 1) / 2
    assert full.collision_bound == full.distinct_states * (full.distinct_states - 1) / 2 / 2**128
    least_of_six = 6 * 6 / (2 * 6 - 1)
    assert reduced.collision_bound >= pairs * least_of_six / 2**128


def test_ids_are_permuted_only_within_their_set() -> None:
    """Two walls of clocks start at different hours; the orbits are the product of each wall's multisets."""
    model: Model[Size] = Model("walls", "clocks of two kinds", Size)
    rooms = [tuple(Id(f"{wall}{i}") for i in range(2)) for wall in ("north", "south")]
    for wall in rooms:
        model.identities(lambda scope, wall=wall: wall)
    model.initial(
        lambda scope: Clocks({name: Clock(int(wall is rooms[0])) for wall in rooms for name in wall})
    )

    @model.transition(over=lambda scope: [name for wall in rooms for name in wall])
    def strike(s: Clocks, name: Id) -> None:
        require(s.clocks[name].hours < 3)
        s.clocks[name].hours += 1

    reduced = native(model, Size(), symmetry=True)
    assert reduced.symmetric_states == 3**2 * 4**2
    assert reduced.distinct_states == comb(3 + 1, 2) * comb(4 + 1, 2)


def test_a_single_id_changes_nothing() -> None:
    scope = TWO_PHASE_COMMIT.scope(rms=1)
    full, reduced = native(TWO_PHASE_COMMIT, scope), native(TWO_PHASE_COMMIT, scope, symmetry=True)
    assert reduced.symmetric_states == reduced.distinct_states == full.distinct_states


def test_symmetric_states_is_none_without_symmetry() -> None:
    assert native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope()).symmetric_states is None


def test_rejects_symmetry_for_a_model_without_identities(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        native(protocols.philosophers, protocols.Scope(), symmetry=True)
    golden(raised.value)


def test_rejects_symmetry_with_the_exact_store(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), symmetry=True, store="exact")
    golden(raised.value)


def test_rejects_too_many_ids(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(rms=7), symmetry=True)
    golden(raised.value)


def test_rejects_symmetry_with_the_interpreted_engine(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        check(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), Options(symmetry=True), engine="interpreted")
    golden(raised.value)


@pytest.mark.slow
@pytest.mark.parametrize("culprit", ["transition", "invariant"])
def test_rejects_an_asymmetric_domain(culprit: str) -> None:
    model = Model("lopsided", "clocks of which one is special", Size)
    model.identities(names)
    some = {
        name: (lambda scope: names(scope)[:1]) if name == culprit else names
        for name in ("transition", "invariant")
    }
    model.initial(midnight)

    @model.transition(over=some["transition"])
    def strike(s: Clocks, name: Id) -> None:
        require(s.clocks[name].hours < 2)
        s.clocks[name].hours += 1

    @model.invariant(over=some["invariant"])
    def early(s: Clocks, name: Id) -> bool:
        return s.clocks[name].hours < 3

    model.final(lambda _: True)
    assert native(model, Size()).verdict == "holds"
    with pytest.raises(CheckerError, match="symmetr"):
        native(model, Size(), symmetry=True)


@dataclass
class Led:
    leader: Id
    hours: dict[Id, int]


def make_led_model(limit: int = 2) -> Model[Size]:
    """Return a model in which the last clock leads from the start, and the others catch up with it."""
    model = Model("led", "clocks that follow a leader", Size)
    model.identities(names)
    model.initial(lambda scope: Led(names(scope)[-1], dict.fromkeys(names(scope), 0)))

    @model.transition(over=names)
    def strike(s: Led, name: Id) -> None:
        require(s.hours[name] < (limit if name == s.leader else s.hours[s.leader]))
        s.hours[name] += 1

    model.invariant(name="early")(lambda s: sum(s.hours.values()) <= 6)
    model.invariant(name="led")(lambda s: s.leader is not None)
    model.final(lambda s: s.hours[s.leader] == limit)
    return model


def test_accepts_an_asymmetric_initial_state() -> None:
    model = make_led_model()
    model.recoverable(name="level")(lambda s: len(set(s.hours.values())) == 1)
    full, reduced = interpreted(model, Size()), native(model, Size(), symmetry=True)
    assert (reduced.verdict, reduced.properties) == ("holds", full.properties)
    assert (full.distinct_states, reduced.distinct_states, reduced.symmetric_states) == (14, 10, 3 * 14)
    assert any("initial states are not symmetric" in remark for remark in reduced.remarks)


def test_a_field_that_only_permutations_change_is_constant() -> None:
    model = make_led_model()
    model.recoverable(name="has_leader")(lambda s: s.leader is not None)
    assert native(model, Size(), symmetry=True).vacuous == ("has_leader",)


def test_counterexample_starts_in_the_asymmetric_initial_state() -> None:
    model = make_led_model(limit=3)
    full, reduced = interpreted(model, Size()), native(model, Size(), symmetry=True, workers=2)
    assert len(reduced.counterexample.steps) == len(full.counterexample.steps)
    assert reduced.counterexample.initial == full.counterexample.initial


def test_eventually_stays_undecided_with_an_asymmetric_initial_state() -> None:
    model = make_led_model()
    model.eventually(name="late")(lambda s: s.hours[s.leader] == 2)
    assert verdicts(native(model, Size(), symmetry=True))["late"] == "incomplete"


@pytest.mark.parametrize(
    "predicate",
    [lambda s: s.leader == Id("c2"), lambda s: {Id("c2"): True}[s.leader]],
    ids=["false", "error"],
)
def test_rejects_an_invariant_that_relies_on_the_initial_leader(predicate) -> None:
    """The invariant is true in every reachable state, so only their images show the asymmetry."""
    model = make_led_model()
    model.invariant(name="fixed")(predicate)
    assert native(model, Size()).verdict == "holds"
    with pytest.raises(UsageError, match="'fixed' is not symmetric"):
        native(model, Size(), symmetry=True)


def test_rejects_fields_that_only_some_ids_have() -> None:
    model = Model("followers", "the leader has no clock", Size)
    model.identities(names)
    model.initial(lambda scope: Led(names(scope)[0], dict.fromkeys(names(scope)[1:], 0)))
    model.transition(name="wait")(lambda _: None)
    with pytest.raises(UsageError, match=r"'hours\[c1\]' has no counterpart when c0 and c1 are swapped"):
        native(model, Size(), symmetry=True)


MAX_HOURS = 5


def hours(s: Clocks) -> int:
    return sum(clock.hours for clock in s.clocks.values())


# Predicates that single out one id although their arguments do not mention it.
ASYMMETRIC_PREDICATES: dict[str, Callable[[Clocks, Id], bool]] = {
    "by name": lambda s, special: s.clocks[special].hours == 2,
    "the first": lambda s, special: next((n for n in s.clocks if s.clocks[n].hours == 1), None) == special,
    "late": lambda s, special: s.clocks[special].hours == 1 and hours(s) == MAX_HOURS,
}


def make_asymmetric_predicate(predicate: str, special: Id) -> Callable[[Clocks], bool]:
    return lambda s: ASYMMETRIC_PREDICATES[predicate](s, special)


def declare_transition(m: Model[Size], test: Callable[[Clocks], bool]) -> None:
    @m.transition()
    def stop(s: Clocks) -> None:
        require(test(s))
        for clock in s.clocks.values():
            clock.hours = 3


def declare_assertion(m: Model[Size], test: Callable[[Clocks], bool]) -> None:
    fine = m.assertion("Fine", "is fine")

    @m.transition()
    def look(s: Clocks) -> None:
        fine.check(not test(s))


DECLARATIONS: dict[str, Callable[[Model[Size], Callable[[Clocks], bool]], Any]] = {
    "invariant": lambda m, test: m.invariant(name="P")(lambda s: not test(s)),
    "goal": lambda m, test: m.goal(name="P")(test),
    "final": lambda m, test: m.final(lambda s: not test(s)),
    "step property": lambda m, test: m.step_property(name="P")(lambda a, b: test(a) or not test(b)),
    "recovery": lambda m, test: m.recoverable(name="P")(test),
    "when": lambda m, test: m.recoverable(name="P", when=test)(lambda s: False),
    "pairs": lambda m, test: m.invariant(name="P", over=lambda scope: [names(scope)[:2], names(scope)[1:]])(
        lambda s, one, _: not test(s)
    ),
    "transition": declare_transition,
    "assertion": declare_assertion,
}


@pytest.mark.slow
@pytest.mark.parametrize("predicate", ASYMMETRIC_PREDICATES)
@pytest.mark.parametrize("declaration", DECLARATIONS)
def test_rejects_an_asymmetric_function(declaration: str, predicate: str, golden) -> None:
    """A violation might occur only with that id, in a state that the reduced search skips."""
    messages = set()
    for special in names(Size()):
        model = Model("favours", "clocks of which one is special", Size)
        model.identities(names)
        model.initial(lambda scope: Clocks({name: Clock() for name in names(scope)}))

        @model.transition(over=names)
        def strike(s: Clocks, name: Id) -> None:
            require(s.clocks[name].hours < 2 and hours(s) < MAX_HOURS)
            s.clocks[name].hours += 1

        DECLARATIONS[declaration](model, make_asymmetric_predicate(predicate, special))
        with pytest.raises(UsageError) as raised:
            native(model, Size(), symmetry=True)
        messages.add(mask_line_numbers(raised.value))
    golden("\n".join(sorted(messages)))


def compare(program: Program, states: int) -> bool:
    """Assert that the reduced search stores one state of each orbit; return whether that saved any state."""
    assume(program.nodes > 1)
    model, scope = build(program), Scope(program.nodes)
    limits = bounded(model, scope, states)
    goal = first_goal(model)
    full = interpreted(model, scope, limits=limits, witness=goal)
    reduced = native(model, scope, limits=limits, witness=goal, symmetry=True)
    seen, new_orbits = set(), []
    for level in list_levels(model, scope, limits):
        new_orbits.append(compute_orbits(level, IDS[: program.nodes]) - seen)
        seen |= new_orbits[-1]
    assert reduced.symmetric_states == (sum(map(len, seen)) if program.has_leader else full.distinct_states)
    assert reduced.states_by_depth == tuple(filter(None, map(len, new_orbits)))
    assert (reduced.verdict, reduced.reason) == (full.verdict, full.reason)
    assert verdicts(reduced) == verdicts(full)
    assert reduced.properties == full.properties
    return reduced.distinct_states < full.distinct_states


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize(("examples", "states"), [(15, 50), (70, 700)], ids=["small", "large"])
def test_reduced_search_matches_the_full_search_on_random_models(examples: int, states: int) -> None:
    assert any(run_examples(lambda program: compare(program, states), programs(), examples))


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize(("examples", "states"), [(15, 100), (40, 300)], ids=["small", "large"])
def test_reduced_search_matches_the_full_search_from_an_asymmetric_state(examples: int, states: int) -> None:
    with_leader = programs().map(lambda program: replace(program, has_leader=True))
    assert any(run_examples(lambda program: compare(program, states), with_leader, examples))
