"""Reads the query and the bounds in the header of a checkpoint. Loading the file validates the header later."""

import json
import re
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import list_former_values
from zabcheck.checker.errors import SHAPE_ERRORS
from zabcheck.checker.exploration.query import read_options
from zabcheck.checker.native_engine.persistence.cache import CHECKSUM_BYTES

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.exploration.query import Query

MAX_HEADER_BYTES = 1 << 20
SCOPE_PREFIX = "scope option "


def read_header(path: Path) -> dict[str, Any]:
    """Return the header of a checkpoint, or an empty dict if it has none that names a query."""
    with suppress(OSError, *SHAPE_ERRORS), path.open("rb") as file:
        file.readline(64)
        file.read(CHECKSUM_BYTES)
        header = dict(json.loads(file.readline(MAX_HEADER_BYTES)))
        query = {name: str(value) for name, value in dict(header["query"]).items()}
        return header | {"query": query, "bounds": dict(header.get("bounds", {}))}
    return {}


def read_model_name(path: Path) -> str | None:
    """Return the name of the model, or of the reduced form of a model, whose search a checkpoint holds."""
    name: str | None = read_header(path).get("query", {}).get("model")
    return name


def find_other_bounds(header: dict[str, Any], query: Query) -> dict[str, Any]:
    """Return the checkpoint's values of the options that ``query`` leaves unset and would otherwise change."""
    stored, current = header["bounds"] or _infer_bounds(header, query), read_options(query.scope)
    former = {
        name: value
        for name, value in list_former_values(query.model.scope).items()
        if SCOPE_PREFIX + name not in header["query"]
    }
    return {
        name: value
        for name, value in (former | stored).items()
        if name in current and name not in query.given
        if type(value) is type(current[name]) and value != current[name]
    }


def _infer_bounds(header: dict[str, Any], query: Query) -> dict[str, Any]:
    """Return the options that a checkpoint of release 0.7.0 or earlier determines. It has only the searched scope."""
    described = header["query"].items()
    searched = {
        key.removeprefix(SCOPE_PREFIX): text for key, text in described if key.startswith(SCOPE_PREFIX)
    }
    if query.options.compose:
        if searched.get("phases") == "election":
            return {}  # the election part lacks most bounds, and some of them would make another check
        searched.pop("election", None)  # the Zab part replaces it
    varied = read_options(query.varied_scope)
    # The stored value of an option that a variant changes is not the one that the user gave.
    kept = {name: value for name, value in read_options(query.scope).items() if value == varied[name]}
    return {
        name: int(text) if isinstance(kept[name], int) and re.fullmatch(r"-?\d{1,30}", text) else text
        for name, text in searched.items()
        if name in kept
    }
