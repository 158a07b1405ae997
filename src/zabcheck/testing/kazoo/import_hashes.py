"""Searches the user's source for the hashes that `hashes` cannot mark: those at import, and calls of ``__hash__``.

A hashed value is assumed to contain a string, unless the source shows that it is made of numbers.
"""

import ast
import inspect
import linecache
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from importlib.util import resolve_name
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

from zabcheck.checker import ContractError
from zabcheck.testing.kazoo.source_lines import is_installed, is_user_module

if TYPE_CHECKING:
    Namespace = dict[str, Any]

STABLE_HASH_REMEDY = "use a hash that is the same in every process, such as zlib.crc32(text.encode())"

# The value of a local variable before its first assignment.
_LOCAL = object()

# These call the functions that are passed to them.
_HIGHER_ORDER_FUNCTIONS = frozenset({"map", "filter", "sorted", "sort", "min", "max", "groupby"})


def reject_hashes_at_import(namespaces: Iterable[Namespace]) -> None:
    """Raise `ContractError` if one of the user's modules, or one that they import, hashes a string at import."""
    worklist, seen = list(namespaces), set()
    search = _Search("a hash() that may differ between processes is computed at import")
    for namespace in worklist:  # grows
        if id(namespace) not in seen and _is_own(namespace):
            seen.add(id(namespace))
            tree = _parse(namespace["__file__"])
            search.visit(tree.body, namespace, set())
            worklist += map(vars, _iterate_imported_modules(tree, namespace.get("__package__") or ""))


def reject_hash_method_calls(function: FunctionType) -> None:
    """Raise `ContractError` if a function of the user calls ``__hash__``, except for hashing or equality."""
    if _is_own_function(function) and (definition := _find_definition(function)):
        search = _Search("__hash__() is called, and its result may differ between processes", is_import=False)
        search.visit([definition], function.__globals__, set())


def _is_own(namespace: Namespace) -> bool:
    file = namespace.get("__file__")
    return isinstance(file, str) and is_user_module(str(namespace.get("__name__"))) and not is_installed(file)


def _is_own_function(value: Any) -> bool:
    return type(value) is FunctionType and _is_own(value.__globals__)


def _parse(file: str) -> ast.Module:
    linecache.checkcache(file)
    return _parse_source("".join(linecache.getlines(file)) if file.endswith(".py") else "")


@cache
def _parse_source(source: str) -> ast.Module:
    try:
        return ast.parse(source)
    except SyntaxError:  # edited since the import
        return ast.parse("")


@cache
def _list_nodes(tree: ast.AST, *kinds: type) -> list[Any]:
    return [node for node in ast.walk(tree) if isinstance(node, kinds)]


def _iterate_imported_modules(tree: ast.Module, package: str) -> Iterator[ModuleType]:
    for node in _list_nodes(tree, ast.Import, ast.ImportFrom):
        names = [alias.name for alias in node.names]
        if isinstance(node, ast.ImportFrom):
            with suppress(ImportError):
                parent = resolve_name("." * node.level + (node.module or ""), package)
                names = [parent, *(f"{parent}.{name}" for name in names)]
        yield from (module for module in map(sys.modules.get, names) if type(module) is ModuleType)


def _find_definition(function: FunctionType) -> ast.FunctionDef | ast.Lambda | None:
    code = function.__code__
    for node in _list_nodes(_parse(code.co_filename), ast.FunctionDef, ast.Lambda):
        first = min(part.lineno for part in (node, *getattr(node, "decorator_list", ())))
        if (first, getattr(node, "name", "<lambda>")) == (code.co_firstlineno, code.co_name):
            return node  # type: ignore[no-any-return] # one of the two kinds
    return None


@cache
def _list_hash_attributes(tree: ast.Module) -> set[str]:
    """Return the attributes that ``__hash__`` methods read, which may cache a hash."""
    methods = (node for node in _list_nodes(tree, ast.FunctionDef) if node.name == "__hash__")
    return {node.attr for method in methods for node in _list_nodes(method, ast.Attribute)}


def _resolve(node: ast.expr, namespace: Namespace) -> Any:
    """Return the object that an expression names, if known. A class stands for a new instance."""
    match node:
        case ast.Name(id=name):
            return namespace.get(name, hash if name == "hash" else None)
        case ast.Attribute(value=owner, attr=name):
            value = inspect.getattr_static(_resolve(owner, namespace), name, None)
            return value.__func__ if type(value) in (staticmethod, classmethod) else value
        case ast.Call(func=function) if issubclass(type(kind := _resolve(function, namespace)), type):
            return kind
    return None


def _is_numeric_value(value: object) -> bool:
    if type(value) in (tuple, list, set, frozenset):
        return all(map(_is_numeric_value, value))  # type: ignore[call-overload] # iterable
    return type(value) in (int, bool, float, range)


def _is_numeric(expression: ast.expr, namespace: Namespace, numeric: set[str]) -> bool:
    """Return whether an expression has only numbers, given the local variables that are ``numeric``."""
    return not _list_nodes(expression, ast.JoinedStr, ast.Attribute) and all(
        _is_numeric_value(node.value)
        if isinstance(node, ast.Constant)
        else node.id in (*numeric, "range") or _is_numeric_value(namespace.get(node.id))
        for node in _list_nodes(expression, ast.Constant, ast.Name)
    )


