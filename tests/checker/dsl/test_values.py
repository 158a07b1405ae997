"""Canonical encoding, hashing, permutation, validation and rendering of values."""

from __future__ import annotations

import dataclasses
import subprocess
import sys
from dataclasses import dataclass
from enum import Enum, Flag, IntEnum, StrEnum
from itertools import permutations
from typing import Any, NamedTuple

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from tests.strategies import IDS, Ballot, Colour, kind_of, mimics, values
from zabcheck.checker import Id
from zabcheck.checker.dsl.values import (
    Exact,
    encode_canonical,
    explain_invalid_value,
    hash_field,
    is_same_value,
    permute,
    render,
    render_repr,
)

RENAMINGS = [dict(zip(IDS, image, strict=True)) for image in permutations(IDS)]
SETTINGS = settings(max_examples=300, derandomize=True, database=None)


class Number(IntEnum):
    ONE = 1


class Word(StrEnum):
    A = "a"


class Other(Enum):
    RED = "red"


class Rights(Flag):
    READ = 1
    WRITE = 2


class Pair(NamedTuple):
    a: int
    b: int


@dataclass(frozen=True)
class Remark:
    text: str
    author: str = dataclasses.field(default="", compare=False)


def tag_with_types(value: Any) -> Any:
    """Pair each component of ``value`` with its type, so that ``==`` is type-strict."""
    if isinstance(value, Enum):
        return type(value), id(value)
    if isinstance(value, tuple):
        return type(value), tuple(map(tag_with_types, value))
    if isinstance(value, frozenset):
        return type(value), frozenset(map(tag_with_types, value))
    if dataclasses.is_dataclass(value):
        fields = (f.name for f in dataclasses.fields(value))
        return type(value), tuple(tag_with_types(getattr(value, name)) for name in fields)
    return type(value), value


def rebuild(value: Any) -> Any:
    """Return an equal value made of new objects, with sets built in another insertion order."""
    if isinstance(value, tuple):
        return tuple([rebuild(item) for item in value])
    if isinstance(value, frozenset):
        return frozenset(reversed([rebuild(item) for item in value]))
    if isinstance(value, Ballot):
        return Ballot(value.number, rebuild(value.voter))
    if isinstance(value, Id):
        return Id(str(value.name))
    return value


@pytest.mark.slow
@SETTINGS
@given(values() | mimics(), values() | mimics())
@example((), frozenset())
@example(("a", "b"), ("ab",))
@example((("a",), "b"), (("a", "b"),))
@example("1", 1)
@example("1", b"1")
@example(Id("a"), "a")
@example(None, "")
@example(0, None)
@example(True, 1)
@example(False, 0)
@example((True,), (1,))
@example(Colour.RED, Other.RED)
@example(Colour.RED, "RED")
@example(Colour.RED, Colour.BLUE)
@example(Number.ONE, 1)
@example(Word.A, "a")
@example(Rights.READ, Rights.READ | Rights.WRITE)
@example(Rights(0), Rights.READ)
@example(Pair(1, 2), (1, 2))
@example(Ballot(1, 2), (1, 2))
@example(Ballot(1, 2), Ballot(2, 1))
@example(Remark("so", "p"), Remark("so", "q"))
@example(frozenset({1, (2,)}), frozenset({(2,), 1}))
@example("s:1:a", "a")
@example(10**30, 10**30 + 1)
def test_values_are_the_same_iff_equal_and_of_the_same_type_recursively(one: Any, other: Any) -> None:
    expected = tag_with_types(one) == tag_with_types(other)
    assert is_same_value(one, other) == (Exact((one,)) == Exact((other,))) == expected
    assert (encode_canonical(one) == encode_canonical(other)) == expected


def test_classes_with_one_name_in_two_modules_are_distinct() -> None:
    one, other = map(kind_of, ("a", "b"))
    assert encode_canonical(one) != encode_canonical(other)
    assert not is_same_value((one,), (other,))


@pytest.mark.slow
@SETTINGS
@given(values())
def test_encoding_does_not_depend_on_how_a_value_was_built(value: Any) -> None:
    assert encode_canonical(rebuild(value)) == encode_canonical(value)
    assert render(rebuild(value)) == render(value)


@pytest.mark.slow
@SETTINGS
@given(st.tuples(values(), values()))
def test_tuple_encoding_concatenates_the_item_encodings(value: Any) -> None:
    """Each item carries its length, so the boundaries between items are unambiguous."""
    one, other = value
    assert encode_canonical(value).endswith(encode_canonical(one) + encode_canonical(other))


def test_content_hashes_are_the_same_on_every_machine() -> None:
    """Checkpoints store these hashes; changing them requires a new checkpoint version."""
    value = (1, "two", b"three", None, Colour.BLUE, Id("s1"), frozenset({True, ()}), Ballot(2, -5))
    path = encode_canonical(("servers", Id("s1"), "log"))
    assert hash_field(path, value) == PINNED
    assert 0 <= hash_field(path, value) < 2**128


