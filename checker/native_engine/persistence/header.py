"""What the header of a checkpoint says about its query. Loading the file validates the header later."""

from __future__ import annotations

import json
import re
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import list_former_values, read_choices
from zabcheck.checker.errors import SHAPE_ERRORS
from zabcheck.checker.exploration.query import read_options
from zabcheck.checker.native_engine.persistence.cache import CHECKSUM_BYTES
from zabcheck.former_names import find_earlier_revision

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.query import Query

MAX_HEADER_BYTES = 1 << 20
SCOPE_PREFIX = "scope option "
# The version of every model in the release that wrote format 5.
HEADERLESS_MODEL_VERSION = 1
# These releases built other queries from the same arguments.
RELEASES_BEFORE_0_7 = re.compile(r"0\.[1-6]\.")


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


def describe_model_change(header: dict[str, Any], model: Model[Any]) -> str:
    """Return why the command that wrote a checkpoint may build another query today, or ``""``."""
    version, release = (
        header.get("model_version", HEADERLESS_MODEL_VERSION),
        header.get("zabcheck_version", ""),
    )
    if version != model.version:
        return f"model '{model.name}' has changed from version {version} to {model.version}"
    if revision := find_earlier_revision(_read_searched_scope(header), read_choices(model.scope)):
        return f"model '{model.name}' has changed since its revision {revision}"
    return f"zabcheck {release} wrote it" if RELEASES_BEFORE_0_7.match(release) else ""


def find_other_bounds(header: dict[str, Any], query: Query) -> dict[str, Any]:
    """Return the checkpoint's values of the options that ``query`` leaves unset and would otherwise change."""
    if header["bounds"]:
        stored, current = header["bounds"], read_options(query.scope)
    else:  # up to release 0.7.0, a checkpoint has only the scope of its own search, with the variants applied
        stored, current = _infer_bounds(header, query), read_options(query.varied_scope)
    return {
        name: value
        for name, value in (list_former_values(query.model.scope) | stored).items()
        if name in current and name not in query.given
        if type(value) is type(current[name]) and value != current[name]
    }


def _infer_bounds(header: dict[str, Any], query: Query) -> dict[str, Any]:
    """Return the options of ``query`` that the scope of a checkpoint's search determines."""
    searched, current = _read_searched_scope(header), read_options(query.scope)
    if query.options.compose and searched.get("phases") == "election":
        # The election part has its own bounds on faults and writes, and `--crashes` determines its rounds.
        searched = {name: searched[name] for name in searched.keys() & {"servers", "release"}}
    elif query.options.compose:
        searched.pop("election", None)  # the Zab part replaces it
    return {
        name: int(text) if isinstance(current.get(name), int) and re.fullmatch(r"-?\d{1,30}", text) else text
        for name, text in searched.items()
    }


def _read_searched_scope(header: dict[str, Any]) -> dict[str, str]:
    """Return the rendered fields of the scope that was searched."""
    described = header.get("query", {}).items()
    return {key.removeprefix(SCOPE_PREFIX): text for key, text in described if key.startswith(SCOPE_PREFIX)}
