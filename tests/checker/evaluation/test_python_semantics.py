"""Dicts, records and values give the results that they give in plain Python, or the model is refused.

Each case is a piece of code that runs once, after the keys 1 to 3 were inserted in any order. Its possible results are
compared with those on ordinary objects.
"""

# ruff: noqa: RUF009 - make() returns a dataclass field

from __future__ import annotations

import textwrap
from collections import Counter, OrderedDict, defaultdict
from copy import copy, deepcopy
from dataclasses import InitVar, asdict, dataclass, field, replace
from enum import IntEnum
from functools import cached_property
from itertools import permutations
from typing import TYPE_CHECKING, Any, NamedTuple

import pytest

from tests.checker.agreement import ENGINES
from zabcheck.checker import (
    Channel,
    ContractError,
    DictOf,
    Model,
    Options,
    SetOf,
    check,
    choose,
    constant,
    require,
)
from zabcheck.checker.dsl.primitives import NotEnabled

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

KEYS = (1, 2, 3)


@dataclass(frozen=True)
class Scope:
    n: int = 3


@dataclass
class Entry:
    x: int = 0


@dataclass
class Special(Entry):
    pass


@dataclass(eq=False)
class Peer:
    x: int = 0


@dataclass(order=True)
class Ranked:
    rank: int = 0
    note: str = field(default="", compare=False)

    def __bool__(self) -> bool:
        return self.rank > 0


@dataclass
class Named:
    name: str = ""
    x: int = 0

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Named) and other.name == self.name

    def __hash__(self) -> int:
        return hash(self.name)


@dataclass(slots=True)
class Clamped:
    x: int = 0

    def __setattr__(self, name: str, value: int) -> None:
        object.__setattr__(self, name, min(value, 5))


@dataclass
class Hidden:
    x: int = 0
    role = "follower"

    def __post_init__(self) -> None:
        self.role = "leader" if self.x else "follower"
        self.term = self.x


@dataclass(frozen=True)
class Proposal:
    ballot: int
    value: str = field(compare=False)


@dataclass(frozen=True)
class Sealed:
    secret: InitVar[int]

    def __post_init__(self, secret: int) -> None:
        object.__setattr__(self, "content", secret)


@dataclass
class Config:
    peers: list[int] = constant()


class Point(NamedTuple):
    x: int


class Level(IntEnum):
    ONE = 1


class Tally(dict[int, int]):
    def __missing__(self, key: int) -> int:
        return -1

    def bump(self, key: int) -> None:
        self[key] += 2


def make(factory: Callable[..., Any], *args: Any) -> Any:
    return field(default_factory=lambda: factory(*deepcopy(args)))


@dataclass
class State:
    scope: Scope
    d: dict[int, Any] = make(dict)
    r: dict[int, Any] = make(dict)
    e: dict[Any, Any] = make(dict)
    bag: Counter[Any] = make(Counter)
    stock: Counter[str] = make(Counter, "aab")
    lru: OrderedDict[int, int] = make(OrderedDict)
    table: defaultdict[int, Entry] = make(defaultdict, Entry)
    tally: Tally = make(Tally)
    sorted_keys: DictOf[int, Any] = make(DictOf, {1: Entry(1)})
    nodes: dict[int, Entry] = make(dict, {1: Entry(1), 2: Entry(2)})
    peers: dict[int, Peer] = make(dict, {1: Peer(), 2: Peer()})
    named: dict[int, Named] = make(dict, {1: Named("a", 1), 2: Named("a", 2)})
    flags: dict[int, bool] = make(dict, {1: True, 2: False})
    links: dict[int, dict[int, Entry]] = make(dict, {1: {1: Entry(1)}, 2: {1: Entry(2)}})
    ranked: Ranked = make(Ranked)
    clamped: Clamped = make(Clamped)
    hidden: Hidden = make(Hidden)
    config: Config = make(Config, [1])
    sent: SetOf[Any] = make(SetOf)
    net: Channel[Any] = make(Channel)
    x: Any = 0
    out: Any = None
    done: bool = False

    @cached_property
    def quorum(self) -> int:
        return self.scope.n // 2 + 1

    @cached_property
    def size(self) -> int:
        return len(self.d)


