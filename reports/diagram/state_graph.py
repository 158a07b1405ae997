"""Export of state graphs as GraphML, JSON, DOT and SVG."""

import io
import json
from typing import TYPE_CHECKING, Any

import networkx as nx

from zabcheck.format_versions import EXPORT
from zabcheck.reports.diagram import xml
from zabcheck.reports.diagram.svg import STYLE
from zabcheck.reports.diagram.xml import render_element, render_text, render_title
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate
from zabcheck.reports.tty.trace import FieldLabels

if TYPE_CHECKING:
    from zabcheck.checker.result import GraphNode, StateGraph

# Sizes in pixels.
MIN_NODE_WIDTH, MIN_NODE_HEIGHT, GAP = 26, 20, 14
LEVEL_SPACING = 64
CHAR_WIDTH = 6.7

MAX_LABEL_FIELDS = 6


def build_node_labels(graph: StateGraph) -> list[list[str]]:
    """Return each node's label lines: its fields, or only its index if it has too many."""
    labels = FieldLabels(name for node in graph.nodes[:1] for name, _ in node.fields)
    return [
        [sanitize_line(f"{labels[name]}={value}") for name, value in node.fields]
        if len(node.fields) <= MAX_LABEL_FIELDS
        else [str(index)]
        for index, node in enumerate(graph.nodes)
    ]


def to_networkx(graph: StateGraph) -> nx.MultiDiGraph[int]:
    """Convert to a networkx graph, with state fields as node attributes and step names as edge labels."""
    result: nx.MultiDiGraph[int] = nx.MultiDiGraph(name=sanitize_line(graph.model))
    result.graph.update(EXPORT.fields)
    for index, node in enumerate(graph.nodes):
        fields = {sanitize_line(name): sanitize_line(value) for name, value in node.fields}
        result.add_node(
            index, level=node.level, states=node.states, false=sanitize_line(", ".join(node.false)), **fields
        )
    for edge in graph.edges:
        result.add_edge(edge.source, edge.target, label=sanitize_line(edge.step), fault=edge.fault)
    return result


def render_graphml(graph: StateGraph) -> str:
    """Render the graph as GraphML, which yEd and Gephi read."""
    stream = io.BytesIO()
    nx.write_graphml_xml(to_networkx(graph), stream, encoding="utf-8", prettyprint=True)
    return stream.getvalue().decode() + "\n"


def render_json(graph: StateGraph) -> str:
    """Render the graph in networkx's node-link JSON format."""
    document: dict[str, Any] = nx.node_link_data(to_networkx(graph), edges="edges")
    return json.dumps(EXPORT.fields | document, ensure_ascii=False, indent=1) + "\n"


def render_dot(graph: StateGraph) -> str:
    """Render the graph for Graphviz. Initial states get a double border; violations and faults are red."""
    statements = [
        f'digraph "{_escape_dot(sanitize_line(graph.model))}" {{',
        "  node [shape=box fontname=monospace fontsize=10]",
    ]
    for index, (node, lines) in enumerate(zip(graph.nodes, build_node_labels(graph), strict=True)):
        colour = ' color="#b3261e"' if node.false else ""
        border = " peripheries=2" if node.level == 1 else ""
        label = "".join(f"{_escape_dot(line)}\\l" for line in lines)
        statements.append(f'  {index} [label="{label}"{colour}{border}]')
    for edge in graph.edges:
        colour = ' color="#b3261e"' if edge.fault else ""
        statements.append(
            f'  {edge.source} -> {edge.target} [label="{_escape_dot(sanitize_line(edge.step))}"{colour}]'
        )
    return "\n".join([*statements, f"  // {EXPORT.comment}", "}"]) + "\n"


def _escape_dot(text: str) -> str:
    return text.replace("\\", "\\\\").replace('"', '\\"')


def render_svg(graph: StateGraph) -> str:
    """Render the graph as SVG, with tooltips for the details of nodes and edges."""
    layout = _LayeredLayout(graph)
    title = f"State graph of {graph.model}: {len(graph.nodes)} nodes, {len(graph.edges)} edges"
    parts = [
        f"{render_title(sanitize_line(title))}<style>{STYLE}</style>",
        *layout.render_elements(),
    ]
    return xml.render_svg_root(layout.width, layout.height, "".join(parts), label=sanitize_line(title))


