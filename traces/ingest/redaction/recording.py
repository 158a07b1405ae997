"""Wraps a recording, so that its events, notes and errors are redacted."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, fields
from itertools import chain
from typing import TYPE_CHECKING, Any

from zabcheck.model import MODEL_NAMES
from zabcheck.traces.ingest.recording import OpenRecording
from zabcheck.traces.ingest.redaction.redactor import Redactor

if TYPE_CHECKING:
    from zabcheck.traces.event import Base

# The text fields of a recording that are not messages. Lock paths are redacted in their events. A model name is that
# of a shipped model, or appears only in an error.
INPUT_FIELDS = ("lock_paths", "model_name")


@dataclass(frozen=True)
class RedactedRecording(OpenRecording):
    """A recording whose event streams are redacted as they are read."""

    redactor: Redactor = field(default_factory=Redactor, kw_only=True)

    def read_declared_events(self) -> Iterator[Base]:
        return self.redactor.redact_events(super().read_declared_events())

    def read_stored_events(self, view: int | None = 0) -> Iterator[Base]:
        return self.redactor.redact_events(super().read_stored_events(view))

    def read_client_histories(self) -> Iterator[Base]:
        return self.redactor.redact_events(super().read_client_histories())

    def read_server_logs(self, view: int) -> list[Iterator[Base]]:
        return [self.redactor.redact_events(log) for log in super().read_server_logs(view)]

    def read_captures(self) -> Iterator[Base]:
        return self.redactor.redact_events(super().read_captures())

    def redact_znode_path(self, path: str) -> str:
        return self.redactor.redact_znode_path(path)

    def redact_file_path(self, path: str) -> str:
        return self.redactor.redact_file_path(path)

    def redact_host(self, host: str) -> str:
        return self.redactor.redact_host(host)

    def redact_message(self, text: str) -> str:
        return self.redactor.redact_text(text)

    def read_disks(self, *, has_runs: bool = False) -> list[Iterator[Base]]:  # noqa: ARG002 - each record is redacted
        return [self.redactor.redact_events(disk) for disk in super().read_disks()]


def redact_stream(recording: OpenRecording, events: Iterable[Base]) -> Iterable[Base]:
    """Redact events that were parsed directly from a recording's files, if the recording is redacted."""
    return recording.redactor.redact_events(events) if isinstance(recording, RedactedRecording) else events


def _list_paths(value: object) -> Iterator[str]:
    """Yield the paths in a field of `DiscoveredFiles`."""
    if isinstance(value, (dict, list)):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _list_paths(item)
    elif isinstance(name := getattr(value, "name", value), str) and name:
        yield name


def _redact_messages(value: Any, redactor: Redactor) -> Any:
    if type(value) is tuple:
        return tuple(_redact_messages(item, redactor) for item in value)
    return redactor.redact_text(value) if type(value) is str else value


def redact_recording(recording: OpenRecording, redactor: Redactor) -> RedactedRecording:
    """Return a redacted version of the recording. Every text field outside `INPUT_FIELDS` counts as a message."""
    files = recording.files
    redactor.has_model_steps = recording.model_name in MODEL_NAMES
    redactor.register_servers(chain(recording.members.sids, files.logs, files.disks))
    redactor.register_paths(_list_paths([getattr(files, item.name) for item in fields(files)]))
    for layout in recording.layouts.values():
        folders = [layout.unread, layout.assumed, *layout.copies, *layout.guessed_parts]
        redactor.register_paths(_list_paths(folders))
    redactor.register_data_files(_list_paths(files.disks))
    # The configured hosts get the first pseudonyms, in the order of their ids.
    servers = (*recording.ensemble.voters, *recording.ensemble.observers) if recording.ensemble else ()
    for server in servers:
        for address in server.addresses:
            redactor.redact_host(address.host)
    values = {item.name: getattr(recording, item.name) for item in fields(recording)}
    messages = {
        name: _redact_messages(value, redactor) for name, value in values.items() if name not in INPUT_FIELDS
    }
    return RedactedRecording(**values | messages, redactor=redactor)
