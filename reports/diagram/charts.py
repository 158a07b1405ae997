"""Statistics of a search, in numbers and charts: of its states, not of the clock, and so the same for every run."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import accumulate, pairwise
from textwrap import wrap
from typing import TYPE_CHECKING

from zabcheck.reports.diagram.svg import STYLE
from zabcheck.reports.diagram.xml import escape_text, render_element, render_svg_root, render_text
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.result import CheckResult

WIDTH, HEIGHT, AXIS_LEFT, BOTTOM_MARGIN, TOP_MARGIN = 520, 170, 84, 24, 14
ROW_HEIGHT = 20
NAME_COLUMN_WIDTH, NUMBER_COLUMN_WIDTH = 244, 84
"""Room for the names beside bars that lie, and for their numbers."""
TITLE_HEIGHT, GAP = 30, 16


@dataclass(frozen=True)
class Chart:
    """A chart: its title, and its elements in a box that is `WIDTH` wide."""

    title: str
    height: int
    elements: str

    @property
    def svg(self) -> str:
        """The chart as an SVG element that leaves its style to the page."""
        return render_svg_root(WIDTH, self.height, self.elements, label=sanitize_line(self.title))


def list_search_statistics(result: CheckResult) -> tuple[tuple[str, str], ...]:
    """The summary: each number with its name. Of random walks only the steps are counted."""
    if not result.distinct_states:
        return (("steps of random walks", format_count(result.generated_states)),)
    levels = result.states_by_depth
    widest = max(range(len(levels)), key=levels.__getitem__, default=0)
    growth = max((after / before for before, after in pairwise(levels) if before), default=0)
    fired = sum(1 for each in result.transitions.values() if each.fired)
    facts = (
        ("distinct states", format_count(result.distinct_states)),
        (
            "states they stand for",
            "" if result.symmetric_states is None else format_count(result.symmetric_states),
        ),
        ("generated states", format_count(result.generated_states)),
        ("successors of a state, on average", f"{result.generated_states / result.distinct_states:.2f}"),
        ("levels", format_count(result.depth)),
        ("widest level", f"{widest + 1}, {format_count(levels[widest], 'state')}" if levels else ""),
        ("largest growth from level to level", f"×{growth:.2f}" if growth else ""),
        ("states without a step", format_count(result.terminal_states)),
        ("transitions that fired", f"{fired} of {len(result.transitions)}"),
    )
    return tuple((name, value) for name, value in facts if value)


def build_search_charts(result: CheckResult) -> tuple[Chart, ...]:
    """New states on each level, all states so far, the queue, and how often each transition fired."""
    made: list[Chart] = []
    if levels := result.states_by_depth:
        totals = list(accumulate(levels))
        waiting = list(zip([0, *totals], [*levels, 0], strict=True))
        states, depth = (
            format_count(result.distinct_states, "distinct state"),
            format_count(result.depth, "level"),
        )
        made = [
            _build_bar_chart(f"{states} in {depth}: new on each level", levels, "level", "new state"),
            _build_bar_chart("All states up to each level", totals, "level", "state"),
            _build_area_chart(
                "The queue after each level: states that wait when so many are explored",
                waiting if result.verdict == "holds" else waiting[:-1],  # else the last level still waits
                "state",
            ),
        ]
    fired = sorted(((name, each.fired) for name, each in result.transitions.items()), key=lambda row: -row[1])
    return (
        (*made, _build_horizontal_bar_chart("How often each transition fired", fired))
        if fired
        else tuple(made)
    )


def render_statistics_svg(result: CheckResult) -> str:
    """Numbers and charts as one SVG file."""
    return _render_chart_sheet(
        result.verdict, result.title, list_search_statistics(result), build_search_charts(result)
    )


def _build_bar_chart(title: str, numbers: Sequence[int], place: str, what: str) -> Chart:
    """A bar for each of ``numbers``, which are of successive places, as in ``level 7: 12 states``."""
    most, floor = max(numbers, default=0) or 1, HEIGHT - BOTTOM_MARGIN
    wide = (WIDTH - AXIS_LEFT) / max(len(numbers), 1)
    parts = []
    for at, number in enumerate(numbers):
        high = max((floor - TOP_MARGIN) * number / most, 0.5)
        said = render_element("title", "", f"{place} {at + 1}: {format_count(number, what)}")
        box = {
            "x": round(AXIS_LEFT + at * wide, 1),
            "y": round(floor - high, 1),
            "width": round(wide - min(wide / 5, 3), 1),
            "height": round(high, 1),
        }
        parts.append(render_element("rect", "bar", said, **box))
    parts += _render_axes(most, f"{place} 1", f"{place} {len(numbers)}")
    return Chart(title, HEIGHT, "".join(parts))


def _build_area_chart(title: str, points: Sequence[tuple[int, int]], what: str) -> Chart:
    """A line through ``points``, whose first numbers, of ``what``, grow."""
    last, most, floor = points[-1][0] or 1, max(high for _, high in points) or 1, HEIGHT - BOTTOM_MARGIN
    way = " ".join(
        f"{AXIS_LEFT + (WIDTH - AXIS_LEFT) * x / last:.1f},{floor - (floor - TOP_MARGIN) * y / most:.1f}"
        for x, y in points
    )
    area = render_element("polygon", "area", points=f"{AXIS_LEFT},{floor} {way} {WIDTH},{floor}")
    line = render_element("polyline", "move", points=way)
    return Chart(title, HEIGHT, area + line + "".join(_render_axes(most, "0", format_count(last, what))))


def _render_axes(most: int, first: str, last: str) -> list[str]:
    floor = HEIGHT - BOTTOM_MARGIN
    return [
        render_element("line", "lane", x1=AXIS_LEFT, y1=floor, x2=WIDTH, y2=floor),
        render_text(AXIS_LEFT - 8, TOP_MARGIN + 8, format_count(most), "soft", anchor="end"),
        render_text(AXIS_LEFT - 8, floor, "0", "soft", anchor="end"),
        render_text(AXIS_LEFT, HEIGHT - 6, first, "soft"),
        render_text(WIDTH, HEIGHT - 6, last, "soft", anchor="end"),
    ]


def _build_horizontal_bar_chart(title: str, numbers: Sequence[tuple[str, int]]) -> Chart:
    """A bar that lies for each name with a number; what is never so has none."""
    most, room = (
        max((number for _, number in numbers), default=0) or 1,
        WIDTH - NAME_COLUMN_WIDTH - NUMBER_COLUMN_WIDTH,
    )
    parts = []
    for at, (name, number) in enumerate(numbers):
        y, wide = at * ROW_HEIGHT, room * number / most
        parts.append(
            render_text(NAME_COLUMN_WIDTH - 8, y + 14, abbreviate(sanitize_line(name), 32), anchor="end")
        )
        if number:
            parts.append(
                render_element(
                    "rect",
                    "bar",
                    x=NAME_COLUMN_WIDTH,
                    y=y + 4,
                    width=round(max(wide, 0.5), 1),
                    height=ROW_HEIGHT - 8,
                )
            )
        label = format_count(number) if number else "never"
        parts.append(render_text(round(NAME_COLUMN_WIDTH + wide + 6, 1), y + 14, label, "soft"))
    return Chart(title, max(len(numbers) * ROW_HEIGHT, ROW_HEIGHT), "".join(parts))


def _render_chart_sheet(
    title: str, words: str, facts: Sequence[tuple[str, str]], charts: Sequence[Chart]
) -> str:
    """Charts below each other, and above them what else there is to say, as a picture that is a file of its own."""
    parts, y = [f"<style>{STYLE}</style>", render_text(0, 16, sanitize_line(title), "title")], TITLE_HEIGHT
    for line in wrap(sanitize_line(words), 80):
        parts.append(render_text(0, y + 4, line))
        y += 16
    for name, value in facts:
        parts += [
            render_text(0, y + 10, name, "soft"),
            render_text(NAME_COLUMN_WIDTH, y + 10, sanitize_line(value)),
        ]
        y += 16
    for chart in charts:
        parts.append(render_text(0, y + GAP + 14, chart.title, "title"))
        parts.append(f'<g transform="translate(0,{y + GAP + TITLE_HEIGHT})">{chart.elements}</g>')
        y += GAP + TITLE_HEIGHT + chart.height
    named = f"<title>{escape_text(sanitize_line(title))}</title>"
    return render_svg_root(WIDTH, y, named + "\n".join(parts), label=sanitize_line(title), margin=GAP)
