"""The commands that control a running local ensemble, such as ``kill leader`` and ``cut 1 2``."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import format_suggestion

if TYPE_CHECKING:
    from zabcheck.implementation.local.ensemble import LocalEnsemble, ServerState


@dataclass(frozen=True)
class ShellCommand:
    """A command of the ensemble shell. Its arguments are server ids or role names."""

    usage: str
    description: str
    action: Callable[[LocalEnsemble, Sequence[int]], object]
    # The accepted numbers of arguments.
    arity: range


MAX_ARGUMENTS = 1000
ROLES = ("leader", "follower", "observer")
ARGUMENT_HELP = "N and M are server ids or roles (leader, follower, observer)"


def _apply_to_each(method: str) -> Callable[[LocalEnsemble, Sequence[int]], object]:
    """Return an action that calls the ensemble's ``method`` for each named server, or for all if none is named."""
    return lambda ensemble, sids: [getattr(ensemble, method)(sid) for sid in sids or ensemble.layout.sids]


def _start_servers(ensemble: LocalEnsemble, sids: Sequence[int]) -> None:
    """Start servers and wait until they are up, raising an error if one fails to start."""
    ensemble.start(*sids)
    ensemble.require_started(*sids)


SHELL_COMMANDS = {
    "start": ShellCommand(
        "start [N...]", "start servers (default: all that are down)", _start_servers, range(MAX_ARGUMENTS)
    ),
    "stop": ShellCommand(
        "stop N...", "stop servers with SIGTERM", lambda e, s: e.stop(*s), range(1, MAX_ARGUMENTS)
    ),
    "kill": ShellCommand(
        "kill N...", "kill servers with SIGKILL", _apply_to_each("kill"), range(1, MAX_ARGUMENTS)
    ),
    "pause": ShellCommand(
        "pause N...", "suspend servers with SIGSTOP", _apply_to_each("pause"), range(1, MAX_ARGUMENTS)
    ),
    "resume": ShellCommand(
        "resume [N...]",
        "resume paused servers (default: all)",
        _apply_to_each("resume"),
        range(MAX_ARGUMENTS),
    ),
    "cut": ShellCommand(
        "cut N M", "partition two servers from each other", lambda e, s: e.cut(*s), range(2, 3)
    ),
    "mute": ShellCommand(
        "mute N M", "block traffic from N to M only", lambda e, s: e.cut(*s, one_way=True), range(2, 3)
    ),
    "isolate": ShellCommand(
        "isolate N",
        "partition a server from its peers, but not from clients",
        lambda e, s: e.isolate(*s),
        range(1, 2),
    ),
    "reset": ShellCommand(
        "reset N M", "reset the TCP connections between two servers", lambda e, s: e.reset(*s), range(2, 3)
    ),
    "heal": ShellCommand(
        "heal [N [M]]",
        "remove all partitions, those of N, or the one between N and M",
        lambda e, s: e.heal(*s),
        range(3),
    ),
    "status": ShellCommand("status", "show each server's role, epoch and zxid", lambda _, __: None, range(1)),
    "help": ShellCommand("help", "list the commands", lambda _, __: None, range(1)),
    "quit": ShellCommand("quit", "stop the ensemble and exit", lambda _, __: None, range(1)),
}


def execute_command(ensemble: LocalEnsemble, line: str) -> str:
    """Parse and execute a shell command and return its output, which may be empty. The caller handles ``quit``.

    Raises:
        UsageError: The command is invalid or failed.
    """
    name, *words = line.split() or ["status"]
    if (command := SHELL_COMMANDS.get(name)) is None:
        hint = format_suggestion(name, SHELL_COMMANDS) or "`help` lists the commands"
        raise UsageError(f"unknown command '{name}'", hint=hint)
    if len(words) not in command.arity:
        raise UsageError(f"wrong number of arguments in '{line.strip()}'", hint=f"usage: {command.usage}")
    command.action(ensemble, _resolve_sids(ensemble, words))
    if name == "help":
        return "\n".join(
            [*(f"{entry.usage:<14}  {entry.description}" for entry in SHELL_COMMANDS.values()), ARGUMENT_HELP]
        )
    return "\n".join(format_status_table(ensemble.states(), ensemble.cuts)) if name == "status" else ""


def _resolve_sids(ensemble: LocalEnsemble, words: Sequence[str]) -> list[int]:
    """Resolve arguments to server ids. A role selects a server not yet chosen, preferring the highest epoch."""
    sids: list[int] = []
    states = sorted(ensemble.states(), key=lambda state: -(state.epoch or 0)) if {*words} & {*ROLES} else []
    for word in words:
        if word in ROLES:
            matching = [state.sid for state in states if state.role == word and state.sid not in sids]
            if not matching:
                raise UsageError(f"there is currently no {'other ' if sids else ''}{word}")
            sids.append(matching[0])
        elif word.isascii() and word.isdigit():
            ensemble.layout.require(int(word))
            sids.append(int(word))
        else:
            hint = format_suggestion(word, ROLES) or "use a server id, or leader, follower or observer"
            raise UsageError(f"unknown server '{word}'", hint=hint)
    return sids


def list_completions(sids: Iterable[int], typed: str) -> list[str]:
    """Return the candidates for the word being typed at the end of ``typed``."""
    name, *words = f"{typed}-".split()  # the suffix makes an empty last word count
    if not words:
        return list(SHELL_COMMANDS)
    command = SHELL_COMMANDS.get(name)
    return [*ROLES, *map(str, sids)] if command and len(words) < command.arity.stop else []


def format_status_table(states: Iterable[ServerState], cuts: Iterable[tuple[int, int]]) -> list[str]:
    """Return the lines of ``status``: each server's role, epoch and zxid, followed by the cut links."""
    lines = [f"{'server':<6}  {'process':<7}  {'role':<8}  {'epoch':>5}  zxid"]
    lines += [
        f"{state.sid:<6}  {state.process:<7}  {state.role or '-':<8}  {state.epoch or 0:>5}  {state.zxid or '-'}"
        for state in states
    ]
    blocked = set(cuts)
    if two_way := sorted((a, b) for a, b in blocked if a < b and (b, a) in blocked):
        lines.append("partitioned: " + ", ".join(f"{a}-{b}" for a, b in two_way))
    if one_way := sorted((a, b) for a, b in blocked if (b, a) not in blocked):
        lines.append("blocked one way: " + ", ".join(f"{a} to {b}" for a, b in one_way))
    return lines
