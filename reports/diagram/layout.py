"""Horizontal layout of a sequence diagram: the position of each lane, and the route and label of each message.

The gap between two lanes is as wide as its labels need, so idle lanes leave room for busy ones. If the labels do not
fit the diagram's width on one line they take two, and only then are they abbreviated.
"""

import math
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import accumulate, pairwise
from typing import TYPE_CHECKING

from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from zabcheck.reports.diagram.data import Arrow, Diagram

# Sizes in pixels.
CHAR_WIDTH = 6.7  # upper bound for the 11 px monospace font of labels
TITLE_CHAR_WIDTH = 7.3
SIDE_PADDING = 28  # minimum outside the first and the last lane
LANE_WIDTH = 240  # gaps grow to this width if there is room
MIN_LANE_WIDTH = 56
LANE_CLEARANCE = 14  # between a lane and its first slot
SLOT_SPACING = 6  # between messages that run beside the same lane
LABEL_PADDING = 4

MAX_SLOT = 4  # further messages share the outermost slot
MAX_TITLE_LENGTH = 24
# Line lengths, in characters, to try in turn for labels that do not fit on two lines.
_ABBREVIATED_LENGTHS = range(40, 11, -2)
_BREAK_POINT = re.compile(r" |(?<=\()(?!\))")


@dataclass(frozen=True)
class Route:
    """The path of one message, which runs down beside the sender's lane and ends in ``last_row``."""

    arrow: Arrow
    sender: int
    receiver: int  # the sender, if the receiver is unknown
    side: int  # -1 if the message runs left of the sender's lane, 1 if right
    last_row: int  # one past the final row for a message in transit
    offset: int  # pixels from the sender's lane
    label: str = ""  # empty if another message's label takes its place

    @property
    def crosses(self) -> bool:
        """Whether the message reaches another lane."""
        return self.arrow.received and self.receiver != self.sender

    @property
    def span(self) -> tuple[int, int]:
        """The lanes to the left and the right of the label."""
        other = self.receiver if self.crosses else self.sender + self.side
        return min(self.sender, other), max(self.sender, other)


class LaneLayout:
    """The lane positions and message routes of a diagram.

    The diagram is ``preferred_width`` pixels wide at most, unless two-line labels need up to ``max_width``. Only a
    diagram with many lanes exceeds ``max_width``.
    """

    def __init__(self, diagram: Diagram, preferred_width: int, max_width: int) -> None:
        self.titles = [abbreviate(title, MAX_TITLE_LENGTH) for title in diagram.lanes]
        self.routes = _add_labels(list(_route_messages(diagram)))
        self._offsets: dict[
            tuple[int, int, int], int
        ] = {}  # by lane, side and row: the outermost slot in use
        for route in self.routes:
            for row in range(route.arrow.sent + 1, route.last_row + 1):
                key = route.sender, route.side, row
                self._offsets[key] = max(self._offsets.get(key, 0), route.offset)
        # A single lane still needs a gap for its messages.
        titles = [*self.titles, "", ""][: max(len(self.titles), 2 if self.routes else 1)]
        halves = [math.ceil(len(title) * TITLE_CHAR_WIDTH / 2) + 6 for title in titles]
        left, right = max(halves[0], SIDE_PADDING), max(halves[-1], SIDE_PADDING)
        self._min_gaps = [max(a + b, MIN_LANE_WIDTH) for a, b in pairwise(halves)]
        gaps = self._choose_gaps(preferred_width - left - right, max_width - left - right)
        self.positions = list(accumulate(gaps, initial=left))
        self.width = self.positions[-1] + right

    def get_label_range(self, route: Route) -> tuple[int, int]:
        """Return the x coordinates between which the label of ``route`` must lie.

        The label stays within the widest gap if it fits there, so that no lane runs through it.
        """
        ranges = [
            (
                self.positions[lane] + self._get_inset(lane, 1, route),
                self.positions[lane + 1] - self._get_inset(lane + 1, -1, route),
            )
            for lane in range(*route.span)
        ]
        left, right = max(ranges, key=lambda bounds: bounds[1] - bounds[0])
        fits = _measure_two_lines(route.label) * CHAR_WIDTH <= right - left
        return (left, right) if fits else (ranges[0][0], ranges[-1][1])

    def wrap_label(self, route: Route) -> list[str]:
        """Return the label of ``route`` as at most two lines that fit its range."""
        left, right = self.get_label_range(route)
        length = int((right - left) / CHAR_WIDTH)
        if len(route.label) <= length:
            return [route.label] if route.label else []
        lines = _split_evenly(route.label)
        if max(map(len, lines)) <= length:
            return lines
        ends = [match.start() for match in _BREAK_POINT.finditer(route.label, 1, length + 1)]
        if not ends or ends[-1] > length:
            return [abbreviate(route.label, length)]
        return [route.label[: ends[-1]], abbreviate(route.label[ends[-1] :].lstrip(), length)]

    def _get_inset(self, lane: int, side: int, route: Route) -> int:
        """Return the distance that the label of ``route`` keeps from ``lane`` to clear the messages beside it."""
        return self._offsets.get((lane, side, route.last_row), LANE_CLEARANCE) + LABEL_PADDING

    def _choose_gaps(self, preferred_total: int, max_total: int) -> list[int]:
        """Return the width of each gap between lanes, for the most readable labels that fit."""
        gaps = self._fit_gaps(len)
        if sum(gaps) > preferred_total:
            for limit in (math.inf, *_ABBREVIATED_LENGTHS):
                gaps = self._fit_gaps(partial(_measure_two_lines, limit=limit))
                if sum(gaps) <= max_total:
                    break
        while gaps and sum(gaps) < preferred_total and min(gaps) < LANE_WIDTH:
            gaps[gaps.index(min(gaps))] += 1
        return gaps

    def _fit_gaps(self, measure: Callable[[str], float]) -> list[int]:
        """Return the narrowest gaps that hold each label's longest line, which ``measure`` gives in characters."""
        gaps = list(self._min_gaps)
        labelled = (route for route in self.routes if route.label)
        for route in sorted(labelled, key=lambda route: route.span[1] - route.span[0]):
            left, right = route.span
            insets = self._get_inset(left, 1, route) + self._get_inset(right, -1, route)
            missing = measure(route.label) * CHAR_WIDTH + insets + 1 - sum(gaps[left:right])
            for gap in range(left, right):
                gaps[gap] += max(math.ceil(missing / (right - left)), 0)
        return gaps


