"""The conditions on the instances and fields of a model under which a search may be reduced or resumed."""

from dataclasses import dataclass

import pytest

from zabcheck.checker import ContractError, Id, Model, SetOf, UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.read_tracking import ValueInterner
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.evaluation.symmetry import (
    InternedPermutation,
    build_symmetry_group,
    has_symmetric_initial_states,
)

IDS = A, B, C = Id("a"), Id("b"), Id("c")
ROTATION = {A: B, B: C, C: A}


@dataclass(frozen=True)
class Scope:
    values: object = ()


@dataclass
class State:
    x: dict


def build(*states, over=((),)):
    """Return a model whose initial states have the given values for the ids."""
    model = Model("ids", "one value for each id", Scope)
    model.identities(lambda _: IDS)
    model.initial(lambda _: [State(dict(zip(IDS, values, strict=False))) for values in states])
    model.transition(name="step", over=lambda _: over)(lambda s, *_: None)
    return model


def make_evaluator(model):
    return Evaluator(model, Scope(), build_selection(model, Scope()))


@pytest.mark.slow
@pytest.mark.parametrize("values", [(0, 0), (SetOf(), SetOf(), None)], ids=["no field", "not a set"])
def test_symmetry_needs_the_same_fields_for_the_last_id(values):
    model = build([State(value) for value in values])
    with pytest.raises(UsageError, match="the same fields for all ids"):
        build_symmetry_group(make_evaluator(model), symmetry=True)


@pytest.mark.parametrize(
    ("states", "is_symmetric"),
    [
        ([IDS], True),
        ([(0, 0, 1), (0, 1, 0), (1, 0, 0)], True),
        ([(0, 0, 1)], False),
        ([(A, A, A)], False),
    ],
)
def test_initial_states_are_symmetric_if_permuting_keys_and_values_maps_them_to_each_other(
    states, is_symmetric
):
    assert has_symmetric_initial_states(make_evaluator(build(*states))) == is_symmetric


def test_image_of_a_state_has_permuted_keys_and_values():
    states = [(A, 1, C), (2, 1, C), (A, A, 3)]
    evaluator = make_evaluator(build(*states))
    interner = ValueInterner(evaluator.schema)
    all_ids = list(map(interner.intern_state, evaluator.initial))
    permutation = InternedPermutation(interner, evaluator.selection, ROTATION)
    images = [interner.decode_state(permutation.permute_state(ids))[:3] for ids in all_ids]
    assert images == [(A, B, 1), (A, 2, 1), (3, B, B)]


@pytest.mark.parametrize(
    ("over", "images"),
    [
        ([(A, B), (B, A)], [1, 0]),
        ([(A, B), (A, C), (B, C)], [0, 2, 1]),
        ([A, A, B, B], [2, 3, 0, 1]),
        ([A, A, B], None),
        ([(A, A, B)], None),
        ([(A, 1), (True, B)], None),
    ],
)
def test_instances_and_their_images_are_paired_one_to_one(over, images):
    evaluator = make_evaluator(build(IDS, over=over))
    arguments = ValueInterner(evaluator.schema), evaluator.selection, {A: B, B: A}
    if images:
        assert InternedPermutation(*arguments).instance_map == images
    else:
        with pytest.raises(UsageError, match="the domain of 'step' is not symmetric"):
            InternedPermutation(*arguments)


@pytest.mark.parametrize(("stored", "resumed"), [((2, 1), (2, 1)), ((3, 1), (1, 2))])
def test_instances_take_the_order_of_a_checkpoint_only_if_it_has_the_same_ones(stored, resumed):
    labels = build_selection(build(IDS, over=stored), Scope()).list_labels()
    selection = build_selection(build(IDS, over=(1, 2)), Scope()).reorder(labels)
    assert [instance.arguments for instance in selection.transitions] == [(value,) for value in resumed]


def test_scope_may_not_hold_an_iterator():
    with pytest.raises(ContractError, match="the scope"):
        build_selection(build(IDS), Scope(iter(IDS)))


def test_named_property_that_the_search_cannot_decide_is_refused():
    model = build(IDS)
    model.eventually(name="p")(lambda _: True)
    with pytest.raises(UsageError, match=r"cannot be checked \(with symmetry\)"):
        build_selection(model, Scope(), ["p"], lambda _: "with symmetry")


def test_liveness_goal_may_lie_beyond_a_constraint_and_is_required_only_after_its_trigger():
    model = build((0, 0, 0), (1, 0, 0), (0, 1, 0), (0, 1, 1))
    model.constraint(lambda s: not s.x[A])
    model.eventually(name="p", when=lambda s: s.x[B], spare_bounds=lambda s: not s.x[C])(lambda _: False)
    evaluator = make_evaluator(model)
    (liveness,), predicates = evaluator.selection.liveness_instances, evaluator.selection.predicates
    goal, when, spare = (
        [evaluator.evaluate(state, *predicates[number]) for state in evaluator.initial]
        for number in (liveness.goal, liveness.when, liveness.spare)
    )
    trigger = [one and other for one, other in zip(when, spare, strict=True)]
    assert (goal, trigger) == ([False, True, False, False], [False, False, True, False])
