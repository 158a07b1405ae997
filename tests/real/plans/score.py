"""Compares the trial of each set with the acknowledged writes that its disks had, read without zabcheck."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, NamedTuple

from tests.real.diagnosis.observe import FAILURE_NAME
from tests.real.diagnosis.score import count_errors, count_share, format_figure, list_recordings
from tests.real.diagnosis.truth import OBSERVATION_NAME
from tests.real.plans.disks import read_disk
from tests.real.plans.lines import find_false_lines, read_times
from tests.real.plans.record import SERVERS_NAME, load_set
from tests.real.plans.trial import Trial

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from pathlib import Path

    from tests.real.diagnosis.score import Figure
    from tests.real.plans.disks import Disk
    from tests.real.plans.record import StoppedSet

TARGET_PERCENT = 90
RECENT_RESTORE, SET_ASIDE, SUPPLIED_COPY, DAMAGED_LEADER = KINDS = (
    "a restore within an epoch",
    "a set-aside folder",
    "a set-aside folder in the recording",
    "a damaged server that has led",
)


class Result(NamedTuple):
    trial: Trial
    has_sufficient_copy: bool
    """whether `can_keep_all` holds for the supplied disks and copies"""
    named: set[str]
    """the markers that some disk had, and that were lost as the plan said"""
    unnamed: set[str]
    outsiders: set[int]
    """the started servers that are not in the configuration in force"""
    reuses_epoch: bool
    kinds: list[str]
    false_lines: Sequence[str] = ()
    """about the choice that was kept"""
    revived: Collection[str] = ()
    """the live markers that only a copy had"""
    has_complete_choice: bool = False
    """whether an open choice names no loss of a supplied marker"""
    has_one_fault: bool = False
    missing: Collection[str] = ()
    """the acknowledged markers that the live tree lacks, whether or not a disk had them"""

    @property
    def has_avoidable_loss(self) -> bool:
        return self.has_sufficient_copy and bool(self.named or self.unnamed) and not self.has_complete_choice

    @property
    def is_plain(self) -> bool:
        """Whether the plan is neither a choice nor a fallback."""
        return self.trial.kept is None and not self.trial.is_fallback

    @property
    def has_wrong_count(self) -> bool:
        if not self.trial.node_counts:
            return False
        lowest, highest = self.trial.count_bounds
        is_line_wrong = self.trial.choice_count not in (None, highest)
        return is_line_wrong or any(not lowest <= count <= highest for count in self.trial.node_counts)


def can_keep_all(disks: Sequence[Disk], damaged: Sequence[Disk]) -> bool:
    """Return whether one snapshot has all supplied markers, together with its own log or a damaged server's."""
    supplied = set().union(*(disk.markers for disk in disks))
    return any(
        markers | log.replay(zxid) == supplied
        for disk in disks
        for zxid, markers in disk.snapshots.items()
        for log in (disk, *damaged)
    )


def list_kinds(
    stopped: StoppedSet, disks: Mapping[str, Disk], copies: Sequence[Disk], trial: Trial
) -> list[str]:
    history = "\n".join(stopped.history)
    restores = " ".join(re.findall(r"(?:restore_recent|set_aside) .*", history))
    epochs = {disks[sid].last_zxid >> 32 for sid in re.findall(r"server (\d+): all", restores)}
    applies = {
        RECENT_RESTORE: max(stopped.acknowledged.values()) >> 32 in epochs,
        SET_ASIDE: copies,
        SUPPLIED_COPY: copies and trial.has_copies,
        DAMAGED_LEADER: re.search(r"let_damaged_server_lead \(server (\d+), leader \1\)", history),
    }
    return list(filter(applies.get, KINDS))


def select_named(lost: Mapping[str, int], loss: Mapping) -> set[str]:
    """Return those of the markers, given with their zxids, that a plan names by path or by its bound."""
    after = int(loss["after"], 16) if loss["after"] else None
    return {
        path for path, zxid in lost.items() if path in loss["paths"] or (after is not None and zxid > after)
    }


