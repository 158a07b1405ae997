"""The input files of a recording, grouped by type and by server."""

from collections import defaultdict
from dataclasses import dataclass, field
from functools import cached_property
from operator import attrgetter
from typing import TYPE_CHECKING

from zabcheck.traces.ingest.archive_paths import RealFolders
from zabcheck.traces.ingest.settings import Settings
from zabcheck.traces.readers.four_letter_words import read_server_reports
from zabcheck.traces.results.server_reports import ServerReports

if TYPE_CHECKING:
    from zabcheck.formats.errors import UnreadableError
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.ingest.unread_archives import UnreadArchive
    from zabcheck.traces.readers.jepsen_format import JepsenFormat
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.results.server_reports import ServerReport

UNKNOWN_OWNER_HINT = "put the file in a directory that contains the server's myid, or in one named s1, s2, …"


@dataclass
class DiscoveredFiles:
    """The input files, grouped by type and by server."""

    # By server id, then by rotation group (the name shared by the rotated files of one log).
    logs: dict[int, dict[str, list[ServerLog]]] = field(default_factory=lambda: defaultdict(dict))
    # By server id, then by folder.
    disks: dict[int, dict[str, list[Source]]] = field(default_factory=lambda: defaultdict(dict))
    # Standard output that has no log lines but reports an ``OutOfMemoryError``, by server id.
    jvm_outputs: dict[int, ServerLog] = field(default_factory=dict)
    # Saved output of ``srvr``, ``stat`` and ``mntr``, by server id.
    server_reports: dict[int, list[Source]] = field(default_factory=dict)
    # The same, from an earlier archive. They do not show the final state.
    earlier_reports: dict[int, list[Source]] = field(default_factory=dict)
    # From the headers of event files.
    stored_reports: list[ServerReport] = field(default_factory=list)
    stored_served_zxids: list[tuple[str, ServerReport]] = field(default_factory=list)
    captures: list[Source] = field(default_factory=list)
    histories: list[Source] = field(default_factory=list)
    # These do not count as evidence of an ensemble.
    jepsen_histories: dict[Source, JepsenFormat] = field(default_factory=dict)
    # JSON Lines in the schema of `zabcheck.traces.event`.
    event_files: list[Source] = field(default_factory=list)
    itf_traces: list[Source] = field(default_factory=list)
    configurations: list[Source] = field(default_factory=list)
    unrecognized: list[str] = field(default_factory=list)
    # The logs that have no line to read, such as the output of a server that logs only errors.
    silent_logs: list[str] = field(default_factory=list)
    # The ``unrecognized`` files that begin like a transaction log or a snapshot, or like an archive without a suffix.
    renamed_data: list[str] = field(default_factory=list)
    # The ``unrecognized`` files that have no content.
    empty_files: set[str] = field(default_factory=set)
    # The transaction logs and snapshots that are renamed or have an unknown compression, with their servers.
    unread_data: dict[str, int | None] = field(default_factory=dict)
    # The ``unrecognized`` files that are evidently Jepsen histories.
    unread_histories: list[str] = field(default_factory=list)
    # By name: the read errors of older rotated logs and unrelated logs, on which the final state does not depend.
    skipped: dict[str, str] = field(default_factory=dict)
    # The ``unrecognized`` files that are a zoo.cfg without server lines.
    standalone_configs: list[str] = field(default_factory=list)
    # Server id -> the locations of the servers that share it.
    duplicate_ids: dict[int, list[str]] = field(default_factory=dict)
    # The folder that contains each server's ``myid`` or log.
    server_folders: dict[int, str] = field(default_factory=dict)
    # The errors behind some of the ``read_errors``, kept for their hints.
    errors: list[UnreadableError] = field(default_factory=list)
    # Whether the input has the marker file of a bundled synthetic example.
    is_synthetic: bool = False
    # `ANONYMOUS_ID`, if a server's files name no id.
    anonymous_server: int | None = None
    # The servers of the `silent_logs`.
    silent_servers: set[int] = field(default_factory=set)
    # The ids implied by the folders of configuration files and of unrecognized or empty files.
    named_servers: set[int] = field(default_factory=set)
    # By server id, the folder of its ``myid``, which lies in the ``dataDir``.
    myids: dict[int, str] = field(default_factory=dict)
    # By server id, the folders of all its ``myid`` files, including those in copies.
    all_myids: dict[int, list[str]] = field(default_factory=dict)
    # The zoo.cfg files, whether they list the servers or name a dynamic file.
    static_configs: list[Source] = field(default_factory=list)
    # By server id, the folders in and below which there is at most a ``myid``, and files that are no evidence.
    empty_folders: dict[int | None, list[str]] = field(default_factory=dict)
    settings: Settings = field(default_factory=Settings)
    # By server id, the path of its `MISPLACED_NOTE`.
    misplaced_notes: dict[int, str] = field(default_factory=dict)
    # The archives that are not read, and may hold data files.
    unread_archives: list[UnreadArchive] = field(default_factory=list)
    real_folders: RealFolders = field(default_factory=RealFolders)
    # By server id, each ``version-2`` that is in no archive, even if it is empty.
    real_data_folders: dict[int | None, list[str]] = field(default_factory=dict)

    @cached_property
    def probes(self) -> ServerReports | None:
        """The last report of each server. Read it only after all files are classified."""
        stored = {each.server: each for each in sorted(self.stored_reports, key=attrgetter("server"))}
        if self.server_reports or not stored:
            return read_server_reports(self.server_reports)
        return ServerReports(tuple(stored.values()))

    @property
    def has_jepsen_history(self) -> bool:
        """Whether some file is a Jepsen history, even one that cannot be read."""
        return bool(self.jepsen_histories or self.unread_histories)

    @property
    def has_ensemble_files(self) -> bool:
        """Whether some file is from ZooKeeper, even if its server is unknown."""
        return not self.is_empty or any(error.hint == UNKNOWN_OWNER_HINT for error in self.errors)

    @property
    def is_empty(self) -> bool:
        """Whether no file contains evidence to validate."""
        return not (
            self.logs
            or self.disks
            or self.server_reports
            or self.captures
            or self.histories
            or self.event_files
            or self.itf_traces
        )
