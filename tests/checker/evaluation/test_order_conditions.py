"""Each condition under which the order of a dict may be left out of the state has a case that depends on it.

A case is the body of the function ``run``, or a module that defines it. It runs after the keys were inserted in any
order, and its possible results are compared with those in plain Python.
"""

import sys
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain, permutations
from operator import methodcaller
from textwrap import indent
from types import ModuleType

import pytest

from tests.checker.agreement import interpreted
from zabcheck.checker import Channel, ContractError, Model, SetOf, because, choose, require
from zabcheck.checker.dsl.declarations import Instance
from zabcheck.checker.dsl.primitives import NotEnabled
from zabcheck.checker.evaluation import dict_order
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.iteration_sites import find_chosen_attribute, is_order_independent
from zabcheck.checker.evaluation.selection import build_selection

KEYS = (1, 2, 3)
ORDERS = tuple(permutations(KEYS))


@dataclass(frozen=True)
class Scope:
    orders: tuple = ORDERS


@dataclass
class State:
    d: dict = field(default_factory=dict)
    e: dict = field(default_factory=dict)
    sent: SetOf = field(default_factory=SetOf)
    net: Channel = field(default_factory=Channel)
    x: object = 0
    y: object = 0
    out: str = ""

    # These use the order only when a caller consumes them.
    last_keys = property(lambda self: map(next, map(reversed, [self.d])))
    last_items = property(lambda self: map(methodcaller("popitem"), [self.d]))
    texts = property(lambda self: map(repr, [self.d]))

    def list_keys(self):
        return map(tuple, [self.d])


def fill(s, *keys):
    require(not s.d and not s.out)
    s.d.update({key: (key,) for key in keys})


def define(code, folder, **names):
    """Return ``run``. Its globals have no classes of this module, which could affect the analysis."""
    path = folder / "case.py"
    path.write_text(code if "def run(" in code else f"def run(s):\n{indent(code, '    ')}\n")
    names |= {"__name__": "case", "dataclass": dataclass, "field": field, "chain": chain}
    names = {"because": because, "choose": choose, "require": require} | names
    exec(compile(path.read_text(), path, "exec"), names)  # noqa: S102 - the case under test
    return names["run"]


def build(run):
    model = Model("orders", "inserts keys in any order", Scope)
    model.initial(lambda _: State())
    model.transition(over=lambda scope: scope.orders)(fill)

    @model.transition()
    def finish(s):
        require(s.d and not s.out)
        run(s)
        s.out = s.out or "done"

    model.final(lambda _: True)
    return model


def describe(s):
    return s.out, repr(s.x), repr(s.y), s.e.get(0), tuple(s.net), frozenset(s.sent)


def store_result(run):
    def step(s):
        result = run(s)
        s.out = "done" if result is None else repr(False if isinstance(result, because) else result)

    return step


def list_checked_results(run, orders=ORDERS):
    model, results = build(store_result(run)), set()
    model.invariant(name="observe")(lambda s: not s.out or results.add(describe(s)) is None)
    interpreted(model, Scope(orders))
    return results


def list_plain_results(run, orders=ORDERS):
    results = set()
    for keys in orders:
        fill(s := State(), *keys)
        try:
            store_result(run)(s)
        except NotEnabled:
            continue
        results.add(describe(s))
    return results


def choose_only(options):
    """Stand for `choose` in plain Python, among at most one option."""
    require(options)
    return options[0]


def loop(body, before="seen = []", after="return seen"):
    return f"{before}\nfor k in s.d:\n{indent(body, '    ')}\n{after}"


def with_class(header, members, result):
    return f"{header}\n{indent(members, '    ')}\ndef run(s):\n    return {result}"


NEVER_LESS = "def __lt__(self, other): return False"
ALWAYS_EQUAL = "def __eq__(self, other): return True\ndef __hash__(self): return 0"
FROZEN, UNCOMPARED = "@dataclass(frozen=True)\nclass T:", "k: int = field(compare=False)"