class _LayeredLayout:
    """A layered drawing of a state graph: one row per BFS level, with the initial states on top."""

    def __init__(self, graph: StateGraph) -> None:
        self._graph = graph
        self._labels = build_node_labels(graph)
        longest = max((len(line) for lines in self._labels for line in lines), default=0)
        self._node_width = max(MIN_NODE_WIDTH, min(longest, 32) * CHAR_WIDTH + 12)
        self._node_height = max(MIN_NODE_HEIGHT, 13 * max(map(len, self._labels)) + 8)
        levels: dict[int, list[int]] = {}
        for index, node in enumerate(graph.nodes):
            levels.setdefault(node.level, []).append(index)
        self._position_nodes(list(levels.values()))
        self.width = 2 * GAP + max(map(len, levels.values())) * (self._node_width + GAP)
        self.height = GAP + len(levels) * (self._node_height + LEVEL_SPACING)

    def _position_nodes(self, levels: list[list[int]]) -> None:
        """Centre each level, ordering its nodes by the mean x of their predecessors (barycentre heuristic)."""
        predecessors: dict[int, list[int]] = {}
        for edge in self._graph.edges:
            predecessors.setdefault(edge.target, []).append(edge.source)
        widest = max(map(len, levels))
        self._positions: dict[int, tuple[float, float]] = {}
        for row, members in enumerate(levels):

            def compute_barycentre(node: int) -> float:
                xs = [
                    self._positions[source][0]
                    for source in predecessors.get(node, ())
                    if source in self._positions
                ]
                return sum(xs) / len(xs) if xs else 0

            members.sort(key=compute_barycentre)
            left = GAP + (widest - len(members)) * (self._node_width + GAP) / 2
            for column, node in enumerate(members):
                x = left + column * (self._node_width + GAP) + self._node_width / 2
                self._positions[node] = (x, GAP + row * (self._node_height + LEVEL_SPACING))

    def render_elements(self) -> list[str]:
        """Return the edges, then the nodes that cover them. Parallel edges merge; self-loops are omitted."""
        steps: dict[tuple[int, int], list[str]] = {}
        for edge in self._graph.edges:
            steps.setdefault((edge.source, edge.target), []).append(edge.step)
        faults = {(edge.source, edge.target) for edge in self._graph.edges if edge.fault}
        edges = [
            self._render_edge(*ends, names, is_fault=ends in faults)
            for ends, names in steps.items()
            if ends[0] != ends[1]
        ]
        return edges + [self._render_node(index, node) for index, node in enumerate(self._graph.nodes)]

    def _render_edge(self, source: int, target: int, names: list[str], *, is_fault: bool) -> str:
        (x, y), (end_x, end_y) = self._positions[source], self._positions[target]
        forward = end_y > y
        y, end_y = y + (self._node_height if forward else 0), end_y + (0 if forward else self._node_height)
        bend = (end_y - y) / 2 if forward else 30
        path = f"M{x:g},{y:g} C{x:g},{y + bend:g} {end_x:g},{end_y - bend:g} {end_x:g},{end_y:g}"
        tooltip = render_title(sanitize_line(", ".join(names)))
        css_class = "loop" if is_fault else "move" if forward else "move lost"
        head = render_element("circle", "head", cx=f"{end_x:g}", cy=f"{end_y:g}", r=2)
        return render_element("path", css_class, tooltip, d=path) + head

    def _render_node(self, index: int, node: GraphNode) -> str:
        x, y = self._positions[index]
        facts = [f"{node.states:,} states"] if node.states > 1 else []
        facts += [f"{name} is false" for name in node.false]
        facts += [f"{name} = {value}" for name, value in node.fields]
        tooltip_text = "\n".join(map(sanitize_line, facts))
        tooltip = render_title(tooltip_text)
        css_class = "band fault box" if node.false else "disk box" if node.level == 1 else "band box"
        size = {"width": f"{self._node_width:g}", "height": f"{self._node_height:g}"}
        box = render_element(
            "rect", css_class, tooltip, x=f"{x - self._node_width / 2:g}", y=f"{y:g}", rx=4, **size
        )
        label = [
            render_text(x, y + 14 + 13 * i, abbreviate(line, 32), anchor="middle")
            for i, line in enumerate(self._labels[index])
        ]
        return box + "".join(label)