def _route_messages(diagram: Diagram) -> Iterator[Route]:
    """Give each message the free slot nearest to its sender's lane.

    A received message needs both ends, or it would look like one that an actor sent to itself. Others need one.
    """
    busy_until: dict[tuple[int, int], list[int]] = defaultdict(list)  # by lane and side: each slot's last row
    for arrow in diagram.arrows:
        sender = arrow.receiver if arrow.sender is None else arrow.sender
        if sender is None or (arrow.received and not arrow.has_both_ends):
            continue
        receiver = sender if arrow.receiver is None else arrow.receiver
        side = -1 if receiver < sender or 0 < sender == len(diagram.lanes) - 1 else 1
        last_row = len(diagram.rows) + 1 if arrow.ended is None else arrow.ended
        slot = 0
        if arrow.sent != arrow.ended:
            slots = busy_until[sender, side]
            slot = next((slot for slot, until in enumerate(slots) if until < arrow.sent), len(slots))
            slots[slot : slot + 1] = [last_row]
        offset = LANE_CLEARANCE + SLOT_SPACING * min(slot, MAX_SLOT)
        yield Route(arrow, sender, receiver, side, last_row, offset)


def _add_labels(routes: Sequence[Route]) -> list[Route]:
    """Label the routes, with at most one label per row and gap.

    Messages with the same span and fate share a label. A received message takes precedence over a lost one.
    """
    groups: dict[tuple[bool, int, tuple[int, int]], list[int]] = defaultdict(list)
    for index, route in enumerate(routes):
        groups[not route.crosses, route.last_row, route.span].append(index)
    labelled = list(routes)
    occupied: set[tuple[int, int]] = set()  # row and gap
    for (_, row, span), indices in sorted(groups.items()):
        cells = {(row, gap) for gap in range(*span)}
        if occupied.isdisjoint(cells):
            occupied |= cells
            label = _format_label([routes[index] for index in indices])
            labelled[indices[0]] = replace(routes[indices[0]], label=label)
    return labelled


def _format_label(group: Sequence[Route]) -> str:
    """Return the text of one or two messages from the same sender, or else the number of messages."""
    if len(group) <= 2 and group[0].sender == group[-1].sender:
        return ", ".join(route.arrow.text for route in group)
    if group[0].arrow.ended is None:
        return f"{len(group)} in transit"
    return f"{len(group)} {'messages' if any(route.arrow.received for route in group) else 'lost'}"


def _split_evenly(label: str) -> list[str]:
    """Split ``label`` at the space or opening parenthesis that gives the shortest lines, if it has any."""
    splits = ([label[: match.start()], label[match.end() :]] for match in _BREAK_POINT.finditer(label, 1))
    return min(splits, key=lambda lines: max(map(len, lines)), default=[label])


def _measure_two_lines(label: str, limit: float = math.inf) -> float:
    """Return the length of the longer line of the split ``label``, but at most ``limit``."""
    return min(max(map(len, _split_evenly(label))), limit)
