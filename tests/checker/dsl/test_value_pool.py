"""The pool merges exactly the values that are the same, and rejects an invalid value whatever it has seen before."""

from dataclasses import dataclass
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checker.dsl.test_values import INVALID_VALUES, SETTINGS, Remark, rebuild, tag_with_types
from tests.strategies import Ballot, kind_of, mimics, values
from zabcheck.checker.dsl.process import Task
from zabcheck.checker.dsl.value_pool import InvalidValueError, ValuePool
from zabcheck.checker.dsl.values import explain_invalid_value

WRAPPERS = (lambda v: v, lambda v: (v,), lambda v: (0, (v, "new")), lambda v: Ballot(1, (v,)))


class Pair(NamedTuple):
    a: object
    b: object


class OpenTuple(tuple):  # noqa: SLOT001 - its instances take attributes
    pass


class OpenInt(int):
    pass


def with_attribute(value):
    value.hidden = 1
    return value


def assert_merges_only_the_same_values(originals):
    pool, first_seen = ValuePool({}), {}
    for wrap in WRAPPERS:
        for value in map(wrap, originals):
            interned = pool.intern(value)
            assert tag_with_types(interned) == tag_with_types(value)
            assert first_seen.setdefault(tag_with_types(value), interned) is interned


@pytest.mark.slow
@SETTINGS
@given(st.lists(values() | mimics(), max_size=6))
def test_merges_drawn_values_iff_they_are_the_same(originals):
    assert_merges_only_the_same_values([*originals, *map(rebuild, originals)])


def test_keeps_equal_values_of_different_types_apart():
    scalars = [0, 1, 2, True, False, OpenInt(1), "1", b"1", None, ()]
    pairs = [
        make((a, b)) for a in scalars for b in scalars for make in (tuple, frozenset, Pair._make, OpenTuple)
    ]
    assert_merges_only_the_same_values([*scalars, *pairs, Remark("so", "p"), Remark("so", "q")])


@pytest.mark.parametrize("case", INVALID_VALUES)
def test_rejects_an_invalid_value_each_time_with_the_whole_reason(case):
    pool = ValuePool({})
    for wrap in WRAPPERS * 2:
        with pytest.raises(InvalidValueError) as raised:
            pool.intern(value := wrap(INVALID_VALUES[case]))
        assert str(raised.value) == explain_invalid_value(value)


@pytest.mark.parametrize("wrap", WRAPPERS)
@pytest.mark.parametrize(
    ("valid", "invalid"),
    [
        (1, 1.0),
        (b"a", bytearray(b"a")),
        (frozenset({1}), {1}),
        (Task(1, 2), Task(1, 2, ([],))),
        (OpenInt(1), with_attribute(OpenInt(1))),
        (OpenTuple((1,)), with_attribute(OpenTuple((1,)))),
    ],
)
def test_rejects_an_invalid_value_that_equals_a_stored_one(valid, invalid, wrap):
    pool = ValuePool({})
    pool.intern(wrap(valid))
    with pytest.raises(InvalidValueError):
        pool.intern(wrap(invalid))


def test_rejects_a_component_whose_class_has_a_namesake():
    pool = ValuePool({})
    pool.intern((kind_of(__name__),))
    with pytest.raises(InvalidValueError, match="a name that two classes"):
        pool.intern((kind_of(__name__),))


def test_calls_the_hash_function_of_a_new_record():
    @dataclass(frozen=True)
    class Broken:
        def __hash__(self):
            raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        ValuePool({}).intern((Broken(),))


def test_does_not_mistake_a_value_for_a_freed_one_at_the_same_address():
    pool = ValuePool({})
    for number in [*range(1000, 1100)] * 3:
        assert pool.intern((((number, True),), number % 3)) == (((number, True),), number % 3)
        assert pool.intern(((number, True), "other")) == ((number, True), "other")