def insert(s: State, key: int, code: str) -> None:
    """Insert a key into the dicts that ``code`` mentions."""
    s.d[key] = key % 2
    if "s.r" in code:
        s.r[key] = Entry(key)
    if "s.bag" in code:
        s.bag[key] += 1 + key % 2
    if "s.lru" in code:
        s.lru[key] = 0


def define(code: str, directory: Path) -> Callable[[State], Any]:
    """Compile ``code`` as a function in a file, whose line 2 is the first line of ``code``."""
    path = directory / "case.py"
    path.write_text(f"def run(s):\n{textwrap.indent(code, '    ')}\n")
    names = {**globals(), "asdict": asdict, "copy": copy, "replace": replace, "choose": choose}
    exec(compile(path.read_text(), path, "exec"), names)  # noqa: S102 - the case under test
    return names["run"]  # type: ignore[no-any-return]


def make_model(code: str, directory: Path) -> Model[Scope]:
    run, model = define(code, directory), Model("case", "one piece of Python", Scope)
    model.initial(State)

    @model.transition(over=lambda _: KEYS)
    def add(s: State, key: int) -> None:
        require(not s.done and key not in s.d)
        insert(s, key, code)

    @model.transition()
    def finish(s: State) -> None:
        require(not s.done and len(s.d) == len(KEYS))
        s.out, s.done = repr(run(s)), True

    return model


def run_checker(code: str, directory: Path, engine: str) -> tuple[set[str], int]:
    """Return the results of ``code`` in all reachable states, and the number of states."""
    model, results = make_model(code, directory), set()
    model.invariant(name="observe")(lambda s: results.add(s.out) is None)
    count = check(model, Scope(), Options(cache=False), engine=engine).distinct_states
    return results - {None}, count


def run_plain(code: str, directory: Path) -> set[str]:
    run, results = define(code, directory), set()
    for order in permutations(KEYS):
        s = State(Scope())
        for key in order:
            insert(s, key, code)
        try:
            results.add(repr(run(s)))
        except NotEnabled:
            continue
    return results


