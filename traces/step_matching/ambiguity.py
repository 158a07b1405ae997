"""Keeps a guess about the meaning of a key from deciding the verdict.

A key may be an argument or a logger's own, and an event's clock or a value's version. The log is validated with the
likelier meaning first. If another meaning is plausible and does not give the same verdict, the result is inconclusive.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker.errors import ContractError, UsageError
from zabcheck.traces.step_matching.binding import ARGUMENT_HINT
from zabcheck.traces.step_matching.log_outcome import decide_verdict, quote_keys
from zabcheck.traces.step_matching.log_validation import Interpretation, LogValidation, needs_restart
from zabcheck.traces.step_matching.ordering import ClockUse
from zabcheck.traces.step_matching.vector_clocks import CLOCK_KEY

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.exploration.query import Query
    from zabcheck.traces.log_entry import MatchOptions, StepLog
    from zabcheck.traces.step_matching.search import Poll


def validate_interpretations(query: Query, log: StepLog, options: MatchOptions, poll: Poll) -> LogValidation:
    """Return the validation to report. If only some interpretations fail, it is one of those, with `ambiguity` set."""

    def try_other(interpretation: Interpretation) -> LogValidation | None:
        other = LogValidation(query, log, options, poll, interpretation)
        other.started = validation.started
        try:
            other.run()
        except (UsageError, ContractError) as error:  # such as a missing argument or an invalid time
            if isinstance(error, ContractError) and needs_restart(error):
                raise
            return None
        return other

    validation = LogValidation(query, log, options, poll, Interpretation())
    validation.run()
    verdict, binder = decide_verdict(validation), validation.binder
    if verdict == "inconclusive":
        return validation
    if log.unread_files:
        validation.ambiguity = (
            f"a part of the trace was not read: {', '.join(log.unread_files)}; "
            "save it as plain UTF-8 text, or remove it"
        )
    elif doubt := binder.doubt or (verdict == "conforms" and binder.doubt_of_pass):
        validation.ambiguity = doubt
    elif verdict == "violates" and (dropped := validation.order.dropped_clocks):
        validation.ambiguity = (
            f"'{dropped.key}' cannot order the lines; correct it, or rename it if it is no vector clock"
        )
    elif verdict == "violates" and binder.ambiguous_keys:
        # An omitted argument matches any value, so a violation without it holds for every meaning of its key.
        other = try_other(Interpretation(omits_ambiguous_arguments=True))
        if not other or decide_verdict(other) != verdict:
            keys = quote_keys(binder.ambiguous_keys)
            validation.ambiguity = f"{keys} may not be meant as the step's argument; {ARGUMENT_HINT}"
        elif _locate_failures(other) != _locate_failures(validation):
            validation = other
    for clock_use, ambiguity in () if validation.ambiguity else _list_other_orders(validation):
        other = try_other(
            Interpretation(omits_ambiguous_arguments=verdict == "violates", clock_use=clock_use)
        )
        if not other or decide_verdict(other) != verdict:
            reported = other if other and decide_verdict(other) == "violates" else validation
            reported.ambiguity = ambiguity
            return reported
    return validation


def _locate_failures(validation: LogValidation) -> list[object]:
    run = validation.matching_run
    return [*((v.name, run[v.position].cut) for v in validation.violations), *(node.cut for node in run[-1:])]


def _list_other_orders(validation: LogValidation) -> Iterator[tuple[ClockUse, str]]:
    """Yield each plausible other use of the clocks, with the reason to report if it changes the verdict."""
    order = validation.order
    if order.clocks and (key := order.clocks.key) != CLOCK_KEY:
        hint = f"if it is the event's clock, name it '{CLOCK_KEY}', and otherwise 'version'"
        # Lines that the key makes concurrent allow more orders, so they can cause a pass, but no violation.
        run = validation.matching_run if decide_verdict(validation) == "conforms" else []
        if pair := order.find_clock_contradiction():
            problem = f"it does not advance from {pair[0].entry.at} to {pair[1].entry.at}"
            yield ClockUse.IGNORE, f"'{key}' may be a value's version, as {problem}; {hint}"
        elif pair := order.find_inversion([node.bound for node in run if node.bound]):
            problem = f"only it lets {pair[1].entry.at} match before {pair[0].entry.at}"
            yield ClockUse.IGNORE, f"'{key}' may be a timestamp or a value's version, and {problem}; {hint}"
    # Dropping the clocks allows more orders of the tracks, of which only an impossible one may match.
    if order.dropped_clocks and (order.clocks or len(order.tracks) > 1):
        yield (
            ClockUse.SALVAGE,
            f"the verdict depends on the clocks in '{order.dropped_clocks.key}', of which some are unusable",
        )
