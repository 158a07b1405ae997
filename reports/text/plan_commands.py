"""The shell commands of a recovery plan. Each is one line for a POSIX shell, and can be repeated."""

from __future__ import annotations

import posixpath
from shlex import join, quote
from typing import TYPE_CHECKING

from zabcheck.traces.results.plan import StepKind

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.traces.results.plan import Operation, Step

ACCEPTED_EPOCH = "acceptedEpoch"
# The script that replaces a disk. Its arguments are the dataDir and any dataLogDir. One script does it all,
# because a shell goes on after a pasted command has failed. A sibling that is gone has been renamed by an earlier run.
_VERIFY = (
    'no() { echo "$*" >&2; exit 1; };'
    ' for d; do [ ! -L "$d/$v" ] || no "$d/$v" is a link: see the restart guide;'
    ' [ ! -e "$d/$old" ] || [ ! -e "$d/$v" ] || [ ! -e "$d/$new" ] || no this step is done: get a new plan; done;'
    ' ! ([ "$(cat "$1/$v/currentEpoch")" -gt $epoch ]) 2>/dev/null || no this server has run: get a new plan;'
    ' for d; do (cd "$d/$new" || cd "$d/$v" && sha256sum -- *) 2>/dev/null'
    ' | grep -E " ((log|snapshot)[.][0-9a-f]+([.].*)?|[a-z]+Epoch)$" | sort; echo; done'
    " | sha256sum | grep -q ^$sum || no wrong copy: copy again, or get a new plan; sync"
)
# Even a missing folder is set aside, because that shows a later run, with a new copy, that the step is done.
_SET_ASIDE = (
    'for d; do [ -e "$d/$old" ] || [ ! -e "$d/$new" ] || { mkdir -p "$d/$v"; mv "$d/$v" "$d/$old"; }; done'
)
_INSTALL = 'for d in "${2-$1}" "$1"; do [ ! -e "$d/$new" ] || mv "$d/$new" "$d/$v"; done'


def list_commands(step: Step) -> list[str | None]:
    """Return the command of each operation, if one suffices. The renames that replace a disk share one."""
    return [
        _format_replacement([other for other in step.operations if other.server == each.server])
        if step.kind is StepKind.SET_ASIDE and each.checksum
        else format_command(step.kind, each)
        for each in step.operations
    ]


def format_command(kind: StepKind, operation: Operation) -> str | None:
    path, target = quote(operation.path), quote(operation.target or "")
    if kind is StepKind.TRUNCATE and operation.checksum:
        # A server that has started since may have written a new log with this name.
        return (
            f'(f={path}; [ ! -e "$f" ] || [ $(wc -c <"$f") = {operation.size} ] && exit;'
            f' sha256sum <"$f" | grep -q ^{operation.checksum}'
            f' || {{ echo "$f has changed: get a new plan" >&2; exit 1; }};'
            f' truncate -s {operation.size} "$f")'
        )
    if kind is StepKind.TRUNCATE:
        return f"truncate -c -s {operation.size} {path}"
    if kind is StepKind.MOVE_FILES:
        return _format_moves(operation)
    if kind is StepKind.SET_ASIDE:
        return f"test ! -e {path} || {{ mkdir {target} && rmdir {target} && mv {path} {target}; }}"
    if operation.archive and operation.archive.lower().endswith(".zip"):
        return f"unzip -oq {quote(operation.archive)} -d {target}"
    if operation.archive:
        return f"mkdir -p {target} && tar -xf {quote(operation.archive)} -C {target}"
    return None


def _format_moves(operation: Operation) -> str:
    """Return a command that raises ``acceptedEpoch`` before it removes any other evidence of the last epoch."""
    commands, names = [], operation.files
    if epoch := operation.accepted_epoch:
        names = tuple(name for name in names if name != ACCEPTED_EPOCH)
        commands.append(
            f'(test "$(cat {ACCEPTED_EPOCH})" -ge {epoch}) 2>/dev/null'
            f" || {{ printf {epoch} >e.new && chmod 644 e.new && mv e.new {ACCEPTED_EPOCH}; }}"
        )
    for name in names:
        # A server that has started since may have written a new log or snapshot with this name.
        is_done = "test ! -e $f" if name.endswith("Epoch") else 'test -e "../$f" && ! cmp -s "$f" "../$f"'
        commands.append(f'f={quote(name)}; {is_done} || mv "$f" ..')
    return " && ".join(f"(cd {quote(operation.path)} || exit; {each})" for each in commands)


def _format_replacement(renames: Sequence[Operation]) -> str:
    paths = {"v": renames[0].path, "new": renames[-1].path, "old": renames[0].target or ""}
    names = " ".join(f"{name}={quote(posixpath.basename(path))}" for name, path in paths.items())
    names += f" epoch={renames[0].max_epoch} sum={renames[0].checksum}"
    script = f"export LC_ALL=C {names}; {_VERIFY}; {_SET_ASIDE}; {_INSTALL}"
    return join(["sh", "-ec", script, "sh", *dict.fromkeys(posixpath.dirname(each.path) for each in renames)])