TIES = {
    "tuple": with_class("class T(tuple):", NEVER_LESS, "min(ITEMS[k] for k in s.d)")
    + "\nITEMS = [T([k]) for k in range(4)]",
    **{
        name: with_class(header, members, result) + "\nITEMS = [T(k) for k in range(4)]"
        for name, (header, members, result) in {
            "int": ("class T(int):", NEVER_LESS, "min(ITEMS[k] for k in s.d)"),
            "str": ("class T(str):", ALWAYS_EQUAL, "set(ITEMS[k] for k in s.d)"),
            "own order": (FROZEN, f"k: int\n{NEVER_LESS}", "min(ITEMS[k] for k in s.d)"),
            "own equality": (FROZEN, f"k: int\n{ALWAYS_EQUAL}", "set(ITEMS[k] for k in s.d)"),
            "uncompared field": (FROZEN, UNCOMPARED, "set(ITEMS[k] for k in s.d)"),
            "set comprehension": (FROZEN, UNCOMPARED, "{ITEMS[k] for k in s.d}"),
        }.items()
    },
    "identity": with_class(
        "@dataclass(order=True)\nclass T:", "k: int", "max(ITEMS[k] for k in s.d) is ITEMS[1]"
    )
    + "\nITEMS = [T(0) for k in range(4)]",
}
CALLS = {
    "after an independent site": "sum(s.d)\nreturn next(iter(s.d))",
    "list": "return list(s.d)",
    "list comprehension": "return [k for k in s.d]",
    "dict comprehension": "return {k: 0 for k in s.d}",
    "generator": "return tuple(k for k in s.d)",
    "start of a sum": "return sum(s.d.values(), ())",
    "key function": "return max(s.d, key=bool)",
    "local name": "sum = list\nreturn sum(s.d)",
    "name that a closure uses": "sum = list\n_ = lambda: sum\nreturn sum(s.d)",
    "free name": "sum = list\nreturn (lambda: sum(s.d))()",
    "global name": "sum = list\ndef run(s):\n    return sum(s.d)",
    "iterator in a call": "return sorted(map(tuple, [s.d]))",
    "iterator in a variable": "pairs = enumerate(chain(s.d))\nreturn max(pairs)",
    "iterator in a loop": "for t in enumerate(chain(s.d)):\n    if t == (0, 2):\n        return True",
    "iterator in a list": "rows = [map(tuple, [s.d])]\nreturn max(rows[0])",
    "iterator in a dict": "rows = {0: map(tuple, [s.d])}\nreturn max(rows.get(0))",
    "iterator from a method": "return max(s.list_keys())",
    "lazy reversal": "return max(s.last_keys)",
    "lazy popitem": "return max(s.last_items)",
    "lazy repr": "return max(s.texts)",
}
SIDE_EFFECTS = {
    "method": "seen = []\nany(seen.append(k) for k in s.d)\nreturn seen",
    "function": "seen = []\nnote = seen.append\nany(note(k) for k in s.d)\nreturn seen",
    "in a set comprehension": "seen = []\n{seen.append(k) for k in s.d}\nreturn seen",
    "assignment expression": "all(last := k for k in s.d)\nreturn last",
    "choose": "return any(choose(() if k == 1 else (True,)) for k in s.d)",
    "in a test": loop("if seen.append(k):\n    return True"),
    "in else": loop("if k > 3:\n    return True\nelse:\n    seen += [k]"),
    "in a guard": loop("require(not seen.append(k))"),
    "like a guard": loop("seen.append(k)"),
    "in a term": loop("total += k * next(weights)", "weights = iter((1, 2, 4))\ntotal = 0", "return total"),
    "yield": "def f(s):\n    for k in s.d:\n        require(not (yield k))\ndef run(s):\n    return list(f(s))",
    "yield from": "def f(s):\n    for k in s.d:\n        require(not (yield from [k]))\n"
    "def run(s):\n    return list(f(s))",
}
LOOPS = {
    "true or false": loop("if k == 1:\n    return True\nif k == 2:\n    return False"),
    "true or because": loop("if k == 1:\n    return True\nif k == 2:\n    return because('two')"),
    "guard or return": loop("require(k != 1)\nreturn True"),
    "two numbers": loop("if k == 1:\n    return 1\nif k == 2:\n    return 2"),
    "result of a call": loop("return abs(k)"),
    "sum and product": loop("total += k\ntotal *= 2", "total = 0", "return total"),
    "sum of strings": loop("total += 'abcd'[k]", "total = ''", "return total"),
    "sum after another variable": loop("total += 'abcd'[k]", "total = ''\ncount = 0", "return total"),
    "sum that is read": loop("total += total + k", "total = 0", "return total"),
    "variable after the loop": loop("require(k)", after="return k"),
    "variable in else": loop("require(k)", after="else:\n    return k"),
    "variable of an inner loop": loop("for v in s.d[k]:\n    require(v)", after="return v"),
    "variable in a later loop's iterable": loop("require(k)", after="return [k for k in (k,)]"),
    "variable of an outer loop too": f"for k in (0,):\n{indent(loop('require(k)', after='return k'), '    ')}",
    "item as the variable": "LAST = [0]\ndef f(s):\n    for LAST[0] in s.d:\n        require(True)\n"
    "def run(s):\n    return f(s) or LAST[0]",
    "field as the variable": "def f(s, d):\n    for s.x in d:\n        require(True)\ndef run(s):\n    f(s, s.d)",
}
# The outcomes that the test of other orders must tell apart.
OUTCOMES = {
    "only the last order": "return list(s.d) == [3, 2, 1]",
    "only the second order": "return list(s.d) == [1, 3, 2]",
    "second dict": "s.e = dict.fromkeys(sorted(s.d))\n_ = list(s.e)\nreturn list(s.d)",
    "largest size": "first = list(s.d) == [3, 1, 2]\ndel s.d[3]\n_ = list(s.d)\nreturn first",
    "type of a value": "s.x = 1 if next(iter(s.d)) == 1 else True",
    "type of an argument": "s.y = s.net.view(tuple.__add__, (1 if next(iter(s.d)) == 1 else True,))",
    "order of messages": "for k in s.d:\n    s.net.send(k)",
    "order of changes to one member": "for k in s.d:\n    (s.sent.add if k == 1 else s.sent.discard)(0)",
    "changes to a member and to the set": loop(
        "s.sent.add(k)\ns.sent.apply(frozenset.intersection, frozenset([k]))"
    ),
    "order of writes to one key": "for k in s.d:\n    s.e[0] = k",
    "dict that the step clears": "s.x = next(iter(s.d))\ns.d.clear()",
    "write in another order only": "if next(iter(s.d)) != 1:\n    s.x = 1",
    "write in the first order only": "if list(s.d) == [1, 2, 3]:\n    s.x = 1",
    "enabled in another order only": "require(next(iter(s.d)) == 2)",
}
DEPENDENT = TIES | CALLS | SIDE_EFFECTS | LOOPS | OUTCOMES


