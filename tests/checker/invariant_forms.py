"""Invariants in many syntactic forms, over a model in which each of several nodes counts to 2.

The functions are in a module of their own, because pytest rewrites the code of test modules.
"""
# ruff: noqa: SIM110, SIM103, C419

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import combinations

from zabcheck.checker import Id, Model, SetOf, because, constant, option, require


@dataclass(frozen=True)
class Scope:
    n: int = option(4, "the number of nodes")
    limit: int = option(2, "the largest value that the invariants allow")


@dataclass
class Node:
    index: int = constant()
    value: int = 0

    def is_within(self, limit):
        return self.value <= limit


@dataclass
class State:
    scope: Scope
    x: dict[int, int]
    nodes: dict[int, Node]
    leader: int | None = None
    done: SetOf[int] = field(default_factory=SetOf)

    def are_all_within(self):
        return all(node.is_within(self.scope.limit) for node in self.nodes.values())


def build(predicate, kind="invariant"):
    """Return the model with ``predicate`` as its property, and any end. It has about ``3 ** n`` states."""
    model = Model("forms", "counters", Scope)

    @model.initial
    def initial(scope):
        return State(scope, dict.fromkeys(range(scope.n), 0), {i: Node(i) for i in range(scope.n)})

    @model.transition(over=lambda scope: range(scope.n))
    def count(s, i):
        require(s.x[i] < 2)
        s.x[i] += 1
        s.nodes[i].value += 1
        if i == 0:
            s.leader = 0
        if s.x[i] == 2:
            s.done.add(i)

    model.final(lambda _: True)
    getattr(model, kind)(name="p")(predicate)
    return model


def values(s):
    return all(v <= s.scope.limit for v in s.x.values())


def items(s):
    """Have a docstring and local variables."""
    limit, x = s.scope.limit, s.x
    return all(v <= limit and k in x for k, v in x.items())


def indices(s):
    return all([s.x[i] <= s.scope.limit for i in range(s.scope.n)])


def not_any(s):
    return not any(n.value > s.scope.limit or n.value < 0 for n in s.nodes.values())


def nested(s):
    return all(all(s.x[a] - s.x[b] <= s.scope.limit for b in s.x if a != b) for a in s.x)


def pairs(s):
    nodes = list(s.nodes.values())
    return all(a.value - b.value <= s.scope.limit for a, b in combinations(nodes, 2))


def enumerated(s):
    return all(n.value <= s.scope.limit + i for i, n in enumerate(s.nodes.values()))


def mapped(s):
    return all(map(lambda n: n.is_within(s.scope.limit), s.nodes.values()))  # noqa: C417


def several(s):
    return all(v >= 0 for v in s.x.values()) and values(s) and s.are_all_within()


def guarded(s):
    return s.leader is None or all(v <= s.scope.limit for v in s.x.values()) or because("too large")


def loop(s):
    for i, node in s.nodes.items():
        if i == 1:
            continue
        excess = node.value - s.scope.limit
        if excess > 0:
            return because(f"node {i} is too large")
    return True


def loops(s):
    if s.leader is None:
        return True
    for a in s.x:
        require(s.x[a] >= 0)
        if s.x[a] > 0:
            for b in s.x:
                if s.x[a] + s.x[b] > 2 * s.scope.limit:
                    return False
    for a in s.x:
        assert s.x[a] >= 0
    if not all(n.value >= 0 for n in s.nodes.values()):
        return False
    return True


def members(s):
    return all(i not in s.done or s.scope.limit > 1 for i in range(s.scope.n))


def make_closure(margin):
    def closure(s, factor=1):
        return all(v * factor <= s.scope.limit + margin for v in s.x.values())

    return closure


anonymous = lambda s: all(v <= s.scope.limit for v in s.x.values())  # noqa: E731

SPLIT = (
    *(
        values,
        items,
        indices,
        not_any,
        nested,
        pairs,
        enumerated,
        mapped,
        several,
        guarded,
        loop,
        loops,
    ),
    *(make_closure(0), anonymous),
)


# Each conjunct of these is true in isolation, although the invariant is violated with --limit 1.


def seen_in_loop(s):
    seen = set()
    for v in s.x.values():
        if v > s.scope.limit and v in seen:
            return False
        seen.add(v)
    return True


def seen_in_generator(s):
    seen = set()
    return not any(v in seen or seen.add(v) for v in s.x.values() if v > s.scope.limit)


def _is_new(seen, v):
    return v not in seen and not seen.append(v)


def _are_distinct(s, seen):
    return all(_is_new(seen, v) for v in s.x.values() if v > s.scope.limit)


def seen_in_helper(s):
    return _are_distinct(s, [])


