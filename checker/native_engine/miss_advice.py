"""Explains why a function keeps missing, and how to rewrite it if a loop is the cause."""

import ast
from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.checker.dsl.declarations import Property, PropertyKind
from zabcheck.checker.dsl.origins import find_result_origins

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Declaration
    from zabcheck.checker.dsl.origins import Origin
    from zabcheck.checker.native_engine.table_builder import Path, TableBuilder

# One field is blamed for a high miss rate if its distinct values exceed this share of the distinct paths.
DOMINANT_FIELD_SHARE = 0.3


def explain_miss_rate(builder: TableBuilder, declared: Declaration) -> tuple[str, str]:
    """Return a phrase that names the fields whose many values cause a function's misses, and a remedy or ``""``."""
    trees = {
        tree for tree, instance in enumerate(builder.selection.instances) if instance.name == declared.name
    }
    values: dict[int, set[Path]] = {}
    combinations, prefixes = set(), set()
    for tag, *arguments in builder.journal:
        if tag == "outcome" and arguments[0] in trees:
            fields: dict[int, Path] = {}
            prefix = None
            for slot, value in zip(arguments[1][::2], arguments[1][1::2], strict=True):
                if slot < 0:
                    prefix = prefix or tuple(fields.values())
                    continue
                index = builder.get_field_of(slot)
                fields[index] = (*fields.get(index, ()), slot, value)
            for index, reads in fields.items():
                values.setdefault(index, set()).add(reads)
            combinations.add(tuple(fields.values()))
            prefixes.add(prefix or tuple(fields.values()))
    by_variety = sorted(values, key=lambda index: -len(values[index]))
    labels = [builder.schema.fields[index].label for index in by_variety]
    remedy = ""
    if labels and len(values[by_variety[0]]) > DOMINANT_FIELD_SHARE * len(prefixes):
        cause = f"{labels[0]} ({len(values[by_variety[0]]):,} distinct values so far)"
    else:
        named = ", ".join(labels[:3]) + (f" and {len(labels) - 3} more" if len(labels) > 3 else "")
        cause = f"{named} ({len(combinations):,} distinct combinations so far)"
        # An invariant that is already split reads only a few of its fields at a time.
        if 2 * max(map(len, combinations), default=0) > len(labels):
            remedy = suggest_instances(declared)
    return f"reads {cause}, so memoization is ineffective", remedy


def suggest_instances(declared: Declaration) -> str:
    """Return the ``over=`` rewrite of an invariant that loops over all members, or of a goal that seeks one."""
    if not isinstance(declared, Property) or declared.kind not in (PropertyKind.INVARIANT, PropertyKind.GOAL):
        return ""
    is_invariant = declared.kind is PropertyKind.INVARIANT
    origins = find_result_origins(declared.function)
    if any(origin.function and _has_total(origin.function) for origin in origins):
        return ""
    for origin in origins:
        if line := _find_loop(origin, is_universal=is_invariant):
            name = declared.name if declared.name.isidentifier() else "holds"
            return (
                f"replace the loop at {origin.where.rpartition(':')[0]}:{line} with one instance per member or pair: "
                f"`@model.{declared.kind.value}(over=lambda scope: MEMBERS)` on `def {name}(s, member)`"
            )
    return ""


def _find_loop(origin: Origin, *, is_universal: bool) -> int:
    """Return the line of a loop that decides ``origin`` for all members, or else for one member; 0 if there is none."""
    if lines := list(_find_quantifiers(origin.node, is_universal=is_universal)):
        return lines[0]
    for loop in ast.walk(origin.function or origin.node):
        if isinstance(loop, (ast.For, ast.While)) and any(
            _decides_result(statement, origin, is_universal=is_universal) for statement in ast.walk(loop)
        ):
            return loop.lineno
    return 0


def _find_quantifiers(node: ast.expr, *, is_universal: bool) -> Iterator[int]:
    """Yield the lines of ``all(...)``, ``not any(...)`` and ``not [...]``; or else of their negations."""
    match node:
        case ast.Call(func=ast.Name(id=name)) if name == ("all" if is_universal else "any"):
            yield node.lineno
        case ast.ListComp() | ast.SetComp() if not is_universal:
            yield node.lineno
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            yield from _find_quantifiers(operand, is_universal=not is_universal)
        case ast.BoolOp(values=operands):
            for operand in operands:
                yield from _find_quantifiers(operand, is_universal=is_universal)


def _decides_result(statement: ast.AST, origin: Origin, *, is_universal: bool) -> bool:
    """Return whether a statement in a loop makes the result false for one member, or else true."""
    match statement:
        case ast.Return(value=ast.Constant(value=result)) | ast.Assign(value=ast.Constant(value=result)):
            return result is (not is_universal) and statement.value is origin.node
        case ast.Assign(value=ast.BoolOp(op=operator, values=operands)):
            return origin.node in operands and isinstance(operator, ast.And) == is_universal
        case ast.AugAssign(op=operator, target=target):
            return target is origin.node and isinstance(operator, ast.BitAnd if is_universal else ast.BitOr)
        case ast.Return(value=ast.Call(func=ast.Name(id="because"))) | ast.Assert():
            return is_universal
        case ast.Expr(value=ast.Call(func=ast.Name(id="require"))):
            return is_universal
    return False


def _has_total(node: ast.AST, members: frozenset[str] = frozenset()) -> bool:
    """Return whether code computes a sum or an extreme that involves none of the loop variables ``members``."""
    match node:
        case ast.AugAssign(op=ast.Add() | ast.Sub()):
            return True
        case ast.Call(func=ast.Name(id="sum" | "max" | "min"), args=[argument]):
            return members.isdisjoint(_list_names(argument))
        case ast.For(target=target):
            members |= _list_names(target)
        case ast.GeneratorExp(generators=clauses) | ast.ListComp(generators=clauses):
            members = members.union(*(_list_names(clause.target) for clause in clauses))
    return any(_has_total(child, members) for child in ast.iter_child_nodes(node))


def _list_names(node: ast.AST) -> frozenset[str]:
    return frozenset(part.id for part in ast.walk(node) if isinstance(part, ast.Name))
