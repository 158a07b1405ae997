"""Draws a history for the HTML report: one lane per client, and one bar from each invocation to its result.

The horizontal axis gives the order of these events, not their times, so that every bar has room for its label.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.diagram.xml import render_element, render_svg_root, render_text, render_title
from zabcheck.reports.text.linearization import format_operation
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from zabcheck.traces.results.linearization import HistoryCheck, LongestPrefix, RegisterOperation

# Sizes in pixels.
ROW_HEIGHT, BAR_HEIGHT, FOOTER_HEIGHT, MIN_STEP, PADDING, CHARACTER_WIDTH = 28, 20, 30, 8, 6, 6.6
MAX_LABEL_CHARS = 28
# The operations that are drawn: those before a violation, those concurrent with it, and those of a history without one.
MAX_EARLIER, MAX_CONCURRENT, MAX_VALID = 12, 20, 200
LEGEND = (
    ("ordered", "in the longest prefix, with its position"),
    ("blocked", "cannot follow"),
    ("other", "other operation"),
    ("other unknown", "unknown outcome"),
)

STYLE = """
.history { display: block; font-size: 11.5px } .history text { fill: var(--ink); pointer-events: none }
.history text.soft { fill: var(--soft) } .history .grid { stroke: var(--line) }
.history .ordered { fill: var(--chosen); stroke: var(--move) }
.history .other { fill: var(--shade); stroke: var(--soft) }
.history .blocked { fill: var(--mark); stroke: var(--bad); stroke-width: 2 } .history .unknown { stroke-dasharray: 4 3 }
@media print { .history { max-width: 100%; height: auto } }
"""


def render_history_svg(check: HistoryCheck | None) -> str:
    """Render the operations around the first violation, or else the first operations. Empty if there are none."""
    if check is None or not check.history.operations:
        return ""
    prefix = next(iter(check.violations), None)
    candidates = _select_operations(prefix) if prefix else check.history.operations
    operations = sorted(candidates, key=lambda operation: operation.invoked)[:MAX_VALID]
    positions = {operation: number for number, operation in enumerate(prefix.order if prefix else (), 1)}
    labels = {
        operation: (f"{positions[operation]}. " if operation in positions else "")
        + sanitize_line(abbreviate(operation.describe(), MAX_LABEL_CHARS))
        for operation in operations
    }
    lanes = list(_assign_lanes(operations))
    left = max(len(name) for name, _ in lanes) * CHARACTER_WIDTH + 2 * PADDING
    spans = _place_bars(labels, left)
    bottom, right = ROW_HEIGHT * len(lanes), max(end for _, end in spans.values())
    elements: list[str] = []
    for row, (name, members) in enumerate(lanes):
        y = ROW_HEIGHT * row + ROW_HEIGHT / 2
        elements += (
            render_text(0, y + 4, name),
            render_element("line", "grid", x1=left, x2=right, y1=y, y2=y),
        )
        for operation in members:
            kind = (
                "blocked"
                if prefix and operation == prefix.blocked
                else "ordered"
                if operation in positions
                else "other"
            )
            start, end = spans[operation]
            title = render_title(f"{format_operation(operation)}, {sanitize_line(operation.at)}")
            css_class = kind + " unknown" * (not operation.is_acknowledged)
            size = {"width": round(end - start, 1), "height": BAR_HEIGHT}
            elements += (
                render_element("rect", css_class, title, x=start, y=y - BAR_HEIGHT / 2, rx=3, **size),
                render_text(start + PADDING, y + 4, labels[operation]),
            )
    caption, x = f"{len(operations):,} of {len(check.history.operations):,} operations", 0.0
    for css_class, text in (*(LEGEND if prefix else LEGEND[-1:]), ("", caption)):
        if css_class:
            elements.append(render_element("rect", css_class, x=x, y=bottom + 12, width=14, height=10))
        elements.append(render_text(x + 19, bottom + 21, text, "soft"))
        x = round(x + 34 + len(text) * CHARACTER_WIDTH)
    label = f"The history as bars per client: {caption}"
    return render_svg_root(
        max(right, x), bottom + FOOTER_HEIGHT, "".join(elements), label=label, margin=2, css_class="history"
    )


def _select_operations(prefix: LongestPrefix) -> set[RegisterOperation]:
    """Return the blocked operation, its neighbours, and the operations that explain why it is blocked."""
    blocked = prefix.blocked
    overlapping = [
        each
        for each in prefix.operations
        if each.invoked <= blocked.returned and blocked.invoked <= each.returned < math.inf
    ]
    own = [each for each in prefix.order if each.session == blocked.session]
    writes = filter(None, prefix.find_writes())
    return {blocked, *prefix.order[-MAX_EARLIER:], *overlapping[-MAX_CONCURRENT:], *own[-1:], *writes}


def _assign_lanes(operations: Sequence[RegisterOperation]) -> Iterator[tuple[str, list[RegisterOperation]]]:
    """Yield the name and the operations of each lane. A client whose operations overlap has several lanes."""
    lanes: dict[str, list[list[RegisterOperation]]] = defaultdict(list)
    for operation in operations:
        rows = lanes[operation.client]
        if row := next((row for row in rows if row[-1].returned <= operation.invoked), None):
            row.append(operation)
        else:
            rows.append([operation])
    for client in sorted(lanes, key=lambda name: (len(name), name)):
        yield from ((sanitize_line(abbreviate(client, MAX_LABEL_CHARS)), row) for row in lanes[client])


def _place_bars(
    labels: dict[RegisterOperation, str], left: float
) -> dict[RegisterOperation, tuple[float, float]]:
    """Return the left and right edge of each bar. ``labels`` is in the order of invocation."""
    operations = list(labels)
    events = sorted(
        (time, number, is_end)
        for number, operation in enumerate(operations)
        for is_end, time in enumerate((operation.invoked, operation.returned))
    )
    starts, spans, x = dict[int, float](), {}, left
    for _, number, is_end in events:
        operation, x = operations[number], round(x + MIN_STEP, 1)
        if is_end:
            x = round(max(x, starts[number] + len(labels[operation]) * CHARACTER_WIDTH + 2 * PADDING), 1)
            spans[operation] = starts[number], x
        else:
            starts[number] = x
    return spans
