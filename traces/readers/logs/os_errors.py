"""Explains an operating system's error in any language, from the exception's class and the frames that threw it.

The JVM passes on the text of ``strerror``, which follows the server's locale. The diagnosis matches English text, so
the reader appends an English explanation to any other.
"""

import re
from collections.abc import Iterable

from zabcheck.traces.symptoms import DISK_ERROR

JDK_FRAME_PATTERN = re.compile(r"\bat (?:[\w.@]+/)?(?:java|sun|jdk)\.")
# These messages say more than the frames can.
_ENGLISH_PATTERN = re.compile(
    "refused|timed out|[Cc]onnection (?:reset|abort)|Broken pipe|unreachable|No route|is down|in use|assign requested"
    "|not available|Permission denied|not permitted|[Nn]o space|not enough space|quota exceeded|Read-only|Input/output"
    "|Too many open|too large|No such file|a directory|[Cc]losed|Cannot allocate|Unresolved|not connected"
)
_FILE_FRAMES = (
    r"FileOutputStream\.(?:write|open|close)|FileInputStream\.read|RandomAccessFile\.|FileDescriptor\.sync"
    r"|FileDispatcherImpl\.|FileChannelImpl\.|FileSystem\.createFile"
)
# Matched against "CLASS FRAME...", with the simple name of the class. The first match applies: some JDKs use
# ``FileDispatcherImpl`` for sockets too.
EXPLANATION_BY_PATTERN = {
    re.compile(pattern): explanation
    for pattern, explanation in (
        # ZooKeeper's own timeout ends an unanswered attempt first, with another class.
        (r"ConnectException\b", "probably Connection refused"),
        (r"NoRouteToHostException\b", "probably No route to host"),
        (r"BindException\b", "probably Port in use, or the address of another host"),
        (r"SocketException .*(?:Net\.(?:connect|pollConnect)|\.socketConnect)", "probably No route to host"),
        (r"(?:Socket|IO)Exception .*(?:Net\.accept|\.accept0|\.socketAccept)", "probably Too many open files"),
        (r"(?:Socket|IO)Exception .*Socket\w*\.(?:impl|socket)?(?i:read|write)", "probably Connection reset"),
        (rf"FileSystemException\b|(?:IO|FileNotFound|SyncFailed)Exception .*(?:{_FILE_FRAMES})", DISK_ERROR),
    )
}  # fmt: skip


def explain_os_error(class_name: str, message: str, frames: Iterable[str]) -> str | None:
    """Return what an exception probably means, unless its message shows that. ``frames`` are those inside the JDK."""
    if not (message and class_name.startswith("java.")) or _ENGLISH_PATTERN.search(message):
        return None
    origin = " ".join((class_name.rpartition(".")[2], *frames))
    return next((text for pattern, text in EXPLANATION_BY_PATTERN.items() if pattern.match(origin)), None)
