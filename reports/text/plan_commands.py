"""The shell commands of a recovery plan. Each is for a POSIX shell, also works as one line, and can be repeated."""

import posixpath
import re
import shlex
from collections import defaultdict
from collections.abc import Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.text.job_log import escape_line
from zabcheck.traces.results.plan import StepKind

if TYPE_CHECKING:
    from zabcheck.traces.results.plan import Operation, Step

ACCEPTED_EPOCH = "acceptedEpoch"
# The script that replaces a disk. Its arguments are the dataDir and any dataLogDir. One script does it all,
# because a shell goes on after a pasted command has failed. A sibling that is gone has been renamed by an earlier run.
# Each line ends where a line break means the same as a space, and fits 80 columns when a screen indents it.
_REFUSE_LINK = (
    'no() { echo "$*" >&2; exit 1; }; for d; do',
    '  [ ! -L "$d/$v" ] || no "$d/$v" is a link: see the restart guide;',
)
# Completes a loop that prints the checksums of each folder, and succeeds if they are the expected ones.
_COMPARE_SUMS = (
    '  grep -E " ((log|snapshot)[.][0-9a-f]+([.].*)?|[a-z]+Epoch)$" |',
    "  sort; echo; done | sha256sum | grep -q ^$sum ||",
)
_VERIFY_OWN_FILES = (
    'for d; do (cd "$d/version-2" && sha256sum -- *) 2>/dev/null |',
    *_COMPARE_SUMS,
    "  { echo not the supplied files: collect again >&2; exit 1; }",
)
_VERIFY = (
    *_REFUSE_LINK,
    '  [ ! -e "$d/$old" ] || [ ! -e "$d/$v" ] || [ ! -e "$d/$new" ] ||',
    "  no this step is done: get a new plan; done;",
    '! ([ "$(cat "$1/$v/currentEpoch")" -gt $epoch ]) 2>/dev/null ||',
    "  no this server has run: get a new plan;",
    'for d; do (cd "$d/$new" || cd "$d/$v" && sha256sum -- *) 2>/dev/null |',
    *_COMPARE_SUMS,
    "  no wrong copy: copy again, or get a new plan; sync;",
)
# Even a missing folder is set aside, because that shows a later run, with a new copy, that the step is done.
_SET_ASIDE = (
    'for d; do [ -e "$d/$old" ] || [ ! -e "$d/$new" ] ||',
    '  { mkdir -p "$d/$v"; mv "$d/$v" "$d/$old"; }; done;',
)
_INSTALL = ('for d in "${2-$1}" "$1"; do [ ! -e "$d/$new" ] ||', '  mv "$d/$new" "$d/$v"; done')

Lines = tuple[str, ...]


def join_lines(lines: Lines) -> str:
    """Return a command as one line."""
    return " ".join(line.lstrip(" ") for line in lines)


def quote(word: str) -> str:
    """Quote a word for a shell. If a screen would alter one of its characters, ``printf`` produces the word."""
    if escape_line(word) == word:
        return shlex.quote(word)
    if word.endswith("\n"):  # a shell would remove it, and only the name of a folder can end so
        word += "/"
    # Surrogates outside this range stand for no byte.
    data = re.sub("[\ud800-\udc7f\udd00-\udfff]", "?", word).encode(errors="surrogateescape")
    escaped = re.sub(rb"[^\w./]", lambda byte: b"\\%03o" % ord(byte[0]), data).decode()
    return f"\"$(printf '{escaped}')\""


def list_commands(step: Step) -> list[str | None]:
    """Return `list_command_lines` with each command as one line."""
    return [join_lines(lines) or None for lines in list_command_lines(step)]


def list_command_lines(step: Step) -> list[Lines]:
    """Return the command of each operation, or ``()`` if none suffices. The renames that replace a disk share one."""
    replacements = {sid: _format_replacement(renames) for sid, renames in _group_replacements(step).items()}
    commands = (format_command(step.kind, each) for each in step.operations)
    return [
        replacements.get(each.server) or ((command,) if command else ())
        for each, command in zip(step.operations, commands, strict=True)
    ]


def list_link_checks(step: Step) -> dict[int, Lines]:
    """Return, for each server whose disk the step replaces, a command that only refuses a link as the step would."""
    first, *others = _REFUSE_LINK
    return {
        sid: _format_script(
            (f"{_assign('v', renames[0].path)}; {first}", *others, "done"), _list_parents(renames)
        )
        for sid, renames in _group_replacements(step).items()
    }


def list_file_checks(backup: Step) -> dict[int, Lines]:
    """Return, for each server that may read other folders, a command that refuses unless it has the supplied files."""
    folders = defaultdict(list)
    for each in backup.operations:
        if each.checksum:
            folders[each.server, each.checksum].append(each.path)
    return {
        sid: _format_script((f"export LC_ALL=C sum={checksum};", *_VERIFY_OWN_FILES), paths)
        for (sid, checksum), paths in folders.items()
    }


def _list_parents(renames: Sequence[Operation]) -> list[str]:
    return [*dict.fromkeys(posixpath.dirname(each.path) for each in renames)]


def _group_replacements(step: Step) -> dict[int, list[Operation]]:
    renames = defaultdict(list)
    for each in step.operations:
        if step.kind is StepKind.SET_ASIDE and each.checksum:
            renames[each.server].append(each)
    return renames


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


def _format_replacement(renames: Sequence[Operation]) -> Lines:
    first = renames[0]
    variables = (
        f"export LC_ALL=C {_assign('v', first.path)} epoch={first.max_epoch} sum={first.checksum};",
        f"{_assign('new', renames[-1].path)} {_assign('old', first.target or '')};",
    )
    return _format_script((*variables, *_VERIFY, *_SET_ASIDE, *_INSTALL), _list_parents(renames))


def _assign(variable: str, path: str) -> str:
    return f"{variable}={quote(posixpath.basename(path))}"


def _format_script(script: Lines, folders: Sequence[str]) -> Lines:
    """Return a command that runs a script on a server's folders. All line breaks are within one pair of quotes."""
    quoted = shlex.quote("\n  ".join(script))
    return tuple(f"sh -ec {quoted} sh {' '.join(map(quote, folders))}".split("\n"))
