"""Labelled lines on lost data: what was lost and where a copy is, or how well the two guarantees were checked."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.traces.event import Operation
from zabcheck.traces.results.finding import Fate
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.results.outcome import SECOND_GUARANTEE, STATEMENT_BY_GUARANTEE

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from zabcheck.traces.results.losses import LostTransactions, TransactionCopy
    from zabcheck.traces.results.outcome import MissingEvidence, Outcome, PropertyOutcome

MAX_LISTED_WRITES = 3


def list_lost_writes(outcome: Outcome) -> list[Operation]:
    """Return the lost writes for which a client received a success response, in zxid order."""
    writes = {
        event.zxid: event
        for finding in outcome.findings
        if finding.fate is Fate.LOST
        for event in finding.events
        if isinstance(event, Operation) and event.ok and event.zxid and event.zxid == finding.zxid
    }
    return [writes[zxid] for zxid in sorted(writes)]


def list_lost_fields(outcome: Outcome) -> Iterator[tuple[str, str]]:
    """Yield the lines on the lost writes of clients, and on all lost zxids unless the headline names the only one."""
    writes, ranges = list_lost_writes(outcome), outcome.lost.ranges if outcome.lost else ()
    if (count := sum(last - first + 1 for first, last in ranges)) > max(len(writes[:MAX_LISTED_WRITES]), 1):
        yield "Lost", f"{format_count(count, 'committed transaction')}, {_format_ranges(ranges)}"
    for write in writes[:MAX_LISTED_WRITES]:
        request, time = " ".join(filter(None, (write.op, write.path))), format_log_time(write.wall)
        yield "Write", f"{request}, zxid {write.zxid}{f', acknowledged {time} UTC' * bool(time)}"


def list_copy_fields(
    lost: LostTransactions | None, names: Sequence[str], limit: int | None
) -> Iterator[tuple[str, str]]:
    """Yield a line for each of the first ``limit`` copies, and one on the transactions that have none."""
    if lost is None:
        return
    if not lost.searched:
        yield "Copy", "not checked (no data directory was supplied)"
        return
    is_single = [first == last for first, last in lost.ranges] == [True]
    for copy in lost.copies[:limit]:
        yield "Copy", _describe_copy(copy, shorten_path(copy.file, names), is_single=is_single)
    if limit is not None and len(lost.copies) > limit:
        yield "Copy", f"{len(lost.copies) - limit:,} more; `--verbose` lists all"
    if lost.uncopied or not lost.copies:
        subject = f"{_format_ranges(lost.uncopied)} " if lost.copies and not is_single else ""
        others = f"; not supplied: the disk of {format_servers(lost.unsearched)}" * bool(lost.unsearched)
        logs = "readable records" if lost.damaged else "transaction logs"
        yield "Copy", f"{subject}in none of the {logs} of {format_servers(lost.searched)}{others}"
    if lost.damaged:
        yield (
            "Copy",
            f"not checked after the damage on {format_servers(lost.damaged)}; keep the damaged files",
        )


def _describe_copy(copy: TransactionCopy, file: str, *, is_single: bool) -> str:
    server = "" if copy.server is None else f" (server {copy.server})"
    if copy.is_snapshot:
        return f"probably in {file}{server}"
    subject = "still" if is_single and copy.first == copy.last else _format_ranges([(copy.first, copy.last)])
    offset = f", {'from ' * (len(copy.offsets) > 1)}byte {copy.offsets[0]}" if copy.offsets else ""
    return f"{subject} in {file}{offset}{server}"


def _format_ranges(ranges: Iterable[tuple[int, int]]) -> str:
    return join_with_and(f"{first:#x}" + f" to {last:#x}" * (last > first) for first, last in ranges)


def shorten_path(file: str, names: Sequence[str]) -> str:
    """Return a path relative to the only input. With several inputs, that could make two paths equal."""
    return file.removeprefix(names[0].rstrip("/") + "/") if len(names) == 1 else file


def list_guarantee_fields(outcome: Outcome) -> Iterator[tuple[str, str]]:
    """Yield a line on each guarantee of a recording without violations."""
    results = {result.property.name: result for result in outcome.properties}
    for name, statement in STATEMENT_BY_GUARANTEE.items():
        if name in results:
            label = f" ({outcome.labels[name]})" if results[name].comparisons else ""
            yield "Guarantee", f"{statement}{label}: {_describe_comparisons(results[name])}"
    if discarded := outcome.discarded:
        zxid, epoch, sync = discarded
        removal = f"{sync.mode.upper()} removed it from server {sync.server}{f' ({sync.at})' * bool(sync.at)}"
        yield "Discarded", f"epoch {epoch} omits proposal {zxid}, and {removal}"
    elif outcome.holds(SECOND_GUARANTEE):
        yield "Discarded", "the logs show no TRUNC or SNAP of such a proposal"


def _describe_comparisons(result: PropertyOutcome) -> str:
    count = format_count(result.comparisons, "comparison")
    if result.verdict == "holds":
        return f"holds in {count}"
    if not result.comparisons:
        return "not checked"
    if missing := join_with_and(_list_missing(result.missing)):
        return f"passed {count}, but the recording lacks {missing}"
    return f"passed {count}, but a problem in this report may violate it"


def _list_missing(missing: MissingEvidence) -> Iterator[str]:
    if sids := missing.server_logs:
        yield f"the log{'s' * (len(sids) > 1)} of {format_servers(sids)}"
    if sids := missing.transaction_logs:
        yield f"the transaction logs of {format_servers(sids)}"
    if epochs := missing.epochs:
        yield f"the leader's DEBUG log of epoch{'s' * (len(epochs) > 1)} {join_with_and(epochs)}"


def describe_unchecked(result: PropertyOutcome) -> str:
    """Explain why a property is undecided. The input may have the right kind of evidence, but no case to check."""
    if result.comparisons:
        return _describe_comparisons(result)
    if result.checked:
        return "no comparison across an epoch change"
    return f"no case to check (uses {result.property.needs})"
