"""Describes the lifecycle of a transaction or lock in sentences, for terminals, CI reports, pages and diagrams.

For a model, each sentence states what changed since the previous event. The step that caused the change is
named only where the change alone would be unclear: for a crash, a lost or recovered copy, and the root cause.
"""

import re
import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise, starmap
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker.dsl.report_data import Standing
from zabcheck.model.formatting import join_with_and
from zabcheck.reports.text.sanitize import sanitize_line

if TYPE_CHECKING:
    from zabcheck.checker.result import Lifecycle, LifecycleEvent

# A longer lifecycle has its consecutive minor events merged.
MAX_UNMERGED_EVENTS = 10
ROOT_CAUSE_LABEL = "Cause"
EXPECTED_LABEL = "Expected"
# The kind that a model passes to `Model.follow` for transactions.
TRANSACTION_KIND = "transaction"


class _Actor(NamedTuple):
    """An actor's display name, and its number if it is a server."""

    name: str
    server_number: str | None

    @classmethod
    def from_lane(cls, lane: str) -> _Actor:
        """Parse a lane name. Models call a server ``3`` or ``s3``, and recordings ``server 3``."""
        if match := re.fullmatch(r"(?:s|server )?(\d+)", lane):
            return cls(f"server {match[1]}", match[1])
        return cls(sanitize_line(lane), None)


class _Clause(NamedTuple):
    """A predicate and its grammatical subject. Without an actor, the predicate is the whole clause."""

    actor: _Actor | None
    predicate: str

    def __str__(self) -> str:
        return f"{self.actor.name} {self.predicate}" if self.actor else self.predicate


def format_lifecycle(lifecycle: Lifecycle, width: int, notes: Mapping[int, str] | None = None) -> list[str]:
    """Return the lifecycle as wrapped lines: a heading, and one entry per event.

    The root cause is followed by a line that starts with ``^`` and gives the reason, and by the expected behavior.
    ``notes`` has a line to put before an event, by the event's number.
    """
    events = describe_lifecycle_events(lifecycle)
    column = max((len(format_event_time(event)) for event, _ in events), default=1)
    output = textwrap.wrap(f"{format_lifecycle_heading(lifecycle)}:", width, subsequent_indent="  ")
    expected = f"{EXPECTED_LABEL}: {sanitize_line(lifecycle.expected)}" if lifecycle.expected else ""
    for event, sentence in events:
        output += wrap_with_prefix(" " * (column + 4), (notes or {}).get(event.number, ""), width)
        output += wrap_with_prefix(f"  {format_event_time(event):>{column}}  ", sentence, width)
        if event.number == lifecycle.turning_point:
            output += wrap_with_prefix(f"  {'^':>{column}}  ", format_root_cause(lifecycle), width)
            output += wrap_with_prefix(" " * (column + 4), expected, width)
            expected = ""
    return output + wrap_with_prefix("  ", expected, width)


def format_lifecycle_heading(lifecycle: Lifecycle, title: str = "Timeline") -> str:
    """Return the heading, which names and explains the subject and gives the date and time zone."""
    title = f"{title} for {lifecycle.subject}" if lifecycle.subject else title
    details = "; ".join(filter(None, (lifecycle.meaning, lifecycle.clock)))
    return sanitize_line(f"{title} ({details})" if details else title)


def format_subject(lifecycle: Lifecycle) -> str:
    """Return the subject's short name for use in a sentence. For a transaction, that is its zxid."""
    # A zxid identifies a transaction on its own. Other names, which a model chooses, may need their kind.
    is_transaction = lifecycle.subject == f"{TRANSACTION_KIND} {lifecycle.subject_name}"
    return sanitize_line(lifecycle.subject_name if is_transaction else lifecycle.subject)


def format_root_cause(lifecycle: Lifecycle) -> str:
    """Return the remark that marks the root cause, with its reason if there is one."""
    return f"{ROOT_CAUSE_LABEL}: {sanitize_line(lifecycle.reason) or 'this is the first faulty step'}"


def describe_lifecycle_events(lifecycle: Lifecycle) -> list[tuple[LifecycleEvent, str]]:
    """Return the events to display, each with its sentence. Minor events of a long lifecycle are merged."""
    if lifecycle.is_recorded:
        return [(event, sanitize_line(event.happening)) for event in lifecycle.moments]
    events = list(lifecycle.moments)
    for is_minor in (_changes_only_roles, _loses_nothing):
        if len(events) > MAX_UNMERGED_EVENTS:
            events = _merge_minor_events(events, is_minor, lifecycle.turning_point)
    describer = _ChangeDescriber(lifecycle)
    initial_states = tuple(s if s.active or s.place else Standing() for s in events[0].standings)
    empty = replace(events[0], standings=(Standing(),) * len(initial_states), status="")
    first = describer.describe_change(empty, replace(events[0], standings=initial_states))
    sentences = [
        f"initially, {first}" if first else "",
        *starmap(describer.describe_change, pairwise(events)),
    ]
    dated = [events[0], *(_backdate_merged_event(lifecycle, describer, *pair) for pair in pairwise(events))]
    return [(event, sentence) for event, sentence in zip(dated, sentences, strict=True) if sentence]


