"""Sequence diagrams as SVG, as terminal text, and in export formats."""

from __future__ import annotations

import dataclasses
import io
import json
from typing import TYPE_CHECKING, Any
from xml.etree import ElementTree as ET

import pytest

from tests.reports.conftest import rejected
from tests.reports.diagram.test_lifecycle_svg import list_texts
from zabcheck import __version__
from zabcheck.checker import play
from zabcheck.checker.result import Message
from zabcheck.format_versions import EXPORT
from zabcheck.model.zookeeper import model as zookeeper
from zabcheck.model.zookeeper import scenarios
from zabcheck.reports.diagram import export, svg
from zabcheck.reports.diagram.from_recording import build_outcome_diagram
from zabcheck.reports.diagram.from_trace import build_scenario_diagram, build_trace_diagram
from zabcheck.reports.diagram.terminal import print_diagram
from zabcheck.reports.text.sanitize import replace_controls, sanitize_line
from zabcheck.reports.tty.console import PlainConsole
from zabcheck.traces.event import Activated, Hex, NotificationSent, Notified
from zabcheck.traces.readers import itf as itf_reader
from zabcheck.traces.results.details.packets import TwoLeaders
from zabcheck.traces.results.finding import Finding

if TYPE_CHECKING:
    from tests.reports.conftest import Samples
    from zabcheck.reports.diagram.data import Diagram

SVG = "{http://www.w3.org/2000/svg}"
HOSTILE = "</title><script>x</script>\x1b[31m\u202e\x00\ud800;%%{init}%%\nend"


@pytest.fixture(scope="module")
def orphan() -> Diagram:
    return build_scenario_diagram(play(zookeeper, scenarios.SCENARIOS["orphan-discarded"]))


def build_diagram(samples: Samples, text: str = "hello") -> Diagram:
    """Build a diagram with a received message, a message lost in a crash, one in transit, and an environment step."""
    base = samples.trace.steps[0]
    steps = (
        dataclasses.replace(base, lanes=("s1",), durable=("servers[s1].role",)),
        dataclasses.replace(base, transition="take", lanes=("s2",), changes=()),
        dataclasses.replace(base, transition="crash", lanes=("s1",), fault=True, down=("s1",), changes=()),
        dataclasses.replace(
            base, transition="storm", lanes=("s1", "s2"), environment=True, down=("s1",), changes=()
        ),
    )
    messages = (
        Message("s1", "s2", text, "c", 1, 2, received=True),
        Message("s1", "s2", "gone", "c", 1, 3),
        Message("s2", "s1", "late", "c", 2),
    )
    return build_trace_diagram(
        dataclasses.replace(samples.trace, lanes=("s1", "s2"), steps=steps, messages=messages)
    )


def render_lines(diagram: Diagram, width: int = 80) -> list[str]:
    stream = io.StringIO()
    print_diagram(PlainConsole(stream, width), diagram)
    return stream.getvalue().splitlines()


@pytest.mark.slow
def test_svg_has_group_per_row_arrow_and_disk_write(orphan: Diagram) -> None:
    picture = ET.fromstring(svg.render_sequence_svg(orphan))  # noqa: S314 - trusted output
    assert len(picture.findall(f".//{SVG}g[@class='row']")) == len(orphan.rows) == 34
    arrows = picture.findall(f".//{SVG}g[@class='message']")
    assert [(a.get("data-sent"), a.get("data-ended")) for a in arrows] == [
        (str(a.sent), str(a.ended)) for a in orphan.arrows
    ]
    assert len(picture.findall(f".//{SVG}g[@class='write']")) == sum(
        bool(row.durable_writes) for row in orphan.rows
    )


def test_terminal_shows_arrows_crashes_and_losses(samples: Samples, golden: Any) -> None:
    golden("\n".join(render_lines(build_diagram(samples))))


@pytest.mark.slow
@pytest.mark.parametrize("width", [20, 40, 80, 200])
def test_no_line_is_wider_than_the_terminal(orphan: Diagram, width: int) -> None:
    assert max(map(len, render_lines(orphan, width))) <= width


