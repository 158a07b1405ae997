"""The names of servers in reports. The placeholder id of an anonymous server is never shown."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from zabcheck.model.formatting import join_with_and

if TYPE_CHECKING:
    from zabcheck.traces.results.incident import Incident


def format_sid(sid: int | None, unknown: str = "?") -> str:
    """Return a server id, which may be 0, or ``unknown`` for ``None``."""
    return unknown if sid is None else str(sid)


def name_server(sid: int, incident: Incident | None) -> str:
    """Return ``server 1``, or ``the server`` for one without an id."""
    return name_servers((sid,), incident)


def name_servers(sids: Sequence[int], incident: Incident | None) -> str:
    """Return ``server 1``, ``servers 1, 2 and 3``, or ``the server`` for one without an id."""
    known = [sid for sid in sids if incident is None or sid != incident.anonymous]
    names = f"server{'s' * (len(known) > 1)} {join_with_and(known)}" if known else "the server"
    return f"{names} and a server without an id" if 0 < len(known) < len(sids) else names
