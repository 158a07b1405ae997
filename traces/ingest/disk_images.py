"""Decides which of a server's folders make up its present disk, and which are earlier copies."""

from __future__ import annotations

from itertools import chain, takewhile
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.traces.ingest.owners import get_basename, get_dirname

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.ingest.discovery import DiscoveredFiles

DATA_FOLDER = "version-2"


def group_disk_images(
    files: DiscoveredFiles, sid: int, folders: Mapping[str, list[Source]]
) -> Iterator[tuple[str, list[Source]]]:
    """Yield (name, files) for a server's final disk, whose name is empty, and then for each earlier copy.

    The final disk is in the server's own folder or, if that has none, the outermost one. It may be split into a
    ``dataDir`` and a ``dataLogDir``. Files beside a ``version-2`` have been set aside.
    """
    home = files.server_folders.get(sid)
    names = {folder: {source.basename for source in sources} for folder, sources in folders.items()}
    logs = {folder: {name for name in names[folder] if name.startswith("log.")} for folder in folders}
    in_use = [folder for folder in folders if not _is_set_aside(folder, folders)]
    depth = min(folder.count("/") for folder in in_use)
    final = [f for f in in_use if home is not None and f"{f}/".startswith(f"{home}/")] or [
        f for f in in_use if f.count("/") == depth
    ]
    own_logs = set().union(*(logs[folder] for folder in final))
    copies = [folder for folder in in_use if folder not in final and logs[folder] != names[folder]]
    other_homes = [each for other, each in files.server_folders.items() if other != sid]

    def is_own_log_dir(folder: str) -> bool:
        """Return whether logs are closest to the final disk, which has none or shares only their parent folder."""
        closeness = max(_count_shared(folder, each) for each in final)
        is_private = other_homes and all(_count_shared(folder, each) < closeness for each in other_homes)
        is_needed = not own_logs or (is_private and own_logs.isdisjoint(logs[folder]))
        return bool(is_needed) and all(_count_shared(folder, each) <= closeness for each in copies)

    final += [f for f in in_use if f not in final and logs[f] == names[f] and is_own_log_dir(f)]
    with_logs = sorted(folder for folder in final if logs[folder])
    # Logs that were left in the dataDir belong to the disk, although the server does not start with them.
    is_split = len(with_logs) == 2 and sum(logs[f] == names[f] for f in with_logs) == 1
    if len(with_logs) > 1 and not (is_split and logs[with_logs[0]].isdisjoint(logs[with_logs[1]])):
        raise UsageError(
            f"server {sid} has transaction logs in several directories ({', '.join(with_logs)})",
            hint="pass the directory of one recording",
        )
    yield "", list(chain.from_iterable(folders[folder] for folder in final))
    for folder in sorted(folders.keys() - final):
        # A repair sets wrong epoch files aside, so they are no evidence of a server's fault.
        if kept := [file for file in folders[folder] if folder in in_use or file.basename not in EPOCH_FILES]:
            yield folder, kept


def _is_set_aside(folder: str, folders: Mapping[str, object]) -> bool:
    """Return whether a folder is the parent of a ``version-2``, or a renamed one beside it."""
    is_renamed = get_basename(folder).startswith(DATA_FOLDER) and get_basename(folder) != DATA_FOLDER
    return f"{get_dirname(folder) if is_renamed else folder}/{DATA_FOLDER}" in folders


def _count_shared(one: str, other: str) -> int:
    """Return the number of leading components that two paths share."""
    return sum(takewhile(bool, map(str.__eq__, one.split("/"), other.split("/"))))
