"""The page's steps do what it says, and depend on no more than it says."""

from __future__ import annotations

import re
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner
from zabcheck.checker.evaluation.state_schema import StateSchema

PAGE = (Path(__file__).parents[2] / "docs/state.md").read_text(encoding="utf-8")

NOTHING = (
    "s.a.x = 1",
    "s.nodes[1] = Node()",
    "len(s.flags), 1 in s.flags, list(s.flags)",
    "s.flags[1] = True",
    "s.flags.update({1: True})",
    "s.flags |= {1: True}",
    "s.flags = {key: False for key in s.flags}",
    "s.log[1] = 'a'; s.log.clear()",
    "s.net.send('m'); s.net.clear()",
    "s.said.add('m'); s.said.discard('m'); s.said.update({'n'}); s.said |= {'a'}; s.said -= {'a'}; s.said.clear()",
)
LITTLE = {
    "s.flags[1]": "flags[1]",
    "s.flags.get(1)": "flags[1]",
    "1 in s.log": "_kind",
    "s.log.get(1)": "_kind",
    "len(s.log)": "_keys",
    "tuple(s.log)": "_keys",
    "s.net.head": "_head",
    "s.net.next_is(str)": "_kind",
    "s.net.is_empty": "_kind",
    "bool(s.net)": "bool",
    "len(s.net)": "len",
    "'m' in s.net": "_contains",
    "'m' in s.said": "_contains",
    "s.said.isdisjoint({'a'})": "_contains",
    "s.said.of(str)": "_of",
    "bool(s.said)": "bool",
    "len(s.said)": "len",
    "tuple(s.said)": "said",
    "tuple(s.net)": "net",
}


@pytest.fixture(scope="module")
def page() -> Any:
    module = ModuleType("page")
    sys.modules["page"] = module
    for block in re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL):
        exec(compile(block, "docs/state.md", "exec"), vars(module))  # noqa: S102 - this is the test
    yield module
    del sys.modules["page"]


def read_by(page: Any, code: str) -> list[str]:
    """The fields that a piece of code reads, and the functions of cells through which it reads."""
    state = page.State()
    shape = StateSchema(state, None, "the page")
    numbering = ValueInterner(shape)
    tree = TrackingAccessor(numbering)
    tree.begin(numbering.intern_state(shape.flatten(state)))
    exec(code, vars(page), {"s": shape.build_proxy(tree)})  # noqa: S102 - this is the test
    return [
        numbering.projections[slot][1].__name__ if slot in numbering.projections else shape.fields[slot].label
        for slot in tree.path[::2]
    ]


@pytest.mark.parametrize("code", NOTHING)
def test_it_depends_on_nothing(page: Any, code: str) -> None:
    assert read_by(page, code) == []


@pytest.mark.parametrize("code", LITTLE)
def test_it_depends_on_little(page: Any, code: str) -> None:
    assert read_by(page, code) == [LITTLE[code]]


def test_the_steps(page: Any) -> None:
    s = page.State()
    s.nodes[1].x = 3
    page.crash(s)
    assert (s.nodes[1].x, s.nodes[2].x, s.b.x) == (0, 4, 5)
    page.talk(s)
    assert s.net == ("hello", "a", "b")
    assert not s.said
