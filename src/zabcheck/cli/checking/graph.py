"""``zabcheck graph``: export the state graph of a model in a small scope."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.options import add_query_options, build_query, print_remarks
from zabcheck.cli.output import check_destination, write_file
from zabcheck.reports.text.humanize import format_count

if TYPE_CHECKING:
    from zabcheck.checker.result import StateGraph

DESCRIPTION = """\
Export a model's state graph, with a node for each reachable state and an edge
for each step. The graph is limited to 20,000 states and 2,000 nodes; use small
bounds, or merge states with --collapse."""

EPILOG = "Exit codes: 0 graph written, 2 usage or input error, or the graph is too large"

GRAPH_SUFFIXES = (".dot", ".graphml", ".json", ".svg")


def build_parser() -> CommandParser:
    """Build the parser of ``zabcheck graph``, without the model's scope options."""
    parser = CommandParser("graph", DESCRIPTION, EPILOG)
    add_query_options(parser)
    help_text = (
        "write the graph in the format given by the extension: "
        ".dot (Graphviz), .graphml (yEd, Gephi), .json (NetworkX) or .svg"
    )
    add_option(parser, "-o --output FILE", help_text, required=True)
    add_option(
        parser,
        "--collapse FIELD...",
        "merge states that agree on this field, such as 'servers[*].role' (repeatable)",
    )
    return parser


def run(arguments: Sequence[str]) -> int:
    """Enumerate the reachable states and write the graph in the format that the output's suffix selects."""
    model, args = build_parser().parse_and_load_model(arguments)
    query = build_query(model, args, is_check=False)
    print_remarks(query, args)
    suffix = next((suffix for suffix in GRAPH_SUFFIXES if args.output.endswith(suffix)), None)
    if suffix is None:
        raise UsageError(
            f"--output: unknown file extension in '{args.output}'", hint=f"use {', '.join(GRAPH_SUFFIXES)}"
        )
    output = check_destination(args.output, "--output")
    from zabcheck.checker.exploration.state_graph import build_state_graph

    graph = build_state_graph(model, query.varied_scope, args.collapse, query.options.properties)
    if output is not None:
        write_file(output, _serialize_graph(graph, suffix).encode("utf-8", "replace"))
        if not args.quiet:
            size = f"{format_count(len(graph.nodes), 'node')} and {format_count(len(graph.edges), 'edge')}"
            print_stderr(f"zabcheck: wrote {size} to '{output.name}'")
    return ExitStatus.HOLDS


def _serialize_graph(graph: StateGraph, suffix: str) -> str:
    from zabcheck.reports.diagram import state_graph as formats

    serializers: dict[str, Callable[[StateGraph], str]] = {
        ".dot": formats.render_dot,
        ".graphml": formats.render_graphml,
        ".json": formats.render_json,
        ".svg": formats.render_svg,
    }
    return serializers[suffix](graph)
