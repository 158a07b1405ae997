"""Reads traces in the Informal Trace Format (ITF) of Apalache and Quint as `Step` events.

A trace is a list of states, each a record of variables. A variable or the state's ``#meta`` names the transition
that led to it. Big integers, tuples, sets and maps are objects with a ``#`` key (Apalache ADR 015).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import msgspec

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.event import Step
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Iterator

# Variables or ``#meta`` fields that may name the transition, in order of preference.
ACTION_KEYS = ("mbt::actionTaken", "action_taken", "_action", "action", "actionTaken")
# Written by Quint's ``--mbt``: the nondeterministic choices of a step, each wrapped in an option.
NONDET_PICKS_KEY = "mbt::nondetPicks"
MAX_DEPTH = 200
INITIAL_TRANSITION = "init"


class _ItfTrace(msgspec.Struct):
    """The top-level object of an ITF file."""

    states: list[dict[str, Any]]
    vars: list[str] = []


def read_itf_trace(text: bytes, name: str) -> Iterator[Step]:
    """Yield one step per state of the trace file ``name``. The first step leads to the initial state."""
    try:
        trace = msgspec.json.decode(text, type=_ItfTrace)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise UnreadableError(name, None, f"invalid ITF trace: {error}") from error
    track = Track("model")
    for number, state in enumerate(trace.states):
        try:
            yield _build_step(track, state, number, f"{name}, state {number}")
        except (ValueError, TypeError) as error:
            raise UnreadableError(name, f"state {number}", str(error)) from error


def _build_step(track: Track, state: dict[str, Any], number: int, at: str) -> Step:
    """Convert the ITF state at index ``number`` to the step that led to it."""
    meta = state.get("#meta")
    containers = (state, meta if isinstance(meta, dict) else {})
    action = next(
        (container[key] for key in ACTION_KEYS for container in containers if container.get(key)), None
    )
    seen = {
        key: format_itf_value(value)
        for key, value in state.items()
        if key not in (*ACTION_KEYS, NONDET_PICKS_KEY) and not key.startswith("#")
    }
    transition, arguments = _parse_action(action)
    choices = tuple(f"{key}={value}" for key, value in _parse_nondet_picks(state.get(NONDET_PICKS_KEY)))
    if not transition:
        transition = INITIAL_TRANSITION if number == 0 else ""
    return track.create_event(
        Step, at, transition=transition, arguments=arguments, choices=choices, seen=seen
    )


def _parse_action(action: Any) -> tuple[str, tuple[int, ...]]:
    """Return the name and integer arguments of an action, given as a string, variant, record or tuple."""
    if isinstance(action, dict) and "#tup" in action:
        action = action["#tup"]
    if isinstance(action, dict):
        name = action.get("tag", action.get("name", ""))
        rest = [value for key, value in action.items() if key not in ("tag", "name")]
        return str(name), tuple(_extract_integers(rest))
    if isinstance(action, list) and action:
        return str(action[0]), tuple(_extract_integers(action[1:]))
    return ("" if action is None else str(action)), ()


def _extract_integers(value: Any, depth: int = 0) -> Iterator[int]:
    """Yield all integers in a nested ITF value, from left to right."""
    if depth > MAX_DEPTH:
        raise ValueError("a value is nested too deeply")
    if isinstance(value, dict) and "#bigint" in value:
        yield _parse_bigint(value["#bigint"])
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _extract_integers(item, depth + 1)
    elif isinstance(value, int) and not isinstance(value, bool):
        yield value


def _parse_nondet_picks(picks: Any) -> Iterator[tuple[str, str]]:
    """Yield (name, formatted value) for each choice made. Quint lists unused choices too, as ``None``."""
    for key, value in picks.items() if isinstance(picks, dict) else ():
        if isinstance(value, dict) and "tag" in value:
            if value["tag"] == "Some":
                yield key, format_itf_value(value.get("value"))
        else:
            yield key, format_itf_value(value)


def _parse_bigint(text: Any) -> int:
    """Parse the decimal string in a ``#bigint``. The length limit stays below Python's own for `int`."""
    if isinstance(text, str) and len(text) <= 4000:
        return int(text)
    raise ValueError("#bigint must contain a decimal number as a string")


def format_itf_value(value: Any, depth: int = 0) -> str:
    """Format an ITF value canonically: sets, maps and records are sorted, so equal values give equal text."""
    if depth > MAX_DEPTH:
        raise ValueError("a value is nested too deeply")

    def format_items(values: Any) -> list[str]:
        if not isinstance(values, list):
            raise ValueError("#tup, #set and #map must contain a list")  # noqa: TRY004 - invalid input, not a programming error
        return [format_itf_value(v, depth + 1) for v in values]

    if isinstance(value, dict):
        if "#bigint" in value:
            return str(_parse_bigint(value["#bigint"]))
        if "#tup" in value:
            return f"({', '.join(format_items(value['#tup']))})"
        if "#set" in value:
            return f"{{{', '.join(sorted(format_items(value['#set'])))}}}"
        if "#map" in value:
            pairs = [format_items(pair) for pair in value["#map"]]
            if any(len(pair) != 2 for pair in pairs):
                raise ValueError("#map must contain pairs")
            return f"{{{', '.join(sorted(f'{key}: {item}' for key, item in pairs))}}}"
        if "#unserializable" in value:
            return str(value["#unserializable"])
        return f"{{{', '.join(f'{key}: {format_itf_value(item, depth + 1)}' for key, item in sorted(value.items()))}}}"
    if isinstance(value, list):
        return f"[{', '.join(format_items(value))}]"
    if isinstance(value, bool):
        return str(value).lower()
    return str(value)
