"""Fatal server errors."""

from zabcheck.checker import UsageError


class ServerError(UsageError):
    """A failure that prevents a server from starting or continuing. The message is a single line."""