@pytest.mark.slow
@pytest.mark.parametrize("name", DEPENDENT)
def test_results_are_those_of_plain_python(name, tmp_path):
    plain = define(DEPENDENT[name], tmp_path, choose=choose_only)
    expected = list_plain_results(plain)
    assert expected != list_plain_results(plain, ORDERS[:1])
    assert list_checked_results(define(DEPENDENT[name], tmp_path)) == expected


@pytest.mark.parametrize(
    "code",
    [
        "import votes\ndef run(s):\n    return min(votes.ITEMS[k] for k in s.d)",
        "from votes import ITEMS, get\ndef run(s):\n    return min(ITEMS[k] for k in s.d)",
        "from votes import ITEMS, Ballot\ndef run(s):\n    return min(ITEMS[k] for k in s.d)",
        "def run(s):\n    return __import__('votes').get(lambda items: min(items[k] for k in s.d))",
    ],
    ids=["module", "function", "other class", "caller"],
)
def test_class_with_ties_may_be_in_another_module(code, tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "votes", votes := ModuleType("votes"))
    source = TIES["int"] + "\nclass Ballot: pass\ndef get(select): return select(ITEMS)"
    exec(source, vars(votes))  # noqa: S102 - part of the case
    run = define(code, tmp_path)
    assert list_checked_results(run) == list_plain_results(run)


