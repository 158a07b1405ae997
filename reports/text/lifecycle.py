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
from zabcheck.reports.text.humanize import join_with_and
from zabcheck.reports.text.sanitize import sanitize_line

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from zabcheck.checker.counterexample.lifecycle import Lifecycle, LifecycleEvent

MAX_UNMERGED_EVENTS = 10
"""Moments that are told one by one; of more, neighbours that say little are told together."""
ROOT_CAUSE_LABEL = "here it goes wrong"
EXPECTED_LABEL = "should have been"


def format_lifecycle(followed: Lifecycle, width: int) -> list[str]:
    """The course in lines of plain text, wrapped at words: a heading, the moments, and what should have happened.

    A line that begins with ``^``, and with `MISTAKE`, says why the step above it is the mistake.
    """
    moments = describe_lifecycle_events(followed)
    column = max((len(format_event_time(moment)) for moment, _ in moments), default=1)
    made = textwrap.wrap(format_lifecycle_heading(followed), width)
    for moment, sentence in moments:
        made += _wrap_with_prefix(f"  {format_event_time(moment):>{column}}  ", sentence, width)
        if moment.number == followed.turning_point:
            made += _wrap_with_prefix(f"  {'^':>{column}}  ", format_root_cause(followed), width)
    if followed.expected:
        made += _wrap_with_prefix("  ", f"{EXPECTED_LABEL}: {sanitize_line(followed.expected)}", width)
    return made


def format_lifecycle_heading(followed: Lifecycle) -> str:
    """The question that the course answers, with the meaning of the name in it, and of the times."""
    asked = f"What became of {followed.subject}" if followed.subject else "What happened"
    meaning = "; ".join(filter(None, (followed.meaning, followed.clock)))
    return sanitize_line(f"{asked} ({meaning})" if meaning else asked)


def format_subject(followed: Lifecycle) -> str:
    """The name of what is followed within a sentence: of a transaction its zxid alone."""
    return sanitize_line(followed.subject.removeprefix("transaction "))


def format_root_cause(followed: Lifecycle) -> str:
    """The remark at the turning point."""
    return f"{ROOT_CAUSE_LABEL}: {sanitize_line(followed.reason)}" if followed.reason else ROOT_CAUSE_LABEL


def describe_lifecycle_events(followed: Lifecycle) -> list[tuple[LifecycleEvent, str]]:
    """The moments that are worth a line, each with its sentence."""
    moments = list(followed.moments)
    for is_little in (_changes_only_roles, _loses_nothing):
        if len(moments) > MAX_UNMERGED_EVENTS:
            moments = _merge_minor_events(moments, is_little, followed.turning_point)
    teller = _ChangeDescriber(followed)
    begin = tuple(s if s.active or s.place else Standing() for s in moments[0].standings)
    nothing = replace(moments[0], standings=(Standing(),) * len(begin), status="")
    first = teller.describe_change(nothing, replace(moments[0], standings=begin))
    sentences = [f"at first, {first}" if first else "", *starmap(teller.describe_change, pairwise(moments))]
    return [(moment, said) for moment, said in zip(moments, sentences, strict=True) if said]


def format_event_time(moment: LifecycleEvent) -> str:
    """The time of a moment on the clock, or the number of its step; empty for how it began."""
    return sanitize_line(moment.time) or str(moment.number or "")


def is_relied_on(moment: LifecycleEvent) -> bool:
    """True if somebody counts on the thing: who has it no longer has lost it. Nobody misses what was discarded."""
    return moment.status not in {"", "discarded"}


def format_actor(lane: str) -> str:
    """The name of who acts: a server by its number, anybody else as the model has it."""
    number = lane.removeprefix("s")
    return f"server {number}" if number.isdecimal() else sanitize_line(lane)


def _wrap_with_prefix(front: str, text: str, width: int) -> list[str]:
    """``text`` behind ``front``, and below itself where it needs more than a line."""
    return textwrap.wrap(
        text, max(width, len(front) + 20), initial_indent=front, subsequent_indent=" " * len(front)
    )


def _merge_minor_events(
    moments: Sequence[LifecycleEvent],
    is_little: Callable[[LifecycleEvent, LifecycleEvent], bool],
    turning_point: int | None,
) -> list[LifecycleEvent]:
    """``moments`` without those that say little, where the next one says as little: it tells of both."""
    kept = [moments[0]]
    for before, moment, after in zip(moments, moments[1:], moments[2:], strict=False):
        is_turn = turning_point in (moment.number, after.number)
        if is_turn or not (is_little(before, moment) and is_little(moment, after)):
            kept.append(moment)
    return [*kept, *moments[1:][-1:]]


