"""The report of ``check restart``: the disks, the start orders and the action, as text and as JSON."""

from __future__ import annotations

import io
from collections import defaultdict
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports import json_keys
from zabcheck.reports.commands.check_summary import describe_known_bugs
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.humanize import format_count, format_duration, join_with_and
from zabcheck.reports.text.restart import (
    describe_action,
    describe_disk,
    describe_doubts,
    describe_order,
    describe_remedies,
    describe_risk,
)
from zabcheck.reports.tty.console import create_console, print_with_prefix
from zabcheck.reports.tty.summary import Field, Summary, print_summary
from zabcheck.traces.results.restart import DoubtKind

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from rich.console import Console

    from zabcheck.traces.results.restart import RestartResult, StartOrder
    from zabcheck.traces.results.restart_check import RestartCheck

# The terminal that the short report fits.
ROWS, COLUMNS = 24, 80
# The lines that it omits to fit, in that order.
_OPTIONAL_FIELDS = ("Search", "What if", "Input", "Known bug", "Note", "At risk", "Warning", "See why")
_MARK_STYLES = {"✓": "green", "!": "yellow", "✗": "bold red"}

Row = tuple[str, ...]


def summarize_restart(
    result: RestartCheck, commands: Sequence[tuple[str, str]] = (), *, is_verbose: bool = False
) -> Summary:
    """Return the report. Unless it is verbose, orders with equal results share a row until it fits the terminal."""
    restart = result.restart
    statistics = (
        f"{format_count(result.distinct_states, 'distinct state')}, {format_duration(result.seconds)}"
    )
    full = Summary(
        result.verdict,
        _describe_headline(result),
        print_body=partial(_print_tables, restart, len(restart.orders)),
        caveats=tuple(_list_fields(result)),
        statistics=Field("Search", statistics) if result.distinct_states else None,
        next_commands=tuple(commands),
    )
    if is_verbose:
        return full
    group_count = len({describe_order(order) for order in restart.orders})
    layouts = (
        replace(
            _omit_fields(full, _OPTIONAL_FIELDS[:omitted]), print_body=partial(_print_tables, restart, rows)
        )
        for fewest in (max(group_count, min(len(restart.orders), 3)), 2)
        for omitted in range(len(_OPTIONAL_FIELDS) + 1)
        for rows in range(max(min(len(restart.orders), ROWS // 2), fewest), fewest - 1, -1)
    )
    for layout in layouts:
        if _fits_terminal(layout):
            break
    return layout


def _omit_fields(summary: Summary, labels: Sequence[str]) -> Summary:
    return replace(
        summary,
        caveats=tuple(field for field in summary.caveats if field.label not in labels),
        statistics=None if "Search" in labels else summary.statistics,
        next_commands=tuple(command for command in summary.next_commands if command[0] not in labels),
    )


def _fits_terminal(summary: Summary) -> bool:
    print_summary(create_console(stream := io.StringIO(), COLUMNS), summary)
    return sum(-(-len(line) // COLUMNS) or 1 for line in stream.getvalue().splitlines()) <= ROWS


def _describe_headline(result: RestartCheck) -> str:
    restart, subject = result.restart, f"restart of ZooKeeper {result.scope['release']}"
    subject += " (assumed)" if restart.is_release_assumed else ""
    if result.verdict == "incomplete":
        return f"{subject}: {result.reason}"
    harmful, count = sum(order.is_harmful for order in restart.orders), len(restart.orders)
    if restart.is_one_order:
        return f"{subject}: this start order does {'harm' if harmful else 'no harm'}"
    if restart.recommended is None:
        return f"{subject}: some start order does harm"
    if harmful in (0, count):
        return f"{subject}: {'every' if harmful else 'no'} start order does harm"
    return f"{subject}: {harmful} of {count} start orders do{'' if harmful > 1 else 'es'} harm"


def _list_fields(result: RestartCheck) -> Iterator[Field]:
    restart = result.restart
    is_uneven = len({describe_order(order) for order in restart.orders}) > 1
    has_empty_voter = any(disk.is_empty and not disk.stays_down for disk in restart.disks)
    setting = "zookeeper.db.autocreate=false keeps an empty server from voting"
    setting += ", but this start needs such a vote" if restart.needs_empty_voter else ""
    fields = {
        "At risk": describe_risk(restart),
        "Action": describe_action(restart),
        "Undecided": describe_doubts(restart) if result.verdict == "violated" else "",
        "Next": describe_remedies(restart),
        "Warning": "do not start all at once: the fastest quorum decides" if is_uneven else "",
        "Note": setting if restart.is_harmful and has_empty_voter else "",
        "Input": "; ".join(restart.notes),
        "Assumes": "; ".join(result.assumptions),
    }
    yield from describe_known_bugs(result.known_bugs)
    yield from (Field(label, text) for label, text in fields.items() if text)
    if result.verdict == "holds":
        yield Field("What if", "add --down N, --wipe N or --restore N=DIR")


def _print_tables(restart: RestartResult, order_row_count: int, console: Console) -> None:
    is_comparable = all(doubt.kind is not DoubtKind.DIFFERENT_DATA for doubt in restart.limitations)
    servers_by_row: dict[Row, list[int]] = defaultdict(list)
    for disk in restart.disks:
        epoch = str(disk.current_epoch) if disk.current_epoch or disk.last_zxid else "-"
        servers_by_row[
            epoch, str(disk.last_zxid or "-"), describe_disk(disk, is_comparable=is_comparable)
        ].append(disk.server)
    disks = [(",".join(map(str, sids)), *row) for row, sids in servers_by_row.items()]
    _print_table(console, [("Server", "Epoch", "Last zxid", "Disk"), *disks])
    if restart.orders:
        _print_table(
            console, [("  Start first", "Leader", "Result"), *_fold_orders(restart.orders, order_row_count)]
        )
    console.print()


def _fold_orders(orders: Sequence[StartOrder], row_count: int) -> list[Row]:
    """Return at most ``row_count`` rows. Orders with equal results share a row as needed, the best ones first."""
    groups: dict[str, list[StartOrder]] = defaultdict(list)
    for order in orders:
        groups[describe_order(order)].append(order)
    rows: list[Row] = []
    spare = row_count - len(groups)
    for group in reversed(groups.values()):
        is_expanded = len(group) - 1 <= spare
        spare -= (len(group) - 1) * is_expanded
        shown = group if is_expanded else group[:1]
        rows[:0] = (_format_order(order, len(group) - len(shown)) for order in shown)
    if len(rows) <= row_count:
        return rows
    hidden = [order for group in list(groups.values())[row_count - 1 :] for order in group]
    harmful = sum(order.is_harmful for order in hidden)
    return [
        *rows[: row_count - 1],
        (f"{'✗' if harmful else '!'} {len(hidden)} others", "", f"{harmful} do harm; see --verbose"),
    ]


def _format_order(order: StartOrder, others: int) -> Row:
    mark = "✗" if order.is_harmful else "!" if order.dropped else "✓"
    more = f" (+{others} more)" if others else ""
    return (
        f"{mark} {join_with_and(order.first)}{more}",
        ",".join(map(str, order.leaders)),
        describe_order(order),
    )


def _print_table(console: Console, rows: Sequence[Row]) -> None:
    """Print a blank line, a header and rows. Only the last column wraps."""
    widths = [max(map(len, column)) + 2 for column in zip(*rows, strict=True)]
    console.print()
    for number, (*cells, last) in enumerate(rows):
        style = "" if number else "dim"
        prefix = Text("".join(map(str.ljust, cells, widths)), style=style)
        prefix.stylize(_MARK_STYLES.get(cells[0][0], ""), 0, 1)
        print_with_prefix(console, prefix, Text(last, style=style))


def serialize_restart(restart: RestartResult) -> dict[str, Any]:
    """Return the value of the key ``restart`` in the JSON report of a check."""
    best = None if restart.doubts else restart.recommended
    return serialize(restart, json_keys.RESTART) | {
        "recommended": best and best.first,
        "action": describe_action(restart) or None,
    }
