"""Validates each view of the recorded ensembles, and compares the reported status with the ground truth."""

from __future__ import annotations

import shutil
import tempfile
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import zabcheck
from tests.real.diagnosis.record import FAILURE_NAME
from tests.real.diagnosis.truth import (
    BROKEN,
    HEALTHY,
    OBSERVATION_NAME,
    derive_status,
    find_faults,
    load_observation,
)
from tests.real.diagnosis.views import write_view
from tests.real.diagnosis.visibility import shows_fault, shows_final_state
from zabcheck.checker import UsageError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from tests.real.diagnosis.views import View

REJECTED = "rejected"
CRASHED = "crashed"
COMPLETE_TARGET_PERCENT = 95
DEGRADED_TARGET_PERCENT = 80


@dataclass(frozen=True)
class ViewResult:
    seed: int
    view: View
    truth: str
    shows_fault: bool
    shows_final_state: bool
    reported: str
    detail: str = ""
    history: Sequence[str] = ()

    @property
    def is_false_alarm(self) -> bool:
        return self.truth == HEALTHY and self.reported in BROKEN

    @property
    def is_missed_fault(self) -> bool:
        return self.shows_fault and self.reported == HEALTHY

    @property
    def is_wrong(self) -> bool:
        is_inexact = self.shows_final_state and self.reported != self.truth
        return self.is_false_alarm or self.is_missed_fault or is_inexact or self.reported == CRASHED


class Figure(NamedTuple):
    label: str
    count: int
    total: int
    target: str
    is_met: bool


def validate_view(folder: Path) -> tuple[str, str]:
    """Return the status that zabcheck reports, and a summary of its reasons."""
    try:
        outcome = zabcheck.validate(folder)
    except UsageError as error:
        return REJECTED, str(error)
    except Exception as error:  # noqa: BLE001 - one crash must not hide the other results
        return CRASHED, repr(error)
    reasons = [problem.kind.name for problem in outcome.problems]
    reasons += [finding.property + ("?" if finding.doubt_reason else "") for finding in outcome.findings]
    return outcome.status.value, " ".join(dict.fromkeys(reasons)) or outcome.reason


def list_recordings(folder: Path, marker: str, seeds: Collection[int] | None) -> list[Path]:
    recordings = sorted((path.parent for path in folder.glob(f"*/{marker}")), key=lambda path: int(path.name))
    return [path for path in recordings if seeds is None or int(path.name) in seeds]


def score_recording(recording: Path, views: Sequence[View], keep: Path | None = None) -> Iterator[ViewResult]:
    observation = load_observation(recording)
    faults = find_faults(observation)
    with tempfile.TemporaryDirectory() as scratch:
        for view in views:
            target = (keep or Path(scratch)) / recording.name / view.name
            shutil.rmtree(target, ignore_errors=True)
            evidence = write_view(recording, observation, view, target)
            # Complete evidence must suffice, even for a fault that the visibility rules do not anticipate.
            yield ViewResult(
                observation.seed,
                view,
                derive_status(faults),
                any(view.is_complete or shows_fault(fault, evidence) for fault in faults),
                view.is_complete or shows_final_state(observation, faults, evidence),
                *validate_view(target),
                observation.history,
            )


def compute_figures(results: Sequence[ViewResult]) -> list[Figure]:
    def count_errors(label: str, errors: list[bool]) -> Figure:
        return Figure(label, sum(errors), len(errors), "0", not any(errors))

    def count_exact(label: str, selected: list[ViewResult], percent: int) -> Figure:
        exact = sum(result.reported == result.truth for result in selected)
        return Figure(label, exact, len(selected), f"{percent} %", 100 * exact >= percent * len(selected))

    complete = [result for result in results if result.view.is_complete]
    degraded = [result for result in results if not result.view.is_complete and result.shows_final_state]
    return [
        count_errors(
            "healthy, reported as broken",
            [result.is_false_alarm for result in results if result.truth == HEALTHY],
        ),
        count_errors(
            "broken with evidence, reported as healthy",
            [result.is_missed_fault for result in results if result.shows_fault],
        ),
        count_exact("exact with complete logs and disks", complete, COMPLETE_TARGET_PERCENT),
        count_exact("exact on degraded views that show the final state", degraded, DEGRADED_TARGET_PERCENT),
        count_errors("crashes of the validator", [result.reported == CRASHED for result in results]),
    ]


def format_wrong_views(results: Sequence[ViewResult]) -> Iterator[str]:
    """Yield the history of one ensemble and a line for each of its wrong views, if it has any."""
    if wrong := [result for result in results if result.is_wrong]:
        yield f"seed {wrong[0].seed} is {wrong[0].truth}: {', '.join(wrong[0].history)}"
    for result in wrong:
        mark = "FALSE ALARM" if result.is_false_alarm else "MISSED" if result.is_missed_fault else "inexact"
        yield f"  {mark:11} {result.view.name:20} {result.reported}: {result.detail[:160]}"


def format_summary(results: Sequence[ViewResult], failures: Sequence[Path]) -> Iterator[str]:
    truths = Counter({result.seed: result.truth for result in results}.values())
    kinds = ", ".join(f"{count} {status}" for status, count in truths.most_common())
    yield f"{truths.total()} ensembles ({kinds}), {len(results)} views; {len(failures)} not recorded"
    for failure in failures:
        yield f"  seed {failure.name}: {(failure / FAILURE_NAME).read_text()}"
    for label, count, total, target, is_met in compute_figures(results):
        share = f" ({100 * count / total:.1f} %)" if total else ""
        yield f"{label}: {count} of {total}{share}; target {target}{'' if is_met else ', MISSED'}"


def score(folder: Path, seeds: Collection[int] | None, views: Sequence[View], keep: Path | None) -> bool:
    """Print the wrong views and the figures, and return whether all targets are met."""
    results: list[ViewResult] = []
    for recording in list_recordings(folder, OBSERVATION_NAME, seeds):
        scored = list(score_recording(recording, views, keep))
        results += scored
        for line in format_wrong_views(scored):
            print(line, flush=True)  # noqa: T201
    print(*format_summary(results, list_recordings(folder, FAILURE_NAME, seeds)), sep="\n")  # noqa: T201
    return bool(results) and all(figure.is_met for figure in compute_figures(results))
