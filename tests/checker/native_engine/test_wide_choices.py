"""The core caches what remains of a choice with many options. It must still find every branch, in order."""

from dataclasses import dataclass
from random import Random

import pytest

from tests.checker.agreement import agree, needs_core
from zabcheck.checker import Model, choose, require

pytestmark = needs_core

NODES = range(4)


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class Node:
    count: int = 0


@dataclass
class State:
    nodes: dict[int, Node]


def draw_choice(random, depth):
    """Return options, each of which has the counts that it requires, and then a node to advance or another choice."""
    options, node = [], 0
    for _ in range(random.choice((2, 8, 9, 20) if depth else (8, 30, 70))):
        node = random.choice(NODES) if random.random() < 0.3 else node  # neighbors often read the same node
        read = [node, random.choice(NODES)][: random.choice((0, 1, 1, 1, 2))]
        guards = [(each, random.sample(range(3), random.randint(0, 2))) for each in read]
        is_nested = depth < 2 and random.random() < 0.1
        options.append((guards, draw_choice(random, depth + 1) if is_nested else random.choice(NODES)))
    return options


def build_model(seed):
    model, root = Model("wide", "choices with many options", Scope), draw_choice(Random(seed), 0)
    model.initial(lambda _: State({node: Node() for node in NODES}))

    @model.transition()
    def advance(s):
        target = root
        while isinstance(target, list):
            guards, target = target[choose(range(len(target)))]
            require(all(s.nodes[node].count in allowed for node, allowed in guards))
        s.nodes[target].count = (s.nodes[target].count + 1) % 3

    return model


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 2, 3, 4])
def test_engines_agree_on_the_steps_and_on_the_choices_of_a_trace(seed):
    model = build_model(seed)
    assert agree(model, Scope()).distinct_states > 20
    model = build_model(seed)
    model.invariant(name="low")(lambda s: sum(node.count for node in s.nodes.values()) < 6)
    assert len(agree(model, Scope()).counterexample.steps) == 6
