"""Orders to an ensemble that runs, a line each, at the prompt and from elsewhere."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import suggest_name

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from zabcheck.implementation.local.ensemble import LocalEnsemble, ServerState


@dataclass(frozen=True)
class ShellCommand:
    """An order; its servers are numbers or roles behind it."""

    usage: str
    description: str
    action: Callable[[LocalEnsemble, Sequence[int]], object]
    arity: range
    """the numbers of servers that it may name"""


MAX_ARGUMENTS = 1000
ROLES = ("leader", "follower", "observer")
ARGUMENT_HELP = "N and M are numbers of servers, or leader, follower, observer"


def _apply_to_each(name: str) -> Callable[[LocalEnsemble, Sequence[int]], object]:
    """Do something to each of the servers, to all if none is named."""
    return lambda ensemble, sids: [getattr(ensemble, name)(sid) for sid in sids or ensemble.layout.sids]


def _start_servers(ensemble: LocalEnsemble, sids: Sequence[int]) -> None:
    """Start servers, and wait until it is known that they have."""
    ensemble.start(*sids)
    ensemble.require_started(*sids)


SHELL_COMMANDS = {
    "start": ShellCommand(
        "start [N...]", "start servers, or all that are down", _start_servers, range(MAX_ARGUMENTS)
    ),
    "stop": ShellCommand("stop N...", "let servers stop", lambda e, s: e.stop(*s), range(1, MAX_ARGUMENTS)),
    "kill": ShellCommand(
        "kill N...", "end servers at once, with SIGKILL", _apply_to_each("kill"), range(1, MAX_ARGUMENTS)
    ),
    "pause": ShellCommand(
        "pause N...",
        "let servers stand still, with SIGSTOP",
        _apply_to_each("pause"),
        range(1, MAX_ARGUMENTS),
    ),
    "resume": ShellCommand("resume [N...]", "let them go on", _apply_to_each("resume"), range(MAX_ARGUMENTS)),
    "cut": ShellCommand(
        "cut N M", "let nothing pass between two servers", lambda e, s: e.cut(*s), range(2, 3)
    ),
    "mute": ShellCommand(
        "mute N M",
        "let nothing pass from one server to another",
        lambda e, s: e.cut(*s, one_way=True),
        range(2, 3),
    ),
    "isolate": ShellCommand(
        "isolate N",
        "cut all links of a server; clients still reach it",
        lambda e, s: e.isolate(*s),
        range(1, 2),
    ),
    "reset": ShellCommand(
        "reset N M", "break the connections of two servers", lambda e, s: e.reset(*s), range(2, 3)
    ),
    "heal": ShellCommand(
        "heal [N [M]]",
        "let pass everything between all, with one, or between two",
        lambda e, s: e.heal(*s),
        range(3),
    ),
    "status": ShellCommand("status", "say what each server is", lambda _, __: None, range(1)),
    "help": ShellCommand("help", "say this", lambda _, __: None, range(1)),
    "quit": ShellCommand("quit", "stop the ensemble", lambda _, __: None, range(1)),
}


def execute_command(ensemble: LocalEnsemble, line: str) -> str:
    """Carry out the order in a line, except ``quit``, which is the caller's part; the answer, or an empty text.

    Raises:
        UsageError: It says nothing that can be done, or it could not be done.
    """
    name, *words = line.split() or ["status"]
    if (order := SHELL_COMMANDS.get(name)) is None:
        raise UsageError(f"unknown order {name}{suggest_name(name, SHELL_COMMANDS)}; help lists them")
    if len(words) not in order.arity:
        raise UsageError(f"expected {order.usage}, not {line.strip()}")
    order.action(ensemble, _resolve_sids(ensemble, words))
    if name == "help":
        return "\n".join(
            [*(f"{each.usage:<14}  {each.description}" for each in SHELL_COMMANDS.values()), ARGUMENT_HELP]
        )
    return "\n".join(format_status_table(ensemble.states(), ensemble.cuts)) if name == "status" else ""


def _resolve_sids(ensemble: LocalEnsemble, words: Sequence[str]) -> list[int]:
    """The servers that words name: each role is the next server that has it, in the latest epoch."""
    found: list[int] = []
    states = sorted(ensemble.states(), key=lambda state: -(state.epoch or 0)) if {*words} & {*ROLES} else []
    for word in words:
        if word in ROLES:
            having = [state.sid for state in states if state.role == word and state.sid not in found]
            if not having:
                raise UsageError(f"no {'other ' if found else ''}server is {word} now")
            found.append(having[0])
        elif word.isascii() and word.isdigit():
            ensemble.layout.require(int(word))
            found.append(int(word))
        else:
            raise UsageError(f"there is no server {word}{suggest_name(word, ROLES)}; {ARGUMENT_HELP}")
    return found


def list_completions(sids: Iterable[int], typed: str) -> list[str]:
    """The words that can be next in a line, or go on with its last one."""
    name, *words = f"{typed}-".split()  # a word that is being typed counts, even if it is empty yet
    if not words:
        return list(SHELL_COMMANDS)
    order = SHELL_COMMANDS.get(name)
    return [*ROLES, *map(str, sids)] if order and len(words) < order.arity.stop else []


def format_status_table(states: Iterable[ServerState], cuts: Iterable[tuple[int, int]]) -> list[str]:
    """A line for each server, with its role, epoch and zxid, and lines for the links that are cut."""
    lines = [f"{'server':<6}  {'process':<7}  {'role':<8}  {'epoch':>5}  zxid"]
    lines += [
        f"{state.sid:<6}  {state.process:<7}  {state.role or '-':<8}  {state.epoch or 0:>5}  {state.zxid or '-'}"
        for state in states
    ]
    gone = set(cuts)
    if both := sorted((a, b) for a, b in gone if a < b and (b, a) in gone):
        lines.append("cut: " + ", ".join(f"{a}-{b}" for a, b in both))
    if one_way := sorted((a, b) for a, b in gone if (b, a) not in gone):
        lines.append("nothing passes: " + ", ".join(f"{a} to {b}" for a, b in one_way))
    return lines
