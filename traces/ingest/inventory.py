"""Builds the `ServerInventory` of a recording."""

import re
from collections.abc import Iterable
from contextlib import suppress
from functools import cache
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.ingest.archive_paths import unpack_path
from zabcheck.traces.ingest.file_types import SNIFF_BYTES, read_prefix
from zabcheck.traces.ingest.owners import get_dirname
from zabcheck.traces.ingest.settings import DATA_FOLDER
from zabcheck.traces.readers.four_letter_words import list_served_zxids
from zabcheck.traces.results.inventory import EarlierArchive, ServerInventory
from zabcheck.traces.results.server_reports import ServerMode

if TYPE_CHECKING:
    from pathlib import PurePosixPath

    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.readers.logs.lines import LogLine
    from zabcheck.traces.results.server_reports import ServerReport

# The name of PrepRequestProcessor's thread. On a leader, the port is -1.
STANDALONE_THREAD_PATTERN = re.compile(rb"ProcessThread\(sid:0 cport:\d")


def build_inventory(recording: OpenRecording) -> ServerInventory:
    """Return the servers that have files in the recording."""
    files = recording.files
    anonymous_logs = files.logs.get(files.anonymous_server, {}) if files.anonymous_server is not None else {}

    reports = files.probes
    by_server = {report.server: report for report in reports.reports} if reports else {}

    endpoints = recording.ensemble.endpoints if recording.ensemble else {}

    @cache
    def read_last_line_time(sid: int) -> float | None:
        times = (_read_last_line_time(logs) for logs in files.logs.get(sid, {}).values())
        return max((time for time in times if time is not None), default=recording.stored_log_ends.get(sid))

    return ServerInventory(
        supplied=frozenset({*files.logs, *files.disks, *by_server, *files.server_folders})
        | (frozenset(files.named_servers) & frozenset(recording.members.sids)),
        with_log=frozenset(files.logs),
        with_silent_log=frozenset(files.silent_servers),
        anonymous=files.anonymous_server,
        is_anonymous_standalone=_has_standalone_thread(chain.from_iterable(anonymous_logs.values())),
        reports=by_server,
        served_zxids=[
            (recording.redact_file_path(name), each) for name, each in recording.list_served_zxids()
        ],
        duplicate_ids=frozenset(files.duplicate_ids),
        ports={sid: (address.election_port, address.quorum_port) for sid, address in endpoints.items()},
        read_last_line_time=read_last_line_time,
        has_info_log=lambda sid: _has_info_log(recording, sid),
        may_lack_files=recording.may_lack_files,
        is_one_ensemble=recording.is_one_ensemble,
        removed=recording.removed_servers,
        earlier_archive=_summarize_archive(recording),
        wiped=frozenset(sid for sid in recording.members.sids if _is_wiped(recording, sid)),
        with_log_dir=frozenset(
            sid for sid, probe in by_server.items() if _has_log_dir(recording, sid, probe)
        ),
    )


def _summarize_archive(recording: OpenRecording) -> EarlierArchive | None:
    if (archive := recording.earlier_archive) is None:
        return None
    folders = {folder for own in archive.files.disks.values() for folder in own}
    probes = [report for _, report in list_served_zxids(archive.files.server_reports)]
    return EarlierArchive(
        recording.redact_file_path(archive.name),
        archive.find_members(),
        frozenset(track for _, track, folder, _ in recording.list_images() if folder in folders),
        max(filter(get_counter, (each.zxid or 0 for each in probes)), default=0),
        frozenset(
            (get_epoch(each.zxid or 0), each.server) for each in probes if each.mode is ServerMode.LEADER
        ),
        archive.has_one_list,
    )


def _has_log_dir(recording: OpenRecording, sid: int, probe: ServerReport) -> bool:
    layout, folders = recording.layouts.get(sid), recording.find_folders(sid)
    if layout is None or layout.is_disk_unknown:
        return False
    set_aside = (file for name in layout.set_aside for file in layout.copies[name])
    return bool(
        any(file.basename.startswith("log.") for file in (*layout.files, *set_aside))
        or _has_empty_folder(recording, sid, folders and folders.logs)
        or (layout.files and folders and folders.logs == folders.data)
        # The collection script puts both folders beside the probe.
        or (
            probe.is_collected
            and any(
                unpack_path(get_dirname(file.name)).match(f"s{sid}/{DATA_FOLDER}") for file in layout.files
            )
        )
        or (layout.set_aside and not layout.files)
    )


def _is_wiped(recording: OpenRecording, sid: int) -> bool:
    layout, folders = recording.layouts.get(sid), recording.find_folders(sid)
    is_left_out_by_collect = layout is None and sid in recording.files.myids
    if is_left_out_by_collect or (layout and layout.is_disk_unknown):
        return False
    has_data_dir_files = layout and any(not file.basename.startswith("log.") for file in layout.files)
    # A dataDir without a version-2 may have been supplied for its myid, unless its data is supplied as a copy.
    data_dir = folders.data if folders and layout and layout.copies else None
    return not has_data_dir_files and _has_empty_folder(recording, sid, data_dir)


def _has_empty_folder(recording: OpenRecording, sid: int, configured: PurePosixPath | None) -> bool:
    """Return whether the server has an empty ``version-2``, or an empty folder with the configured name."""
    names = {DATA_FOLDER, configured.name} if configured else {DATA_FOLDER}
    # A folder without an owner may be this server's.
    empty = (folder for owner in (sid, None) for folder in recording.files.empty_folders.get(owner, ()))
    return any(unpack_path(folder).name in names for folder in empty)


def _has_info_log(recording: OpenRecording, sid: int) -> bool:
    if any(sid in header.info_logs for header in recording.stored_headers):
        return True
    logs = chain.from_iterable(recording.files.logs.get(sid, {}).values())
    with suppress(UnreadableError, StopSearch):
        return any(_is_servers_info_line(line) for log in logs for line in log.read_outline())
    return False


def _is_servers_info_line(line: LogLine) -> bool:
    """A container's entry point prints neither a thread nor a class. Tools such as zkCli.sh log from ``main``."""
    is_from_server = bool(line.thread or line.class_name) and not line.thread.startswith("main")
    return is_from_server and line.level in ("INFO", "DEBUG", "TRACE")


def _has_standalone_thread(logs: Iterable[ServerLog]) -> bool:
    return any(STANDALONE_THREAD_PATTERN.search(read_prefix(log, SNIFF_BYTES)) for log in logs)


def _read_last_line_time(logs: list[ServerLog]) -> float | None:
    """Return the last timestamp of a log, whose files are sorted oldest first."""
    # A read error is reported with the events. A validation that was stopped needs no end of the log.
    with suppress(UnreadableError, StopSearch):
        return logs[-1].find_last_time()
    return None
