"""Relates the folders of a recording to the ``dataDir`` and ``dataLogDir`` that each server's zoo.cfg gives it."""

from __future__ import annotations

import re
from collections import defaultdict
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.config.java_properties import parse_properties
from zabcheck.formats.streams.source import read_whole
from zabcheck.input_limits import CONFIG_FILE_SIZE
from zabcheck.traces.ingest.discovery import SAMPLE_CONFIG
from zabcheck.traces.ingest.disk_images import DATA_FOLDER

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.restart.disks import Disk

SET_ASIDE_PATTERN = re.compile(rf"\.(?:old|bak|backup|orig)$|^{DATA_FOLDER}.")


class Folders(NamedTuple):
    """A server's ``dataDir``, and its ``dataLogDir``, which defaults to the former."""

    data: PurePosixPath
    logs: PurePosixPath

    def locate(self, name: str) -> PurePosixPath:
        """Return the ``version-2`` in which the server reads the file with this name."""
        return (self.logs if name.startswith("log.") else self.data) / DATA_FOLDER


class Settings:
    """The zoo.cfg files of a recording."""

    def __init__(self, recording: OpenRecording) -> None:
        self._owners = recording.files.config_owners
        servers = (*recording.ensemble.voters, *recording.ensemble.observers) if recording.ensemble else ()
        self._shares_hosts = len({each.addresses[0].host for each in servers}) < len(servers)
        self.by_path: dict[str, dict[str, str]] = {}
        for source in () if recording.read_errors else recording.files.static_configs:
            if source.basename != SAMPLE_CONFIG:
                properties = parse_properties(
                    read_whole(source, CONFIG_FILE_SIZE).decode("latin-1"), source.name
                )
                self.by_path[source.name] = {key: line.trimmed for key, line in properties.items()}

    def _select(self, sid: int | None) -> list[dict[str, str]]:
        return [each for path, each in self.by_path.items() if self._owners.get(path) == sid]

    def list_for(self, sid: int) -> Sequence[Mapping[str, str]]:
        """Return the settings in the server's own folder, else those in no server's folder, else all."""
        return self._select(sid) or self._select(None) or list(self.by_path.values())

    def find_folders(self, sid: int) -> Folders | None:
        """Return the server's folders, unless its settings disagree, or may be only those of another server."""
        settings = [each for each in self.list_for(sid) if "dataDir" in each]
        found = {
            Folders(PurePosixPath(each["dataDir"]), PurePosixPath(each.get("dataLogDir", each["dataDir"])))
            for each in settings
        }
        is_shared = len(settings) > 1 or self._select(None)
        collides = self._shares_hosts and any(each.data.is_absolute() for each in found)
        return (
            found.pop() if len(found) == 1 and (self._select(sid) or (is_shared and not collides)) else None
        )


def _list_contents(disk: Disk) -> dict[PurePosixPath, set[str]]:
    """Return the kinds of files in each folder of a disk: ``log``, ``snapshot``, or the name of an epoch file."""
    contents: dict[PurePosixPath, set[str]] = defaultdict(set)
    for file in disk.files:
        contents[PurePosixPath(file.name).parent].add(file.basename.partition(".")[0])
    return dict(sorted(contents.items()))


def find_unread_folder(recording: OpenRecording, disk: Disk, settings: Settings) -> str | None:
    """Return a folder with files of ``disk`` that the server would not read, such as ``version-2.bak``.

    A copy has other paths than the server, so this accepts the folder of the ``myid``, a ``version-2`` in it, one in a
    folder with the name of ``dataDir`` or ``dataLogDir``, and any second folder that has only transaction logs.
    If the ``myid`` is in a folder with the name of ``dataDir``, the copy must have the server's own layout.
    """
    if (myid := recording.files.myids.get(disk.server)) is None:
        return None
    home, own, contents = PurePosixPath(myid), settings.list_for(disk.server), _list_contents(disk)
    names = {
        PurePosixPath(each[key]).name for each in own for key in ("dataDir", "dataLogDir") if key in each
    }
    if own and len(contents) > 1 and not any("dataLogDir" in each for each in own):
        return str(next(folder for folder in contents if folder != home / DATA_FOLDER))
    has_own_layout = home.name in {
        PurePosixPath(each["dataDir"]).name for each in own if "dataDir" in each
    } - {""}
    for folder, kinds in contents.items():
        parent = folder.parent
        if has_own_layout and (folder.name != DATA_FOLDER or (kinds != {"log"} and parent != home)):
            return str(folder)
        is_named = folder.name == DATA_FOLDER and (
            parent == home or parent.name in {"data", "datalog", *names}
        )
        is_accepted = folder == home or is_named or (kinds == {"log"} and len(contents) > 1)
        if not is_accepted or any(SET_ASIDE_PATTERN.search(each.name) for each in (folder, parent)):
            return str(folder)
    return None


def find_misplaced_files(recording: OpenRecording, disk: Disk, settings: Settings) -> str | None:
    """Return a folder in which logs or snapshots stop the server (``FileTxnSnapLog.checkSnapDir``, ``checkLogDir``).

    ``collect`` merges both folders into one that is named after the server, and leaves a note on such files.
    """
    if note := recording.files.misplaced_notes.get(disk.server):
        return note
    folders, contents = settings.find_folders(disk.server), _list_contents(disk)
    if folders is None or folders.data == folders.logs:
        return None
    rejected = {folders.data.name: "log", folders.logs.name: "snapshot"}
    for folder, kinds in contents.items():
        name, is_split = folder.parent.name, len(contents) > 1
        is_named = len(rejected) > 1 and name != f"s{disk.server}"
        has_myid = str(folder.parent) == recording.files.myids.get(disk.server)
        if (is_named and rejected.get(name) in kinds) or (
            is_split and "log" in kinds and (has_myid or len(kinds) > 1)
        ):
            return str(folder)
    return None
