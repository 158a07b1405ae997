"""``zabcheck run --recipe``: run a recipe with kazoo clients on real servers and validate the client history.

The first fault removes the leader, because Zab's guarantees can be checked only across a failover.
"""

import asyncio
import threading
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from shlex import join, quote
from typing import TYPE_CHECKING, Any

from zabcheck import api
from zabcheck.checker.errors import UsageError
from zabcheck.checks.search import prepare_query
from zabcheck.cli.ensemble.fault_injection import inject_faults
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.report_writer import ReportWriter
from zabcheck.cli.signals import stop_loop_on_signal
from zabcheck.cli.validation.validate import compute_exit_status
from zabcheck.conformance.recipes.driver import create_client
from zabcheck.conformance.recipes.workload import FINISH_TIMEOUT, RecipeWorkload, WorkloadResult
from zabcheck.implementation.local.layout import EnsembleLayout
from zabcheck.model import RECIPES
from zabcheck.model.recipes.service import Coordination
from zabcheck.model_loader import load_model
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.tty.summary import Field, Summary
from zabcheck.traces import jsonl
from zabcheck.traces.event import Activated
from zabcheck.traces.results.outcome import GUARANTEES

if TYPE_CHECKING:
    from argparse import Namespace

    from zabcheck.traces.results.outcome import Outcome

DEFAULT_SECONDS = 30.0
HISTORY_FILE = "history.jsonl"
VERDICTS = {
    ExitStatus.HOLDS: "conforms",
    ExitStatus.VIOLATED: "violates",
    ExitStatus.OUTAGE: "outage",
    ExitStatus.UNDECIDED: "inconclusive",
}
# Time that clients get to finish after Ctrl-C.
INTERRUPT_GRACE_SECONDS = 2.0


def format_counts(counts: Counter[str]) -> str:
    return ", ".join(f"{name} ({number})" for name, number in counts.items())


def load_recipe(word: str, clients: int | None, variants: Sequence[str]) -> tuple[Coordination, Any]:
    """Load a recipe by name or path, and return its model and its scope with the given clients and variants."""
    model = load_model(word)
    if not isinstance(model, Coordination):
        raise UsageError(
            f"--recipe: '{word}' is not a recipe",
            hint=f"choose from {', '.join(RECIPES)}, or pass a .py file that calls coordination(...)",
        )
    query = prepare_query(model, {} if clients is None else {"clients": clients}, None, variants)
    if query.scope.earlier:
        options = [argument for variant in variants for argument in ("--variant", variant)]
        raise UsageError(
            f"--variant: {' '.join(variants)} occurs only after {query.scope.earlier:,} sequential znodes "
            "were created, which takes days on real servers",
            hint=f"check the model with `{join(['zabcheck', 'check', word, *options])}`",
        )
    return model, query.varied_scope


def count_failovers(folder: Path, since: float) -> int:
    """Count the epochs, except the first, that the servers in ``folder`` established since a Unix time."""
    epochs: set[int] = set()
    for path in folder.glob("s*/**/events-*.jsonl"):
        with path.open("rb") as stream:
            activations = (event for event in jsonl.read(stream, str(path)) if isinstance(event, Activated))
            epochs.update(event.epoch for event in activations if (event.wall or 0) >= since)
    return max(len(epochs) - 1, 0)


def count_comparisons(outcome: Outcome) -> Counter[str]:
    return Counter({each.property.name: each.comparisons for each in outcome.properties})


class Workload(ABC):
    """One execution of ``zabcheck run --recipe``: runs the clients, injects faults and reports the verdict."""

    def __init__(self, args: Namespace, title: str) -> None:
        if args.hosts is not None:
            create_client(args.hosts)  # validates the connect string
        self._title = title
        self._seconds = args.seconds or DEFAULT_SECONDS
        self._seed = args.seed or 0
        self._is_quiet = args.quiet
        self._stopping = threading.Event()
        self._is_interrupted = False
        self._faults = Counter[str]()
        self._writer = ReportWriter(args)
        # An existing ensemble also has the events of earlier runs.
        self._start_time = time.time()
        # The ensemble's directory, if its servers get faults.
        self._faulty_ensemble: Path | None = None

    @abstractmethod
    def run(self, hosts: str, folder: Path, execute: Callable[[str], object] | None = None) -> None:
        """Run the workload for the configured time. This call blocks.

        Args:
            hosts: the ZooKeeper connect string.
            folder: the directory for the client history.
            execute: runs a shell command on the ensemble. If None, no server faults are injected.
        """

    @abstractmethod
    def validate_and_report(self) -> ExitStatus:
        """Print the summary, and return the exit status."""

    def stop(self) -> None:
        """Ask a running workload to stop early. May be called from another thread."""
        self._is_interrupted = True
        self._stopping.set()

    async def run_on_hosts(self, hosts: str, folder: Path) -> None:
        """Run the workload on external servers, stopping early on Ctrl-C or SIGTERM."""
        stop_loop_on_signal(self.stop)
        if not self._is_quiet:
            print_stderr(
                f"zabcheck: running {self._title} on {hosts} for {self._seconds:g} s; press Ctrl-C to stop"
            )
        await asyncio.to_thread(self.run, hosts, folder)

    def _report(self, summary: Summary, rounds: int, guarantees: Sequence[str] = ()) -> None:
        """Print the summary with the faults, and write the JSON. ``guarantees`` got a verdict in this run."""
        failovers = None
        coverage = [Field("Faults", format_counts(self._faults) or "none")]
        if self._faulty_ensemble:
            failovers = count_failovers(self._faulty_ensemble, self._start_time)
            coverage.append(Field("Failovers", str(failovers)))
            if not (guarantees and failovers) and summary.verdict != VERDICTS[ExitStatus.VIOLATED]:
                guarantees = ()
                remedy = "`zabcheck validate` checks them across a failover"
                remedy += "" if failovers else ", so raise `--seconds`"
                coverage.append(Field("Not checked", f"neither of Zab's guarantees was checked; {remedy}"))
        document = {
            "verdict": summary.verdict,
            "headline": summary.headline,
            "rounds": rounds,
            "faults": dict(self._faults),
            "failovers": failovers,
            "checked_guarantees": list(guarantees),
        }
        summary = replace(summary, caveats=(*coverage, *summary.caveats))
        self._writer.write_and_show(document, lambda _: None, brief=summary)


