"""Tells the earlier of two archives of an ensemble from the later one, by the times of their probes.

The earlier archive supplies only copies of the disks, and probes. Its logs and configuration describe a past state,
so they are validated apart, to find out whether it had already lost a commit.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.format_versions import ARCHIVE_MARKER
from zabcheck.formats.disk.epoch_files import EPOCH_FILES, MYID
from zabcheck.formats.streams.source import escape_unprintable
from zabcheck.formats.zxids import parse_zxid_from_name
from zabcheck.traces.ingest.archive_marker import check_and_drop_markers
from zabcheck.traces.ingest.config_files import read_config_files, select_latest_ensembles
from zabcheck.traces.ingest.discovery import discover_files
from zabcheck.traces.ingest.disk_guesses import find_layouts
from zabcheck.traces.ingest.file_types import CONFIG_FILE_PATTERN
from zabcheck.traces.ingest.member_inference import infer_members
from zabcheck.traces.ingest.owners import REPORT_COMMAND_PATTERN, get_dirname

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.ingest.discovered_files import DiscoveredFiles
    from zabcheck.traces.ingest.disk_layout import DiskLayout
    from zabcheck.traces.membership.members import RecordedEnsemble


@dataclass(frozen=True)
class Archive:
    """One collection of an ensemble, packed or not."""

    name: str
    files: DiscoveredFiles
    ensemble: EnsembleConfig | None
    time: float | None  # of its last probe, in UTC
    read_errors: Sequence[str]
    has_one_list: bool  # whether all its configurations have the same servers
    sources: Sequence[Source]  # all its files, also those that `files` omits

    def precedes(self, other: Archive) -> bool:
        """Return whether the other archive is a later one of the same servers."""
        if self.time is None or other.time is None or self.files.duplicate_ids:
            return False
        common = self.files.server_reports.keys() & other.files.server_reports.keys()
        if self.ensemble and other.ensemble:
            one, two = self.ensemble.endpoints, other.ensemble.endpoints
            common = {sid for sid in common if sid in one and one[sid] == two.get(sid)}
        return bool(common) and self.time < other.time

    def find_members(self) -> RecordedEnsemble:
        return infer_members(self.files, None, self.ensemble, None, [])

    def find_disks(self) -> dict[int, Sequence[Source]]:
        """Return the files of each disk that its server is known to read."""
        layouts = find_layouts(self.files, self.files.disks, [])
        return {
            sid: each.files for sid, each in layouts.items() if each.files and not (each.unread or each.guess)
        }


def split_archives(
    names: Sequence[str], sources: Sequence[Source]
) -> tuple[Sequence[Source], Archive | None]:
    """Return the files outside the earlier archive, and that archive, if the input has exactly two of one ensemble."""
    roots = {get_dirname(each.name) for each in sources if each.basename.startswith(ARCHIVE_MARKER)}
    probed = {get_dirname(each.name) for each in sources if REPORT_COMMAND_PATTERN.search(each.basename)}
    roots |= {
        name
        for name in (escape_unprintable(str(Path(name))) for name in names)
        if not any(_is_inside(f"{root}/", name) for root in roots)
        and sum(_is_inside(folder, name) for folder in probed) > 1
        # Other inputs may be parts of one recording, such as its logs or later probes.
        and any(_is_inside(each.name, name) and each.basename in (MYID, *EPOCH_FILES) for each in sources)
    }
    archives = {root: _read_archive(root, sources) for root in sorted(roots) if len(roots) == 2}
    for root, archive in archives.items():
        if any(map(archive.precedes, archives.values())):
            return [each for each in sources if not _is_inside(each.name, root)], archive
    return sources, None


def _is_inside(path: str, folder: str) -> bool:
    return path.startswith(f"{folder}/")


def _read_archive(root: str, sources: Sequence[Source]) -> Archive:
    errors: list[str] = []
    inside = [*check_and_drop_markers((each for each in sources if _is_inside(each.name, root)), [], [])]
    files = discover_files(list(filter(_is_used, inside)), errors)
    ensembles = select_latest_ensembles(read_config_files(files.configurations, errors))
    reports = files.probes
    times = (each.utc_time for each in (reports.reports if reports else ()) if each.utc_time)
    ensemble = max(ensembles, key=lambda each: len(each.voters), default=None)
    return Archive(
        root.removesuffix("/recording"),
        files,
        ensemble,
        max(times, default=None),
        errors,
        len(ensembles) == 1 and not files.standalone_configs,
        inside,
    )


def _is_used(source: Source) -> bool:
    name = source.basename
    return bool(
        name in (MYID, *EPOCH_FILES)
        or any(parse_zxid_from_name(name, prefix) is not None for prefix in ("log", "snapshot"))
        or CONFIG_FILE_PATTERN.search(name)
        or REPORT_COMMAND_PATTERN.search(name)
    )


def add_copies(
    files: DiscoveredFiles, layouts: Mapping[int, DiskLayout], archive: Archive
) -> dict[int, DiskLayout]:
    """Add an earlier archive's probes and disks to the files, and return the layouts with those disks as copies."""
    for sid, reports in archive.files.server_reports.items():
        files.earlier_reports.setdefault(sid, []).extend(reports)
    result = dict(layouts)
    # Without the later disk, a copy would be taken for all that the server has.
    for sid, disk in archive.find_disks().items():
        if sid in layouts:
            files.disks[sid][folder := get_dirname(disk[0].name)] = [*disk]
            result[sid] = layouts[sid].with_copy(folder, disk)
    return result
