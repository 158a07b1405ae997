"""A graph of states in the formats of other tools, and as a picture: a row for each level, initial states on top."""

from __future__ import annotations

import io
import json
from typing import TYPE_CHECKING, Any

import networkx as nx

from zabcheck.format_versions import EXPORT
from zabcheck.reports.diagram import xml
from zabcheck.reports.diagram.svg import STYLE
from zabcheck.reports.diagram.xml import escape_text, render_element, render_text
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate
from zabcheck.reports.tty.trace import FieldLabels

if TYPE_CHECKING:
    from zabcheck.checker.result import GraphNode, StateGraph

MIN_NODE_WIDTH, MIN_NODE_HEIGHT, GAP = 26, 20, 14
"""Of a node in a picture, with the room around it."""
LEVEL_SPACING = 64
CHAR_WIDTH = 6.2
MAX_LABEL_FIELDS = 6
"""Fields that a node is labelled with."""


def build_node_labels(graph: StateGraph) -> list[list[str]]:
    """The lines that name each node: its fields, or its number where they are many."""
    short = FieldLabels(name for node in graph.nodes[:1] for name, _ in node.fields)
    return [
        [sanitize_line(f"{short[name]}={value}") for name, value in node.fields]
        if len(node.fields) <= MAX_LABEL_FIELDS
        else [str(place)]
        for place, node in enumerate(graph.nodes)
    ]


def to_networkx(graph: StateGraph) -> nx.MultiDiGraph[int]:
    """The graph with its fields as attributes of nodes, and steps as labels of edges."""
    made: nx.MultiDiGraph[int] = nx.MultiDiGraph(name=sanitize_line(graph.model))
    made.graph.update(EXPORT.fields)
    for place, node in enumerate(graph.nodes):
        fields = {sanitize_line(name): sanitize_line(value) for name, value in node.fields}
        made.add_node(
            place, level=node.level, states=node.states, false=sanitize_line(", ".join(node.false)), **fields
        )
    for edge in graph.edges:
        made.add_edge(edge.source, edge.target, label=sanitize_line(edge.step), fault=edge.fault)
    return made


def render_graphml(graph: StateGraph) -> str:
    """The graph as GraphML, for yEd, Gephi and others."""
    stream = io.BytesIO()
    nx.write_graphml_xml(to_networkx(graph), stream, encoding="utf-8", prettyprint=True)
    return stream.getvalue().decode() + "\n"


def render_json(graph: StateGraph) -> str:
    """The graph as JSON: ``nodes`` and ``edges`` (the node-link format of networkx)."""
    document: dict[str, Any] = nx.node_link_data(to_networkx(graph), edges="edges")
    return json.dumps(EXPORT.fields | document, ensure_ascii=False, indent=1) + "\n"


def render_dot(graph: StateGraph) -> str:
    """The graph for Graphviz."""
    made = [
        f'digraph "{_escape_dot(sanitize_line(graph.model))}" {{',
        "  node [shape=box fontname=monospace fontsize=10]",
    ]
    for place, (node, lines) in enumerate(zip(graph.nodes, build_node_labels(graph), strict=True)):
        colour = ' color="#b3261e"' if node.false else ""
        bold = " peripheries=2" if node.level == 1 else ""
        label = "".join(f"{_escape_dot(line)}\\l" for line in lines)
        made.append(f'  {place} [label="{label}"{colour}{bold}]')
    for edge in graph.edges:
        colour = ' color="#b3261e"' if edge.fault else ""
        made.append(
            f'  {edge.source} -> {edge.target} [label="{_escape_dot(sanitize_line(edge.step))}"{colour}]'
        )
    return "\n".join([*made, f"  // {EXPORT.comment}", "}"]) + "\n"


def _escape_dot(words: str) -> str:
    return words.replace("\\", "\\\\").replace('"', '\\"')


def render_svg(graph: StateGraph) -> str:
    """The graph as a picture; what a node or step is, is shown when the pointer rests on it."""
    drawing = _LayeredLayout(graph)
    title = f"State graph of {graph.model}: {len(graph.nodes)} nodes, {len(graph.edges)} steps"
    parts = [
        f"<title>{escape_text(sanitize_line(title))}</title><style>{STYLE}</style>",
        *drawing.render_elements(),
    ]
    return xml.render_svg_root(drawing.width, drawing.height, "".join(parts), label=sanitize_line(title))