REFERENCES = (
    "s.links[1], s.links[2] = s.links[2], s.links[1]; return s.links[1][1].x, s.links[2][1].x",
    "old = s.r.get(1); s.r[1] = Entry(9); return old.x, s.r[1].x",
    "old = s.r[1]; del s.r[1]; old.x += 1; s.r[1] = Entry(7); return old.x, s.r[1].x",
    "moved = s.r.pop(2); moved.x += 5; s.e[0] = moved; return s.e[0].x, s.r.pop(2, None)",
    "key, entry = s.r.popitem(); return key, entry.x, len(s.r)",
    "s.e.setdefault(1, Entry()).x += 1; s.e.setdefault(1, Entry()).x += 1; return s.e[1].x",
    "s.r[1], s.r[2] = s.r[2], s.r[1]; return s.r[1].x, s.r[2].x",
    "s.r[1], s.nodes[2] = s.nodes[2], s.r[1]; return s.r[1].x, s.nodes[2].x",
    "old = list(s.r.values()); s.r.clear(); return sorted(entry.x for entry in old)",
    "old = dict(s.r); s.r.update({1: Entry(8)}); return old[1].x, s.r[1].x",
    "old = s.r; entry = s.r[1]; s.r = {}; entry.x = 4; return old[1].x, len(s.r)",
    "old = s.r.copy(); old[1].x = 6; del old[2]; return s.r[1].x, len(s.r)",
    "for key, entry in s.r.items():\n    s.r[key] = Entry(0)\n    s.x += entry.x\nreturn s.x",
    "a, b = s.r[1], s.r[1]; a.x = 5; s.r[1] = a; b.x += 1; return a is b, a is s.r[2], s.r[1].x",
    "old = s.r[1]; s.r[1] = Special(1); return old == s.r[1], isinstance(s.r[1], Special), type(old) == Entry",
    "one, other = copy(s.r[1]), deepcopy(s.r); one.x = other[1].x = 9; return s.r[1].x, one, other[1]",
    "s.r[1] = replace(s.r[1], x=4); return asdict(s.r[1]), dict(vars(s.r[1])), type(s.r[1])(2)",
    "old = s.sorted_keys.pop(1); s.sorted_keys[1] = Entry(5); return old.x, s.sorted_keys == {1: Entry(5)}",
    "entry = s.e[1] = Entry(); entry.x = 3; s.e[1] = entry; return s.e[1].x",
    "old = s.nodes; s.nodes = {**old}; old[1] = Entry(9); return s.nodes[1].x, old[1].x",
)
DICT_CLASSES = (
    "return s.e == {}, {} != s.e, s.d == {3: 1, 2: 0, 1: 1}, isinstance(s.d, dict), isinstance(s.flags, dict)",
    "s.e |= {1: 2}; s.e[True] = 3; return s.e | {4: 5}, {0: 0} | s.e, {0: 0} | s.flags",
    "s.bag.update([1, 7]); s.bag.update({1: 2}, a=1); s.bag.subtract([2]); return sorted(map(str, s.bag.items()))",
    "del s.bag[9]; return s.bag[9], 9 in s.bag, s.bag.get(9), s.bag.total(), (9, 0) in s.bag.items()",
    "s.bag -= Counter([1, 2]); s.bag += s.stock; s.bag &= Counter('aaa'); return s.bag",
    "s.stock['b'] -= 1; return s.stock == Counter('aa'), len(s.stock), +s.stock, Counter('a') + s.stock",
    "s.stock |= Counter('ccc'); return s.stock.most_common(1), Counter('c') <= s.stock, Counter(s.stock)['z']",
    "s.table[1].x += 1; s.table[2]; return s.table[1].x, len(s.table), s.table.get(3), s.table.pop(4, 0)",
    "s.table = defaultdict(Entry); return s.table[5], deepcopy(s.table)[6]",
    "s.tally.bump(1); return s.tally[1], s.tally[2], len(s.tally), isinstance(s.tally, Tally)",
    "s.lru.move_to_end(1); return s.lru.popitem(last=False), list(s.lru)",
    "s.lru.move_to_end(2, last=False); s.lru[3] = 1; return s.lru == OrderedDict({2: 0, 1: 0, 3: 1})",
)
ORDER_DEPENDENT = (
    "return next(iter(s.d))",
    "return list(s.d)[1] == 3",
    "return next(reversed(s.d.items()))",
    "return max(s.d, key=s.d.get)",
    "return sorted(s.d, key=lambda key: s.d[key])",
    "return s.bag.most_common(1)",
    "for key in s.d:\n    s.net.send(key)\nreturn s.net.head",
    "for key in s.d:\n    if s.d[key]:\n        return key",
    "require(next(iter(s.d)) == 2); return 0",
    "s.e = {key: 0 for key in s.d}; return tuple(s.e)",
    "s.d[1] = s.d.pop(1); return tuple(s.d.values())",
    "seen = []; any(seen.append(key) is None for key in s.d); return seen",
    "sum = list; return sum(s.d)",
    "return max(enumerate(s.d))",
    "total = 0\nfor key in s.d:\n    total += total + key\nreturn total",
    "total = ()\nfor key in s.d:\n    total += (key,)\nreturn total",
    "s.e = {key: Proposal(1, str(key)) for key in s.d}; return set(s.e.values())",
    "return min(Ranked(0, str(key)) for key in s.d)",
    "for key in s.d:\n    s.e[key] = Ranked()\nmax(s.e.values()).rank = 1; return s.e[2].rank",
)
ORDER_INDEPENDENT = (
    "return sum(s.d.values()), sorted(s.d.items()), min(s.d), all(key in s.d for key in s.d)",
    "total = 0\nfor key, value in s.d.items():\n    total += key * value\nreturn total",
    "for key in s.d:\n    s.sent.add(key)\n    s.e[key] = 1\nreturn len(s.sent), len(s.e)",
    "for key in list(s.d):\n    if s.d[key]:\n        del s.d[key]\nreturn len(s.d)",
    "for key in s.d:\n    if key == 2:\n        return True\nreturn False",
    "while s.d:\n    s.x += s.d.popitem()[0]\nreturn s.x",
    "s.d = {key: value for key, value in s.d.items() if value}; return len(s.d)",
    "return max(s.d, key=lambda key: -key)",
    "s.flags = {2: True, 1: False}; return [s.flags[key] for key in sorted(s.flags)], list(s.flags).count(1)",
)
EQUALITY = (
    "a, b = s.peers.values(); return a == b, a != b, a == a, len({a, b}), [a, b].index(b)",
    "s.e[1] = Peer(); s.e[2] = Peer(); return s.e[1] == s.e[2], s.e[1] in list(s.e.values())",
    "return s.named[1] == s.named[2], len(set(s.named.values())), s.named[1] == Named('a')",
    "s.e[1] = Ranked(0, 'a'); return s.e[1] == s.ranked, bool(s.e[1]), s.ranked < Ranked(1), s.e[1].note",
    "return s.nodes[1] == Special(1), {Entry: 'entry'}[type(s.nodes[1])], type(s.nodes[1]) == type(s.nodes[2])",
    "s.clamped.x = 9; s.e[1] = Clamped(); s.e[1].x = 8; return s.clamped.x, s.e[1].x",
    "vars(s.nodes[1]).update(x=4); return s.nodes[1].x, s.quorum, s.config.peers",
    "s.x = Proposal(1, 'x'); s.e[1] = Proposal(1, 'y'); return s.x.value, s.e[1].value, s.x == s.e[1]",
    "s.sent.add(Proposal(1, 'x')); s.sent.add(Proposal(1, 'y')); return list(s.sent)",
    "s.x = Sealed(1); s.x = Sealed(2); return s.x.content",
    "s.e[1] = (1,); s.e[1] = Point(1); s.e[2] = 1; s.e[2] = Level.ONE; return s.e[1], s.e[2]",
)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("code", REFERENCES + DICT_CLASSES + ORDER_DEPENDENT + EQUALITY)
def test_results_are_those_of_plain_python(code: str, engine: str, tmp_path: Path) -> None:
    assert run_checker(code, tmp_path, engine)[0] == run_plain(code, tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("code", ORDER_INDEPENDENT)
def test_order_adds_no_states_unless_it_matters(code: str, engine: str, tmp_path: Path) -> None:
    assert run_checker(code, tmp_path, engine) == (run_plain(code, tmp_path), 2 ** len(KEYS) + 1)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_choice_among_keys_is_order_independent(engine: str, tmp_path: Path) -> None:
    code = "keys = list(s.d); return choose(keys)"
    assert run_checker(code, tmp_path, engine) == ({"1", "2", "3"}, 2 ** len(KEYS) + 3)


# The offending statement is on the last line.
REFUSED = {
    "s.r[1].y = 1": "has no field 'y'",
    "s.config.peers.append(2)": "constant 'Config.peers' is modified",
    "getattr(s.hidden, 'term', None)": "'term', which is not a field",
    "del s.r[1].x": "cannot delete",
    "entry = s.e[1] = Entry()\nentry.x = 1": "would be lost",
    "entry = Entry(); s.nodes = {1: entry, 2: Entry()}\nentry.x += 1": "would be lost",
    "entry = s.nodes[1] = Entry()\nentry.x = 7; require(s.nodes[1].x == 7)": "would be lost",
    "entry = s.r.pop(1); s.e[1] = entry\nentry.x = 5": "would be lost",
    "entry = s.r[1]; s.r = {1: entry}\nentry.x = 5": "would be lost",
    "a, b = s.nodes.values(); s.nodes[1], s.nodes[2] = b, a\nb.x = 5": "would be lost",
    "new = s.e = {}; new[1] = 1": "would be lost",
    "new = s.sent = set(); new.add(1)": "would be lost",
    "new = s.net = Channel(); new.send(1)": "would be lost",
    "for key in s.d: del s.d[key]": "changed during iteration",
    "s.bag = {}": "assign an instance of Counter",
    "s.e = defaultdict(int)": "assign an instance of dict",
    "s.flags = Counter(s.flags)": "assign an instance of dict",
    "s.table = defaultdict(int)": "the same default",
    "s.e[1] = []": "mutable list",
    "s.hidden = Hidden(1)": "'role', which is not a field",
    "s.e[1] = Hidden(1)": "'role', which is not a field",
    "s.e.update({1: []})": "mutable list",
    "s.e[1] = Proposal(1, 'x'); s.e[1].ballot = 2": "Frozen",
}


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("code", REFUSED)
def test_refusal_names_the_line(code: str, engine: str, tmp_path: Path) -> None:
    with pytest.raises(ContractError, match=REFUSED[code]) as raised:
        run_checker(code, tmp_path, engine)
    assert raised.value.where == f"{tmp_path / 'case.py'}:{2 + code.count(chr(10))}"


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_property_sees_insertion_order(engine: str, tmp_path: Path) -> None:
    model = make_model("pass", tmp_path)
    model.invariant(name="two_is_not_first")(lambda s: len(s.d) < 3 or next(iter(s.d)) != 2)
    trace = check(model, Scope(), Options(cache=False), engine=engine).counterexample
    assert trace is not None
    assert trace.steps[0].name == "add(2)"


@dataclass
class Keys:
    d: dict[int, int] = make(dict)


def make_order_model(size: int, forbidden: list[int]) -> Model[Scope]:
    """Return a model that inserts ``size`` keys at once, in ascending order or in the order ``forbidden``."""
    model = Model("keys", "a dict with several keys", Scope)
    model.initial(lambda _: Keys())

    @model.transition(over=lambda _: (tuple(range(1, size + 1)), tuple(forbidden)))
    def fill(s: Keys, *keys: int) -> None:
        require(not s.d)
        s.d.update(dict.fromkeys(keys, 0))

    model.invariant(name="allowed")(lambda s: len(s.d) < size or list(s.d) != forbidden)
    model.final(lambda s: len(s.d) == size)
    return model


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("order", [[2, 1, 3, 4], [3, 1, 4, 2], [2, 4, 1, 5, 3], [2, 4, 6, 1, 5, 3]])
def test_finds_a_violation_in_one_order_of_many_keys(order: list[int], engine: str) -> None:
    result = check(make_order_model(len(order), order), Scope(), Options(cache=False), engine=engine)
    assert result.verdict == "violated"


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    ("size", "budget", "is_sampled"), [(3, 0, False), (4, 0, True), (4, 1000, False), (7, 1000, True)]
)
def test_reports_untested_orders(
    size: int, budget: int, *, is_sampled: bool, engine: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("zabcheck.checker.evaluation.dict_order.MAX_EXHAUSTIVE_ORDERS", budget)
    result = check(make_order_model(size, []), Scope(), Options(cache=False), engine=engine)
    assert result.verdict == "holds"
    assert any("orders of 'd'" in remark for remark in result.remarks) == is_sampled


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES[1:])
def test_order_dependence_is_refused_with_a_checkpoint(engine: str, tmp_path: Path) -> None:
    model = make_model("return next(iter(s.d))", tmp_path)
    with pytest.raises(ContractError, match=r"case\.py:2: .* insertion order of 'd'.*OrderedDict"):
        check(model, Scope(), Options(checkpoint=tmp_path / "checkpoint"), engine=engine)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("name", ["flags", "nodes"])
