"""Chooses the operator's action. The other explanations supply facts, and `reports` only words the result.

If data is at risk, the action is a backup: after a loss, a split brain or a divergence, even a restart can truncate the
only copy. Otherwise it is the smallest safe repair, or the remedy for the most important cause. A pending
reconfiguration excludes some steps. No step contradicts a probe, or starts a server outside the configuration in force.

With supplied disks and no serving quorum, only a checked plan lets a server start. `tail_advice` has the steps for a
stopped server with transactions that the last epoch omits.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.traces.diagnosis.recovery_plan import lacks_only_config, list_planned_repairs
from zabcheck.traces.diagnosis.tail_advice import add_tails, keep_holders_stopped, start_undecided
from zabcheck.traces.disruptions.known_errors import REMEDIES, build_advice, find_remedy
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.disruption import CauseKind
from zabcheck.traces.results.incident import ConflictKind
from zabcheck.traces.results.replicas import SkipReason
from zabcheck.traces.results.restart import DoubtKind
from zabcheck.traces.results.status import RECOVERY_PROBLEM_KINDS, Problem, ProblemKind, Status

if TYPE_CHECKING:
    from zabcheck.traces.diagnosis.pending_reconfig import PendingReconfig
    from zabcheck.traces.diagnosis.resync import Reset
    from zabcheck.traces.results.advice import OmittedTail
    from zabcheck.traces.results.disruption import Disruption
    from zabcheck.traces.results.incident import Incident, ReportedError
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.plan import RecoveryPlan

_DISK_PROBLEMS = (*RECOVERY_PROBLEM_KINDS, ProblemKind.UNSAVED_DATA)
_CONTRADICTED_PAST = {ProblemKind.BEHIND_ARCHIVE, ProblemKind.TREE_REPLACED}
# The steps that start a server on its existing configuration.
STARTS = (
    AdviceKind.START_PEER,
    AdviceKind.MOVE_FILES_ASIDE,
    AdviceKind.RESYNC_FROM_LEADER,
    AdviceKind.RESYNC_AFTER_FAILOVER,
)
# A plan includes these.
PLANNED = (
    *STARTS,
    AdviceKind.BACK_UP_BEFORE_REPAIR,
    AdviceKind.KEEP_SERVER_WITH_NEWER_EPOCH,
    AdviceKind.KEEP_STOPPED,
)
# These correct the id or the list with which a server is outside the configuration.
CORRECTIONS = (AdviceKind.ADD_TO_PEER_LIST, AdviceKind.FIX_CONFIGURATION)
# These tell the operator not to start a server.
HOLDS = (
    AdviceKind.BACK_UP_BEFORE_START,
    AdviceKind.COMPARE_BEFORE_START,
    AdviceKind.CHOOSE_DATA,
    AdviceKind.KEEP_STOPPED,
    AdviceKind.AVOID_RESTARTS,
)
# With one of these, even disks that look intact may be unsafe to start.
FILE_DOUBTS = (
    DoubtKind.UNREADABLE,
    DoubtKind.DUPLICATE_ID,
    DoubtKind.UNREAD_FOLDER,
    DoubtKind.MISPLACED_FILES,
    DoubtKind.UNREAD_DATA,
    DoubtKind.DUPLICATE_LOG,
    DoubtKind.UNFINISHED,
    DoubtKind.REJECTED_PLAN,
)


@dataclass
class RecoveryFacts:
    """The facts besides the outcome on which the action depends. A limit may leave the safe steps unknown."""

    has_lost_disk: bool = False  # and its server has not caught up since
    is_serving: bool = False
    has_event_file: bool = False  # which cannot show what a start would do
    removed: frozenset[int] = frozenset()  # from the configuration
    with_other_list: frozenset[int] = frozenset()  # than the ensemble's
    behind_gaps: frozenset[int] = frozenset()  # see `log_gaps`
    repair: Advice | None = None
    reset: Reset | None = None
    plan: RecoveryPlan | None = None  # possibly withheld
    pending: PendingReconfig | None = None
    tails: tuple[OmittedTail, ...] = ()
    unseen_tails: tuple[OmittedTail, ...] = ()  # that servers without a supplied disk may have

    def allows(self, advice: Advice | None) -> bool:
        return advice is not None and (self.pending is None or self.pending.allows(advice))


def choose_action(outcome: Outcome, facts: RecoveryFacts, remedy: Advice | None) -> Advice | None:
    """Return the action. ``remedy`` is the step for the cause of a disruption, if there is one."""
    remedy = remedy and _respect_probes(remedy, outcome)
    if facts.pending and remedy:
        remedy = facts.pending.revise(remedy)
    advice, plan = _choose_step(outcome, facts, remedy), facts.plan
    if plan and _is_plan_the_action(plan, advice, outcome, facts):
        action = _follow_plan(plan, remedy)
        further = (each for each in _list_own_remedies(outcome) if facts.allows(each) and each != remedy)
        return replace(action, further_remedies=tuple(further))
    if advice is None or not advice.changes_server:
        return advice
    if facts.has_event_file and not (plan and plan.procedure):
        return Advice(AdviceKind.VALIDATE_SERVER_FILES)
    if not (advice := _avoid_gap(advice, outcome, facts)).changes_server:
        return advice
    unseen = facts.unseen_tails if advice.kind is AdviceKind.START_PEER else ()
    advice = add_tails(advice, (*facts.tails, *unseen))
    if plan and plan.procedure:
        return replace(advice, needs_backup=_is_at_risk(outcome), start_order=plan.procedure.start_order)
    if facts.has_lost_disk and not facts.is_serving:
        # No order is known that keeps a server without its data from deciding the election.
        return Advice(AdviceKind.BACK_UP_BEFORE_START)
    is_pending = facts.pending is not None and not facts.is_serving
    return replace(advice, needs_backup=is_pending or bool(advice.tails) or _is_at_risk(outcome))


def _avoid_gap(advice: Advice, outcome: Outcome, facts: RecoveryFacts) -> Advice:
    """Return a reset instead of a step after which a server could get a DIFF that skips transactions."""
    started = advice.peers if advice.kind is AdviceKind.START_PEER else (advice.server,)
    lagging = min(facts.behind_gaps.intersection(started), default=None)
    if lagging is None or advice.kind is AdviceKind.RESYNC_FROM_LEADER:
        return advice
    remedy = None if advice.kind in STARTS else advice
    reset = Advice(
        AdviceKind.RESYNC_FROM_LEADER, lagging, outcome.serving_servers, is_preventive=True, remedy=remedy
    )
    return reset if facts.allows(reset) else Advice(AdviceKind.KEEP_STOPPED, peers=(lagging,))


def would_start_server(outcome: Outcome, facts: RecoveryFacts) -> bool:
    """Return whether, without a plan, the action or that of an ongoing disruption would start a server."""
    remedies = (
        recommend_next_step(outcome.incident) if outcome.incident else None,
        *(item.advice for item in outcome.disruptions if item.is_ongoing),
    )
    steps = (
        *remedies,
        facts.repair,
        _reset_server(facts),
        facts.pending.next_step if facts.pending else None,
    )
    return any(step and step.changes_server for step in steps)


def _is_plan_the_action(
    plan: RecoveryPlan, step: Advice | None, outcome: Outcome, facts: RecoveryFacts
) -> bool:
    """Return whether the plan replaces a step. A restart remains only if the plan permits it at any time."""
    order = plan.procedure.start_order if plan.procedure else ()
    is_merely_unverified = plan.needs_choice and not (plan.suspects_harm or plan.restart.unaccepted_drops)
    if is_merely_unverified and step and not step.changes_server and _preserve_data(outcome, facts):
        return False  # the step saves the copies of lost writes, and starts no server
    if plan.changes_files or order[1:] or (step and step.kind in PLANNED):
        return True
    if step and step.changes_server:
        # The step restarts one server, which is not enough if others have stopped for faults of their own.
        has_other_faults = any(each.server != step.server for each in _list_own_remedies(outcome))
        return (
            not order
            or step.server not in (None, *order[0])
            or (has_other_faults and step.server is not None)
        )
    if _must_back_up_first(outcome, facts):
        return False  # `Outcome.plan` has the reasons for a withheld plan
    is_outage = bool(outcome.incident and outcome.incident.is_outage)
    may_drop = facts.has_lost_disk or any(each.dropped for each in plan.restart.orders)
    is_unsafe = any(may_drop or doubt.kind in FILE_DOUBTS for doubt in plan.doubts)
    return plan.is_urgent or (step is None and (is_outage or is_unsafe))


def _must_back_up_first(outcome: Outcome, facts: RecoveryFacts) -> bool:
    return outcome.status is Status.DIVERGED or _preserve_data(outcome, facts) is not None


def _choose_step(outcome: Outcome, facts: RecoveryFacts, remedy: Advice | None) -> Advice | None:
    """Return the first step that applies, regardless of the plan."""
    is_damage = remedy is None or remedy.kind is AdviceKind.BACK_UP_BEFORE_REPAIR
    # A server with a damaged file cannot simply be started.
    needs_repair = remedy and remedy.kind is AdviceKind.START_PEER
    faulty = {each.server for each in outcome.recoveries if each.faults and not each.is_only_at_risk}
    if facts.is_serving and outcome.replicas:  # a DIFF would not fill a gap
        faulty |= {
            each.server for each in outcome.replicas.skipped if each.reason is SkipReason.INCOMPLETE_LOG
        }
    if remedy and remedy.kind is AdviceKind.START_PEER and faulty.intersection(remedy.peers):
        remedy = None
    is_diverged = outcome.status is Status.DIVERGED
    incomplete = outcome.replicas.incomplete_servers if outcome.replicas else ()
    steps = (
        _preserve_memory(outcome) if facts.is_serving else None,
        _preserve_data(outcome, facts),
        facts.repair if is_damage or needs_repair else None,
        _reset_server(facts) if is_damage or is_diverged else None,
        Advice(AdviceKind.PRESERVE_DIVERGED_REPLICAS, peers=incomplete) if is_diverged else None,
        remedy,
        _preserve_damaged_files(outcome),
        _find_lost_logs(outcome),
        start_undecided(outcome, facts.tails) if facts.is_serving else None,
    )
    advice = next(filter(facts.allows, steps), None)
    return advice and _respect_probes(_exclude_outsiders(advice, outcome, facts), outcome)


def _respect_probes(advice: Advice, outcome: Outcome) -> Advice:
    """Return advice that takes no server for stopped or running against a probe that the logs have not superseded."""
    if (incident := outcome.incident) is None:
        return advice
    if advice.kind is AdviceKind.CHECK_LISTENER and {*advice.peers} & {*incident.down}:
        return replace(advice, kind=AdviceKind.CHECK_PEERS)
    stopped = tuple(sid for sid in advice.peers if sid in incident.down or sid not in incident.probed)
    if advice.kind not in (AdviceKind.START_PEER, *HOLDS) or stopped == advice.peers:
        return advice
    if stopped:
        return replace(advice, peers=stopped, addresses=())
    if advice.kind is AdviceKind.BACK_UP_BEFORE_START:
        return Advice(AdviceKind.PRESERVE_ALL_VOLUMES)
    if advice.kind is AdviceKind.KEEP_STOPPED or incident.conflict_kind is ConflictKind.DIFFERENT_CONFIGS:
        return Advice(AdviceKind.COMPARE_SERVER_LISTS, advice.server or advice.peers[0])
    return replace(advice, kind=AdviceKind.CHECK_LISTENER)


def add_advice(outcome: Outcome, conflict_kind: ConflictKind | None, facts: RecoveryFacts) -> Outcome:
    """Return the outcome with its action, which the repaired directory repeats."""
    incident = outcome.incident and replace(outcome.incident, conflict_kind=conflict_kind)
    outcome = replace(outcome, incident=incident)
    advice = choose_action(outcome, facts, recommend_next_step(incident) if incident else None)

    def advise(item: Disruption) -> Disruption:
        if not item.is_ongoing:
            if facts.has_event_file and item.advice.changes_server:
                return replace(item, advice=Advice(AdviceKind.VALIDATE_SERVER_FILES))
            return (
                item if facts.allows(item.advice) else replace(item, advice=Advice(AdviceKind.AVOID_RESTARTS))
            )
        if advice and advice.plan:
            return replace(item, advice=advice)
        # The repair of another server does not end this disruption.
        own = (
            replace(facts, repair=None, reset=None)
            if advice and advice.server not in (None, *item.servers)
            else facts
        )
        action = choose_action(outcome, own, item.advice)
        return replace(item, advice=action or Advice(AdviceKind.BACK_UP_BEFORE_REPAIR))

    if incident:
        incident = replace(incident, disruptions=tuple(map(advise, incident.disruptions)))
    plan = advice.plan if advice else None
    repairs = list_planned_repairs(plan.procedure, outcome.recoveries) if plan and plan.procedure else {}
    if advice and advice.kind is AdviceKind.MOVE_FILES_ASIDE:
        repairs = {advice.server or 0: advice}
    elif plan and facts.repair and lacks_only_config(plan):
        repairs = {facts.repair.server or 0: facts.repair}
    recoveries = tuple(replace(each, advice=repairs.get(each.server)) for each in outcome.recoveries)
    # An open choice alone says nothing against the recorded run.
    is_hold = advice is not None and advice.kind in HOLDS and advice.kind is not AdviceKind.CHOOSE_DATA
    holds_back_servers = is_hold and not facts.is_serving
    # An outage is safe, unless the search for a plan has found signs of harm that no rule reports.
    is_safety_open = outcome.safety == "safe" and facts.plan is not None and facts.plan.suspects_harm
    if (holds_back_servers and outcome.status is Status.HEALTHY) or is_safety_open:
        outcome = outcome.add_problems(Problem(ProblemKind.START_UNDECIDED))
    elif outcome.safety == "safe" and facts.plan and facts.plan.restart.is_harmful:
        outcome = outcome.add_problems(Problem(ProblemKind.START_HARMFUL))
    if facts.plan and facts.plan.doubts and outcome.status is not Status.HEALTHY:
        plan = facts.plan
    is_deferred = bool(facts.plan and not plan and _must_back_up_first(outcome, facts))
    return replace(
        outcome,
        advice=advice,
        plan=plan,
        is_plan_deferred=is_deferred,
        incident=incident,
        recoveries=recoveries,
    )


def recommend_next_step(incident: Incident) -> Advice | None:
    """Return the remedy for the incident's most important cause."""
    # The description of a duplicate id already includes the fix.
    if incident.conflict_kind is ConflictKind.DUPLICATE_ID:
        return None
    if any(damage.server in incident.out for damage in incident.damages):
        return Advice(AdviceKind.BACK_UP_BEFORE_REPAIR)
    if ongoing := [item for item in incident.disruptions if item.is_ongoing]:
        return min(
            ongoing, key=lambda item: (set(item.servers).isdisjoint(incident.out), not item.causes)
        ).advice
    # An incident has only its complaints if a program has built it, or a limit stopped the explanation.
    errors = [error for group in incident.group_root_errors() for error in group]
    for remedy in REMEDIES:
        if matching := list(filter(remedy.matches, errors)):
            return build_advice(remedy.advice, matching)
    return None


