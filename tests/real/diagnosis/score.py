"""Validates each view of the recorded ensembles, and compares the reported status and causes with the ground truth.

The expected status follows from the acknowledged writes and from the live servers' roles and trees. It is an outage if
no quorum serves, or if a running server that is not paused fails to serve. Otherwise it is `healthy`, unless data is
lost, trees differ, or a stopped server cannot start from its directory.

A fault counts as *named* if `validate` reports its kind and each server at fault. A reported cause counts as *wrong* if
none of the servers that it blames had that fault. Two causes can leave the same evidence, such as a partition and a
firewall on the election port. `validate` may then report either.

The scores in docs/accuracy.md are those of 40 held-out seeds from 14910000, on releases from 3.6.2 to 3.10.0. Ten
ensembles get only maintenance, of which one failed to record, and each of the others gets a different fault. The main
scores are those of the view with text logs, disks and saved `srvr` output.

The campaign has no packet captures or simultaneous faults, and only one log layout. The other results of those seeds
are:

- In 24 of the 25 recordings made after recovery, `validate` still names the past fault.
- With text logs alone, it names the ongoing fault in 26 of 30 recordings.
- Three of the five healthy recordings that are inconclusive follow a restart of a quorum. Two targets are therefore
  missed: 86% of the healthy recordings pass, and 90% of the statuses with complete logs and disks are exact.
- Each recording has 15 views with part of its evidence, such as the WARN lines. None of the 319 that show a fault is
  `healthy`, and none of the 555 of healthy ensembles is broken.
"""

from __future__ import annotations

import shutil
import tempfile
from collections import Counter
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import zabcheck
from tests.real.diagnosis.causes import ReportedCause, is_explained, is_named
from tests.real.diagnosis.observe import FAILURE_NAME, RECOVERED_SUFFIX
from tests.real.diagnosis.truth import (
    BROKEN,
    HEALTHY,
    NOT_HEALTHY,
    OBSERVATION_NAME,
    derive_status,
    find_faults,
    load_observation,
)
from tests.real.diagnosis.views import EVERYTHING, LOGS_ONLY, write_view
from tests.real.diagnosis.visibility import must_show, shows_fault, shows_final_state
from zabcheck.checker import UsageError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from tests.real.diagnosis.views import View

REJECTED = "rejected"
CRASHED = "crashed"
COMPLETE_TARGET_PERCENT = 95
DEGRADED_TARGET_PERCENT = 80
HEALTHY_TARGET_PERCENT = 90
NAMED_TARGET_PERCENT = 90
CAUSE_VIEWS = (EVERYTHING, LOGS_ONLY)


@dataclass(frozen=True)
class ViewResult:
    recording: str
    view: View
    truth: str
    shows_fault: bool
    shows_final_state: bool
    reported: str
    detail: str = ""
    causes: Sequence[ReportedCause] = ()
    history: Sequence[str] = ()
    is_named: bool | None = None
    """whether the injected fault is named; ``None`` if there is none, or outside `CAUSE_VIEWS`"""
    wrong_causes: Sequence[ReportedCause] | None = None
    """``None`` if the causes are not scored"""

    @property
    def is_recovered(self) -> bool:
        return self.recording.endswith(RECOVERED_SUFFIX)

    @property
    def is_exact(self) -> bool:
        if self.truth == NOT_HEALTHY:
            return self.reported not in (HEALTHY, REJECTED, CRASHED)
        return self.reported == self.truth

    @property
    def is_false_alarm(self) -> bool:
        return self.truth == HEALTHY and self.reported in BROKEN

    @property
    def is_missed_fault(self) -> bool:
        return self.shows_fault and self.reported == HEALTHY

    @property
    def has_wrong_status(self) -> bool:
        is_inexact = self.shows_final_state and not self.is_exact
        return self.is_false_alarm or self.is_missed_fault or is_inexact or self.reported == CRASHED


class Figure(NamedTuple):
    label: str
    count: int
    total: int
    target: str | None = None
    is_met: bool = True


def summarize_reasons(outcome) -> str:
    reasons = [problem.kind.name for problem in outcome.problems]
    reasons += [finding.property + ("?" if finding.doubt_reason else "") for finding in outcome.findings]
    return " ".join(dict.fromkeys(reasons)) or outcome.reason


def validate_view(folder: Path) -> tuple[str, str, list[ReportedCause]]:
    """Return the status that zabcheck reports, a summary of its reasons, and the causes of its disruptions."""
    try:
        outcome = zabcheck.validate(folder)
    except UsageError as error:
        return REJECTED, str(error), []
    except Exception as error:  # noqa: BLE001 - one crash must not hide the other results
        return CRASHED, repr(error), []
    causes = [
        ReportedCause(cause.kind.value, tuple(cause.servers))
        for disruption in outcome.disruptions
        for cause in disruption.causes
    ]
    return outcome.status.value, summarize_reasons(outcome), list(dict.fromkeys(causes))


def list_recordings(folder: Path, marker: str, seeds: Collection[int] | None) -> list[Path]:
    def get_seed(recording: Path) -> int:
        return int(recording.name.removesuffix(RECOVERED_SUFFIX))

    recordings = sorted(sorted(path.parent for path in folder.glob(f"*/{marker}")), key=get_seed)
    return [path for path in recordings if seeds is None or get_seed(path) in seeds]


