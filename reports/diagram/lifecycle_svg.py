"""A picture of what became of a transaction or a lock: who played which part, and where it was, moment by moment.

It says in itself what is wrong, so that it can stand alone in an issue: a title above, the mistake marked, and below
what should have happened. Each moment is a row with its sentence. A lane is a ribbon for the part that somebody plays,
and on it is a pill for the place of the thing.
"""

from __future__ import annotations

import re
import textwrap
from dataclasses import dataclass
from importlib import resources
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.lifecycle import Standing
from zabcheck.reports.diagram.xml import element, svg, text
from zabcheck.reports.text.lifecycle import (
    EXPECTED,
    actor,
    heading,
    is_missed,
    lines,
    mistake,
    thing,
    told,
    when,
)
from zabcheck.reports.text.sanitize import bounded
from zabcheck.reports.text.value_diff import shorten

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.counterexample.lifecycle import Followed, Moment

STYLE = resources.files("zabcheck.reports.diagram").joinpath("course.css").read_text(encoding="utf-8")
"""The style of the picture, in light, in dark and on paper."""

WORDS = 400
"""Width of the column with the sentences."""
LANE = 176
"""Width of a lane beside it."""
NARROW = 343
"""Width of the picture that has the sentences above the lanes, for a telephone."""
LEAST = 86
"""Width of a lane in it, at least; with many lanes it is shown smaller than it is."""
GAP = 6
LINE = 18
"""Height of a line of text."""
CHARACTER = 6.9
"""Width of a character, on average, in a font that is wide."""
SMALL = 6.7
"""The same in a pill."""
MARGIN = 12


def drawn(followed: Followed, title: Sequence[str] = (), *, narrow: bool = False, style: bool = True) -> str:
    """The picture as an SVG element.

    ``title`` is what is wrong, and more about it, for a picture that stands alone; ``style`` is whether it brings its
    own (`STYLE`), which a page that has it does without.
    """
    return _Picture(followed, title, narrow=narrow).whole(STYLE if style else "")


@dataclass(frozen=True)
class _Cell:
    """One lane at one moment."""

    kind: str
    """of the ribbon"""
    words: list[str]
    """the part that begins here; empty while it lasts"""
    pill: tuple[str, str] | None
    """the kind and text of what is said about the thing"""


