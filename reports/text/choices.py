"""The text of a plan's choices: what each keeps, gives up and brings back, and how to settle one for good."""

from __future__ import annotations

import re
import shlex
from collections import defaultdict
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.text.load_faults import format_paths
from zabcheck.reports.text.restart import format_ranges
from zabcheck.traces.results.plan import name_folder

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.traces.results.plan import ClientWrites, GivenUpFolder, Loss, Procedure, RecoveryPlan

_SIBLING = re.compile(r"version-2.+")
MAX_SHOWN_PATHS = 3


def list_choice_fields(plan: RecoveryPlan) -> Iterator[tuple[str, str]]:
    """Yield the question with a line for each choice or, once the operator has named one, its line."""
    if plan.kept and (chosen := plan.chosen):
        yield f"Keep {chosen.name}", _describe_choice(chosen, plan)
    if not (plan.needs_choice and plan.choices):
        return
    flag = "--keep NAME" if plan.choices[1:] else f"--keep {shlex.quote(plan.choices[0].name)}"
    question = "choose what to keep" if plan.choices[1:] else "decide whether to accept this"
    request = f"{question}, and run this command again with `{flag}` for the steps"
    if plan.doubts:
        yield "Fallback", f"only if the logs are gone for good, {request}"
    else:
        yield "Action", f"start no server yet: {_explain_question(plan.choices)}, so {request}"
    yield from ((f"Keep {each.name}", _describe_choice(each, plan)) for each in plan.choices)
    if any(each.served_last and each.loss.given_up for each in plan.choices):
        yield (
            "Caution",
            (
                "the history that served last is right after an ordinary failover, but loses acknowledged writes "
                "after a lost or restored disk; both can leave the same files"
            ),
        )
    if any(each.steps[-1].given_up_folders for each in plan.choices):
        yield (
            "Then",
            "the steps set aside what you give up; settle the choice by moving that folder away, as the last step says",
        )


def _gives_up_data(loss: Loss) -> bool:
    return bool(loss.ranges or loss.given_up)


def _explain_question(choices: Sequence[Procedure]) -> str:
    complete = next((each for each in choices if not _gives_up_data(each.loss)), None)
    if complete is None:
        return "no usable disk has everything"
    if complete.folder:
        return "a copy has data that the disks lack"
    return "a later epoch may omit writes" if complete.loss.revived else "the disks have different trees"


def describe_source(choice: Procedure) -> str:
    name = f"server {choice.source}"
    if choice.folder:
        is_ambiguous = "@" in choice.name  # see `name_choices`
        name = f"the copy {choice.folder if is_ambiguous else name_folder(choice.folder)} of {name}"
    if choice.snapshot_source is None:
        return f"the data of {name}"
    return f"the logs of {name} with a snapshot of server {choice.snapshot_source}"


def _describe_choice(choice: Procedure, plan: RecoveryPlan) -> str:
    is_plain_disk = choice.folder is None and choice.snapshot_source is None
    parts = [format_count(choice.znode_count, "znode")]
    if not is_plain_disk:
        parts[0] += f" from {describe_source(choice).removeprefix('the data of ')}"
    if choice.served_last:
        parts.append("continues the history that served last")
    loss = _describe_given_up(choice.loss) or "nothing that was supplied"
    revival = _describe_revival(choice.loss, has_other_choices=len(plan.choices) > 1)
    return "; ".join(filter(None, (*parts, f"gives up {loss}", revival)))


def describe_loss(loss: Loss) -> str:
    """Return all that a procedure may give up or bring back, as the object of "lose", or ``""``."""
    given_up, revival = _describe_given_up(loss), _describe_revival(loss, has_other_choices=False)
    if given_up and revival:
        return f"{given_up}; it also {revival}"
    return f"nothing that was supplied, but {revival}" if revival else given_up


def _describe_given_up(loss: Loss) -> str:
    parts = []
    if loss.given_up:
        parts.append(_describe_writes(loss.given_up))
    elif loss.ranges:
        count = format_count(sum(each.count for each in loss.ranges), "transaction")
        parts.append(f"no client write, only {count} of sessions, expiries or failed requests")
    if loss.torn:
        parts.append("the torn record, which no disk has intact, and which may have been acknowledged")
    if loss.after is not None:
        parts.append(f"any write after zxid {loss.after}, in whole or in part")
    return "; ".join(parts)


def _describe_revival(loss: Loss, *, has_other_choices: bool) -> str:
    """Return what a choice has although another history lacks it, as a predicate, or ``""``."""
    parts = []
    if loss.brought_back:
        parts.append(f"brings back {_describe_writes(loss.brought_back)}")
    elif loss.revived and not has_other_choices:  # otherwise `brought_back` has compared them
        count = format_count(sum(each.count for each in loss.revived), "transaction")
        parts.append(f"keeps {count} ({format_ranges(loss.revived)}) that a later epoch may have discarded")
    if loss.extra_paths:
        parts.append(f"keeps {format_paths(loss.extra_paths)}, which another tree lacks")
    return ", and ".join(parts)


def _describe_writes(writes: ClientWrites) -> str:
    """Return a phrase such as ``30 client writes to /a, /b, /c and others (TIME to TIME UTC)``."""
    paths = f" to {_abbreviate(writes.paths, has_others=writes.has_undone)}" if writes.paths else ""
    states = f"a tree's state of {_abbreviate(writes.other_paths)}" if writes.other_paths else ""
    if writes.first_time is None or writes.last_time is None:
        subject = ", and ".join(filter(None, (paths and f"client writes{paths}", states)))
        subject = subject or "transactions that may be client writes"
        return f"{subject} (the logs do not show which writes differ, or when)"
    count, period = (
        format_count(writes.count, "client write"),
        _format_period(writes.first_time, writes.last_time),
    )
    if writes.is_count_exact:
        return f"{count}{paths} ({period})"
    logged = f"at least {count}{paths} ({period} for the counted ones; missing logs may hide others)"
    return f"{logged}, and {states}" if states else logged


def _abbreviate(paths: Sequence[str], *, has_others: bool = False) -> str:
    is_partial = has_others or len(paths) > MAX_SHOWN_PATHS
    return join_with_and([*paths[:MAX_SHOWN_PATHS], *(["others"] if is_partial else [])])


def _format_period(first: int, last: int) -> str:
    """Return the period between two times in milliseconds."""
    try:
        start, end = (
            datetime(1970, 1, 1, tzinfo=UTC) + timedelta(seconds=ms // 1000) for ms in (first, last)
        )
    except OverflowError:
        return "with invalid times"
    if start == end:
        return f"{start:%Y-%m-%d %H:%M:%S} UTC"
    date = "" if start.date() == end.date() else f"{end:%Y-%m-%d} "
    return f"{start:%Y-%m-%d %H:%M:%S} to {date}{end:%H:%M:%S} UTC"


def describe_settlement(folders: Sequence[GivenUpFolder]) -> str:
    """Return the imperative that keeps a later check from asking for the same choice."""
    servers_by_name: dict[str, list[int]] = defaultdict(list)
    others: list[str] = []
    for each in folders:
        # The recording does not show where a copy is on its server, so only a sibling of version-2 is known to be
        # no folder that the server uses.
        if not each.is_copy:
            servers_by_name[each.path].append(each.server)
        elif _SIBLING.fullmatch(name := name_folder(each.path)):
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
