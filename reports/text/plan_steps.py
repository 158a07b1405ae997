"""The numbered steps of a recovery plan, each with its commands."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.inventory import describe_settlement
from zabcheck.reports.text.load_faults import format_paths
from zabcheck.reports.text.plan_commands import (
    Lines,
    join_lines,
    list_command_lines,
    list_file_checks,
    list_link_checks,
    quote,
)
from zabcheck.traces.results.plan import StepKind

if TYPE_CHECKING:
    from zabcheck.traces.results.plan import Operation, Step


class StepPart(NamedTuple):
    """A command of a step, or the description of a copy that the operator makes in any way."""

    servers: str  # empty if the step's sentence names just those
    lines: Lines
    is_command: bool

    @property
    def text(self) -> str:
        """The command or the description as one line."""
        return join_lines(self.lines)

    def __str__(self) -> str:
        text = f"`{self.text}`" if self.is_command else self.text
        return f"{self.servers}: {text}" if self.servers else text


class StepText(NamedTuple):
    """A step as an imperative in lower case, and the commands or copies that it consists of."""

    sentence: str
    parts: Sequence[StepPart] = ()

    @property
    def heading(self) -> str:
        """The sentence as it stands above the parts."""
        return f"{self.sentence[0].upper()}{self.sentence[1:]}{':' if self.parts else '.'}"

    def __str__(self) -> str:
        return f"{self.sentence}: {', '.join(map(str, self.parts))}" if self.parts else self.sentence


AnswerLine = tuple[str, str | StepText]  # a label, and its text


def list_step_commands(lines: Iterable[AnswerLine]) -> tuple[str, ...]:
    """Return the commands of the steps among the lines."""
    steps = (text for _, text in lines if isinstance(text, StepText))
    return tuple(part.text for step in steps for part in step.parts if part.is_command)


def describe_steps(steps: Sequence[Step]) -> list[StepText]:
    starts = [step for step in steps if step.kind is StepKind.START]
    started = {sid for step in starts for sid in step.servers}
    is_alone = len(steps[0].servers) == 1

    def describe(step: Step) -> StepText:
        servers = "the server" if is_alone else format_servers(step.servers)
        if step.kind is StepKind.BACK_UP:
            return _add_checks(_describe_backup(step, is_alone=is_alone), steps)
        if step.kind is StepKind.VERIFY:
            result = "a Mode and a" if is_alone else "one leader, and on every server a Mode and the same"
            count = f"Node count: {step.znode_count:,}"
            if step.min_znode_count not in (None, step.znode_count):
                count += f", or at least {step.min_znode_count:,} after ephemerals expire"
            sentence = f"wait until `echo srvr | nc HOST PORT` shows {result} {count}"
            if step.given_up_folders:
                sentence += f"; once your applications work, {describe_settlement(step.given_up_folders)}"
            return StepText(sentence)
        if step.kind is not StepKind.START:
            return _describe_change(step, servers)
        if step is not starts[0]:
            # A server without a quorum may show the Mode read-only.
            return StepText(f"when srvr shows each started server as leader or follower, start {servers}")
        sentence = f"start {servers}"
        if starts[1:]:
            sentence += (
                ", and no other yet; if one fails, start no other server instead: "
                "stop all, collect again and follow the new plan"
            )
        elif step.servers[1:]:
            sentence += ", in any order"
        if stopped := sorted({*steps[0].servers} - started):
            sentence += f"; keep {format_servers(stopped)} stopped"
        return StepText(sentence)

    return [describe(step) for step in steps]


def _describe_backup(step: Step, *, is_alone: bool) -> str:
    paths = [each.path for each in step.operations]
    is_uniform = {*Counter(paths).values()} == {len(step.servers)} and "." not in paths
    folders = format_paths([*dict.fromkeys(paths)]) if is_uniform else "dataDir and dataLogDir"
    relative = "; paths start at the working directory of ZooKeeper" * any(path[0] != "/" for path in paths)
    if is_alone:
        sentence = f"stop the server, keep it stopped, and back up {folders}{relative}"
    else:
        sentence = f"stop all servers, keep them stopped, and back up {folders} on each{relative}"
    if step.with_archived_disks:
        servers = format_servers(step.with_archived_disks)
        sentence += f"; on {servers}, unpack any version-2 that exists only as an archive"
    return sentence


def _add_checks(sentence: str, steps: Sequence[Step]) -> StepText:
    """Return the first step, which refuses a linked ``version-2``, or other files than the supplied ones.

    A check is no operation's command, because a program may run that command in place of the backup or the copy.
    """
    checks = [
        *list_file_checks(steps[0]).items(),
        *(each for step in steps for each in list_link_checks(step).items()),
    ]
    if not checks:
        return StepText(sentence)
    place = f" on {format_servers(sorted(dict(checks)))}" if steps[0].servers[1:] else ""
    return StepText(
        f"{sentence}; go on only if this prints nothing{place}",
        _group_by_lines((sid, lines, True) for sid, lines in checks),
    )


def _group_by_lines(parts: Iterable[tuple[int, Lines, bool]]) -> list[StepPart]:
    """Return `StepText.parts`, given each server, its command or copy, and whether that is a command."""
    sids_by_lines: dict[tuple[Lines, bool], set[int]] = defaultdict(set)
    for sid, lines, is_command in parts:
        sids_by_lines[lines, is_command].add(sid)
    everyone = set().union(*sids_by_lines.values())
    return [
        StepPart("" if sids == everyone else format_servers(sorted(sids)), lines, is_command)
        for (lines, is_command), sids in sids_by_lines.items()
    ]


def _summarize_change(step: Step, servers: str) -> str:
    operations = step.operations
    if step.kind is StepKind.TRUNCATE:
        is_copy = not any(each.checksum for each in operations)
        return (
            f"on {servers}, cut off the {'damaged end of the copied log' if is_copy else 'torn last record'}"
        )
    if step.kind is StepKind.MOVE_FILES:
        parts = {
            "move the faulty files out of version-2": any(each.files for each in operations),
            "raise acceptedEpoch, so that no epoch is used twice": any(
                each.accepted_epoch for each in operations
            ),
        }
        return f"on {servers}, {', and '.join(filter(parts.get, parts))}"
    if step.kind is StepKind.SET_ASIDE and any(each.checksum for each in operations):
        return f"on {servers}{' in turn' * (len(step.servers) > 1)}, verify the copy and use it; stop if this fails"
    if step.kind is StepKind.SET_ASIDE:
        return f"on {servers}, set the data aside"
    if operations[0].archive:
        return "on this machine, unpack the backup"
    origin = "this machine" if step.source is None else f"server {step.source}"
    is_compressed = any(
        name.startswith("log.") and name.endswith(".gz") for each in operations for name in each.files
    )
    return (
        f"copy from {origin} to {servers}, with the same file owner"
        + ", and decompress log.*.gz" * is_compressed
    )


def _describe_change(step: Step, servers: str) -> StepText:
    parts = (
        (operation.server, lines or (_describe_copy(operation, step),), bool(lines))
        for operation, lines in zip(step.operations, list_command_lines(step), strict=True)
    )
    return StepText(_summarize_change(step, servers), _group_by_lines(parts))


def _describe_copy(operation: Operation, step: Step) -> str:
    """Return the source and the target. If a folder is split between two targets, say which files go there."""
    path, target = quote(operation.path), quote(operation.target or "")
    if not operation.files:
        return f"no file to {target}, but create it"
    if operation.is_partial:
        return f"only {' '.join(map(quote, operation.files))} in {path} to {target}"
    parts = [
        each
        for each in step.operations
        if each.files and (each.server, each.path) == (operation.server, operation.path)
    ]
    if len(parts) > 1:
        return f"{'' if operation.files[0].startswith('log.') else 'all but '}log.* in {path} to {target}"
    return f"{path}/* to {target}"
