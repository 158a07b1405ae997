"""The course of a transaction or a lock in sentences: the same for the terminal, for CI, for pages and pictures.

Each sentence says what changed since the moment before. The step itself stands in front where that does not explain it:
a crash, a loss, and the step that is the mistake.
"""

from __future__ import annotations

import textwrap
from dataclasses import replace
from itertools import pairwise, starmap
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.lifecycle import Standing
from zabcheck.reports.text.humanize import listed
from zabcheck.reports.text.sanitize import bounded

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from zabcheck.checker.counterexample.lifecycle import Followed, Moment

MOST = 10
"""Moments that are told one by one; of more, neighbours that say little are told together."""
MISTAKE = "here it goes wrong"
EXPECTED = "should have been"


def lines(followed: Followed, width: int) -> list[str]:
    """The course in lines of plain text, wrapped at words: a heading, the moments, and what should have happened.

    A line that begins with ``^``, and with `MISTAKE`, says why the step above it is the mistake.
    """
    moments = told(followed)
    column = max((len(when(moment)) for moment, _ in moments), default=1)
    made = textwrap.wrap(heading(followed), width)
    for moment, sentence in moments:
        made += _wrapped(f"  {when(moment):>{column}}  ", sentence, width)
        if moment.number == followed.turning_point:
            made += _wrapped(f"  {'^':>{column}}  ", mistake(followed), width)
    if followed.expected:
        made += _wrapped("  ", f"{EXPECTED}: {bounded(followed.expected)}", width)
    return made


def heading(followed: Followed) -> str:
    """The question that the course answers, with the meaning of the name in it, and of the times."""
    asked = f"What became of {followed.subject}" if followed.subject else "What happened"
    meaning = "; ".join(filter(None, (followed.meaning, followed.clock)))
    return bounded(f"{asked} ({meaning})" if meaning else asked)


def thing(followed: Followed) -> str:
    """The name of what is followed within a sentence: of a transaction its zxid alone."""
    return bounded(followed.subject.removeprefix("transaction "))


def mistake(followed: Followed) -> str:
    """The remark at the turning point."""
    return f"{MISTAKE}: {bounded(followed.reason)}" if followed.reason else MISTAKE


def told(followed: Followed) -> list[tuple[Moment, str]]:
    """The moments that are worth a line, each with its sentence."""
    moments = list(followed.moments)
    for is_little in (_moves_no_copy, _loses_nothing):
        if len(moments) > MOST:
            moments = _joined(moments, is_little, followed.turning_point)
    teller = _Teller(followed)
    begin = tuple(s if s.active or s.place else Standing() for s in moments[0].standings)
    nothing = replace(moments[0], standings=(Standing(),) * len(begin), status="")
    first = teller.sentence(nothing, replace(moments[0], standings=begin))
    sentences = [f"at first, {first}" if first else "", *starmap(teller.sentence, pairwise(moments))]
    return [(moment, said) for moment, said in zip(moments, sentences, strict=True) if said]


def when(moment: Moment) -> str:
    """The time of a moment on the clock, or the number of its step; empty for how it began."""
    return bounded(moment.time) or str(moment.number or "")


def is_missed(moment: Moment) -> bool:
    """True if somebody counts on the thing: who has it no longer has lost it. Nobody misses what was discarded."""
    return moment.status not in {"", "discarded"}


def actor(lane: str) -> str:
    """The name of who acts: a server by its number, anybody else as the model has it."""
    number = lane.removeprefix("s")
    return f"server {number}" if number.isdecimal() else bounded(lane)


def _wrapped(front: str, text: str, width: int) -> list[str]:
    """``text`` behind ``front``, and below itself where it needs more than a line."""
    return textwrap.wrap(
        text, max(width, len(front) + 20), initial_indent=front, subsequent_indent=" " * len(front)
    )


def _joined(
    moments: Sequence[Moment], is_little: Callable[[Moment, Moment], bool], turning_point: int | None
) -> list[Moment]:
    """``moments`` without those that say little, where the next one says as little: it tells of both."""
    kept = [moments[0]]
    for before, moment, after in zip(moments, moments[1:], moments[2:], strict=False):
        is_turn = turning_point in (moment.number, after.number)
        if is_turn or not (is_little(before, moment) and is_little(moment, after)):
            kept.append(moment)
    return [*kept, *moments[1:][-1:]]


