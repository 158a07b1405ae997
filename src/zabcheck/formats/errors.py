"""The error raised by the file readers."""

from zabcheck.checker import UsageError


class UnreadableError(UsageError):
    """A file is corrupt or not in the expected format. The one-line message gives the location and the reason."""

    def __init__(self, file: str, location: int | str | None, reason: str, *, hint: str = "") -> None:
        suffix = f" at byte {location}" if isinstance(location, int) else f", {location}" if location else ""
        super().__init__(f"{file}{suffix}: {reason}", hint=hint)


class UncaughtError(UnreadableError):
    """Corruption for which ZooKeeper's reader throws something other than the ``IOException`` that it handles."""
