"""Lists the single changes that ``mutation.py`` can make to a source file."""

from __future__ import annotations

import ast
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

# Each comparison is replaced by one that differs from it in a single case.
_NEAR_COMPARISONS: dict[type[ast.cmpop], type[ast.cmpop]] = {
    ast.Lt: ast.LtE,
    ast.LtE: ast.Lt,
    ast.Gt: ast.GtE,
    ast.GtE: ast.Gt,
    ast.Eq: ast.GtE,
    ast.NotEq: ast.Gt,
}


class Mutant(NamedTuple):
    """One change, and the source of the file with that change."""

    file: str
    function: str
    statement_line: int
    line: int
    old: str
    new: str
    source: str


def _is_part_of_the_check(node: ast.AST) -> bool:
    """Tell whether a node asserts, bounds or prints. Changing it would not change the protocol."""
    match node:
        case (
            ast.Expr(ast.Call(ast.Name("require_bound" | "check_phase") | ast.Attribute(attr="check")))
            | ast.Assert()
        ):
            return True
        case ast.FunctionDef(name="__str__" | "__repr__") | ast.If(ast.Name("TYPE_CHECKING")):
            return True
    return False


def _walk(node: ast.AST) -> Iterator[ast.AST]:
    if not _is_part_of_the_check(node):
        yield node
        for child in ast.iter_child_nodes(node):
            yield from _walk(child)


def _reads_option(node: ast.AST) -> bool:
    """Tell whether a condition selects a bug or a reduction. Other tests cover those variants."""
    return any(word in ast.unparse(node) for word in ("switches", "scope."))


def _list_values(node: ast.If | ast.IfExp, branches: Collection[tuple[int, int]]) -> set[bool]:
    """Return the values that a condition took. Branches are not recorded for a conditional expression."""
    if isinstance(node, ast.IfExp):
        return {False, True}
    return {target == node.body[0].lineno for line, target in branches if line == node.lineno}


def _list_changes(
    node: ast.AST, branches: Collection[tuple[int, int]]
) -> Iterator[tuple[ast.expr | ast.stmt, ast.AST]]:
    """Yield pairs of a part of ``node`` and its replacement."""
    match node:
        case ast.Compare(left, operators, comparators) if not _reads_option(node):
            for index, operator in enumerate(operators):
                if near := _NEAR_COMPARISONS.get(type(operator)):
                    yield (
                        node,
                        ast.Compare(left, [*operators[:index], near(), *operators[index + 1 :]], comparators),
                    )
        case ast.BoolOp(connective, values):
            for value in values:
                if not _reads_option(value):
                    yield node, ast.BoolOp(connective, [other for other in values if other is not value])
        case ast.If(test) | ast.IfExp(test) if not _reads_option(test) and ":=" not in ast.unparse(test):
            for taken in sorted(_list_values(node, branches)):
                yield test, ast.Constant(not taken)
        case ast.Expr(ast.Call()) | ast.Assign([ast.Attribute(), *_]) | ast.AugAssign() | ast.Return(None):
            yield node, ast.Pass()
        case ast.BinOp(left, ast.Add() | ast.Sub(), ast.Constant(1)):
            yield node, left
        case ast.Name("min" | "max" as name):
            yield node, ast.Name("max" if name == "min" else "min")
        case ast.Subscript(_, index) if ast.unparse(index) in ("0", "-1"):
            yield index, ast.Constant(-1 if ast.unparse(index) == "0" else 0)


def list_mutants(
    file: str, source: str, lines: Collection[int], branches: Collection[tuple[int, int]]
) -> Iterator[Mutant]:
    """Yield the mutants of a file's functions that change one of the executed ``lines`` or ``branches``."""
    tree, encoded = ast.parse(source), source.encode()
    offsets = [0]
    for line in encoded.splitlines(keepends=True):
        offsets.append(offsets[-1] + len(line))
    functions = [node for node in _walk(tree) if isinstance(node, ast.FunctionDef)]
    # `_walk` visits outer statements first, so each node is left with the innermost one.
    statements = {
        node: (function, statement)
        for function in functions
        for statement in _walk(function)
        if isinstance(statement, ast.stmt) and statement is not function
        for node in _walk(statement)
    }
    for node, (function, statement) in statements.items():
        if statement.lineno not in lines:
            continue
        for old, replacement in _list_changes(node, branches):
            new = ast.unparse(replacement)
            before = encoded[: offsets[old.lineno - 1] + old.col_offset].decode()
            after = source[len(before) :].removeprefix(ast.get_source_segment(source, old) or "")
            inserted = f"({new})" if isinstance(old, ast.expr) else new
            changed = before + inserted + after
            yield Mutant(file, function.name, statement.lineno, old.lineno, ast.unparse(old), new, changed)
