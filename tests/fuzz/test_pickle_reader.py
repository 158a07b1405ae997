"""The reader of stored values, on dangerous pickles and against the standard unpickler."""

from __future__ import annotations

import dataclasses
import enum
import io
import os
import pickle
import sys
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.fuzz.harness import bounded
from zabcheck.checker import Answer, Id
from zabcheck.checker.dsl.values import Exact, is_same_value
from zabcheck.checker.native_engine.persistence.files import UNPICKLING_ERRORS, ValueUnpickler
from zabcheck.checker.native_engine.persistence.pickle_reader import PickleReader


def name_class(cls):
    return pickle.dumps(cls, protocol=4)[11:-1].replace(pickle.MEMOIZE, b"")


def double(times):
    value = ()
    for _ in range(times):
        value = value, value
    return value


PICKLES = {
    "long bytes": pickle.BINBYTES8 + (2**40).to_bytes(8, "little"),
    "long frame": pickle.FRAME + (2**40).to_bytes(8, "little"),
    "distant memo": b"N" + pickle.LONG_BINPUT + b"\xff\xff\xff\x7f.",
    "deep tuple in a set": b"()" + pickle.TUPLE1 * 300_000 + pickle.FROZENSET + b".",
    "exponential tuple": pickle.dumps(double(80), protocol=5),
    "list that holds itself": b"]\x94h\0a.",
    "field that holds its instance": name_class(Answer) + b")\x81\x94}\x8c\x05valueh\0sb.",
    "assignment to a class": name_class(Answer) + b"N}\x8c\x05errorK\1s\x86b.",
    "assignment to an id": name_class(Id) + b"\x8c\1a\x85RN}\x8c\x04nameK\1s\x86b.",
    "call of a constructor": name_class(Answer) + b")R.",
    "foreign function": name_class(os.getcwd) + b")R.",
}


@pytest.mark.parametrize("data", PICKLES.values(), ids=PICKLES)
def test_dangerous_pickle_is_refused(data):
    with bounded(), pytest.raises(pickle.UnpicklingError):
        ValueUnpickler(io.BytesIO(data), None).load()
    assert Answer.error == ""


@pytest.mark.slow
def test_reader_agrees_with_pickle():
    shared = Answer(frozenset({Id("a"), (1, 2**70, -1, 70_000)}), "é\ud800")
    object.__setattr__(shared, "itself", shared)
    value = [
        shared,
        shared,
        {"a": {1, None}},
        b"x" * 100_000,
        0.5,
        True,
        tuple(range(-5, 9000)),
        *map(str, range(20_000)),
    ]
    file = io.BytesIO(pickle.dumps(value, protocol=5) + b"rest")
    loaded = ValueUnpickler(file, None).load()
    assert (loaded, file.read()) == (value, b"rest")
    assert loaded[0] is loaded[1] is loaded[0].itself


class Pair(NamedTuple):
    first: object
    second: object


class Members(frozenset):
    pass


class Data(bytes):
    pass


class Keyword(int):
    def __new__(cls, *, number):
        return super().__new__(cls, number)

    def __getnewargs_ex__(self):
        return (), {"number": int(self)}


@dataclasses.dataclass(frozen=True, slots=True)
class Slotted:
    value: object


@dataclasses.dataclass(frozen=True)
class Empty:
    pass


class Access(enum.Flag):
    READ = 1
    WRITE = 2


class LocalReader(PickleReader):
    def find_class(self, module, name):
        return getattr if name == "getattr" else getattr(sys.modules[module], name)


VALUE_KINDS = (
    st.tuples,
    lambda inner: inner.map(lambda value: (value, value)),
    lambda inner: inner.map(lambda value: Pair(value, value)),
    lambda inner: inner.map(lambda value: Answer(value, value)),
    lambda inner: inner.map(Slotted),
    lambda inner: st.lists(inner, max_size=5).map(Exact),
    lambda inner: st.frozensets(inner, max_size=3),
    lambda inner: st.frozensets(inner, max_size=3).map(Members),
)
ATOMS = st.sampled_from([None, True, Id("a"), Empty(), Data(b"x"), Keyword(number=3), Access.READ, Access(3)])


@pytest.mark.slow
@given(
    st.recursive(
        ATOMS | st.integers() | st.text(max_size=3) | st.binary(max_size=3),
        lambda inner: st.one_of([kind(inner) for kind in VALUE_KINDS]),
        max_leaves=8,
    )
)
def test_reader_restores_every_kind_of_value(value):
    loaded = LocalReader(io.BytesIO(pickle.dumps((value, value), protocol=5))).load()
    assert is_same_value(loaded, (value, value))


def test_bytes_are_not_allocated_from_a_length():
    data = name_class(Data) + b"J\xff\xff\xff\x7f\x85\x81."
    with bounded(), pytest.raises(pickle.UnpicklingError, match="length"):
        LocalReader(io.BytesIO(data)).load()


def test_truncated_pickle_is_refused():
    data = pickle.dumps([Answer((1, 300, 70_000, 0.5), "x"), {1: b"y"}], protocol=5)
    for length in range(len(data)):
        with pytest.raises(UNPICKLING_ERRORS):
            ValueUnpickler(io.BytesIO(data[:length]), None).load()
