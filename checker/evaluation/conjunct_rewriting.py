"""Rewrites a predicate's source so that one call evaluates one conjunct. See `conjuncts` for the purpose.

The rewritten function asks a *selector* wherever the original forms a conjunction::

    all(p(n) for n in nodes)      all(p(n) for n in selector.select(nodes))
    a and b                       a or b alone, according to selector.choose(2)
    for n in nodes: if ...        for n in selector.select(nodes): if ...
    several such statements       one of them, after the assignments and early returns that precede it
    messages.of(Ack) in a loop    selector.defer(messages.of)(Ack)
    helper(s)                     selector.resolve(helper)(s)

``not any(...)`` and ``not (a or b)`` are the duals. The rewriting guarantees one implication: if the function returns
``True`` for every selection, the original returns ``True``. That requires conjuncts not to influence each other. A
variable that one conjunct assigns is therefore unbound in the others, and the selector watches shared objects.
"""

import ast
import builtins
import linecache
import warnings
from collections.abc import Iterable, Iterator
from copy import deepcopy
from functools import lru_cache
from itertools import count
from types import CodeType
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.conditions import because
from zabcheck.checker.dsl.primitives import require

if TYPE_CHECKING:
    from types import FunctionType

# The free variable that holds the selector.
SELECTOR = "__selector"

_KNOWN_FUNCTIONS = {"all": all, "any": any, "map": map, "because": because, "require": require}


class _UnsupportedError(Exception):
    """The function uses syntax through which one conjunct could influence another."""


def rewrite_function(function: FunctionType, *, for_sets: bool = False) -> CodeType | None:
    """Return the rewritten code of ``function``, or ``None`` if its source is unavailable or unsupported.

    ``for_sets`` adds the forms of loops over messages, `SetOf.of` and ``match``, which older checkpoints do not split.
    """
    code = function.__code__
    if "__class__" in code.co_freevars or (node := _find_definition(code)) is None:
        return None
    local_names = {*code.co_varnames, *code.co_cellvars, *code.co_freevars}
    for part in ast.walk(node):
        name = getattr(part, "id", None) or getattr(part, "attr", None) or getattr(part, "arg", None) or ""
        is_private = name.startswith("__") and not name.endswith("__")  # mangled inside a class
        if is_private or isinstance(part, (ast.NamedExpr, ast.Yield, ast.YieldFrom, ast.Await)):
            return None
        if isinstance(part, ast.Match) and not for_sets:
            return None
        if isinstance(part, ast.arg) or isinstance(getattr(part, "ctx", None), ast.Store):
            local_names.add(name)
    namespace = vars(builtins) | function.__globals__
    known = {n for n, f in _KNOWN_FUNCTIONS.items() if namespace.get(n) is f and n not in local_names}
    body: list[ast.stmt] = [ast.Return(node.body)] if isinstance(node, ast.Lambda) else node.body
    parameters = {part.arg for part in ast.walk(node.args) if isinstance(part, ast.arg)}
    module: Any = ast.parse(f"def __outer({', '.join((SELECTOR, *code.co_freevars))}):\n def __inner(): pass")
    inner = module.body[0].body[0]
    try:
        inner.args, inner.body = node.args, _Rewriter(known).rewrite_block(deepcopy(body), parameters)
        if for_sets:
            _defer_queries(inner)
        compiled = _compile(ast.fix_missing_locations(module), code.co_filename)
    except _UnsupportedError, SyntaxError, RecursionError:
        return None
    return next(nested for nested in _walk_code(compiled) if nested.co_name == "__inner")


def _compile(module: ast.Module, file: str) -> CodeType:
    with warnings.catch_warnings(action="ignore"):  # the import has shown them
        return compile(module, file, "exec", dont_inherit=True)


