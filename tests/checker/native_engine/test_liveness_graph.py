"""The native liveness graph at sizes that use several workers, long edge lists and several closure passes."""

import errno
import os
from dataclasses import dataclass

import pytest

from tests.checker.agreement import agree, facts, native, needs_core
from zabcheck.checker import Limits, Model, _core, choose, option, require, require_bound
from zabcheck.checker.diagnostics import NoteKind
from zabcheck.checker.native_engine import bfs, block_selection, liveness_graph, state_storage

pytestmark = [pytest.mark.slow, needs_core]


@dataclass(frozen=True)
class Scope:
    size: int = option(7, "the number of dials")


@dataclass
class Dial:
    position: int = 0


@dataclass
class State:
    dials: dict[int, Dial]


def each_dial(scope):
    return range(scope.size)


def make_dials(*, finish_fairness=True, is_bounded=False):
    """Return a model of independent dials: each turns from 0 to 3, may slip back to 2, and stops at 4."""
    model = Model("dials", "independent dials", Scope)

    @model.initial
    def initial(scope):
        return State({dial: Dial() for dial in each_dial(scope)})

    @model.transition(over=each_dial)
    def turn(s, dial):
        require(s.dials[dial].position < 3)
        s.dials[dial].position += 1

    @model.transition(over=each_dial, fair=False)
    def slip(s, dial):
        require(s.dials[dial].position == 3)
        s.dials[dial].position = 2

    @model.transition(over=each_dial, fair=finish_fairness)
    def finish(s, dial):
        require(s.dials[dial].position == 3)
        s.dials[dial].position = 4

    @model.transition()
    def overflow(s):
        require(s.dials[0].position == 4)
        require_bound(not is_bounded)

    @model.recoverable(over=each_dial)
    def can_finish(s, dial):
        return s.dials[dial].position == 4

    @model.recoverable(over=each_dial)
    def can_slip(s, dial):
        return s.dials[dial].position == 2

    @model.eventually()
    def finishes(s):
        return s.dials[1].position == 4

    return model


def list_violations(result):
    return {name: outcome.depth for name, outcome in result.properties.items() if outcome.verdict != "holds"}


@pytest.mark.parametrize("workers", [1, 3])
@pytest.mark.parametrize(
    ("options", "violations"),
    [
        # A dial is stuck at 4 after four steps. Slipping forever disables `finish`, which is only weakly fair.
        ({}, {"can_slip": 5, "finishes": 1}),
        ({"finish_fairness": "strongly"}, {"can_slip": 5}),
        # Dial 0 can always reach its bound, so can_slip is undecided and has no depth.
        ({"finish_fairness": "strongly", "is_bounded": True}, {"can_slip": None}),
    ],
)
def test_wide_levels_give_the_derived_verdicts(options, violations, workers):
    result = native(make_dials(**options), Scope(), workers=workers)
    assert result.distinct_states == 5**7
    assert list_violations(result) == violations


def test_levels_wider_than_the_ranges_of_all_workers_are_numbered_densely(graph_attempts):
    """The widest level has 38,165 states, and a range has 16,384 numbers."""
    result = native(make_dials(), Scope(8), workers=2, properties=("finishes",))
    assert (result.distinct_states, list_violations(result)) == (5**8, {"finishes": 1})
    assert True not in graph_attempts


@pytest.mark.parametrize("difference", [-1, 1])
def test_level_of_another_size_than_in_the_search_is_detected(monkeypatch, difference):
    create_graph = _core.Graph

    def resize_widest_level(core, roles, sizes, *arguments):
        resized = [size + difference * (size == max(sizes)) for size in sizes]
        return create_graph(core, roles, resized, *arguments)

    monkeypatch.setattr(_core, "Graph", resize_widest_level)
    with pytest.raises(ValueError, match="have different states"):
        native(make_dials(), Scope(), workers=3, properties=("finishes",))


def test_rows_that_regrouping_dropped_are_added_again(monkeypatch):
    monkeypatch.setattr(block_selection, "SELECT_AFTER_STATES", 2000)
    monkeypatch.setattr(
        block_selection, "select_blocks", lambda columns, _: (0,) * 6 + (1, 2)[: len(columns) - 6]
    )
    result = native(make_dials(), Scope(), workers=3)
    assert list_violations(result) == {"can_slip": 5, "finishes": 1}


