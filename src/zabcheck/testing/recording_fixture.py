"""The ``recording`` fixture: assertions that a recording is healthy, conforms to the model, or violates a property.

In a test, ``recording.path`` is the path that matched the marker's pattern.
"""

import dataclasses
import os
import shlex
import warnings
from collections.abc import Mapping, Sequence
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

import pytest

from zabcheck.api import validate
from zabcheck.checker.dsl.scope import format_flag
from zabcheck.model_loader import is_model_path, load_model, resolve_dotted_name
from zabcheck.model_names import require_unambiguous
from zabcheck.option_parsing import as_tuple, parse_limits, require_known_options
from zabcheck.reports.ci_formats.suite import describe_problems
from zabcheck.reports.commands.validate_suite import build_validation_suite
from zabcheck.reports.text.recovery import list_restart_risks
from zabcheck.reports.text.status import format_status_headline, format_status_line
from zabcheck.testing.failures import fail_on_checker_error, fail_test
from zabcheck.testing.plugin import RESTART_RISK_PROPERTY, record_caveats
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from zabcheck.traces.results.outcome import Outcome

LIMIT_OPTIONS = ("max_states", "max_seconds", "max_memory")
# The marker's options without a model, which are arguments of `validate`.
RECORDING_OPTIONS = ("release", "config", "consistency", "initial", "complete_history", "keep")
# The marker's options for a trace of a model, besides the model's bounds.
MODEL_OPTIONS = ("model", "variant", "bug", "unlogged", "logged", "clock_skew", *LIMIT_OPTIONS)


def find_recordings(folder: Path, patterns: Sequence[str]) -> list[Path]:
    """Return the files and folders that match ``patterns``. A pattern without a match is a collection error."""
    paths: dict[Path, None] = {}
    for pattern in patterns:
        root = Path(pattern).anchor  # `glob` takes only a relative pattern
        matches = (folder / root).glob(pattern.removeprefix(root))
        matched = sorted(path for path in matches if not path.name.startswith("."))
        if not matched:
            raise pytest.Collector.CollectError(f"no recording matches '{pattern}' in {folder}")
        paths |= dict.fromkeys(matched)
    if not paths:
        raise pytest.Collector.CollectError("@pytest.mark.recordings requires at least one pattern")
    return list(paths)


class RecordingFixture:
    """The value of the ``recording`` fixture: one recording, validated on first use."""

    def __init__(
        self, path: Path, options: Mapping[str, Any], folder: Path = Path(), item: pytest.Item | None = None
    ) -> None:
        self.path = Path(os.path.normpath(path))
        self._options = options
        self._folder = folder
        self._item = item

    @cached_property
    def outcome(self) -> Outcome:
        """The outcome of ``zabcheck validate``."""
        with fail_on_checker_error():
            outcome = self._validate() if self._options.get("model") is None else self._validate_with_model()
        if self._item:
            record_caveats(self._item, outcome)
            self._item.user_properties += [
                (RESTART_RISK_PROPERTY, text) for text in list_restart_risks(outcome)
            ]
        return outcome

    def _validate(self) -> Outcome:
        require_known_options(self._options, (*RECORDING_OPTIONS, "model", *LIMIT_OPTIONS))
        options = {name: self._options[name] for name in RECORDING_OPTIONS if name in self._options}
        return validate(self.path, limits=parse_limits(self._options), **options)

    def _validate_with_model(self) -> Outcome:
        """Validate against the option ``model``. A relative path starts at the test file's directory."""
        options, source = self._options, self._options["model"]
        if isinstance(source, (str, Path)):
            name = resolve_dotted_name(str(source), self._folder)
            source = self._folder / name if is_model_path(name) else name
        require_unambiguous(source, self._folder)
        model = load_model(source)
        bounds = [field.name for field in dataclasses.fields(model.scope)]
        require_known_options(options, (*MODEL_OPTIONS, *bounds))
        return validate(
            self.path,
            model=model,
            scope={name: options[name] for name in bounds if name in options},
            variant=(*as_tuple(options.get("variant")), *as_tuple(options.get("bug"))),
            unlogged=options.get("unlogged", ()),
            logged=options.get("logged", ()),
            clock_skew=options.get("clock_skew", 0),
            limits=parse_limits(options),
        )

    def healthy(self) -> Outcome:
        """Assert that the overall status is ``healthy``: no data loss, divergence, violation or outage."""
        outcome = self.outcome
        if outcome.status is not Status.HEALTHY:
            self._fail("the ensemble to be healthy", undecided=outcome.status is Status.INCONCLUSIVE)
        return outcome

    def conforms(self) -> Outcome:
        """Assert that the recording conforms, without data loss or divergence. An outage only causes a warning."""
        outcome = self.outcome
        if outcome.safety != "safe":
            has_model = self._options.get("model") is not None
            condition = "to the model" if has_model else "without data loss or divergence"
            self._fail(f"the recording to conform {condition}", undecided=outcome.safety == "undecided")
        if outcome.status is Status.OUTAGE:
            warnings.warn(f"{self.path.name}: {format_status_line(outcome)}", stacklevel=2)
        return outcome

    def rejected_by(self, name: str) -> Outcome:
        """Assert that the recording conclusively violates the property ``name``."""
        with fail_on_checker_error():
            is_violated = self.outcome.violates(name)
        if not is_violated:
            self._fail(f"{name} to be violated", undecided=self.outcome.verdict == "inconclusive")
        return self.outcome

    def _fail(self, claim: str, *, undecided: bool) -> NoReturn:
        """Fail the test with the validation report."""
        outcome = self.outcome
        words = ["zabcheck", "validate", os.path.relpath(self.path)]
        for name in RECORDING_OPTIONS:
            if (value := self._options.get(name)) is not None and value is not False:
                words += [format_flag(name)] if value is True else [format_flag(name), str(value)]
        # A model may be an object, which no command line can name.
        suite = build_validation_suite(
            outcome, (self.path.name,), "" if "model" in self._options else shlex.join(words)
        )
        reason = format_status_line(outcome)
        if undecided:
            reason = outcome.reason if outcome.verdict == "inconclusive" else format_status_headline(outcome)
        fail_test(claim, reason, describe_problems(suite), undecided=undecided)