class WorkloadRunner(Workload):
    """Runs a recipe of the model, and validates the client history."""

    def __init__(self, args: Namespace) -> None:
        self._model, self._scope = load_recipe(args.recipe, args.clients, args.variant)
        for name in ("losses", "expiries", "crashes"):
            if getattr(args, name, None) is not None:
                raise UsageError(
                    f"--{name} applies only to a kazoo client function", hint="remove the option"
                )
        super().__init__(args, " with ".join([self._model.name, *args.variant]))
        self._folder = Path()
        self._result = WorkloadResult()
        # The comparisons that earlier runs in the same directory account for.
        self._earlier_comparisons = Counter[str]()

    def run(self, hosts: str, folder: Path, execute: Callable[[str], object] | None = None) -> None:
        self._folder = folder
        with suppress(UsageError):  # a new directory has nothing to validate
            self._earlier_comparisons = count_comparisons(api.validate(folder))
        with RecipeWorkload(
            self._model, self._scope, hosts, folder / HISTORY_FILE, self._stopping
        ) as workload:
            if execute:
                self._faulty_ensemble, layout = folder, EnsembleLayout.in_folder(folder)
                self._faults = inject_faults(execute, workload, self._seconds, self._seed, layout)
            else:
                workload.stopping.wait(self._seconds)
            self._result = workload.finish(
                INTERRUPT_GRACE_SECONDS if self._is_interrupted else FINISH_TIMEOUT
            )

    def validate_and_report(self) -> ExitStatus:
        """Validate the recorded history, print the summary, and return the exit status."""
        outcome = api.validate(self._folder)
        status = self._compute_status(outcome)
        headline, *others = (*self._describe_violations(outcome), self._describe_rounds())
        summary = Summary(
            VERDICTS[status],
            f"{self._title}: {headline}",
            details=(
                *(Field("Violated", violation) for violation in others[:-1]),
                *(Field("Workload", rounds) for rounds in others[-1:]),
            ),
            caveats=tuple(self._list_statistics(outcome)),
            next_commands=(("Details", f"zabcheck validate {quote(str(self._folder))}"),),
        )
        added = count_comparisons(outcome) - self._earlier_comparisons
        checked = [
            name for name in GUARANTEES if (outcome.holds(name) and added[name]) or outcome.violates(name)
        ]
        self._report(summary, self._result.rounds, checked)
        return status

    def _compute_status(self, outcome: Outcome) -> ExitStatus:
        """Combine the validator's verdict with fencing failures and stuck clients into an exit status."""
        result, status = self._result, compute_exit_status(outcome)
        if status is ExitStatus.UNDECIDED and outcome.verdict == "conforms":
            # The logs may end during an election; the clients' last writes show availability instead.
            status = ExitStatus.HOLDS
        if result.unfenced or (result.stuck and not self._is_interrupted):
            return ExitStatus.VIOLATED
        is_decided = result.rounds and not (result.is_unavailable or self._is_interrupted)
        return ExitStatus.UNDECIDED if status is ExitStatus.HOLDS and not is_decided else status

    def _describe_violations(self, outcome: Outcome) -> Iterator[str]:
        """Yield one line per violation: fencing failures, then validator findings, then stuck clients."""
        result = self._result
        if result.unfenced:
            yield f"Fencing: the resource accepted {format_count(result.unfenced, 'request')} from a superseded holder"
        for name, finding in {finding.property: finding for finding in reversed(outcome.findings)}.items():
            yield f"{name}: {finding.observed}"
        for waiting in () if self._is_interrupted else result.stuck:
            yield f"stuck client: {waiting}"

    def _describe_rounds(self) -> str:
        """Describe the number of clients and rounds, and count the clients' claims by kind."""
        result = self._result
        clients, rounds = format_count(self._scope.clients, "client"), format_count(result.rounds, "round")
        claims = (
            f"a client {claim} ({format_count(number, 'time')})" for claim, number in result.claims.items()
        )
        return f"{clients}, {rounds}; {'; '.join(claims) or 'no progress'}"

    def _list_statistics(self, outcome: Outcome) -> Iterator[Field]:
        """Yield summary lines on the client errors and the validator's verdict."""
        result = self._result
        if self._is_interrupted:
            yield Field("Undecided", "the workload was interrupted")
        elif result.is_unavailable:
            yield Field(
                "Undecided", "no server accepted writes at the end, so stuck clients could not be detected"
            )
        if result.fatal_errors:
            yield Field("Note", f"clients stopped with {format_counts(result.fatal_errors)}")
        if result.fenced:
            yield Field(
                "Note", f"fencing rejected {format_count(result.fenced, 'request')} with a stale token"
            )
        yield Field("Protocol", f"{outcome.verdict} ({outcome.reason})")