class _LayeredLayout:
    def __init__(self, graph: StateGraph) -> None:
        self._graph = graph
        self._labels = build_node_labels(graph)
        self._node_width = max(
            (
                MIN_NODE_WIDTH,
                *(min(len(line), 32) * CHAR_WIDTH + 12 for each in self._labels for line in each),
            )
        )
        self._node_height = max((MIN_NODE_HEIGHT, *(13 * len(each) + 8 for each in self._labels)))
        levels: dict[int, list[int]] = {}
        for place, node in enumerate(graph.nodes):
            levels.setdefault(node.level, []).append(place)
        self._position_nodes(list(levels.values()))
        self.width = 2 * GAP + max(map(len, levels.values())) * (self._node_width + GAP)
        self.height = GAP + len(levels) * (self._node_height + LEVEL_SPACING)
        self._levels = list(levels.values())

    def _position_nodes(self, levels: list[list[int]]) -> None:
        """Put the nodes of a level in the order of those that lead to them, centred."""
        above: dict[int, list[int]] = {}
        for edge in self._graph.edges:
            above.setdefault(edge.target, []).append(edge.source)
        widest = max(map(len, levels))
        self._positions: dict[int, tuple[float, float]] = {}
        for row, members in enumerate(levels):

            def pull(node: int) -> float:
                known = [
                    self._positions[source][0] for source in above.get(node, ()) if source in self._positions
                ]
                return sum(known) / len(known) if known else 0

            members.sort(key=pull)
            begin = GAP + (widest - len(members)) * (self._node_width + GAP) / 2
            for column, node in enumerate(members):
                x = begin + column * (self._node_width + GAP) + self._node_width / 2
                self._positions[node] = (x, GAP + row * (self._node_height + LEVEL_SPACING))

    def render_elements(self) -> list[str]:
        """Steps below, nodes on top of them."""
        steps: dict[tuple[int, int], list[str]] = {}
        for edge in self._graph.edges:
            steps.setdefault((edge.source, edge.target), []).append(edge.step)
        faults = {(edge.source, edge.target) for edge in self._graph.edges if edge.fault}
        drawn = [
            self._render_edge(*ends, names, is_fault=ends in faults)
            for ends, names in steps.items()
            if ends[0] != ends[1]
        ]
        return drawn + [self._render_node(place, node) for place, node in enumerate(self._graph.nodes)]

    def _render_edge(self, source: int, target: int, names: list[str], *, is_fault: bool) -> str:
        (x, y), (to, end) = self._positions[source], self._positions[target]
        forward = end > y
        y, end = y + (self._node_height if forward else 0), end + (0 if forward else self._node_height)
        bend = (end - y) / 2 if forward else 30
        path = f"M{x:g},{y:g} C{x:g},{y + bend:g} {to:g},{end - bend:g} {to:g},{end:g}"
        hover = f"<title>{escape_text(sanitize_line(', '.join(names)))}</title>"
        kind = "loop" if is_fault else "move" if forward else "move lost"
        head = render_element("circle", "head", cx=f"{to:g}", cy=f"{end:g}", r=2)
        return render_element("path", kind, hover, d=path) + head

    def _render_node(self, place: int, node: GraphNode) -> str:
        x, y = self._positions[place]
        facts = [f"{node.states:,} states"] if node.states > 1 else []
        facts += [f"{name} is false" for name in node.false]
        facts += [f"{name} = {value}" for name, value in node.fields]
        said = "\n".join(map(sanitize_line, facts))
        hover = f"<title>{escape_text(said)}</title>"
        kind = "band fault box" if node.false else "disk box" if node.level == 1 else "band box"
        sides = {"width": f"{self._node_width:g}", "height": f"{self._node_height:g}"}
        box = render_element(
            "rect", kind, hover, x=f"{x - self._node_width / 2:g}", y=f"{y:g}", rx=4, **sides
        )
        words = [
            render_text(x, y + 14 + 13 * i, abbreviate(line, 32), anchor="middle")
            for i, line in enumerate(self._labels[place])
        ]
        return box + "".join(words)
