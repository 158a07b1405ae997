"""Records and inverts the branches of model/zookeeper/protocol/.

The names are those of untaken_branches.toml, which `coverage` measures. It cannot invert a condition, so the functions
are compiled again, with a call at each branch.
"""

import __future__

import ast
import importlib
import inspect
import pkgutil
from collections import Counter
from contextlib import contextmanager
from functools import cache
from types import CodeType

from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.model.zookeeper import protocol

HOOK = "_branch"


class _Instrumenter(ast.NodeTransformer):
    """Passes the outcome of each condition, loop and case of one function through `HOOK`."""

    def __init__(self, prefix):
        self.conditions = []
        self._prefix, self._seen = prefix, Counter()

    def _declare(self, node):
        name = f"{self._prefix}: {ast.unparse(node).splitlines()[0].removesuffix(':')}"
        self._seen[name] += 1
        self.conditions.append(name + f" #{self._seen[name]}" * (self._seen[name] > 1))
        return self.conditions[-1]

    def visit_If(self, node):
        condition = self._declare(node)
        self.generic_visit(node)
        node.test = _call_hook(condition, node.test)
        return node

    def visit_While(self, node):
        return self.visit_If(node)

    def visit_For(self, node):
        condition = self._declare(node)
        self.generic_visit(node)
        node.body.insert(0, _mark(condition, outcome=True))
        node.orelse.insert(0, _mark(condition, outcome=False))
        return node

    def visit_Match(self, node):
        earlier = []
        for case in node.cases:
            own = [] if ast.unparse(case.pattern) == "_" else [self._declare(case)]
            self.generic_visit(case)
            case.body[:0] = [_mark(each, outcome=each in own) for each in earlier + own]
            earlier += own
        return node


def _call_hook(condition, value):
    return ast.Call(ast.Name(HOOK, ast.Load()), [ast.Constant(condition), value], [])


def _mark(condition, *, outcome):
    return ast.Expr(_call_hook(condition, ast.Constant(outcome)))


@cache
def _compile_functions():
    """Return each function of the protocol, with its instrumented code and its conditions."""
    compiled = []
    for file in pkgutil.iter_modules(protocol.__path__):
        module = importlib.import_module(f"{protocol.__name__}.{file.name}")
        for node in ast.parse(inspect.getsource(module)).body:
            if isinstance(node, ast.FunctionDef):
                instrumenter = _Instrumenter(f"{file.name}.py {node.name}")
                tree = ast.fix_missing_locations(ast.Module([instrumenter.visit(node)], []))
                outer = compile(tree, module.__file__, "exec", __future__.annotations.compiler_flag)
                (code,) = (c for c in outer.co_consts if isinstance(c, CodeType) and c.co_name == node.name)
                compiled.append((getattr(module, node.name), code, instrumenter.conditions))
    return compiled


def name_branch(condition, value):
    return f"{condition} -> {'true' if value else 'false'}"


def list_branches():
    conditions = (condition for _, _, conditions in _compile_functions() for condition in conditions)
    return [name_branch(condition, value) for condition in conditions for value in (True, False)]


@contextmanager
def intercept(hook):
    """Call ``hook(branch)`` at each branch. If it returns true, an ``if`` or a ``while`` takes its other branch."""

    def decide(condition, value):
        return not value if hook(name_branch(condition, value)) else value

    originals = [(function, function.__code__) for function, _, _ in _compile_functions()]
    for function, code, _ in _compile_functions():
        function.__globals__[HOOK] = decide
        function.__code__ = code
    try:
        yield
    finally:
        for function, code in originals:
            function.__code__ = code
            function.__globals__.pop(HOOK, None)


def trace_branches(run):
    """Return the branches that each step of a run takes.

    The run has already tested the premises of the reductions, so no handler executes on an artificial server here.
    """
    taken, hits = [], set()
    evaluator = Evaluator(run.evaluator.model, run.evaluator.scope, run.evaluator.selection, hits.clear)
    with intercept(hits.add):
        for state, step in zip(run.states, run.path, strict=False):
            evaluator.take_step(state, step)  # polls before each choice, which forgets the others' branches
            taken.append(frozenset(hits))
    return taken
