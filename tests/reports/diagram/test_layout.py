"""Lane positions, label wrapping and the notation legend, without a browser."""

from __future__ import annotations

from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.reports.diagram.data import Arrow, Diagram, Row
from zabcheck.reports.diagram.layout import CHAR_WIDTH, LaneLayout
from zabcheck.reports.diagram.notation import explain_notation
from zabcheck.reports.diagram.svg import EMBEDDED_WIDTHS

ROWS = 6


def lay_out(lanes: int, *arrows: Arrow) -> LaneLayout:
    rows = (Row("step", "", "", "step", (0,)),) * ROWS
    titles = tuple(f"s{lane + 1}" for lane in range(lanes))
    return LaneLayout(Diagram("", "", (), titles, (), rows, arrows), *EMBEDDED_WIDTHS)


def deliver(sender: int, receiver: int, text: str, row: int = 2) -> Arrow:
    return Arrow(sender, receiver, text, row - 1, row, received=True)


def list_labels(layout: LaneLayout) -> list[list[str]]:
    return [layout.wrap_label(route) for route in layout.routes]


def test_idle_lane_leaves_room_for_long_label() -> None:
    text = "AckEpoch(current_epoch=1, history=⟨1.1=-1⟩)"
    layout = lay_out(3, deliver(1, 2, text))
    idle, busy = (right - left for left, right in pairwise(layout.positions))
    assert idle < busy
    assert list_labels(layout) == [[text]]
    assert layout.width <= EMBEDDED_WIDTHS[0]


def test_labels_take_two_lines_before_they_are_abbreviated() -> None:
    text = "vote 2 zxid=0x100000002 epoch=0x1 round=0x1"
    layout = lay_out(3, deliver(0, 1, text), deliver(1, 2, text))
    assert list_labels(layout) == [["vote 2 zxid=0x100000002", "epoch=0x1 round=0x1"]] * 2
    assert layout.width <= EMBEDDED_WIDTHS[0]


def test_labels_are_abbreviated_to_keep_five_lanes_in_view() -> None:
    layout = lay_out(5, *(deliver(lane, lane + 1, "Message(" + "field=1, " * 9 + ")") for lane in range(4)))
    assert all(lines[0].startswith("Message(") and lines[-1].endswith("…") for lines in list_labels(layout))
    assert layout.width <= EMBEDDED_WIDTHS[1]


def test_messages_that_end_together_share_a_label() -> None:
    in_transit = [Arrow(0, 1, text, 1, None, received=False) for text in "ABC"]
    assert list_labels(lay_out(2, *in_transit[:2])) == [["A, B"], []]
    assert list_labels(lay_out(2, *in_transit)) == [["3 in transit"], [], []]


def test_received_message_keeps_its_label_beside_a_lost_one() -> None:
    lost = Arrow(1, 0, "old vote", 1, 2, received=False)
    assert list_labels(lay_out(3, lost, deliver(2, 0, "new vote"))) == [[], ["new vote"]]


@pytest.mark.slow
@given(st.integers(1, 9), st.data())
def test_labels_fit_between_their_lanes(lanes: int, data: st.DataObject) -> None:
    lane = st.none() | st.integers(0, lanes - 1)
    arrows = st.builds(
        Arrow,
        lane,
        lane,
        st.text("ab (,)", max_size=90),
        st.integers(0, 3),
        st.integers(3, ROWS),
        st.booleans(),
    )
    layout = lay_out(lanes, *data.draw(st.lists(arrows, max_size=8)))
    for route, lines in zip(layout.routes, list_labels(layout), strict=True):
        left, right = layout.get_label_range(route)
        assert len(lines) <= 2
        assert all(len(line) * CHAR_WIDTH <= right - left for line in lines)
        assert 0 < left < layout.width


@pytest.mark.parametrize(
    ("field", "value", "examples"),
    [
        ("role", "LEADING", []),
        ("ratio", "2.5", []),
        ("last_zxid", "2.5", ["2.1"]),
        ("disk", "⟨1.1=-1⟩", ["⟨a, b⟩", "2.1", "2.1=1", "1.1=-1"]),
        ("ghosts.committed", "{2.1=1}", ["{a, b}", "2.1", "2.1=1", "ghosts"]),
    ],
)
def test_explains_only_the_notation_in_use(field: str, value: str, examples: list[str]) -> None:
    assert [example for example, _ in explain_notation([(field, value)])] == examples
