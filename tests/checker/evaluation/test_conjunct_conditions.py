"""Each condition under which an invariant may be split has a case whose verdict would be wrong without it.

A case is the body of the invariant ``p``, or a module that defines it. The oracle is plain Python.
"""

import runpy
from dataclasses import dataclass, field
from functools import partial
from itertools import permutations
from textwrap import indent

import pytest

from tests.checker.agreement import native, needs_core
from zabcheck.checker import ContractError, Id, Model, SetOf, UsageError, ignored, require
from zabcheck.checker.evaluation import conjuncts
from zabcheck.checker.evaluation.conjunct_images import NoImageError, OptionLabeler
from zabcheck.checker.evaluation.conjunct_rewriting import rewrite_function
from zabcheck.checker.evaluation.evaluator import DirectAccessor, no_poll
from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner
from zabcheck.checker.evaluation.state_schema import StateSchema
from zabcheck.checker.native_engine.state_layout import Layout

pytestmark = needs_core

KEYS = (2, 3, 4)
IDS = A, B, C = Id("a"), Id("b"), Id("c")


@dataclass(frozen=True)
class Scope:
    keys: tuple = KEYS


class Doubled(SetOf):
    def __iter__(self):
        return (2 * member for member in super().__iter__())


class Secretive(SetOf):
    def of(self, kind):
        return ()


class Unpartitioned(SetOf):
    by_member = frozenset()


@ignored("turns")
@dataclass
class State:
    x: dict
    zero: int = 0
    turns: int = 0
    d: dict = field(default_factory=dict)
    sent: SetOf = field(default_factory=SetOf)
    doubled: Doubled = field(default_factory=Doubled)
    secretive: Secretive = field(default_factory=Secretive)
    unpartitioned: Unpartitioned = field(default_factory=Unpartitioned)


def start(scope):
    return State(dict.fromkeys(scope.keys, 0))


def mark(s, key):
    require(not s.x[key])
    s.x[key] = s.d[key] = 1
    s.sent.add(key)
    if key == KEYS[0]:
        s.doubled.add(key)
        s.secretive.add(key)


def build(predicate):
    model = Model("marks", "marks each key once", Scope)
    model.initial(start)
    model.identities(lambda _: IDS)
    model.transition(over=lambda scope: scope.keys)(mark)
    model.invariant(name="p")(predicate)
    model.final(lambda _: True)
    return model


@dataclass(frozen=True)
class Frozen:
    number: int = 0
    seen: list = ()

    def __call__(self, values):
        return sum(values) < 2


@dataclass
class Mutable:
    last: int = 0

    def follows_zero(self, value):
        previous, self.last = self.last, value
        return not (previous and value)


# These helpers cannot be rewritten, so their arguments are not watched.


def is_new(seen, value):
    seen.append(value)
    return seen.count(1) < 2


def add(totals, value):
    totals[0] += value
    return totals[0] < 2


def add_to_key(totals, value):
    total = totals.popitem()[0] + value
    totals[total] = None
    return total < 2


def reuse_list(keys):
    current = []
    for key in keys:
        current[:] = [key]
        yield current


NAMES = globals() | {"few": Frozen(), "BOX": Mutable(), "TOTALS": [0]}


def define(code, folder):
    path = folder / "case.py"
    is_module = "def p(" in code or "p = " in code
    path.write_text(code if is_module else f"def p(s):\n{indent(code, '    ')}\n")
    return runpy.run_path(str(path), NAMES)["p"]


def check_plain(predicate):
    """Return the verdict and the number of states in a shortest counterexample, or "error"."""
    for depth in range(len(KEYS) + 1):
        for keys in permutations(KEYS, depth):
            state = start(Scope())
            for key in keys:
                mark(state, key)
            try:
                result = predicate(state)
            except AttributeError, ZeroDivisionError:
                return "error"
            if result is not True:
                return ("violated", depth + 1) if result is False else "error"
    return "holds", None


def check_split(predicate):
    try:
        outcome = native(build(predicate), Scope()).properties["p"]
    except ContractError:
        return "error"
    return outcome.verdict, outcome.depth


@pytest.fixture(autouse=True)
def always_split(monkeypatch):
    """Split also where it saves nothing, as in these small models."""
    should_split = conjuncts.ConjunctEvaluator.should_split
    monkeypatch.setattr(
        conjuncts.ConjunctEvaluator, "should_split", lambda *args: should_split(*args) or True
    )