def _loses_nothing(before: LifecycleEvent, after: LifecycleEvent) -> bool:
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


def _changes_only_roles(before: LifecycleEvent, after: LifecycleEvent) -> bool:
    """True if nothing changes but who plays which part."""
    places = [[standing.place for standing in moment.standings] for moment in (before, after)]
    return places[0] == places[1] and _loses_nothing(before, after)


class _ChangeDescriber:
    """The sentences of one course."""

    def __init__(self, followed: Lifecycle) -> None:
        self._actors = tuple(map(format_actor, followed.lanes))
        self._subject = format_subject(followed)
        self._root_cause_number = followed.turning_point

    def describe_change(self, before: LifecycleEvent, after: LifecycleEvent) -> str:
        """The difference, with its cause where that says more.

        Parts on which nobody else depends are named where nothing else happens.
        """
        changed = [
            (lane, old, new)
            for lane, old, new in zip(self._actors, before.standings, after.standings, strict=True)
            if old != new
        ]
        loses = f"{'loses' if is_relied_on(before) else 'no longer has'} {self._subject}"
        lost = [(lane, loses) for lane, old, new in changed if old.place and not new.place]
        active = [
            (
                lane,
                "still " * old.role.startswith(f"{new.role} ")
                + self._describe_new_role(lane, before, after, new),
            )
            for lane, old, new in changed
            if new.active and new.role != old.role
        ]
        gained = [
            (lane, f"has {self._subject} {new.place}")
            for lane, old, new in changed
            if new.place not in ("", old.place)
        ]
        others = [
            (lane, new.role)
            for lane, old, new in changed
            if new.role not in ("", old.role) and not new.active
        ]
        status = "" if after.status == before.status else after.status or f"no longer {before.status}"
        if after.happening and after.number == self._root_cause_number and not lost:
            active = gained = others = []
        elif after.happening and any(old.down != new.down for _, old, new in changed):
            others = []
        said = _group_by_action([*lost, *active, *gained]) or _group_by_action(others)
        effect = "; ".join(filter(None, (", ".join(said), status)))
        goes_on = any(old.active and new.active and old.role != new.role for _, old, new in changed)
        falls = any(new.down and not old.down for _, old, new in changed)
        is_explained = lost or falls or goes_on or after.number == self._root_cause_number or not said
        return sanitize_line(self._join_cause_and_effect(after.happening, effect) if is_explained else effect)

    def _join_cause_and_effect(self, cause: str, effect: str) -> str:
        """Both in one sentence; who is the subject of both is named once, and nothing said twice."""
        if effect and effect in cause:
            return cause
        for lane in self._actors:
            if cause.startswith(f"{lane} ") and effect.startswith(f"{lane} "):
                return f"{cause}{',' * (' and ' in cause)} and{effect.removeprefix(lane)}"
        return ": ".join(filter(None, (cause, effect)))

    def _describe_new_role(
        self, who: str, before: LifecycleEvent, after: LifecycleEvent, new: Standing
    ) -> str:
        """The part that somebody begins to play, and what is wrong with it at a glance."""
        if new.active and is_relied_on(before) and not new.place:
            return f"{new.role} without {self._subject}"
        others = [
            f"{lane} {other.role}"
            for lane, old, other in zip(self._actors, before.standings, after.standings, strict=True)
            if new.active and old.active and other.active and lane != who
        ]
        return f"{new.role} while {' and '.join(others)}" if others else new.role


def _group_by_action(said: Iterable[tuple[str, str]]) -> list[str]:
    """Sentences of who does what; those who do the same stand together."""
    doing: dict[str, list[str]] = {}
    for lane, what in said:
        doing.setdefault(what, []).append(lane)
    return [
        f"{first} {what}" + (f", {format_actors(more)} too" if more else "")
        for what, (first, *more) in doing.items()
    ]


def format_actors(names: Sequence[str]) -> str:
    """The actors by name: ``servers 1 and 3``."""
    numbers = [name.removeprefix("server ") for name in names]
    return (
        f"servers {join_with_and(numbers)}"
        if names[1:] and all(map(str.isdecimal, numbers))
        else join_with_and(names)
    )