def test_loop_without_source_is_tested(tmp_path):
    run = define("return list(s.d)", tmp_path)
    (tmp_path / "case.py").unlink()
    assert list_checked_results(run) == list_plain_results(run)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("orders", "test"),
    [
        (((1, 2), (2, 1)), "keys[0] == 2"),
        (((1, 2, 3, 4), (4, 1, 2, 3)), "keys == [4, 1, 2, 3]"),
        (((1, 2, 3, 4), (4, 3, 2, 1)), "keys == [4, 3, 2, 1]"),
    ],
    ids=["two keys", "rotation", "reversal"],
)
def test_sampled_orders_include_all_rotations_and_their_reverses(orders, test, tmp_path, monkeypatch):
    monkeypatch.setattr(dict_order, "MAX_EXHAUSTIVE_ORDERS", 0)
    run = define(f"keys = list(s.d)\nreturn {test}", tmp_path)
    assert {result[0] for result in list_checked_results(run, orders)} == {"True", "False"}


def test_order_may_matter_only_after_a_later_option(tmp_path):
    run = define("return choose((0, 1)) and next(iter(s.d))", tmp_path)
    assert {result[0] for result in list_checked_results(run)} == {"0", "1", "2", "3"}


def test_order_may_add_an_outcome(tmp_path):
    run = define("return choose((1, next(iter(s.d))))", tmp_path)
    assert {result[0] for result in list_checked_results(run)} == {"1", "2", "3"}


@pytest.mark.parametrize("otherwise", ["return", "require(False)"])
def test_error_in_another_order_is_reported(otherwise, tmp_path):
    run = define(f"1 / (next(iter(s.d)) - 2)\n{otherwise}", tmp_path)
    with pytest.raises(ContractError, match="ZeroDivisionError"):
        list_checked_results(run)


def starts_with_one(s, *_):
    return next(iter(s.d), 1) == 1


def has_its_keys(s, *_):
    return set(list(s.d)[:]) <= set(KEYS)


def add_assertion(model):
    assertion = model.assertion("p", "starts with one")
    model.transition(name="test")(lambda s: assertion.check(starts_with_one(s)))


def add_later_state(model):
    model.invariant(name="p")(lambda s: starts_with_one(s) or not s.out)


def add_step_property(model):
    model.step_property(name="p")(lambda before, after: bool(before.d) or starts_with_one(after))


@pytest.mark.parametrize(
    "add_property",
    [add_assertion, add_later_state, add_step_property],
)
def test_property_is_violated_in_another_order(add_property):
    add_property(model := build(id))
    assert interpreted(model, Scope()).properties["p"].verdict == "violated"


@pytest.mark.parametrize(
    "predicate", [lambda s: max(s.last_keys) == 2, starts_with_one], ids=["lazy", "eager"]
)
def test_dependence_on_reordered_fixed_keys_is_refused_also_without_other_dicts(predicate):
    model = Model("fixed", "reverses a dict with fixed keys", Scope)
    model.initial(lambda _: State({1: SetOf(), 2: SetOf()}, e=None))
    model.transition(name="reverse")(lambda s: setattr(s, "d", {2: SetOf(), 1: SetOf()}))
    model.invariant(name="p")(predicate)
    with pytest.raises(ContractError, match="assigns its keys in another order"):
        interpreted(model, Scope())


