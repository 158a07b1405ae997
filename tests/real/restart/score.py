"""Compares the predicted start orders of each set with starts of real servers."""

from __future__ import annotations

import logging
import random
import tempfile
from collections import Counter
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import combinations
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from tests.real.diagnosis.observe import FAILURE_NAME
from tests.real.diagnosis.random_operator.truth import EVIDENCE_NAME
from tests.real.diagnosis.score import count_errors, count_share, format_figure, list_recordings
from tests.real.diagnosis.truth import OBSERVATION_NAME
from tests.real.restart.record import load_outage
from tests.real.restart.start import Starter
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.restart.disks import WhatIf
from zabcheck.traces.restart.problem import StoppedEnsemble
from zabcheck.traces.restart.search import search_problem

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from tests.real.diagnosis.score import Figure
    from tests.real.restart.record import Outage
    from tests.real.restart.start import Start
    from zabcheck.traces.results.restart import RestartResult, StartOrder

TARGET_PERCENT = 95
ROW = "{:>5}  {:<7} {:<9} {:<7} {:<5} {:<9} {:<7} {}"


class Miss(StrEnum):
    LEADER = "leader"
    SURVIVORS = "surviving transactions"
    DIVERGED = "diverging trees"
    ABSENT = "servers that cannot join"


class WrongPass(StrEnum):
    """The harm that real servers did in an order that was called harmless."""

    LOSS = "loses an acknowledged write"
    OTHER_HARM = "leaves a server diverged or unable to join"
    # The definition of harm excludes these two.
    ASSUMED = 'loses one under the printed assumption "no disk was restored"'
    DISCARDED = "loses one that an earlier epoch had already discarded"


class Comparison(NamedTuple):
    order: StartOrder
    start: Start
    lost: set[str]
    misses: set[Miss]
    wrong_pass: WrongPass | None

    @property
    def did_harm(self) -> bool:
        return bool(self.lost or self.start.diverged or self.start.absent)


@dataclass
class SetResult:
    doubts: list[str]
    comparisons: list[Comparison] = field(default_factory=list)
    """the recommended order first"""
    alternatives: list[set[str]] = field(default_factory=list)
    """the writes that each quorum loses; only if the recommended one loses any"""


def find_lost_writes(outage: Outage, start: Start) -> set[str]:
    """Return the acknowledged creates that some disk had, and some serving server lacks."""
    return {path for path, znode in outage.znodes.items() if znode.is_acknowledged and not start.keeps(path)}


def compare(outage: Outage, result: RestartResult, order: StartOrder, start: Start) -> Comparison:
    """Compare a start with its prediction. An uncertain prediction lists all that happens in some run."""
    dropped = {
        path
        for path, znode in outage.znodes.items()
        if any(each.first <= znode.zxid <= each.last for each in order.dropped)
    }
    missing = {path for path, znode in outage.znodes.items() if start.leader_tree.get(path) != znode.zxid}
    down = {disk.server for disk in result.disks if disk.stays_down}
    absent = set(map(int, start.absent))
    agrees = set.__eq__ if order.is_certain else set.issubset
    is_right = {
        Miss.LEADER: start.leader in order.leaders,
        Miss.SURVIVORS: agrees(missing, dropped),
        Miss.DIVERGED: agrees(start.diverged, set(order.diverged)),
        Miss.ABSENT: down <= absent and agrees(absent - down, set(order.stranded)),
    }
    lost = find_lost_writes(outage, start)
    if order.is_harmful or result.limitations:
        wrong_pass = None
    elif start.diverged or absent - down:
        wrong_pass = WrongPass.OTHER_HARM
    elif fresh := {path for path in lost if not outage.znodes[path].was_lost}:
        # The assumption is printed whenever a harmless order drops something.
        wrong_pass = WrongPass.ASSUMED if outage.has_restore and fresh <= dropped else WrongPass.LOSS
    else:
        wrong_pass = WrongPass.DISCARDED if lost else None
    return Comparison(order, start, lost, {miss for miss in Miss if not is_right[miss]}, wrong_pass)


