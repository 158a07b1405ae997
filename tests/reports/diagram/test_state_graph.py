"""State graphs and their export formats."""

from __future__ import annotations

import json
import re
from xml.etree import ElementTree as ET

import networkx as nx
import pytest

from zabcheck.checker import UsageError
from zabcheck.checker.exploration.state_graph import build_state_graph
from zabcheck.checker.result import GraphEdge, GraphNode, StateGraph
from zabcheck.model import models
from zabcheck.reports.diagram import state_graph as formats

HOSTILE = '"];\n</node><script>\x1b\\'
ZAB = models()["zab"]
SMALL = ZAB.scope(servers=2, timeouts=1, transactions=1, epochs=1, restarts=0, ghosts=0)


@pytest.fixture(scope="module")
def graph() -> StateGraph:
    return build_state_graph(ZAB, SMALL)


@pytest.mark.slow
def test_graph_has_every_reachable_state(graph: StateGraph) -> None:
    assert len(graph.nodes) == 293  # TLC finds the same number
    assert {node.level for node in graph.nodes[:1]} == {1}
    assert sum(node.states for node in graph.nodes) == 293


@pytest.mark.slow
def test_collapse_merges_states_with_equal_fields(graph: StateGraph) -> None:
    collapsed = build_state_graph(ZAB, SMALL, ["servers[*].role"])
    assert sum(node.states for node in collapsed.nodes) == 293
    roles = {tuple(dict(node.fields)[f"servers[{s}].role"] for s in ("s1", "s2")) for node in graph.nodes}
    assert {tuple(value for _, value in node.fields) for node in collapsed.nodes} == roles


@pytest.mark.slow
def test_rejects_oversized_graph_and_unknown_field(golden) -> None:
    with pytest.raises(UsageError) as error:
        build_state_graph(ZAB, ZAB.scope())
    golden(error.value)
    with pytest.raises(UsageError) as error:
        build_state_graph(ZAB, SMALL, ["nothing"])
    golden(error.value)


@pytest.mark.slow
def test_graphml_and_json_round_trip(graph: StateGraph) -> None:
    read = nx.parse_graphml(formats.render_graphml(graph), force_multigraph=True)
    assert (len(read), read.number_of_edges()) == (293, len(graph.edges))
    document = json.loads(formats.render_json(graph))
    assert (len(document["nodes"]), len(document["edges"])) == (293, len(graph.edges))


def test_untrusted_text_is_escaped_in_every_format() -> None:
    bad = StateGraph(
        HOSTILE,
        (GraphNode(1, ((HOSTILE, HOSTILE),), 1, (HOSTILE,)), GraphNode(2, (("a", "b"),), 1, ())),
        (GraphEdge(0, 1, HOSTILE, fault=True), GraphEdge(1, 0, "back", fault=False)),
    )
    tags = {element.tag for element in ET.fromstring(formats.render_svg(bad)).iter()}  # noqa: S314 - the parse is the test
    assert not any(tag.endswith("script") for tag in tags)
    assert nx.parse_graphml(formats.render_graphml(bad), force_multigraph=True).number_of_edges() == 2
    quotes = [re.sub(r"\\.", "", line).count('"') for line in formats.render_dot(bad).splitlines()]
    assert set(quotes) <= {0, 2, 4}
    assert "\x1b" not in formats.render_dot(bad)
