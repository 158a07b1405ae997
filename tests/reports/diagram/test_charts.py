"""Search statistics and charts."""

from __future__ import annotations

import dataclasses
import re
from typing import TYPE_CHECKING, Any
from xml.etree import ElementTree as ET

from zabcheck.reports.diagram.charts import (
    WIDTH,
    build_search_charts,
    list_search_statistics,
    render_statistics_svg,
)

if TYPE_CHECKING:
    from tests.reports.conftest import Samples

SVG = "{http://www.w3.org/2000/svg}"


def test_statistics_of_complete_search(samples: Samples, golden: Any) -> None:
    for result in (samples.holds, dataclasses.replace(samples.holds, symmetric_states=7)):
        golden("\n".join(f"{label}: {value}" for label, value in list_search_statistics(result)))


def test_simulation_has_no_level_charts(samples: Samples, golden) -> None:
    simulated = dataclasses.replace(samples.incomplete, distinct_states=0, depth=0, states_by_depth=())
    golden(list_search_statistics(simulated))
    golden([chart.title for chart in build_search_charts(simulated)])


def parse_queue_points(svg: str) -> list[tuple[float, float]]:
    (points,) = re.findall(r'<polyline[^>]* points="([^"]*)"', svg)
    return [(float(x), float(y)) for x, y in (point.split(",") for point in points.split())]


def test_queue_chart_reaches_zero_only_for_complete_search(samples: Samples) -> None:
    small = dataclasses.replace(samples.holds, distinct_states=7, states_by_depth=(1, 2, 4))
    points = parse_queue_points(render_statistics_svg(small))
    assert points[0][0] < points[1][0] < points[2][0] < points[3][0] == WIDTH
    assert points[3][1] == max(y for _, y in points)
    stopped = parse_queue_points(render_statistics_svg(dataclasses.replace(small, verdict="violated")))
    assert len(stopped) == 3
    assert stopped[-1][1] == min(y for _, y in stopped)


def test_bars_are_proportional_and_transitions_sorted(samples: Samples) -> None:
    small = dataclasses.replace(samples.holds, distinct_states=7, states_by_depth=(1, 2, 4))
    levels = ET.fromstring(build_search_charts(small)[0].svg)  # noqa: S314 - trusted output
    heights = [float(bar.get("height", "")) for bar in levels.findall(f"{SVG}rect")]
    assert [round(height / heights[0]) for height in heights] == [1, 2, 4]
    fired = render_statistics_svg(samples.holds)
    assert fired.index("propose") < fired.index("elect") < fired.index("sleep") < fired.index("never")


def test_standalone_svg_names_verdict_and_query(samples: Samples) -> None:
    svg = ET.fromstring(render_statistics_svg(samples.violated))  # noqa: S314 - trusted output
    texts = [element.text for element in svg.findall(f"{SVG}text")]
    assert texts[:2] == ["violated", "zab --servers 3 --max-epochs 2 --variant amnesia"]
