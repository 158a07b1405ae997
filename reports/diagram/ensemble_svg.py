"""The ensemble picture as SVG: the guarantees, the connections, a card per server, and the messages in flight to it.

Every mark has a word or a symbol as well as a color.
"""

import textwrap
from collections.abc import Iterable, Iterator, Sequence
from importlib import resources
from itertools import combinations
from typing import TYPE_CHECKING
from xml.sax.saxutils import quoteattr

from zabcheck.reports.diagram.xml import (
    render_element,
    render_svg_root,
    render_text,
    render_title,
)
from zabcheck.reports.text.lifecycle import format_actor
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from zabcheck.checker.result import Control, EnsembleView, EntryView, MessageView, ServerView

STYLE = resources.files("zabcheck.reports.diagram").joinpath("ensemble.css").read_text(encoding="utf-8")

# Sizes in pixels. Five narrow cards fit a window of 1280 pixels.
WIDE_CARD, NARROW_CARD, CARD_GAP, PADDING = 296, 239, 10, 7
MIN_WIDTH = 3 * NARROW_CARD
LINE_HEIGHT = 18
TEXT_HEIGHT = 88  # of a card, above its buttons and its log
MIN_CELL_WIDTH, CELL_HEIGHT, CELL_GAP, ROW_PITCH = 54, 36, 3, 44
BUTTON_HEIGHT, MESSAGE_PITCH = 22, 24
LEVEL_PITCH, RISER_PITCH = (
    25,
    12,
)  # between the horizontal parts of two links, and between their vertical parts
CHAR_WIDTH = 6.2  # average of the 11 px font
TEXT_CHAR_WIDTH = 7.0  # average of the 13 px font
MARGIN = 3

MAX_MESSAGES = 9  # per server
MAX_COMMITTED = 12
LEGEND = (
    "✓ committed   ·   underlined: visible to clients   ·   below each server: the messages in flight to it"
)
# The sign and the words of a guarantee's value. One state cannot show that it holds, since a later one may violate it.
_VERDICTS = {
    "holds": ("○", "not violated in this state"),
    "violated": ("✗", "violated"),
    "not checked": ("?", "not checked"),
}