def describe_role_changes(lifecycle: Lifecycle, before: LifecycleEvent, after: LifecycleEvent) -> str:
    """Return a sentence on the net effect of the steps between two events; empty if they have none."""
    return _ChangeDescriber(lifecycle).describe_change(before, replace(after, happening=""))


def _backdate_merged_event(
    lifecycle: Lifecycle, describer: _ChangeDescriber, before: LifecycleEvent, event: LifecycleEvent
) -> LifecycleEvent:
    """Give an event the number and time of the first event merged into it that has the same sentence."""
    moments, sentence = lifecycle.moments, describer.describe_change(before, event)
    for merged in moments[moments.index(before) + 1 : moments.index(event)]:
        if describer.describe_change(before, merged) == sentence:
            return replace(event, number=merged.number, time=merged.time)
    return event


def format_event_time(event: LifecycleEvent) -> str:
    """Return the event's time, or else its step number. Empty for the initial state."""
    return sanitize_line(event.time) or str(event.number or "")


def is_relied_on(event: LifecycleEvent) -> bool:
    """Return whether the subject is relied on, as a committed transaction is, so that dropping a copy is a loss."""
    return event.status not in {"", "discarded"}


def format_actor(lane: str) -> str:
    """Return an actor's display name: ``server 3`` for ``s3`` or ``3``, otherwise the model's own name."""
    return _Actor.from_lane(lane).name


def format_column_title(lane: str) -> str:
    """Return a server's number, or another actor's name."""
    actor = _Actor.from_lane(lane)
    return actor.server_number or actor.name


def wrap_with_prefix(prefix: str, text: str, width: int) -> list[str]:
    """Wrap ``text`` after ``prefix``, with a hanging indent of the prefix's width."""
    return textwrap.wrap(
        text,
        max(width, len(prefix) + 20),
        initial_indent=prefix,
        subsequent_indent=" " * len(prefix),
        break_on_hyphens=False,
    )


def _merge_minor_events(
    events: Sequence[LifecycleEvent],
    is_minor: Callable[[LifecycleEvent, LifecycleEvent], bool],
    root_cause_number: int | None,
) -> list[LifecycleEvent]:
    """Drop each minor event that is followed by another minor event, whose sentence then covers both.

    The first and last events are kept, as are the root cause, the steps that the model lists and their predecessors.
    """
    kept = [events[0]]
    for before, event, after in zip(events, events[1:], events[2:], strict=False):
        is_near_root_cause = root_cause_number in (event.number, after.number)
        if (
            is_near_root_cause
            or event.is_always_shown
            or after.is_always_shown
            or not (is_minor(before, event) and is_minor(event, after))
        ):
            kept.append(event)
    return [*kept, *events[1:][-1:]]


def _loses_nothing(before: LifecycleEvent, after: LifecycleEvent) -> bool:
    """Return whether the status is unchanged, and no actor crashes or loses its copy."""
    return before.status == after.status and not any(
        (new.down and not old.down) or (old.place and not new.place)
        for old, new in zip(before.standings, after.standings, strict=True)
    )


def _changes_only_roles(before: LifecycleEvent, after: LifecycleEvent) -> bool:
    """Return whether the event leaves all copies in place and is otherwise minor, so that only roles change."""
    places = [[state.place for state in event.standings] for event in (before, after)]
    return places[0] == places[1] and _loses_nothing(before, after)


