"""Explains why a step is disabled: the false guard, its source location and the fields that it read."""

import ast
import inspect
import linecache
import textwrap
import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.dsl.primitives import NotEnabled, set_step_context
from zabcheck.checker.dsl.values import render
from zabcheck.checker.errors import CHECKER_DIR
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator, ReadReportingAccessor

if TYPE_CHECKING:
    from types import CodeType

    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, State


@dataclass(frozen=True)
class FalseGuard:
    """A `require` statement that disabled a step."""

    file: str
    line: int
    source: str  # the statement, on one line
    values: tuple[tuple[str, str], ...]  # (label, rendered value) of the fields that the statement read
    # If the guard is in a helper: the transition's statement that called the helper.
    calling_statement: str = ""

    def __str__(self) -> str:
        within = f" in {self.calling_statement}" if self.calling_statement else ""
        fields_read = ", ".join(f"{field} = {value}" for field, value in self.values)
        return f"{self.source} ({Path(self.file).name}:{self.line}){within}" + (
            f", where {fields_read}" if fields_read else ""
        )


def find_false_guard(evaluator: Evaluator, state: State, instance: Instance) -> FalseGuard | None:
    """Return the guard that disables ``instance`` in ``state``, or ``None`` if it is enabled.

    Only the first option of each choice is tried. The step runs twice: once to locate the guard, and once to record
    the fields that the guard's statement reads.
    """
    previous = set_step_context(ChoiceEnumerator())
    try:
        location = _run_until_false_guard(evaluator, state, instance, lambda _: None)
        if location is None:
            return None
        code, first, last, source, caller = location
        fields: dict[int, None] = {}

        def record_read(index: int) -> None:
            callers = traceback.walk_stack(inspect.currentframe())
            if any(frame.f_code is code and first <= line <= last for frame, line in callers):
                fields[index] = None

        set_step_context(ChoiceEnumerator())
        _run_until_false_guard(evaluator, state, instance, record_read)
    finally:
        set_step_context(previous)
    values = tuple((evaluator.schema.fields[i].label, render(state[i])) for i in fields)
    return FalseGuard(code.co_filename, first, source, values, caller)


def _run_until_false_guard(
    evaluator: Evaluator, state: State, instance: Instance, on_read: Callable[[int], None]
) -> tuple[CodeType, int, int, str, str] | None:
    """Run a step; return its false guard's code object, first line, last line, text and calling statement."""
    try:
        accessor = ReadReportingAccessor(evaluator.schema, on_read)
        accessor.values = list(state)
        instance.function(evaluator.schema.build_proxy(accessor), *instance.arguments)
    except NotEnabled as disabled:
        calls = [
            (frame.f_code, line)
            for frame, line in traceback.walk_tb(disabled.__traceback__)
            if not frame.f_code.co_filename.startswith(CHECKER_DIR)
        ]
        code, line = calls[-1]
        first, last, text = _find_statement(code, line)
        caller = _find_statement(*calls[0])[2] if len(calls) > 1 else ""
        return code, first, last, text, caller
    return None


def _find_statement(code: CodeType, line: int) -> tuple[int, int, str]:
    """Return the first line, last line and text of the innermost statement that contains ``line``."""
    statement = (line, line, linecache.getline(code.co_filename, line).strip())
    with suppress(OSError, SyntaxError):
        lines, start = inspect.getsourcelines(code)
        tree = ast.parse(textwrap.dedent("".join(lines)))
        for node in ast.walk(tree):
            if isinstance(node, ast.stmt) and not isinstance(node, ast.FunctionDef):
                first, last = node.lineno + start - 1, (node.end_lineno or node.lineno) + start - 1
                if first <= line <= last and last - first <= 10:
                    statement = (first, last, " ".join(ast.unparse(node).split()))
    return statement
