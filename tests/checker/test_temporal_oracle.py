"""The oracle's search for lassos agrees with an enumeration of them."""

import random

from tests.checker.drawn.temporal import (
    Lasso,
    Step,
    always,
    conjunction,
    eventually,
    find_lasso,
    holds,
    implies,
    negation,
    state_assumptions,
)


def list_lassos(steps, length):
    paths = [[step] for step in steps if step.source == 0]
    for path in paths:
        yield from (
            Lasso(path[:n], path[n:]) for n, step in enumerate(path) if step.source == path[-1].target
        )
        paths += [[*path, step] for step in steps if step.source == path[-1].target and len(path) < length]


def test_the_definitions():
    p, q, other = (Step(n, None, n) for n in range(3))
    leads_to = always(implies(frozenset([p]), eventually(frozenset([q]))))
    assert holds(leads_to, Lasso([p, other, q], [other]))
    assert holds(leads_to, Lasso([], [q, p]))
    assert not holds(leads_to, Lasso([q, p], [other]))


def test_the_search_misses_no_short_lasso():
    """The search confirms each lasso that it returns, so only a miss can be wrong."""
    draws, outcomes = random.Random(0), set()
    for _ in range(100):
        steps = sorted({Step(draws.randrange(3), "step", draws.randrange(3)) for _ in range(6)})
        p, q, fault, request, response = (
            frozenset(s for s in steps if draws.random() < 0.4) for _ in range(5)
        )
        premise = draws.choice((p, conjunction(p, always(negation(fault)))))
        formula, assumptions = negation(always(implies(premise, eventually(q)))), [(request, response)]
        outcomes.add(is_found := find_lasso([0], steps, formula, assumptions) is not None)
        whole = conjunction(formula, state_assumptions(assumptions))
        assert is_found or not any(holds(whole, lasso) for lasso in list_lassos(steps, 5))
    assert outcomes == {False, True}