def test_refuses_dependence_on_the_order_of_reassigned_fixed_keys(
    name: str, engine: str, tmp_path: Path
) -> None:
    model = make_model(f"s.{name} = dict(reversed(s.{name}.items()))", tmp_path)
    model.invariant(name="first")(lambda s: next(iter(getattr(s, name))) == 1)
    with pytest.raises(ContractError, match="assigns its keys in another order"):
        check(model, Scope(), Options(cache=False), engine=engine)


@pytest.mark.parametrize("engine", ENGINES)
def test_refuses_a_property_that_inserts_into_a_defaultdict(engine: str, tmp_path: Path) -> None:
    model = make_model("pass", tmp_path)
    model.invariant(name="reads")(lambda s: s.table[1].x == 0)
    with pytest.raises(ContractError, match=r"inserts the missing key 1.*\.get"):
        check(model, Scope(), Options(cache=False), engine=engine)


def test_refuses_a_cached_property_of_the_state(tmp_path: Path) -> None:
    with pytest.raises(ContractError, match="cached_property depends on the state"):
        run_checker("return s.size", tmp_path, "interpreted")


class Doubling(dict[int, int]):
    def __setitem__(self, key: int, value: int) -> None:
        super().__setitem__(key, 2 * value)


@dataclass
class Hybrid(dict[int, int]):
    x: int = 0