def add_blind_spot_advice(outcome: Outcome, problem: Problem) -> Outcome:
    """Return the outcome with the problem and, if no other step is needed, with the search for earlier evidence."""
    # Logs that were not supplied may still exist.
    missing = {sid for each in outcome.unchecked_guarantees for sid in each.missing.server_logs}
    advice = Advice(AdviceKind.COMPARE_WITH_EARLIER, peers=() if problem.servers else tuple(sorted(missing)))
    return replace(outcome.add_problems(problem), advice=outcome.advice or advice)


def _preserve_memory(outcome: Outcome) -> Advice | None:
    """Return the advice for data that only the memory of the serving servers has."""
    if any(each.kind is ProblemKind.RESTORED_IN_MEMORY for each in outcome.problems):
        return Advice(AdviceKind.SAVE_RESTORED_DATA)
    unfit = {sid for each in outcome.problems if each.kind in _DISK_PROBLEMS for sid in each.servers}
    serving = outcome.serving_servers
    return Advice(AdviceKind.KEEP_RUNNING, peers=serving) if serving and unfit.issuperset(serving) else None


def _preserve_data(outcome: Outcome, facts: RecoveryFacts) -> Advice | None:
    return (
        keep_holders_stopped(outcome, facts.tails)
        or _rescue_lost_data(outcome)
        or _preserve_both_histories(outcome)
    )


