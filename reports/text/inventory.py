"""The text of an inventory: the facts about each folder, and how to settle a choice for good."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.traces.results.folders import Defect, is_renamed_data_folder, name_folder
from zabcheck.traces.results.incident import to_datetime

if TYPE_CHECKING:
    from zabcheck.traces.results.folders import Choice, InventoryRow, Paths
    from zabcheck.traces.results.plan import GivenUpFolder, RecoveryPlan

MAX_SHOWN_PATHS = 3
_DEFECTS = {
    Defect.NO_LOG: "has no transaction log, so it may lack the last writes, or parts of them",
    Defect.FAILED_DIGEST: "fails a digest, so either this tree or that of a leader was wrong",
    Defect.DAMAGED_END: "its later transactions are corrupt or missing, and are not kept",
    Defect.SUSPECTED_GAP: "its logs seem to skip the end of an epoch, so its tree may be wrong",
    Defect.EMPTY: "empty",
    Defect.NOT_SUPPLIED: "not supplied",
    Defect.CANNOT_START: "no server starts on it",
    Defect.FAULTY_START: "a start would damage its tree",
    Defect.INCOMPLETE: "a start would skip transactions",
    Defect.DAMAGED_TREE: "an earlier start has damaged its tree",
    Defect.REMOVED: "--wipe or --restore removes it",
}


def list_inventory_fields(plan: RecoveryPlan) -> Iterator[tuple[str, str]]:
    """Yield a line for each row, or only that of the kept folder. The folders that can be kept come first."""
    if plan.kept is not None:
        row = next(row for row in plan.inventory if plan.kept in row.names)
        yield f"Keep {plan.kept}", _describe_row(row)
        return
    for row in sorted(plan.inventory, key=lambda row: not row.can_be_kept):
        if row.can_be_kept:
            yield f"Keep {' or '.join(row.names)}", _describe_row(row)
        else:
            yield "Unusable", f"{join_with_and(row.names)}: {_describe_row(row)}"
    # Such a name does not show which folder it stands for.
    numbered = {each.name.partition("@")[0] for each in plan.choices if "@" in each.name}
    if copies := [each for each in plan.choices if each.name.partition("@")[0] in numbered]:
        yield "Names", ", ".join(f"{each.name} is {each.folder}" for each in copies)


def _describe_row(row: InventoryRow) -> str:
    parts = [_DEFECTS[row.defect]] if row.defect else []
    if row.znode_count is not None:
        zxid = f"last zxid {row.last_zxid} ({_format_time(row.time)})"
        parts.append(f"epoch {row.current_epoch}, {zxid}, {format_count(row.znode_count, 'znode')}")
    if row.compared_with:
        kinds = {"only here": row.extra, "missing": row.missing, "different": row.changed}
        differences = [
            f"{each.count:,} {kind} ({_abbreviate(each)})" for kind, each in kinds.items() if each.count
        ]
        parts.append(f"against {row.compared_with}: {', '.join(differences) or 'the same tree'}")
    return "; ".join(parts)


def _abbreviate(znodes: Paths) -> str:
    return ", ".join([*znodes.paths[:MAX_SHOWN_PATHS], *(["..."] if znodes.count > MAX_SHOWN_PATHS else [])])


def _format_time(milliseconds: int | None) -> str:
    time = None if milliseconds is None else to_datetime(milliseconds // 1000)
    return f"{time:%Y-%m-%d %H:%M:%S} UTC" if time else "time unknown"


def describe_choice(choice: Choice) -> str:
    server = f"server {choice.source}"
    if choice.folder is None:
        return f"the data of {server}"
    is_numbered = "@" in choice.name
    return f"the data of the copy {choice.folder if is_numbered else name_folder(choice.folder)} of {server}"


def describe_settlement(folders: Sequence[GivenUpFolder]) -> str:
    """Return the imperative that keeps a later check from asking for the same choice."""
    servers_by_name: dict[str, list[int]] = defaultdict(list)
    others: list[str] = []
    for each in folders:
        # The recording does not show where a copy is on its server, so only a sibling of version-2 is known to be
        # no folder that the server uses.
        if not each.is_copy:
            servers_by_name[each.path].append(each.server)
        elif is_renamed_data_folder(name := name_folder(each.path)):
            servers_by_name[name].append(each.server)
        else:
            others.append(each.path)
    actions = []
    if names := [f"{name} of {format_servers(sorted({*sids}))}" for name, sids in servers_by_name.items()]:
        actions.append(f"move {join_with_and(names)} out of dataDir and dataLogDir, to your backup")
    if others:
        actions.append(
            f"leave the logs and snapshots directly in {join_with_and(others)} out of later recordings"
        )
    return f"settle the choice: {', and '.join(actions)}"
