"""A checkpoint supplies the bounds that the command leaves unset."""

from dataclasses import dataclass, replace

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck.checker import CheckpointError, Limits, Model, Options, check, option, require
from zabcheck.checker.native_engine.persistence import resume

pytestmark = [needs_core, pytest.mark.slow]


@dataclass
class State:
    end: int
    capacity: int
    count: int = 0


def make_counter(steps, version=1, former_capacity=None):
    @dataclass(frozen=True)
    class Scope:
        end: int = option(steps, "the last value")
        capacity: int = option(4, "the largest value that fits", formerly=former_capacity)

    model = Model("counter", "Counts up.", Scope, version=version)
    model.initial(lambda scope: State(scope.end, scope.capacity))
    model.invariant(name="Fits")(lambda state: state.count <= state.capacity)
    model.variant("roomy", "Doubles the capacity.")(lambda scope: replace(scope, capacity=2 * scope.capacity))

    @model.transition()
    def increment(state):
        require(state.count < state.end)
        state.count += 1

    return model


@pytest.fixture
def path(tmp_path):
    return tmp_path / "search"


@pytest.fixture
def without_original_bounds(monkeypatch):
    write = resume.write_checkpoint

    def write_as_release_0_7(file, header, core, progress):
        del header["bounds"]
        write(file, header, core, progress)

    monkeypatch.setattr(resume, "write_checkpoint", write_as_release_0_7)


def save(path, model, scope, variant=()):
    check(model, scope, Options(checkpoint=path, limits=Limits(depth=2)), variant=variant)


@pytest.mark.parametrize(("version", "note"), [(1, "resumed"), (2, "the checkpoint")])
def test_a_changed_default_does_not_change_the_search(path, version, note):
    save(path, make_counter(9), {}, "roomy")
    result = check(make_counter(3, version), {}, Options(resume=path), variant="roomy")
    assert (result.verdict, result.scope) == ("violated", {"end": 9, "capacity": 8})
    assert result.notes[0].startswith(note)


@pytest.mark.parametrize("version", [1, 2])
def test_a_bound_that_is_set_must_match(path, version):
    save(path, make_counter(9), {})
    with pytest.raises(CheckpointError, match="end was 9 and is now 3"):
        check(make_counter(9, version), {"end": 3}, Options(resume=path))


@pytest.mark.parametrize("version", [1, 2])
def test_a_variant_applies_once_to_a_checkpoint_without_the_original_bounds(
    path, without_original_bounds, version
):
    save(path, make_counter(3), {"end": 9}, "roomy")
    result = check(make_counter(3, version), {}, Options(resume=path), variant="roomy")
    assert (result.verdict, result.scope) == ("violated", {"end": 9, "capacity": 8})

    save(path, make_counter(3), {"end": 7, "capacity": 3}, "roomy")
    with pytest.raises(CheckpointError, match="capacity was 6 and is now 8"):
        check(make_counter(3, version), {}, Options(resume=path), variant="roomy")


def test_the_election_part_supplies_the_bounds_of_the_whole_composition(path):
    scope = {"servers": 2, "release": "3.9.3", "grain": "fine"}
    stopped = zabcheck.check(
        "failover", scope, Options(compose=True, checkpoint=path, limits=Limits(depth=2))
    )
    assert [part.verdict for part in stopped.composition] == ["incomplete", "not checked"]
    result = zabcheck.check("failover", {}, Options(compose=True, resume=path))
    assert (result.verdict, result.scope.items() >= scope.items()) == ("violated", True)


def test_a_former_value_applies_only_to_a_checkpoint_without_the_option(path, without_original_bounds):
    save(path, make_counter(9, former_capacity=1), {}, "roomy")
    result = check(make_counter(9, former_capacity=1), {}, Options(resume=path), variant="roomy")
    assert (result.notes[0].startswith("resumed"), result.scope) == (True, {"end": 9, "capacity": 8})
