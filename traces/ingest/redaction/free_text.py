"""Redacts free text: known phrases are kept, and everything between them becomes a pseudonym."""

import builtins
import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, Literal, get_args

from zabcheck.model.properties import PROPERTIES
from zabcheck.model.zookeeper.catalog.versions import RELEASE_NAMES
from zabcheck.traces.event import Event, Hex
from zabcheck.traces.ingest.redaction import java_exceptions, known_text, own_text
from zabcheck.traces.ingest.redaction.phrases import (
    NUMBER_LIST,
    Slot,
    find_first_phrase,
    select_candidates,
)
from zabcheck.traces.ingest.redaction.pseudonyms import (
    ADDRESS_PATTERN,
    FILE_SUFFIX_PATTERN,
    POSITION_SUFFIX_PATTERN,
    STANDARD_FILE_PATTERN,
    TRACK_ROOT_PATTERN,
    PseudonymTable,
)

if TYPE_CHECKING:
    from zabcheck.traces.ingest.redaction.phrases import Phrase

# The source of a text: zabcheck, a server, or a server's warning, of which a log can have any number.
Origin = Literal["zabcheck", "server", "warning"]

IPV6_GROUP = "[0-9a-fA-F]{0,4}"
IP_ADDRESS = rf"(?:[0-9]{{1,3}}\.){{3}}[0-9]{{1,3}}|\[?(?:{IPV6_GROUP}:){{2,7}}{IPV6_GROUP}(?:%\w+)?\]?"
QUALIFIED_HOSTNAME = r"[\w*-]+(?:\.[\w-]+)*\.[A-Za-z]{2,}"
HOST_PATTERN = re.compile(rf"(?:[\w.-]*/)?(?:{IP_ADDRESS})|{QUALIFIED_HOSTNAME}")
PATH_PATTERN = re.compile(r"(?:\.{0,2}/|[A-Za-z]:\\).*|\S*[/\\]\S*", re.DOTALL)
# Separators between the clauses of a message. They are the only characters of unknown text that are kept.
SEPARATOR_PATTERN = re.compile(
    r"((?:, (?!(?:frame|line|entry|state) [0-9])|[:;.!] | and | \(|\)(?= |\Z)|[()'\[\]]\Z)+"
    r"|\A[ :;,.!()'\[\]]+(?![/.])|[ :;,.!]+\Z)"
)
EXCEPTION_PATTERN = re.compile(r"(?:(\S*)\.)?([^\s.]*?(Exception|Error))")
NUMBER_LIST_PATTERN = re.compile(NUMBER_LIST)
VARIABLE_PART_PATTERN = re.compile(r"0x[0-9a-f]+|\d+")
# The number of pseudonyms for warnings.
MAX_MESSAGES = 1000
# In characters. Text beyond this length is not searched for phrases.
MAX_SEARCHED_LENGTH = 2000
MAX_NESTING = 8
EVENT_FIELDS = frozenset(name for kind in get_args(Event) for name in kind.__struct_fields__)


