"""Determines which server owns a file, from the ``myid`` files and logs around it and from folder names."""

import re
from collections import defaultdict
from collections.abc import Iterable

# The number must not be the start of a release (3.4.x), an IP address (10.0.0.1, 10-0-0-1) or a date.
SERVER_FOLDER_PATTERN = re.compile(
    r"^(?:s|srv|server|zk|zoo|zookeeper|node|peer|host)[-_.]?"
    r"(?!\d+\.(?:\d|x\b)|\d{1,3}(?:-\d{1,3}){3}(?!\d)|20\d\d[-_]?[01]\d[-_]?[0-3]\d)"
    r"(\d{1,19})(?:\D.*)?$"
)
REPORT_COMMAND_PATTERN = re.compile("srvr|mntr|stat")


def get_dirname(name: str) -> str:
    return name.rpartition("/")[0]


def get_basename(name: str) -> str:
    return name.rpartition("/")[2]


def parse_server_number(name: str) -> int | None:
    """Return the number in a folder, file or container name such as ``s1`` or ``zk-2``."""
    match = SERVER_FOLDER_PATTERN.match(get_basename(name))
    return int(match[1]) if match else None


def _group_by_number(located: Iterable[tuple[str, int]]) -> dict[int, set[int]]:
    """Return the servers of (folder or container, sid) pairs, by the innermost server number in the path."""
    groups: dict[int, set[int]] = defaultdict(set)
    for path, sid in located:
        numbers = map(parse_server_number, reversed(path.split("/")))
        if (number := next((each for each in numbers if each is not None), None)) is not None:
            groups[number].add(sid)
    return groups


class FolderOwners:
    """The server to which each folder belongs."""

    def __init__(self) -> None:
        self.sid_by_folder: dict[str, int] = {}
        # Added to the number in a name. Kubernetes numbers pods from 0, and their ids usually start at 1.
        self._offset = 0
        # The servers whose ``myid`` is in a folder with another number, so that their own number names none.
        self._misnamed: set[int] = set()

    def learn_offset(self, located: Iterable[tuple[str, int]]) -> None:
        """Adopt the offset 1 if all known (folder or container, sid) pairs have it."""
        with_myid = _group_by_number(self.sid_by_folder.items())
        groups = (*with_myid.items(), *_group_by_number(located).items())
        self._offset = int({sid - number for number, sids in groups for sid in sids} == {1})
        # A folder with several servers, such as that of the whole recording, is not named after one of them.
        alone = [(number + self._offset, *sids) for number, sids in with_myid.items() if len(sids) == 1]
        self._misnamed = {sid for named, sid in alone if named != sid}

    def propagate(self, logs: Iterable[tuple[str, int]]) -> None:
        """Assign each folder that holds only one server's files, given the (folder, sid) pairs of the logs.

        For example, ``zk-0`` belongs to the server whose log is in ``zk-0/logs``.
        """
        sids_below: dict[str, set[int]] = defaultdict(set)
        for start, sid in [*self.sid_by_folder.items(), *logs]:
            folder = start
            while folder:
                sids_below[folder].add(sid)
                folder = get_dirname(folder)
        for folder, sids in sids_below.items():
            if len(sids) == 1:
                self.sid_by_folder.setdefault(folder, *sids)

    def parse_id(self, name: str) -> int | None:
        """Return the id that the name of a folder, file or container implies, or ``None``."""
        number = parse_server_number(name)
        return None if number is None or number + self._offset in self._misnamed else number + self._offset

    def find_report_owner(self, name: str) -> int | None:
        """Return the owner of a four-letter command's output, which may be named ``zk2.mntr`` or ``srvr-2.txt``."""
        base = get_basename(name)
        for candidate in (
            REPORT_COMMAND_PATTERN.sub("", base).lstrip("-_."),
            REPORT_COMMAND_PATTERN.sub("s", base),
        ):
            sid = self.parse_id(candidate)
            if sid is not None and parse_server_number(get_dirname(name)) is None:
                return sid
        return self.find_owner(name)

    def find_owner(self, name: str) -> int | None:
        """Return the id of the server that owns a file, or ``None``.

        The innermost enclosing folder that has a known owner or a server number in its name decides.
        """
        folder = name
        while folder := get_dirname(folder):
            for candidate in (folder, f"{folder}/data", f"{folder}/version-2"):
                if candidate in self.sid_by_folder:
                    return self.sid_by_folder[candidate]
            if (sid := self.parse_id(folder)) is not None:
                return sid
        return None
