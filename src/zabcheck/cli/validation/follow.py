"""``zabcheck validate --follow``: an ensemble as it runs, by the logs that its servers write."""

from __future__ import annotations

import sys
import time
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.cli.output import open_stdout

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.checker.exploration.problem import Limits
    from zabcheck.cli.signals import InterruptHandler
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.live import LiveValidator
    from zabcheck.traces.results.outcome import Outcome

POLL_INTERVAL = 0.3
"""Seconds between two looks at files that do not grow."""
MIN_VALIDATION_INTERVAL = 1.0
"""Seconds between two judgements at least."""
RESCAN_INTERVAL = 5.0
"""Seconds between two looks for new files in folders."""


def follow_logs(
    paths: Sequence[str],
    release: str | None,
    config: str | None,
    limits: Limits,
    interruption: InterruptHandler,
    say: Callable[..., None],
) -> tuple[OpenRecording, Outcome]:
    """Say what changes until Ctrl-C, a limit, or the end of standard input; gives the last state."""
    from zabcheck.traces.live import LiveValidator
    from zabcheck.traces.validate import check_limits

    begun = time.monotonic()
    given = _FollowedPaths(paths, release, config)
    following = LiveValidator(given.open())
    with interruption:
        listener = interruption.wrap_listener(lambda _: check_limits(limits, begun))
        with suppress(StopSearch):
            _print_changes(following, given, lambda: listener(None), say)
    return following.recording, following.finish()


class _FollowedPaths:
    """The paths that are followed. ``-`` is standard input."""

    def __init__(self, paths: Sequence[str], release: str | None, config: str | None) -> None:
        from zabcheck.traces.readers.logs.tail import StdinSpool

        if "-" in paths and sys.stdin is None:
            raise UsageError("standard input is closed")
        self._spool = StdinSpool(sys.stdin.buffer) if "-" in paths else None
        self._names = [self._spool.name if self._spool and path == "-" else path for path in paths]
        self._release_and_config = release, config
        self._files = self._scan_files()
        self._scanned_at = time.monotonic()

    def open(self) -> OpenRecording:
        """The recording so far; of standard input enough to know whose log it is."""
        from zabcheck.traces.ingest.recording import open_recording

        while True:
            if self._spool:
                self._spool.wait_until_idle(POLL_INTERVAL, MIN_VALIDATION_INTERVAL)
            is_all = self.has_ended or self._spool is None
            with nullcontext() if is_all else suppress(UsageError):
                whole = open_recording(self._names, *self._release_and_config)
                if whole.files.logs:
                    return whole
                if is_all:
                    raise UsageError(f"{' '.join(self._names)}: no log of a server that could be followed")
            time.sleep(MIN_VALIDATION_INTERVAL)

    @property
    def has_ended(self) -> bool:
        """True if nothing more comes from standard input."""
        return self._spool is not None and self._spool.has_ended

    def has_new_files(self) -> bool:
        """True if there are files in the folders that were not there the last time, under any name."""
        if time.monotonic() - self._scanned_at < RESCAN_INTERVAL:
            return False
        before, self._files, self._scanned_at = self._files, self._scan_files(), time.monotonic()
        return not self._files <= before

    def _scan_files(self) -> set[tuple[int, int]]:
        from zabcheck.traces.readers.logs.rotation import COMPRESSED_SUFFIX_PATTERN
        from zabcheck.traces.readers.logs.tail import get_file_id

        inside = (file for name in self._names if Path(name).is_dir() for file in Path(name).rglob("*"))
        found = {get_file_id(str(file)) for file in inside if not COMPRESSED_SUFFIX_PATTERN.search(file.name)}
        return {file for file in found if file is not None}


def _print_changes(
    following: LiveValidator, given: _FollowedPaths, listen: Callable[[], None], say: Callable[..., None]
) -> None:
    """Tell the state at first, then events that change it, and the state again when it is another one."""
    from zabcheck.reports.text.events import format_time_of_day
    from zabcheck.reports.text.incident import describe_incident
    from zabcheck.reports.text.status_changes import describe_status_change, describe_violations

    state: object = None
    known, suspected = set[str](), set[str]()
    next_look, is_first, is_new = 0.0, True, True
    while True:
        has_ended = given.has_ended
        for event in following.poll_events():
            is_new = True
            listen()
            if not is_first and (said := describe_status_change(event)):
                say(f"{format_time_of_day(event.wall)} {said}".lstrip())
        is_first = False
        listen()
        if (is_new or suspected - known) and (begun := time.monotonic()) >= next_look:
            outcome, is_new = following.compute_outcome(), False
            next_look = time.monotonic() + max(MIN_VALIDATION_INTERVAL, 10 * (time.monotonic() - begun))
            before, found = state, outcome.incident
            if found and (state := (found.is_outage, found.out, found.replaced, found.loss)) != before:
                say(*describe_incident(outcome))
            confirmed = describe_violations(outcome) & suspected - known  # another log may be a moment behind
            say(*sorted(confirmed))
            known, suspected = known | confirmed, describe_violations(outcome)
        if following.is_caught_up:
            if has_ended:
                return
            if given.has_new_files():
                following.add_new_logs(given.open())
            time.sleep(POLL_INTERVAL)


def print_lines(*lines: str) -> None:
    """Print lines at once; `Stop` if nobody reads them any longer."""
    is_read = False
    with open_stdout() as stream:
        stream.writelines(f"{line}\n" for line in lines)
        stream.flush()
        is_read = True
    if not is_read:
        raise StopSearch
