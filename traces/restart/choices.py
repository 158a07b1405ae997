"""Names the choices of a plan, selects the operator's, and states what a plain start must then keep."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.model.formatting import join_with_and
from zabcheck.traces.restart.search import select_ranges
from zabcheck.traces.results.plan import name_folder
from zabcheck.traces.results.restart import DoubtKind

if TYPE_CHECKING:
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble
    from zabcheck.traces.results.plan import Procedure, RecoveryPlan


def name_choices(plan: RecoveryPlan) -> RecoveryPlan:
    """Return the plan with a name for each choice, which says where its data is."""
    counts, choices = Counter[str](), []
    for choice in plan.choices:
        name = _name_source(choice)
        counts[name] += 1
        choices.append(replace(choice, name=name if counts[name] == 1 else f"{name}@{counts[name]}"))
    return replace(plan, choices=tuple(choices))


def _name_source(choice: Procedure) -> str:
    name = str(choice.source)
    if choice.folder:
        name += f":{name_folder(choice.folder)}"
    return name if choice.snapshot_source is None else f"{name}+{choice.snapshot_source}"


def keep_choice(plan: RecoveryPlan, name: str | None) -> RecoveryPlan:
    """Return the plan after the operator's choice, if any. Raise `UsageError` for a name that no choice has."""
    is_withheld = plan.doubts and not plan.choices  # the reasons tell the operator more than an error would
    if name is not None and not is_withheld:
        names = [each.name for each in plan.choices]
        if name not in names:
            raise UsageError(
                f"--keep: there is no choice '{name}'",
                hint=f"the choices are {join_with_and(names)}"
                if names
                else "the plan needs none; omit --keep",
            )
        procedure = None if plan.doubts else plan.choices[names.index(name)]
        plan = replace(plan, procedure=procedure, needs_choice=False, kept=name)
    return replace(plan, ignored_copies=plan.chosen.ignored_copies) if plan.chosen else plan


def accept_choice(ensemble: StoppedEnsemble, choice: Procedure) -> RestartProblem:
    """Return the problem of a start without the steps, which may drop only what the choice gives up.

    It must also keep what the choice brings back, whether or not that was committed.
    """
    plain = ensemble.build_problem(ensemble.disks)
    keeps_other_history = choice.folder is not None and choice.loss.is_other_history
    if keeps_other_history or not plain.can_search:
        return plain  # its zxids cannot tell the chosen history from that of the disks
    problem = ensemble.build_problem(ensemble.disks, has_copies=True)
    given_up, revived = (
        select_ranges(problem.ranges, each) for each in (choice.loss.ranges, choice.loss.revived)
    )
    on_disks = frozenset().union(*(problem.histories[disk] for disk in ensemble.disks.values()))
    required = {
        txn
        for txn, each in problem.ranges.items()
        if txn not in given_up and (each.may_be_committed or txn in revived or txn not in on_disks)
    }
    # The choice has decided on the copies, and the search now includes them.
    others = (each for each in plain.result.limitations if each.kind is not DoubtKind.LATER_COPY)
    limitations = tuple(dict.fromkeys((*problem.result.limitations, *others)))
    return replace(
        problem,
        result=replace(problem.result, limitations=limitations, accepted=choice.loss.ranges),
        bounds={**problem.bounds, "maybe_committed": frozenset(required)},
        ranges={txn: replace(each, may_be_committed=txn in required) for txn, each in problem.ranges.items()},
    )
