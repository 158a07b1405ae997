"""The legend for state values, such as ``⟨1.1=-1⟩``. A page explains only the notation that its values use."""

import re
from collections.abc import Iterable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.reports.diagram.data import Diagram

# A pattern that detects the notation in "field = value" lines, an example, and its meaning.
_NOTATIONS = (
    (r"⟨", "⟨a, b⟩", "sequence"),
    (r"\{", "{a, b}", "set"),
    # A bare 2.1 could be a decimal number in another model.
    (r"\d\.\d+=-?\d|zxid.*\d\.\d", "2.1", "zxid (epoch 2, counter 1)"),
    (r"\d\.\d+=-?\d", "2.1=1", "transaction (zxid 2.1, value 1)"),
    (r"\b1\.(\d+)=-\1\b", "1.1=-1", "transaction of the initial history (negative value)"),
    (r"\d\.\d+=-?\d+ \(", "2.1=1 (3)", "transaction acknowledged by server 3"),
    (r"⟩ at \d+\.\d", "⟨…⟩ at 2.0", "log or data tree whose last zxid is recorded as 2.0"),
    (r"(?m)^ghosts\.", "ghosts", "history variables, used only to check properties"),
)


def explain_notation(fields: Iterable[tuple[str, str]]) -> list[tuple[str, str]]:
    """Return an example and its meaning for each notation in ``fields``, which are pairs of name and value."""
    text = "\n".join(f"{name} = {value}" for name, value in fields)
    return [(example, meaning) for pattern, example, meaning in _NOTATIONS if re.search(pattern, text)]


def explain_trace_notation(diagram: Diagram) -> list[tuple[str, str]]:
    """Explain the notation in all states of a model trace. A recording has no states."""
    if not diagram.is_model_trace:
        return []
    changes = ((change.field, change.after) for row in diagram.rows for change in row.changes)
    return explain_notation((*diagram.initial, *changes))