def test_engines_agree_on_states_with_hundreds_of_edges():
    model = make_dials()

    @model.transition(fair=False)
    def scatter(s):
        require(all(dial.position == 1 for dial in s.dials.values()))
        for dial in s.dials.values():
            dial.position = choose(range(5))

    assert list_violations(agree(model, Scope(4))) == {"can_slip": 5, "finishes": 1}


def test_engines_agree_on_instances_whose_numbers_take_two_bytes():
    model = make_dials(finish_fairness=False)

    @model.transition(over=lambda _: range(300), fair="strongly")
    def push(s, force):
        require(force == 299 and s.dials[1].position == 3)
        s.dials[1].position = 4

    assert list_violations(agree(model, Scope(3))) == {"can_slip": 5}


@pytest.fixture
def graph_attempts(monkeypatch):
    """Record `compare_states` for each graph that is started."""
    attempts, create_graph = [], _core.Graph

    def record_attempt(*arguments):
        attempts.append(arguments[-2])
        return create_graph(*arguments)

    monkeypatch.setattr(_core, "Graph", record_attempt)
    return attempts


@pytest.mark.parametrize("workers", [1, 3])
@pytest.mark.parametrize(("narrowed", "compares"), [(0, False), (18, True)], indirect=["narrowed"])
@pytest.mark.usefixtures("narrowed")
def test_hash_collision_is_detected_and_changes_no_verdict(graph_attempts, compares, workers):
    """With tags of 14 bits, about 20 pairs of the 78,125 states collide."""
    result = native(make_dials(), Scope(), workers=workers)
    assert list_violations(result) == {"can_slip": 5, "finishes": 1}
    assert (graph_attempts[0], graph_attempts[-1]) == (False, compares)


@pytest.mark.skipif(not hasattr(os, "posix_fallocate"), reason="states stay in memory on this platform")
@pytest.mark.parametrize("is_disk_full", [False, True])
def test_states_in_a_file_give_the_same_counterexamples(monkeypatch, is_disk_full):
    sizes, reserve = [], os.posix_fallocate

    def reserve_or_fail(descriptor, offset, size):
        sizes.append(size)
        if is_disk_full:
            raise OSError(errno.ENOSPC, "No space left on device")
        reserve(descriptor, offset, size)

    monkeypatch.setattr(state_storage, "MAX_RESIDENT_BYTES", 0)
    monkeypatch.setattr(os, "posix_fallocate", reserve_or_fail)
    assert list_violations(agree(make_dials(), Scope(4))) == {"can_slip": 5, "finishes": 1}
    assert min(sizes) > 5**4


def make_triggered(position):
    model = make_dials()

    @model.eventually(when=lambda s: s.dials[0].position == position)
    def restarts(s):
        return s.dials[0].position == 0

    return model


def test_property_that_is_never_triggered_needs_no_graph(monkeypatch):
    monkeypatch.setattr(bfs, "NativeGraph", lambda _: pytest.fail("the graph was built"))
    outcome = agree(make_triggered(5), Scope(3), properties=("restarts",)).properties["restarts"]
    assert (outcome.verdict, outcome.vacuous) == ("holds", True)


def test_stop_while_the_graph_is_built_leaves_a_checkpoint_of_the_whole_search(monkeypatch, tmp_path):
    model, path = make_dials(), tmp_path / "checkpoint"
    whole = native(model, Scope(4))
    with monkeypatch.context() as patch:
        patch.setattr(liveness_graph, "MAX_STATES", 0)
        stopped = native(model, Scope(4), checkpoint=path)
    assert stopped.verdict == "incomplete"
    assert [note.kind for note in stopped.search_notes] == [NoteKind.CHECKPOINT_WRITTEN]
    resumed = native(model, Scope(4), resume=path)
    assert resumed.search_notes[0].states == 5**4
    assert facts(resumed) == facts(whole)


def test_trigger_before_a_checkpoint_is_not_lost(tmp_path):
    model, path = make_triggered(1), tmp_path / "checkpoint"
    stopped = native(model, Scope(3), properties=("restarts",), limits=Limits(depth=10), checkpoint=path)
    assert stopped.verdict == "incomplete"
    assert list_violations(native(model, Scope(3), properties=("restarts",), resume=path)) == {"restarts": 2}
