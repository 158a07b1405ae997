"""Decides whether the recording shows that a server reads the folders that were supplied for it.

`collect` follows the paths in zoo.cfg, and puts the files into a ``version-2`` beside that file. A copy that keeps
those paths shows the same. With any other copy, only a checksum on the server can tell which files it reads.
"""

import posixpath
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.traces.ingest.owners import get_dirname, parse_server_number
from zabcheck.traces.ingest.settings import DATA_FOLDER

if TYPE_CHECKING:
    from zabcheck.traces.ingest.recording import OpenRecording


def is_disk_in_place(recording: OpenRecording, sid: int) -> bool:
    """Return whether each file of a server's disk is beside a zoo.cfg, or at the path that its zoo.cfg gives."""
    files, folders = recording.files, recording.find_folders(sid)

    def resolve(folder: str) -> PurePosixPath:
        return PurePosixPath(posixpath.abspath(files.real_folders.resolve(folder)))

    config_folders = [resolve(get_dirname(path)) for path in files.settings.by_path]

    def is_at(folder: PurePosixPath, configured: PurePosixPath) -> bool:
        """Return whether ``folder`` has the whole path, below a folder that can stand for the server's own root."""
        parts = PurePosixPath(posixpath.normpath(configured)).relative_to(configured.anchor).parts
        split = len(folder.parts) - len(parts)
        if split < 1 or folder.parts[split:] != parts:
            return False
        root = PurePosixPath(*folder.parts[:split])
        return parse_server_number(root.name) == sid or any(
            each.is_relative_to(root) for each in config_folders
        )

    def is_in_place(folder: PurePosixPath, name: str) -> bool:
        is_collected = folder.name == DATA_FOLDER and folder.parent in config_folders
        return is_collected or (folders is not None and is_at(folder, folders.locate(name)))

    places = [(resolve(get_dirname(file.name)), file.basename) for file in recording.layouts[sid].files]
    if not places and sid in files.myids:  # only its myid shows where an empty disk is
        places = [(resolve(files.myids[sid]) / DATA_FOLDER, "")]
    return bool(places) and all(is_in_place(*each) for each in places)
