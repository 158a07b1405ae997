"""The operations in docs/reference/modeling.md have the documented effects and read sets."""

from __future__ import annotations

import re
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner
from zabcheck.checker.evaluation.state_schema import StateSchema

PAGE = (Path(__file__).parents[2] / "docs/reference/modeling.md").read_text(encoding="utf-8")
_, OPERATIONS = PAGE.split("\n## State operations\n")

WRITE_ONLY = (
    "s.a.x = 1",
    "s.nodes[1] = Node()",
    "len(s.flags), 1 in s.flags, list(s.flags)",
    "s.flags[1] = True",
    "s.flags.update({1: True})",
    "s.flags |= {1: True}",
    "s.flags = {key: False for key in s.flags}",
    "s.log[1] = 'a'; s.log.clear()",
    "s.net.send('m'); s.net.clear()",
    "s.sent.add('m'); s.sent.discard('m'); s.sent.update({'n'}); s.sent |= {'a'}; s.sent -= {'a'}; s.sent.clear()",
)
SINGLE_READS = {
    "s.flags[1]": "flags[1]",
    "s.flags.get(1)": "flags[1]",
    "1 in s.log": "_get_record_class_name",
    "s.log.get(1)": "_get_record_class_name",
    "len(s.log)": "_list_keys",
    "tuple(s.log)": "_list_keys",
    "s.net.head": "_head",
    "s.net.next_is(str)": "_head_class_name",
    "s.net.is_empty": "_head_class_name",
    "bool(s.net)": "bool",
    "len(s.net)": "len",
    "'m' in s.net": "_contains",
    "'m' in s.sent": "_contains",
    "s.sent.isdisjoint({'a'})": "_contains",
    "s.sent.of(str)": "_filter_members",
    "bool(s.sent)": "bool",
    "len(s.sent)": "len",
    "tuple(s.sent)": "sent",
    "tuple(s.net)": "net",
}


@pytest.fixture(scope="module")
def page() -> Any:
    module = ModuleType("page")
    sys.modules["page"] = module
    for block in re.findall(r"```python\n(.*?)```", OPERATIONS, re.DOTALL):
        exec(compile(block, "docs/reference/modeling.md", "exec"), vars(module))  # noqa: S102 - this is the test
    yield module
    del sys.modules["page"]


def list_reads(page: Any, code: str) -> list[str]:
    """Return the names of the fields and projections that a piece of code reads."""
    state = page.State()
    schema = StateSchema(state, None, "the page")
    interner = ValueInterner(schema)
    tree = TrackingAccessor(interner)
    tree.begin(interner.intern_state(schema.flatten(state)))
    exec(code, vars(page), {"s": schema.build_proxy(tree)})  # noqa: S102 - this is the test
    return [
        interner.projections[slot][1].__name__ if slot in interner.projections else schema.fields[slot].label
        for slot in tree.path[::2]
    ]


@pytest.mark.parametrize("code", WRITE_ONLY)
def test_a_write_reads_nothing(page: Any, code: str) -> None:
    assert list_reads(page, code) == []


@pytest.mark.parametrize("code", SINGLE_READS)
def test_a_query_reads_one_field_or_projection(page: Any, code: str) -> None:
    assert list_reads(page, code) == [SINGLE_READS[code]]


def test_the_example_transitions_have_the_documented_effect(page: Any) -> None:
    s = page.State()
    s.nodes[1].x = 3
    page.restart(s)
    assert (s.nodes[1].x, s.nodes[2].x) == (0, 4)
    page.broadcast(s)
    assert s.net == ("a", "b")
