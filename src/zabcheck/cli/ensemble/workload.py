"""``zabcheck run --recipe``: clients that run a recipe on real servers, and what came of it."""

from __future__ import annotations

import asyncio
import signal
import threading
from collections import Counter
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, Any

from zabcheck import api
from zabcheck.checker.errors import UsageError
from zabcheck.cli.ensemble.fault_injection import trouble
from zabcheck.cli.exit_status import Status, tell
from zabcheck.cli.output import printing
from zabcheck.cli.validation.validate import status_of
from zabcheck.model import RECIPES
from zabcheck.model.recipes.service import Coordination
from zabcheck.model_loader import load
from zabcheck.reports.text.humanize import count
from zabcheck.reports.tty.console import console_for
from zabcheck.reports.tty.summary import Brief, show_brief

try:
    from zabcheck.conformance.recipes.driver import kazoo_client
    from zabcheck.conformance.recipes.workload import PATIENCE, Company, Played
except ModuleNotFoundError as error:
    raise UsageError("--recipe needs kazoo: pip install kazoo greenlet") from error

if TYPE_CHECKING:
    from argparse import Namespace
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.traces.results.outcome import Outcome

SECONDS = 30.0
"""Seconds that a recipe is run if nobody says how long."""
HISTORY = "history.jsonl"
VERDICTS = {
    Status.HOLDS: "conforms",
    Status.VIOLATED: "violates",
    Status.OUTAGE: "inconclusive",
    Status.UNDECIDED: "inconclusive",
}
BRIEFLY = 2.0
"""Seconds that clients have to come to the end after Ctrl-C."""


def recipe(word: str, clients: int | None, variants: Sequence[str]) -> tuple[Coordination, Any]:
    """The model of a recipe, by its name or file, and the scope with so many clients and with these variants."""
    model = load(word)
    if not isinstance(model, Coordination):
        raise UsageError(
            f"--recipe: {word} is no recipe; recipes are {', '.join(RECIPES)}, "
            "or the path of a .py file that makes one with coordination(...)"
        )
    asked = api.question(model, {} if clients is None else {"clients": clients}, None, variants)
    if asked.scope.earlier:
        raise UsageError(
            f"--variant: {' '.join(variants)} shows in folders that have had {asked.scope.earlier} nodes, which "
            f"takes days: zabcheck check {word} shows it"
        )
    return model, asked.varied


class Play:
    """A recipe that clients run for some time; ``parsed`` are the arguments of the command."""

    def __init__(self, parsed: Namespace) -> None:
        self._model, self._scope = recipe(parsed.recipe, parsed.clients, parsed.variant)
        if parsed.hosts is not None:
            kazoo_client(parsed.hosts)  # refuses what is no address
        self._what = " with ".join([self._model.name, *parsed.variant])
        self._seconds = parsed.seconds or SECONDS
        self._seed = parsed.seed or 0
        self._is_quiet = parsed.quiet
        self._over = threading.Event()
        self._is_stopped = False
        self._folder = Path()
        self._played = Played()
        self._faults = Counter[str]()

    def run(self, hosts: str, folder: Path, give: Callable[[str], object] | None = None) -> None:
        """Let clients run it.

        Args:
            hosts: the servers, as kazoo takes them.
            folder: the folder for the history.
            give: gives an order to the ensemble; without it nothing goes wrong.
        """
        self._folder = folder
        with Company(self._model, self._scope, hosts, folder / HISTORY, self._over) as company:
            if give:
                self._faults = trouble(give, company, self._seconds, self._seed)
            else:
                company.over.wait(self._seconds)
            self._played = company.finish(BRIEFLY if self._is_stopped else PATIENCE)

    def stop(self) -> None:
        """End it early."""
        self._is_stopped = True
        self._over.set()

    async def attend(self, hosts: str, folder: Path) -> None:
        """Run it on servers that others run, until Ctrl-C or SIGTERM at most."""
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, self.stop)
        if not self._is_quiet:
            tell(f"zabcheck: {self._what} runs on {hosts} for {self._seconds:g} seconds; Ctrl-C ends it")
        await asyncio.to_thread(self.run, hosts, folder)

    def judge(self) -> Status:
        """Say what came of it."""
        outcome = api.validate(self._folder)
        status = self._status(outcome)
        first, *lines = (*self._wrong(outcome), *self._lines(outcome))
        brief = Brief(
            VERDICTS[status],
            f"{self._what}: {first}",
            open=tuple(lines),
            next=(("what the servers did", f"zabcheck validate {quote(str(self._folder))}"),),
        )
        with printing() as stream:
            if self._is_quiet:
                stream.write(f"{brief.line}\n")
            else:
                show_brief(console_for(stream), brief)
        return status

    def _status(self, outcome: Outcome) -> Status:
        """The worse of what the clients and the validator say."""
        played, status = self._played, status_of(outcome)
        if played.unfenced or (played.stuck and not self._is_stopped):
            return Status.VIOLATED
        is_decided = played.rounds and not (played.unserved or self._is_stopped)
        return Status.UNDECIDED if status is Status.HOLDS and not is_decided else status

    def _wrong(self, outcome: Outcome) -> Iterator[str]:
        """The faults, the worst first."""
        played = self._played
        if played.unfenced:
            yield f"Fencing: {count(played.unfenced, 'use')} of what is protected came after somebody newer's"
        for name, finding in {finding.property: finding for finding in reversed(outcome.findings)}.items():
            yield f"{name}: {finding.observed}"
        for waiting in () if self._is_stopped else played.stuck:
            yield f"stuck: {waiting}, and nothing happens any more"

    def _lines(self, outcome: Outcome) -> Iterator[str]:
        """Everything else that happened."""
        played = self._played
        clients, rounds = count(self._scope.clients, "client"), count(played.rounds, "round")
        beliefs = (f"one {belief}, {count(number, 'time')}" for belief, number in played.beliefs.items())
        yield f"{clients}, {rounds}: {'; '.join(beliefs) or 'nothing happened'}"
        if self._faults:
            yield f"meanwhile: {', '.join(f'{fault} ({number})' for fault, number in self._faults.items())}"
        if self._is_stopped:
            yield "it was ended early"
        elif played.unserved:
            yield "in the end no server let clients write, so that nobody can tell who is stuck"
        if played.gave_up:
            errors = ", ".join(f"{error} ({number})" for error, number in played.gave_up.items())
            yield f"ended by an error: {errors}"
        if played.refused:
            yield f"refused by its old token: {count(played.refused, 'use')} of what is protected"
        yield f"all that was noted {outcome.verdict}: {outcome.reason}"