class _Picture:
    """Drawn from above; ``_y`` is how far it is."""

    def __init__(self, followed: Followed, title: Sequence[str], *, narrow: bool) -> None:
        self._f = followed
        self._thing = thing(followed)
        self._narrow = narrow
        lanes = max(len(followed.lanes), 1)
        self._lane = max(NARROW // lanes, LEAST) if narrow else LANE
        self._left = 0 if narrow else WORDS
        self._width = self._left + self._lane * lanes
        self._y = 0
        self._parts: list[str] = []
        for line, words in enumerate(title):
            self._say(words, "soft" if line else "title", room=self._width, size=1 if line else 1.6)
        self._y += LINE // 2 * bool(title)
        self._rows()
        if followed.expected:
            self._y += LINE // 2
            self._say(f"{EXPECTED}: {bounded(followed.expected)}", "good", room=self._width * 0.94)

    def whole(self, style: str) -> str:
        """All of it; its label tells the same in words."""
        parts = [f"<style>{style}</style>" if style else "", *self._parts]
        label = " ".join(" ".join(lines(self._f, 1_000)).split())
        return svg(
            self._width, self._y, "\n".join(filter(None, parts)), label=label, margin=MARGIN, kind="course"
        )

    def _say(self, words: str, kind: str = "", *, x: int = 0, room: float, size: float = 1) -> None:
        """Write ``words`` in lines as wide as there is room."""
        for line in textwrap.wrap(words, max(int(room / CHARACTER / size), 8)):
            self._y += round(LINE * size)
            self._parts.append(text(x, self._y - 5, line, kind))

    def _rows(self) -> None:
        """The heads of the lanes, then a row for each moment."""
        self._say(heading(self._f), "strong", room=self._width * 0.94)
        self._y += 4
        for lane, name in enumerate(self._f.lanes):
            title = shorten(actor(name), int(self._lane / CHARACTER))
            self._parts.append(text(self._x(lane), self._y + LINE - 5, title, "strong"))
        self._y += LINE + 4
        moments = told(self._f)
        gutter = max((len(when(moment)) for moment, _ in moments), default=0) * 8 + 10
        before = self._f.moments[0]
        for place, (moment, sentence) in enumerate(moments):
            self._row(before if place else None, moment, sentence, gutter)
            before = moment

    def _x(self, lane: int) -> int:
        return self._left + self._lane * lane

    def _row(self, before: Moment | None, moment: Moment, sentence: str, gutter: int) -> None:
        top, tint = self._y, len(self._parts)
        room = (self._width if self._narrow else self._left - 16) - gutter
        self._y += 4
        self._parts.append(text(0, self._y + LINE - 5, when(moment), "soft"))
        self._say(sentence, x=gutter, room=room)
        if is_mistake := moment.number == self._f.turning_point:
            self._say(mistake(self._f), "bad", x=gutter, room=room * 0.94)
        self._y += 6
        cells = self._cells(before, moment)
        begin = self._y if self._narrow else top
        bottom = max(
            self._y,
            begin + 10 + LINE * max((len(cell.words) + self._drops(cell) for cell in cells), default=1),
        )
        for lane, cell in enumerate(cells):
            self._cell(self._x(lane), begin, bottom, cell)
        self._y = bottom
        if is_mistake:
            whole = element(
                "rect", "turn", x=-MARGIN, y=top, width=self._width + 2 * MARGIN, height=bottom - top
            )
            edge = element("rect", "edge", x=-MARGIN, y=top, width=4, height=bottom - top)
            self._parts[tint:tint] = [whole, edge]
        if moment.status and moment.status != (before or self._f.moments[0]).status:
            earlier = before.status if before else ""
            is_good = "," not in moment.status and (not earlier or earlier.startswith(moment.status))
            self._status(bounded(moment.status), "good" if is_good else "broken")

    def _cells(self, before: Moment | None, moment: Moment) -> list[_Cell]:
        """The lanes at ``moment``, compared with the row above it; the end is told whole."""
        is_end = moment is self._f.moments[-1]
        earlier = before.standings if before else (Standing(),) * len(moment.standings)
        was_known = bool(moment.status and before and is_missed(before))
        return [
            _Cell(
                _kind(new),
                self._part(new) if is_end or new.role != old.role else [],
                self._pill(old, new, was_known=was_known),
            )
            for old, new in zip(earlier, moment.standings, strict=True)
        ]

    def _part(self, standing: Standing) -> list[str]:
        """A part in lines: broken behind a comma where that is enough."""
        role = bounded(standing.role)
        parts = re.split(r"(?<=,) ", role)
        fits = len(role) > self._characters >= max(map(len, parts))
        return parts if fits else textwrap.wrap(role, self._characters)

    def _pill(self, old: Standing, new: Standing, *, was_known: bool) -> tuple[str, str] | None:
        if new.place:
            return "durable" if new.durable else "fleeting", bounded(new.place)
        if old.place:
            return ("lost", "LOST") if was_known else ("gone", "gone")
        if not (new.active and was_known) or old.active:
            return None
        missing = f"without {self._thing}"
        return "lost", missing if _width(missing) < self._lane - 2 * GAP else "lacks it"

    @property
    def _characters(self) -> int:
        """The number of characters that fit into a lane."""
        return max(int((self._lane - 16) / CHARACTER), 8)

    def _drops(self, cell: _Cell) -> bool:
        """True if the pill of a cell has a line of its own."""
        if cell.pill is None or not cell.words:
            return cell.pill is not None
        return len(cell.words[-1]) + len(cell.pill[1]) + 3 > self._characters

    def _cell(self, x: int, top: int, bottom: int, cell: _Cell) -> None:
        begins, wide = 2 * bool(cell.words), self._lane - GAP
        self._parts.append(
            element("rect", cell.kind, x=x, y=top + begins, width=wide, height=bottom - top - begins)
        )
        if cell.kind == "down":
            sides = f"M{x + 0.5},{top + begins} V{bottom} M{x + wide - 0.5},{top + begins} V{bottom}"
            self._parts.append(element("path", "absent", d=sides))
        for place, line in enumerate(cell.words):
            self._parts.append(text(x + 7, top + LINE * (place + 1), line, cell.kind))
        if cell.pill:
            kind, words = cell.pill
            words = shorten(words, self._characters)
            size = _width(words)
            left = x + wide - size - 5
            y = top + LINE * (len(cell.words) - 1 + self._drops(cell)) + 5
            self._parts.append(element("rect", kind, x=left, y=y, width=size, height=17, rx=8.5))
            self._parts.append(text(left + size / 2, y + 12.5, words, f"pill {kind}", anchor="middle"))

    def _status(self, status: str, kind: str) -> None:
        """A line across: from here on it is true for everybody."""
        self._y += 2
        y, right = self._y + LINE // 2, self._width - GAP
        size = round(len(status) * CHARACTER) + 16
        middle = self._left + (right - self._left) // 2
        self._parts += [
            element("line", f"status {kind}", x1=0 if self._narrow else self._left, y1=y, x2=right, y2=y),
            element("rect", "plate", x=middle - size // 2, y=y - 8, width=size, height=16),
            text(middle, y + 4.5, status, kind, anchor="middle"),
        ]
        self._y += LINE + 2


def _width(words: str) -> int:
    """The width of a pill."""
    return round(len(words) * SMALL) + 14


def _kind(standing: Standing) -> str:
    """The kind of ribbon for a part."""
    known = {
        "down": standing.down,
        "active": standing.active,
        "idle": standing.idle,
        "passive": bool(standing.role),
    }
    return next((kind for kind, is_so in known.items() if is_so), "nobody")