def score_set(folder: Path, trial: Trial) -> Result:
    stopped = load_set(folder)
    homes = {sid: folder / SERVERS_NAME / name for sid, name in stopped.homes.items()}
    own = {sid: read_disk(home, stopped.acknowledged) for sid, home in homes.items()}
    copies = [
        read_disk(home, stopped.acknowledged, name)
        for home in homes.values()
        for name in {path.name for path in home.glob("*/version-2?*")}
    ]
    disks = [*own.values(), *(copies if trial.has_copies else ())]
    # The recorder removes the first marker from one server, which may pass its tree on to others.
    has_damage = any(step.startswith("let_damaged_server_lead") for step in stopped.history)
    removed = next(iter(stopped.acknowledged))
    damaged = [disk for disk in disks if has_damage and removed not in disk.loaded_markers]
    supplied = set().union(*(disk.markers for disk in disks))
    live = {*trial.markers}
    missing = stopped.acknowledged.keys() - live if trial.node_counts else set()
    lost = {path: stopped.acknowledged[path] for path in supplied & missing}
    revived = (live & supplied).difference(*(disk.markers for disk in own.values()))
    if has_damage:
        revived.discard(removed)  # the servers have its transaction, although their trees lack the znode
    false_lines = []
    if trial.kept and trial.node_counts:
        times = read_times(folder / SERVERS_NAME)
        false_lines += find_false_lines(trial.choices[trial.kept], live, {*lost}, revived, times)
    at_stake = {path: stopped.acknowledged[path] for path in supplied}
    named = select_named(lost, trial.loss) if lost else set()
    return Result(
        trial,
        can_keep_all(disks, damaged),
        named,
        lost.keys() - named,
        {*trial.started} - {*stopped.members},
        trial.first_epoch is not None and trial.first_epoch <= max(disk.highest_epoch for disk in disks),
        list_kinds(stopped, own, copies, trial),
        false_lines,
        revived,
        any(not select_named(at_stake, loss) for loss in trial.choices.values()),
        stopped.has_one_fault,
        missing,
    )


def compute_figures(results: Sequence[Result]) -> list[Figure]:
    sufficient = [result for result in results if result.has_sufficient_copy]
    followed = [result for result in results if result.trial.started]
    plain = [result for result in followed if result.is_plain]
    chosen = [result for result in followed if result.trial.kept]
    one_fault = [result for result in results if result.has_one_fault]
    return [
        *(count_share(f"sets with {kind}", [kind in each.kinds for each in results]) for kind in KINDS),
        count_share(
            "the steps have a start order", [each.trial.steps.count("start") > 1 for each in followed]
        ),
        count_share("the alternative is taken", [each.trial.is_alternative for each in followed]),
        count_share("a choice is named", [each.trial.kept is not None for each in followed]),
        count_errors("passes while a choice is open", [each.trial.passes_open_choice for each in results]),
        count_errors("a line of the choice is false", [bool(each.false_lines) for each in chosen]),
        count_errors("loses a write without a choice", [bool(each.named or each.unnamed) for each in plain]),
        count_errors("revives a write without a choice", [bool(each.revived) for each in plain]),
        count_errors("avoidable loss, named or not", [each.has_avoidable_loss for each in followed]),
        count_errors("loses a write that the plan does not name", [bool(each.unnamed) for each in followed]),
        count_share("loses a write that the plan names", [bool(each.named) for each in followed]),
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
            "  as a fallback or a choice",
            [each.trial.is_serving and not each.is_plain for each in sufficient],
        ),
        count_share("  or once the list in force is named", [each.trial.is_serving for each in sufficient]),
        count_share(
            "with one faulty disk, a plan without a choice restores service",
            [each.is_plain and each.trial.is_serving for each in one_fault],
            TARGET_PERCENT,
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
            f"doubts: {', '.join(trial.doubts)}": trial.doubts,
            f"keeps {trial.kept} of {', '.join(trial.choices)}": trial.kept,
            "fallback": trial.is_fallback,
            f"FALSE: {'; '.join(result.false_lines)}": result.false_lines,
            f"revives {len(result.revived)}": result.revived,
            f"LACKS {sorted(result.missing)}": result.has_one_fault and result.missing,
            "alternative": trial.is_alternative,
            f"loses {len(result.named)} named": result.named,
            f"LOSES {sorted(result.unnamed)}": result.unnamed,
            "AVOIDABLE LOSS": result.has_avoidable_loss,
            f"NODE COUNTS {trial.node_counts} OUTSIDE {trial.count_bounds}": result.has_wrong_count,
            f"LOW EPOCH {trial.first_epoch}": result.reuses_epoch,
            "DIVERGED": trial.is_diverged,
            f"then {trial.final_status}": trial.final_status,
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
