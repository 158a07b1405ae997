"""Reads traces in the Informal Trace Format (ITF) of Apalache and Quint as `Step` events or as a step log.

A trace is a list of states, each a record of variables. A variable or the state's ``#meta`` names the transition
that led to it. Big integers, tuples, sets and maps are objects with a ``#`` key (Apalache ADR 015).

Against a model, Quint's ``Some(x)`` is read as ``x``.
"""

from collections.abc import Iterator
from typing import Any

import msgspec

from zabcheck.format_versions import EXPORT, TOOL_KEY, FormatVersionError
from zabcheck.formats.errors import UnreadableError
from zabcheck.input_limits import ITF_CONTAINERS, ITF_NESTING
from zabcheck.traces.event import Recording, Step
from zabcheck.traces.log_entry import EntryKind, LogEntry, Pairs, Rendered, StepLog
from zabcheck.traces.track import Track

# Variables or ``#meta`` fields that may name the transition, in order of preference.
ACTION_KEYS = ("mbt::actionTaken", "action_taken", "_action", "action", "actionTaken")
# Written by Quint's ``--mbt``: the nondeterministic choices of a step, each wrapped in an option.
NONDET_PICKS_KEY = "mbt::nondetPicks"
MAX_DEPTH = ITF_NESTING.maximum
INITIAL_TRANSITION = "init"


class _ItfTrace(msgspec.Struct):
    """The top-level object of an ITF file."""

    states: list[dict[str, Any]]
    vars: list[str] = []
    meta: Any = msgspec.field(default=None, name="#meta")


class _ExportedStep(msgspec.Struct):
    """The ``#meta`` of a state that zabcheck exported."""

    transition: str
    arguments: dict[str, str]
    choices: tuple[int, ...] | None


def _decode_trace(text: bytes, name: str) -> _ItfTrace:
    if text.count(b"{") + text.count(b"[") > ITF_CONTAINERS.maximum:
        raise UnreadableError(name, None, ITF_CONTAINERS.describe_excess("the file"))
    try:
        return msgspec.json.decode(text, type=_ItfTrace)
    except RecursionError:
        raise UnreadableError(name, None, ITF_NESTING.describe_excess("a value")) from None
    except (msgspec.MsgspecError, ValueError) as error:
        raise UnreadableError(name, None, f"invalid ITF trace: {error}") from error


def read_itf_log(text: bytes, name: str) -> StepLog:
    """Read a trace for validation against a model. The first state observes the initial state."""
    trace = _decode_trace(text, name)
    log = StepLog(header=_parse_header(trace, name), is_complete=True)
    for number, state in enumerate(trace.states):
        at = f"{name}, state {number}"
        entry = LogEntry(name, at, EntryKind.UNNAMED_STEP if number else EntryKind.OBSERVATION)
        try:
            if log.header:
                _fill_exported_entry(entry, state, has_action_field=trace.vars.count("action") > 1)
            else:
                _fill_entry(entry, state)
        except (ValueError, TypeError, msgspec.MsgspecError) as error:
            raise UnreadableError(at, None, str(error)) from error
        log.entries.append(entry)
    if not any(entry.state or entry.action for entry in log.entries):
        log.entries.clear()
    if (
        isinstance(trace.meta, dict)
        and list(trace.meta) == ["format", "description"]
        and trace.vars[:1] == ["action"]
    ):
        log.header = Recording(track="recording", seq=0, made_by="zabcheck")  # release 0.1.0 named no model
    return log


def _parse_header(trace: _ItfTrace, name: str) -> Recording | None:
    """Return the model and scope of a trace that zabcheck exported, or ``None`` for any other trace."""
    meta = trace.meta
    if not (isinstance(meta, dict) and TOOL_KEY in meta and "model" in meta):
        return None
    fields = {key: value for key, value in meta.items() if key in Recording.__struct_fields__}
    try:
        EXPORT.require_supported(meta.get(EXPORT.key))
        return msgspec.convert(
            fields | {"track": "recording", "seq": 0, "at": name, "made_by": "zabcheck"}, Recording
        )
    except FormatVersionError as error:
        raise UnreadableError(name, None, error.message, hint=error.hint) from None
    except msgspec.ValidationError as error:
        raise UnreadableError(name, "#meta", str(error)) from None


def _fill_exported_entry(entry: LogEntry, state: dict[str, Any], *, has_action_field: bool) -> None:
    entry.state = {
        label: Rendered(value) if isinstance(value, str) else _convert_value(value)
        for label, value in state.items()
        if label != "#meta" and (label != "action" or has_action_field)
    }
    if entry.kind is not EntryKind.OBSERVATION:
        step = msgspec.convert(state.get("#meta"), _ExportedStep)
        entry.kind, entry.action, entry.choices = EntryKind.STEP, step.transition, step.choices
        entry.arguments = {name: Rendered(text) for name, text in step.arguments.items()}