def _rescue_lost_data(outcome: Outcome) -> Advice | None:
    """Return the backup that saves the remaining copies, if data was or may be lost."""
    if loss := next((each for each in outcome.losses if not each.is_violation), None):
        kind = AdviceKind.RESCUE_LOST_WRITES if loss.still_on else AdviceKind.PRESERVE_ALL_VOLUMES
        return Advice(kind, peers=loss.still_on)
    for problem in outcome.problems:
        if problem.kind is ProblemKind.WEAK_QUORUM:
            return Advice(AdviceKind.BACK_UP_BEFORE_START, peers=problem.servers)
        if problem.kind is ProblemKind.UNMATCHED_WRITES:
            return Advice(AdviceKind.COMPARE_BEFORE_START, peers=problem.servers)
    return None


def _preserve_both_histories(outcome: Outcome) -> Advice | None:
    """Return a backup if two groups of servers accept writes, or an epoch omits a commit."""
    kinds, reports, lost = {each.kind for each in outcome.problems}, outcome.server_reports, outcome.lost
    if ProblemKind.STANDALONE_BESIDE_ENSEMBLE in kinds:
        return Advice(AdviceKind.CHECK_STANDALONE_SERVER)
    if (reports and reports.is_split_brain) or ProblemKind.TWO_LEADERS in kinds:
        return Advice(AdviceKind.PRESERVE_SPLIT_BRAIN)
    if not (outcome.has_lost or outcome.probably_lost or kinds & _CONTRADICTED_PAST):
        return None
    copies = lost.copies if lost and lost.ranges and not lost.uncopied else ()
    return Advice(AdviceKind.COPY_DATA_DIRECTORIES, files=tuple(dict.fromkeys(copy.file for copy in copies)))


