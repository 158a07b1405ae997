"""Selects one source for each track when event files overlap with each other or with raw files.

Using both sources would duplicate every event. The first event file wins, because it is at least as detailed: it
was either converted from the raw files by ``zabcheck trace`` or written by zabcheck's own server. A skipped log may
come from another period, when other software ran in the same folder, so that server's log is marked as incomplete.

The status is at best inconclusive if a skipped disk has other transactions or snapshots than the event file, or
if a skipped client history has other operations.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import chain
from typing import TYPE_CHECKING

from msgspec import structs

from zabcheck.traces import jsonl
from zabcheck.traces.event import Missing, Record, Snapshot
from zabcheck.traces.readers.client_history import read_client_history
from zabcheck.traces.readers.disks.data_dir import read_data_dir
from zabcheck.traces.track import Track, is_disk_track, is_log_track

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.discovered_files import DiscoveredFiles


@dataclass
class SourceSelection:
    """The event file chosen for each track, and the sources skipped as duplicates."""

    # Track -> the first event file that contains it.
    track_sources: dict[str, str] = field(default_factory=dict)
    # (event file, track) pairs that duplicate another file.
    skipped: set[tuple[str, str]] = field(default_factory=set)
    # The files and folders of which some track is not read.
    superseded: set[str] = field(default_factory=set)
    notes: list[str] = field(default_factory=list)
    # One message for each skipped disk or history that differs from the event file, and so may be from another time.
    read_errors: list[str] = field(default_factory=list)
    # One event for each skipped server log.
    gaps: list[Missing] = field(default_factory=list)

    def read_events(self, sources: Iterable[Source]) -> Iterator[Base]:
        """Yield the gap markers, then the events of the event files without the duplicate tracks."""
        yield from self.gaps
        for source in sources:
            with source.open() as stream:
                for event in jsonl.read(stream, source.name):
                    if (source.name, event.track) not in self.skipped:
                        yield event

    def assign_tracks(self, sources: Iterable[Source]) -> None:
        """Assign each track to the first event file that has it.

        A later file that continues the track's sequence numbers is a further part of it; any other is a duplicate.
        """
        lengths: dict[str, int] = {}
        for source in sources:
            servers: dict[str, int | None] = {}
            with source.open() as stream:
                for event in jsonl.read(stream, source.name):
                    track = event.track
                    if track not in servers:
                        servers[track] = event.server
                        if event.seq < lengths.get(track, 0):
                            self.skipped.add((source.name, track))
                    if (source.name, track) not in self.skipped:
                        self.track_sources.setdefault(track, source.name)
                        lengths[track] = event.seq + 1
            for track, server in servers.items():
                if (source.name, track) in self.skipped and track != "recording":
                    self.report_skipped([source.name], track, server)

    def report_skipped(self, names: list[str], track: str, server: int | None = None) -> None:
        """Report that these files were skipped for ``track``: as a gap for a server log, otherwise as a note."""
        self.superseded.update(names)
        reason = (
            f"track {track} was read from {self.track_sources[track]}, "
            f"so the same track in {', '.join(names)} was ignored"
        )
        if is_disk_track(track):
            reason += "; remove the event file to compare the data trees, and to check the next start"
        if server is not None and is_log_track(track):
            seq = sum(gap.server == server for gap in self.gaps)
            self.gaps.append(Missing(track=f"s{server}/left/log", seq=seq, server=server, what=reason))
        else:
            self.notes.append(reason)


def select_sources(files: DiscoveredFiles) -> SourceSelection:
    """Choose a source for each track, and remove from ``files`` the raw files that event files supersede."""
    selection = SourceSelection()
    if len(files.event_files) == 1 and not (files.logs or files.disks or files.histories or files.captures):
        return selection
    selection.assign_tracks(files.event_files)
    for sid in [sid for sid in files.logs if f"s{sid}/log" in selection.track_sources]:
        rotation_groups = files.logs.pop(sid)
        selection.report_skipped(
            [s.name for sources in rotation_groups.values() for s in sources], f"s{sid}/log", sid
        )
    for sid in [sid for sid in files.disks if f"s{sid}/disk" in selection.track_sources]:
        folders, disk = files.disks.pop(sid), Track(f"s{sid}/disk", sid)
        selection.report_skipped(sorted(folders), disk.name)
        found = chain.from_iterable(read_data_dir(each, disk) for each in folders.values())
        stored = (each for each in selection.read_events(files.event_files) if each.server == sid)
        if _list_saved_zxids(found) != _list_saved_zxids(stored):
            selection.read_errors.append(
                f"{selection.track_sources[disk.name]} has other transactions or snapshots of server {sid} than "
                f"{', '.join(sorted(folders))}; validate only one of them"
            )
    for prefix, sources in (("client/", files.histories), ("wire", files.captures)):
        track = next((track for track in selection.track_sources if track.startswith(prefix)), None)
        if sources and track is not None:
            selection.report_skipped([s.name for s in sources], track)
            if sources is files.histories:
                selection.read_errors += _compare_histories(files, selection)
            sources.clear()
    return selection


def _compare_histories(files: DiscoveredFiles, selection: SourceSelection) -> Iterator[str]:
    """Yield an error for each client history that has an event which the event files lack."""

    def encode(event: Base) -> bytes:
        return jsonl.line(structs.replace(event, at=""))

    events = selection.read_events(files.event_files)
    stored = {encode(each) for each in events if each.track.startswith("client/")}
    for source in files.histories:
        with source.open() as stream:
            if not stored.issuperset(map(encode, read_client_history(stream, source.name))):
                yield f"{source.name} has other operations than the event file; validate only one of them"


def _list_saved_zxids(events: Iterable[Base]) -> set[tuple[type[Base], int]]:
    return {(type(each), each.zxid) for each in events if isinstance(each, Record | Snapshot)}
