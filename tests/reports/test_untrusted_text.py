"""Hostile names and values cannot inject markup or control characters into any format, or inflate its size."""

from __future__ import annotations

import dataclasses
import io
import json
import unicodedata
from typing import TYPE_CHECKING, Any
from xml.etree import ElementTree as ET

import networkx as nx
import pytest

from tests.reports.conftest import TRACE, VIOLATED, rejected
from zabcheck.checker.result import (
    FieldChange,
    GraphEdge,
    GraphNode,
    Lifecycle,
    LifecycleEvent,
    Message,
    PropertyResult,
    Standing,
    StateGraph,
    TransitionCoverage,
)
from zabcheck.reports.ci_formats.junit import render_junit
from zabcheck.reports.ci_formats.markdown import render_markdown
from zabcheck.reports.ci_formats.sarif import render_sarif
from zabcheck.reports.commands.check_suite import build_check_suite
from zabcheck.reports.commands.check_summary import summarize_check
from zabcheck.reports.commands.check_verbose import show_result
from zabcheck.reports.diagram import export, page, state_graph, svg
from zabcheck.reports.diagram.charts import render_statistics_svg
from zabcheck.reports.diagram.from_recording import build_outcome_diagram
from zabcheck.reports.diagram.index import IndexEntry, render_index_page
from zabcheck.reports.diagram.terminal import print_diagram
from zabcheck.reports.html import build_check_page
from zabcheck.reports.tty.console import PlainConsole
from zabcheck.reports.tty.summary import print_summary
from zabcheck.reports.tty.timeline import print_timeline
from zabcheck.traces.event import Alarm, Operation
from zabcheck.traces.readers import itf as itf_reader
from zabcheck.traces.results.details.doubts import ExternalDoubt
from zabcheck.traces.results.details.steps import StepRejected
from zabcheck.traces.results.finding import Finding

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.result import CheckResult
    from zabcheck.reports.diagram.data import Diagram

pytestmark = pytest.mark.slow

TEXTS = {
    "script": "</script></style></title><script>alert(1)</script><img src=x onerror=alert(2)>",
    "end of a section": "]]>",
    "end of a comment": "--><script>alert(1)</script><!--",
    "escape sequence": "\x1b[2J\x1b]0;taken\x07\x9b31m",
    "right to left": "abc\u202edcba\u2066\u200b",
    "nothing": "a\x00b\ud800\ufffe",
    "lines": "one\r\ntwo\n\nend\u2028::error::three",
    "quotes": "\"];'}`|\\ %%{init: {}}%% #quot; &lt;",
    "long": "x" * 10_000_000,
}


def build_result(text: str) -> CheckResult:
    """Build a violation in which every model-supplied string is ``text``."""
    change = FieldChange(text, text, text)
    named: dict[str, Any] = {"transition": text, "sentence": text, "arguments": {text: text}}
    steps = tuple(
        dataclasses.replace(step, changes=(change,), lanes=(text,), **named) for step in TRACE.steps
    )
    trace = dataclasses.replace(
        TRACE,
        property=text,
        clause=text,
        arguments={text: text},
        evidence=((text, text),),
        initial=((text, text), ("other", text)),
        steps=steps,
        lanes=(text, "s2"),
        messages=(Message(text, "s2", text, text, 1, 2, received=True), Message("s2", text, text, text, 1)),
        followed=build_lifecycle(text),
    )
    return dataclasses.replace(
        VIOLATED,
        model=text,
        reason=text,
        counterexample=trace,
        notes=(text,),
        properties={text: PropertyResult("violated", "invariant", text, 3, text, text)},
        transitions={text: TransitionCoverage(3, 1, text, text, text)},
    )


def build_lifecycle(text: str) -> Lifecycle:
    """Build a lifecycle, with ``text`` as every string, whose subject disappears in the second step."""
    standings = (Standing(text, text, active=True), Standing(text))
    events = (
        LifecycleEvent(0, text, standings),
        LifecycleEvent(1, text, standings[::-1], text, time=text),
        LifecycleEvent(2, text, (Standing(), Standing()), text),
    )
    return Lifecycle(text, (text, "s2"), events, text, turning_point=1, reason=text, expected=text)


def build_trace_diagram(text: str) -> Diagram:
    diagram = build_check_page(build_result(text)).diagram
    assert diagram
    return diagram


def build_graph(text: str) -> StateGraph:
    nodes = (GraphNode(1, ((text, text),), 1, (text,)), GraphNode(2, (("a", text),), 1, ()))
    return StateGraph(text, nodes, (GraphEdge(0, 1, text, fault=True), GraphEdge(1, 0, text, fault=False)))


def build_recording_diagram(text: str) -> Diagram:
    event = Alarm(track="s1/log", seq=1, server=1, at=text, what="failed check", text=text)
    detail = StepRejected(text, 0, text, alternatives=(text,), reasons=(text,), location=text)
    finding = Finding(text, 1, detail, (event,), doubt_reason=ExternalDoubt(text))
    return build_outcome_diagram(rejected(finding, (event,)))