@pytest.fixture
def whole_evaluations(monkeypatch):
    """List the evaluations that the original function decides."""
    calls, evaluate = [], conjuncts.evaluate_property
    monkeypatch.setattr(
        conjuncts, "evaluate_property", lambda *args: calls.append(args[1]) or evaluate(*args)
    )
    return calls


EACH = "for v in s.x.values()"
DISTINCT = f"return all(is_new(seen, v) {EACH})"
FEW = f"return all(v {EACH})"
# After this many reads, no conjunction is split.
READ_MUCH = "total = sum(s.x.values()) + s.zero\n"


def compare_neighbours(variable, assignment):
    """Return a loop that fails if two consecutive values are set."""
    return (
        f"{EACH}:\n    if {variable} and v:\n        return False\n{indent(assignment, '    ')}\nreturn True"
    )


SHARED_OBJECTS = {
    "second list": f"other = []\nseen = []\n{DISTINCT}",
    "list in a frozen record": f"box = Frozen(0, [])\nreturn all(is_new(box.seen, v) {EACH})",
    "list in a tuple": f"box = (0, [])\nreturn all(is_new(box[1], v) {EACH})",
    "member of a loop": f"return all(is_new(seen, v) for seen in [[]] {EACH})",
    "list in a dict": f"box = {{0: []}}\nreturn all(is_new(box[0], v) {EACH})",
    "mutable record": f"box = Mutable()\nreturn all(box.follows_zero(v) {EACH})",
    "item of a list": f"totals = [0]\nreturn all(add(totals, v) {EACH})",
    "value of a dict": f"totals = {{0: 0}}\nreturn all(add(totals, v) {EACH})",
    "key of a dict": f"totals = {{0: None}}\nreturn all(add_to_key(totals, v) {EACH})",
    "assigned in if": f"if s.zero == 0:\n    seen = []\n{DISTINCT}",
    "assigned in else": f"if s.zero:\n    pass\nelse:\n    seen = []\n{DISTINCT}",
    "assigned in a case": f"match 0:\n    case _:\n        seen = []\n{DISTINCT}",
    "starred target": f"[*seen] = ()\n{DISTINCT}",
    "subject of match": f"match []:\n    case seen:\n        pass\n{DISTINCT}",
    "star pattern": f"match ():\n    case [*seen]:\n        pass\n{DISTINCT}",
    "mapping pattern": f"match {{0: 0}}:\n    case {{**rest}}:\n        pass\nreturn all(add(rest, v) {EACH})",
    "local function": f"def f(v, seen=[]):\n    return is_new(seen, v)\nreturn all(f(v) is True {EACH})",
    "keyword default of a mapped lambda": "return all(map(lambda v, *, seen=[]: is_new(seen, v), s.x.values()))",
    "mapped method": "return all(map(Mutable().follows_zero, s.x.values()))",
    "keyword argument": f"def f(s, seen):\n    {DISTINCT}\ndef p(s):\n    return f(s, seen=[])",
    "mutable argument": f"def f(s, box):\n    return all(box.follows_zero(v) {EACH})\np = lambda s: f(s, Mutable())",
    "receiver": f"class Seen(list):\n    def f(seen, s):\n        {DISTINCT}\np = lambda s: Seen().f(s)",
    "closure of a new helper": f"def make(seen):\n    def f(s):\n        {DISTINCT}\n    return f\n"
    "p = lambda s: make([])(s)",
    "default of a new helper": f"return (lambda seen=[]: all(is_new(seen, v) {EACH}))()",
    "keyword default of a new helper": f"return (lambda *, seen=[]: all(is_new(seen, v) {EACH}))()",
    "list that a generator reuses": "return all(key != 2 or not s.x[key] for [key] in reuse_list(KEYS))",
    "the same, zipped": "return all(key != 2 or not s.x[key] for [key], in zip(reuse_list(KEYS)))",
    "the same, in pairs": "import itertools\n"
    "p = lambda s: all(a != 3 or not s.x[a] for [a], _ in itertools.pairwise(reuse_list(KEYS)))",
    "the same, enumerated": "return all(key != 2 or not s.x[key] for _, [key] in enumerate(reuse_list(KEYS)))",
}
SHARED_VARIABLES = {
    "parameter": f"def p(s, last=0):\n{indent(compare_neighbours('last', 'last = v'), '    ')}",
    "outer loop": f"for last in (0,):\n    {EACH}:\n        if last and v:\n            return False\n"
    "        last = v\nreturn True",
    "capture": "last = 0\n" + compare_neighbours("last", "match v:\n    case last:\n        pass"),
    "attribute": "_ = BOX.follows_zero(0)\n" + compare_neighbours("BOX.last", "BOX.last = v"),
    "item": "_ = TOTALS.__setitem__(0, 0)\n" + compare_neighbours("TOTALS[0]", "TOTALS[0] = v"),
    "attribute as a loop variable": "_ = BOX.follows_zero(0)\n"
    + compare_neighbours("BOX.last", "for BOX.last in (v,):\n    pass"),
    "attribute in else": f"_ = BOX.follows_zero(0)\n{EACH}:\n    if BOX.last and v:\n        return False\n"
    "    else:\n        BOX.last = v\nreturn True",
    "attribute after a loop": "_ = BOX.follows_zero(0)\n"
    + compare_neighbours("BOX.last", "for i in ():\n    pass\nelse:\n    BOX.last = v"),
}
OTHER_MEANINGS = {
    "global all": f"all = few\ndef p(s):\n    {FEW}",
    "parameter all": f"def p(s, all=few):\n    {FEW}",
    "free variable all": f"def make(all):\n    def p(s):\n        {FEW}\n    return p\np = make(few)",
    "loop variable all": f"return not any(not all(v {EACH}) for all in (few,))",
    "not map": "def apply(f, values):\n    yield f(values)\np = lambda s: all(apply(few, s.x.values()))",
    "mangled name": f"__limit, _C__limit = 1, 0\nclass C:\n    def f(s):\n        return all(v <= __limit {EACH})\n"
    "p = C.f",
    "two lambdas in a line": f"_, p = lambda s: True, lambda s: all(v == 0 {EACH})",
    "not a function": "import functools\np = functools.partial(lambda s, key: not s.x[key], key=3)",
    "set with its own iteration": "return all(member != 4 for member in s.doubled)",
    "set with its own query": f"{READ_MUCH}return all(m != 2 for m in super(Secretive, s.secretive).of(int))",
    "query that is also counted": "members = s.sent.of(int)\nreturn len(members) in (0, 1, 3)",
    "query that raises an exception": "members = s.sent.of(int, colour=1)\nreturn True",
    "order of a dict": "return list(s.d) == sorted(s.d)",
}
CONTROL_FLOW = {
    "disjunction": "return not s.x[2] or not s.x[3]",
    "last statement": "assert s.zero == 0\nassert s.zero < 1\nreturn not s.x[3]",
    "no return": "assert s.zero == 0\nassert s.zero < 1",
    "statements as a whole": f"{READ_MUCH}assert s.zero == 0\nif total > 1:\n    return False\nreturn True",
    "operands as a whole": f"{READ_MUCH}return total >= 0 and total < 2",
    "query as a whole": f"{READ_MUCH}return all(member != 3 for member in s.sent.of(int))",
    "values": f"return all(v != 1 {EACH})",
    "items": "return all(item != (3, 1) for item in s.x.items())",
    "exception": f"return all(1 / (1 - v) {EACH})",
}
FAILING = SHARED_OBJECTS | SHARED_VARIABLES | OTHER_MEANINGS | CONTROL_FLOW


