"""Compares the verdicts of `validate` at each leader change with what the harness saw."""

from __future__ import annotations

import shutil
import tempfile
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import zabcheck
from tests.real.diagnosis.busy.score import ALARMS
from tests.real.diagnosis.leader_changes.cuts import WHOLE, list_cuts, write_cut
from tests.real.diagnosis.leader_changes.truth import (
    EARLY_NAME,
    LOSS_NAME,
    load_establishments,
    load_failovers,
    parse_time,
)
from tests.real.diagnosis.observe import FAILURE_NAME
from tests.real.diagnosis.random_operator.score import DATA_LOSS
from tests.real.diagnosis.random_operator.truth import EVIDENCE_NAME
from tests.real.diagnosis.score import (
    CRASHED,
    REJECTED,
    count_errors,
    count_share,
    format_figure,
    list_recordings,
)
from tests.real.diagnosis.truth import HEALTHY, OBSERVATION_NAME
from zabcheck.checker import UsageError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from tests.real.diagnosis.leader_changes.truth import Establishment
    from tests.real.diagnosis.score import Figure

HOLDS, VIOLATED = "holds", "violated"
CONFIRMED_PERCENT = 95


class Verdicts(NamedTuple):
    epoch: int
    leader: int | None
    time: str
    survives: str
    discarded: str


class Answer(NamedTuple):
    status: str
    changes: Sequence[Verdicts] = ()
    holds: bool = False
    """whether CommittedSurvives holds for the whole recording"""


class LossResult(NamedTuple):
    view: str
    status: str
    holds: bool
    at_loss: Collection[str]
    """the verdicts on CommittedSurvives at the changes that lost a write"""
    elsewhere: Collection[str]

    @property
    def faults(self) -> list[str]:
        conditions = {
            "holds at the loss": HOLDS in self.at_loss,
            "holds for the recording": self.holds,
            "crashed": self.status == CRASHED,
        }
        return [fault for fault, applies in conditions.items() if applies]


def validate(folder: Path) -> Answer:
    try:
        outcome = zabcheck.validate(folder)
    except UsageError:
        return Answer(REJECTED)
    except Exception:  # noqa: BLE001 - one crash must not hide the other results
        return Answer(CRASHED)
    changes = [
        Verdicts(each.epoch, each.leader, each.time, *(each.verdicts[name].verdict for name in ("P1s", "P2")))
        for each in outcome.leader_changes or ()
    ]
    return Answer(outcome.status.value, changes, outcome.holds("P1s"))


def has_lost(change: Verdicts, epochs: Sequence[Establishment]) -> bool:
    """Return whether a reported change lost a write.

    After a wipe, a leader can establish the same epoch again. A change without a time may then be either.
    """
    candidates = [
        each for each in epochs if each.epoch == change.epoch and change.leader in (each.leader, None)
    ]
    if change.time and candidates:
        return min(candidates, key=lambda each: abs(each.time - parse_time(change.time))).has_lost
    return any(each.has_lost for each in candidates)


def score_loss(recording: Path, keep: Path | None, cuts: slice) -> Iterator[LossResult]:
    """Validate a lossy recording whole and with the selected ``cuts``. Views with a fault are copied to ``keep``."""
    epochs = load_establishments(recording)
    for evidence in filter(Path.exists, (recording / EVIDENCE_NAME, recording / EARLY_NAME)):
        for cut in (WHOLE, *[*list_cuts(evidence)][cuts]):
            for has_disks in (True, False):
                view = f"{evidence.name}-{cut.name}{'' if has_disks else '-no-disks'}"
                with tempfile.TemporaryDirectory() as scratch:
                    write_cut(evidence, cut, folder := Path(scratch, view), has_disks=has_disks)
                    status, changes, holds = validate(folder)
                    at_loss = {change.survives for change in changes if has_lost(change, epochs)}
                    elsewhere = {change.survives for change in changes if not has_lost(change, epochs)}
                    result = LossResult(view, status, holds, at_loss, elsewhere)
                    if keep and result.faults:
                        shutil.copytree(folder, keep / recording.name / view, dirs_exist_ok=True)
                yield result