def build_table(text: str) -> page.ReportTable:
    return page.ReportTable("Properties", ("verdict", "observed"), ((text, text),))


def capture_console(show: Callable[[Any], None]) -> str:
    stream = io.StringIO()
    show(PlainConsole(stream, 80))
    return stream.getvalue()


def render_timeline(text: str) -> str:
    events = [
        Operation(track="c", seq=1, client=text, op=text, path=text, value=text),
        Alarm(track=text, seq=2, server=1, what="failed check", text=text),
    ]
    return capture_console(lambda console: print_timeline(console, [(None, event) for event in events]))


RENDERERS: dict[str, Callable[[str], str]] = {
    "html": lambda text: page.render_page(build_check_page(build_result(text))).decode(),
    "index": lambda text: render_index_page(
        text,
        "failed",
        [IndexEntry(text, text, text, (), [("Rerun", text[:2000])], "1-x/page.html", "1-x/picture.svg")],
    ).decode(),
    "html of a recording": lambda text: page.render_page(
        page.ReportPage("violates", text, build_recording_diagram(text), tables=(build_table(text),))
    ).decode(),
    "svg": lambda text: svg.render_sequence_svg(build_trace_diagram(text)),
    "course": lambda text: export.render_overview_svg(build_trace_diagram(text)),
    "svg of a recording": lambda text: svg.render_sequence_svg(build_recording_diagram(text)),
    "heads": lambda text: svg.render_lane_header_svg(build_trace_diagram(text)),
    "svg of a graph": lambda text: state_graph.render_svg(build_graph(text)),
    "charts": lambda text: render_statistics_svg(build_result(text)),
    "graphml": lambda text: state_graph.render_graphml(build_graph(text)),
    "graph as json": lambda text: state_graph.render_json(build_graph(text)),
    "dot": lambda text: state_graph.render_dot(build_graph(text)),
    "mermaid": lambda text: export.render_mermaid(build_trace_diagram(text)),
    "shiviz": lambda text: export.render_shiviz(build_trace_diagram(text)),
    "itf": lambda text: export.render_itf(build_trace_diagram(text)),
    "junit": lambda text: render_junit([build_check_suite(build_result(text), text)]).decode(),
    "sarif": lambda text: render_sarif([build_check_suite(build_result(text), text)]).decode(),
    "markdown": lambda text: render_markdown([build_check_suite(build_result(text), text)]).decode(),
    "terminal": lambda text: capture_console(lambda console: show_result(console, build_result(text))),
    "brief": lambda text: capture_console(
        lambda console: print_summary(
            console,
            dataclasses.replace(
                summarize_check(build_result(text)), next_commands=(("more", f"zabcheck check '{text}'"),)
            ),
        )
    ),
    "diagram": lambda text: capture_console(
        lambda console: print_diagram(console, build_trace_diagram(text))
    ),
    "timeline": render_timeline,
}
XML_FORMATS = ("svg", "course", "svg of a recording", "heads", "svg of a graph", "charts", "graphml", "junit")
# Formats whose line count must not depend on the text.
LINE_FORMATS = ("dot", "mermaid", "shiviz", "diagram", "timeline", "graphml", "svg", "charts")


@pytest.mark.long_cases("html-long", "course-long", "mermaid-long", "terminal-long", "brief-long")
@pytest.mark.parametrize("text", TEXTS.values(), ids=TEXTS)
@pytest.mark.parametrize("format_name", RENDERERS)
def test_output_is_bounded_and_free_of_injected_content(format_name: str, text: str) -> None:
    output = RENDERERS[format_name](text)
    assert len(output) < 500_000
    control = {c for c in set(output) if unicodedata.category(c) in ("Cc", "Cf", "Cs", "Cn", "Zl", "Zp")} - {
        "\n"
    }
    assert control == set()
    if format_name in LINE_FORMATS:
        assert output.count("\n") == RENDERERS[format_name]("harmless" * max(len(text) // 8, 1)).count("\n")
    if format_name in XML_FORMATS:
        tags = {element.tag.rpartition("}")[2] for element in ET.fromstring(output).iter()}  # noqa: S314 - the parse is the test
        assert not tags & {"script", "img", "comment"}


@pytest.mark.parametrize("text", TEXTS.values(), ids=TEXTS)
def test_exports_remain_parseable(text: str) -> None:
    assert (
        len(list(itf_reader.read_itf_trace(RENDERERS["itf"](text).encode(), "x.itf.json")))
        == len(TRACE.steps) + 1
    )
    assert nx.parse_graphml(RENDERERS["graphml"](text), force_multigraph=True).number_of_edges() == 2
    assert len(json.loads(RENDERERS["graph as json"](text))["nodes"]) == 2
    assert json.loads(RENDERERS["sarif"](text))["runs"]
    clocks = [line.rpartition(" {")[2] for line in RENDERERS["shiviz"](text).splitlines()[2::2]]
    assert all(json.loads("{" + clock) for clock in clocks)
    assert "<script" not in RENDERERS["mermaid"](text)
