"""Differences between two shown values, in as few characters as say them.

Values arrive as text, as a trace stores them: tuples in ``⟨⟩``, sets in ``{}``, records as
``Name(field=value)``. A tuple that grew is shown as what was added, a set as what came and went, a record as
the fields that differ.
"""

from __future__ import annotations

from dataclasses import dataclass

OPENING_BRACKETS, CLOSING_BRACKETS = "⟨{([", "⟩})]"


@dataclass(frozen=True)
class BracketedValue:
    """A value with parts: what stands before its bracket, the brackets, and the parts."""

    prefix: str
    brackets: str
    parts: tuple[str, ...]

    def enclose(self, parts: tuple[str, ...]) -> str:
        """``parts`` in these brackets."""
        return self.brackets[0] + ", ".join(parts) + self.brackets[1]


def parse_bracketed(text: str) -> BracketedValue | None:
    """The group that ``text`` is, or ``None`` when it is not exactly one balanced group."""
    found = split_first_bracketed(text)
    return found[0] if found and not found[1] else None


def split_first_bracketed(text: str) -> tuple[BracketedValue, str] | None:
    """The first balanced group in ``text``, and the rest behind it; ``None`` if there is none."""
    start = next((i for i, character in enumerate(text) if character in OPENING_BRACKETS), None)
    if start is None:
        return None
    depth, begin, parts = 0, start + 1, []
    for i in range(start, len(text)):
        character = text[i]
        if character in OPENING_BRACKETS:
            depth += 1
        elif character in CLOSING_BRACKETS:
            depth -= 1
            if depth == 0:
                if text[begin:i]:
                    parts.append(text[begin:i])
                return BracketedValue(text[:start], text[start] + character, tuple(parts)), text[i + 1 :]
        elif depth == 1 and text.startswith(", ", i):
            parts.append(text[begin:i])
            begin = i + 2
    return None


def format_diff(before: str, after: str) -> str:
    """The difference between ``before`` and ``after``, or both where it is no shorter."""
    old, new = parse_bracketed(before), parse_bracketed(after)
    if old and new and (old.prefix, old.brackets) == (new.prefix, new.brackets):
        shown = None
        if old.brackets == "⟨⟩":
            shown = _diff_tuples(old, new)
        elif old.brackets == "{}":
            shown = _diff_sets(old, new)
        elif old.brackets == "()" and len(old.parts) == len(new.parts) > 1:
            shown = _diff_records(old, new)
        if shown:
            return shown
    return f"{before} → {after}"


def _diff_tuples(old: BracketedValue, new: BracketedValue) -> str | None:
    """The parts that left at the front and came at the end."""
    for gone in range(len(old.parts) + 1):
        kept = old.parts[gone:]
        if new.parts[: len(kept)] == kept and (kept or not old.parts or not new.parts):
            come = new.parts[len(kept) :]
            return " ".join(
                [f"-{old.enclose(old.parts[:gone])}"] * bool(gone) + [f"+{new.enclose(come)}"] * bool(come)
            )
    if len(old.parts) == len(new.parts):
        return _diff_single_element(old, new)
    return None


def _diff_single_element(old: BracketedValue, new: BracketedValue) -> str | None:
    changed = [i for i, (a, b) in enumerate(zip(old.parts, new.parts, strict=True)) if a != b]
    if len(changed) > 1:
        return None
    (i,) = changed
    return f"#{i + 1} {format_diff(old.parts[i], new.parts[i])}"


def _diff_sets(old: BracketedValue, new: BracketedValue) -> str | None:
    gone = tuple(part for part in old.parts if part not in new.parts)
    come = tuple(part for part in new.parts if part not in old.parts)
    if come and gone and len(gone) == len(old.parts):
        return None
    return " ".join([f"-{old.enclose(gone)}"] * bool(gone) + [f"+{new.enclose(come)}"] * bool(come))


def _diff_records(old: BracketedValue, new: BracketedValue) -> str | None:
    changed = []
    for a, b in zip(old.parts, new.parts, strict=True):
        if a != b:
            name, equals, value = a.partition("=")
            if not equals or not b.startswith(name + "="):
                return None
            changed.append(f"{name}: {format_diff(value, b[len(name) + 1 :])}")
    return f"{new.prefix}({', '.join(changed)})"


def abbreviate(text: str, width: int) -> str:
    """``text`` in at most ``width`` characters: inner groups give way first, then the end."""
    text = collapse_to_width(text, width)
    return text if len(text) <= width else text[: max(width - 1, 0)] + "…"


def collapse_to_width(text: str, width: int) -> str:
    """``text`` with ``…`` for as many inner groups as it takes to come down to ``width``, or for all."""
    for depth in range(_measure_nesting(text) - 1, -1, -1):
        if len(text) <= width:
            break
        text = _collapse_below_depth(text, depth)
    return text


def _measure_nesting(text: str) -> int:
    """The depth to which groups are nested in ``text``; -1 when it is a part cut out of one."""
    deepest = depth = 0
    for character in text:
        depth += (character in OPENING_BRACKETS) - (character in CLOSING_BRACKETS)
        deepest = max(deepest, depth)
    return -1 if depth else deepest


def _collapse_below_depth(text: str, limit: int) -> str:
    """``text`` with ``…`` for the content of every group more than ``limit`` deep."""
    shown, depth = [], 0
    for i, character in enumerate(text):
        if character in OPENING_BRACKETS:
            depth += 1
            if depth <= limit + 1:
                shown.append(character)
                if depth == limit + 1 and text[i + 1 : i + 2] not in CLOSING_BRACKETS:
                    shown.append("…")
        elif character in CLOSING_BRACKETS:
            if depth <= limit + 1:
                shown.append(character)
            depth -= 1
        elif depth <= limit:
            shown.append(character)
    return "".join(shown)