def score_set(folder: Path, starter: Starter, *, all_orders: bool) -> SetResult:
    outage = load_outage(folder)
    ensemble = StoppedEnsemble(open_recording([str(folder / EVIDENCE_NAME)], outage.release), WhatIf())
    result = search_problem(ensemble.build_problem(ensemble.disks))
    scored = SetResult([doubt.kind for doubt in result.limitations])
    if (best := result.recommended) is None:
        return scored
    others = sorted((order for order in result.orders if order is not best), key=lambda order: order.first)
    if others and not all_orders:
        others = [random.Random(folder.name).choice([each for each in others if each.is_harmful] or others)]
    for order in (best, *others):
        scored.comparisons.append(compare(outage, result, order, starter.start(folder, outage, order.first)))
    if scored.comparisons[0].lost:
        quorums = combinations(outage.voters, len(outage.voters) // 2 + 1)
        scored.alternatives = [find_lost_writes(outage, starter.start(folder, outage, q)) for q in quorums]
    return scored


def compute_figures(results: Sequence[SetResult]) -> list[Figure]:
    advised = [(result.comparisons[0].lost, result.alternatives) for result in results if result.comparisons]
    starts = [comparison for result in results for comparison in result.comparisons]
    conclusive = [comparison for result in results if not result.doubts for comparison in result.comparisons]
    passes = [each.wrong_pass for each in conclusive if not each.order.is_harmful]
    excluded = (WrongPass.ASSUMED, WrongPass.DISCARDED)
    return [
        count_share("sets with a recommended order", [bool(result.comparisons) for result in results]),
        count_errors(
            "recommended order loses an acknowledged write, and another loses none",
            [not all(alternatives) for _, alternatives in advised],
        ),
        count_share(
            "recommended order loses more than another",
            [any(len(other) < len(lost) for other in alternatives) for lost, alternatives in advised],
        ),
        count_share(
            "starts with the predicted leader and surviving transactions",
            [not each.misses & {Miss.LEADER, Miss.SURVIVORS} for each in starts],
            TARGET_PERCENT,
        ),
        *(count_share(f"  right {miss}", [miss not in each.misses for each in starts]) for miss in Miss),
        count_share(
            "  prediction allows several endings",
            [not each.order.is_certain or len(each.order.leaders) > 1 for each in starts],
        ),
        count_share(
            "called harmful, and did harm", [each.did_harm for each in starts if each.order.is_harmful]
        ),
        *(
            (count_share if kind in excluded else count_errors)(
                f"called harmless, but {kind}", [each is kind for each in passes]
            )
            for kind in WrongPass
        ),
    ]


def format_set(name: str, result: SetResult) -> Iterator[str]:
    def join(sids: Collection[int | str]) -> str:
        return ",".join(map(str, sorted(sids))) or "-"

    if result.doubts:
        yield f"{name:>5}  inconclusive: {', '.join(result.doubts)}"
    for index, (order, start, lost, misses, wrong_pass) in enumerate(result.comparisons):
        notes = [f"MISS: {miss}" for miss in sorted(misses)]
        notes += [f"WRONG PASS: {wrong_pass}"] if wrong_pass else []
        if index == 0 and (least := min(map(len, result.alternatives), default=0)) < len(lost):
            notes.append(f"ANOTHER ORDER LOSES {least}")
        first = join(order.first) + "*" * (index == 0)
        called = "harmful" if order.is_harmful else "harmless"
        observed = (start.leader or "-", len(lost), join(start.diverged), join(start.absent))
        yield ROW.format(name, first, called, *observed, "; ".join(notes)).rstrip()


def score(
    folder: Path, seeds: Collection[int] | None, jar_dirs: Mapping[str, Path], *, all_orders: bool
) -> bool:
    """Print a row for each start and the figures, and return whether all targets are met."""
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    print(ROW.format("Set", "First", "Called", "Leader", "Lost", "Diverged", "Absent", "(* recommended)"))  # noqa: T201
    results = []
    with tempfile.TemporaryDirectory(prefix="zk-") as scratch:
        starter = Starter(jar_dirs, Path(scratch))
        for recording in list_recordings(folder, OBSERVATION_NAME, seeds):
            results.append(score_set(recording, starter, all_orders=all_orders))
            print(*format_set(recording.name, results[-1]), sep="\n", flush=True)  # noqa: T201
    doubts = Counter(doubt for result in results for doubt in result.doubts)
    reasons = "".join(f", {count} {doubt}" for doubt, count in doubts.most_common())
    inconclusive = sum(bool(result.doubts) for result in results)
    failed = [recording.name for recording in list_recordings(folder, FAILURE_NAME, seeds)]
    figures = compute_figures(results)
    totals = f"{len(results)} sets; {inconclusive} inconclusive{reasons}; {len(failed)} failed to record"
    print(totals, *failed)  # noqa: T201
    print(*map(format_figure, figures), sep="\n")  # noqa: T201
    return any(result.comparisons for result in results) and all(figure.is_met for figure in figures)