class EnsemblePicture:
    """Draws the views of one run, all at the same size. With ``controls``, the picture has buttons."""

    def __init__(
        self,
        views: Sequence[EnsembleView],
        controls: Sequence[Control] | None = None,
        *,
        is_narrow: bool = False,
    ) -> None:
        self._names = [server.name for server in views[0].servers]
        self._controls = controls or ()
        self._is_interactive = controls is not None
        count = len(self._names)
        self._card_width = NARROW_CARD if is_narrow or count > 4 else WIDE_CARD
        labels = (f"{entry.zxid} ✓" for view in views for server in view.servers for entry in server.log)
        self._cell_width = max(MIN_CELL_WIDTH, round(max(map(len, labels), default=0) * TEXT_CHAR_WIDTH))
        self._columns = (self._card_width - 2 * PADDING + CELL_GAP) // (self._cell_width + CELL_GAP)
        self.width = max(count * (self._card_width + CARD_GAP) - CARD_GAP, MIN_WIDTH)
        lines = max(len(self._list_guarantee_lines(view)) for view in views)
        cells = max(
            len(server.log) + len(server.removed) - max(self._count_elided(view) - 1, 0)
            for view in views
            for server in view.servers
        )
        messages = max(len(_list_incoming(view, name)) for view in views for name in self._names)
        self._levels = _assign_levels(count)
        self._cards_top = lines * LINE_HEIGHT + LEVEL_PITCH * max(self._levels.values(), default=0) + 18
        self._log_top = TEXT_HEIGHT + (BUTTON_HEIGHT + PADDING) * self._is_interactive
        self._card_height = self._log_top + ROW_PITCH * max(-(-cells // self._columns), 1) + 2
        self._messages_top = self._cards_top + self._card_height + 6
        reserved = 3 * self._is_interactive  # so that the page below seldom moves
        self.height = (
            self._messages_top + MESSAGE_PITCH * max(min(messages, MAX_MESSAGES), reserved) + LINE_HEIGHT
        )

    def render(self, view: EnsembleView) -> str:
        """Render one view as an ``<svg>`` element, for a page that includes `STYLE`."""
        return render_svg_root(
            self.width,
            self.height,
            "".join(self.render_parts(view)),
            label="The servers, their logs and the messages in flight",
            margin=MARGIN,
            css_class="ensemble",
            role="group",
        )

    def render_parts(self, view: EnsembleView) -> list[str]:
        """Render one view as fragments. Most are the same in consecutive views, so a page stores them once."""
        elided = self._count_elided(view)
        return [
            "".join(
                render_text(0, LINE_HEIGHT * line - 4, text, css_class)
                for line, (text, css_class) in enumerate(self._list_guarantee_lines(view), 1)
            ),
            # Longer links come first, so that no line is drawn over a label.
            *(self._render_link(view, *pair) for pair in reversed(self._levels)),
            *(
                self._render_card(server, elided, is_actor=server.name == view.actor)
                for server in view.servers
            ),
            *(self._render_messages(view, name) for name in self._names),
            render_text(0, self.height - 3, LEGEND, "small soft"),
        ]

    def _list_guarantee_lines(self, view: EnsembleView) -> list[tuple[str, str]]:
        """Return the text and CSS class of the lines above the picture."""
        lines = []
        for guarantee in view.guarantees:
            reason = f": {sanitize_line(guarantee.reason)}" if guarantee.reason else ""
            sign, verdict = _VERDICTS[guarantee.verdict]
            text = f"{sign} {guarantee.claim} ({guarantee.name} is {verdict}{reason})"
            css_class = f"guarantee {'violated' if guarantee.verdict == 'violated' else 'soft'}"
            lines += [(line, css_class) for line in textwrap.wrap(text, int(self.width / TEXT_CHAR_WIDTH))]
        zxids = ("…",) * (len(view.committed) > MAX_COMMITTED) + view.committed[-MAX_COMMITTED:]
        return [*lines, (f"Committed so far: {', '.join(zxids) or 'nothing'}", "history soft")]

    def _count_elided(self, view: EnsembleView) -> int:
        """Return how many entries one cell replaces at the start of each log. Only those that all logs share may be."""
        excess = max(len(server.log) + len(server.removed) for server in view.servers) - self._columns
        shared = 0
        for copies in zip(*(server.log for server in view.servers), strict=False):
            if len({(entry.zxid, entry.value) for entry in copies}) > 1 or not all(
                entry.is_on_disk and entry.is_committed for entry in copies
            ):
                break
            shared += 1
        count = min(excess + 1, shared)
        return count if count > 1 else 0

    def _get_left(self, name: str) -> int:
        return self._names.index(name) * (self._card_width + CARD_GAP)

    def _render_link(self, view: EnsembleView, left: int, right: int) -> str:
        """Render the line between two cards, with an envelope and an arrowhead where messages are about to arrive."""
        one, other = self._names[left], self._names[right]
        pair = frozenset((one, other))
        # Longer links start nearer to the middle of a card, so that the links of one card do not cross.
        inset = RISER_PITCH * (len(self._names) - (right - left))
        x1 = self._get_left(one) + self._card_width // 2 + inset
        x2 = self._get_left(other) + self._card_width // 2 - inset
        bottom = self._cards_top
        y = bottom - LEVEL_PITCH * self._levels[left, right] + 4
        state = (
            "partitioned"
            if pair in view.partitions
            else "connected"
            if pair in view.connections
            else "unused"
        )
        path = f"M{x1},{bottom} V{y + 6} q0,-6 6,-6 H{x2 - 6} q6,0 6,6 V{bottom}"
        directions = {(message.sender, message.receiver) for message in view.messages}
        arrivals = [
            end
            for *ends, end in ((one, other, (x2, -18)), (other, one, (x1, 18)))
            if tuple(ends) in directions
        ]
        parts = [render_element("path", f"line {state}{' busy' * bool(arrivals)}", d=path)]
        for x, offset in arrivals:
            parts.append(render_element("path", "head", d=f"M{x},{bottom} l-4.5,-8 h9 Z"))
            parts.append(
                render_element("path", "envelope", d=f"M{x + offset - 7},{y - 5} h14 v10 h-14 Z l7,6 l7,-6")
            )
        # Between two cards, no vertical line runs through the label.
        middle, top = (
            self._get_left(self._names[(left + right + 1) // 2]) - CARD_GAP / 2,
            y - BUTTON_HEIGHT / 2,
        )
        buttons = [each for each in self._controls if each.label and frozenset(each.servers) == pair]
        if buttons:
            label = f"✕ partitioned · {buttons[0].label}" if state == "partitioned" else buttons[0].label
            parts.append(_render_button(buttons[0], middle - _measure(label) / 2, top, label, state))
        elif state == "partitioned":
            label = "✕ partitioned"
            parts.append(_render_box(middle - _measure(label) / 2, top, label, state))
        return _render_group("link", parts, between=f"{one} {other}")

    def _render_card(self, server: ServerView, elided: int, *, is_actor: bool) -> str:
        width, role = self._card_width, server.role.lower()
        accepted = f", accepted {server.accepted_epoch}" * (server.accepted_epoch != server.epoch)
        parts = [
            render_element("rect", "card", width=width, height=self._card_height, rx=6),
            render_element("path", "band", d=f"M0,28 V6 Q0,0 6,0 H{width - 6} Q{width},0 {width},6 V28 Z"),
            render_text(PADDING, 19, format_actor(server.name), "name"),
            render_text(width - PADDING, 19, server.role, "role", anchor="end"),
            render_text(PADDING, 46, f"epoch {server.epoch}{accepted}", "epoch"),
            render_text(PADDING, 63, server.activity, "activity small"),
            render_text(PADDING, 79, server.vote, "vote small"),
        ]
        cells = [_render_elided(server.log[:elided], self._cell_width)] if elided else []
        cells += (_render_entry(entry, self._cell_width) for entry in server.log[elided:])
        cells += (_render_entry(entry, self._cell_width, is_removed=True) for entry in server.removed)
        for index, cell in enumerate(cells):
            row, column = divmod(index, self._columns)
            parts.append(
                _translate(
                    PADDING + (self._cell_width + CELL_GAP) * column, self._log_top + ROW_PITCH * row, cell
                )
            )
        if not cells:
            parts.append(render_text(PADDING, self._log_top + 22, "empty log", "small soft"))
        x = PADDING
        for control in self._controls:
            if control.servers == (server.name,):
                parts.append(_render_button(control, x, TEXT_HEIGHT, control.label))
                x += _measure(control.label) + 4
        parts.append(render_element("rect", "outline", width=width, height=self._card_height, rx=6))
        card = _render_group(f"server {role}{' actor' * is_actor}", parts, server=server.name)
        return _translate(self._get_left(server.name), self._cards_top, card)

    def _render_messages(self, view: EnsembleView, name: str) -> str:
        """Render the messages to one server. If there are too many, the next one of each sender has priority."""
        incoming = _list_incoming(view, name)
        shown = list(range(len(incoming)))
        if len(incoming) > MAX_MESSAGES:
            shown.sort(key=lambda index: incoming[index][1] or not incoming[index][0].transition)
            shown = sorted(shown[: MAX_MESSAGES - 1])
        rows = [self._render_message(*incoming[index]) for index in shown]
        if hidden := len(incoming) - len(shown):
            rows.append(render_text(PADDING, 15, f"{hidden} more", "more small soft"))
        parts = (_translate(0, MESSAGE_PITCH * index, row) for index, row in enumerate(rows))
        return _translate(
            self._get_left(name), self._messages_top, _render_group("inbox", parts, server=name)
        )

    def _render_message(self, message: MessageView, is_lost: bool) -> str:  # noqa: FBT001 - unpacked from a pair
        sender = f"{'lost, ' * is_lost}from {message.sender.removeprefix('s')}"
        length = int((self._card_width - 2 * PADDING) / CHAR_WIDTH * 1.1) - len(sender)
        parts = [
            render_element("rect", "", width=self._card_width, height=MESSAGE_PITCH - 3, rx=4),
            render_text(PADDING, 14.5, abbreviate(message.label, length), "what small"),
            render_text(self._card_width - PADDING, 14.5, sender, "sender small soft", anchor="end"),
        ]
        key = (message.transition, (message.receiver, message.sender))
        control = next((each for each in self._controls if (each.transition, each.servers) == key), None)
        if control and not is_lost:
            return _render_control(control, "packet", parts)
        return _render_group(f"packet{' lost' * is_lost}", parts)


def render_ensemble_panels(panels: Sequence[tuple[str, EnsembleView]], title: str = "") -> str:
    """Render a standalone ``<svg>`` element with one picture per panel, each below its caption.

    The cards are narrow, because a document scales a wide picture down.
    """
    parts, y = [f"<style>{STYLE}</style>"], 0
    width = EnsemblePicture([panels[0][1]], is_narrow=True).width
    for line in textwrap.wrap(title, int(width / TEXT_CHAR_WIDTH / 1.5)):
        y += 26
        parts.append(render_text(0, y - 6, line, "title"))
    for caption, view in panels:
        if y:
            parts.append(render_element("path", "rule", d=f"M0,{y + 10} H{width}"))
            y += 20
        for line in textwrap.wrap(caption, int(width / TEXT_CHAR_WIDTH / 1.15)):
            y += LINE_HEIGHT
            parts.append(render_text(0, y - 4, line, "caption"))
        picture = EnsemblePicture([view], is_narrow=True)
        parts.append(_translate(0, y + 6, "".join(picture.render_parts(view))))
        y += picture.height + 6
    label = " ".join(filter(None, (title, *(caption for caption, _ in panels))))
    return render_svg_root(width, y, "\n".join(parts), label=label, margin=12, css_class="ensemble")


def _assign_levels(count: int) -> dict[tuple[int, int], int]:
    """Return the level, from 1, of the link between each two of ``count`` cards. Shorter links come first and lower."""
    levels: dict[tuple[int, int], int] = {}
    for left, right in sorted(combinations(range(count), 2), key=lambda pair: pair[1] - pair[0]):
        taken = {level for (start, end), level in levels.items() if start < right and left < end}
        levels[left, right] = min(set(range(1, len(taken) + 2)) - taken)
    return levels


def _list_incoming(view: EnsembleView, name: str) -> list[tuple[MessageView, bool]]:
    """Return the messages to a server, each with whether it was just lost."""
    return [
        (message, is_lost)
        for messages, is_lost in ((view.messages, False), (view.lost_messages, True))
        for message in messages
        if message.receiver == name
    ]


def _render_entry(entry: EntryView, width: int, *, is_removed: bool = False) -> str:
    if is_removed:
        place = "truncated" if entry.is_on_disk else "dropped"
    else:
        place = "on disk" if entry.is_on_disk else "memory"
    css_class = "removed" if is_removed else "disk" if entry.is_on_disk else "memory"
    tooltip = sanitize_line(f"transaction {entry.zxid}, value {entry.value}")
    parts = [
        render_title(tooltip),
        *_render_cell(
            entry.zxid + " ✓" * entry.is_committed,
            place,
            width,
            is_delivered=entry.is_delivered and not is_removed,
        ),
    ]
    return _render_group(f"entry {css_class}{' committed' * entry.is_committed}", parts)


def _render_elided(entries: Sequence[EntryView], width: int) -> str:
    parts = _render_cell(
        f"{len(entries)} ✓", "earlier", width, is_delivered=all(entry.is_delivered for entry in entries)
    )
    return _render_group("elided disk committed", parts)


def _render_cell(text: str, note: str, width: int, *, is_delivered: bool) -> Iterator[str]:
    yield render_element("rect", "", width=width, height=CELL_HEIGHT, rx=3)
    yield render_text(width / 2, 16, text, "zxid" if len(text) < 7 else "zxid tiny", anchor="middle")
    yield render_text(width / 2, 30, note, "place tiny", anchor="middle")
    if is_delivered:
        yield render_element("path", "delivered", d=f"M0,{CELL_HEIGHT + 4} H{width}")


def _measure(label: str) -> int:
    return round(len(label) * CHAR_WIDTH) + 14


def _render_box(x: float, y: float, label: str, css_class: str = "") -> str:
    width = _measure(label)
    box = render_element("rect", "", width=width, height=BUTTON_HEIGHT, rx=5)
    text = render_text(width / 2, 15, label, "small", anchor="middle")
    return _translate(round(x, 1), y, _render_group(f"box {css_class}", (box, text)))


def _render_button(control: Control, x: float, y: float, label: str, css_class: str = "") -> str:
    return _render_control(control, "button", [_render_box(x, y, label, css_class)])


def _render_control(control: Control, css_class: str, parts: Iterable[str]) -> str:
    """Wrap ``parts`` in an element that takes the control's step when it is clicked."""
    words = sanitize_line(control.words)
    return (
        f'<g class="{css_class}" role="button" tabindex="0" data-step={quoteattr(control.step)}>'
        f"{render_title(words)}{''.join(parts)}</g>"
    )


def _render_group(css_class: str, parts: Iterable[str], **data: str) -> str:
    attributes = "".join(f" data-{name}={quoteattr(value)}" for name, value in data.items())
    return f'<g class="{css_class}"{attributes}>{"".join(parts)}</g>'


def _translate(x: float, y: float, content: str) -> str:
    return f'<g transform="translate({x:g} {y:g})">{content}</g>'
