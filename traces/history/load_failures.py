"""Recognizes in a server's log that it failed to load its data directory."""

import re
from typing import TYPE_CHECKING

from zabcheck.traces.event import (
    ElectionBegan,
    Loaded,
    LogFileOpened,
    Looking,
    Missing,
    Refused,
    RoleTaken,
    SnapshotTaken,
)
from zabcheck.traces.history.errors import strip_exception_class
from zabcheck.traces.results.recovery import StartFailure

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory

# Errors about a server's own files, which a snapshot from the leader replaces.
PATTERN_BY_START_FAILURE = {
    StartFailure.NO_SNAPSHOT: "No snapshot found, but there are log entries",
    StartFailure.EPOCH_FILE: "is older than the last zxid|is less than the current epoch|^start Found .* in ",
    StartFailure.SNAPSHOT: "Not able to find valid snapshots|CRC corruption|mismatching magic",
    StartFailure.GAP: "Failed to process transaction|cached out of order",
    StartFailure.LOG: "CRC check failed|has invalid magic number"
    "|^start (?:EOFException|Unreasonable length = (?:-|[0-9]{9}))",
    StartFailure.ACL: "Failed to fetch acls",
}
DAMAGED_DATA_PATTERN = f"^(?=start ).*?(?:{'|'.join(PATTERN_BY_START_FAILURE.values())})"
# An error without a known message, from the classes that load the files.
LOADER_ERROR_PATTERN = (
    "Unable to load database| at (?:Data(?:Tree|Node)|ZKDatabase|File(?:Snap|Txn)|Serialize)"
)
# After one of these, a server has loaded its files, or may have.
_LATER_EVENTS = (Loaded, Looking, ElectionBegan, RoleTaken, LogFileOpened, SnapshotTaken, Missing)


def find_load_failure(history: ServerHistory) -> str:
    """Return the error with which the server's last attempt to load its files ended, or ``""``."""
    refusal = None if history.reported_mode else history.find(Refused, unless=_LATER_EVENTS)
    message = strip_exception_class(refusal.reason) if refusal else ""
    return message if re.search(f"{DAMAGED_DATA_PATTERN}|{LOADER_ERROR_PATTERN}", f"start {message}") else ""
