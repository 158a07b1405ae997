"""The reason why a step is not enabled: the guard that is false, where it is written, and what it looked at."""

from __future__ import annotations

import ast
import inspect
import linecache
import textwrap
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.dsl.primitives import NotEnabled, set_step_context
from zabcheck.checker.dsl.values import render
from zabcheck.checker.errors import CHECKER_DIR
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator, ReadReportingAccessor

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import CodeType, FrameType, TracebackType

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, State


@dataclass(frozen=True)
class FalseGuard:
    """A guard that is false."""

    file: str
    line: int
    source: str
    """as written, on one line"""
    values: tuple[tuple[str, str], ...]
    """the fields that it looked at, with their values"""
    calling_statement: str = ""
    """the statement of the transition that led there, if the guard is not in the transition itself"""

    def __str__(self) -> str:
        within = f" in {self.calling_statement}" if self.calling_statement else ""
        looked = ", ".join(f"{field} = {value}" for field, value in self.values)
        return f"{self.source} ({Path(self.file).name}:{self.line}){within}" + (
            f", where {looked}" if looked else ""
        )


def find_false_guard(evaluator: Evaluator, state: State, instance: Instance) -> FalseGuard | None:
    """The guard that keeps ``instance`` from being taken in ``state``; nothing if it can be taken.

    Where options lead to different ones it is the first.
    """
    previous = set_step_context(ChoiceEnumerator())
    try:
        place = _run_until_false_guard(evaluator, state, instance, lambda _: None)
        if place is None:
            return None
        code, first, last, source, within = place
        fields: dict[int, None] = {}

        def note(index: int) -> None:
            if any(f.f_code is code and first <= f.f_lineno <= last for f in _walk_stack()):
                fields[index] = None

        set_step_context(ChoiceEnumerator())
        _run_until_false_guard(evaluator, state, instance, note)
    finally:
        set_step_context(previous)
    values = tuple((evaluator.schema.fields[i].label, render(state[i])) for i in fields)
    return FalseGuard(code.co_filename, first, source, values, within)


def _walk_stack() -> Iterator[FrameType]:
    frame = inspect.currentframe()
    while frame is not None:
        yield frame
        frame = frame.f_back


def _run_until_false_guard(
    evaluator: Evaluator, state: State, instance: Instance, tell: Callable[[int], None]
) -> tuple[CodeType, int, int, str, str] | None:
    """The place of the guard that is false: its code, first and last line, text, and the statement that led there."""
    try:
        watched = ReadReportingAccessor(evaluator.schema, tell)
        watched.values = list(state)
        instance.function(evaluator.schema.build_proxy(watched), *instance.arguments)
    except NotEnabled as refused:
        theirs = [
            entry
            for entry in _walk_traceback(refused.__traceback__)
            if not entry.tb_frame.f_code.co_filename.startswith(CHECKER_DIR)
        ]
        code = theirs[-1].tb_frame.f_code
        first, last, text = _find_statement(code, theirs[-1].tb_lineno)
        within = _find_statement(theirs[0].tb_frame.f_code, theirs[0].tb_lineno)[2] if len(theirs) > 1 else ""
        return code, first, last, text, within
    return None


def _walk_traceback(at: TracebackType | None) -> Iterator[TracebackType]:
    while at is not None:
        yield at
        at = at.tb_next


def _find_statement(code: CodeType, line: int) -> tuple[int, int, str]:
    """First line, last line and text of the innermost statement at a line of a function."""
    found = (line, line, linecache.getline(code.co_filename, line).strip())
    with suppress(OSError, SyntaxError):
        lines, start = inspect.getsourcelines(code)
        tree = ast.parse(textwrap.dedent("".join(lines)))
        for node in ast.walk(tree):
            if isinstance(node, ast.stmt) and not isinstance(node, ast.FunctionDef):
                first, last = node.lineno + start - 1, (node.end_lineno or node.lineno) + start - 1
                if first <= line <= last and last - first <= 10:
                    found = (first, last, " ".join(ast.unparse(node).split()))
    return found