def _fill_entry(entry: LogEntry, state: dict[str, Any]) -> None:
    """Set the fields and the action. Choices and the fields of a variant count as arguments if their names fit."""
    entry.state = {key: _convert_value(value) for key, value in _list_variables(state)}
    action = _convert_value(_find_action(state))
    if not action or entry.kind is EntryKind.OBSERVATION:
        return
    payload: Any = None
    if isinstance(action, dict) and "tag" in action:
        action, payload = action["tag"], action.get("value")
    elif isinstance(action, dict):
        action, payload = action.pop("name", ""), action
    elif isinstance(action, list):
        action, *payload = action
    # Exports of releases up to 0.2.0 have the arguments in the name.
    entry.kind, entry.action = EntryKind.STEP, str(action).partition("(")[0]
    if isinstance(payload, dict):
        entry.other_keys = payload
    elif payload is not None:
        entry.arguments = (payload if isinstance(payload, list) else [payload]) or None
    entry.other_keys |= {
        key: _convert_value(value) for key, value in _list_picks(state.get(NONDET_PICKS_KEY))
    }


def _convert_value(value: Any, depth: int = 0) -> Any:
    """Convert an ITF value to plain JSON: tuples and sets to lists, maps to `Pairs`, and options to their content."""
    if depth > MAX_DEPTH:
        raise ValueError(ITF_NESTING.describe_excess("a value"))
    if isinstance(value, list):
        return [_convert_value(item, depth + 1) for item in value]
    if not isinstance(value, dict):
        return value
    if "#bigint" in value:
        return _parse_bigint(value["#bigint"])
    if tag := next((tag for tag in ("#tup", "#set", "#map") if tag in value), None):
        if not isinstance(items := _convert_value(value[tag], depth + 1), list):
            raise ValueError("#tup, #set and #map must contain a list")
        if tag == "#map" and not all(isinstance(pair, list) and len(pair) == 2 for pair in items):
            raise ValueError("#map must contain pairs")
        return Pairs(items) if tag == "#map" else items
    if value.keys() == {"tag", "value"} and value["tag"] in ("Some", "None"):
        return _convert_value(value["value"], depth + 1) if value["tag"] == "Some" else None
    return {key: _convert_value(item, depth + 1) for key, item in value.items()}


def _find_action(state: dict[str, Any]) -> Any:
    meta = state.get("#meta")
    containers = (state, meta if isinstance(meta, dict) else {})
    return next(
        (container[key] for key in ACTION_KEYS for container in containers if container.get(key)), None
    )


def _list_variables(state: dict[str, Any]) -> Iterator[tuple[str, Any]]:
    for key, value in state.items():
        if key not in (*ACTION_KEYS, NONDET_PICKS_KEY) and not key.startswith("#"):
            yield key, value


def read_itf_trace(text: bytes, name: str) -> Iterator[Step]:
    """Yield one step per state of the trace file ``name``. The first step leads to the initial state."""
    trace = _decode_trace(text, name)
    track = Track("model")
    for number, state in enumerate(trace.states):
        try:
            yield _build_step(track, state, number, f"{name}, state {number}")
        except (ValueError, TypeError) as error:
            raise UnreadableError(name, f"state {number}", str(error)) from error


def _build_step(track: Track, state: dict[str, Any], number: int, at: str) -> Step:
    """Convert the ITF state at index ``number`` to the step that led to it."""
    seen = {key: format_itf_value(value) for key, value in _list_variables(state)}
    transition, arguments = _parse_action(_find_action(state))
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
        raise ValueError(ITF_NESTING.describe_excess("a value"))
    if isinstance(value, dict) and "#bigint" in value:
        yield _parse_bigint(value["#bigint"])
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _extract_integers(item, depth + 1)
    elif isinstance(value, int) and not isinstance(value, bool):
        yield value


def _parse_nondet_picks(picks: Any) -> Iterator[tuple[str, str]]:
    """Yield (name, formatted value) for each choice made. Quint lists unused choices too, as ``None``."""
    return ((key, format_itf_value(value)) for key, value in _list_picks(picks))


def _list_picks(picks: Any) -> Iterator[tuple[str, Any]]:
    for key, value in picks.items() if isinstance(picks, dict) else ():
        if not (isinstance(value, dict) and "tag" in value):
            yield key, value
        elif value["tag"] == "Some":
            yield key, value.get("value")


def _parse_bigint(text: Any) -> int:
    """Parse the decimal string in a ``#bigint``. The length limit stays below Python's own for `int`."""
    if isinstance(text, str) and len(text) <= 4000:
        return int(text)
    raise ValueError("#bigint must contain a decimal number as a string")


def format_itf_value(value: Any, depth: int = 0) -> str:
    """Format an ITF value canonically: sets, maps and records are sorted, so equal values give equal text."""
    if depth > MAX_DEPTH:
        raise ValueError(ITF_NESTING.describe_excess("a value"))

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