class _ChangeDescriber:
    """Generates the sentence for each change between consecutive events of one lifecycle."""

    def __init__(self, lifecycle: Lifecycle) -> None:
        self._actors = tuple(map(_Actor.from_lane, lifecycle.lanes))
        self._subject = format_subject(lifecycle)
        self._root_cause_number = lifecycle.turning_point

    def describe_change(self, before: LifecycleEvent, after: LifecycleEvent) -> str:
        """Return a sentence on the difference between two events, preceded by its cause if that adds information.

        Changes to passive roles, such as following, are mentioned only if nothing else changed.
        """
        changed = [
            (actor, old, new)
            for actor, old, new in zip(self._actors, before.standings, after.standings, strict=True)
            if old != new
        ]
        loses = f"{'loses' if is_relied_on(before) else 'no longer has'} {self._subject}"
        lost = [(actor, loses) for actor, old, new in changed if old.place and not new.place]
        active = [
            (
                actor,
                "still " * old.role.startswith(f"{new.role} ")
                + self._describe_new_role(actor, before, after, new),
            )
            for actor, old, new in changed
            if new.active and new.role != old.role
        ]
        gained = [
            (actor, f"has {self._subject} {new.place}")
            for actor, old, new in changed
            if new.place not in ("", old.place)
        ]
        others = [
            (actor, new.role)
            for actor, old, new in changed
            if new.role not in ("", old.role)
            and not (new.active or (new.is_implied and after.is_always_shown))
        ]
        status = "" if after.status == before.status else after.status or f"no longer {before.status}"
        if after.happening and after.number == self._root_cause_number and not lost:
            active = gained = others = []
        elif after.happening and any(old.down != new.down for _, old, new in changed):
            others = []
        untold = [(actor, action) for actor, action in lost if not self._tells_loss(after.happening, actor)]
        clauses = _group_by_action([*untold, *active, *gained] or ([] if lost else others))
        effect = _join_clauses(clauses, status) if clauses else self._split_subject(status)
        stays_active = any(old.active and new.active and old.role != new.role for _, old, new in changed)
        crashes = any(new.down and not old.down for _, old, new in changed)
        recovers = any(old.down and not new.down and new.place != old.place for _, old, new in changed)
        needs_cause = (
            lost
            or crashes
            or recovers
            or stays_active
            or after.is_always_shown
            or after.number == self._root_cause_number
            or not clauses
        )
        return sanitize_line(
            self._join_cause_and_effect(after.happening, effect) if needs_cause else str(effect)
        )

    def _tells_loss(self, cause: str, actor: _Actor) -> bool:
        """Return whether a step's description already says that ``actor`` no longer has the subject."""
        verb, subject = "(?:loses|removes|drops|discards)", re.escape(self._subject)
        return bool(
            re.match(rf"{re.escape(actor.name)} [^;]*\b{verb} (?:[\d.,]+ (?:and )?)*{subject}\b", cause)
        )

    def _split_subject(self, sentence: str) -> _Clause:
        """Split off the actor whose name starts a sentence. Models supply their steps and statuses only as text."""
        for actor in self._actors:
            if sentence.startswith(f"{actor.name} "):
                return _Clause(actor, sentence.removeprefix(f"{actor.name} "))
        return _Clause(None, sentence)

    def _join_cause_and_effect(self, cause: str, effect: _Clause) -> str:
        """Join a cause and its effect in one sentence, without repeating a shared subject or the effect."""
        if str(effect) in cause:
            return cause
        if effect.actor and effect.actor == self._split_subject(cause).actor:
            return f"{cause}{',' * (' and ' in cause)} and {effect.predicate}"
        return f"{cause}: {effect}" if cause else str(effect)

    def _describe_new_role(
        self, subject_actor: _Actor, before: LifecycleEvent, after: LifecycleEvent, new: Standing
    ) -> str:
        """Describe an actor's new role, noting if it lacks the subject or if another actor is still active."""
        if new.active and is_relied_on(before) and not new.place:
            return f"{new.role} without {self._subject}"
        others = [
            f"{actor.name} {other.role}"
            for actor, old, other in zip(self._actors, before.standings, after.standings, strict=True)
            if new.active and old.active and other.active and actor != subject_actor
        ]
        return f"{new.role} while {' and '.join(others)}" if others else new.role


def _group_by_action(actions: Iterable[tuple[_Actor, str]]) -> list[_Clause]:
    """Return one clause per distinct action in (actor, action) pairs, naming all actors that perform it."""
    actors_by_action: dict[str, list[_Actor]] = {}
    for actor, action in actions:
        actors_by_action.setdefault(action, []).append(actor)
    return [
        _Clause(
            first,
            f"{action} (as {_choose_auxiliary(action, len(others))} {_join_actors(others)})"
            if others
            else action,
        )
        for action, (first, *others) in actors_by_action.items()
    ]


def _choose_auxiliary(predicate: str, subject_count: int) -> str:
    """Return the verb that stands for ``predicate`` in a clause such as ``as does server 2``."""
    singular, plural = ("is", "are") if predicate.startswith("is ") else ("does", "do")
    return singular if subject_count == 1 else plural


def _join_clauses(clauses: Sequence[_Clause], status: str) -> _Clause:
    """Append the other clauses and the ``status``, if any, to the first clause."""
    first, *others = clauses
    predicate = ", ".join((first.predicate, *map(str, others)))
    return _Clause(first.actor, f"{predicate}; {status}" if status else predicate)


def _join_actors(actors: Sequence[_Actor]) -> str:
    """Return ``servers 1 and 3`` for several servers, otherwise the actors' full names."""
    if len(actors) > 1 and all(actor.server_number for actor in actors):
        return f"servers {join_with_and(actor.server_number for actor in actors)}"
    return join_with_and(actor.name for actor in actors)
