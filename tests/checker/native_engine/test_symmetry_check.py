"""The symmetry check covers every permutation, in every state that a memoized outcome applies to."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import permutations
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import native, needs_core
from tests.checker.orbit_oracle import compute_orbits, list_levels
from zabcheck.checker import Cell, Id, Limits, Model, Options, SetOf, UsageError, check, option, require
from zabcheck.checker.diagnostics import NoteKind
from zabcheck.checker.native_engine.persistence import resume

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = needs_core


@dataclass(frozen=True)
class Scope:
    ids: int = option(5, "the number of customers")
    places: int = option(3, "the length of the queue")


@dataclass
class Shop:
    scope: Scope
    queue: Cell[tuple[Id, ...]]
    waiting: dict[Id, bool]
    served: SetOf[Id]


def customers(scope: Scope) -> tuple[Id, ...]:
    return tuple(Id(f"c{number}") for number in range(scope.ids))


def append(queue: tuple[Id, ...], customer: Id) -> tuple[Id, ...]:
    return (*queue, customer)


def make_shop(append: Any = append) -> Model[Scope]:
    """Return a model in which customers join a queue; all queues of one length form one orbit."""
    model = Model("shop", "Customers join a queue.", Scope)
    model.identities(customers)
    model.initial(lambda scope: Shop(scope, Cell(()), dict.fromkeys(customers(scope), False), SetOf()))

    @model.transition(over=customers)
    def join(s: Shop, customer: Id) -> None:
        require(not s.waiting[customer] and s.queue.view(len) < s.scope.places)
        s.waiting[customer] = True
        s.queue.apply(append, customer)

    return model


def make_serving_shop() -> Model[Scope]:
    """Add symmetric functions whose reads, and whose order of writes, differ between the images of a state."""
    model = make_shop()

    @model.transition()
    def serve(s: Shop) -> None:
        require(any(s.waiting.values()))
        for customer in customers(s.scope):
            if s.waiting[customer]:
                s.served.add(customer)

    model.invariant(name="has_room")(lambda s: not all(s.waiting.values()))
    model.final(lambda s: any(customer in s.served for customer in customers(s.scope)))
    return model


@pytest.mark.slow
@pytest.mark.parametrize(
    "ids", [pytest.param(5, marks=pytest.mark.long), 4, pytest.param(6, marks=pytest.mark.long)]
)
def test_stores_the_orbits_that_brute_force_finds(ids: int) -> None:
    model, scope = make_serving_shop(), Scope(ids, 3 if ids < 6 else 2)
    levels, reduced = list_levels(model, scope), native(model, scope, symmetry=True)
    assert reduced.states_by_depth == tuple(len(compute_orbits(level, customers(scope))) for level in levels)
    assert (reduced.verdict, reduced.symmetric_states) == ("holds", sum(map(len, levels)))


@pytest.mark.slow
@pytest.mark.parametrize("stride", [7, pytest.param(1, marks=pytest.mark.long)])
def test_rejects_an_invariant_that_fails_for_any_single_queue(stride: int) -> None:
    """The reduced search stores one of the 60 queues, so only the whole group reaches all of them."""
    for forbidden in list(permutations(customers(Scope()), 3))[::stride]:
        model = make_shop()
        model.invariant(name="P")(lambda s, forbidden=forbidden: s.queue.value != forbidden)
        with pytest.raises(UsageError, match="property 'P' is not symmetric"):
            native(model, Scope(), symmetry=True)


@pytest.mark.slow
def test_rejects_an_asymmetry_in_a_read_that_only_an_image_makes() -> None:
    """The stored states all start with c0, so their evaluations stop at the first read."""
    model = make_shop()
    model.invariant(name="P")(lambda s: s.waiting[Id("c0")] or s.queue.view(len) < 3)
    with pytest.raises(UsageError, match="property 'P' is not symmetric"):
        native(model, Scope(), symmetry=True)


def append_unfairly(queue: tuple[Id, ...], customer: Id) -> tuple[Id, ...]:
    return (customer, *queue) if queue == (Id("c4"), Id("c2")) else (*queue, customer)


def is_unlucky(queue: tuple[Id, ...]) -> bool:
    return queue == (Id("c4"), Id("c2"), Id("c3"))


@pytest.mark.slow
def test_rejects_an_operation_that_is_asymmetric_for_one_value() -> None:
    with pytest.raises(UsageError, match="'join' is not symmetric"):
        native(make_shop(append_unfairly), Scope(), symmetry=True)


@pytest.mark.slow
def test_rejects_a_view_that_is_asymmetric_for_one_value() -> None:
    model = make_shop()
    model.invariant(name="P")(lambda s: not s.queue.view(is_unlucky))
    with pytest.raises(UsageError, match="'is_unlucky' is not symmetric"):
        native(model, Scope(), symmetry=True)


def test_rejects_a_write_that_is_asymmetric_only_in_later_states() -> None:
    """At first the write changes nothing, and the step does not read the field that it writes."""
    model = make_shop()
    model.transition(name="dismiss")(lambda s: s.waiting.__setitem__(Id("c4"), False))
    with pytest.raises(UsageError, match="'dismiss' is not symmetric"):
        native(model, Scope(), symmetry=True)


@pytest.mark.slow
def test_a_resumed_search_checks_the_states_that_it_adds(tmp_path: Path) -> None:
    model, path = make_shop(), tmp_path / "search"
    model.invariant(name="P")(lambda s: s.waiting[Id("c0")] or s.queue.view(len) < 3)
    native(model, Scope(), symmetry=True, checkpoint=path, limits=Limits(depth=2))
    native(model, Scope(), symmetry=True, checkpoint=path, resume=path, limits=Limits(depth=3))
    with pytest.raises(UsageError, match="property 'P' is not symmetric"):
        native(model, Scope(), symmetry=True, resume=path)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("ids", "is_earlier", "is_stale"), [(5, True, True), (4, True, False), (5, False, False)]
)
def test_a_checkpoint_whose_symmetry_was_not_fully_tested_starts_over(
    tmp_path, monkeypatch, ids, is_earlier, is_stale
):
    model, scope, path, write = make_shop(), Scope(ids=ids), tmp_path / "search", resume.write_checkpoint
    model.invariant(name="P")(lambda s: s.queue.view(len) <= 3)
    model.final(lambda s: s.queue.view(len) == s.scope.places)

    def write_as_earlier_release(file, header, core, progress):
        del progress["assumes_symmetry"]
        write(file, header, core, progress)

    with monkeypatch.context() as patch:
        if is_earlier:
            patch.setattr(resume, "write_checkpoint", write_as_earlier_release)
        native(model, scope, symmetry=True, checkpoint=path, limits=Limits(depth=2))
    result = check(model, scope, Options(symmetry=True, resume=path))
    expected = NoteKind.CHECKPOINT_STALE if is_stale else NoteKind.CHECKPOINT_RESUMED
    assert (result.verdict, result.search_notes[0].kind, result.assumptions) == ("holds", expected, ())


@dataclass
class Lockers:
    contents: dict[Id, Cell[int | None]]
    is_open: bool = True


def is_used(content: int | None) -> bool:
    return content is not None


def is_large(content: int) -> bool:
    return content > 1


def test_a_view_is_applied_only_after_the_reads_that_guard_it() -> None:
    """The invariant stops at the first large content, so the engine repeats its images' views in other states."""
    model = Model("lockers", "Lockers are filled and emptied.", Scope)
    model.identities(customers)
    model.initial(lambda scope: Lockers({customer: Cell(2) for customer in customers(scope)}))

    @model.transition(over=lambda scope: [(c, content) for c in customers(scope) for content in (None, 1, 2)])
    def put(s: Lockers, customer: Id, content: int | None) -> None:
        s.contents[customer].value = content

    @model.invariant(over=customers)
    def registers_the_guarded_view_first(s: Lockers, customer: Id) -> bool:
        return not s.contents[customer].view(bool) or s.contents[customer].view(is_large) or s.is_open

    @model.invariant()
    def any_large(s: Lockers) -> bool:
        return any(cell.view(is_used) and cell.view(is_large) for cell in s.contents.values()) or s.is_open

    result = native(model, Scope(3), symmetry=True)
    assert (result.verdict, result.distinct_states, result.symmetric_states) == ("holds", 10, 27)