class TextRedactor(PseudonymTable):
    """A pseudonym table that also redacts messages."""

    def __init__(self) -> None:
        super().__init__()
        self._redact_cached = lru_cache(MAX_MESSAGES)(self._redact_server_message)

    def redact_text(self, text: str) -> str:
        """Redact one of zabcheck's own messages, such as a note or an error."""
        phrases = (*own_text.extract_phrases(own_text.MESSAGE_SOURCES), *known_text.LIBRARY_PHRASES)
        return self._redact_phrases(text, select_candidates(text, phrases), "zabcheck")

    def redact_reason(self, text: str, keywords: Mapping[re.Pattern[str], str] | None = None) -> str:
        """Redact a server's error. Different errors stay different, and ``keywords`` extend `known_text.KEYWORDS`."""
        return self._redact_cached(text, "server", tuple((keywords or {}).items()))

    def redact_message(self, text: str) -> str:
        """Redact a server's warning. Warnings that differ only in numbers share a pseudonym."""
        return self._redact_cached(text, "warning", ())

    def redact_class_name(self, name: str) -> str | None:
        """Redact the name of an exception class, or return ``None`` if ``name`` does not look like one."""
        if name in java_exceptions.QUALIFIED_NAMES or name in known_text.CLIENT_ERRORS:
            return name
        if not (match := EXCEPTION_PATTERN.fullmatch(name)) or "/" in name:
            return None
        package, simple_name, suffix = match.groups()
        if simple_name in java_exceptions.SIMPLE_NAMES or hasattr(builtins, simple_name):
            return (
                simple_name
                if package is None
                else f"{self.assign_pseudonym('package', package)}.{simple_name}"
            )
        # The suffix tells the rules that this is a class, and whether the message is a host name.
        suffix = "UnknownHostException" if name.endswith("UnknownHostException") else suffix
        return f"{self.assign_pseudonym('class', name)}-{suffix}"

    def _redact_server_message(
        self, text: str, origin: Origin, keywords: tuple[tuple[re.Pattern[str], str], ...]
    ) -> str:
        name, colon, message = text.partition(": ")
        redacted_name = self.redact_class_name(name)
        if redacted_name is None:
            prefix, searched, redacted = "", text, self._redact_server_phrases(text, origin)
        elif not message:
            prefix, searched, redacted = "", name.rpartition(".")[2], redacted_name
        elif name.endswith("UnknownHostException"):
            host, colon, rest = message.partition(": ")
            return f"{redacted_name}: {self.redact_address(host)}{colon}{self._redact_server_phrases(rest, origin)}"
        else:
            prefix, searched, redacted = (
                f"{redacted_name}: ",
                message,
                self._redact_server_phrases(message, origin),
            )
        for pattern, template in (*known_text.KEYWORDS.items(), *keywords):
            if (match := pattern.search(searched[:MAX_SEARCHED_LENGTH])) and not pattern.search(redacted):
                redacted += f" ({match.expand(template)})"
        return prefix + redacted

    def _redact_server_phrases(self, text: str, origin: Origin) -> str:
        if text in PROPERTIES:
            return text
        candidates = select_candidates(text, known_text.SERVER_PHRASES)
        if origin == "server" and find_first_phrase(text[:MAX_SEARCHED_LENGTH], candidates) is None:
            candidates = select_candidates(text, own_text.extract_phrases(own_text.REFERENCE_SERVER_SOURCES))
        return self._redact_phrases(text, candidates, origin)

    def _redact_phrases(self, text: str, candidates: Sequence[Phrase], origin: Origin, depth: int = 0) -> str:
        """Keep the fixed parts of the phrases in the text, and redact their slots and the text around them."""
        output, end = [], MAX_SEARCHED_LENGTH if depth < MAX_NESTING else 0
        while text not in self._known_paths and (found := find_first_phrase(text[: max(end, 0)], candidates)):
            phrase, match = found
            output.append(self._redact_unknown(text[: match.start()], origin))
            values = iter(match.groups())
            output += (
                part
                if isinstance(part, str)
                else self._redact_slot(part, next(values), candidates, origin, depth)
                for part in phrase.parts
            )
            text, end = text[match.end() :], end - match.end()
        return "".join([*output, self._redact_unknown(text, origin)])

    def _redact_slot(
        self, slot: Slot, value: str, candidates: Sequence[Phrase], origin: Origin, depth: int
    ) -> str:
        is_kept = (
            slot in (Slot.NUMBER, Slot.HEX, Slot.SIDS)
            or (slot is Slot.FIELD and value in EVENT_FIELDS)
            or (
                slot is Slot.OWN_NUMBER
                and NUMBER_LIST_PATTERN.fullmatch(value)
                and value not in self._known_paths
            )
        )
        if is_kept or not value:
            return value
        match slot:
            case Slot.SESSION:
                redacted = str(self.redact_session(Hex(value, 16)))
            case Slot.HOST:
                redacted = self.redact_address(value)
            case Slot.PATH:
                redacted = self.redact_file_path(value)
            case Slot.QUOTED:
                redacted = f"'{self._assign_text_pseudonym(value, origin)}'"
            case Slot.OPAQUE | Slot.FIELD:
                redacted = self._redact_name(value, origin) or self._assign_text_pseudonym(value, origin)
            case _:
                redacted = self._redact_phrases(value, candidates, origin, depth + 1)
        return redacted

    def _redact_unknown(self, text: str, origin: Origin) -> str:
        """Replace text that contains no known phrase. Adjacent clauses without a recognized form share a pseudonym."""
        if text in self._known_paths:
            return self.redact_file_path(text)
        if len(text) > MAX_SEARCHED_LENGTH:
            return self._assign_text_pseudonym(text, origin)
        clauses_and_separators = SEPARATOR_PATTERN.split(text)
        # ``unknown`` is the current run of unknown clauses, and ``separator`` is the text after that run.
        output = unknown = separator = ""
        for index, piece in enumerate(clauses_and_separators):
            if index % 2 and piece.startswith(")") and unknown.count("(") > unknown.count(")"):
                unknown, separator = f"{unknown}{separator})", piece[1:]
            elif index % 2 or not piece:
                separator += piece
            elif name := self._redact_name(piece, origin):
                output += (unknown and self._assign_text_pseudonym(unknown, origin)) + separator + name
                unknown = separator = ""
            elif unknown:
                unknown, separator = unknown + separator + piece, ""
            else:
                output, unknown, separator = output + separator, piece, ""
        return output + (unknown and self._assign_text_pseudonym(unknown, origin)) + separator

    def _redact_name(self, text: str, origin: Origin) -> str | None:
        """Redact a clause that is a known name, a path or an address. Return ``None`` for any other."""
        path = POSITION_SUFFIX_PATTERN.sub("", text)
        if text in self._known_paths or path in self._known_paths:
            return self.redact_location(text)
        if origin == "zabcheck" and (name := self._redact_own_name(text)):
            return name
        if name := self.redact_class_name(text):
            return name
        is_file = FILE_SUFFIX_PATTERN.search(path) or STANDARD_FILE_PATTERN.fullmatch(path)
        host, unresolved, _ = ADDRESS_PATTERN.fullmatch(text).groups()  # type: ignore[union-attr]
        if (
            unresolved
            or host.lower() in self._pseudonyms["host"]
            or (HOST_PATTERN.fullmatch(host) and not is_file)
        ):
            return self.redact_address(text)
        if origin == "zabcheck" and (is_file or PATH_PATTERN.fullmatch(path)):
            return self.redact_location(text)
        return self.redact_file_path(text) if origin == "server" and PATH_PATTERN.fullmatch(text) else None

    def _redact_own_name(self, text: str) -> str | None:
        """Keep the name of a release, an option, a JSON type or a setting, and redact that of a track."""
        is_known = text in RELEASE_NAMES or text in own_text.extract_option_names()
        if is_known or known_text.OWN_NAME_PATTERN.fullmatch(text):
            return text
        root, slash, _ = text.partition("/")
        if slash and TRACK_ROOT_PATTERN.fullmatch(root) and text.endswith(("/log", "/disk", "/steps")):
            return self.redact_track(text)
        return None

    def _assign_text_pseudonym(self, text: str, origin: Origin) -> str:
        if origin != "warning":
            return self.assign_pseudonym("text" if origin == "zabcheck" else "reason", text)
        key, known = VARIABLE_PART_PATTERN.sub("", text), self._pseudonyms["message"]
        return (
            self.assign_pseudonym("message", key) if key in known or len(known) < MAX_MESSAGES else "message"
        )