@pytest.mark.slow
@pytest.mark.parametrize("name", FAILING)
def test_verdict_is_that_of_plain_python(name, tmp_path):
    predicate = define(FAILING[name], tmp_path)
    assert check_split(predicate) == check_plain(predicate) != ("holds", None)


@pytest.mark.parametrize("members", ["s.x.values()", "[s.zero, s.zero, s.x[4]]"])
def test_loop_with_too_many_members_is_evaluated_in_full(members, tmp_path, monkeypatch):
    monkeypatch.setattr(conjuncts, "MAX_CONJUNCTS", 2)
    code = f"return all(v != 1 for v in {members})"
    assert check_split(define(code, tmp_path)) == ("violated", 2)


def test_conjunct_may_not_read_an_ignored_field(tmp_path):
    with pytest.raises(ContractError, match="marked @ignored"):
        native(build(define("return s.turns is not None", tmp_path)), Scope())


# A conjunct that the original function would not evaluate, or one of a disjunction, may be false.
HOLDING = {
    "early return": f"if s.zero == 0:\n    return True\n{FEW}",
    "early return of a call": f"if s.zero == 0:\n    return bool(1)\n{FEW}",
    "early return beside a failure": f"if s.zero == 0:\n    assert s.zero < 1\n    return True\n{FEW}",
    "continue": f"{EACH}:\n    if v:\n        assert v == 1\n        continue\n    assert v == 0\nreturn True",
    "return in a loop": "def f(s):\n    for key in s.x:\n        return key == 2\np = lambda s: f(s)",
    "return after any": "if any(key == 3 for key in s.x):\n    return True",
    "statements as a whole": f"{READ_MUCH}assert s.zero == 0\nreturn True",
    "starred arguments": "return all(map(max, *[KEYS, KEYS]))",
    "lambda in the first line": "def p(s, f=lambda: 0):\n    return True",
    "lambda in another line": "f = lambda: 0\np = lambda s: True",
    "any": "return any(key == 3 for key in s.x)",
    "not all": "return not all(key == 3 for key in s.x)",
    "any in if": "return any(key == 3 for key in s.x) if s.zero == 0 else False",
    "any in else": "return False if s.zero else any(key == 3 for key in s.x)",
    "any in an implication": "return s.zero == 1 or any(key == 3 for key in s.x)",
    "any in all": "return all(any(key == other for other in s.x) for key in s.x)",
    "negated helper": "def f(s):\n    return all(key == 3 for key in s.x)\np = lambda s: not f(s)",
    "defaults": f"def p(s, low=0, *, high=1):\n    return all(low <= v <= high {EACH})",
    "attributes of a query": "return all(member == 3 for member in s.sent.of(int, real=3))",
    "the same, as a whole": f"{READ_MUCH}return all(member == 3 for member in s.sent.of(int, real=3))",
    "set outside the state": "return all(m for m in SetOf(KEYS)) and all(m for m in SetOf(KEYS).of(int))",
    "another method of": "class Keys:\n    of = staticmethod(range)\np = lambda s: all(k < 2 for k in Keys.of(2))",
    "new helper": "def each(ok):\n    return lambda s: all(ok(key) for key in s.x)\n"
    "def p(s):\n    return each(lambda key, low=0: key > low)(s)",
    "method of a result": "class C(Frozen):\n    def f(self): return True\np = lambda s: C().f()",
    "set without parts": "return all(member for member in s.unpartitioned)",
    "another method as of": "return all(member for member in type('', (), {'of': s.sent.__or__}).of({1}))",
    "enumerated lists": "return all(i + 2 == key for i, [key] in enumerate([key] for key in KEYS))",
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HOLDING)
def test_true_invariant_has_only_true_conjuncts(name, tmp_path, whole_evaluations):
    predicate = define(HOLDING[name], tmp_path)
    assert check_split(predicate) == check_plain(predicate) == ("holds", None)
    assert not whole_evaluations


