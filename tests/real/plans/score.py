"""Compares the trial of each set with the acknowledged writes that its disks had, read without zabcheck."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, NamedTuple

from tests.real.diagnosis.observe import FAILURE_NAME
from tests.real.diagnosis.score import count_errors, count_share, format_figure, list_recordings
from tests.real.diagnosis.truth import OBSERVATION_NAME
from tests.real.plans.disks import list_folders, read_disk
from tests.real.plans.record import SERVERS_NAME, load_set
from tests.real.plans.trial import Trial

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from pathlib import Path

    from tests.real.diagnosis.score import Figure
    from tests.real.plans.disks import Disk
    from tests.real.plans.record import StoppedSet

TARGET_PERCENT = 90
# 25 of 30. The others ask, mostly because purges have removed the logs that link a disk or a backup.
ONE_FAULT_TARGET_PERCENT = 83
RECENT_RESTORE, SET_ASIDE, DAMAGED_LEADER = KINDS = (
    "a restore within an epoch",
    "a set-aside folder",
    "a damaged server that has led",
)


class Result(NamedTuple):
    trial: Trial
    complete: Collection[str] = ()
    """the folders that load every supplied marker"""
    lost: Collection[str] = ()
    """the markers that some folder had, and the live tree lacks"""
    revived: Collection[str] = ()
    """the live markers that only a copy had"""
    missing: Collection[str] = ()
    """the acknowledged markers that the live tree lacks, whether or not a folder had them"""
    outsiders: Collection[int] = ()
    """the started servers that are not in the configuration in force"""
    reuses_epoch: bool = False
    kinds: Collection[str] = ()
    has_one_fault: bool = False
    has_autopurge: bool = False

    @property
    def has_avoidable_loss(self) -> bool:
        """Whether a marker is lost, although a folder loads all of them, and no choice offers such a folder."""
        return bool(self.lost and self.complete) and {*self.complete}.isdisjoint(self.trial.choices)

    @property
    def is_restored_without_choice(self) -> bool:
        return self.trial.is_serving and not self.trial.needs_choice

    @property
    def has_wrong_count(self) -> bool:
        if not self.trial.node_counts:
            return False
        lowest, highest = self.trial.count_bounds
        return any(not lowest <= count <= highest for count in self.trial.node_counts)


def list_kinds(stopped: StoppedSet, disks: Mapping[str, Disk]) -> list[str]:
    history = "\n".join(stopped.history)
    restores = " ".join(re.findall(r"(?:restore_recent|set_aside) .*", history))
    epochs = {disks[sid].last_zxid >> 32 for sid in re.findall(r"server (\d+): all", restores)}
    applies = {
        RECENT_RESTORE: max(stopped.acknowledged.values()) >> 32 in epochs,
        SET_ASIDE: disks.keys() - stopped.homes.keys(),
        DAMAGED_LEADER: re.search(r"let_damaged_server_lead \(server (\d+), leader \1\)", history),
    }
    return list(filter(applies.get, KINDS))


def score_set(folder: Path, trial: Trial) -> Result:
    stopped = load_set(folder)
    folders = list_folders({int(sid): folder / SERVERS_NAME / name for sid, name in stopped.homes.items()})
    disks = {name: read_disk(directories, stopped.acknowledged) for name, directories in folders.items()}
    supplied = set().union(*(disk.markers for disk in disks.values()))
    live = {*trial.markers}
    missing = stopped.acknowledged.keys() - live if trial.node_counts else set()
    revived = (live & supplied).difference(*(disks[sid].markers for sid in stopped.homes))
    if any(step.startswith("let_damaged_server_lead") for step in stopped.history):
        # The recorder removes the first marker from a tree, but the servers have its transaction.
        revived.discard(next(iter(stopped.acknowledged)))
    highest_epoch = max(disk.highest_epoch for disk in disks.values())
    return Result(
        trial,
        complete=[name for name, disk in disks.items() if disk.loaded_markers == supplied],
        lost=supplied & missing,
        revived=revived,
        missing=missing,
        outsiders={*trial.started} - {*stopped.members},
        reuses_epoch=trial.first_epoch is not None and trial.first_epoch <= highest_epoch,
        kinds=list_kinds(stopped, disks),
        has_one_fault=stopped.has_one_fault,
        has_autopurge=stopped.has_autopurge,
    )


def compute_figures(results: Sequence[Result]) -> list[Figure]:
    sufficient = [result for result in results if result.complete]
    asking = [result.trial for result in results if result.trial.needs_choice or result.trial.unverified]
    followed = [result for result in results if result.trial.started]
    plain = [result for result in followed if result.trial.kept is None]
    chosen = [result for result in followed if result.trial.kept]
    one_fault = [result for result in results if result.has_one_fault]
    return [
        *(count_share(f"sets with {kind}", [kind in each.kinds for each in results]) for kind in KINDS),
        count_share(
            "the steps have a start order", [each.trial.steps.count("start") > 1 for each in followed]
        ),
        count_share("the alternative is taken", [each.trial.is_alternative for each in followed]),
        count_share("a choice is named", [each.trial.kept is not None for each in followed]),
        count_errors(
            "passes or has steps while a choice is open", [each.passes_open_choice for each in asking]
        ),
        count_errors("a folder's number of znodes is false", [bool(each.false_counts) for each in asking]),
        count_errors("a choice has no steps", [not each.steps for each in asking if each.kept]),
        count_errors(
            "a tree is not that of the kept folder", [bool(each.trial.wrong_paths) for each in chosen]
        ),
        count_errors("deletes a snapshot or a record", [bool(each.trial.deleted) for each in followed]),
        count_errors("loses a write without a choice", [bool(each.lost) for each in plain]),
        count_errors("revives a write without a choice", [bool(each.revived) for each in plain]),
        count_errors("avoidable loss", [each.has_avoidable_loss for each in followed]),
        count_share("the kept folder lacks a write", [bool(each.lost) for each in chosen]),
        count_errors(
            "the node count is outside the plan's bounds", [each.has_wrong_count for each in followed]
        ),
        count_errors(
            "the new epoch is not above all supplied ones", [each.reuses_epoch for each in followed]
        ),
        count_errors("diverged afterwards", [each.trial.is_diverged for each in followed]),
        count_share("healthy afterwards", [each.trial.final_status == "healthy" for each in followed]),
        count_errors("two leaders", [each.trial.most_leaders > 1 for each in followed]),
        count_errors("starts a retired server", [bool(each.outsiders) for each in followed]),
        count_errors("the steps do not restore service", [not each.trial.is_serving for each in followed]),
        count_errors(
            "the two commands have different plans", [not each.trial.is_plan_shared for each in results]
        ),
        count_share(
            "with a sufficient copy, the first plan restores service",
            [each.trial.is_serving and not each.trial.has_named_config for each in sufficient],
            TARGET_PERCENT,
        ),
        count_share(
            "  by a choice", [each.trial.is_serving and each.trial.needs_choice for each in sufficient]
        ),
        count_share("  or once the list in force is named", [each.trial.is_serving for each in sufficient]),
        count_share(
            "with one faulty disk, a plan without a choice restores service",
            [each.is_restored_without_choice for each in one_fault],
            ONE_FAULT_TARGET_PERCENT,
        ),
        count_share(
            "  with autopurge", [each.is_restored_without_choice for each in one_fault if each.has_autopurge]
        ),
        count_errors(
            "with one faulty disk, loses an acknowledged write", [bool(each.missing) for each in one_fault]
        ),
    ]


def score(folder: Path, trials: Path, seeds: Collection[int] | None) -> bool:
    """Print a row for each trial and the figures, and return whether all targets are met."""
    results = []
    for each in list_recordings(trials, OBSERVATION_NAME, seeds):
        trial = Trial(**json.loads((each / OBSERVATION_NAME).read_text()))
        results.append(result := score_set(folder / each.name, trial))
        notes = {
            "autopurge": result.has_autopurge,
            f"doubts: {', '.join(trial.doubts)}": trial.doubts,
            f"unverified: {trial.unverified}": trial.unverified,
            f"keeps {trial.kept} of {', '.join(trial.choices)}": trial.kept,
            "PASSES AN OPEN CHOICE": trial.passes_open_choice,
            f"FALSE COUNTS OF {trial.false_counts}": trial.false_counts,
            f"{len(trial.wrong_paths)} WRONG PATHS {trial.wrong_paths[:5]}": trial.wrong_paths,
            f"DELETES {trial.deleted}": trial.deleted,
            f"revives {len(result.revived)}": result.revived,
            f"LACKS {sorted(result.missing)}": result.has_one_fault and result.missing,
            "alternative": trial.is_alternative,
            f"gives up {len(result.lost)}": trial.kept and result.lost,
            f"LOSES {sorted(result.lost)}": not trial.kept and result.lost,
            "AVOIDABLE LOSS": result.has_avoidable_loss,
            f"NODE COUNTS {trial.node_counts} OUTSIDE {trial.count_bounds}": result.has_wrong_count,
            f"LOW EPOCH {trial.first_epoch}": result.reuses_epoch,
            "DIVERGED": trial.is_diverged,
            f"then {trial.final_status}": trial.final_status,
            "NO SERVICE": not trial.is_serving,
            "no sufficient copy": not result.complete,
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
