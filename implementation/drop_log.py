"""Logs the connections that a server drops, at a bounded rate, so that a flood cannot fill the disk."""

import asyncio
from collections.abc import Callable

MAX_LINES_PER_WINDOW = 50
WINDOW_SECONDS = 10.0


class DropLog:
    """Passes one line per dropped connection to ``log``. Drops beyond the rate limit are counted in one line."""

    def __init__(self, log: Callable[[str], None] | None = None) -> None:
        self.log = log
        self._drops_in_window = 0

    def record(self, connection: str, reason: str) -> None:
        """Log that ``connection`` was dropped. Must be called on the event loop's thread."""
        if self.log is None:
            return
        if not self._drops_in_window:
            asyncio.get_running_loop().call_later(WINDOW_SECONDS, self.flush)
        self._drops_in_window += 1
        if self._drops_in_window <= MAX_LINES_PER_WINDOW:
            self.log(f"dropped {connection}: {reason}")

    def flush(self) -> None:
        """Log the number of suppressed lines, and start a new window."""
        suppressed, self._drops_in_window = self._drops_in_window - MAX_LINES_PER_WINDOW, 0
        if suppressed > 0 and self.log:
            self.log(f"dropped connections that were not logged: {suppressed:,}")


def format_peer(writer: asyncio.StreamWriter) -> str:
    """Return the remote address of a connection as ``host:port``."""
    host, port, *_ = writer.get_extra_info("peername") or ("unknown", 0)
    return f"{host}:{port}"