@pytest.mark.slow
def test_loop_over_reordered_keys_needs_no_test_of_their_order(tmp_path, whole_evaluations):
    model = build(define("return all(key for key in s.x)", tmp_path))
    model.transition(name="reorder")(lambda s: setattr(s, "x", {key: s.x[key] for key in KEYS[::-1]}))
    assert (native(model, Scope()).verdict, whole_evaluations) == ("holds", [])


@pytest.mark.slow
@pytest.mark.parametrize("keys", ["KEYS", "iter(KEYS)"], ids=["too many", "not listable"])
def test_nothing_is_split_inside_a_loop_that_is_not(keys, tmp_path, monkeypatch):
    """The conjuncts would be all combinations of the choices in each iteration."""
    monkeypatch.setattr(conjuncts, "MAX_CONJUNCTS", 2)
    monkeypatch.setattr(conjuncts.ConjunctEvaluator, "_take_option", lambda *_: pytest.fail("splits"))
    assert check_split(define(f"return all(key > 0 and key < 9 for key in {keys})", tmp_path))[0] == "holds"


def test_file_that_was_edited_and_imported_again_is_rewritten(tmp_path):
    assert all(rewrite_function(define(code, tmp_path)) for code in ("return True", FEW))


def test_match_is_rewritten_only_together_with_loops_over_sets(tmp_path):
    """Older checkpoints have the decision tree of the whole function."""
    predicate = define(SHARED_OBJECTS["subject of match"], tmp_path)
    assert rewrite_function(predicate, for_sets=True)
    assert not rewrite_function(predicate)


def check_many_members(predicate):
    model = Model("many", "sends many messages at once", Scope)
    model.initial(start)
    model.transition(name="send")(lambda s: s.sent.update(range(2, 26)))
    model.invariant(name="p")(predicate)
    return native(model, Scope()).verdict


