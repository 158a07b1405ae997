"""Cached gate results, for shipped models and recordings."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING, Any

from zabcheck.checker.native_engine.persistence.cache import GATE_RESULTS, make_key
from zabcheck.gate.inputs import are_unchanged
from zabcheck.gate.process import runs_user_code

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.gate.inputs import Input
    from zabcheck.gate.matrix import GateCheck

# The parts of a result that expectations and reports use.
STORED_KEYS = (
    "vacuous",
    "bounds",
    "status",
    "verdict",
    "properties",
    "property_aliases",
    "reason",
    "headline",
    "evidence",
)


def make_result_key(check: GateCheck, folder: Path) -> str | None:
    """Return the key of a check that runs in ``folder``, or ``None`` if its result must not be cached."""
    if check.command[0] == "bugs":  # the JVMs' inputs cannot be observed
        return None
    if runs_user_code(check.command) or "--no-cache" in check.command:
        return None
    return make_key(check.command, folder.resolve(), sys.prefix)


def load_result(key: str, folder: Path) -> dict[str, Any] | None:
    """Return the cached result if all inputs of its run are unchanged."""
    content = GATE_RESULTS.load(key)
    if content is None:
        return None
    entry = json.loads(content)
    return dict(entry["result"]) if are_unchanged(entry["inputs"], folder) else None


def store_result(key: str, result: dict[str, Any], inputs: list[Input]) -> None:
    """Cache a result together with the inputs of its run."""
    stored = {name: result[name] for name in STORED_KEYS if name in result}
    GATE_RESULTS.store(key, json.dumps({"result": stored, "inputs": inputs}).encode())