class _Search:
    """A search through the code that runs at import, or else through one function and those nested in it."""

    def __init__(self, message: str, *, is_import: bool = True) -> None:
        self._message = message
        self._is_import = is_import
        self._followed: set[tuple[object, bool]] = set()

    def visit(self, nodes: Iterable[ast.AST], namespace: Namespace, numeric: set[str]) -> None:
        for node in nodes:
            children: Iterable[ast.AST] = ast.iter_child_nodes(node)
            match node:
                case (
                    ast.FunctionDef(name="__hash__" | "__eq__" | "__ne__")
                    | ast.If(test=ast.Compare(left=ast.Name(id="__name__")))
                ):
                    continue
                case ast.Assign(targets=[ast.Attribute(attr=name)]) if name in _list_hash_attributes(
                    _parse(namespace["__file__"])
                ):
                    continue
                case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.Lambda() if self._is_import:
                    children = [node.args, *getattr(node, "decorator_list", ())]
                    for decorator in getattr(node, "decorator_list", ()):
                        self._visit_decorator(decorator, namespace)
                case ast.Assign(targets=[ast.Name(id=name)], value=value) if namespace.get(name, 0) is _LOCAL:
                    namespace[name] = _resolve(value, namespace)
                case ast.Call():
                    self._visit_call(node, namespace, numeric)
            loops = [loop for loop in getattr(node, "generators", [node]) if hasattr(loop, "iter")]
            targets = (loop.target for loop in loops if _is_numeric(loop.iter, namespace, numeric))
            counters = {name.id for target in targets for name in _list_nodes(target, ast.Name)}
            self.visit(children, namespace, numeric | counters)

    def _visit_decorator(self, decorator: ast.expr, namespace: Namespace) -> None:
        """Visit a decorator or, if it has arguments, the functions that it defines, one of which is applied."""
        if not isinstance(decorator, ast.Call):
            self._visit_call(ast.Call(decorator, [], []), namespace, set())
        elif _is_own_function(factory := _resolve(decorator.func, namespace)):
            for node in ast.iter_child_nodes(_find_definition(factory) or ast.Pass()):
                if isinstance(node, ast.FunctionDef):
                    self._visit_body(node, factory.__globals__, is_numeric=False)

    def _visit_call(self, call: ast.Call, namespace: Namespace, numeric: set[str]) -> None:
        callees, arguments = [call.func], [*call.args, *(keyword.value for keyword in call.keywords)]
        if getattr(call.func, "id", getattr(call.func, "attr", "")) in _HIGHER_ORDER_FUNCTIONS:
            callees += [*call.args[:1], *arguments[len(call.args) :]]
        for callee in callees:
            operands = [argument for argument in arguments if argument is not callee]
            value = _resolve(callee, namespace) if self._is_import else None
            is_method = isinstance(callee, ast.Attribute) and callee.attr == "__hash__"
            if isinstance(callee, ast.Attribute) and is_method:
                operands = operands or [callee.value]
            is_numeric = bool(operands) and all(_is_numeric(one, namespace, numeric) for one in operands)
            if (is_method or value is hash) and not is_numeric:
                where = f"{namespace['__file__']}:{callee.lineno}"
                raise ContractError(self._message, where=where, remedy=STABLE_HASH_REMEDY)
            if isinstance(callee, ast.Lambda) and self._is_import:
                self._visit_body(callee, namespace, is_numeric=is_numeric)
            elif issubclass(type(value), type):
                for name in ("__new__", "__init__", "__post_init__"):
                    self._follow(inspect.getattr_static(value, name, None), value, is_numeric=is_numeric)
            else:
                owner = _resolve(callee.value, namespace) if isinstance(callee, ast.Attribute) else None
                self._follow(value, owner, is_numeric=is_numeric)

    def _follow(self, function: Any, owner: object, *, is_numeric: bool) -> None:
        """Visit a function that is called at import, and the functions that it wraps."""
        if function is None or (id(function), is_numeric) in self._followed:
            return
        self._followed.add((id(function), is_numeric))
        self._follow(inspect.getattr_static(function, "__wrapped__", None), owner, is_numeric=is_numeric)
        if _is_own_function(function) and (definition := _find_definition(function)):
            self._visit_body(definition, function.__globals__, owner, is_numeric=is_numeric)

    def _visit_body(
        self,
        definition: ast.FunctionDef | ast.Lambda,
        namespace: Namespace,
        owner: object = None,
        *,
        is_numeric: bool,
    ) -> None:
        parameters = {argument.arg for argument in _list_nodes(definition.args, ast.arg)}
        assigned = {node.id for node in _list_nodes(definition, ast.Name) if isinstance(node.ctx, ast.Store)}
        scope = namespace | dict.fromkeys(parameters | assigned, _LOCAL) | {"self": owner, "cls": owner}
        body = definition.body if isinstance(definition.body, list) else [definition.body]
        self.visit(body, scope, parameters - assigned - {"self", "cls"} if is_numeric else set())