PINNED = 34216473830772366698414897806482453015


@pytest.mark.slow
def test_content_hashes_do_not_depend_on_the_hash_seed() -> None:
    program = (
        "from zabcheck.checker import Id\n"
        "from zabcheck.checker.dsl.values import hash_field\n"
        "print(hash_field(b'x', (frozenset({'a', 'b', 'c', Id('d'), Id('e')}), Id('f'))))"
    )
    outputs = {
        subprocess.run(
            [sys.executable, "-c", program],
            capture_output=True,
            text=True,
            check=True,
            env={"PYTHONHASHSEED": seed, "PYTHONPATH": ":".join(sys.path)},
        ).stdout
        for seed in ("1", "2", "3")
    }
    assert len(outputs) == 1


@pytest.mark.slow
@SETTINGS
@given(values(), st.sampled_from(RENAMINGS), st.sampled_from(RENAMINGS))
def test_permuting_is_a_group_action(value: Any, first: dict[Id, Id], then: dict[Id, Id]) -> None:
    both = {name: then[first[name]] for name in IDS}
    back = {image: name for name, image in first.items()}
    assert permute(permute(value, first), then) == permute(value, both)
    assert permute(permute(value, first), back) == value
    assert permute(value, RENAMINGS[0]) == permute(value, {}) == value


@pytest.mark.slow
@SETTINGS
@given(values(ids=False), st.sampled_from(RENAMINGS))
def test_permuting_leaves_values_without_ids_alone(value: Any, names: dict[Id, Id]) -> None:
    assert permute(value, names) == value


def test_permuting_is_recursive() -> None:
    p, q, r = IDS
    value = (p, frozenset({p, (q, 1)}), Ballot(1, (p, Ballot(2, q))), {r: 1}.get(r), r)
    swapped = (q, frozenset({q, (p, 1)}), Ballot(1, (q, Ballot(2, p))), 1, r)
    assert permute(value, {p: q, q: p}) == swapped


@pytest.mark.slow
@SETTINGS
@given(values())
def test_all_values_of_the_grammar_are_valid(value: Any) -> None:
    assert explain_invalid_value(value) is None


@dataclass
class Mutable:
    n: int = 0


@dataclass(frozen=True, eq=False)
class Anonymous:
    n: int = 0


INVALID_VALUES = {
    "list": [],
    "set": set(),
    "dict": {},
    "bytearray": bytearray(),
    "mutable dataclass": Mutable(),
    "float": 1.5,
    "complex": 1j,
    "object": object(),
    "function": len,
    "builtin class": int,
    "dataclass type": Ballot,
    "range": range(3),
    "identity equality": Anonymous(),
    "list in tuple": (1, (2, [])),
    "float in frozenset": frozenset({(1, 2.0)}),
    "list in dataclass": Ballot(1, []),
    "dict in nested dataclass": Ballot(1, Ballot(2, (3, {}))),
}


@pytest.mark.parametrize("case", INVALID_VALUES)
def test_explains_why_a_value_is_invalid(golden: Any, case: str) -> None:
    golden(explain_invalid_value(INVALID_VALUES[case]))


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (None, "None"),
        (True, "True"),
        (-3, "-3"),
        ("text", "text"),
        (b"raw", "b'raw'"),
        (Id("s1"), "s1"),
        (Colour.RED, "RED"),
        (Rights.READ, "READ"),
        ((), "⟨⟩"),
        ((1, (Id("s1"),)), "⟨1, ⟨s1⟩⟩"),
        (frozenset(), "{}"),
        (frozenset({Id("s2"), Id("s1")}), "{s1, s2}"),
        (Ballot(1, Id("s2")), "Ballot(number=1, voter=s2)"),
    ],
)
def test_renders_values_for_display(value: Any, text: str) -> None:
    assert render(value) == text


def test_repr_lists_the_members_of_nested_sets_in_canonical_order() -> None:
    @dataclass(frozen=True)
    class Box:
        content: Any

    # 0 and 8 collide in a small hash table, so the order of repr() is that of insertion.
    first, second = (Box(("x", frozenset({frozenset(order)}), frozenset())) for order in ([0, 8], [8, 0]))
    assert repr(first) != repr(second)
    expected = f"{Box.__qualname__}(content=('x', frozenset({{frozenset({{0, 8}})}}), frozenset()))"
    assert render_repr(first) == render_repr(second) == expected


def test_renders_a_flag_without_a_name() -> None:
    assert isinstance(render(Rights(0)), str)


def test_ids_have_no_order() -> None:
    p, q, _ = IDS
    with pytest.raises(TypeError):
        sorted([p, q])  # type: ignore[type-var]


def test_ids_with_the_same_name_are_equal_but_not_equal_to_the_name() -> None:
    assert Id("s1") == Id("s1")
    assert Id("s1") != "s1"
    assert len({Id("s1"), Id("s1"), Id("s2"), "s1"}) == 3
