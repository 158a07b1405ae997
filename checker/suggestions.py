"""Spelling suggestions for unknown names."""

import inspect
import re
import traceback
from annotationlib import Format
from collections.abc import Iterable
from contextlib import suppress
from functools import reduce
from importlib import import_module
from typing import Any

from zabcheck.checker.errors import UsageError

ISSUE_NUMBER = re.compile(r"\d{2,}")
MAX_LISTED_NAMES = 12
UNEXPECTED_KEYWORD = re.compile(r"(?:.*<locals>\.)?([\w.]+)\(\) got an unexpected keyword argument '(\w+)'")


def format_suggestion(name: str, known: Iterable[str]) -> str:
    """Return the hint ``did you mean 'X'?`` for the most similar known name, or ``""`` if none is similar."""
    folded = {word.casefold(): word for word in known}
    if name.isdecimal() and (issues := [word for word in folded.values() if word.endswith(f"-{name}")]):
        return f"did you mean '{issues[0]}'?"
    # A name that differs only in its number refers to another issue; it is not a typo.
    numbered = {ISSUE_NUMBER.sub("0", word) for word in folded if ISSUE_NUMBER.search(word)}
    if ISSUE_NUMBER.sub("0", name.casefold()) in numbered:
        return ""
    from difflib import get_close_matches  # noqa: PLC0415 - needed only for an error

    matches = get_close_matches(name.casefold(), folded, n=1, cutoff=0.6)
    return f"did you mean '{folded[matches[0]]}'?" if matches else ""


def require_known(name: str, known: Iterable[str], noun: str, owner: str) -> None:
    """Raise `UsageError` unless ``name`` is in ``known``; the hint suggests a name or lists the known ones."""
    known = list(known)
    if name not in known:
        if len(known) > MAX_LISTED_NAMES:
            listing = f"there are {len(known)} valid names, such as {known[0]}"
        else:
            listing = f"choose from {', '.join(known)}" if known else "none is defined"
        raise UsageError(f"{owner} has no {noun} '{name}'", hint=format_suggestion(name, known) or listing)


def suggest_keyword(error: BaseException) -> str:
    """Return a hint if ``error`` is Python's `TypeError` for an unknown keyword argument; otherwise ``""``."""
    match = isinstance(error, TypeError) and UNEXPECTED_KEYWORD.match(str(error))
    if not match:
        return ""
    # The error names the callee but does not refer to it, so look it up as the caller would.
    first, *attributes = match[1].split(".")
    callees = [getattr(import_module("zabcheck.checker"), first, None)]
    for frame, _ in traceback.walk_tb(error.__traceback__):
        callees.insert(0, frame.f_locals.get(first, frame.f_globals.get(first)))
    for callee in callees:
        with suppress(AttributeError, TypeError, ValueError):
            function: Any = reduce(getattr, attributes, callee)
            parameters = inspect.signature(function, annotation_format=Format.FORWARDREF).parameters.values()
            known = [p.name for p in parameters if p.kind in (p.POSITIONAL_OR_KEYWORD, p.KEYWORD_ONLY)]
            if known := [name for name in known if name != "self"]:
                return format_suggestion(match[2], known) or f"choose from {', '.join(known)}"
    return ""
