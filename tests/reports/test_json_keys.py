"""The key tables, not the result classes, determine the JSON output."""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
from typing import Any

import pytest

from zabcheck.checker.result import FieldChange, Lifecycle, LifecycleEvent, Standing, Step
from zabcheck.reports import json_keys
from zabcheck.reports.json_keys import JsonKey, serialize


@dataclass(frozen=True)
class Record:
    first: int = 1
    second: int = 2
    child: Any = None


def test_writes_only_listed_keys_in_table_order() -> None:
    assert list(serialize(Record(), ("second", "first")).items()) == [("second", 2), ("first", 1)]


def test_renamed_field_keeps_its_key() -> None:
    assert serialize(Record(), (JsonKey("old", attribute="second"),)) == {"old": 2}


def test_missing_field_raises() -> None:
    with pytest.raises(AttributeError):
        serialize(Record(), ("old",))


@pytest.mark.parametrize(
    ("child", "expected"),
    [
        (None, None),
        (Record(), {"first": 1}),
        ((Record(), Record(first=3)), ({"first": 1}, {"first": 3})),
        ({"name": Record()}, {"name": {"first": 1}}),
    ],
)
def test_nested_keys_apply_to_records_tuples_and_mappings(child: object, expected: object) -> None:
    assert serialize(replace(Record(), child=child), (JsonKey("child", ("first",)),)) == {"child": expected}


@pytest.mark.parametrize(
    ("result_class", "keys"),
    [
        (FieldChange, json_keys.CHANGE),
        (Step, json_keys.STEP),
        (Lifecycle, json_keys.LIFECYCLE),
        (LifecycleEvent, json_keys.LIFECYCLE_EVENT),
        (Standing, json_keys.ACTOR_STATUS),
    ],
)
def test_classes_decoded_by_result_reader_have_a_field_for_each_key(
    result_class: type, keys: json_keys.Keys
) -> None:
    """`result_reader` decodes these classes by field name, and would silently drop the key of a renamed field."""
    names = {key if isinstance(key, str) else key.name for key in keys}
    assert names <= {field.name for field in fields(result_class)}
