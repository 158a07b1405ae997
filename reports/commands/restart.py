"""The report of ``check restart``: the recovery plan, the disks and the start orders, as text and as JSON."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports import json_keys
from zabcheck.reports.commands.check_summary import describe_known_bugs
from zabcheck.reports.commands.plan import serialize_plan
from zabcheck.reports.commands.plan_screen import LABEL_WIDTH, print_plan
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.humanize import format_count, format_duration, join_with_and
from zabcheck.reports.text.plan import describe_plan, list_plan_assumptions
from zabcheck.reports.text.restart import (
    describe_disk,
    describe_doubts,
    describe_order,
    describe_risk,
    list_disk_assumptions,
)
from zabcheck.reports.tty.console import print_with_prefix
from zabcheck.reports.tty.summary import ROWS, Field, Summary, choose_layout
from zabcheck.traces.results.restart import DiskKind, DoubtKind

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.traces.results.restart import RestartResult, StartOrder
    from zabcheck.traces.results.restart_check import RestartCheck

# The parts that the short report omits to fit the terminal, in that order.
_OPTIONAL_PARTS = (
    "Search",
    "What if",
    "Input",
    "Known bug",
    "Bounds",
    "disks",
    "See why",
    "orders",
    "At risk",
)
# With these doubts, a table of the disks could mislead.
_UNKNOWN_DISKS = (DoubtKind.UNREADABLE, DoubtKind.DUPLICATE_ID)
_MARK_STYLES = {"✓": "green", "!": "yellow", "?": "yellow", "✗": "bold red"}

Row = tuple[str, ...]


def summarize_restart(
    result: RestartCheck, commands: Sequence[tuple[str, str]] = (), *, is_verbose: bool = False
) -> Summary:
    """Return the report. Unless it is verbose, orders with equal results share a row until it fits the terminal."""
    restart, order_count = result.restart, len(result.restart.orders)
    doubts = {doubt.kind for doubt in restart.limitations}
    # Zxids do not show what a disk lacks unless the files are one history. The inventory then replaces that table.
    are_disks_known = doubts.isdisjoint(_UNKNOWN_DISKS) and not (result.plan and result.plan.inventory)
    statistics = (
        f"{format_count(result.distinct_states, 'distinct state')}, {format_duration(result.seconds)}"
    )

    def lay_out(omitted: Sequence[str], order_row_count: int) -> Summary:
        def print_body(console: Console) -> None:
            if result.plan:
                print_plan(console, result.plan, is_verbose=is_verbose)
            if has_disks := are_disks_known and "disks" not in omitted:
                _print_disks(result, console)
            if has_orders := restart.orders and "orders" not in omitted:
                rows = _fold_orders(restart, order_row_count)
                _print_table(console, [("  Start first", "Leader", "Result"), *rows])
            if has_disks or has_orders:
                console.print()

        return Summary(
            result.verdict,
            _describe_headline(result),
            details=tuple(each for each in _list_causes(restart) if each.label not in omitted),
            print_body=print_body,
            caveats=tuple(each for each in _list_caveats(result) if each.label not in omitted),
            statistics=Field("Search", statistics)
            if result.distinct_states and "Search" not in omitted
            else None,
            next_commands=tuple(each for each in commands if each[0] not in omitted),
            label_width=LABEL_WIDTH,
        )

    if is_verbose:
        return lay_out((), order_count)
    fewest = max(min(len({describe_order(order) for order in restart.orders}), 4), min(order_count, 3))
    return choose_layout(
        lay_out(_OPTIONAL_PARTS[:omitted], rows)
        for omitted in range(len(_OPTIONAL_PARTS) + 1)
        for rows in range(max(min(order_count, ROWS // 2), fewest), fewest - 1, -1)
    )


def _describe_headline(result: RestartCheck) -> str:
    restart, subject = result.restart, f"restart of ZooKeeper {result.scope['release']}"
    subject += " (assumed)" if restart.is_release_assumed else ""
    if result.plan and result.plan.kept and not restart.is_one_order:
        subject += " without the plan's steps"
    if result.verdict == "incomplete":
        is_repeated = result.plan and result.plan.reasons and {*result.plan.reasons} == {*restart.limitations}
        return f"{subject}: {'no start is confirmed' if is_repeated else result.reason}"
    harmful, count = sum(order.is_harmful for order in restart.orders), len(restart.orders)
    if restart.is_one_order:
        return f"{subject}: this start order does {'harm' if harmful else 'no harm'}"
    if restart.recommended is None:
        return f"{subject}: some start order does harm"
    if harmful in (0, count):
        return f"{subject}: {'every' if harmful else 'no'} start order does harm"
    return f"{subject}: {harmful} of {count} start orders do{'' if harmful > 1 else 'es'} harm"


def _list_causes(restart: RestartResult) -> Iterator[Field]:
    """Yield the build, the damage and the transactions at risk, which precede the plan."""
    if restart.build:
        yield Field("Loaded by", restart.build)
    servers_by_damage: dict[str, list[int]] = defaultdict(list)
    for disk in restart.disks:
        if disk.reason and disk.kind is not DiskKind.REPAIRED:
            text = describe_disk(disk, is_comparable=False) if disk.faults else disk.reason
            servers_by_damage[text].append(disk.server)
    yield from (Field("Cause", f"{format_servers(sids)}: {text}") for text, sids in servers_by_damage.items())
    if risk := describe_risk(restart):
        yield Field("At risk", risk)


def _list_caveats(result: RestartCheck) -> Iterator[Field]:
    restart, plan = result.restart, result.plan
    own = list_plan_assumptions(plan) if plan else []
    if result.verdict == "holds":  # its premises stay on the screen, even if the plan needs fewer
        own = [*dict.fromkeys([*list_disk_assumptions(restart, result.scope["release"]), *own])]
    is_undecided = result.verdict == "violated" and not (plan and plan.reasons)
    fields = {
        "Undecided": describe_doubts(restart.limitations, restart.disks) if is_undecided else "",
        "Warning": "; ".join(result.warnings),
        "Input": "; ".join(note for note in restart.notes if note not in result.warnings),
        "Not covered": "; ".join(result.unmodeled_settings),
        "Assumes": "; ".join(own),
        "Bounds": "; ".join(each for each in result.assumptions if each not in own),
        "What if": "add --down N, --wipe N or --restore N=DIR" if result.verdict == "holds" else "",
    }
    yield from describe_known_bugs(result.known_bugs)
    yield from (Field(label, text) for label, text in fields.items() if text)


def _print_disks(result: RestartCheck, console: Console) -> None:
    restart, is_all_seen = result.restart, not (result.plan and result.plan.reasons)
    is_comparable = all(doubt.kind is not DoubtKind.DIFFERENT_DATA for doubt in restart.limitations)
    servers_by_row: dict[Row, list[int]] = defaultdict(list)
    for disk in restart.disks:
        epoch = str(disk.current_epoch) if disk.current_epoch or disk.last_zxid else "-"
        servers_by_row[
            epoch,
            str(disk.last_zxid or "-"),
            describe_disk(disk, is_comparable=is_comparable, is_all_seen=is_all_seen),
        ].append(disk.server)
    disks = [(",".join(map(str, sids)), *row) for row, sids in servers_by_row.items()]
    _print_table(console, [("Server", "Epoch", "Last zxid", "Disk"), *disks])


def _fold_orders(restart: RestartResult, row_count: int) -> list[Row]:
    """Return at most ``row_count`` rows. Orders with equal results share a row as needed, the best ones first."""
    groups: dict[str, list[StartOrder]] = defaultdict(list)
    for order in restart.orders:
        groups[describe_order(order)].append(order)
    rows: list[Row] = []
    spare = row_count - len(groups)
    for group in reversed(groups.values()):
        is_expanded = len(group) - 1 <= spare
        spare -= (len(group) - 1) * is_expanded
        shown = group if is_expanded else group[:1]
        rows[:0] = (_format_order(order, len(group) - len(shown), restart) for order in shown)
    if len(rows) <= row_count:
        return rows
    hidden = [order for group in list(groups.values())[row_count - 1 :] for order in group]
    harmful = sum(order.is_harmful for order in hidden)
    return [
        *rows[: row_count - 1],
        (f"{'✗' if harmful else '!'} {len(hidden)} others", "", f"{harmful} do harm; see --verbose"),
    ]


def _format_order(order: StartOrder, others: int, restart: RestartResult) -> Row:
    has_drops = order.dropped and not restart.accepts_drops
    mark = "✗" if order.is_harmful else "?" if restart.limitations else "!" if has_drops else "✓"
    more = f" (+{others} more)" if others else ""
    return (
        f"{mark} {join_with_and(order.first)}{more}",
        ",".join(map(str, order.leaders)),
        "undecided" if mark == "?" else describe_order(order),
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


def serialize_restart(result: RestartCheck) -> dict[str, Any]:
    """Return the keys ``restart`` and ``plan`` of the JSON report of a check."""
    best, plan = result.restart.recommended, result.plan
    restart = serialize(result.restart, json_keys.RESTART)
    return {
        "restart": restart | {"recommended": best and best.first, "action": plan and describe_plan(plan)},
        "plan": serialize_plan(plan),
    }