def _reset_server(facts: RecoveryFacts) -> Advice | None:
    if (reset := facts.reset) is None or (reset.is_leader and facts.pending):
        return None
    kind = AdviceKind.RESYNC_AFTER_FAILOVER if reset.is_leader else AdviceKind.RESYNC_FROM_LEADER
    return Advice(kind, reset.server, reset.healthy)


def _preserve_damaged_files(outcome: Outcome) -> Advice | None:
    is_damaged = any(problem.kind in _DISK_PROBLEMS for problem in outcome.problems)
    return Advice(AdviceKind.BACK_UP_BEFORE_REPAIR) if is_damaged else None


def _find_lost_logs(outcome: Outcome) -> Advice | None:
    problems = (each for each in outcome.problems if each.kind is ProblemKind.EPOCH_WITHOUT_LOGS)
    return next((Advice(AdviceKind.FIND_TRANSACTION_LOGS, peers=each.servers) for each in problems), None)


def _exclude_outsiders(advice: Advice, outcome: Outcome, facts: RecoveryFacts) -> Advice:
    """Return the advice without the servers that are not, or may not be, in the configuration in force."""
    if not advice.changes_server or advice.kind in CORRECTIONS:
        return advice
    is_start = advice.kind is AdviceKind.START_PEER
    started = advice.peers if is_start else tuple(sid for sid in (advice.server,) if sid is not None)
    members = tuple(sid for sid in started if sid not in facts.removed)
    are_lists_in_conflict = not facts.with_other_list.isdisjoint(started) or (
        outcome.incident and outcome.incident.conflict_kind is ConflictKind.DIFFERENT_CONFIGS
    )
    if (are_lists_in_conflict and advice.kind in STARTS) or (started and not members):
        return Advice(AdviceKind.KEEP_STOPPED, peers=started)
    return advice if members == started else replace(advice, peers=members, addresses=())