def score_recording(recording: Path, views: Sequence[View], keep: Path | None = None) -> Iterator[ViewResult]:
    observation = load_observation(recording)
    faults, injection = find_faults(observation), observation.injection
    truth = derive_status(faults)
    with tempfile.TemporaryDirectory() as scratch:
        for view in views:
            target = (keep or Path(scratch)) / recording.name / view.name
            shutil.rmtree(target, ignore_errors=True)
            evidence = write_view(recording, observation, view, target)
            reported, detail, causes = validate_view(target)
            result = ViewResult(
                recording.name,
                view,
                truth,
                any(must_show(view, faults) or shows_fault(fault, evidence) for fault in faults),
                must_show(view, faults) or shows_final_state(observation, faults, evidence),
                reported,
                detail,
                causes,
                observation.history,
            )
            if view in CAUSE_VIEWS and observation.explanations is not None:
                wrong_causes = [cause for cause in causes if not is_explained(cause, observation)]
                result = replace(result, wrong_causes=wrong_causes)
                if injection and injection.has_effect:
                    result = replace(result, is_named=is_named(observation, truth, reported, causes))
            yield result


def count_errors(label: str, errors: Sequence[bool]) -> Figure:
    return Figure(label, sum(errors), len(errors), "0", not any(errors))


def count_share(label: str, hits: Sequence[bool], percent: int | None = None) -> Figure:
    if percent is None:
        return Figure(label, sum(hits), len(hits))
    return Figure(label, sum(hits), len(hits), f"{percent} %", 100 * sum(hits) >= percent * len(hits))


def compute_status_figures(results: Sequence[ViewResult]) -> list[Figure]:
    decidable = [result for result in results if result.shows_final_state]
    return [
        count_errors(
            "healthy, reported as broken",
            [result.is_false_alarm for result in results if result.truth == HEALTHY],
        ),
        count_errors(
            "broken with evidence, reported as healthy",
            [result.is_missed_fault for result in results if result.shows_fault],
        ),
        count_share(
            "exact with complete logs and disks",
            [result.is_exact for result in decidable if result.view.is_complete],
            COMPLETE_TARGET_PERCENT,
        ),
        count_share(
            "exact on degraded views that show the final state",
            [result.is_exact for result in decidable if not result.view.is_complete],
            DEGRADED_TARGET_PERCENT,
        ),
        count_errors("crashes of the validator", [result.reported == CRASHED for result in results]),
    ]


def compute_view_figures(view: View, results: Sequence[ViewResult]) -> list[Figure]:
    """Return the figures of one of `CAUSE_VIEWS`. Only the view with all evidence has targets."""
    results = [result for result in results if result.view == view]
    healthy = [result for result in results if result.truth == HEALTHY]
    broken = [result for result in results if result.truth != HEALTHY]
    injected = [result for result in results if result.is_named is not None]
    scored = [result for result in results if result.wrong_causes is not None]
    has_targets = view == EVERYTHING
    count_wrong = count_errors if has_targets else count_share
    named_percent = NAMED_TARGET_PERCENT if has_targets else None
    figures = [
        count_wrong("broken, reported as healthy", [result.reported == HEALTHY for result in broken]),
        count_wrong("healthy, reported as broken", [result.is_false_alarm for result in healthy]),
        count_share(
            "healthy, reported as healthy",
            [result.is_exact for result in healthy],
            HEALTHY_TARGET_PERCENT if has_targets else None,
        ),
        count_share(
            "named during the fault",
            [result.is_named for result in injected if not result.is_recovered],
            named_percent,
        ),
        count_share(
            "named after recovery",
            [result.is_named for result in injected if result.is_recovered],
            named_percent,
        ),
        count_share(
            "with a wrong cause, after an injected fault",
            [bool(result.wrong_causes) for result in scored if result.is_named is not None],
        ),
        count_share(
            "with a wrong cause, after maintenance alone",
            [bool(result.wrong_causes) for result in scored if result.is_named is None],
        ),
    ]
    return [figure._replace(label=f"{view.name}: {figure.label}") for figure in figures if figure.total]


def compute_figures(results: Sequence[ViewResult]) -> list[Figure]:
    by_view = [figure for view in CAUSE_VIEWS for figure in compute_view_figures(view, results)]
    return [*compute_status_figures(results), *by_view]


def list_mistakes(result: ViewResult) -> Iterator[tuple[str, str]]:
    if result.has_wrong_status:
        mark = "FALSE ALARM" if result.is_false_alarm else "MISSED" if result.is_missed_fault else "inexact"
        yield mark, result.detail[:160]
    if result.is_named is False:
        yield "not named", ", ".join(map(str, result.causes)) or "no cause"
    if result.wrong_causes:
        yield "wrong cause", ", ".join(map(str, result.wrong_causes))


def format_wrong_views(results: Sequence[ViewResult]) -> list[str]:
    """Return the history of one recording and a line for each mistake in its views, if there is any."""
    lines = [
        f"  {mark:11} {result.view.name:20} {result.reported}: {detail}"
        for result in results
        for mark, detail in list_mistakes(result)
    ]
    first = results[0]
    return [f"seed {first.recording} is {first.truth}: {', '.join(first.history)}", *lines] if lines else []


def format_figure(figure: Figure) -> str:
    label, count, total, target, is_met = figure
    share = f" ({100 * count / total:.1f} %)" if total else ""
    verdict = f"; target {target}{'' if is_met else ', MISSED'}" if target else ""
    return f"{label}: {count} of {total}{share}{verdict}"


def format_summary(results: Sequence[ViewResult], failures: Sequence[Path]) -> Iterator[str]:
    truths = Counter({result.recording: result.truth for result in results}.values())
    ensembles = len({result.recording for result in results if not result.is_recovered})
    kinds = ", ".join(f"{count} {status}" for status, count in truths.most_common())
    yield f"{ensembles} ensembles, {truths.total()} recordings ({kinds}), {len(results)} views; {len(failures)} failed"
    for failure in failures:
        yield f"  seed {failure.name}: {(failure / FAILURE_NAME).read_text()}"
    yield from map(format_figure, compute_figures(results))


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
