"""Redacts events, errors and command lines. An event field without a policy is replaced entirely."""

import os
import re
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING, Any, Literal, get_args, get_origin, get_type_hints

from msgspec import structs

from zabcheck.checker.errors import CheckerError
from zabcheck.formats.transactions import fingerprint_bytes
from zabcheck.formats.wire.quorum_packets import TYPE_CODES
from zabcheck.model.properties import PROPERTIES
from zabcheck.traces import event as events
from zabcheck.traces.event import Hex, Operation, Record
from zabcheck.traces.ingest.redaction import known_text, own_text
from zabcheck.traces.ingest.redaction.free_text import TextRedactor
from zabcheck.traces.readers.client_history import is_no_node_error

if TYPE_CHECKING:
    from zabcheck.traces.event import Base

    FieldRedactor = Callable[["Redactor", Any], Any]

# Longer numbers, other than hexadecimal zxids, do not occur in the states of the shipped models.
LONG_NUMBER_PATTERN = re.compile(r"\d{5}")
ZXID_PATTERN = re.compile(r"\b0x[0-9a-f]{1,10}\b")
# The options of ``validate``, ``trace`` and ``explore`` whose values are numbers.
NUMERIC_OPTIONS = ("--max-seconds", "--max-memory", "--max-states", "--port")
LOCK_RECIPE = "lock="
# The unit of the Adler-32 half of a fingerprint.
CHECKSUM_UNIT = 1 << 32


class Redactor(TextRedactor):
    """A consistent mapping from hosts, paths, values and other user data to pseudonyms."""

    def __init__(self) -> None:
        super().__init__()
        # Whether the events are the steps of a shipped model, whose names and values must be kept.
        self.has_model_steps = False
        # By zxid: the fingerprint of a client's write, and that of its pseudonym.
        self._writes: dict[int, tuple[int, int]] = {}
        # The first value with a fingerprint shares its pseudonym with the records that have that fingerprint.
        self._claimed_fingerprints: set[int] = set()

    def redact_value(self, value: str) -> str:
        """Redact znode data. Different values get different pseudonyms, even if their checksums collide."""
        known, fingerprint = self._pseudonyms["value"], fingerprint_bytes(value.encode())
        if value not in known and fingerprint not in self._claimed_fingerprints:
            self._claimed_fingerprints.add(fingerprint)
            known[value] = self.assign_pseudonym("value", fingerprint)
        return self.assign_pseudonym("value", value)

    def redact_checksum(self, checksum: Hex) -> Hex:
        """Map a value's checksum to the checksum of its pseudonym. The checksum of empty data is unchanged."""
        if not checksum % CHECKSUM_UNIT:
            return checksum
        return Hex(fingerprint_bytes(self.assign_pseudonym("value", int(checksum)).encode()))

    def redact_model_text(self, text: str) -> str:
        """Keep a name or a formatted value that a shipped model can produce."""
        if self.has_model_steps:
            rest = ZXID_PATTERN.sub("", text)
            words = own_text.WORD_PATTERN.findall(rest)
            if own_text.extract_model_words().issuperset(words) and not LONG_NUMBER_PATTERN.search(rest):
                return text
        return self.assign_pseudonym("text", text)

    def redact_track(self, track: str) -> str:
        """Redact a track name. The tracks of a model are named after its actors."""
        if self.has_model_steps and track.endswith("/steps"):
            return f"{self.redact_model_text(track.removesuffix('/steps'))}/steps"
        return super().redact_track(track)

    def redact_unlisted(self, value: Any) -> Any:
        """Replace every string and number in a value that has no policy."""
        match value:
            case None | bool():
                return value
            case int() | float():
                return type(value)(self.assign_ordinal("number", value))
            case tuple() | list() | frozenset():
                return type(value)(map(self.redact_unlisted, value))
            case dict():
                return {self.redact_unlisted(key): self.redact_unlisted(item) for key, item in value.items()}
            case _:
                return self.assign_pseudonym("text", str(value))

    def redact_events(self, stream: Iterable[Base]) -> Iterator[Base]:
        """Yield redacted copies of the events. An error from reading them is redacted too."""
        with self.redact_errors():
            for event in stream:
                changes = {
                    name: redact(self, value)
                    for name, redact in _list_field_redactors(type(event))
                    if (value := getattr(event, name))
                }
                if "value" in changes:
                    self._preserve_write_comparison(event, changes)
                yield structs.replace(event, **changes)

    def _preserve_write_comparison(self, event: Base, changes: dict[str, Any]) -> None:
        """Make a record's checksum match that of the write with its zxid exactly if the originals match.

        Adler-32 collides often on short text, both among values and among pseudonyms.
        """
        if isinstance(event, Operation) and event.zxid is not None and event.value:
            self._writes[event.zxid] = (
                fingerprint_bytes(event.value.encode()),
                fingerprint_bytes(changes["value"].encode()),
            )
        elif isinstance(event, Record) and event.zxid in self._writes:
            original, redacted = self._writes[event.zxid]
            if event.value == original:
                changes["value"] = Hex(redacted)
            elif changes["value"] == redacted:
                changes["value"] = Hex(redacted + CHECKSUM_UNIT)

    @contextmanager
    def redact_errors(self) -> Iterator[None]:
        """Redact the message and hint of a `CheckerError` that leaves the block, and drop its causes."""
        try:
            yield
        except CheckerError as error:
            error.args, error.hint = (self.redact_text(error.message),), self.redact_text(error.hint)
            raise error from None

    def redact_arguments(self, arguments: Sequence[str]) -> list[str]:
        """Redact the arguments of a command, without its name. They must have passed the command's parser."""
        redacted, option, has_options = [], "", True
        for word in arguments:
            if has_options and word.startswith("--") and " " not in word.partition("=")[0]:
                name, equals, value = word.partition("=")
                redacted.append(f"{name}={self._redact_argument(name, value)}" if equals else word)
                option, has_options = "" if equals else word, word != "--"
            else:
                redacted.append(self._redact_argument(option, word))
                option = ""
        return redacted

    def _redact_argument(self, option: str, value: str) -> str:
        """Redact the word after ``option``, which may be a flag or empty."""
        if option in NUMERIC_OPTIONS:
            return value
        if option == "--release":
            return self.redact_release(value)
        if option == "--recipe":
            return LOCK_RECIPE + self.redact_znode_path(value.removeprefix(LOCK_RECIPE))
        return self.redact_file_path(value)


