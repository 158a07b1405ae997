"""Labelled lines on lost data: what was lost, and where a copy is."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.humanize import format_count, format_time_clause, join_with_and
from zabcheck.reports.text.sanitize import quote_spaces, sanitize_name
from zabcheck.reports.text.servers import name_server, name_servers
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.results.losses import MAX_CHANGED_PATHS, list_lost_writes, list_unproven_losses

if TYPE_CHECKING:
    from zabcheck.traces.results.incident import DataLoss, Incident
    from zabcheck.traces.results.losses import LostTransactions, TransactionCopy
    from zabcheck.traces.results.outcome import Outcome

MAX_LISTED_WRITES = 3
MAX_LISTED_PATHS = 3
RETURNED = "a later leader had them again"


def list_lost_fields(outcome: Outcome, *, verbose: bool) -> Iterator[tuple[str, str]]:
    """Yield the lines on the lost zxids, the lost writes of clients, and the znodes that those lines do not name."""
    losses, writes = outcome.losses, list_lost_writes(outcome)[:MAX_LISTED_WRITES]
    violations = [loss for loss in losses if loss.is_violation and loss.until]
    missing = [loss for loss in violations if not loss.has_returned]
    # The headline names a single transaction.
    if _count_transactions(missing) > max(len(writes), 1):
        yield "Lost", _describe_violations(missing)
    if returned := [loss for loss in violations if loss.has_returned]:
        yield "Lost", f"{_describe_violations(returned)}; {RETURNED}"
    for write in writes:
        request, time = (
            " ".join(filter(None, (write.op, quote_spaces(write.path or "")))),
            format_log_time(write.wall),
        )
        yield "Write", f"{request}, zxid {write.zxid}{f', acknowledged {time} UTC' * bool(time)}"
    yield from (("Lost", _describe_loss(loss, outcome.incident)) for loss in losses if not loss.is_violation)
    if not losses and (unproven := next(list_unproven_losses(outcome.findings), None)):
        yield "Lost", f"probably the transactions after {unproven.after} up to {unproven.until}"
        losses = (unproven,)
    found = outcome.lost.paths if outcome.lost else {}
    by_loss = [loss.paths or found.get(loss, ()) for loss in losses if not loss.has_returned]
    paths = [*dict.fromkeys(chain.from_iterable(by_loss))]
    if {*paths} - {write.path for write in writes}:
        listed = [
            quote_spaces(sanitize_name(path)) for path in paths[: None if verbose else MAX_LISTED_PATHS]
        ]
        if len(listed) < len(paths):
            listed.append("other znodes")
        elif MAX_CHANGED_PATHS in map(len, by_loss):
            listed.append("possibly other znodes")
        yield "Changed", join_with_and(listed)


def _count_transactions(violations: Iterable[DataLoss]) -> int:
    return sum(loss.until - loss.after for loss in violations)


def _describe_violations(violations: Sequence[DataLoss]) -> str:
    count = format_count(_count_transactions(violations), "committed transaction")
    return f"{count}, {_format_ranges((loss.after + 1, loss.until) for loss in violations)}"


def _describe_loss(loss: DataLoss, incident: Incident | None) -> str:
    if refusal := loss.refusal:
        return (
            f"a client has seen zxid {loss.until}, but {name_server(refusal.server, incident)} had only "
            f"{refusal.last_zxid}{format_time_clause('at', loss.when)}; the servers "
            "started with empty or older data directories, unless the client belongs to another ensemble"
        )
    if loss.follows_restore:
        return "the restored data, and every write between the restore and that election"
    if loss.is_probable:
        holder = name_servers(loss.still_on, incident) if loss.still_on else "a server that has since joined"
        verb = "had" if not loss.still_on else "have" if len(loss.still_on) > 1 else "has"
        end = f" up to {loss.until}" * bool(loss.until)
        return (
            f"{holder} {verb} transactions{end} that the leader lacks; "
            "the leader's quorum probably started with empty or older data directories"
        )
    transactions = f"the transactions after {loss.after}" if loss.after else "all transactions"
    if loss.standalone is not None:
        return (
            f"{transactions} up to {loss.until}, which server {loss.standalone} committed while it ran standalone, "
            f"were lost when it rejoined{format_time_clause('at', loss.when)}"
        )
    return (
        f"{transactions} up to at least {loss.until} "
        f"were lost{format_time_clause('at', loss.when)}{f'; {RETURNED}' * loss.has_returned}"
    )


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
