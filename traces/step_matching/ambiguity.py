"""Keeps a guess about the meaning of a key from deciding the verdict.

A key may be a logger's own, or else an argument, a field or a time. It may be an event's clock or a value's version.
The log is validated with the documented or likelier meaning first. If another meaning is plausible and does not give
the same verdict, the result is inconclusive.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from zabcheck.traces.step_matching.binding import ARGUMENT_HINT
from zabcheck.traces.step_matching.log_outcome import decide_verdict, quote_keys
from zabcheck.traces.step_matching.ordering import ClockUse
from zabcheck.traces.step_matching.other_times import iter_time_keys
from zabcheck.traces.step_matching.vector_clocks import CLOCK_KEY

if TYPE_CHECKING:
    from zabcheck.traces.step_matching.log_validation import LogValidation


def resolve_ambiguities(validation: LogValidation) -> LogValidation:
    """Return the validation to report. If only some interpretations fail, it is one of those, with `doubt` set."""
    verdict, binder, log = decide_verdict(validation), validation.binder, validation.log
    if verdict == "inconclusive":
        return validation
    if log.unread_files:
        validation.doubt = (
            f"a part of the trace was not read: {', '.join(log.unread_files)}; "
            "save it as plain UTF-8 text, or remove it"
        )
    elif doubt := binder.doubt or (verdict == "conforms" and binder.doubt_of_pass):
        validation.doubt = doubt
    elif verdict == "violates" and (dropped := validation.order.dropped_clocks):
        validation.doubt = (
            f"'{dropped.key}' cannot order the lines; correct it, or rename it if it is no vector clock"
        )
    elif verdict == "violates" and binder.ambiguous_keys:
        # An omitted argument matches any value, so a violation without it holds for every meaning of its key.
        other = validation.repeat(omits_ambiguous_arguments=True)
        if not other or decide_verdict(other) != verdict:
            keys = quote_keys(binder.ambiguous_keys)
            validation.doubt = f"{keys} may not be meant as the step's argument; {ARGUMENT_HINT}"
        elif _locate_failures(other) != _locate_failures(validation):
            validation = other
    stray = _list_stray_fields(validation) if verdict == "conforms" and not validation.doubt else {}
    if stray:
        validation = _compare_stray_fields(validation, stray)
    fields = {key for keys in stray.values() for key in keys}
    for changes, doubt, remedy in () if validation.doubt else _list_other_orders(validation, fields):
        other = validation.repeat(omits_ambiguous_arguments=verdict == "violates", **changes)
        if not other or decide_verdict(other) != verdict:
            return _report_doubt(validation, other, doubt, remedy)
        if verdict == "conforms" and other.interpretation.time_keys:
            validation = other  # its run does not rely on the freedom of lines without a time
    return validation


def _report_doubt(
    validation: LogValidation, other: LogValidation | None, doubt: str, remedy: str
) -> LogValidation:
    reported = other if other and decide_verdict(other) == "violates" else validation
    reported.doubt, reported.remedy = doubt, remedy
    return reported


def _list_stray_fields(validation: LogValidation) -> dict[str, list[str]]:
    """Return the keys outside ``state`` that are named like fields, by the location of their line."""
    lines = [(b.entry, b.arguments) for file in validation.order.files for b in file]
    lines += ((entry, {}) for _, entry in validation.log.unlabeled_lines)
    return {
        entry.at: list(stray)
        for entry, arguments in lines
        if entry.other_keys and (stray := validation.binder.find_stray_fields(entry, arguments))
    }


def _compare_stray_fields(validation: LogValidation, keys_by_line: dict[str, list[str]]) -> LogValidation:
    """Repeat a matching validation with the fields outside ``state``."""
    other = validation.repeat(reads_stray_fields=True)
    if other and other.is_matched:
        return other
    at = other.mismatch.bound.entry.at if other and other.mismatch else ""
    keys = quote_keys(keys_by_line.get(at) or {key: None for keys in keys_by_line.values() for key in keys})
    return _report_doubt(
        validation,
        other,
        f"the trace matches only if {keys} outside 'state' is not compared with the model's state",
        f"move {keys} into 'state', or rename what is no field of the model",
    )


def _locate_failures(validation: LogValidation) -> list[object]:
    run = validation.matching_run
    return [*((v.name, run[v.position].cut) for v in validation.violations), *(node.cut for node in run[-1:])]


def _list_other_orders(
    validation: LogValidation, fields: set[str]
) -> Iterator[tuple[dict[str, Any], str, str]]:
    """Yield each plausible other use of clocks and times, with the doubt and remedy if it changes the verdict."""
    order, conforms = validation.order, decide_verdict(validation) == "conforms"
    unclocked = {"clock_use": ClockUse.IGNORE}
    if order.clocks and (key := order.clocks.key) != CLOCK_KEY:
        hint = f"if it is the event's clock, name it '{CLOCK_KEY}', and otherwise 'version'"
        # Lines that the key makes concurrent allow more orders, so they can cause a pass, but no violation.
        run = validation.matching_run if conforms else []
        if pair := order.find_clock_contradiction():
            problem = f"it does not advance from {pair[0].entry.at} to {pair[1].entry.at}"
            yield unclocked, f"'{key}' may be a value's version, as {problem}; {hint}", ""
        elif pair := order.find_inversion([node.bound for node in run if node.bound]):
            problem = f"only it lets {pair[1].entry.at} match before {pair[0].entry.at}"
            yield unclocked, f"'{key}' may be a timestamp or a value's version, and {problem}; {hint}", ""
    # Dropping the clocks allows more orders of the tracks, of which only an impossible one may match.
    if order.dropped_clocks and (order.clocks or len(order.tracks) > 1):
        yield (
            {"clock_use": ClockUse.SALVAGE},
            f"the verdict depends on the clocks in '{order.dropped_clocks.key}', of which some are unusable",
            "",
        )
    # Times only restrict the interleavings of files. They can undo a violation only by reordering the nodes of a file.
    if conforms or any(len({str(bound.entry.node) for bound in file}) > 1 for file in order.files):
        for keys in iter_time_keys(order, fields, includes_counters=conforms and len(order.files) > 1):
            yield (
                {"time_keys": keys},
                f"'{keys[0]}' looks like the time of a line, and the verdict depends on ignoring it",
                "log the time of each line under the key 'time', as a number or an RFC 3339 timestamp",
            )
