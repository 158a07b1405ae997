"""Labelled lines on how well a recording shows the two guarantees."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import KEEP_LOGS, format_servers
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.text.servers import name_servers
from zabcheck.traces.results.guarantees import FIRST_GUARANTEE, GUARANTEES, SECOND_GUARANTEE, UncheckedReason
from zabcheck.traces.results.outcome import STATEMENT_BY_GUARANTEE
from zabcheck.traces.results.status import ProblemKind

if TYPE_CHECKING:
    from zabcheck.traces.results.guarantees import (
        ArchiveComparison,
        LeaderChange,
        MissingEvidence,
    )
    from zabcheck.traces.results.outcome import Outcome, PropertyOutcome

TEXT_BY_REASON = {
    UncheckedReason.NO_LEADER_CHANGE: "no leader change",
    UncheckedReason.MISSING_EVIDENCE: "needs {missing}",
    UncheckedReason.UNLOGGED_ELECTION: "the logs lack the leader change",
    UncheckedReason.NO_COMPARISON: "no {subject} is known from before the leader change",
    UncheckedReason.OTHER_PROBLEM: "a problem in this report may violate it",
}


def list_guarantee_fields(
    outcome: Outcome, *, verbose: bool = False, is_brief: bool = False
) -> Iterator[tuple[str, str]]:
    """Yield a line on each guarantee of a recording without violations. A brief one has only the necessary reasons."""
    results = {result.property.name: result for result in outcome.properties}
    for name, statement in STATEMENT_BY_GUARANTEE.items():
        if (result := results.get(name)) is not None:
            label = f" ({outcome.labels[name]})" * (result.verdict == "holds")
            yield "Guarantee", f"{statement}{label}: {describe_guarantee(outcome, result, is_brief=is_brief)}"
    if discarded := outcome.discarded:
        zxid, epoch, sync = discarded
        removal = f"{sync.mode.upper()} removed it from server {sync.server}{f' ({sync.at})' * bool(sync.at)}"
        yield "Discarded", f"epoch {epoch} omits proposal {zxid}, and {removal}"
    elif verbose and outcome.holds(SECOND_GUARANTEE):
        yield "Discarded", "the logs show no TRUNC or SNAP of such a proposal"


def describe_guarantee(outcome: Outcome, result: PropertyOutcome, *, is_brief: bool = False) -> str:
    """Say at how many leader changes a guarantee without a finding holds, and why it is undecided at the others."""
    name, changes = result.property.name, outcome.leader_changes or ()
    held = [each for each in changes if each.verdicts[name].verdict == "holds"]
    others = [each for each in changes if each.verdicts[name].verdict != "holds"]
    total = format_count(len(changes), "leader change")
    if result.verdict == "holds":
        text = f"holds {describe_held_changes(changes, name)}"
        if is_brief or not others:
            return text
        return f"{text}; undecided at epoch {others[-1].epoch} ({describe_change(others[-1], name)})"
    state = (
        f"undecided{f' at {len(others)} of {total}' * bool(held and others)}" if changes else "not checked"
    )
    return f"{state} ({reason})" if (reason := _describe_reason(outcome, name)) else state


def describe_held_changes(changes: Sequence[LeaderChange], name: str) -> str:
    """Say at how many of the leader changes a guarantee holds, and since when. It must hold at one."""
    held = [each for each in changes if each.verdicts[name].verdict == "holds"]
    share, total = (
        f"{len(held)} of " * (len(held) < len(changes)),
        format_count(len(changes), "leader change"),
    )
    return f"at {share}{total}, since {held[0].time or f'epoch {held[0].epoch}'}"


def _describe_reason(outcome: Outcome, name: str) -> str:
    """Return why a guarantee is not decidable, from the last leader change that has the reason, if there is one."""
    unchecked = next((each for each in outcome.unchecked_guarantees if each.property == name), None)
    if unchecked is None:
        return ""
    same = [each for each in outcome.leader_changes or () if each.verdicts[name].reason is unchecked.reason]
    if (last := max(reversed(same), key=lambda each: each.is_full_restart, default=None)) is None:
        return TEXT_BY_REASON[unchecked.reason]
    return describe_change(last, name)


def describe_change(change: LeaderChange, name: str) -> str:
    """Return the reason why a guarantee is undecided at a leader change, or else the verdict."""
    verdict = change.verdicts[name]
    if verdict.reason is None:
        return verdict.verdict
    if _lacks_only_commits(change, name):
        if change.is_full_restart:
            return f"all servers restarted before epoch {change.epoch}"
        return f"no log shows whether a proposal that epoch {change.epoch} omits was committed"
    if verdict.reason is UncheckedReason.UNLOGGED_ELECTION and change.time:
        return f"the logs have too few votes of servers that ran until epoch {change.epoch} without a restart"
    return TEXT_BY_REASON[verdict.reason].format(
        missing=join_with_and(_list_missing_files(verdict.missing)),
        subject="commit" if name == FIRST_GUARANTEE else "transaction",
    )


def _lacks_only_commits(change: LeaderChange, name: str) -> bool:
    missing = change.verdicts[name].missing
    return bool(missing.epochs) and not (missing.server_logs or missing.transaction_logs)


def list_change_rows(outcome: Outcome) -> Iterator[tuple[str, ...]]:
    """Yield the epoch, leader and time of each leader change, and the verdict on each guarantee."""
    for change in outcome.leader_changes or ():
        verdicts = (
            "undecided: " * bool(change.verdicts[name].reason) + describe_change(change, name)
            for name in GUARANTEES
        )
        yield str(change.epoch), "" if change.leader is None else str(change.leader), change.time, *verdicts


def describe_log_limit(outcome: Outcome) -> str:
    """Say why the logs cannot show a loss, or return an empty string if they can."""
    if sids := outcome.silent_servers:
        servers = name_servers(sids, outcome.incident)
        return f"INFO logging is off on {servers}, so a loss at a leader change cannot be seen"
    if logs := outcome.overwritten_logs:
        subject = "the logs of {} begin" if logs.servers[1:] else "the log of {} begins"
        loss = f"a loss before {logs.since}" if logs.since else "an earlier loss"
        return f"{subject.format(format_servers(logs.servers))} at a restart, so {loss} cannot be seen there"
    if outcome.blind_spot and outcome.blind_spot.kind is ProblemKind.FULL_RESTART:
        return (
            "all servers restarted, and no log shows the last commit before they stopped; a restore from a backup "
            "would look the same"
        )
    if outcome.blind_spot:
        return "no server log shows the leader change, so a lost write would look like a discarded proposal"
    return ""


def warn_of_log_limit(outcome: Outcome) -> str:
    """Return `describe_log_limit` with its remedy, or an empty string."""
    if not (limit := describe_log_limit(outcome)):
        return ""
    has_kept_logs = outcome.blind_spot and outcome.blind_spot.kind is ProblemKind.FULL_RESTART
    if has_kept_logs and not outcome.overwritten_logs:
        return f"{limit}; compare with an earlier archive (docs/guides/diagnose.md#check-maintenance)"
    return f"{limit}; {KEEP_LOGS}"


def describe_archive(archive: ArchiveComparison) -> str:
    """Say whether the commits in an earlier archive have survived."""
    if archive.zxid is None:
        return f"undecided: {archive.name} has too few complete disks to show what was committed"
    subject = f"committed in {archive.name} (up to zxid {archive.zxid})"
    if archive.verdict == "survived":
        return f"everything that was {subject} has survived"
    if archive.verdict == "lost":
        return f"the later disks do not continue all that was {subject}"
    if archive.unlinked_epoch:
        reason = f"no file shows how epoch {archive.unlinked_epoch} began"
    elif not archive.is_history_continued:
        reason = "the later archive lacks the transaction logs since then"
    elif not archive.is_tree_continued:
        reason = "the earlier data trees differ, or no log leads from them to the later one"
    elif archive.has_own_loss:
        reason = "that archive may already have lost commits; validate it alone"
    else:
        return f"the later disks have everything that was {subject}, but see the other problems"
    return f"undecided whether everything that was {subject} has survived: {reason}"


def _list_missing_files(missing: MissingEvidence) -> Iterator[str]:
    if sids := missing.server_logs:
        yield f"the log{'s' * (len(sids) > 1)} of {format_servers(sids)}"
    if sids := missing.transaction_logs:
        yield f"the transaction logs of {format_servers(sids)}"


def name_verdict(outcome: Outcome, result: PropertyOutcome) -> str:
    """Return the verdict on a property as the screens and pages word it."""
    if result.verdict != "not decidable":
        return result.verdict
    return "undecided" if result.property.name in GUARANTEES and outcome.leader_changes else "not checked"


def describe_unchecked(outcome: Outcome, result: PropertyOutcome) -> str:
    """Explain why a property is undecided. The input may have the right kind of evidence, but no case to check."""
    name = result.property.name
    reason = describe_other_evidence(outcome, result) or "no case to check"
    return _describe_reason(outcome, name) or f"{reason} (uses {result.property.needs})"


def describe_other_evidence(outcome: Outcome, result: PropertyOutcome) -> str:
    """Return what else answers the question of a property that had no case to check; empty if nothing does."""
    has_compared_disks = outcome.replicas is not None and len(outcome.replicas.replicas) > 1
    is_replaced = result.property.name == "TreeAgreement" and not result.checked and has_compared_disks
    return "the trees on the disks were compared instead" if is_replaced else ""