def _follow_plan(plan: RecoveryPlan, remedy: Advice | None) -> Advice:
    """Return the plan as an action. One that changes no file only starts servers."""
    advice = Advice(
        AdviceKind.BACK_UP_BEFORE_START if plan.doubts else AdviceKind.CHOOSE_DATA,
        plan=plan,
        remedy=remedy if remedy and remedy.kind not in PLANNED else None,
    )
    if (procedure := plan.procedure) is None:
        return advice
    advice = replace(advice, needs_backup=True)
    if plan.changes_files:
        return replace(advice, kind=AdviceKind.FOLLOW_PLAN)
    order = procedure.start_order
    servers = tuple(sid for group in order for sid in group)
    # An order also applies to the running servers, which the plan stops first.
    named = remedy.peers if remedy and not (advice.remedy or order[1:]) else ()
    stopped = tuple(sid for sid in servers if sid in named)
    return replace(advice, kind=AdviceKind.START_PEER, peers=stopped or servers, start_order=order)


def _list_own_remedies(outcome: Outcome) -> Iterator[Advice]:
    """Yield a step for each ongoing fault of a server itself that a plan does not remove."""
    causes = (cause for item in outcome.disruptions if item.is_ongoing for cause in item.causes)
    anonymous = outcome.incident and outcome.incident.anonymous
    errors: dict[tuple[int, AdviceKind], list[ReportedError]] = defaultdict(list)
    for cause in (each for each in causes if each.kind.rank <= CauseKind.OTHER.rank):
        for error in cause.errors:
            if error.server in cause.servers and error.server != anonymous and (known := find_remedy(error)):
                errors[error.server, known.advice].append(error)
    yield from (build_advice(kind, own) for (_, kind), own in errors.items() if kind not in PLANNED)


def _is_at_risk(outcome: Outcome) -> bool:
    """Return whether some server may have commits that the last leader lacks."""
    replicas = outcome.replicas.replicas if outcome.replicas else ()
    return outcome.has_possible_loss or any(each.has_discarded_tail for each in replicas)
