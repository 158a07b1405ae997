"""Watch expressions (``replay --watch``), which are evaluated in every state of a trace.

The syntax is a subset of Python's (docs/guides/reports.md). All values are the strings that the trace stores, so no
model code runs, and an operation whose result the text does not determine is an error.
``diagram/expression.js`` implements the same language for HTML reports and must agree with this one.
"""

import ast
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import format_suggestion
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate, split_first_bracketed
from zabcheck.reports.tty.console import print_heading, print_with_prefix
from zabcheck.reports.tty.trace import FieldLabels

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.result import Trace

UNKNOWN = "?"  # the value of an undefined expression, such as a sum with None
MAX_VALUE_WIDTH = 30  # terminal columns
GRAMMAR = "field names, constants, integers, [n], len(), + - *, == != < <= > >=, in, not, and, or"
FALSY_VALUES = ("False", "None", "0", "", "[]", "()")
COLLECTION_BRACKETS = ("⟨", "{")
# A Python repr, which traces use for values that would look alike, or a truncated value.
_OPAQUE_TEXT = re.compile(
    r"Zxid\(epoch=|frozenset\(|<\w+\.\w+: |(?:^|[=(]|, )'|^\(.|… \([\d,]+ characters\)$"
)
_ALLOWED_NODES = (
    *(ast.Expression, ast.BoolOp, ast.And, ast.Or, ast.UnaryOp, ast.Not, ast.USub),
    *(ast.Compare, ast.Eq, ast.NotEq, ast.Lt, ast.LtE, ast.Gt, ast.GtE, ast.In, ast.NotIn),
    *(ast.BinOp, ast.Add, ast.Sub, ast.Mult, ast.Subscript, ast.Call, ast.Name, ast.Load, ast.Constant),
)


class _UndeterminedError(Exception):
    """The text of a value does not determine the result of an operation. The arguments are the text and the reason."""


class WatchExpression:
    """A parsed watch expression over the labels of state fields. Invalid text raises `UsageError`."""

    def __init__(self, text: str, fields: Sequence[str]) -> None:
        self.text = text
        self._field_by_placeholder: dict[str, str] = {}
        names = "|".join(map(re.escape, sorted(fields, key=len, reverse=True)))
        token_pattern = (
            rf"""(?<![\w.])(?P<field>{names})(?!\w)|'[^']*'|"[^"]*"|(?<![\w.])(?P<zxid>\d+(?:\.\d+)+)"""
        )
        try:
            self._tree = ast.parse(re.sub(token_pattern, self._substitute_token, text).strip(), mode="eval")
        except SyntaxError, ValueError:
            raise UsageError(f"--watch: syntax error in '{text}'", hint=f"use {GRAMMAR}") from None
        nodes = list(ast.walk(self._tree))
        paths = [ast.unparse(node) for node in nodes if isinstance(node, ast.Attribute)]
        if paths or not self._field_by_placeholder:
            identifiers = [node.id for node in nodes if isinstance(node, ast.Name)]
            unknown = [*paths, *identifiers, text][0]
            suggestion = format_suggestion(
                unknown, [*fields, *(field.rpartition(".")[2] for field in fields)]
            )
            raise UsageError(
                f"--watch: the state has no field '{unknown}'",
                hint=suggestion or "--verbose shows the fields that each step changes",
            )
        for node in nodes:
            is_allowed_call = not isinstance(node, ast.Call) or (
                ast.unparse(node.func) == "len" and len(node.args) == 1
            )
            if not isinstance(node, _ALLOWED_NODES) or not is_allowed_call:
                raise UsageError(f"--watch: unsupported operation in '{text}'", hint=f"use {GRAMMAR}")

    def _substitute_token(self, match: re.Match[str]) -> str:
        """Make a token valid Python: a field label becomes a placeholder name, and a zxid a string literal."""
        if field := match["field"]:
            name = f"_field_{len(self._field_by_placeholder)}"
            self._field_by_placeholder[name] = field
            return name
        return repr(match["zxid"]) if match["zxid"] else match[0]

    def evaluate(self, state: Mapping[str, str]) -> str:
        """Return the expression's value in ``state``, or `UNKNOWN` if it is undefined there.

        Raises:
            UsageError: the stored text does not determine the value.
        """
        try:
            return self._evaluate_node(self._tree.body, state)
        except ValueError, IndexError:
            return UNKNOWN
        except _UndeterminedError as error:
            value, reason = error.args
            raise UsageError(
                f"--watch: cannot evaluate '{self.text}': {abbreviate(value, MAX_VALUE_WIDTH)} {reason}",
                hint="a trace stores values as text; watch the field itself to see them",
            ) from None

    def _evaluate_node(self, node: ast.expr, state: Mapping[str, str]) -> str:
        def evaluate(operand: ast.expr) -> str:
            return self._evaluate_node(operand, state)

        match node:
            case ast.Name(id=name) if name in self._field_by_placeholder:
                value = state[self._field_by_placeholder[name]]
                if node is not self._tree.body and _OPAQUE_TEXT.search(value):
                    raise _UndeterminedError(value, "is truncated or in Python's notation")
                return value
            case ast.Name(id=name):
                return name
            case ast.BoolOp(op=op, values=[*first, last]):
                for operand in first:
                    if is_truthy(value := evaluate(operand)) == isinstance(op, ast.Or):
                        return value
                return evaluate(last)
            case ast.UnaryOp(op=ast.Not(), operand=operand):
                return str(not is_truthy(evaluate(operand)))
            case ast.UnaryOp(operand=operand):
                return str(-int(evaluate(operand)))
            case ast.BinOp(left=left, op=op, right=right):
                a, b = int(evaluate(left)), int(evaluate(right))
                total = a + b if isinstance(op, ast.Add) else a - b
                return str(a * b if isinstance(op, ast.Mult) else total)
            case ast.Compare(left=left, ops=ops, comparators=others):
                values = [evaluate(operand) for operand in (left, *others)]
                return str(all(map(_compare, ops, values, values[1:])))
            case ast.Subscript(value=container, slice=index):
                return split_elements(evaluate(container))[int(evaluate(index))]
            case ast.Call(args=[operand]):
                return str(len(split_elements(evaluate(operand))))
        return str(ast.literal_eval(node))


