"""Recognizes loops whose result cannot depend on the order of iteration, such as ``sum(d.values())``.

The analysis only saves time: any other loop is tested by running it in several orders. It assumes that the items are
totally ordered unless `_has_ties` finds a class, and that attribute reads and `_PURE_METHODS` raise nothing and have no
side effects.
`find_chosen_attribute` recognizes the narrower case in which only one item is used.
"""

import ast
import builtins
import dataclasses
import dis
import linecache
from collections.abc import Callable, Iterable, Iterator, MappingView
from functools import lru_cache
from inspect import getmodule
from itertools import islice, product, starmap, takewhile
from traceback import walk_stack
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl import primitives
from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.dsl.proxy_classes import StateProxy
from zabcheck.checker.dsl.values import is_generated_method
from zabcheck.checker.errors import CHECKER_DIR

if TYPE_CHECKING:
    from types import CodeType, FrameType


# Functions of one iterable that ignore its order. With a key function, ties would be broken by order.
_REDUCERS = frozenset({"all", "any", "choose", "frozenset", "len", "max", "min", "set", "sorted", "sum"})
# Those that keep the first of several items that compare equal.
_SELECTORS = frozenset({"frozenset", "max", "min", "set", "sorted"})
_PURE_FUNCTIONS = (_REDUCERS - {"choose"}) | {"abs", "bool", "isinstance", "list", "range", "tuple"}
_PURE_METHODS = frozenset({"get", "items", "keys", "values"})
_KNOWN_FUNCTIONS = vars(builtins) | {
    name: vars(primitives)[name] for name in ("because", "choose", "require")
}

# By id of the code object, which the entry keeps alive, instruction offset and test.
_results: dict[tuple[int, int, object], tuple[Any, CodeType]] = {}


def is_order_independent(frame: FrameType) -> bool:
    """Return whether the iteration that ``frame`` is starting has the same effect in any order."""
    return _test_site(frame, _Site.is_order_independent)


def find_chosen_attribute(frame: FrameType) -> str:
    """Return the attribute from which `choose` selects, if ``frame`` is starting to list its options."""
    return _test_site(frame, _Site.find_chosen_attribute)


def _test_site[T](frame: FrameType, test: Callable[[_Site], T]) -> T:
    key = id(frame.f_code), frame.f_lasti, test
    if key not in _results:
        _results[key] = test(_Site(frame)), frame.f_code
    result: T = _results[key][0]
    return result


@lru_cache(8)
def _map_parents(source: str) -> dict[Any, Any]:
    """Return the parent of each node of a module's syntax tree."""
    try:
        tree = ast.parse(source)
    except SyntaxError, ValueError:
        return {}
    return {child: node for node in ast.walk(tree) for child in ast.iter_child_nodes(node)}


def _has_ties(cls: object) -> bool:
    """Return whether ``cls`` is a model's class with distinguishable instances that ``<`` or ``==`` treat alike."""
    if not isinstance(cls, type) or is_shipped_module(cls.__module__):
        return False
    if not dataclasses.is_dataclass(cls):
        return issubclass(cls, (tuple, int, str)) and any(
            hasattr(m, "__code__") for m in (cls.__lt__, cls.__eq__)
        )
    parameters = cls.__dataclass_params__  # type: ignore[attr-defined]
    return (
        (parameters.order and not parameters.frozen)
        or not all(f.compare for f in dataclasses.fields(cls))
        or any(hasattr(m, "__code__") and not is_generated_method(m) for m in (cls.__lt__, cls.__eq__))  # type: ignore[operator]
    )


def _list_visible_globals(frame: FrameType) -> list[object]:
    """Return the globals of the running model functions, and those of the modules from which they import."""
    stack = (caller for caller, _ in walk_stack(frame))
    callers = takewhile(lambda caller: not caller.f_code.co_filename.startswith(CHECKER_DIR), stack)
    values = [value for caller in callers for value in caller.f_globals.values()]
    modules = {value for value in values if isinstance(value, ModuleType)}
    modules |= {m for value in values if isinstance(value, (FunctionType, type)) and (m := getmodule(value))}
    return values + [value for module in modules for value in vars(module).values()]


