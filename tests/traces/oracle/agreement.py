"""Replays a run on the reference server, and compares the validator's verdicts on the recording with the model's."""

from __future__ import annotations

import json
import re
import shutil
from typing import TYPE_CHECKING

from tests.traces.oracle.runs import GUARANTEES
from zabcheck import validate
from zabcheck.conformance.in_process.client import HISTORY_FILE
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.reports.commands.validate import build_finding_document
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.traces.oracle.runs import Run
    from zabcheck.traces.results.outcome import Outcome

FAILED = (Status.DATA_LOSS, Status.DIVERGED, Status.VIOLATION)
EVENTS, DISK = "s{}/data/recording", "s{}/data/version-2"


def list_disagreements(run: Run, folder: Path, guarantee: str | None = None) -> list[str]:
    """Return the disagreements on a run that violates ``guarantee``, or else is correct. ``folder`` must be empty."""
    recording = folder / "recording"
    replayed = replay_in_process(run.evaluator, run.path, run.states, recording)
    if not replayed.agrees:
        return [f"the replay diverges: {replayed.difference}"]
    if guarantee not in run.violated if guarantee else run.violated:
        return [f"the model violates {sorted(run.violated)}"]
    found = []
    for client in ((), (HISTORY_FILE,)) if (recording / HISTORY_FILE).exists() else ((),):
        outcome = validate_without(recording, client)
        found += (f"without {client}: {text}" for text in judge_complete(run, outcome, guarantee))
        for evidence in list_removals(run) if guarantee else ():
            outcome = validate_without(recording, (*client, *evidence))
            found += (f"without {(*client, *evidence)}: {text}" for text in judge_partial(run, outcome))
    return found


def list_removals(run: Run) -> Iterator[tuple[str, ...]]:
    """Yield the paths of each server's events, of each disk, and of all events."""
    sids = run.evaluator.scope.sids
    yield from ((pattern.format(sid),) for sid in sids for pattern in (EVENTS, DISK))
    yield tuple(map(EVENTS.format, sids))


def validate_without(recording: Path, paths: tuple[str, ...]) -> Outcome:
    view, removed = recording.with_name("view"), {recording / path for path in paths}
    shutil.rmtree(view, ignore_errors=True)
    shutil.copytree(
        recording, view, ignore=lambda parent, names: [n for n in names if recording / parent / n in removed]
    )
    outcome = validate(view)
    json.dumps([build_finding_document(finding) for finding in outcome.findings])  # must not raise
    return outcome


def get_verdicts(outcome: Outcome) -> dict[str, str]:
    return {
        each.property.name: each.verdict for each in outcome.properties if each.property.name in GUARANTEES
    }


def judge_partial(run: Run, outcome: Outcome) -> Iterator[str]:
    verdicts = get_verdicts(outcome)
    yield from (f"{name} holds" for name in run.violated if verdicts[name] == "holds")
    yield from judge_timeline(run, outcome)


def judge_complete(run: Run, outcome: Outcome, guarantee: str | None) -> Iterator[str]:
    yield from judge_partial(run, outcome)
    verdicts = get_verdicts(outcome)
    if guarantee:
        if outcome.status not in FAILED or verdicts[guarantee] != "violated":
            yield f"{outcome.status}, and {guarantee} is {verdicts[guarantee]}"
        if guarantee == "P1s" and outcome.status is not Status.DATA_LOSS:
            yield f"{outcome.status} instead of data loss"
    elif outcome.status in FAILED or outcome.findings:
        yield f"{outcome.status}: {[finding.observed for finding in outcome.findings]}"
    elif run.shows_survival and verdicts["P1s"] != "holds":
        yield f"P1s is {verdicts['P1s']}"


def judge_timeline(run: Run, outcome: Outcome) -> Iterator[str]:
    """Yield each disk write and truncation in the transaction's timeline that the run does not have."""
    if not (outcome.followed and outcome.followed.subject_name):
        return
    zxid = unpack_zxid(int(outcome.followed.subject_name, 16))
    for moment in outcome.followed.moments:
        for lane, standing in zip(outcome.followed.lanes, moment.standings, strict=True):
            if standing.durable and not run.has_stored(int(lane.split()[1]), zxid):
                yield f"{lane} never has {zxid} on disk"
        if servers := re.fullmatch("servers? (.*) receives? a TRUNC that removes it", moment.happening):
            sids = map(int, re.findall(r"\d+", servers[1]))
            yield from (f"server {sid} receives no TRUNC" for sid in sids if not run.has_truncated(sid))
