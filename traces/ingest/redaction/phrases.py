"""Phrases, which are message templates with typed slots, and the search for them in free text."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum
from functools import cached_property


class Slot(Enum):
    """The variable part of a phrase. The values are the placeholders of `parse_phrase`."""

    TEXT = "{}"  # may contain further phrases
    OPAQUE = "{opaque}"  # user data, which is never searched for phrases
    QUOTED = "{quoted}"  # the same, in the form of Python's ``repr``
    FIELD = "{field}"  # kept if it is the name of an event's field
    PATH = "{path}"
    HOST = "{host}"
    SESSION = "{session}"
    NUMBER = "{n}"  # a protocol number, a size or a version, which is kept
    HEX = "{hex}"
    SIDS = "{sids}"
    OWN_NUMBER = "{own}"  # kept if it is a number or a list of numbers, and otherwise like `TEXT`


NUMBER = r"(?:-?0x[0-9a-f]{1,16}|[0-9]\.[0-9]{1,2}\.[0-9]{1,2}|-?[0-9]{1,20}(?:,[0-9]{3})*(?:\.[0-9]{1,3})?)"
NUMBER_LIST = rf"{NUMBER}(?:(?:, | and ){NUMBER})*"
# The other slots match any text.
PATTERN_BY_SLOT = {
    Slot.NUMBER: NUMBER,
    Slot.HEX: "[0-9a-f]{1,16}",
    Slot.SESSION: "0x[0-9a-f]{1,16}",
    Slot.SIDS: r"[][0-9, ]*",
    Slot.QUOTED: r"""b?'(?:\\.|[^'\\])*'|b?"(?:\\.|[^"\\])*"|[^ ]*""",
}
# A phrase must be a whole clause, so that a few words in a path or in a user's sentence do not count as one.
CLAUSE_START = r"(?:\A|(?<=[:;,.] )|(?<=[(\[]))"
CLAUSE_END = r"(?=\Z|[:;,.!](?: |\Z)|[)\]]| [(\[-])"
SLOT_PATTERN = re.compile(f"({'|'.join(re.escape(slot.value) for slot in Slot)})")


@dataclass(frozen=True)
class Phrase:
    """Text that is known not to come from a user. Slots are never adjacent."""

    parts: tuple[str | Slot, ...]

    @cached_property
    def literals(self) -> tuple[str, ...]:
        """The fixed parts, longest first."""
        return tuple(sorted((part for part in self.parts if isinstance(part, str)), key=len, reverse=True))

    @cached_property
    def slots(self) -> tuple[Slot, ...]:
        """The slots, which correspond to the groups of `pattern`."""
        return tuple(part for part in self.parts if isinstance(part, Slot))

    @cached_property
    def pattern(self) -> re.Pattern[str]:
        """The regular expression. Atomic groups keep the time per starting position linear."""
        last = len(self.parts) - 1
        pattern, is_atomic = "", False
        for index, part in enumerate(self.parts):
            if isinstance(part, str):
                start = CLAUSE_START if index == 0 and part[0].isalnum() else ""
                end = CLAUSE_END if index == last and part[-1].isalnum() else ""
                pattern += f"{start}{re.escape(part)}{end}{')' * is_atomic}"
                is_atomic = False
            elif index in (0, last):
                pattern += _build_edge_pattern(part, is_first=index == 0)
            elif part in PATTERN_BY_SLOT:
                pattern += f"({PATTERN_BY_SLOT[part]})"
            else:
                pattern, is_atomic = f"{pattern}(?>(.*?)", True
        return re.compile(pattern, re.DOTALL)


def _build_edge_pattern(slot: Slot, *, is_first: bool) -> str:
    """Return the group for a slot at the start or end of a phrase. An empty group leaves the text to the caller."""
    if slot is Slot.TEXT:
        return "()"
    if slot is Slot.OWN_NUMBER:
        return rf"({CLAUSE_START}{NUMBER}|)" if is_first else rf"({NUMBER_LIST}(?![\w/.-])|)"
    if slot in PATTERN_BY_SLOT:
        return (
            rf"{CLAUSE_START}({PATTERN_BY_SLOT[slot]})" if is_first else rf"({PATTERN_BY_SLOT[slot]})(?!\w)"
        )
    return r"\A(.*?)" if is_first else "(.*)"


def parse_phrase(template: str) -> Phrase:
    """Parse a template in which placeholders such as ``{host}`` denote slots."""
    pieces = enumerate(SLOT_PATTERN.split(template))
    return Phrase(tuple(Slot(piece) if index % 2 else piece for index, piece in pieces if piece))


def select_candidates(text: str, phrases: Iterable[Phrase]) -> list[Phrase]:
    """Return the phrases whose fixed parts all occur in the text, with the most specific phrase first."""
    candidates = (
        phrase
        for phrase in phrases
        if phrase.literals[0] in text and all(literal in text for literal in phrase.literals)
    )
    return sorted(candidates, key=lambda phrase: sum(map(len, phrase.literals)), reverse=True)


def find_first_phrase(text: str, candidates: Iterable[Phrase]) -> tuple[Phrase, re.Match[str]] | None:
    """Return the leftmost match of any candidate. The earlier candidate wins a tie."""
    matches = ((phrase, match) for phrase in candidates if (match := phrase.pattern.search(text)))
    return min(matches, key=lambda pair: pair[1].start(), default=None)