@pytest.mark.parametrize(
    ("states", "message"),
    [
        ([State(Scope(), e=Hybrid())], "both a dataclass and a collection"),
        ([State(Scope(), e=Doubling())], "overrides the dict method __setitem__"),
        ([State(Scope(), hidden=Hidden(1))], "'role', which is not a field"),
        ([State(Scope()), State(Scope(), e=Counter())], "Counter in one initial state"),
        ([State(Scope()), State(Scope(), nodes={1: Special(), 2: Entry()})], "Special in one initial state"),
    ],
)
def test_refuses_an_initial_state_that_proxies_cannot_imitate(states: list[State], message: str) -> None:
    model = Model("initial", "an unusual initial state", Scope)
    model.initial(lambda _: states)
    model.transition(name="write")(lambda s: setattr(s.nodes[1], "x", 5))
    with pytest.raises(ContractError, match=message):
        check(model, Scope(), engine="interpreted")


@dataclass
class Abstract:
    scope: Scope
    flags: dict[int, bool] = make(dict, {1: True, 2: False})
    d: dict[int, int] = make(dict)
    sent: SetOf[int] = make(SetOf)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    ("mapping", "verdict"),
    [
        (lambda s, scope: Abstract(scope, s.flags, s.d, SetOf(s.d)), "holds"),
        (lambda s, _: Abstract(s.scope, {2: s.flags[2], 1: s.flags[1]}, dict(s.d), set(s.d)), "holds"),  # type: ignore[arg-type]
        (lambda s, scope: Abstract(scope, {2: s.done, 1: True}, s.d, SetOf(s.d)), "violated"),
    ],
)
def test_refinement_mapping_may_share_or_reorder_dicts(
    mapping: Callable[..., Abstract], verdict: str, engine: str, tmp_path: Path
) -> None:
    specification = Model("abstract", "keys are added one at a time", Scope)
    specification.initial(Abstract)

    @specification.transition(over=lambda _: KEYS)
    def add(s: Abstract, key: int) -> None:
        s.d[key] = key % 2
        s.sent.add(key)

    model = make_model("pass", tmp_path)

    @model.refines(specification)
    def implements(s: State, scope: Scope) -> Abstract:
        return mapping(s, scope)

    result = check(model, Scope(), Options(cache=False), engine=engine)
    assert result.properties["implements"].verdict == verdict
