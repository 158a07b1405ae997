"""``zabcheck validate --follow``: an ensemble as it runs, by the logs that its servers write."""

from __future__ import annotations

import sys
import time
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import Stop
from zabcheck.cli.output import printing

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.checker.exploration.problem import Limits
    from zabcheck.cli.signals import Interruption
    from zabcheck.traces.ingest.recording import Whole
    from zabcheck.traces.live import Following
    from zabcheck.traces.results.outcome import Outcome

PAUSE = 0.3
"""Seconds between two looks at files that do not grow."""
LOOK = 1.0
"""Seconds between two judgements at least."""
SEARCH = 5.0
"""Seconds between two looks for new files in folders."""


def follow(
    paths: Sequence[str],
    release: str | None,
    config: str | None,
    limits: Limits,
    interruption: Interruption,
    say: Callable[..., None],
) -> tuple[Whole, Outcome]:
    """Say what changes until Ctrl-C, a limit, or the end of standard input; gives the last state."""
    from zabcheck.traces.live import Following
    from zabcheck.traces.validate import heed

    begun = time.monotonic()
    given = _Given(paths, release, config)
    following = Following(given.opened())
    with interruption:
        listener = interruption.listening(lambda _: heed(limits, begun))
        with suppress(Stop):
            _watch(following, given, lambda: listener(None), say)
    return following.whole, following.end()


class _Given:
    """The paths that are followed. ``-`` is standard input."""

    def __init__(self, paths: Sequence[str], release: str | None, config: str | None) -> None:
        from zabcheck.traces.readers.logs.tail import Spool

        if "-" in paths and sys.stdin is None:
            raise UsageError("standard input is closed")
        self._spool = Spool(sys.stdin.buffer) if "-" in paths else None
        self._names = [self._spool.name if self._spool and path == "-" else path for path in paths]
        self._about = release, config
        self._files = self._listed()
        self._listed_at = time.monotonic()

    def opened(self) -> Whole:
        """The recording so far; of standard input enough to know whose log it is."""
        from zabcheck.traces.ingest.recording import open_recording

        while True:
            if self._spool:
                self._spool.wait(PAUSE, LOOK)
            is_all = self.has_ended or self._spool is None
            with nullcontext() if is_all else suppress(UsageError):
                whole = open_recording(self._names, *self._about)
                if whole.found.logs:
                    return whole
                if is_all:
                    raise UsageError(f"{' '.join(self._names)}: no log of a server that could be followed")
            time.sleep(LOOK)

    @property
    def has_ended(self) -> bool:
        """True if nothing more comes from standard input."""
        return self._spool is not None and self._spool.has_ended

    def has_more(self) -> bool:
        """True if there are files in the folders that were not there the last time, under any name."""
        if time.monotonic() - self._listed_at < SEARCH:
            return False
        before, self._files, self._listed_at = self._files, self._listed(), time.monotonic()
        return not self._files <= before

    def _listed(self) -> set[tuple[int, int]]:
        from zabcheck.traces.readers.logs.rotation import COMPRESSED
        from zabcheck.traces.readers.logs.tail import identity

        inside = (file for name in self._names if Path(name).is_dir() for file in Path(name).rglob("*"))
        found = {identity(str(file)) for file in inside if not COMPRESSED.search(file.name)}
        return {file for file in found if file is not None}


def _watch(following: Following, given: _Given, listen: Callable[[], None], say: Callable[..., None]) -> None:
    """Tell the state at first, then events that change it, and the state again when it is another one."""
    from zabcheck.reports.text.events import clock
    from zabcheck.reports.text.incident import answer
    from zabcheck.reports.text.status_changes import change, violations

    state: object = None
    known, suspected = set[str](), set[str]()
    next_look, is_first, is_new = 0.0, True, True
    while True:
        has_ended = given.has_ended
        for event in following.events():
            is_new = True
            listen()
            if not is_first and (said := change(event)):
                say(f"{clock(event.wall)} {said}".lstrip())
        is_first = False
        listen()
        if (is_new or suspected - known) and (begun := time.monotonic()) >= next_look:
            outcome, is_new = following.outcome(), False
            next_look = time.monotonic() + max(LOOK, 10 * (time.monotonic() - begun))
            before, found = state, outcome.incident
            if found and (state := (found.is_outage, found.out, found.replaced, found.loss)) != before:
                say(*answer(outcome))
            confirmed = violations(outcome) & suspected - known  # another log may be a moment behind
            say(*sorted(confirmed))
            known, suspected = known | confirmed, violations(outcome)
        if following.is_dry:
            if has_ended:
                return
            if given.has_more():
                following.add(given.opened())
            time.sleep(PAUSE)


def say_lines(*lines: str) -> None:
    """Print lines at once; `Stop` if nobody reads them any longer."""
    is_read = False
    with printing() as stream:
        stream.writelines(f"{line}\n" for line in lines)
        stream.flush()
        is_read = True
    if not is_read:
        raise Stop
