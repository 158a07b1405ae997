"""Reads the servers' histories without checking any rule."""

from typing import TYPE_CHECKING

from zabcheck.traces.ingest.inventory import build_inventory
from zabcheck.traces.ingest.recording import merge_by_wall_clock
from zabcheck.traces.rules.base import ValidationContext

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.recording import OpenRecording


def read_histories(recording: OpenRecording) -> dict[int, ServerHistory]:
    """Return what the logs and the probes show about each server."""
    context = ValidationContext(recording.members, build_inventory(recording))
    handlers = context.histories.get_handlers()
    for event in merge_by_wall_clock(recording.read_server_logs(0)):
        context.gaps.log_tracks.setdefault(event.server, event.track)
        if handler := handlers.get(type(event)):
            handler(event)
        context.gaps.last_events[event.track] = event
    return context.histories.complete()
