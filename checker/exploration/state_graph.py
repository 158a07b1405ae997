"""Builds the reachable state graph of a small scope for drawing, optionally merging states that agree in some fields.

The graph is built with the interpreter, and is rejected if it is too large to draw.
"""

from collections.abc import Sequence
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.scope import validate_scope
from zabcheck.checker.dsl.values import Exact, render
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.result import GraphEdge, GraphNode, StateGraph, format_step_name

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import State

MAX_GRAPH_STATES = 20_000
MAX_GRAPH_NODES = 2_000


def build_state_graph(
    model: Model[Any], scope: Any, patterns: Sequence[str] = (), properties: Sequence[str] = ()
) -> StateGraph:
    """Return the graph of ``model`` in ``scope``. States that agree in all fields that match ``patterns`` are one node.

    Patterns are shell globs over field labels (``servers[*].role``). Without patterns, every state is a node.
    The nodes list the false ones among ``properties``, or else among the default properties.

    Raises:
        UsageError: a pattern matches no field, or the graph exceeds `MAX_GRAPH_STATES` or `MAX_GRAPH_NODES`.
    """
    validate_scope(scope)
    evaluator = Evaluator(model, scope, build_selection(model, scope, properties))
    return _GraphBuilder(evaluator, _select_fields(evaluator, patterns)).build()


def _select_fields(evaluator: Evaluator, patterns: Sequence[str]) -> list[int]:
    """Return the indices of the fields that match ``patterns``, or of all fields if there are no patterns."""
    labels = [field.label for field in evaluator.schema.fields]
    for pattern in patterns:
        if not any(_matches(label, pattern) for label in labels):
            raise UsageError(
                f"no state field matches '{pattern}'", hint=f"the fields include {', '.join(labels[:5])}"
            )
    everything = not patterns
    return [i for i, label in enumerate(labels) if everything or any(_matches(label, p) for p in patterns)]


def _matches(label: str, pattern: str) -> bool:
    """Return whether a label matches a glob in which brackets are literal."""
    return fnmatchcase(label, pattern.replace("[", "[[]"))


class _GraphBuilder:
    """A breadth-first search that merges states into one node if they agree in ``key_fields``."""

    def __init__(self, evaluator: Evaluator, key_fields: list[int]) -> None:
        self._evaluator = evaluator
        self._key_fields = key_fields
        self._node_ids: dict[Exact, int] = {}
        self._levels: list[int] = []
        self._state_counts: list[int] = []
        self._violated: list[dict[str, None]] = []
        self._invariants = [
            (p, i) for p, i in evaluator.selection.predicates if p.kind is PropertyKind.INVARIANT
        ]

    def build(self) -> StateGraph:
        """Explore all reachable states and return the merged graph."""
        evaluator, model = self._evaluator, self._evaluator.model
        edges: dict[GraphEdge, None] = {}
        visited = dict.fromkeys(evaluator.initial)
        frontier, level = list(visited), 1
        for state in frontier:
            self._add_state(state, level)
        while frontier:
            level, next_frontier = level + 1, []
            for state in frontier:
                for instance in evaluator.selection.transitions:
                    for _, after in evaluator.successors(state, instance):
                        if after not in visited:
                            visited[after] = None
                            next_frontier.append(after)
                            self._add_state(after, level)
                        step = format_step_name(
                            instance.name, map(evaluator.render_value, instance.arguments)
                        )
                        fault = model.transitions[instance.name].fault
                        edges[GraphEdge(self._get_node_id(state), self._get_node_id(after), step, fault)] = (
                            None
                        )
            frontier = next_frontier
            if len(visited) > MAX_GRAPH_STATES:
                raise UsageError(
                    f"the model has more than {MAX_GRAPH_STATES:,} states, too many for a graph",
                    hint="lower the bounds",
                )
        return StateGraph(model.name, self._build_nodes(), tuple(edges))

    def _get_key(self, state: State) -> Exact:
        return Exact([state[i] for i in self._key_fields])

    def _get_node_id(self, state: State) -> int:
        return self._node_ids[self._get_key(state)]

    def _add_state(self, state: State, level: int) -> None:
        """Count ``state`` in its node, creating the node if needed, and record the properties that it violates."""
        node_id = self._node_ids.setdefault(self._get_key(state), len(self._levels))
        if node_id == len(self._levels):
            if node_id == MAX_GRAPH_NODES:
                raise UsageError(
                    f"the graph has more than {MAX_GRAPH_NODES:,} nodes, too many to draw",
                    hint="lower the bounds, or merge states with --collapse FIELD",
                )
            self._levels.append(level)
            self._state_counts.append(0)
            self._violated.append({})
        self._state_counts[node_id] += 1
        violated = sorted(state[self._evaluator.schema.failed_index])
        violated += [p.name for p, i in self._invariants if not self._evaluator.evaluate(state, p, i)]
        self._violated[node_id] |= dict.fromkeys(violated)

    def _build_nodes(self) -> tuple[GraphNode, ...]:
        fields = self._evaluator.schema.fields
        labels = [(i, fields[i].label) for i in self._key_fields if i != self._evaluator.schema.failed_index]
        return tuple(
            GraphNode(
                level=self._levels[node_id],
                fields=tuple((label, render(value)) for (_, label), value in zip(labels, key, strict=False)),
                states=self._state_counts[node_id],
                false=tuple(self._violated[node_id]),
            )
            for key, node_id in self._node_ids.items()
        )
