"""Invariants that loop over a `SetOf` in many syntactic forms. All hold in the model of `random_invariants`."""
# ruff: noqa: SIM110

from __future__ import annotations

from tests.checker.random_invariants import Ask, Reply


def plain(s):
    return all(m.bal >= 1 for m in s.msgs)


def not_any(s):
    return not any(m.src == m.dst for m in s.msgs if isinstance(m, Reply))


def loop(s):
    for m in s.msgs:
        if m.bal > s.nodes[m.src].ballot:
            return False
    return True


def operand(s):
    return all(n.ballot >= 0 for n in s.nodes.values()) and plain(s)


def nested(s):
    return all(m.bal <= node.ballot for i, node in s.nodes.items() for m in s.msgs if m.src == i)


def of(s):
    return all(m.bal <= s.nodes[m.dst].ballot for m in s.msgs.of(Reply))


def variable(s):
    asks = s.msgs.of(Ask)
    return all(m.bal >= 1 for m in asks)


def _match(s):
    for m in s.msgs:
        match m:
            case Reply(src=src, dst=dst) if src == dst:
                return False
    return True


def matching(s):
    return s.first != 0 and _match(s)


SPLIT = (plain, not_any, loop, operand, nested, of, variable, matching)


def pairs(s):
    return all(a.bal + b.bal >= 2 for a in s.msgs for b in s.msgs)


def exists(s):
    return all(any(b.bal >= a.bal for b in s.msgs) for a in s.msgs)


def truthy(s):
    for m in s.msgs:
        if not m.bal:
            return False
    return 1


IN_VAIN = (exists, truthy)
