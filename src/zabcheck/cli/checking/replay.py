"""``zabcheck replay``: replay a counterexample in the model and on servers with real files."""

from __future__ import annotations

import shlex
import tempfile
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.api import question, validate
from zabcheck.checker.counterexample.replay import require_known_steps, rerun, taken_again, violated_by
from zabcheck.checker.dsl.scope import typed
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.query import values_set
from zabcheck.checker.result import KnownBug
from zabcheck.checker.stepping.stepper import Walk
from zabcheck.cli.arguments import Parser, add
from zabcheck.cli.arguments import again as again_with
from zabcheck.cli.checking.stored_query import run_stored_query
from zabcheck.cli.exit_status import STATUSES, tell
from zabcheck.cli.options import add_limits, add_written_model, needing_kazoo, tell_remarks, written_model
from zabcheck.cli.output import empty_folder
from zabcheck.cli.report_writer import Delivery, add_detail, add_json
from zabcheck.conformance.result import Reenactment
from zabcheck.implementation.local.apache import ensemble_of, installed
from zabcheck.model import shipped
from zabcheck.model.recipes.service import Coordination
from zabcheck.reports.result_reader import read_result
from zabcheck.reports.tty.watch_expressions import show_watched, watched
from zabcheck.root_cause import turning

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.checker.counterexample.replay import Rerun
    from zabcheck.checker.exploration.query import Question
    from zabcheck.checker.result import Trace
    from zabcheck.reports.result_reader import WrittenDifference, WrittenResult
    from zabcheck.traces.results.outcome import Outcome

DESCRIPTION = """\
Replay the counterexample, or else the witness, that `zabcheck check MODEL --json FILE` wrote. If
the trace no longer applies to the current model, run the stored query again and report its result.
For zookeeper and its presets, an in-process ensemble with real files and packets also executes the trace.
It is compared with the model after every step, and its recording is validated. For a recipe,
kazoo clients execute the trace against a local ensemble."""

EPILOG = """\
exit status: 0 a complete search found no violation, or a witness reaches its goal,
             1 a property is violated,
             2 wrong usage or bad input, such as a step that the model does not define,
             3 inconclusive (a limit, a simulation, or servers that diverge from the model)"""


def parser() -> Parser:
    """The options of the command."""
    made = Parser("replay", DESCRIPTION, EPILOG)
    add(made, "FILE", "the JSON report of a check or a simulation")
    add_written_model(made)
    add(made, "--release NAME", "model zookeeper: take it with this release, without the bug")
    text = "model zookeeper: let unmodified servers of Apache ZooKeeper take it, step by step"
    add(made, "--on apache", text, choices=("apache",))
    add(made, "--jars DIR", "take it with Apache ZooKeeper's servers, which run from these jars")
    add(made, "--data DIR", "keep what the servers write in this empty folder")
    text = "print an expression over the state where it changes, such as 'len(servers[1].to_log) > 0' (repeatable)"
    add(made, "--watch EXPR...", text)
    add_limits(made)
    add(made, "--no-cache", "do not read or write any cache when the stored query runs again")
    add_json(made)
    add_detail(made)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = parser().read(arguments)
    written = read_result(Path(parsed.file))
    if written.differences:
        return _conform(written.differences, parsed)
    delivery = Delivery(parsed)
    stored_trace = written.counterexample or written.witness
    assert stored_trace is not None  # noqa: S101 - `read_result` refuses a file without a run
    recorded = stored_trace.trace()
    watched(recorded, parsed.watch)  # reject a mistyped expression before a long search
    model = written_model(parsed.file, written.model, parsed.of)
    recipe = model if isinstance(model, Coordination) else None
    is_zookeeper = model.base.name == "zookeeper" and model.base is shipped("zookeeper")
    for option, has_it, whose in (
        ("data", recipe or is_zookeeper, "model zookeeper and recipes have"),
        ("release", is_zookeeper, "model zookeeper has"),
        ("on", is_zookeeper, "model zookeeper has"),
        ("jars", recipe or is_zookeeper, "model zookeeper and recipes have"),
    ):
        if getattr(parsed, option) is not None and not has_it:
            raise UsageError(f"--{option}: only {whose} servers that take it, not {model.name}")
    asked = question(model, written.scope, variant=written.variants)
    require_known_steps(Walk(model, asked.varied).evaluator, recorded, parsed.file)
    if parsed.release is not None:
        asked = question(model, written.scope | {"release": parsed.release})
        tell_remarks(asked, parsed)
    asked = replace(asked, given=frozenset(values_set(model, asked.scope)))  # a file has all of them
    can_act = is_zookeeper and not (parsed.on or parsed.jars) and _can_act(asked.varied, parsed)
    again = _replay_or_search(asked, written, recorded, parsed)
    played: Reenactment | None = None
    outcome: Outcome | None = None
    if recipe and again.result.trace and not again.result.is_witness:
        played, outcome = _by_clients(recipe, again, parsed)
    elif is_zookeeper and (parsed.on or parsed.jars):
        played, outcome = _by_apache(again, parsed)
    elif can_act:
        from zabcheck.conformance.in_process.replay import reenact

        with _folder(parsed) as folder:
            played = reenact(again.evaluator, again.path, again.states, folder)
            outcome = validate(folder)
    from zabcheck.reports.commands.replay import brief_of_replay, replay_document, show_replay

    about, found = asked.subject, (played, outcome, parsed.data)
    brief = brief_of_replay(again.result, about, played, outcome)
    delivery.deliver(
        replay_document(again.result, *found),
        lambda console: show_replay(console, again.result, about, *found),
        brief=replace(brief, next=tuple(_next(parsed, played))),
    )
    if parsed.watch and not parsed.quiet:
        run = again.result.trace or recorded
        delivery.show(lambda console: show_watched(console, run, watched(run, parsed.watch)))
    return STATUSES[brief.verdict]


