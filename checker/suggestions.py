"""Guesses at the name that a mistyped one was to be."""

from __future__ import annotations

import re
from difflib import get_close_matches
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Iterable


ISSUE_NUMBER = re.compile(r"\d{2,}")
"""Digits that are a number rather than part of a name, such as that of an issue."""
MAX_LISTED_NAMES = 12
"""The most names that are listed where one is not known."""


def suggest_name(name: str, known: Iterable[str]) -> str:
    """``, did you mean …?`` when something is near enough, else nothing, such as for the number of another issue."""
    folded = {word.casefold(): word for word in known}
    if name.isdecimal() and (issues := [word for word in folded.values() if word.endswith(f"-{name}")]):
        return f", did you mean {issues[0]}?"
    numbered = {ISSUE_NUMBER.sub("0", word) for word in folded if ISSUE_NUMBER.search(word)}
    if ISSUE_NUMBER.sub("0", name.casefold()) in numbered:
        return ""
    near = get_close_matches(name.casefold(), folded, n=1, cutoff=0.6)
    return f", did you mean {folded[near[0]]}?" if near else ""


def require_known(name: str, known: Iterable[str], what: str, owner: str) -> None:
    """Refuse a ``name`` that ``owner`` does not have, with a guess or else with what there is."""
    known = list(known)
    if name not in known:
        some = ": " + (", ".join(known) or "none")
        others = some if len(known) <= MAX_LISTED_NAMES else f" {len(known)} others, such as {known[0]}"
        raise UsageError(f"{owner} has no {what} {name}{suggest_name(name, known) or f'; it has{others}'}")