def is_truthy(value: str) -> bool:
    """Apply Python's truth rules to a formatted value."""
    return bool(split_elements(value)) if value.startswith(COLLECTION_BRACKETS) else value not in FALSY_VALUES


def split_elements(value: str) -> tuple[str, ...]:
    """Return the elements of a sequence or set, without a suffix such as ``at 2.0``. Raise `ValueError` for a word."""
    parsed = split_first_bracketed(value)
    if parsed is None:
        raise ValueError(value)
    if not value.startswith(COLLECTION_BRACKETS):
        raise _UndeterminedError(value, "is not a sequence or set")
    return parsed[0].parts


def _contains(container: str, item: str) -> bool:
    """Return whether an element of ``container`` is ``item``, or has it as a whole word.

    An integer within an element could be a server id, an epoch or a value, so it decides nothing.
    """
    elements = split_elements(container) if container.startswith(COLLECTION_BRACKETS) else (container,)
    if item in elements:
        return True
    word = re.compile(rf"(?<![\w.-]){re.escape(item)}(?![\w.])")
    element = next(filter(word.search, elements), None)
    if element is not None and re.fullmatch(r"-?\d+", item):
        raise _UndeterminedError(element, f"has {item} only as a part")
    return element is not None


def _compare(op: ast.cmpop, left: str, right: str) -> bool:
    """Compare formatted values. Ordering is numeric, and by component for zxids."""
    match op:
        case ast.Eq():
            return left == right
        case ast.NotEq():
            return left != right
        case ast.In() | ast.NotIn():
            return _contains(right, left) == isinstance(op, ast.In)
    first, second = ([int(part) for part in value.split(".")] for value in (left, right))
    if isinstance(op, (ast.Lt, ast.GtE)):
        return (first < second) == isinstance(op, ast.Lt)
    return (first > second) == isinstance(op, ast.Gt)


def parse_watch_expressions(trace: Trace, texts: Iterable[str]) -> list[WatchExpression]:
    """Parse ``texts``. A field suffix such as ``role`` expands to all fields that end with it."""
    labels = FieldLabels(name for name, _ in trace.initial)
    fields = [labels[name] for name, _ in trace.initial]
    expressions = []
    for text in texts:
        matching = [field for field in fields if field == text or field.endswith(f".{text}")]
        expressions += [WatchExpression(source, fields) for source in matching or [text]]
    return expressions


def print_watch_values(console: Console, trace: Trace, expressions: Iterable[WatchExpression]) -> None:
    """Print each expression's initial value, and every step that changes the value."""
    for expression in expressions:
        changes = list(_iter_value_changes(expression, trace))
        print_heading(console, sanitize_line(expression.text))
        width = min(max(len(value) for _, value in changes), MAX_VALUE_WIDTH)
        for number, value in changes:
            prefix = Text(f"{number or '':>4}  ", style="dim").append(
                f"{value:<{width}}", style="not dim bold"
            )
            description = trace.steps[number - 1].words if number else "initial state"
            print_with_prefix(console, prefix.append("  "), Text(sanitize_line(description)))


def _iter_value_changes(expression: WatchExpression, trace: Trace) -> Iterator[tuple[int, str]]:
    """Yield step 0 with the initial value, then each step number at which the value changes, with the new value."""
    labels = FieldLabels(name for name, _ in trace.initial)
    state = {labels[name]: value for name, value in trace.initial}
    before = expression.evaluate(state)
    yield 0, before
    for number, step in enumerate(trace.steps, 1):
        state |= {labels[change.field]: change.after for change in step.changes}
        if (value := expression.evaluate(state)) != before:
            yield number, value
        before = value