def _loses_nothing(before: Moment, after: Moment) -> bool:
    """True if nobody crashes, loses the thing or looks for it in vain, and its status stays."""
    is_missed_now = bool(after.time) and after.happening.startswith("client ")
    return (
        before.status == after.status
        and not is_missed_now
        and not any(
            (new.down and not old.down) or (old.place and not new.place)
            for old, new in zip(before.standings, after.standings, strict=True)
        )
    )


def _moves_no_copy(before: Moment, after: Moment) -> bool:
    """True if nothing changes but who plays which part."""
    places = [[standing.place for standing in moment.standings] for moment in (before, after)]
    return places[0] == places[1] and _loses_nothing(before, after)


class _Teller:
    """The sentences of one course."""

    def __init__(self, followed: Followed) -> None:
        self._lanes = tuple(map(actor, followed.lanes))
        self._thing = thing(followed)
        self._turning_point = followed.turning_point

    def sentence(self, before: Moment, after: Moment) -> str:
        """The difference, with its cause where that says more.

        Parts on which nobody else depends are named where nothing else happens.
        """
        changed = [
            (lane, old, new)
            for lane, old, new in zip(self._lanes, before.standings, after.standings, strict=True)
            if old != new
        ]
        loses = f"{'loses' if is_missed(before) else 'no longer has'} {self._thing}"
        lost = [(lane, loses) for lane, old, new in changed if old.place and not new.place]
        active = [
            (lane, "still " * old.role.startswith(f"{new.role} ") + self._role(lane, before, after, new))
            for lane, old, new in changed
            if new.active and new.role != old.role
        ]
        gained = [
            (lane, f"has {self._thing} {new.place}")
            for lane, old, new in changed
            if new.place not in ("", old.place)
        ]
        others = [
            (lane, new.role)
            for lane, old, new in changed
            if new.role not in ("", old.role) and not new.active
        ]
        status = "" if after.status == before.status else after.status or f"no longer {before.status}"
        if after.happening and after.number == self._turning_point and not lost:
            active = gained = others = []
        elif after.happening and any(old.down != new.down for _, old, new in changed):
            others = []
        said = _together([*lost, *active, *gained]) or _together(others)
        effect = "; ".join(filter(None, (", ".join(said), status)))
        goes_on = any(old.active and new.active and old.role != new.role for _, old, new in changed)
        falls = any(new.down and not old.down for _, old, new in changed)
        is_explained = lost or falls or goes_on or after.number == self._turning_point or not said
        return bounded(self._because(after.happening, effect) if is_explained else effect)

    def _because(self, cause: str, effect: str) -> str:
        """Both in one sentence; who is the subject of both is named once, and nothing said twice."""
        if effect and effect in cause:
            return cause
        for lane in self._lanes:
            if cause.startswith(f"{lane} ") and effect.startswith(f"{lane} "):
                return f"{cause}{',' * (' and ' in cause)} and{effect.removeprefix(lane)}"
        return ": ".join(filter(None, (cause, effect)))

    def _role(self, who: str, before: Moment, after: Moment, new: Standing) -> str:
        """The part that somebody begins to play, and what is wrong with it at a glance."""
        if new.active and is_missed(before) and not new.place:
            return f"{new.role} without {self._thing}"
        others = [
            f"{lane} {other.role}"
            for lane, old, other in zip(self._lanes, before.standings, after.standings, strict=True)
            if new.active and old.active and other.active and lane != who
        ]
        return f"{new.role} while {' and '.join(others)}" if others else new.role


def _together(said: Iterable[tuple[str, str]]) -> list[str]:
    """Sentences of who does what; those who do the same stand together."""
    doing: dict[str, list[str]] = {}
    for lane, what in said:
        doing.setdefault(what, []).append(lane)
    return [
        f"{first} {what}" + (f", {several(more)} too" if more else "")
        for what, (first, *more) in doing.items()
    ]


def several(names: Sequence[str]) -> str:
    """The actors by name: ``servers 1 and 3``."""
    numbers = [name.removeprefix("server ") for name in names]
    return f"servers {listed(numbers)}" if names[1:] and all(map(str.isdecimal, numbers)) else listed(names)