def report(figures: Sequence[Figure]) -> bool:
    print(*map(format_figure, figures), sep="\n")  # noqa: T201
    return bool(figures[0].total) and all(figure.is_met for figure in figures)


def score_cuts(folder: Path, names: Collection[str] | None, keep: Path | None, cuts: slice) -> bool:
    """Print a line for each loss and each faulty view, and the figures. Return whether all targets are met."""
    recordings = {path.parent for name in (LOSS_NAME, OBSERVATION_NAME) for path in folder.glob(f"*/{name}")}
    views, wholes = [], []
    for recording in sorted(each for each in recordings if names is None or each.name in names):
        if not any(epoch.has_lost for epoch in load_establishments(recording)):
            continue
        whole, *_ = results = list(score_loss(recording, keep, cuts))
        lines = [
            f"{recording.name}: {whole.status}; at the loss {sorted(whole.at_loss)}; {len(results)} views"
        ]
        lines += [
            f"  {each.view}: {each.status}; {', '.join(each.faults)}" for each in results if each.faults
        ]
        print(*lines, sep="\n", flush=True)  # noqa: T201
        views += results
        wholes.append(whole)
    reported = [whole for whole in wholes if whole.status == DATA_LOSS]
    return report(
        [
            count_errors("views: CommittedSurvives holds at the loss", [HOLDS in v.at_loss for v in views]),
            count_errors("views: CommittedSurvives holds for the recording", [v.holds for v in views]),
            count_errors("views: crashed", [v.status == CRASHED for v in views]),
            count_share("views: rejected", [v.status == REJECTED for v in views]),
            count_share("views: the change that lost is listed", [bool(v.at_loss) for v in views]),
            count_share("views: another change is violated", [VIOLATED in v.elsewhere for v in views]),
            count_share("complete: reported as data loss", [w.status == DATA_LOSS for w in wholes]),
            count_share(
                "reported: the change that lost is violated", [VIOLATED in w.at_loss for w in reported]
            ),
            count_share("reported: another change is violated", [VIOLATED in w.elsewhere for w in reported]),
        ]
    )


def score_failovers(folder: Path, seeds: Collection[int] | None) -> bool:
    """Print a line for each ensemble and the figures, and return whether all targets are met."""
    confirmed, answers, drawn = [], [], Counter()
    for recording in list_recordings(folder, OBSERVATION_NAME, seeds):
        run = load_failovers(recording)
        line = f"{recording.name} {run.release}, {run.size} voters: "
        if run.truth != HEALTHY:
            print(f"{line}not scored, because the live servers show {run.truth}")  # noqa: T201
            continue
        answers.append(answer := validate(recording / EVIDENCE_NAME))
        verdicts = {(each.epoch, each.leader): (each.survives, each.discarded) for each in answer.changes}
        line += answer.status
        for change in run.changes:
            pair = verdicts.pop((change.epoch, change.leader), ("unlisted",))
            confirmed.append(pair == (HOLDS, HOLDS))
            drawn.update([change.fault, run.release, f"{run.size} voters"])
            line += f"; {change.fault}, epoch {change.epoch}: {HOLDS if confirmed[-1] else '/'.join(pair).upper()}"
        print(line, *(f"; unplanned {key}: {pair}" for key, pair in verdicts.items()), sep="", flush=True)  # noqa: T201
    failed = [recording.name for recording in list_recordings(folder, FAILURE_NAME, seeds)]
    print(f"changes: {dict(sorted(drawn.items()))}; {len(failed)} ensembles failed to record", *failed)  # noqa: T201
    violated = [any(VIOLATED in (c.survives, c.discarded) for c in answer.changes) for answer in answers]
    return report(
        [
            count_share("changes at which both guarantees hold", confirmed, CONFIRMED_PERCENT),
            count_errors(
                "ensembles with an alarm", [a.status in {*ALARMS, CRASHED, REJECTED} for a in answers]
            ),
            count_errors("ensembles with a violated change", violated),
            count_share("ensembles reported as healthy", [answer.status == HEALTHY for answer in answers]),
        ]
    )