def _walk_code(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _walk_code(constant)


@lru_cache(8)
def _index_source(source: str) -> tuple[list[ast.FunctionDef | ast.Lambda], frozenset[CodeType]]:
    """Return the function definitions of a module and the code objects that they compile to."""
    try:
        with warnings.catch_warnings(action="ignore"):
            module = ast.parse(source)
        codes = frozenset(_walk_code(_compile(module, "<model>")))
    except SyntaxError, ValueError:
        return [], frozenset()
    return [node for node in ast.walk(module) if isinstance(node, (ast.FunctionDef, ast.Lambda))], codes


def _find_definition(code: CodeType) -> ast.FunctionDef | ast.Lambda | None:
    """Return the definition of ``code``, unless it is ambiguous or the file has changed since its import."""
    linecache.checkcache(code.co_filename)
    definitions, codes = _index_source("".join(linecache.getlines(code.co_filename)))
    candidates = [
        node
        for node in definitions
        if getattr(node, "name", "<lambda>") == code.co_name
        if min(n.lineno for n in (node, *getattr(node, "decorator_list", ()))) == code.co_firstlineno
    ]
    return candidates[0] if len(candidates) == 1 and code in codes else None


def _fill(template: str, origin: ast.AST, operand: ast.expr | None = None) -> Any:
    """Parse a statement that has the position of ``origin``, and substitute ``operand`` for its ``...``."""

    class Substitution(ast.NodeTransformer):
        def visit_Constant(self, node: ast.Constant) -> ast.expr:
            return operand if operand and node.value is ... else node

    statement = ast.parse(template).body[0]
    for node in ast.walk(statement):
        ast.copy_location(node, origin)
    return Substitution().visit(statement)


def _call_selector(method: str, argument: ast.expr) -> ast.expr:
    call: ast.expr = _fill(f"{SELECTOR}.{method}(...)", argument, argument).value
    return call


def _walk_statements(statements: Iterable[ast.stmt]) -> Iterator[ast.stmt]:
    return (node for top in statements for node in ast.walk(top) if isinstance(node, ast.stmt))


def _list_targets(statement: ast.stmt) -> list[ast.AST]:
    """Return the nodes of the targets that an assignment, a loop or the patterns of a ``match`` bind."""
    if isinstance(statement, ast.Match):
        return [node for case in statement.cases for node in ast.walk(case.pattern)]
    targets = [statement.target] if hasattr(statement, "target") else getattr(statement, "targets", [])
    return [node for target in targets for node in ast.walk(target)]


def _list_bound_names(statements: Iterable[ast.stmt]) -> set[str]:
    nodes = [node for statement in _walk_statements(statements) for node in _list_targets(statement)]
    captures = {node.name for node in nodes if isinstance(node, ast.MatchAs) and node.name}
    return captures | {node.id for node in nodes if isinstance(node, ast.Name)}


class _Rewriter:
    """Rewrites one function in place. ``known`` are the names in `_KNOWN_FUNCTIONS` that it does not shadow."""

    def __init__(self, known: set[str]) -> None:
        self._known = known
        self._variables = (f"__choice{number}" for number in count())

    def _get_called_name(self, node: ast.AST | None) -> str:
        """Return the name of the known function that ``node`` calls, or ``""``."""
        name = getattr(node.func, "id", "") if isinstance(node, ast.Call) else ""
        return name if name in self._known else ""

    def _is_failure(self, statement: ast.stmt) -> bool:
        """Return whether a statement ends the function with a false result, always or under a condition."""
        match statement:
            case ast.Return(value=ast.Constant(value=False)) | ast.Assert():
                return True
            case ast.Return(value=value) | ast.Expr(value=value):
                return self._get_called_name(value) in ("because", "require")
        return False

    def _is_conjunct(self, statement: ast.stmt) -> bool:
        """Return whether a statement can fail, and otherwise always continues with the next statement."""
        parts = list(_walk_statements([statement]))
        loops = [part for part in parts if isinstance(part, ast.For)]
        in_loops = set(_walk_statements(loops))
        return any(map(self._is_failure, parts)) and not any(
            (isinstance(part, ast.Return) and not self._is_failure(part))
            or (isinstance(part, ast.Continue) and part not in in_loops)
            for part in parts
        )

    def rewrite_block(self, statements: list[ast.stmt], bound: set[str]) -> list[ast.stmt]:
        """Make a block run one conjunct and the other statements before it. ``bound`` are the enclosing variables."""
        conjuncts = [s for s in statements if s is statements[-1] or self._is_conjunct(s)]
        bound = bound | _list_bound_names(s for s in statements if s not in conjuncts)
        if not bound.isdisjoint(_list_bound_names(conjuncts)):
            raise _UnsupportedError
        choice, block = next(self._variables), []
        for statement in statements:
            if statement not in conjuncts:
                block.append(self._rewrite_shared(statement))
            elif len(conjuncts) == 1:
                block.append(self._rewrite_conjunct(statement, bound))
            else:
                option = conjuncts.index(statement)
                if option == 0:
                    block.append(_fill(f"{choice} = {SELECTOR}.choose({len(conjuncts)})", statement))
                branch = _fill(f"if {choice} in (None, {option}): pass", statement)
                branch.body = [self._rewrite_conjunct(statement, bound)]
                if statement is not statements[-1]:
                    branch.body.append(_fill(f"if {choice} is not None: return True", statement))
                block.append(branch)
        return block

    def _rewrite_conjunct(self, statement: ast.stmt, bound: set[str]) -> ast.stmt:
        match statement:
            case ast.For(orelse=[]):
                _require_plain_targets(statement)
                if any(
                    isinstance(part, ast.Return) and not self._is_failure(part)
                    for part in _walk_statements(statement.body)
                ):
                    raise _UnsupportedError
                statement.iter = _call_selector("select", statement.iter)
                targets = {node.id for node in _list_targets(statement) if isinstance(node, ast.Name)}
                statement.body = self.rewrite_block(statement.body, bound | targets)
            case ast.If(body=[ast.Return() as only], orelse=[]) if self._is_failure(only):
                statement.test = self._rewrite_condition(statement.test, wanted=False)
            case ast.If():
                statement.body = self.rewrite_block(statement.body, bound)
                statement.orelse = self.rewrite_block(statement.orelse, bound)
            case _:
                return self._rewrite_shared(statement)
        return statement

    def _rewrite_shared(self, statement: ast.stmt) -> ast.stmt:
        """Rewrite a statement that several conjuncts may run, so that the selector sees each assigned object."""
        match statement:
            case ast.Assign(value=value) | ast.AnnAssign(value=ast.expr() as value):
                _require_plain_targets(statement)
                statement.value = _call_selector("share", value)
            case ast.If():
                statement.body = list(map(self._rewrite_shared, statement.body))
                statement.orelse = list(map(self._rewrite_shared, statement.orelse))
            case ast.Match():
                _require_plain_targets(statement)
                statement.subject = _call_selector("share", statement.subject)
                for case in statement.cases:
                    case.body = list(map(self._rewrite_shared, case.body))
            case ast.Return(value=ast.expr() as value):
                statement.value = self._rewrite_condition(value, wanted=True)
            case ast.Continue() | ast.Pass() | ast.Expr(value=ast.Constant()):
                pass
            case _ if not self._is_failure(statement):
                raise _UnsupportedError
        return statement

    def _rewrite_condition(self, node: ast.expr, *, wanted: bool) -> ast.expr:
        """Rewrite an expression so that it has the truth value ``wanted`` if it has that value in every selection."""
        name = self._get_called_name(node)
        match node:
            case ast.UnaryOp(op=ast.Not()):
                node.operand = self._rewrite_condition(node.operand, wanted=not wanted)
            case ast.IfExp():
                node.body = self._rewrite_condition(node.body, wanted=wanted)
                node.orelse = self._rewrite_condition(node.orelse, wanted=wanted)
            case ast.BoolOp(op=op) if isinstance(op, ast.And) == wanted:
                self._rewrite_operands(node, wanted=wanted)
            case ast.BoolOp(values=values):  # an implication: only its conclusion is a conjunction
                last = -2 if self._get_called_name(values[-1]) == "because" else -1
                values[last] = self._rewrite_condition(values[last], wanted=wanted)
            case ast.Call(args=[members], keywords=[]) if name == ("all" if wanted else "any"):
                node.args = [self._rewrite_members(members, wanted=wanted)]
            case ast.Call() if wanted and not name:
                is_method = isinstance(node.func, ast.Attribute)
                if not is_method and any(isinstance(part, ast.Call) for part in ast.walk(node.func)):
                    node.func = _call_selector("share_captured", node.func)  # the helper may be new
                node.func = _call_selector("resolve", node.func)
        return node

    def _rewrite_operands(self, node: ast.BoolOp, *, wanted: bool) -> None:
        """Replace the operands that are not chosen by the neutral value, ``wanted``."""
        choice = next(self._variables)
        for option, operand in enumerate(node.values):
            chosen = choice if option else f"({choice} := {SELECTOR}.choose({len(node.values)}))"
            template = f"... if {chosen} in (None, {option}) else {wanted}"
            node.values[option] = _fill(
                template, operand, self._rewrite_condition(operand, wanted=wanted)
            ).value

    def _rewrite_members(self, node: ast.expr, *, wanted: bool) -> ast.expr:
        """Rewrite the argument of ``all`` or ``any``."""
        match node:
            case ast.GeneratorExp() | ast.ListComp():
                for clause in node.generators:
                    clause.iter = _call_selector("select", clause.iter)
                node.elt = self._rewrite_condition(node.elt, wanted=wanted)
            case ast.Call(args=[function, members], keywords=[]) if self._get_called_name(node) == "map":
                if _is_stateless(function) and not isinstance(members, ast.Starred):
                    node.args = [function, _call_selector("select", members)]
            case ast.Starred():
                raise _UnsupportedError
            case _:
                return _call_selector("select", node)
        return node


def _defer_queries(function: ast.FunctionDef) -> None:
    """Defer each call of a method ``of`` whose result is only passed to ``select``, directly or through a variable."""
    nodes = list(ast.walk(function))
    selected = [argument for node in nodes if (argument := _get_selector_argument(node, "select"))]
    used_otherwise = {
        node.id
        for node in nodes
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load) and node not in selected
    }
    for node in nodes:
        match node:
            case ast.Assign(targets=[ast.Name(id=name)], value=value) if name not in used_otherwise:
                call = _get_selector_argument(value, "share")
                # A filter by attributes can raise an exception, which would be lost if no loop is reached.
                if isinstance(call, ast.Call) and not call.keywords:
                    selected.append(call)
    for call in selected:
        if isinstance(call, ast.Call) and getattr(call.func, "attr", "") == "of":
            call.func = _call_selector("defer", call.func)


def _get_selector_argument(node: ast.AST, method: str) -> ast.expr | None:
    """Return the argument of ``node`` if it calls that method of the selector."""
    match node:
        case ast.Call(func=ast.Attribute(value=ast.Name(id=owner), attr=name)) if (owner, name) == (
            SELECTOR,
            method,
        ):
            return node.args[0]
    return None


def _is_stateless(function: ast.expr) -> bool:
    """Return whether an expression for a function creates no object that the function's calls share."""
    if isinstance(function, ast.Lambda):
        return not (function.args.defaults or function.args.kw_defaults)
    return isinstance(function, ast.Name)


def _require_plain_targets(statement: ast.stmt) -> None:
    """Reject a statement that assigns to an attribute or an item, or that builds a container with ``*`` or ``**``."""
    is_match = isinstance(statement, ast.Match)
    rejected = (ast.MatchStar, ast.MatchMapping) if is_match else (ast.Attribute, ast.Subscript, ast.Starred)
    if any(isinstance(node, rejected) for node in _list_targets(statement)):
        raise _UnsupportedError
