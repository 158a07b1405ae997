"""The names of value classes in fingerprints and checkpoints never change. See `zabcheck.checker.dsl.class_names`."""

import dataclasses
import json
import pkgutil
from collections import Counter
from importlib import import_module
from itertools import product
from pathlib import Path

import pytest

import zabcheck.model
import zabcheck.testing.kazoo
from zabcheck.checker.dsl.class_names import find_stable_name, read_rows
from zabcheck.checker.dsl.values import LEAF_TYPES, get_stable_class_name

RELEASED = json.loads((Path(__file__).parent / "data/53db6445/class_names.json").read_bytes())
LISTED = [
    (row["modules"][-1], name, f"{row['stored_under']}.{name}")
    for row in read_rows()
    for name in row["classes"]
]
# Release 0.2.0 gave each of these names to two classes, which no shipped model has in one state.
SHARED = {"zabcheck.model.transaction.Zxid": 2, "zabcheck.model.zookeeper.synchronization.Plan": 2}


def look_up(reference):
    """Return the class that ``module:name`` refers to, or ``None`` if it has moved or is gone."""
    try:
        return pkgutil.resolve_name(reference)
    except ModuleNotFoundError, AttributeError:
        return None


def list_modules(package):
    inner = pkgutil.walk_packages(package.__path__, f"{package.__name__}.")
    return [package.__name__, *(module.name for module in inner)]


def is_value_class(cls):
    is_frozen = dataclasses.is_dataclass(cls) and cls.__dataclass_params__.frozen
    return is_frozen or issubclass(cls, (*LEAF_TYPES, tuple, frozenset))


@pytest.mark.slow
def test_each_row_ends_with_the_module_that_defines_its_classes():
    moved = [
        f"{module}:{name}"
        for module, name, _ in LISTED
        if getattr(look_up(f"{module}:{name}"), "__module__", None) != module
        or look_up(f"{module}:{name}").__qualname__ != name
    ]
    assert moved == [], (
        "in class_names.json, append the new module of a moved class, and remove a deleted class"
    )


@pytest.mark.slow
def test_every_value_class_of_a_shipped_model_has_a_row():
    listed = {(module, name) for module, name, _ in LISTED}
    unlisted = [
        f"{module}:{cls.__qualname__}"
        for module in (*list_modules(zabcheck.model), *list_modules(zabcheck.testing.kazoo))
        for cls in vars(import_module(module)).values()
        if isinstance(cls, type) and cls.__module__ == module and is_value_class(cls)
        if (module, cls.__qualname__) not in listed
    ]
    assert unlisted == [], "add these classes to class_names.json"


def test_no_two_classes_share_a_stored_name():
    counts = Counter(stored for _, _, stored in LISTED)
    assert {name: count for name, count in counts.items() if count > SHARED.get(name, 1)} == {}


def test_released_classes_keep_their_stored_names():
    in_use = {stored for _, _, stored in LISTED}
    for reference, stored in RELEASED.items():
        cls = look_up(reference)
        if cls is not None:
            assert get_stable_class_name(cls) == stored
        if stored in in_use and (cls is not None or stored not in SHARED):
            assert find_stable_name(*reference.split(":")) == stored, "keep the former module in the row"


def test_a_pickle_can_name_a_class_by_any_of_its_modules():
    for row in read_rows():
        # Pickles of release 0.1.0 have the stored name.
        for module, name in product([*row["modules"], row["stored_under"]], row["classes"]):
            assert find_stable_name(module, name) == f"{row['stored_under']}.{name}"


@pytest.mark.parametrize(
    "module", ["zabcheck.model.protocol.messages", "zabcheck.model.zab.message", "my_model"]
)
def test_a_new_class_does_not_take_the_stored_name_of_its_namesake(module):
    assert {find_stable_name(module, name) for _, name, _ in LISTED} == {
        f"{module}.{name}" for _, name, _ in LISTED
    }


def test_an_unlisted_class_is_named_as_in_release_0_2():
    assert find_stable_name("zabcheck.checker.limits", "Limits") == "zabcheck.Limits"
    assert find_stable_name("zabchecker.limits", "Limits") == "zabchecker.limits.Limits"