def _replay_or_search(
    query: Question, stored: WrittenResult, recorded: Trace, parsed: argparse.Namespace
) -> Rerun:
    """Replay ``recorded``, and run the stored query again unless the trace still shows its violation.

    The returned path, which servers execute, is the new counterexample if the search found one.
    """
    model, scope = query.model, query.varied
    replayed = rerun(model, scope, recorded)
    result = replayed.result
    if result.trace is not None and result.is_witness:
        return replayed
    if result.trace is not None:
        remarks = model.remarks_on(scope, violated_by(model, result.trace, query.variants))
        bugs = tuple(remark for remark in remarks if isinstance(remark, KnownBug))
        explained = turning(query, result.trace, bugs)
        return replace(replayed, result=replace(result, trace=explained, known_bugs=bugs))
    if not (prop := model.properties[result.property]).applies(scope):
        raise UsageError(
            f"{parsed.file}: property {prop.name} cannot be checked in the stored scope: "
            f"run zabcheck check with {typed(prop.needs)}"
        )
    with _folder(parsed):  # reject an unusable --data before a long search
        pass
    search = run_stored_query(query, stored, result.property, parsed)
    if trace := search.counterexample or search.witness:
        replayed = rerun(model, scope, trace)
    result = replace(result, search=search, trace=trace, known_bugs=search.known_bugs)
    return replace(replayed, result=result)


def _conform(written: Sequence[WrittenDifference], parsed: argparse.Namespace) -> int:
    """Let real servers take the runs again in which they did something else than the model."""
    if not (parsed.on or parsed.jars):
        raise UsageError(f"{parsed.file} has runs that real servers took another way: add --on apache")
    if parsed.data is not None:
        raise UsageError("--data: only of a counterexample the files are kept")
    from zabcheck.cli.checking.conform import conduct, evaluator
    from zabcheck.conformance.apache.random_runs import Run

    for each in written:
        require_known_steps(evaluator(each.scope, lambda: None), each.trace.trace(), parsed.file)

    def runs(pause: Callable[[], None]) -> Iterator[tuple[int, Run]]:
        for each in written:
            given = {"release": parsed.release} if parsed.release else {}
            made = evaluator(each.scope | given, pause)
            path, states, _, reason = taken_again(made, each.trace.trace())
            if reason:
                tell(f"zabcheck: the model takes another way now: {reason}")
            yield each.seed, Run(made, tuple(path), tuple(states))

    return conduct(parsed, runs, len(written), is_again=True)


def _next(parsed: argparse.Namespace, played: Reenactment | None) -> Iterator[tuple[str, str]]:
    """The commands that one would type next, each after what it is good for."""
    yield "every step", again_with(parsed, "--verbose")
    if played and parsed.data:
        yield "what they recorded", shlex.join(["zabcheck", "validate", parsed.data])
    elif played:
        yield "keep their files", again_with(parsed, "--data", "servers")


@contextmanager
def _folder(parsed: argparse.Namespace) -> Iterator[Path]:
    """The folder for what servers write."""
    with (
        tempfile.TemporaryDirectory(prefix="zabcheck-replay-") as temporary,
        empty_folder(parsed.data or temporary, "--data") as folder,
    ):
        yield folder


def _by_clients(
    model: Coordination, run: Rerun, parsed: argparse.Namespace
) -> tuple[Reenactment, Outcome | None]:
    """Let clients of real servers take the run of a recipe, and judge what the servers have recorded."""
    with needing_kazoo():
        from zabcheck.conformance.recipes.replay import obstacle, reenact, servers_for
    if why := obstacle(model, run):
        return Reenactment(0, why), None
    with _folder(parsed) as folder:
        ensemble = ensemble_of(folder, servers_for(run), parsed.jars)
        try:
            ensemble.start()
            played = reenact(model, run, ensemble)
        finally:
            ensemble.stop()
        return played, validate(folder)


def _by_apache(run: Rerun, parsed: argparse.Namespace) -> tuple[Reenactment, Outcome]:
    """Let unmodified servers take the run, holding their threads, and judge what they have written."""
    with needing_kazoo():
        from zabcheck.conformance.apache.replay import reenact
    jars = Path(parsed.jars) if parsed.jars else installed()
    with _folder(parsed) as folder:
        played = reenact(run.evaluator, run.path, run.states, folder, jars)
        return played, validate(folder)


def _can_act(scope: Any, parsed: argparse.Namespace) -> bool:
    """True if servers can take the run; if they cannot, the reason is said."""
    from zabcheck.conformance.in_process.replay import obstacle

    why = obstacle(scope)
    if why and parsed.data is not None:
        raise UsageError(f"--data: no servers take this run: {why}")
    if why and not parsed.quiet:
        tell(f"zabcheck: no servers take this run: {why}")
    return not why
