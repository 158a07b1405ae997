"""Servers that are followed through their logs while these are written: the same rules, asked again and again.

The rules keep little of what they have seen, so a copy of them says what would be known if the logs ended here.
"""

from __future__ import annotations

import math
import time
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.diagnosis.root_cause import with_events
from zabcheck.traces.event import LearnerCame, LearnerLost, Left, Notified, Started
from zabcheck.traces.ingest.recording import by_clock
from zabcheck.traces.membership.members import members
from zabcheck.traces.readers.logs.parser import reader_of
from zabcheck.traces.readers.logs.patterns import CLASSES
from zabcheck.traces.readers.logs.rotation import COMPRESSED, order_rotated
from zabcheck.traces.readers.logs.tail import AT_ONCE, Growing
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.track import Track
from zabcheck.traces.validate import remarked

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import Whole
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.results.outcome import Outcome

MOST_LANDMARKS = 1000
"""Starts and roles that are remembered."""
SETTLED = 5.0
"""Seconds without a line after which an event lacks nothing that a later line would add."""


class _Log:
    """The log of one server: files that are complete, and the one that it writes, if that is still there."""

    def __init__(self, sid: int, files: Sequence[ServerLog]) -> None:
        order = order_rotated({file.name for file in files})
        self._older = sorted(files, key=lambda file: order.index(file.name))
        self._growing: Growing | None = None
        last = self._older[-1]
        if not (last.newest_first or COMPRESSED.search(last.name)) and Path(last.name).is_file():
            self._growing = Growing(self._older.pop())
        self._reader = reader_of(Track(f"s{sid}/log", sid))
        self._last = time.monotonic()

    @property
    def is_dry(self) -> bool:
        """True if all that was written is read."""
        return self._growing is None or self._growing.is_dry

    def events(self, at_once: float) -> Iterator[Base]:
        """The events that are new, out of so many lines."""
        while self._older:
            try:
                for line in self._older.pop(0).lines(CLASSES):
                    yield from self._reader.line(line)
            except UnreadableError as error:
                yield from self._reader.gap(error)
        if self._growing is not None:
            for line in self._growing.lines(at_once):
                self._last = time.monotonic()
                yield from self._reader.line(line)
        if time.monotonic() - self._last >= SETTLED:
            yield from self._reader.end()

    def end(self) -> list[Base]:
        """The events that were kept back."""
        return [*self._reader.end()]

    def turn_to(self, files: Sequence[ServerLog]) -> None:
        """Read on in the newest of these files, if it is none that was read."""
        last = max(files, key=lambda file: order_rotated({f.name for f in files}).index(file.name))
        if not COMPRESSED.search(last.name) and not (self._growing and self._growing.has_read(last.name)):
            self._growing = Growing(last)


class Following:
    """The servers of a recording whose logs go on."""

    def __init__(self, whole: Whole) -> None:
        self.whole = whole
        self._validator = Validator(whole.members, changed=whole.changed)
        self._logs = {sid: _Log(sid, families[min(families)]) for sid, families in whole.found.logs.items()}
        self._at_once: float = math.inf
        self._learners: dict[int | None, dict[int, bool]] = {}
        """by leader, the servers that came to it, and whether it still has them"""

    @property
    def is_dry(self) -> bool:
        """True if all that was written is read."""
        return all(log.is_dry for log in self._logs.values())

    def events(self) -> Iterator[Base]:
        """The events that are new, after the rules have taken them; the first time all that was written before."""
        for event in by_clock([log.events(self._at_once) for log in self._logs.values()]):
            self._meet(event)
            self._validator.feed((event,))
            yield event
        self._at_once = AT_ONCE
        landmarks = self._validator.landmarks
        if len(landmarks) > 2 * MOST_LANDMARKS:
            first = {event.server: event for event in reversed(landmarks)}
            landmarks[:-MOST_LANDMARKS] = first.values()

    def _meet(self, event: Base) -> None:
        """Take note of servers that the ensemble has, and that a leader has."""
        if isinstance(event, (Started, Left)):
            self._learners.pop(event.server, None)
        elif isinstance(event, (LearnerCame, LearnerLost)) and event.learner is not None:
            self._learners.setdefault(event.server, {})[event.learner] = isinstance(event, LearnerCame)
        elif isinstance(event, Notified):
            known = self._validator.members
            if (
                self.whole.ensemble is None
                and event.sender not in known.sids
                and len(known.sids) < MOST_LANDMARKS
            ):
                more = members(frozenset({*known.voters, event.sender}), release=known.release)
                self._validator.members = self._validator.ledger.members = more

    def add(self, whole: Whole) -> None:
        """Take in logs that were begun since."""
        for sid, families in whole.found.logs.items():
            files = families[min(families)]
            if sid in self._logs:
                self._logs[sid].turn_to(files)
            else:
                self._logs[sid] = _Log(sid, files)
        self.whole = whole

    def end(self) -> Outcome:
        """The outcome at the end of the logs."""
        for log in self._logs.values():
            self._validator.feed(log.end())
        return remarked(self.whole, with_events(self.outcome()))

    def outcome(self) -> Outcome:
        """The outcome if the logs end here. A server that its leader has lost does not follow."""
        unchanged = {id(self._validator.members): self._validator.members}
        outcome = deepcopy(self._validator, unchanged).outcome()
        found = outcome.incident
        if found is None or found.leader is None:
            return outcome
        learners = self._learners.get(found.leader, {})
        heard = {sid for sid in self.whole.found.logs if sid in found.followers or sid in found.out}
        following = {sid for sid, is_there in learners.items() if is_there and sid not in heard}
        lost = {sid for sid, is_there in learners.items() if not is_there}
        followers = tuple(sorted((following | {*found.followers}) - lost))
        return replace(outcome, incident=replace(found, followers=followers))
