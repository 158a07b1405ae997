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
from zabcheck.cli.ensemble.fault_injection import inject_faults
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.output import open_stdout
from zabcheck.cli.validation.validate import compute_exit_status
from zabcheck.model import RECIPES
from zabcheck.model.recipes.service import Coordination
from zabcheck.model_loader import load_model
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.tty.console import create_console
from zabcheck.reports.tty.summary import Summary, print_summary

try:
    from zabcheck.conformance.recipes.driver import create_client
    from zabcheck.conformance.recipes.workload import FINISH_TIMEOUT, RecipeWorkload, WorkloadResult
except ModuleNotFoundError as error:
    raise UsageError("--recipe needs kazoo: pip install kazoo greenlet") from error

if TYPE_CHECKING:
    from argparse import Namespace
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.traces.results.outcome import Outcome

DEFAULT_SECONDS = 30.0
"""Seconds that a recipe is run if nobody says how long."""
HISTORY_FILE = "history.jsonl"
VERDICTS = {
    ExitStatus.HOLDS: "conforms",
    ExitStatus.VIOLATED: "violates",
    ExitStatus.OUTAGE: "inconclusive",
    ExitStatus.UNDECIDED: "inconclusive",
}
INTERRUPT_GRACE_SECONDS = 2.0
"""Seconds that clients have to come to the end after Ctrl-C."""


def load_recipe(word: str, clients: int | None, variants: Sequence[str]) -> tuple[Coordination, Any]:
    """The model of a recipe, by its name or file, and the scope with so many clients and with these variants."""
    model = load_model(word)
    if not isinstance(model, Coordination):
        raise UsageError(
            f"--recipe: {word} is no recipe; recipes are {', '.join(RECIPES)}, "
            "or the path of a .py file that makes one with coordination(...)"
        )
    asked = api.prepare_query(model, {} if clients is None else {"clients": clients}, None, variants)
    if asked.scope.earlier:
        raise UsageError(
            f"--variant: {' '.join(variants)} shows in folders that have had {asked.scope.earlier} nodes, which "
            f"takes days: zabcheck check {word} shows it"
        )
    return model, asked.varied_scope


class WorkloadRunner:
    """A recipe that clients run for some time; ``parsed`` are the arguments of the command."""

    def __init__(self, parsed: Namespace) -> None:
        self._model, self._scope = load_recipe(parsed.recipe, parsed.clients, parsed.variant)
        if parsed.hosts is not None:
            create_client(parsed.hosts)  # refuses what is no address
        self._title = " with ".join([self._model.name, *parsed.variant])
        self._seconds = parsed.seconds or DEFAULT_SECONDS
        self._seed = parsed.seed or 0
        self._is_quiet = parsed.quiet
        self._stopping = threading.Event()
        self._is_interrupted = False
        self._folder = Path()
        self._result = WorkloadResult()
        self._faults = Counter[str]()

    def run(self, hosts: str, folder: Path, give: Callable[[str], object] | None = None) -> None:
        """Let clients run it.

        Args:
            hosts: the servers, as kazoo takes them.
            folder: the folder for the history.
            give: gives an order to the ensemble; without it nothing goes wrong.
        """
        self._folder = folder
        with RecipeWorkload(
            self._model, self._scope, hosts, folder / HISTORY_FILE, self._stopping
        ) as company:
            if give:
                self._faults = inject_faults(give, company, self._seconds, self._seed)
            else:
                company.stopping.wait(self._seconds)
            self._result = company.finish(INTERRUPT_GRACE_SECONDS if self._is_interrupted else FINISH_TIMEOUT)

    def stop(self) -> None:
        """End it early."""
        self._is_interrupted = True
        self._stopping.set()

    async def run_on_hosts(self, hosts: str, folder: Path) -> None:
        """Run it on servers that others run, until Ctrl-C or SIGTERM at most."""
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, self.stop)
        if not self._is_quiet:
            print_stderr(
                f"zabcheck: {self._title} runs on {hosts} for {self._seconds:g} seconds; Ctrl-C ends it"
            )
        await asyncio.to_thread(self.run, hosts, folder)

    def validate_and_report(self) -> ExitStatus:
        """Say what came of it."""
        outcome = api.validate(self._folder)
        status = self._compute_status(outcome)
        first, *lines = (*self._describe_violations(outcome), *self._describe_statistics(outcome))
        brief = Summary(
            VERDICTS[status],
            f"{self._title}: {first}",
            caveats=tuple(lines),
            next_commands=(("what the servers did", f"zabcheck validate {quote(str(self._folder))}"),),
        )
        with open_stdout() as stream:
            if self._is_quiet:
                stream.write(f"{brief.verdict_line}\n")
            else:
                print_summary(create_console(stream), brief)
        return status

    def _compute_status(self, outcome: Outcome) -> ExitStatus:
        """The worse of what the clients and the validator say."""
        played, status = self._result, compute_exit_status(outcome)
        if played.unfenced or (played.stuck and not self._is_interrupted):
            return ExitStatus.VIOLATED
        is_decided = played.rounds and not (played.is_unavailable or self._is_interrupted)
        return ExitStatus.UNDECIDED if status is ExitStatus.HOLDS and not is_decided else status

    def _describe_violations(self, outcome: Outcome) -> Iterator[str]:
        """The faults, the worst first."""
        played = self._result
        if played.unfenced:
            yield f"Fencing: {format_count(played.unfenced, 'use')} of what is protected came after somebody newer's"
        for name, finding in {finding.property: finding for finding in reversed(outcome.findings)}.items():
            yield f"{name}: {finding.observed}"
        for waiting in () if self._is_interrupted else played.stuck:
            yield f"stuck: {waiting}, and nothing happens any more"

    def _describe_statistics(self, outcome: Outcome) -> Iterator[str]:
        """Everything else that happened."""
        played = self._result
        clients, rounds = format_count(self._scope.clients, "client"), format_count(played.rounds, "round")
        beliefs = (
            f"one {belief}, {format_count(number, 'time')}" for belief, number in played.claims.items()
        )
        yield f"{clients}, {rounds}: {'; '.join(beliefs) or 'nothing happened'}"
        if self._faults:
            yield f"meanwhile: {', '.join(f'{fault} ({number})' for fault, number in self._faults.items())}"
        if self._is_interrupted:
            yield "it was ended early"
        elif played.is_unavailable:
            yield "in the end no server let clients write, so that nobody can tell who is stuck"
        if played.fatal_errors:
            errors = ", ".join(f"{error} ({number})" for error, number in played.fatal_errors.items())
            yield f"ended by an error: {errors}"
        if played.fenced:
            yield f"refused by its old token: {format_count(played.fenced, 'use')} of what is protected"
        yield f"all that was noted {outcome.verdict}: {outcome.reason}"
