"""Decides each guarantee of a recording from its leader changes."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.traces.decide.findings import summarize_properties
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.results.guarantees import (
    FIRST_GUARANTEE,
    GUARANTEES,
    ChangeVerdict,
    MissingEvidence,
    UncheckedGuarantee,
    UncheckedReason,
)
from zabcheck.traces.results.outcome import collect_effects
from zabcheck.traces.results.status import Problem, ProblemKind, Suspicion
from zabcheck.traces.rules.disks.disk_consistency import SAME_ZXID, TOTAL_ORDER
from zabcheck.traces.rules.logs.epochs import ACK_DURABILITY, ONE_LEADER_PER_EPOCH

if TYPE_CHECKING:
    from zabcheck.traces.results.guarantees import LeaderChange
    from zabcheck.traces.results.outcome import Outcome

# A violation of one of these may have lost a commit, even if no comparison shows that.
IMPLY_LOSS = (ACK_DURABILITY, ONE_LEADER_PER_EPOCH, SAME_ZXID, TOTAL_ORDER)
_VERDICT_ORDER = ("violated", "holds", "undecided")


def decide_guarantees(outcome: Outcome) -> Outcome:
    """Return the outcome with the verdicts that follow from all its evidence. Call this again after adding any.

    A guarantee with a finding keeps its verdict. Otherwise it holds if it holds at some leader change, no loss is
    suspected, and it is not undecided at a full restart, where a restore of all servers would leave no sign. The first
    guarantee also needs the commits of an earlier archive to have survived.
    """
    outcome = _decide_archive(outcome)
    harmed = [name for name in GUARANTEES if _may_be_violated(name, outcome)]
    changes = tuple(_withdraw(change, harmed) for change in outcome.leader_changes or ())
    properties, unchecked = [], []
    for result in outcome.properties:
        name, verdict, missing = result.property.name, result.verdict, result.missing
        if name in GUARANTEES and verdict in ("holds", "not decidable"):
            undecided = [each for each in changes if each.verdicts[name].verdict != "holds"]
            holds_somewhere = len(undecided) < len(changes)
            obstacles = [
                each.verdicts[name] for each in undecided if each.is_full_restart or not holds_somewhere
            ]
            is_doubted = outcome.has_possible_loss or (
                name == FIRST_GUARANTEE and outcome.is_archive_undecided
            )
            holds = holds_somewhere and result.checked and not (obstacles or is_doubted)
            verdict = "holds" if holds else "not decidable"
            if verdict != "holds" and outcome.leader_changes is not None:
                unchecked.append(_explain(name, obstacles, has_changes=bool(changes)))
                missing = unchecked[-1].missing
        properties.append(replace(result, verdict=verdict, missing=missing))
    return replace(
        outcome,
        properties=tuple(properties),
        reason=summarize_properties(properties) if outcome.verdict == "conforms" else outcome.reason,
        leader_changes=outcome.leader_changes and changes,
        unchecked_guarantees=tuple(sorted(unchecked, key=lambda each: GUARANTEES.index(each.property))),
    )


def _decide_archive(outcome: Outcome) -> Outcome:
    """Return the outcome with the verdict on the earlier archive. It is also lost if one of its zxids was reused."""
    if (archive := outcome.earlier_archive) is None or archive.zxid is None:
        return outcome
    evidence = archive.is_history_continued, archive.is_tree_continued
    reused = (each.zxid for each in outcome.findings if each.property == SAME_ZXID and not each.doubt_reason)
    if False in evidence or any(zxid and zxid <= archive.zxid for zxid in reused):
        outcome = outcome.add_problems(Problem(ProblemKind.BEHIND_ARCHIVE))
        return replace(outcome, earlier_archive=replace(archive, verdict="lost"))
    # After a split brain, the commits may have survived on only one side.
    is_doubted = outcome.has_possible_loss or outcome.safety == "unsafe" or archive.has_own_loss
    is_kept = all(evidence) and not (is_doubted or _may_be_violated(FIRST_GUARANTEE, outcome))
    return replace(outcome, earlier_archive=replace(archive, verdict="survived" if is_kept else "undecided"))


def _may_be_violated(name: str, outcome: Outcome) -> bool:
    """Return whether some harm may belong to any leader change.

    A transaction that a server delivers and an epoch omits violates both guarantees, although a finding names only one.
    After a wrong DIFF, TRUNC or SNAP, a learner's history need not be the one that its epoch implies.
    """
    properties = (*GUARANTEES, *IMPLY_LOSS) if name == FIRST_GUARANTEE else GUARANTEES
    return any(Suspicion.ANY_CHANGE in effect.suspicion for effect in collect_effects(outcome)) or any(
        each.property in properties or each.kind is FindingKind.WRONG_SYNC_DECISION
        for each in outcome.findings
    )


def _withdraw(change: LeaderChange, names: Iterable[str]) -> LeaderChange:
    undecided = ChangeVerdict("undecided", UncheckedReason.OTHER_PROBLEM)
    withdrawn = {name: undecided for name in names if change.verdicts[name].verdict == "holds"}
    return replace(change, verdicts={**change.verdicts, **withdrawn})


def _explain(name: str, obstacles: Sequence[ChangeVerdict], *, has_changes: bool) -> UncheckedGuarantee:
    """Return the reason of the last change that prevents a pass, or all the evidence that such changes lack."""
    lists = zip(*(each.missing for each in obstacles), strict=True)
    missing = MissingEvidence(*(tuple(sorted({*chain(*each)})) for each in lists))
    if any(missing):
        reason = UncheckedReason.MISSING_EVIDENCE
    elif has_changes:
        reason = (obstacles[-1].reason if obstacles else None) or UncheckedReason.OTHER_PROBLEM
    else:
        reason = UncheckedReason.NO_LEADER_CHANGE
    return UncheckedGuarantee(name, reason, missing)


def merge_leader_changes(views: Sequence[Outcome]) -> tuple[LeaderChange, ...] | None:
    """Return the changes of the view that shows most, each with the most definite verdicts of any view."""
    lists = [view.leader_changes for view in views if view.leader_changes is not None]
    if len(lists) < len(views):
        return None
    merged = []
    for change in max(lists, key=len):
        same = [change, *(each for each in chain(*lists) if each.epoch == change.epoch)]
        verdicts = {
            name: min(
                (each.verdicts[name] for each in same), key=lambda each: _VERDICT_ORDER.index(each.verdict)
            )
            for name in GUARANTEES
        }
        timed = max(same, key=lambda each: bool(each.time))
        is_full_restart = any(each.is_full_restart for each in same)
        merged.append(replace(timed, verdicts=verdicts, is_full_restart=is_full_restart))
    return tuple(merged)
