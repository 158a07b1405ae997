"""Validates the evidence of each operator's run, and compares the reported status with the truth."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

import zabcheck
from tests.real.diagnosis.observe import FAILURE_NAME
from tests.real.diagnosis.random_operator.truth import (
    ARCHIVE_NAME,
    EVIDENCE_NAME,
    LAST_START_NAME,
    ROTATED_NAME,
    Run,
    Truth,
    derive_truth,
    find_archive_before,
    find_losses,
    load_run,
    stops_all_voters,
)
from tests.real.diagnosis.score import (
    CRASHED,
    REJECTED,
    count_errors,
    count_share,
    format_figure,
    list_recordings,
    summarize_reasons,
)
from tests.real.diagnosis.truth import HEALTHY, OBSERVATION_NAME
from zabcheck.checker import UsageError

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from pathlib import Path

    from tests.real.diagnosis.score import Figure

DATA_LOSS = "data loss"
TARGET_PERCENT = 90


class Result(NamedTuple):
    truth: Truth
    ends_equal: bool
    reported: str
    holds: bool = False
    """whether CommittedSurvives is reported to hold"""
    rotated: str | None = None
    """the status that is reported with rotated logs, if the run has them"""
    is_on_disk: bool = False
    """whether some disk of the evidence has a lost transaction"""
    last_start: str | None = None
    """the status that is reported with the logs since the last start"""
    holds_at_loss: bool = False
    """whether, in some view, CommittedSurvives holds at a leader change that has lost a transaction"""
    with_archive: tuple[tuple[str, str | None], ...] = ()
    """for each view with probes, the status and the verdict on an earlier archive; for a loss, on the last before it"""
    needs_archive: bool = False
    """whether all voters had stopped, so that only an earlier archive can rule out a restore"""

    @property
    def passes(self) -> bool:
        is_lifted = self.reported == "inconclusive" and self.with_archive[-1:] == ((HEALTHY, "survived"),)
        return self.reported == HEALTHY or (self.needs_archive and is_lifted)

    @property
    def misses_archive(self) -> bool:
        return any(status == HEALTHY or verdict == "survived" for status, verdict in self.with_archive)

    @property
    def reports_loss_with_archive(self) -> bool:
        status, verdict = self.with_archive[-1]
        return status == DATA_LOSS or verdict == "lost"

    @property
    def statuses(self) -> set[str | None]:
        return {self.reported, self.rotated, self.last_start, *(status for status, _ in self.with_archive)}

    @property
    def mark(self) -> str:
        if self.truth is Truth.LOSS and (
            self.reported == HEALTHY or self.holds_at_loss or self.misses_archive
        ):
            return "WRONG PASS"
        if self.truth is Truth.LOSS and self.reported != DATA_LOSS:
            return "MISSED"
        if self.truth is Truth.NO_LOSS and DATA_LOSS in self.statuses:
            return "FALSE LOSS"
        if self.truth is Truth.NO_LOSS and self.ends_equal and not self.passes:
            return "NOT HEALTHY"
        if self.is_on_disk and self.rotated == HEALTHY:
            return "ROTATED"
        return ""


class Answer(NamedTuple):
    status: str | None
    reasons: str = ""
    holds: bool = False
    holding_epochs: frozenset[tuple[int, int | None]] = frozenset()
    """each with its leader, if known"""
    archive: str | None = None


def validate_evidence(*folders: Path) -> Answer:
    if not all(folder.exists() for folder in folders):
        return Answer(None)
    try:
        outcome = zabcheck.validate(list(folders))
    except UsageError as error:
        return Answer(REJECTED, str(error))
    except Exception as error:  # noqa: BLE001 - one crash must not hide the other results
        return Answer(CRASHED, repr(error))
    holding = (
        (each.epoch, each.leader)
        for each in outcome.leader_changes or ()
        if each.verdicts["P1s"].verdict == "holds"
    )
    archive = outcome.earlier_archive and outcome.earlier_archive.verdict
    return Answer(
        outcome.status.value, summarize_reasons(outcome), outcome.holds("P1s"), frozenset(holding), archive
    )


def score_run(recording: Path, run: Run) -> tuple[Result, str]:
    """Return the result of a run, and the reasons for its status."""
    losses = [loss for loss in find_losses(run) if loss.kind is Truth.LOSS]
    archive = recording / (
        find_archive_before(run, losses[0]) if losses and run.actions else ARCHIVE_NAME.format(1)
    )
    views = [recording / name for name in (EVIDENCE_NAME, ROTATED_NAME, LAST_START_NAME)]
    whole, rotated, last_start = answers = list(map(validate_evidence, views))
    paired = [validate_evidence(archive, view) for view in views[1:]]
    # Only the first epoch without a transaction has lost it. After a wipe, another leader can reuse its number.
    lossy = {(loss.omitted_by.number, leader) for loss in losses for leader in (loss.omitted_by.leader, None)}
    result = Result(
        derive_truth(run),
        run.ends_equal,
        whole.status,
        whole.holds,
        rotated.status,
        any(run.transactions[loss.name].copies for loss in losses),
        last_start.status,
        any(lossy & each.holding_epochs for each in (*answers, *paired)),
        tuple((each.status, each.archive) for each in paired if each.status),
        stops_all_voters(run),
    )
    return result, whole.reasons


def compute_figures(results: Sequence[Result]) -> list[Figure]:
    lossy = [result for result in results if result.truth is Truth.LOSS]
    intact = [result for result in results if result.truth is Truth.NO_LOSS]
    return [
        count_errors("no loss, reported as data loss", [result.reported == DATA_LOSS for result in intact]),
        count_share(
            "no loss and equal trees, reported as healthy (with an archive if all voters stopped)",
            [result.passes for result in intact if result.ends_equal],
            TARGET_PERCENT,
        ),
        count_share(
            "loss, reported as data loss", [result.reported == DATA_LOSS for result in lossy], TARGET_PERCENT
        ),
        count_errors("loss, reported as healthy", [result.reported == HEALTHY for result in lossy]),
        count_errors("loss, but CommittedSurvives holds", [result.holds for result in lossy]),
        count_errors("crashed or rejected", [bool(r.statuses & {CRASHED, REJECTED}) for r in results]),
        count_errors(
            "other views: no loss, reported as data loss",
            [DATA_LOSS in r.statuses - {r.reported} for r in intact],
        ),
        count_errors(
            "rotated logs: loss on a disk, reported as healthy",
            [r.rotated == HEALTHY for r in lossy if r.is_on_disk],
        ),
        count_errors("any view: CommittedSurvives holds at the loss", [r.holds_at_loss for r in lossy]),
        count_errors(
            "with the archive before the loss, healthy or survived", [r.misses_archive for r in lossy]
        ),
        count_share(
            "since the last start: loss, reported as healthy", [r.last_start == HEALTHY for r in lossy]
        ),
        count_share(
            "since the last start: no loss and equal trees, reported as healthy",
            [r.last_start == HEALTHY for r in intact if r.ends_equal],
        ),
        count_share(
            "since the last start: no loss and equal trees, the first archive has survived",
            [r.with_archive[-1:] == ((HEALTHY, "survived"),) for r in intact if r.ends_equal],
            TARGET_PERCENT,
        ),
        count_share(
            "since the last start: loss, reported with the archive before it",
            [r.reports_loss_with_archive for r in lossy if r.with_archive],
        ),
        count_share(
            "no loss and equal trees, reported as healthy without an archive",
            [result.reported == HEALTHY for result in intact if result.ends_equal],
        ),
    ]


def score_operator(folder: Path, seeds: Collection[int] | None) -> bool:
    """Print a line for each run and the figures, and return whether all targets are met."""
    results = []
    for recording in list_recordings(folder, OBSERVATION_NAME, seeds):
        run = load_run(recording)
        result, reasons = score_run(recording, run)
        results.append(result)
        lost = sum(loss.kind is result.truth for loss in find_losses(run))
        print(  # noqa: T201
            f"{run.seed:4} {run.release} {result.truth:11} {lost or '':3} {'equal' if run.ends_equal else '':5} "
            f"{result.mark:11} {result.reported}{', holds' * result.holds}; rotated {result.rotated}; "
            f"last start {result.last_start}; archive {result.with_archive}: {reasons[:100]}",
            flush=True,
        )
    truths = Counter(result.truth for result in results)
    failed = [recording.name for recording in list_recordings(folder, FAILURE_NAME, seeds)]
    counts = ", ".join(f"{truths[truth]} {truth}" for truth in Truth)
    figures = compute_figures(results)
    print(f"{len(results)} runs: {counts}; {len(failed)} failed to record", *failed)  # noqa: T201
    print(*map(format_figure, figures), sep="\n")  # noqa: T201
    return bool(truths[Truth.LOSS] or truths[Truth.NO_LOSS]) and all(figure.is_met for figure in figures)
