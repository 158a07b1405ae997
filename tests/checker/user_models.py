"""Builds a model file from a few lines of source, as a user would write them, and checks it with both engines."""

from __future__ import annotations

import textwrap
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import facts
from zabcheck.checker import CheckerError, Options, check, native_available
from zabcheck.model_loader import load_model_file

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker import CheckResult

ENGINE_NAMES = ("interpreted", "native") if native_available() else ("interpreted",)

# A counter from 0 to 3. Its other fields are data for predicates to return.
COUNTER = """\
import enum, functools, itertools, operator, typing
from dataclasses import dataclass, field, make_dataclass, replace
from zabcheck.checker import (
    Answer, Assertion, Cell, Channel, Model, Process, SetOf, because, choose, ignored, option, require, require_bound
)

@dataclass(frozen=True)
class Scope:
    limit: int = 3

class Role(enum.Enum):
    A = 1
    B = 2

@ignored("retries", "error", "history")
@dataclass
class State:
    x: int = 0
    name: str = "node one"
    leader: object = None
    role: Role = Role.A
    bits: tuple = (False, "a b")
    flags: dict = field(default_factory=lambda: {1: True, 2: False})
    sent: SetOf = field(default_factory=SetOf)
    net: Channel = field(default_factory=Channel)
    cell: Cell = field(default_factory=lambda: Cell(False))
    retries: int = 0
    error: str = ""
    history: Channel = field(default_factory=Channel)

    def is_small(self):
        return self.x < 2

    def describe(self):
        return f"x is {self.x}"

model = Model("m", "a counter", Scope)

@model.initial
def initial(scope):
    return State()

@model.transition()
def up(s):
    require(s.x < 3)
    s.x += 1

"""


def write_model(directory: Path, source: str) -> Path:
    """Write `COUNTER` followed by ``source``."""
    path = directory / "user_model.py"
    path.write_text(COUNTER + textwrap.dedent(source), encoding="utf-8")
    return path


def check_source(directory: Path, source: str, **options: Any) -> CheckResult:
    """Return the result on which the engines agree."""
    model = load_model_file(write_model(directory, source))
    first, *others = (check(model, None, Options(**options), engine=engine) for engine in ENGINE_NAMES)
    assert all(facts(other) == facts(first) for other in others)
    return first


def expect_refusal(directory: Path, source: str, engines: tuple[str, ...] = ENGINE_NAMES) -> CheckerError:
    """Assert that each engine refuses the model with a hint, at the line marked ``# here``; return the last error."""
    for engine in engines:
        (directory / engine).mkdir()  # another path, so that the file is executed again
        path = write_model(directory / engine, source)
        lines = enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
        (marked,) = (number for number, line in lines if line.endswith("# here"))
        with pytest.raises(CheckerError) as raised:
            check(load_model_file(path), engine=engine)
        assert raised.value.message.startswith(f"{path}:{marked}: ")
        assert raised.value.hint
    return raised.value
