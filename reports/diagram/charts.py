"""Statistics and SVG charts of a search. They exclude timings, so they are reproducible."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise
from textwrap import wrap
from typing import TYPE_CHECKING

from zabcheck.reports.diagram.svg import STYLE
from zabcheck.reports.diagram.xml import render_element, render_svg_root, render_text, render_title
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult

# Sizes in pixels.
WIDTH, HEIGHT, AXIS_LEFT, BOTTOM_MARGIN, TOP_MARGIN = 520, 170, 84, 24, 14
ROW_HEIGHT = 20
NAME_COLUMN_WIDTH, NUMBER_COLUMN_WIDTH = 244, 84  # left and right of horizontal bars
TITLE_HEIGHT, GAP = 30, 16


@dataclass(frozen=True)
class Chart:
    """A titled chart: SVG elements in a box that is `WIDTH` pixels wide."""

    title: str
    height: int
    elements: str

    @property
    def svg(self) -> str:
        """The chart as an ``<svg>`` element without a style sheet, for embedding in a page."""
        return render_svg_root(WIDTH, self.height, self.elements, label=sanitize_line(self.title))


def list_search_statistics(result: CheckResult) -> tuple[tuple[str, str], ...]:
    """Return the search statistics as label and value pairs. A simulation has only a step count."""
    if not result.distinct_states:
        return (("random walk steps", format_count(result.generated_states)),)
    levels = result.states_by_depth
    widest = max(range(len(levels)), key=levels.__getitem__, default=0)
    growth = max((after / before for before, after in pairwise(levels) if before), default=0)
    fired = sum(1 for coverage in result.transitions.values() if coverage.fired)
    statistics = (
        ("distinct states", format_count(result.distinct_states)),
        (
            "states before symmetry reduction",
            "" if result.symmetric_states is None else format_count(result.symmetric_states),
        ),
        ("generated states", format_count(result.generated_states)),
        ("mean successors per state", f"{result.generated_states / result.distinct_states:.2f}"),
        ("depth", format_count(result.depth)),
        (
            "most new states at one depth",
            f"{format_count(levels[widest])} (depth {widest + 1})" if levels else "",
        ),
        ("largest growth between depths", f"×{growth:.2f}" if growth else ""),
        ("terminal states", format_count(result.terminal_states)),
        ("transitions that fired", f"{fired} of {len(result.transitions)}"),
    )
    return tuple((name, value) for name, value in statistics if value)


def build_search_charts(result: CheckResult) -> tuple[Chart, ...]:
    """Chart new states per BFS level, cumulative states, queue length, and firings per transition."""
    charts: list[Chart] = []
    if levels := result.states_by_depth:
        totals = list(accumulate(levels))
        queue_lengths = list(zip([0, *totals], [*levels, 0], strict=True))
        charts = [
            _build_bar_chart("New states by depth", levels, "depth", "new state"),
            _build_bar_chart("Cumulative distinct states by depth", totals, "depth", "state"),
            _build_area_chart(
                "Queue length by states explored",
                # Only a complete search ends with an empty queue.
                queue_lengths if result.verdict == "holds" else queue_lengths[:-1],
                "state",
            ),
        ]
    fired = sorted(
        ((name, coverage.fired) for name, coverage in result.transitions.items()), key=lambda row: -row[1]
    )
    if fired:
        charts.append(_build_horizontal_bar_chart("Firings per transition", fired))
    return tuple(charts)


def _build_bar_chart(title: str, numbers: Sequence[int], x_label: str, unit: str) -> Chart:
    """Chart one vertical bar per number. Tooltips read ``{x_label} 7: 12 {unit}s``."""
    maximum, baseline = max(numbers, default=0) or 1, HEIGHT - BOTTOM_MARGIN
    width = (WIDTH - AXIS_LEFT) / max(len(numbers), 1)
    parts = []
    for index, number in enumerate(numbers):
        height = max((baseline - TOP_MARGIN) * number / maximum, 0.5)
        tooltip = render_element("title", "", f"{x_label} {index + 1}: {format_count(number, unit)}")
        box = {
            "x": round(AXIS_LEFT + index * width, 1),
            "y": round(baseline - height, 1),
            "width": round(width - min(width / 5, 3), 1),
            "height": round(height, 1),
        }
        parts.append(render_element("rect", "bar", tooltip, **box))
    parts += _render_axes(maximum, f"{x_label} 1", f"{x_label} {len(numbers)}")
    return Chart(title, HEIGHT, "".join(parts))


def _build_area_chart(title: str, points: Sequence[tuple[int, int]], unit: str) -> Chart:
    """Chart a filled line through ``points``, whose x values ascend and count ``unit``."""
    last, maximum, baseline = (
        points[-1][0] or 1,
        max(height for _, height in points) or 1,
        HEIGHT - BOTTOM_MARGIN,
    )
    vertices = " ".join(
        f"{AXIS_LEFT + (WIDTH - AXIS_LEFT) * x / last:.1f},{baseline - (baseline - TOP_MARGIN) * y / maximum:.1f}"
        for x, y in points
    )
    area = render_element("polygon", "area", points=f"{AXIS_LEFT},{baseline} {vertices} {WIDTH},{baseline}")
    line = render_element("polyline", "move", points=vertices)
    return Chart(title, HEIGHT, area + line + "".join(_render_axes(maximum, "0", format_count(last, unit))))


def _render_axes(maximum: int, first: str, last: str) -> list[str]:
    baseline = HEIGHT - BOTTOM_MARGIN
    return [
        render_element("line", "lane", x1=AXIS_LEFT, y1=baseline, x2=WIDTH, y2=baseline),
        render_text(AXIS_LEFT - 8, TOP_MARGIN + 8, format_count(maximum), "soft", anchor="end"),
        render_text(AXIS_LEFT - 8, baseline, "0", "soft", anchor="end"),
        render_text(AXIS_LEFT, HEIGHT - 6, first, "soft"),
        render_text(WIDTH, HEIGHT - 6, last, "soft", anchor="end"),
    ]


def _build_horizontal_bar_chart(title: str, numbers: Sequence[tuple[str, int]]) -> Chart:
    """Chart one horizontal bar per name. A count of zero is labelled "never"."""
    maximum = max((number for _, number in numbers), default=0) or 1
    max_width = WIDTH - NAME_COLUMN_WIDTH - NUMBER_COLUMN_WIDTH
    parts = []
    for index, (name, number) in enumerate(numbers):
        y, width = index * ROW_HEIGHT, max_width * number / maximum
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
                    width=round(max(width, 0.5), 1),
                    height=ROW_HEIGHT - 8,
                )
            )
        label = format_count(number) if number else "never"
        parts.append(render_text(round(NAME_COLUMN_WIDTH + width + 6, 1), y + 14, label, "soft"))
    return Chart(title, max(len(numbers) * ROW_HEIGHT, ROW_HEIGHT), "".join(parts))


def render_statistics_svg(result: CheckResult) -> str:
    """Render a standalone SVG with the verdict, the search statistics, and the charts stacked below them."""
    title = sanitize_line(result.verdict)
    parts, y = [f"<style>{STYLE}</style>", render_text(0, 16, title, "title")], TITLE_HEIGHT
    for line in wrap(sanitize_line(result.title), 76):
        parts.append(render_text(0, y + 4, line))
        y += 16
    for name, value in list_search_statistics(result):
        parts += [
            render_text(0, y + 10, name, "soft"),
            render_text(NAME_COLUMN_WIDTH, y + 10, sanitize_line(value)),
        ]
        y += 16
    for chart in build_search_charts(result):
        parts.append(render_text(0, y + GAP + 14, chart.title, "title"))
        parts.append(f'<g transform="translate(0,{y + GAP + TITLE_HEIGHT})">{chart.elements}</g>')
        y += GAP + TITLE_HEIGHT + chart.height
    return render_svg_root(WIDTH, y, render_title(title) + "\n".join(parts), label=title, margin=GAP)