def test_each_member_of_a_set_with_several_parts_is_a_conjunct(tmp_path, whole_evaluations, monkeypatch):
    parts = {StateSchema(start(Scope()), Scope(), "").index["sent",]: 4}
    monkeypatch.setattr("zabcheck.checker.native_engine.session.Layout", partial(Layout, parts))
    predicate = define("seen = set()\np = lambda s: all(seen.add(m) is None for m in s.sent)", tmp_path)
    assert check_many_members(predicate) == "holds"
    assert (predicate.__globals__["seen"], whole_evaluations) == (set(range(2, 26)), [])


@pytest.mark.slow
@pytest.mark.parametrize(("test", "last"), [("m > 0", {"p"}), ("m in s.sent.value", set())])
def test_set_is_no_longer_split_if_a_conjunct_reads_all_of_it(test, last, tmp_path, monkeypatch):
    finely_split = []
    monkeypatch.setattr(
        "zabcheck.checker.native_engine.table_builder.ConjunctEvaluator",
        lambda *args, **options: (
            finely_split.append(args[4]) or conjuncts.ConjunctEvaluator(*args, **options)
        ),
    )
    assert check_split(define(f"return all({test} for m in s.sent)", tmp_path))[0] == "holds"
    assert finely_split[-1] - {"Deadlock"} == last


def test_ignored_field_is_no_error_in_a_conjunct_that_python_does_not_reach(tmp_path):
    predicate = define("return all(m != 2 and s.turns is None for m in s.sent)", tmp_path)
    assert check_many_members(predicate) == "violated"


@pytest.mark.slow
@pytest.mark.parametrize("members", ["s.x", "s.sent"])
@pytest.mark.parametrize("key", "AC")
def test_symmetry_hides_no_violation_by_one_id(members, key, tmp_path):
    code = f"return all(key != {key} or not s.x[key] or len(s.sent) > 1 for key in {members})"
    with pytest.raises(UsageError, match="not symmetric"):
        native(build(define(code, tmp_path)), Scope(IDS), symmetry=True)


def test_member_of_a_set_has_an_image_among_the_conjuncts(tmp_path, monkeypatch):
    monkeypatch.setattr(
        "zabcheck.checker.native_engine.symmetry_check.SymmetryChecker.add_with_whole_invariant", None
    )
    predicate = define("return all(s.x[key] for key in s.sent)", tmp_path)
    assert native(build(predicate), Scope(IDS), symmetry=True).verdict == "holds"


def test_image_must_make_all_the_choices_of_its_conjunct(tmp_path):
    model = build(define("return True", tmp_path))
    memo = ValueInterner(schema := StateSchema(start(Scope()), Scope(), ""))
    proxy = schema.build_proxy(tracker := TrackingAccessor(memo))
    evaluator = conjuncts.ConjunctEvaluator(memo, tracker, proxy, no_poll, frozenset("p"), is_symmetric=True)
    (instance,) = model.properties["p"].instantiate(Scope())
    evaluator.evaluate_image(instance, ())
    with pytest.raises(NoImageError):
        evaluator.evaluate_image(instance, ((2, 0),))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "images", "pairing"),
    [
        (range(2), range(2), [0, 1]),
        (range(2), range(3), None),
        ([A, B], [B, A], [1, 0]),
        ([A, B], [A, B, C], None),
        ([A, B], [A, C], None),
        ([A, A, B], [B, A, A], [1, 2, 0]),
        ([[A], [B]], [[B], [A]], [0, 1]),
        ([(A, B), (A, C)], [(C, A), (B, A)], [1, 0]),
        ([(A, B), (A, B)], [(B, A), (B, A)], [0, 1]),
        ([(A, B), (A, C)], [(B, A), (B, C)], None),
        ([(A, B), (B, A), (A, C)], [(A, B), (B, A), (C, A)], None),
        ([(A, B), (B, A)], [(A, B)], None),
    ],
)
def test_options_and_their_images_are_paired_one_to_one(options, images, pairing):
    schema = StateSchema(start(Scope()), Scope(), "")
    labeler = OptionLabeler(schema.build_proxy(DirectAccessor(schema)))
    for index in range(len(options)):
        choice = labeler.describe_choice(options, index)
        if pairing:
            assert labeler.find_option(images, choice) == pairing[index]
        else:
            with pytest.raises(NoImageError):
                labeler.find_option(images, choice)
