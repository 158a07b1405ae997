"""The ``recording`` fixture: assertions that a recording is healthy, conforms to the model, or violates a property."""

from __future__ import annotations

import os
import warnings
from functools import cached_property
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, Any, NoReturn

import pytest

from zabcheck.api import validate
from zabcheck.option_parsing import parse_limits, require_known_options
from zabcheck.reports.ci_formats.suite import describe_problems
from zabcheck.reports.commands.validate_suite import build_validation_suite
from zabcheck.reports.text.status import format_status_headline, format_status_line
from zabcheck.testing.failures import fail_on_checker_error, fail_test
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.traces.results.outcome import Outcome


def find_recordings(folder: Path, patterns: Sequence[str]) -> list[Path]:
    """Return the files and folders that match ``patterns``. A pattern without a match is a collection error."""
    paths: dict[Path, None] = {}
    for pattern in patterns:
        matched = sorted(path for path in folder.glob(pattern) if not path.name.startswith("."))
        if not matched:
            raise pytest.Collector.CollectError(f"no recording matches '{pattern}' in {folder}")
        paths |= dict.fromkeys(matched)
    if not paths:
        raise pytest.Collector.CollectError("@pytest.mark.recordings requires at least one pattern")
    return list(paths)


class RecordingFixture:
    """The value of the ``recording`` fixture: one recording, validated on first use."""

    def __init__(self, path: Path, options: Mapping[str, Any]) -> None:
        self.path = Path(os.path.normpath(path))
        self._options = options

    @cached_property
    def outcome(self) -> Outcome:
        """The outcome of ``zabcheck validate``."""
        with fail_on_checker_error():
            require_known_options(self._options, ("release", "config", "max_seconds", "max_memory"))
            release, config = (self._options.get(name) for name in ("release", "config"))
            return validate(self.path, release, config=config, limits=parse_limits(self._options))

    def healthy(self) -> Outcome:
        """Assert that the overall status is ``healthy``: no data loss, divergence, violation or outage."""
        outcome = self.outcome
        if outcome.status is not Status.HEALTHY:
            self._fail("the ensemble to be healthy", undecided=outcome.status is Status.INCONCLUSIVE)
        return outcome

    def conforms(self) -> Outcome:
        """Assert that the recording conforms, without data loss or divergence. An outage only causes a warning."""
        outcome = self.outcome
        is_unsafe = outcome.status in (Status.DATA_LOSS, Status.DIVERGED, Status.VIOLATION)
        if is_unsafe or (outcome.verdict != "conforms" and outcome.status is not Status.HEALTHY):
            self._fail("the recording to conform without data loss or divergence", undecided=not is_unsafe)
        if outcome.status is Status.OUTAGE:
            warnings.warn(f"{self.path.name}: {format_status_line(outcome)}", stacklevel=2)
        return outcome

    def rejected_by(self, name: str) -> Outcome:
        """Assert that the recording conclusively violates the property ``name``."""
        if not self.outcome.violates(name):
            self._fail(f"{name} to be violated", undecided=self.outcome.verdict == "inconclusive")
        return self.outcome

    def _fail(self, claim: str, *, undecided: bool) -> NoReturn:
        """Fail the test with the validation report."""
        outcome = self.outcome
        command = f"zabcheck validate {quote(os.path.relpath(self.path))}"
        suite = build_validation_suite(outcome, (self.path.name,), command)
        reason = format_status_line(outcome)
        if undecided:
            reason = outcome.reason if outcome.verdict == "inconclusive" else format_status_headline(outcome)
        fail_test(claim, reason, describe_problems(suite), undecided=undecided)
