"""The ``recording`` fixture: assertions that a recording conforms to the model or violates a property."""

from __future__ import annotations

import os
import warnings
from functools import cached_property
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.api import validate
from zabcheck.option_parsing import parse_limits, require_known_options
from zabcheck.reports.ci_formats.suite import describe_problems
from zabcheck.reports.commands.validate_suite import build_validation_suite
from zabcheck.reports.text.incident import describe_incident
from zabcheck.testing.failures import fail_on_checker_error, fail_test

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

    def conforms(self) -> Outcome:
        """Assert that the recording conforms to the model and shows no data loss. An outage only causes a warning."""
        outcome = self.outcome
        self._require(
            met=outcome.verdict == "conforms" and not outcome.has_lost,
            claim="the recording to conform without data loss",
        )
        if outcome.incident is not None and outcome.incident.needs_help:
            warnings.warn(f"{self.path.name}: {describe_incident(outcome)[0]}", stacklevel=2)
        return outcome

    def rejected_by(self, name: str) -> Outcome:
        """Assert that the recording conclusively violates the property ``name``."""
        self._require(met=self.outcome.violates(name), claim=f"{name} to be violated")
        return self.outcome

    def _require(self, *, met: bool, claim: str) -> None:
        """Fail the test with the validation report unless ``met`` is true."""
        if not met:
            command = f"zabcheck validate {quote(os.path.relpath(self.path))}"
            suite = build_validation_suite(self.outcome, (self.path.name,), command)
            undecided = self.outcome.verdict == "inconclusive"
            fail_test(
                claim,
                self.outcome.reason or self.outcome.verdict,
                describe_problems(suite),
                undecided=undecided,
            )