def _keep_if_in(names: Container[str], kind: str) -> FieldRedactor:
    return lambda redactor, name: name if name in names else redactor.assign_pseudonym(kind, name)


def _replace_as(kind: str) -> FieldRedactor:
    return lambda redactor, name: redactor.assign_pseudonym(kind, name)


def _redact_znode_paths(redactor: Redactor, paths: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(map(redactor.redact_znode_path, paths))


def _redact_packet_type(redactor: Redactor, name: str) -> str:
    is_known = name in TYPE_CODES or re.fullmatch("-?[0-9]{1,3}", name)
    return name if is_known else redactor.assign_pseudonym("type", name)


def _redact_model_values(redactor: Redactor, values: Any) -> Any:
    """Redact the names and values of a model's run. In an ITF trace, all of them are the user's."""
    if not redactor.has_model_steps:
        return redactor.redact_unlisted(values)

    def redact(value: str | int) -> str | int:
        return redactor.redact_model_text(value) if isinstance(value, str) else value

    if isinstance(values, dict):
        return {redact(key): redact(value) for key, value in values.items()}
    return tuple(map(redact, values))


def _redact_client_error(redactor: Redactor, error: str) -> str:
    known = redactor.redact_class_name(error) or ("NoNode" if is_no_node_error(error) else None)
    return known or redactor.assign_pseudonym("error", error)


def _redact_probes(redactor: Redactor, probes: Iterable[events.Probe]) -> tuple[events.Probe, ...]:
    return tuple(
        structs.replace(
            probe,
            release=probe.release and redactor.redact_release(probe.release),
            at=probe.at and redactor.redact_file_path(probe.at),
        )
        for probe in probes
    )


# By event class and field name. A subclass inherits the policies of its bases.
FIELD_REDACTORS: dict[type[Base], dict[str, FieldRedactor]] = {
    events.Base: {"track": Redactor.redact_track, "at": Redactor.redact_location},
    events.Recording: {
        "release": Redactor.redact_release,
        **dict.fromkeys(("last_probes", "served_probes"), _redact_probes),
        "surviving_archive": lambda redactor, archive: (redactor.redact_file_path(archive[0]), archive[1]),
        "made_by": _keep_if_in(known_text.EVENT_WRITERS, "tool"),
        **dict.fromkeys(("model", "violates"), Redactor.redact_model_text),
        **dict.fromkeys(("bounds", "variants", "file_options", "initial"), _redact_model_values),
    },
    events.Unrecognised: {"what": Redactor.redact_text},
    events.Missing: {"what": Redactor.redact_text},
    events.Started: {"release": Redactor.redact_release},
    events.Refused: {"reason": Redactor.redact_reason},
    events.Exited: {"reason": Redactor.redact_reason},
    events.Warned: {"text": Redactor.redact_message},
    events.Connected: {"address": Redactor.redact_address},
    events.LearnerCame: {"address": Redactor.redact_address},
    events.LearnerLost: {"address": Redactor.redact_address},
    events.Handshake: {"address": Redactor.redact_address},
    events.Unreached: {
        "address": Redactor.redact_address,
        "reason": lambda redactor, text: redactor.redact_reason(text, known_text.UNREACHED_KEYWORDS),
    },
    events.Left: {"reason": lambda redactor, text: redactor.redact_reason(text, known_text.LEFT_KEYWORDS)},
    events.Disconnected: {"reason": Redactor.redact_reason},
    events.SnapshotTaken: {"file": Redactor.redact_snapshot_name},
    events.Alarm: {"text": Redactor.redact_reason},
    events.Image: {"name": _replace_as("copy")},
    events.Record: {
        "session": Redactor.redact_session,
        "path": Redactor.redact_znode_path,
        "value": Redactor.redact_checksum,
        "made": _redact_znode_paths,
        "gone": _redact_znode_paths,
    },
    events.Sent: {"connection": Redactor.redact_track, "type": _redact_packet_type},
    events.Closed: {"connection": Redactor.redact_track},
    events.Operation: {
        "client": _replace_as("client"),
        "op": _keep_if_in(known_text.OPERATIONS, "op"),
        "gone": _redact_znode_paths,
        "path": Redactor.redact_znode_path,
        "value": Redactor.redact_value,
        "error": _redact_client_error,
        "session": Redactor.redact_session,
    },
    events.Claim: {
        "client": _replace_as("client"),
        "belief": _replace_as("belief"),
        "of": Redactor.redact_znode_path,
        "session": Redactor.redact_session,
        "promise": _keep_if_in(PROPERTIES, "property"),
    },
    events.Lock: {"path": Redactor.redact_znode_path},
    events.SessionState: {
        "client": _replace_as("client"),
        "state": _keep_if_in(known_text.SESSION_STATES, "state"),
        "session": Redactor.redact_session,
    },
    events.Step: {
        "transition": Redactor.redact_model_text,
        **dict.fromkeys(("arguments", "choices", "seen"), _redact_model_values),
    },
}
# The numeric fields that are kept: ids of servers, zxids, epochs, times, counts and checksums of transactions.
PROTOCOL_NUMBERS = frozenset(
    """seq server wall schema voters observers groups weights logs last code milliseconds count zxid digest sender
    leader epoch round version to peer learner max_committed min_committed last_processed peer_last supporters body
    log_ends event_count skipped snapshot digest_zxid type cxid accepted current pending start end seen mzxid czxid
    token position model_version occurrences bare_body tree_faults refuted_mismatches info_logs""".split()  # noqa: SIM905
)


def _is_composed_of(annotation: Any, types: tuple[type, ...]) -> bool:
    """Return whether a field can hold only constants of the schema and values of the given types."""
    if get_origin(annotation) is Literal or annotation in (type(None), ..., *types):
        return True
    arguments = get_args(annotation)
    return bool(arguments) and all(_is_composed_of(argument, types) for argument in arguments)


@cache
def _list_field_redactors(kind: type[Base]) -> tuple[tuple[str, FieldRedactor], ...]:
    """Return the fields of an event class that are not kept as they are, each with its policy."""
    policies = {
        name: redact
        for base in reversed(kind.__mro__)
        for name, redact in FIELD_REDACTORS.get(base, {}).items()
    }
    annotations = get_type_hints(kind)
    return tuple(
        (name, policies.get(name, Redactor.redact_unlisted))
        for name in kind.__struct_fields__
        if name in policies
        or not _is_composed_of(
            annotations[name], (bool, int, float, Hex) if name in PROTOCOL_NUMBERS else (bool,)
        )
    )


def redact_error_message(message: str, arguments: Iterable[str]) -> str:
    """Redact an error message. Those of the command-line ``arguments`` that exist are recognized as paths."""
    redactor = Redactor()
    redactor.register_paths(argument for argument in arguments if argument and os.path.lexists(argument))
    return redactor.redact_text(message)
