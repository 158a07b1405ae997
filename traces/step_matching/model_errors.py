"""Adds the line of the log, and the run that matched so far, to an exception in the model."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.builder import replay_path
from zabcheck.checker.counterexample.failure import replay_error
from zabcheck.checker.dsl.declarations import Property, PropertyKind
from zabcheck.checker.errors import CheckerError, ContractError, get_origin
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.exploration.watchdog import run_within_limits
from zabcheck.traces.step_matching.large_sets import TrieSchema

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Declaration
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.result import ErrorTrace
    from zabcheck.traces.step_matching.binding import BoundEntry
    from zabcheck.traces.step_matching.matcher import LogMatcher, Node
    from zabcheck.traces.step_matching.ordering import EntryOrder

# Describing a step takes time in proportion to the size of the state, which may grow with each line.
MAX_TRACE_STEPS = 200


def locate_error(
    error: ContractError,
    matcher: LogMatcher,
    order: EntryOrder,
    node: Node,
    instances: Sequence[Instance],
    bound: BoundEntry | None,
) -> None:
    """Update an error that ``instances`` or a property raised at ``node``, while matching ``bound`` if it is given."""
    if bound:
        place = f"while matching {bound.entry.at}"
    else:
        ready = [order.tracks[t][node.cut[t]].entry.at for t in order.list_ready(node.cut)]
        place = f"before {ready[0]}" if ready else "after the last line"
    function = origin.function if (origin := get_origin(error)) else None
    if isinstance(function, Property) and function.kind is PropertyKind.STEP and node.parent and node.step:
        instances, node = [node.step.instance], node.parent
    run = node.list_run()
    if function:
        with suppress(CheckerError):
            error.trace = run_within_limits(
                lambda: _build_trace(function, matcher, run, instances), lambda _: None
            )
    if error.trace and (omitted := sum(bool(each.step) for each in run) - len(error.trace.run.steps)):
        place += f"; the trace omits the first {omitted:,} steps"
    error.args = (f"{error.message} ({place})",)


def _build_trace(
    function: Declaration, matcher: LogMatcher, run: list[Node], instances: Sequence[Instance]
) -> ErrorTrace:
    original = matcher.evaluator
    # Another instance of the transition may fail too, and one with free parameters is in no selection.
    selection = replace(original.selection, transitions=tuple(instances))
    evaluator = Evaluator(original.model, original.scope, selection, ignores=False, schema_class=TrieSchema)
    root = evaluator.initial[original.initial.index(matcher.memoized.decode_state(run[0].ids))]
    path = [node.step for node in run if node.step]
    start = replay_path(evaluator, root, path[:-MAX_TRACE_STEPS])[-1]
    trace: ErrorTrace = replay_error(evaluator, function, start, path[-MAX_TRACE_STEPS:]).trace
    return trace