def seen_in_clause(s):
    return all(_is_new(seen, v) for seen in [[]] for v in s.x.values() if v > s.scope.limit)


def seen_in_default(s):
    return all(map(lambda v, seen=[]: v <= s.scope.limit or _is_new(seen, v), s.x.values()))


def shared_iterator(s):
    tickets = iter([True])
    return all(next(tickets, False) for v in s.x.values() if v > s.scope.limit)


def previous_value(s):
    previous = 0
    for v in s.x.values():
        if min(previous, v) > s.scope.limit:
            return False
        previous = v
    return True


def unbound_previous(s):
    for i, v in s.x.items():
        if i and v > s.scope.limit and previous == v:  # noqa: F821
            return False
        previous = v  # noqa: F841
    return True


def walrus(s):
    total = 0
    return all((total := total + v) <= s.scope.limit * s.scope.n for v in s.x.values())


def running_total(s):
    total = 0
    for v in s.x.values():
        total += v
        if total > s.scope.limit * s.scope.n:
            return False
    return True


def shadowed(s):
    all = lambda flags: sum(not flag for flag in flags) < 2  # noqa: A001, E731
    return all(v <= s.scope.limit for v in s.x.values())


def not_all(s):
    return not all(v > s.scope.limit for v in s.x.values())


def either(s):
    return all(s.x[i] <= s.scope.limit for i in (0, 1)) or all(s.x[i] <= s.scope.limit for i in (2, 3))


def last_failure(s):
    for i in s.x:
        for j in s.x:
            if s.x[j] < 0:
                return False
        if s.x[i] <= s.scope.limit:
            continue
        elif i > 0:  # noqa: RET507
            return False
    return True


ENTANGLED = (
    *(seen_in_loop, seen_in_generator, seen_in_helper, seen_in_clause, seen_in_default, shared_iterator),
    *(previous_value, unbound_previous, walrus, running_total, shadowed, not_all, either, last_failure),
)


def protected_division(s):
    """Divide by zero only in states in which an earlier conjunct is false."""
    return all(s.x[i] < 2 for i in s.x) and all(1 / (2 - s.x[i]) > 0 for i in s.x)


def late_error(s):
    return all(1 / (2 - s.x[i]) > 0 for i in s.x)


def error_after_false(s):
    """A list is built in full, so the error of its last item precedes the result."""
    return all([s.x[0] < 2 if i < 3 else 1 / (2 - s.x[0]) > 0 for i in s.x])


def missing_return(s):
    for v in s.x.values():
        if v > 2:
            return False
    if s.leader is None:
        return True
    return None


def message(s):
    return all(v <= 2 for v in s.x.values()) and (s.leader is None or "there is a leader")


def modifies(s):
    return all(v < 2 or s.done.clear() for v in s.x.values())


FAULTY = (late_error, error_after_false, missing_return, message, modifies)


# These are not split, but over= would help.


def flag(s):
    ok = True
    for v in s.x.values():
        ok = ok and v <= s.scope.limit
    return ok


def snapshot(s):
    return all(abs(a - b) <= s.scope.limit for a, b in combinations(s.x.values(), 2))


def filtered(s):
    return not [v for v in s.x.values() if v > s.scope.limit]


def _iterate_values(s):
    yield from s.x.values()


def _check_each(s):
    for v in _iterate_values(s):
        if v > s.scope.limit:
            return False
    return True


def generated(s):
    return _check_each(s)


LOOPING = (flag, snapshot, filtered, generated)


# Here over= does not apply.


def total(s):
    return sum(s.x.values()) <= s.scope.limit * s.scope.n


def total_and_loop(s):
    return all(v >= 0 for v in s.x.values()) and sum(s.x.values()) <= s.scope.limit * s.scope.n


def total_in_loop(s):
    return all(v <= sum(s.x.values()) for v in s.x.values())


def exists(s):
    return any(v >= 0 for v in list(s.x.values()))


AGGREGATING = (total, total_and_loop, total_in_loop, running_total, exists)


@dataclass
class Peers:
    terms: dict[Id, int]


symmetric = Model("symmetric", "interchangeable counters", Scope)
symmetric.final(lambda _: True)


@symmetric.identities
def list_ids(scope):
    return [Id(f"s{i}") for i in range(scope.n)]


@symmetric.initial
def start(scope):
    return Peers(dict.fromkeys(list_ids(scope), 0))


@symmetric.transition(over=list_ids)
def advance(s, peer):
    require(s.terms[peer] < 2)
    s.terms[peer] += 1


@symmetric.invariant()
def close(s):
    return all(
        s.terms[a] - s.terms[b] <= 2 and s.terms[b] - s.terms[a] <= 2 for a, b in combinations(s.terms, 2)
    )
