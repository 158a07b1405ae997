"""Compares the trial of each set with the acknowledged writes that its disks had, read without zabcheck."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, NamedTuple

from tests.real.diagnosis.disk import contains, read_content, read_log
from tests.real.diagnosis.observe import FAILURE_NAME
from tests.real.diagnosis.random_operator.run import name_transaction
from tests.real.diagnosis.score import count_errors, count_share, format_figure, list_recordings
from tests.real.diagnosis.truth import OBSERVATION_NAME
from tests.real.plans.record import SERVERS_NAME, load_set
from tests.real.plans.trial import Trial

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from pathlib import Path

    from tests.real.diagnosis.score import Figure

TARGET_PERCENT = 90


class Result(NamedTuple):
    trial: Trial
    has_sufficient_copy: bool
    """whether one server has a snapshot, and all acknowledged markers that any disk has"""
    named: set[str]
    """the markers that some disk had, and that were lost as the plan said"""
    unnamed: set[str]
    outsiders: set[int]
    """the started servers that are not in the configuration in force"""


def read_markers(home: Path, acknowledged: Collection[str]) -> set[str]:
    """Return the acknowledged markers in a server's intact records and in its snapshots."""
    logged = {
        name_transaction(each)
        for log in home.glob("*/version-2/log.*")
        for each in read_log(log.read_bytes())
    }
    snapshots = [read_content(path) for path in home.glob("*/version-2/snapshot.*")]
    return {
        path for path in acknowledged if path in logged or any(contains(each, path) for each in snapshots)
    }


def select_named(lost: Mapping[str, int], loss: Mapping) -> set[str]:
    """Return those of the markers, given with their zxids, that a plan names by path or by its bound."""
    after = int(loss["after"], 16) if loss["after"] else None
    return {
        path for path, zxid in lost.items() if path in loss["paths"] or (after is not None and zxid > after)
    }


def score_set(folder: Path, trial: Trial) -> Result:
    stopped = load_set(folder)
    markers = {home: read_markers(home, stopped.acknowledged) for home in (folder / SERVERS_NAME).iterdir()}
    supplied = set().union(*markers.values())
    lost = {path: stopped.acknowledged[path] for path in supplied - {*trial.markers}} if trial.started else {}
    named = select_named(lost, trial.loss) if lost else set()
    return Result(
        trial,
        any(own == supplied and any(home.glob("*/version-2/snapshot.*")) for home, own in markers.items()),
        named,
        lost.keys() - named,
        {*trial.started} - {*stopped.members},
    )


def compute_figures(results: Sequence[Result]) -> list[Figure]:
    sufficient = [result.trial for result in results if result.has_sufficient_copy]
    followed = [result for result in results if result.trial.started]
    return [
        count_errors("loses a write that the plan does not name", [bool(each.unnamed) for each in followed]),
        count_share("loses a write that the plan names", [bool(each.named) for each in followed]),
        count_errors("two leaders", [each.trial.most_leaders > 1 for each in followed]),
        count_errors("starts a retired server", [bool(each.outsiders) for each in followed]),
        count_errors("the steps do not restore service", [not each.trial.is_serving for each in followed]),
        count_errors(
            "the two commands have different plans", [not each.trial.is_plan_shared for each in results]
        ),
        count_share(
            "with a sufficient copy, the first plan restores service",
            [trial.is_serving and not trial.has_named_config for trial in sufficient],
            TARGET_PERCENT,
        ),
        count_share(
            "  as a fallback or a choice", [trial.is_serving and trial.is_choice for trial in sufficient]
        ),
        count_share("  or once the list in force is named", [trial.is_serving for trial in sufficient]),
    ]


def score(folder: Path, trials: Path, seeds: Collection[int] | None) -> bool:
    """Print a row for each trial and the figures, and return whether all targets are met."""
    results = []
    for each in list_recordings(trials, OBSERVATION_NAME, seeds):
        trial = Trial(**json.loads((each / OBSERVATION_NAME).read_text()))
        results.append(result := score_set(folder / each.name, trial))
        notes = {
            f"doubts: {', '.join(trial.doubts)}": trial.doubts,
            "choice": trial.is_choice,
            f"loses {len(result.named)} named": result.named,
            f"LOSES {sorted(result.unnamed)}": result.unnamed,
            "NO SERVICE": not trial.is_serving,
            "no sufficient copy": not result.has_sufficient_copy,
            "DIFFERENT PLANS": not trial.is_plan_shared,
        }
        print(f"{each.name:>5}  {', '.join(trial.steps[1:-1])}", *filter(notes.get, notes), sep="; ")  # noqa: T201
    unrecorded, failed = (
        [each.name for each in list_recordings(path, FAILURE_NAME, seeds)] for path in (folder, trials)
    )
    figures = compute_figures(results)
    print(f"{len(results)} sets; failed to record: {unrecorded}; failed trials: {failed}")  # noqa: T201
    print(*map(format_figure, figures), sep="\n")  # noqa: T201
    return bool(results) and not failed and all(figure.is_met for figure in figures)
