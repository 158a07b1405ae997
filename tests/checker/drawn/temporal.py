"""Linear temporal logic on the lassos of a graph, as the textbooks define it. It imports nothing of zabcheck.

A behavior is an infinite sequence of steps. An atomic formula is a set of steps, and a state predicate is the set of
the steps from its states. `holds` is the definition. `find_lasso` searches all lassos with the tableau of Lichtenstein
and Pnueli (POPL 1985), and confirms each lasso that it finds with `holds`.
"""

from collections import defaultdict
from functools import cache
from itertools import pairwise, product
from typing import NamedTuple

import networkx as nx


class Step(NamedTuple):
    source: int
    action: object
    """``None`` for stuttering."""
    target: int


class Lasso(NamedTuple):
    """The behavior that repeats ``loop`` forever after ``stem``."""

    stem: list
    loop: list


def negation(formula):
    return "not", formula


def conjunction(*formulas):
    return "and", *formulas


def eventually(formula):
    return "eventually", formula


def always(formula):
    return negation(eventually(negation(formula)))


def implies(premise, conclusion):
    return negation(conjunction(premise, negation(conclusion)))


def holds(formula, lasso):
    return _evaluate(formula, lasso)[0]


def _evaluate(formula, lasso):
    """Return the truth of ``formula`` at each position of the stem and the loop."""
    match formula:
        case "not", operand:
            return [not value for value in _evaluate(operand, lasso)]
        case "and", *operands:
            return list(map(all, zip(*(_evaluate(each, lasso) for each in operands), strict=True)))
        case "eventually", operand:  # the whole loop follows every position
            values = _evaluate(operand, lasso)
            return [any(values[min(position, len(lasso.stem)) :]) for position in range(len(values))]
    return [step in formula for step in (*lasso.stem, *lasso.loop)]


def state_assumptions(assumptions):
    """Return the formula for pairs of sets of steps: if the first occurs infinitely often, so does the second."""
    return conjunction(*(implies(always(eventually(a)), always(eventually(b))) for a, b in assumptions))


def find_lasso(initial, steps, formula, assumptions):
    """Return a lasso from an ``initial`` state that satisfies ``formula`` and the assumptions, or ``None``."""
    promises = [
        each for each in _list_subformulas(formula) if not _is_atomic(each) and each[0] == "eventually"
    ]
    atoms = list(filter(_is_atomic, _list_subformulas(formula)))

    @cache
    def list_moves(letter):
        """For a step with these truth values of the atoms: the next node's eventualities determine this node's."""
        moves = []
        for later in product((False, True), repeat=len(promises)):
            truth = dict(zip((*atoms, *promises), (*letter, *later), strict=True))
            now = tuple(_expand(promise, truth) for promise in promises)
            moves.append(
                (now, later, [_expand(each[1], truth) for each in promises], _expand(formula, truth))
            )
        return moves

    # A node is a state with the truth of each eventuality. An edge says which of their operands are true.
    outgoing = defaultdict(list)
    for step in steps:
        for now, later, kept, is_satisfied in list_moves(tuple(step in atom for atom in atoms)):
            outgoing[step.source, now].append(((step.target, later), step, kept))
            if is_satisfied and step.source in initial:
                outgoing["start"].append(((step.target, later), step, None))
    nodes, seen, everything = ["start"], {"start"}, []
    for node in nodes:
        for edge in outgoing[node]:
            everything.append((node, *edge))
            if edge[0] not in seen:
                seen.add(edge[0])
                nodes.append(edge[0])
    edges = [edge for edge in everything if edge[0] != "start"]
    conditions = [
        ({e[:3] for e in edges if e[2] in request}, {e[:3] for e in edges if e[2] in response})
        for request, response in assumptions
    ] + [
        ({e[:3] for e in edges if e[0][1][number]}, {e[:3] for e in edges if e[3][number]})
        for number in range(len(promises))
    ]
    if not (loop := _find_loop({edge[:3] for edge in edges}, conditions)):
        return None
    lasso = Lasso(
        [edge[2] for edge in _find_path(everything, "start", loop[0][0])], [edge[2] for edge in loop]
    )
    assert holds(conjunction(formula, state_assumptions(assumptions)), lasso)
    return lasso


def _is_atomic(formula):
    return isinstance(formula, frozenset)


def _list_subformulas(formula):
    operands = () if _is_atomic(formula) else formula[1:]
    return list(
        dict.fromkeys([formula, *(each for operand in operands for each in _list_subformulas(operand))])
    )


def _expand(formula, truth):
    """Return the truth of ``formula``, given that of its atoms now, and of its eventualities at the next position."""
    if _is_atomic(formula):
        return truth[formula]
    if formula[0] == "and":
        return all(_expand(operand, truth) for operand in formula[1:])
    value = _expand(formula[1], truth)
    return not value if formula[0] == "not" else value or truth[formula]


def _find_loop(edges, conditions):
    """Return a closed walk that has an edge of each response if it has one of its request, or ``None``."""
    components = nx.strongly_connected_components(nx.DiGraph(edge[:2] for edge in edges))
    component_of = {node: number for number, nodes in enumerate(components) for node in nodes}
    inner = defaultdict(set)
    for edge in edges:
        if component_of[edge[0]] == component_of[edge[1]]:
            inner[component_of[edge[0]]].add(edge)
    for component in inner.values():
        unanswered = (request for request, response in conditions if response.isdisjoint(component))
        if (rest := component.difference(*unanswered)) == component:
            tour = [
                next(iter(each & component))
                for each in (component, *(b for _, b in conditions))
                if each & component
            ]
            return [
                each
                for edge, following in pairwise([*tour, tour[0]])
                for each in (edge, *_find_path(component, edge[1], following[0]))
            ]
        if rest and (loop := _find_loop(rest, conditions)):
            return loop
    return None


def _find_path(edges, source, target):
    by_ends = {edge[:2]: edge[:3] for edge in edges}
    return [by_ends[ends] for ends in pairwise(nx.shortest_path(nx.DiGraph(list(by_ends)), source, target))]
