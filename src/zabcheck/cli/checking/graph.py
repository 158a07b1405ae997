"""``zabcheck graph``: all states of a small scope and the steps between them, as a file."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.options import add_query_options, build_query, print_remarks
from zabcheck.cli.output import check_destination, write_file

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.checker.result import StateGraph

DESCRIPTION = """\
Write the graph of all reachable states of a model in a small scope: a node for each state, an
edge for each step. With --collapse, states that agree in the named fields are one node."""

EPILOG = """\
the name of FILE says the format: .dot (Graphviz), .graphml (yEd, Gephi), .json (networkx), .svg
exit status: 0 written, 2 wrong usage, or a graph that is too large to be looked at"""

GRAPH_SUFFIXES = (".dot", ".graphml", ".json", ".svg")


def build_parser() -> CommandParser:
    """The options of the command, without those of any scope."""
    made = CommandParser("graph", DESCRIPTION, EPILOG)
    add_query_options(made)
    add_option(made, "-o --output FILE", "where to write the graph", required=True)
    add_option(
        made,
        "--collapse FIELD...",
        "tell states apart by this field alone, such as 'servers[*].role' (repeatable)",
    )
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    model, parsed = build_parser().parse_and_load_model(arguments)
    asked = build_query(model, parsed)
    print_remarks(asked, parsed)
    ending = next((ending for ending in GRAPH_SUFFIXES if parsed.output.endswith(ending)), None)
    if ending is None:
        raise UsageError(
            f"--output: the name {parsed.output} says no format; known are {', '.join(GRAPH_SUFFIXES)}"
        )
    where = check_destination(parsed.output, "--output")
    from zabcheck.checker.exploration.state_graph import build_state_graph

    graph = build_state_graph(model, asked.varied_scope, parsed.collapse)
    if where is not None:
        write_file(where, _serialize_graph(graph, ending).encode("utf-8", "replace"))
        if not parsed.quiet:
            print_stderr(
                f"zabcheck: {len(graph.nodes):,} nodes and {len(graph.edges):,} steps in {where.name}"
            )
    return ExitStatus.HOLDS


def _serialize_graph(graph: StateGraph, ending: str) -> str:
    from zabcheck.reports.diagram import state_graph as formats

    makers: dict[str, Callable[[StateGraph], str]] = {
        ".dot": formats.render_dot,
        ".graphml": formats.render_graphml,
        ".json": formats.render_json,
        ".svg": formats.render_svg,
    }
    return makers[ending](graph)
