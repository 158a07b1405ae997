"""Draws the incident timeline for the HTML report: one lane per server, with the leaderless intervals across them."""

import math
from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.reports.diagram.xml import render_element, render_svg_root, render_text, render_title
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.timeline import (
    describe_bursts,
    describe_leader_change,
    format_interval_length,
    format_period,
    format_servers,
)
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.symptoms import CLIENT_SYMPTOMS, SYMPTOMS

if TYPE_CHECKING:
    from zabcheck.traces.results.timeline import IncidentTimeline, ServingPeriod

# Sizes in pixels.
WIDTH, LEFT, RIGHT = 1040, 84, 1010
HEADER_HEIGHT, LANE_HEIGHT, FOOTER_HEIGHT = 24, 54, 62
BAR_HEIGHT, MARK_HEIGHT, MIN_MARK_WIDTH, CHARACTER_WIDTH = 14, 7, 3, 6.4
MAX_TICKS = 8
TICK_SECONDS = (1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200)
DAY_SECONDS = 86400
LEGEND = (
    ("leading", "leader"),
    ("following", "follower or observer"),
    ("leaderless", "no leader"),
    ("warning", "warning"),
    ("client", "client warning"),
)

STYLE = """
.incident { display: block; font-size: 11.5px; width: 100%; min-width: 760px; max-width: 1200px; height: auto }
.incident text { fill: var(--ink) } .incident text.soft { fill: var(--soft) } .incident .grid { stroke: var(--line) }
.incident .leading { fill: var(--move) } .incident .following { fill: var(--move); fill-opacity: .3 }
.incident .leaderless { fill: var(--bad); fill-opacity: .35 } .incident text.length { fill: var(--bad) }
.incident .warning { fill: #d98a00 } .incident text.warning { fill: var(--doubt) }
.incident .client { fill: var(--soft) }
"""


def render_timeline_svg(timeline: IncidentTimeline | None) -> str:
    """Render the period that has interruptions or warnings. Empty if there is none."""
    if timeline is None:
        return ""
    # A lane on an unknown clock would suggest an order of events that the logs do not show.
    sids = [clock.server for clock in timeline.clocks if clock.offset is not None]
    notable = {(total.server, total.symptom) for total in timeline.symptoms if not total.is_routine}
    spans = [(interval.start, interval.end) for interval in timeline.interruptions] + [
        (burst.start, burst.end)
        for burst in timeline.bursts
        if burst.server in sids and (burst.server, burst.symptom) in notable
    ]
    if not spans:
        return ""
    start, end = min(span[0] for span in spans), max(span[1] for span in spans)
    margin = max((end - start) * 0.05, 2.0)
    if not (format_log_time(start - margin) and format_log_time(end + margin)):
        return ""
    return _TimelineRenderer(timeline, sids, start - margin, end + margin).render()


