"""Reads the settings of a recording's zoo.cfg files, and finds those of each server."""

import posixpath
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import takewhile
from operator import eq
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker import UsageError
from zabcheck.formats.config.java_properties import parse_properties
from zabcheck.formats.streams.source import read_whole
from zabcheck.input_limits import CONFIG_FILE_SIZE

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

DATA_FOLDER = "version-2"
BACKUP_NAME_PATTERN = re.compile(
    rf"(?:^|[-_.])(?:old|bak|backups?|orig|saved?|copy)(?![a-z])|^{DATA_FOLDER}.", re.IGNORECASE
)
# The keys that decide which files a server reads, and which servers vote.
PATH_KEYS = {key.lower(): key for key in ("dataDir", "dataLogDir", "dynamicConfigFile")}
MEMBER_KEY_PATTERN = re.compile(r"(?:server|group|weight)\.\d+", re.IGNORECASE)


class Folders(NamedTuple):
    """A server's ``dataDir``, and its ``dataLogDir``, which defaults to the former."""

    data: PurePosixPath
    logs: PurePosixPath

    def locate(self, name: str) -> PurePosixPath:
        """Return the ``version-2`` in which the server reads the file with this name."""
        return (self.logs if name.startswith("log.") else self.data) / DATA_FOLDER

    @property
    def are_nested(self) -> bool:
        """Whether one folder may be in the ``version-2`` of the other. The base of a relative path is unknown."""
        data, logs = (PurePosixPath(posixpath.normpath(each)) for each in self)
        return any(
            measure_fit(parent, [outer]) == min(len(parent.parts), len(outer.parts))
            for inner, outer in ((data, logs / DATA_FOLDER), (logs, data / DATA_FOLDER))
            for parent in (inner, *inner.parents)
            if parent.name == DATA_FOLDER and data != logs
        )


def count_shared(one: Iterable[str], other: Iterable[str]) -> int:
    """Return the number of leading components that two paths share."""
    return sum(takewhile(bool, map(eq, one, other)))


def measure_fit(folder: PurePosixPath, configured: Iterable[PurePosixPath]) -> int:
    """Return how many trailing components a folder of the recording shares with one of the configured paths."""
    return max((count_shared(folder.parts[::-1], each.parts[::-1]) for each in configured), default=0)


def read_settings(source: Source) -> dict[str, str]:
    properties = parse_properties(read_whole(source, CONFIG_FILE_SIZE).decode("latin-1"), source.name)
    return {key: line.trimmed for key, line in properties.items()}


def describe_recased_key(source: Source) -> str | None:
    """Describe the first key for a path or a member that a configuration has only in the wrong case."""
    try:
        settings = read_settings(source)
    except UsageError:
        return None  # the file's reader reports this
    for key in settings:
        expected = key.lower() if MEMBER_KEY_PATTERN.fullmatch(key) else PATH_KEYS.get(key.lower(), key)
        if expected not in settings:
            # A corrected dataLogDir would hide the logs that the server has written to its dataDir.
            return (
                f"{source.name}: ZooKeeper does not read the key {key} as {expected}, because keys are "
                "case-sensitive; supply the file that the server ran with or, if this is it, remove the line"
            )
    return None


@dataclass(frozen=True)
class Settings:
    """The zoo.cfg files of a recording."""

    by_path: dict[str, dict[str, str]] = field(default_factory=dict)
    # By path, the server in whose folder a zoo.cfg or a dynamic file is.
    owners: dict[str, int] = field(default_factory=dict)

    def _select(self, sid: int | None) -> list[dict[str, str]]:
        return [each for path, each in self.by_path.items() if self.owners.get(path) == sid]

    def list_for(self, sid: int) -> Sequence[Mapping[str, str]]:
        """Return the settings in the server's own folder, else those in no server's folder, else all."""
        return self._select(sid) or self._select(None) or list(self.by_path.values())

    def list_folders(self, sid: int) -> list[Folders]:
        """Return the folders in each of the settings that may be the server's."""
        return [
            Folders(PurePosixPath(each["dataDir"]), PurePosixPath(each.get("dataLogDir", each["dataDir"])))
            for each in self.list_for(sid)
            if "dataDir" in each
        ]

    def find_folders(self, sid: int, *, shares_hosts: bool) -> Folders | None:
        """Return the server's folders, unless its settings disagree, or may be only those of another server."""
        if len({*(found := self.list_folders(sid))}) != 1:
            return None
        is_shared = (len(found) > 1 or self._select(None)) and not (
            shares_hosts and found[0].data.is_absolute()
        )
        return found[0] if self._select(sid) or is_shared else None