def does_not_start_with(s, key):
    return next(iter(s.d)) != key


def test_passed_test_is_not_reused_for_another_instance():
    model = build(id)
    model.invariant(name="p")(has_its_keys)
    evaluator = Evaluator(model, Scope(), build_selection(model, Scope()))
    ((_, state),) = evaluator.successors(evaluator.initial[0], evaluator.selection.transitions[0])

    def evaluate(function, arguments):
        return evaluator.evaluate(state, model.properties["p"], Instance("p", function, arguments))

    same = (2,)
    assert evaluate(has_its_keys, same)
    with pytest.raises(dict_order.DictOrderError):
        evaluate(does_not_start_with, same)
    assert evaluate(does_not_start_with, (len(KEYS) + 1,))
    with pytest.raises(dict_order.DictOrderError):
        evaluate(
            does_not_start_with, (len(KEYS),)
        )  # would get the address of the previous tuple, if that were freed


def test_interrupted_function_is_not_run_in_other_orders():
    calls = []

    def interrupt(s):
        calls.append(list(s.d))
        raise KeyboardInterrupt

    with suppress(KeyboardInterrupt):
        interpreted(build(interrupt), Scope())
    assert len(calls) == 1


# These need no test of other orders.
INDEPENDENT = {
    "reducers": "return sum(s.d), sorted(s.d.items()), len(list(s.d)), {k for k in s.d}, all(k for k in s.d)",
    "variables": "d = s.d\nvalues = d.values()\nreturn max(d), min(values)",
    "frozen ordered class": with_class("@dataclass(frozen=True, order=True)\nclass T:", "k: int", "max(s.d)"),
    "search": loop("if k > 3:\n    return True", after="return False"),
    "guards": loop("require(k)", after=loop("require(k < 4)", after="return all(k for k in s.d)")),
    "sum": loop("total += k", "total = 0", "return total"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", INDEPENDENT)
def test_evidently_independent_loop_runs_once(name, tmp_path):
    run, calls = define(INDEPENDENT[name], tmp_path), []
    assert list_checked_results(lambda s: calls.append(None) or run(s)) == list_plain_results(run)
    assert len(calls) == 1


def test_orders_are_tested_once_for_the_same_reads():
    model, calls = build(id), Counter()
    model.transition(name="count")(lambda s: setattr(s, "x", min(s.x + 1, 9)))
    model.invariant(name="p")(lambda s: calls.update([len(s.d)]) or has_its_keys(s))
    assert interpreted(model, Scope()).distinct_states == 30
    assert calls[len(KEYS)] == 20 + len(ORDERS)


class Spy:
    """An iterable that notes what the analysis says about the site that iterates over it."""

    def __iter__(self):
        frame = sys._getframe(1)  # noqa: SLF001 - as the proxies do
        self.found = is_order_independent(frame), find_chosen_attribute(frame)
        return iter(KEYS)

    def keys(self):
        return self

    others = keys


@pytest.mark.parametrize(
    ("code", "attribute"),
    [
        ("choose(sorted(s.d))", "d"),
        ("choose(tuple(list(s.d.keys())))", "d"),
        ("choose(sorted(s.d.others()))", ""),
        ("choose(sorted(s.d, key=abs))", ""),
        ("choose(list(s.d)[1:])", ""),
        ("choose(chain(list(s.d)))", ""),
        ("choose(list(s.d), s)", ""),
        ("len(sorted(s.d))", ""),
    ],
)
def test_attribute_is_chosen_from_only_if_nothing_else_sees_its_items(code, attribute, tmp_path):
    with suppress(RuntimeError, TypeError):  # there is no step in which to choose
        define(code, tmp_path)(State(spy := Spy()))
    assert spy.found[1] == attribute
