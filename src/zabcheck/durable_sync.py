"""Makes a file or directory survive a power failure."""

import errno
import fcntl
import os

# The errors with which a file system, such as a network share, refuses F_FULLFSYNC.
_UNSUPPORTED = (errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.ENOTTY)


def sync_durably(descriptor: int, *, data_only: bool = False) -> None:
    """Write an open file or directory to stable storage. With ``data_only``, its timestamps may be omitted.

    On macOS, fsync leaves the data in the drive's cache, and only F_FULLFSYNC flushes that. An I/O error is raised
    without a retry, because a second sync can succeed although the data is lost.
    """
    if (full_sync := getattr(fcntl, "F_FULLFSYNC", None)) is not None:
        try:
            fcntl.fcntl(descriptor, full_sync)
            return
        except OSError as error:
            if error.errno not in _UNSUPPORTED:
                raise
    sync = getattr(os, "fdatasync", os.fsync) if data_only else os.fsync
    sync(descriptor)