def test_root_cause_remark_is_wrapped_not_truncated(orphan: Diagram) -> None:
    remark = "Cause: server 3 enters epoch 3 before the epoch's whole initial history is on its disk"
    first, *others = orphan.rows
    rows = (dataclasses.replace(first, remark=remark), *others)
    assert remark in " ".join(" ".join(render_lines(dataclasses.replace(orphan, rows=rows))).split())


def test_every_format_marks_cycle_of_lasso(samples: Samples, golden) -> None:
    lasso = dataclasses.replace(build_diagram(samples), cycle_from=2)
    golden("\n".join(render_lines(lasso)))
    golden(export.render_mermaid(lasso).replace(__version__, "<version>"))
    for diagram in (lasso, dataclasses.replace(lasso, cycle_from=4)):
        golden("\n".join(list_texts(svg.render_sequence_svg(diagram))))
    assert json.loads(export.render_itf(lasso))["loop"] == 2


def test_mermaid_has_participants_notes_and_arrows(samples: Samples, golden: Any) -> None:
    golden(export.render_mermaid(build_diagram(samples)).replace(EXPORT.comment, "<versions>"))


def test_shiviz_clocks_follow_the_messages(samples: Samples) -> None:
    lines = export.render_shiviz(build_diagram(samples)).splitlines()
    assert lines[:2] == [export.SHIVIZ_PATTERN, ""]
    assert lines[2:6] == [
        's1 {"s1": 1}',
        "1 elect leader = s1",
        's2 {"s1": 1, "s2": 1}',
        "2 take leader = s1",
    ]
    assert lines[6] == 's1 {"s1": 2}'


def test_itf_export_round_trips(samples: Samples) -> None:
    steps = list(itf_reader.read_itf_trace(export.render_itf(build_diagram(samples)).encode(), "x.itf.json"))
    assert [step.transition for step in steps][:2] == ["init", "elect(leader = s1)"]
    assert steps[1].seen["s1.role"] == "LEADING"


def test_untrusted_text_is_escaped_in_every_format(samples: Samples) -> None:
    diagram = build_diagram(samples, HOSTILE)
    picture = svg.render_sequence_svg(diagram)
    tags = {element.tag for element in ET.fromstring(picture).iter()}  # noqa: S314 - the parse is the test
    assert f"{SVG}script" not in tags
    for output in (
        picture,
        export.render_mermaid(diagram),
        export.render_shiviz(diagram),
        "\n".join(render_lines(diagram)),
    ):
        assert not {"\x1b", "\x00", "\u202e", "\ud800"} & set(output)
        output.encode()
    assert "<script>" not in export.render_mermaid(diagram)
    assert "%%" not in export.render_mermaid(diagram).replace(f"%% {EXPORT.comment}\n", "", 1)


def test_sanitizing_replaces_controls_and_truncates() -> None:
    assert replace_controls("a\x1b\n\u202e\u200b\ud800é⟨→") == "a␛␊\ufffd\ufffd\ufffdé⟨→"
    assert sanitize_line("x" * 3000) == "x" * 2000 + "… (3,000 characters)"


def test_recording_diagram_pairs_votes_and_marks_violation() -> None:
    vote: dict[str, Any] = {"leader": 2, "zxid": Hex(1), "epoch": Hex(1), "round": Hex(1)}
    sent = NotificationSent(track="s1/log", seq=5, server=1, to=2, **vote)
    received = Notified(track="s2/log", seq=7, server=2, sender=1, state="looking", **vote)
    activated = Activated(track="s2/log", seq=8, server=2, epoch=Hex(2))
    finding = Finding("P", 2, TwoLeaders(epoch=2, first_leader=1, second_leader=2), (received, activated))
    diagram = build_outcome_diagram(rejected(finding, (sent, received, activated)))
    assert diagram.lanes == ("s1", "s2")
    assert [(row.kind, row.fault) for row in diagram.rows] == [
        ("context", False),
        ("event", False),
        ("event", True),
    ]
    assert [(a.sender, a.receiver, a.sent, a.ended) for a in diagram.arrows] == [(0, 1, 1, 2)]