def _is_used_outside_loops(node: ast.AST, name: str) -> bool:
    """Return whether the variable ``name`` is used anywhere but in a loop or comprehension that binds it."""
    if isinstance(node, ast.Name):
        return node.id == name
    children: Iterable[ast.AST] = ast.iter_child_nodes(node)
    for loop in [node] if isinstance(node, ast.For) else getattr(node, "generators", ()):
        if _is_used_outside_loops(loop.target, name):
            children = [loop.iter, *getattr(loop, "orelse", ())]
            break
    return any(_is_used_outside_loops(child, name) for child in children)


class _Site:
    """The instruction that starts an iteration, and the syntax around it."""

    def __init__(self, frame: FrameType) -> None:
        self._frame = frame
        self._has_ties = any(map(_has_ties, _list_visible_globals(frame)))
        linecache.checkcache(frame.f_code.co_filename)
        self._parents = _map_parents("".join(linecache.getlines(frame.f_code.co_filename)))

    def _find_node(self) -> ast.AST | None:
        """Return the innermost expression or loop that has the instruction's position."""
        span = next(islice(self._frame.f_code.co_positions(), self._frame.f_lasti // 2, None))
        nodes = [
            node
            for node in self._parents
            if isinstance(node, (ast.expr, ast.For))
            and (node.lineno, node.end_lineno, node.col_offset, node.end_col_offset) == span
        ]
        return nodes[-1] if nodes else None

    def find_chosen_attribute(self) -> str:
        """Recognize ``choose(s.d)``, also with a view of the dict, or through ``sorted``, ``list`` or ``tuple``."""
        match node := self._find_node():
            case (
                ast.Call(args=[ast.Attribute(attr=attribute)])
                | ast.Call(
                    args=[
                        ast.Call(
                            func=ast.Attribute(ast.Attribute(attr=attribute), "keys" | "items" | "values")
                        )
                    ]
                )
            ):
                while isinstance(node, ast.Call) and len(node.args) == 1 and not node.keywords:
                    if (name := self._resolve(node.func)) not in ("list", "sorted", "tuple"):
                        return attribute if name == "choose" else ""
                    node = self._parents[node]
        return ""

    def is_order_independent(self) -> bool:
        if (node := self._find_node()) is None:
            return False
        opname = dis.opname[self._frame.f_code.co_code[self._frame.f_lasti]]
        # A generator expression starts its iteration during the call that creates it.
        if opname != "GET_ITER" and not (opname == "CALL" and isinstance(node, ast.GeneratorExp)):
            return isinstance(node, ast.Call) and self._ignores_order(node) and self._is_stored(node.args[0])
        # Depending on the Python version, the instruction spans the loop or its iterable.
        is_loop = isinstance(node, (ast.For, ast.GeneratorExp, ast.ListComp, ast.SetComp, ast.DictComp))
        return self._ignores_order(node) if is_loop else self._is_used_without_order(node)

    def _is_stored(self, node: ast.expr) -> bool:
        """Return whether ``node`` is a part of the state or a view of one.

        An iterator, such as ``map(tuple, dicts)``, may use the order of a dict while the call consumes it.
        """
        match node:
            case ast.Attribute(owner) | ast.Subscript(owner):
                return self._is_stored(owner)
            case ast.Call(func=ast.Attribute(owner, method)):
                return method in _PURE_METHODS and self._is_stored(owner)
        return isinstance(self._frame.f_locals.get(getattr(node, "id", "")), (StateProxy, MappingView))

    def _ignores_order(self, node: ast.AST) -> bool:
        """Return whether a loop, comprehension or call ignores the order of its input."""
        match node:
            case ast.For():
                kinds = set(self._classify_statements(node.body, node))
                return kinds in ({"true"}, {"false"}, {"guard"}, {"sum"}) and not self._keeps_last_item(node)
            case ast.SetComp():
                return self._is_pure(node) and not self._has_ties
            case ast.GeneratorExp() | ast.ListComp():
                return self._is_pure(node) and self._is_used_without_order(node)
            case ast.Call(args=[_]) if all(k.arg in ("default", "reverse") for k in node.keywords):
                name = self._resolve(node.func)
                if name in ("list", "tuple"):
                    return self._is_used_without_order(node)
                return name in _REDUCERS and not (name in _SELECTORS and self._has_ties)
        return False

    def _is_used_without_order(self, node: ast.AST) -> bool:
        """Return whether the consumer of the iterable ``node`` ignores its order."""
        parent = self._parents[node]
        if isinstance(parent, ast.Call):
            return parent.args == [node] and self._ignores_order(parent)
        if isinstance(parent, (ast.For, ast.comprehension)) and parent.iter is node:
            return self._ignores_order(parent if isinstance(parent, ast.For) else self._parents[parent])
        return False

    def _classify_statements(self, statements: list[ast.stmt], loop: ast.For) -> Iterator[str]:
        """Yield the kind of each effect in a loop's body. Effects of one kind commute, except "other"."""
        for statement in statements:
            match statement:
                case ast.If(test=head) | ast.For(iter=head) if self._is_pure(head):
                    yield from self._classify_statements(statement.body + statement.orelse, loop)
                case ast.Return(value=ast.Constant(value=bool(result))):
                    yield "true" if result else "false"
                case ast.Return(value=ast.Call(func=function)) if self._resolve(function) == "because":
                    yield "false"
                case ast.Expr(value=ast.Call(func=function, args=[test])) if (
                    self._resolve(function) == "require"
                ):
                    yield "guard" if self._is_pure(test) else "other"
                case ast.AugAssign(target=ast.Name(id=name), op=ast.Add() | ast.Sub(), value=term):
                    yield ("sum" if self._is_pure(term) and self._is_running_total(name, loop) else "other")
                case ast.Continue() | ast.Pass():
                    pass
                case _:
                    yield "other"

    def _keeps_last_item(self, loop: ast.For) -> bool:
        """Return whether a target of ``loop`` or of an inner loop is not a variable, or is used after its loop."""
        targets = [
            part for node in ast.walk(loop) if isinstance(node, ast.For) for part in ast.walk(node.target)
        ]
        if any(isinstance(part, (ast.Attribute, ast.Subscript)) for part in targets):
            return True
        names = {part.id for part in targets if isinstance(part, ast.Name)}
        scope: ast.AST = loop
        while not isinstance(scope, (ast.FunctionDef, ast.Module)):
            scope = self._parents[scope]
            if any(starmap(_is_used_outside_loops, product(ast.iter_child_nodes(scope), names))):
                return True
        return False

    def _is_running_total(self, name: str, loop: ast.For) -> bool:
        """Return whether ``name`` starts as an int just before ``loop``, and is not read in it."""
        block = getattr(self._parents[loop], "body", [])
        match block[: block.index(loop)] if loop in block else []:
            case [*_, ast.Assign(targets=[ast.Name(id=target)], value=ast.Constant(value=int()))] if (
                target == name
            ):
                uses = [node for node in ast.walk(loop) if isinstance(node, ast.Name) and node.id == name]
                return all(getattr(self._parents[use], "target", None) is use for use in uses)
        return False

    def _is_pure(self, expression: ast.AST) -> bool:
        """Return whether ``expression`` has no side effects."""
        return not any(
            isinstance(node, (ast.NamedExpr, ast.Yield, ast.YieldFrom))
            or (isinstance(node, ast.Call) and not self._is_pure_function(node.func))
            for node in ast.walk(expression)
        )

    def _is_pure_function(self, function: ast.expr) -> bool:
        if isinstance(function, ast.Attribute):
            return function.attr in _PURE_METHODS
        return self._resolve(function) in _PURE_FUNCTIONS

    def _resolve(self, function: ast.expr) -> str:
        """Return the name of the builtin or primitive that ``function`` refers to, or ``""``."""
        if not isinstance(function, ast.Name) or function.id not in _KNOWN_FUNCTIONS:
            return ""
        known, code = _KNOWN_FUNCTIONS[function.id], self._frame.f_code
        is_local = function.id in (*code.co_varnames, *code.co_freevars, *code.co_cellvars)
        return "" if is_local or self._frame.f_globals.get(function.id, known) is not known else function.id
