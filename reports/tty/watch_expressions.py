"""Expressions over the state, watched along a run; `watching.js` reads the same ones in a page.

They are a part of Python's grammar, and every value is the text that a trace has of it: so both agree on what is equal,
and nothing of a model runs. docs/reports.md has the whole of it as a table.
"""

from __future__ import annotations

import ast
import re
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import suggest_name
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import split_first_bracketed
from zabcheck.reports.tty.console import print_heading, print_with_prefix
from zabcheck.reports.tty.trace import FieldLabels

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from rich.console import Console

    from zabcheck.checker.result import Trace

UNKNOWN = "?"
"""The value of an expression that has none, such as a sum with ``None``."""
MAX_VALUE_WIDTH = 30
"""Columns of the values on the terminal."""
GRAMMAR = "fields, words, numbers, [n], len(), + - *, == != < <= > >=, in, not, and, or"
FALSY_VALUES = ("False", "None", "0", "", "⟨⟩", "{}", "[]", "()")
_ALLOWED_NODES = (
    *(ast.Expression, ast.BoolOp, ast.And, ast.Or, ast.UnaryOp, ast.Not, ast.USub),
    *(ast.Compare, ast.Eq, ast.NotEq, ast.Lt, ast.LtE, ast.Gt, ast.GtE, ast.In, ast.NotIn),
    *(ast.BinOp, ast.Add, ast.Sub, ast.Mult, ast.Subscript, ast.Call, ast.Name, ast.Load, ast.Constant),
)


class WatchExpression:
    """An expression over fields, which stand in it as they are shown."""

    def __init__(self, text: str, fields: Sequence[str]) -> None:
        self.text = text
        self._field_by_placeholder: dict[str, str] = {}
        """by the names that stand for them"""
        names = "|".join(map(re.escape, sorted(fields, key=len, reverse=True)))
        parts = rf"""(?<![\w.])(?P<field>{names})(?!\w)|'[^']*'|"[^"]*"|(?<![\w.])(?P<zxid>\d+(?:\.\d+)+)"""
        try:
            self._tree = ast.parse(re.sub(parts, self._substitute_token, text).strip(), mode="eval")
        except (SyntaxError, ValueError):
            raise UsageError(f"cannot watch {text}: it is no expression") from None
        nodes = list(ast.walk(self._tree))
        paths = [ast.unparse(node) for node in nodes if isinstance(node, ast.Attribute)]
        if paths or not self._field_by_placeholder:
            words = [node.id for node in nodes if isinstance(node, ast.Name)]
            unknown = [*paths, *words, text][0]
            guess = suggest_name(unknown, [*fields, *(field.rpartition(".")[2] for field in fields)])
            raise UsageError(f"cannot watch {text}: the state has no field {unknown}{guess}")
        for node in nodes:
            is_len = not isinstance(node, ast.Call) or (
                ast.unparse(node.func) == "len" and len(node.args) == 1
            )
            if not isinstance(node, _ALLOWED_NODES) or not is_len:
                raise UsageError(f"cannot watch {text}: there is only {GRAMMAR}")

    def _substitute_token(self, found: re.Match[str]) -> str:
        """The part of Python that stands for a field or a zxid."""
        if field := found["field"]:
            name = f"_field_{len(self._field_by_placeholder)}"
            self._field_by_placeholder[name] = field
            return name
        return repr(found["zxid"]) if found["zxid"] else found[0]

    def evaluate(self, state: Mapping[str, str]) -> str:
        """The value in a state."""
        try:
            return self._evaluate_node(self._tree.body, state)
        except (ValueError, IndexError):
            return UNKNOWN

    def _evaluate_node(self, node: ast.expr, state: Mapping[str, str]) -> str:
        def of(part: ast.expr) -> str:
            return self._evaluate_node(part, state)

        match node:
            case ast.Name(id=name):
                return state[self._field_by_placeholder[name]] if name in self._field_by_placeholder else name
            case ast.BoolOp(op=op, values=[*first, last]):
                for part in first:
                    if is_truthy(value := of(part)) == isinstance(op, ast.Or):
                        return value
                return of(last)
            case ast.UnaryOp(op=ast.Not(), operand=part):
                return str(not is_truthy(of(part)))
            case ast.UnaryOp(operand=part):
                return str(-int(of(part)))
            case ast.BinOp(left=left, op=op, right=right):
                one, other = int(of(left)), int(of(right))
                add = one + other if isinstance(op, ast.Add) else one - other
                return str(one * other if isinstance(op, ast.Mult) else add)
            case ast.Compare(left=left, ops=ops, comparators=others):
                values = [of(part) for part in (left, *others)]
                return str(all(map(_compare, ops, values, values[1:])))
            case ast.Subscript(value=whole, slice=place):
                return split_elements(of(whole))[int(of(place))]
            case ast.Call(args=[part]):
                return str(len(split_elements(of(part))))
        return str(ast.literal_eval(node))


def is_truthy(value: str) -> bool:
    """True unless a value is empty, zero, ``None`` or ``False``."""
    return value not in FALSY_VALUES


def split_elements(value: str) -> tuple[str, ...]:
    """The members of the tuple or set that a value begins with."""
    found = split_first_bracketed(value)
    if found is None:
        raise ValueError(value)
    return found[0].parts


def _compare(op: ast.cmpop, one: str, other: str) -> bool:
    match op:
        case ast.Eq():
            return one == other
        case ast.NotEq():
            return one != other
        case ast.In() | ast.NotIn():
            is_in = re.search(rf"(?<![\w.-]){re.escape(one)}(?![\w.])", other) is not None
            return is_in == isinstance(op, ast.In)
    first, second = ([int(part) for part in value.split(".")] for value in (one, other))
    if isinstance(op, (ast.Lt, ast.GtE)):
        return (first < second) == isinstance(op, ast.Lt)
    return (first > second) == isinstance(op, ast.Gt)


def parse_watch_expressions(trace: Trace, texts: Iterable[str]) -> list[WatchExpression]:
    """The expressions that are typed; for the end of a field, as ``role`` is, every field that ends so."""
    labels = FieldLabels(name for name, _ in trace.initial)
    fields = [labels[name] for name, _ in trace.initial]
    found = []
    for text in texts:
        ends = [field for field in fields if field == text or field.endswith(f".{text}")]
        found += [WatchExpression(each, fields) for each in ends or [text]]
    return found


def print_watch_values(console: Console, trace: Trace, expressions: Iterable[WatchExpression]) -> None:
    """Print the value of each expression at first, and where it changes, with the step that changes it."""
    for expression in expressions:
        print_heading(console, sanitize_line(expression.text))
        changes = list(_iter_value_changes(expression, trace))
        wide = min(max(len(value) for _, value in changes), MAX_VALUE_WIDTH)
        for number, value in changes:
            front = Text(f"{number or '':>4}  ", style="dim").append(f"{value:<{wide}}", style="not dim bold")
            words = trace.steps[number - 1].words if number else "at first"
            print_with_prefix(console, front.append("  "), Text(sanitize_line(words)))


def _iter_value_changes(expression: WatchExpression, trace: Trace) -> Iterator[tuple[int, str]]:
    """The steps after which an expression has another value, with that value."""
    labels = FieldLabels(name for name, _ in trace.initial)
    state = {labels[name]: value for name, value in trace.initial}
    before = expression.evaluate(state)
    yield 0, before
    for number, step in enumerate(trace.steps, 1):
        state |= {labels[change.field]: change.after for change in step.changes}
        if (value := expression.evaluate(state)) != before:
            yield number, value
        before = value
