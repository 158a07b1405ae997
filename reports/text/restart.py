"""The sentences of a restart's report: the state of a disk, the result of an order, the action and its assumptions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.text.servers import name_servers
from zabcheck.traces.results.restart import DiskKind, DoubtKind

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from zabcheck.traces.results.restart import RestartResult, ServerDisk, StartOrder, ZxidRange

# By kind: the problem, and what to do.
_DOUBTS = {
    DoubtKind.UNREADABLE: ("{detail}", "copy the files again, or remove the one that cannot be read"),
    DoubtKind.SERVER_LISTS: (
        "{detail}",
        "give all servers the same server.N lines before any starts; --quorum FILE checks a zoo.cfg for all",
    ),
    DoubtKind.ORACLE: ("the ensemble sets oraclePath, which is not modeled", ""),
    DoubtKind.MISSING_DIRECTORY: (
        "the recording has no data directory of {servers}",
        "supply it, or add --wipe {ids} for a lost disk, or --down {ids} for a server that stays down",
    ),
    DoubtKind.DIFFERENT_DATA: (
        "{servers} do not have the same data in {detail}",
        "back up all data directories, and start no server; use `zabcheck validate` to see the differences",
    ),
    DoubtKind.NO_DATA: ("no data directory has a transaction", "supply each server's dataDir and dataLogDir"),
    DoubtKind.NO_QUORUM: (
        "there is no quorum without {servers}",
        "to let a damaged server start, add --repair N, --restore N=DIR or --wipe N",
    ),
    DoubtKind.UNFINISHED: ("{detail}", ""),
    DoubtKind.UNKNOWN_VOTERS: (
        "no zoo.cfg shows that the only voters are {servers}",
        "add --quorum with the ensemble's zoo.cfg",
    ),
    DoubtKind.CANNOT_START: ("{servers} cannot start", "add --repair {ids}, --wipe {ids} or --down {ids}"),
    DoubtKind.UNSEEN_COMMITS: (
        "commits may exist only in the files of {servers} that are missing or damaged",
        "supply every dataDir and dataLogDir, and keep those files",
    ),
}
_DISK_STATES = {
    DiskKind.INTACT: "",
    DiskKind.EMPTY: "empty",
    DiskKind.WIPED: "wiped",
    DiskKind.MISSING: "not supplied",
    DiskKind.DAMAGED: "cannot start because of {file}",
    DiskKind.NO_LOG: "has no transaction log",
    DiskKind.INCOMPLETE: "has lost transactions at {file}",
    DiskKind.REPAIRED: "starts without {repair}",
    DiskKind.RESTORED: "restored",
}


def describe_doubts(result: RestartResult) -> str:
    """Return the reasons why the result is no pass, as one sentence."""
    return "; ".join(_fill_doubts(result, 0))


def describe_remedies(result: RestartResult) -> str:
    """Return the steps that resolve the doubts, or ``""``."""
    return "; ".join(_fill_doubts(result, 1))


def _fill_doubts(result: RestartResult, part: int) -> Iterator[str]:
    texts = (
        _DOUBTS[doubt.kind][part].format(
            servers=_name(doubt.servers), ids=",".join(map(str, doubt.servers)), detail=doubt.detail
        )
        for doubt in result.limitations
    )
    return filter(None, dict.fromkeys(texts))


def _name(sids: Sequence[int]) -> str:
    return name_servers(sids, None)


def describe_disk(disk: ServerDisk) -> str:
    """Return the state of a disk, and what it lacks."""
    state = _DISK_STATES[disk.kind].format(
        file=disk.reason.partition(": ")[0], repair=join_with_and(disk.repair)
    )
    is_unusable = disk.kind in (DiskKind.MISSING, DiskKind.DAMAGED)
    lacks = f"lacks {format_count(disk.lacks, 'transaction')}" if disk.lacks and disk.last_zxid else ""
    parts = (state, lacks, "stays down" if disk.stays_down and not is_unusable else "")
    return "; ".join(filter(None, parts)) or "has everything"


def describe_order(order: StartOrder) -> str:
    """Return the result of a start order, such as ``loses 0x200000014 to 0x200000029``."""
    parts = []
    if order.lost:
        parts.append(f"loses {format_ranges(order.lost)}")
    elif order.dropped:
        parts.append(f"drops {format_ranges(order.dropped)}")
    if order.diverged:
        parts.append(f"{_name(order.diverged)} serve{'' if order.diverged[1:] else 's'} a different tree")
    if order.stranded:
        parts.append(f"{_name(order.stranded)} cannot join")
    return "; ".join(parts) + ("" if order.is_certain else ", in some runs") if parts else "keeps everything"


def format_ranges(ranges: Sequence[ZxidRange]) -> str:
    """Return the first and the last zxid of the ranges."""
    first, last = ranges[0].first, ranges[-1].last
    return str(first) if first == last else f"{first} to {last}"


def describe_risk(result: RestartResult) -> str:
    """Return the transactions that some order loses, and the servers that have them; ``""`` if there are none."""
    lost = max((order.lost for order in result.orders), key=_count, default=())
    if not lost:
        return ""
    holders = sorted(set.intersection(*(set(each.holders) for each in lost)))
    place = f", all on {_name(holders)}" if holders else ""
    return f"{format_count(_count(lost), 'transaction')} that may be committed{place}"


def _count(ranges: Sequence[ZxidRange]) -> int:
    return sum(each.count for each in ranges)


def describe_action(result: RestartResult) -> str:
    """Return the recommended order as steps; ``""`` if there is none, or if a doubt must be resolved first."""
    if (best := result.recommended) is None or result.doubts:
        return ""
    changed = any(
        disk.kind in (DiskKind.REPAIRED, DiskKind.RESTORED, DiskKind.WIPED) for disk in result.disks
    )
    steps = []
    if changed or any(order.is_harmful or order.dropped for order in result.orders):
        steps.append("back up all data directories")
    repaired = [disk for disk in result.disks if disk.kind is DiskKind.REPAIRED]
    steps += (
        f"move {join_with_and(disk.repair)} out of version-2 on server {disk.server}" for disk in repaired
    )
    if best.is_harmful and result.limitations:
        return f"{'; '.join(steps)}; start no server yet"
    # A server that would join with another tree must not serve clients.
    others = [
        disk.server
        for disk in result.disks
        if not disk.stays_down and disk.server not in (*best.first, *best.diverged, *best.stranded)
    ]
    holders = {sid for each in best.lost for sid in each.holders}
    if down := [disk.server for disk in result.disks if disk.stays_down and disk.server in holders]:
        steps.append(f"if possible, bring back {_name(down)} and check again")
    steps.append(f"{'for the least harm, ' if best.is_harmful else ''}start {_name(best.first)}")
    if others:
        steps.append(
            f"when srvr shows that they serve, start {_name(others)}{' one at a time' if others[1:] else ''}"
        )
    if unfit := sorted({*best.diverged, *best.stranded}):
        steps.append(
            f"keep clients away from {_name(unfit)}, and check again with --wipe {','.join(map(str, unfit))}"
        )
    return "; ".join(steps)


def list_assumptions(result: RestartResult, scope: Mapping[str, Any]) -> Iterator[str]:
    """Yield the conditions on which the result of a search depends. ``scope`` has the search's options."""
    best = result.orders[0]
    if any(order.dropped and not order.is_harmful for order in result.orders) or best.dropped != best.lost:
        yield "no disk was restored"
    yield "no server ran during or after the copy"
    if not scope.get("first"):
        yield "a quorum starts first, then one server at a time"
    if scope.get("election") == "coarse":
        yield "the election is one step"
    if not any(scope.get(name) for name in ("crashes", "partitions", "timeouts", "write_failures")):
        yield "no fault occurs"
    if result.is_release_assumed:
        yield f"the release is {scope['release']} (see --release)"
    if result.uncompared:
        yield f"equal zxids have equal data on {_name(result.uncompared)}"