class _TimelineRenderer:
    """Renders the lanes of the servers ``sids`` between two times."""

    def __init__(self, timeline: IncidentTimeline, sids: list[int], start: float, end: float) -> None:
        self._timeline, self._sids, self._start, self._end = timeline, sids, start, end
        self._bottom = HEADER_HEIGHT + LANE_HEIGHT * len(sids)
        # The rectangles drawn so far. Skipping those that coincide bounds the size for long logs.
        self._drawn: set[tuple[str, int, int, int]] = set()
        # By baseline: the right edge of the last label.
        self._label_ends: dict[float, float] = {}

    def render(self) -> str:
        lanes = (element for index, sid in enumerate(self._sids) for element in self._render_lane(index, sid))
        content = "".join((*self._render_axis(), *self._render_intervals(), *lanes, *self._render_legend()))
        label = f"Timeline of leaders and warnings, {format_period(self._start, self._end)}"
        return render_svg_root(
            WIDTH, self._bottom + FOOTER_HEIGHT, content, label=label, css_class="incident"
        )

    def _to_x(self, time: float) -> float:
        fraction = (time - self._start) / (self._end - self._start)
        return round(LEFT + (RIGHT - LEFT) * min(max(fraction, 0), 1), 1)

    def _render_span(
        self, css_class: str, span: tuple[float, float], y: int, height: int, tooltip: str
    ) -> str:
        """Render a rectangle for a period, unless the period is out of range or already drawn."""
        left = self._to_x(span[0])
        width = round(max(self._to_x(span[1]) - left, MIN_MARK_WIDTH), 1)
        key = css_class, round(left), round(width), y
        if span[1] < self._start or span[0] > self._end or key in self._drawn:
            return ""
        self._drawn.add(key)
        title = render_title(sanitize_line(f"{format_period(*span)}: {tooltip}"))
        return render_element("rect", css_class, title, x=left, y=y, width=width, height=height)

    def _render_label(self, time: float, y: float, text: str, css_class: str) -> str:
        """Render a label unless it would overlap the previous one on its baseline."""
        width = len(text) * CHARACTER_WIDTH
        x = min(self._to_x(time), WIDTH - width)
        if x < self._label_ends.get(y, 0):
            return ""
        self._label_ends[y] = x + width + CHARACTER_WIDTH
        return render_text(x, y, text, css_class)

    def _render_axis(self) -> Iterator[str]:
        """Yield a grid line and a time for each tick, and the date where it changes."""
        least = (self._end - self._start) / MAX_TICKS
        step = next((s for s in TICK_SECONDS if s >= least), math.ceil(least / DAY_SECONDS) * DAY_SECONDS)
        previous_date = ""
        for tick in range(math.ceil(self._start / step) * step, math.floor(self._end) + 1, step):
            x, (date, _, time) = self._to_x(tick), format_log_time(tick).rpartition(" ")
            yield render_element("line", "grid", x1=x, x2=x, y1=HEADER_HEIGHT, y2=self._bottom + 4)
            yield render_text(x, self._bottom + 17, time, "soft", anchor="middle")
            if date != previous_date:
                yield render_text(x, self._bottom + 31, date, "soft", anchor="middle")
            previous_date = date

    def _render_intervals(self) -> Iterator[str]:
        for interval in self._timeline.intervals:
            length = format_interval_length(interval)
            tooltip = f"no leader for {length} ({describe_leader_change(interval)})"
            top = HEADER_HEIGHT - 4
            if band := self._render_span(
                "leaderless", (interval.start, interval.end), top, self._bottom - top, tooltip
            ):
                yield band + self._render_label(interval.start, top - 5, length, "length")

    def _render_lane(self, index: int, sid: int) -> Iterator[str]:
        """Yield a server's name, a bar for each period in which the server served, and its warnings below."""
        top = HEADER_HEIGHT + LANE_HEIGHT * index + 6
        yield render_text(0, top + 11, format_servers([sid]))
        for period in self._timeline.serving:
            if period.server == sid:
                role = "leading" if period.is_leader else "following"
                yield self._render_span(
                    role, (period.start, self._find_bar_end(period)), top, BAR_HEIGHT, role
                )
        y = top + BAR_HEIGHT + 3
        bursts = [burst for burst in self._timeline.bursts if burst.server == sid]
        # Client warnings come last, so that they stay visible on top of a long pause.
        for burst in sorted(bursts, key=lambda burst: burst.symptom in CLIENT_SYMPTOMS):
            css_class = "client" if burst.symptom in CLIENT_SYMPTOMS else "warning"
            mark = self._render_span(
                css_class, (burst.start, burst.end), y, MARK_HEIGHT, describe_bursts([burst])
            )
            yield mark
            if mark and css_class == "warning":
                yield self._render_label(
                    burst.start, y + MARK_HEIGHT + 12, SYMPTOMS[burst.symptom].noun, css_class
                )

    def _find_bar_end(self, period: ServingPeriod) -> float:
        """Return the end of a period's bar. A killed leader has logged no end, so it leads until it is lost."""
        ending = next((each for each in self._timeline.intervals if each.start >= period.start), None)
        end = period.end
        if period.is_leader and ending and ending.old_leader == period.server:
            leaders = (each for each in self._timeline.serving if each.is_leader)
            if not any(period.start < each.start <= ending.start for each in leaders):
                end = max(end, ending.start)
        return min(end, self._end)

    def _render_legend(self) -> Iterator[str]:
        x, y = float(LEFT), self._bottom + FOOTER_HEIGHT - 16
        for css_class, text in LEGEND:
            yield render_element("rect", css_class, x=x, y=y, width=14, height=10)
            yield render_text(x + 19, y + 9, text, "soft")
            x = round(x + 40 + len(text) * CHARACTER_WIDTH)
