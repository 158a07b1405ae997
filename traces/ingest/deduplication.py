"""Accounts of the same thing: a recording in events, and artefacts of the same servers or another recording.

The first recording in events is taken, for it says more: `zabcheck trace` has read the artefacts, and a server of ours
writes more than a log has. To take both would be to see everything happen twice. But a log that is left may be of
another time, when other software ran in the same folder; so the log of its server is then known to be incomplete.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.traces import jsonl
from zabcheck.traces.event import Missing

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.discovery import DiscoveredFiles


@dataclass
class SourceSelection:
    """The recording that tells of each track, and the files that are left for that reason."""

    track_sources: dict[str, str] = field(default_factory=dict)
    """by track, the recording that tells of it: its first file"""
    skipped: set[tuple[str, str]] = field(default_factory=set)
    """files of recordings, each with a track that another one tells of"""
    notes: list[str] = field(default_factory=list)
    gaps: list[Missing] = field(default_factory=list)
    """servers whose log was left"""

    def read_events(self, sources: Iterable[Source]) -> Iterator[Base]:
        """The events of recordings, each track from one of them."""
        yield from self.gaps
        for source in sources:
            with source.open() as stream:
                for event in jsonl.read(stream, source.name):
                    if (source.name, event.track) not in self.skipped:
                        yield event

    def assign_tracks(self, sources: Iterable[Source]) -> None:
        """Look through recordings. Files in which the numbers of a track go on are parts of one."""
        length: dict[str, int] = {}
        for source in sources:
            servers: dict[str, int | None] = {}
            with source.open() as stream:
                for event in jsonl.read(stream, source.name):
                    track = event.track
                    if track not in servers:
                        servers[track] = event.server
                        if event.seq < length.get(track, 0):
                            self.skipped.add((source.name, track))
                    if (source.name, track) not in self.skipped:
                        self.track_sources.setdefault(track, source.name)
                        length[track] = event.seq + 1
            for track, server in servers.items():
                if (source.name, track) in self.skipped and track != "recording":
                    self.report_skipped([source.name], track, server)

    def report_skipped(self, names: Iterable[str], track: str, server: int | None = None) -> None:
        """Leave out these files' account of a track."""
        why = f"{', '.join(names)}: what it has of {track} is not used, since {self.track_sources[track]} tells of that"
        if server is not None and track.endswith("/log"):
            seq = sum(gap.server == server for gap in self.gaps)
            self.gaps.append(Missing(track=f"s{server}/left/log", seq=seq, server=server, what=why))
        else:
            self.notes.append(why)


def select_sources(found: DiscoveredFiles) -> SourceSelection:
    """Decide what is taken, and drop what is not from what was found."""
    accounts = SourceSelection()
    if len(found.event_files) == 1 and not (found.logs or found.disks or found.histories or found.captures):
        return accounts
    accounts.assign_tracks(found.event_files)
    for sid in [sid for sid in found.logs if f"s{sid}/log" in accounts.track_sources]:
        families = found.logs.pop(sid)
        accounts.report_skipped(
            (s.name for sources in families.values() for s in sources), f"s{sid}/log", sid
        )
    for sid in [sid for sid in found.disks if f"s{sid}/disk" in accounts.track_sources]:
        accounts.report_skipped(sorted(found.disks.pop(sid)), f"s{sid}/disk")
    for prefix, sources in (("client/", found.histories), ("wire", found.captures)):
        track = next((track for track in accounts.track_sources if track.startswith(prefix)), None)
        if sources and track is not None:
            accounts.report_skipped((s.name for s in sources), track)
            sources.clear()
    return accounts
