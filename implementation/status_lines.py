"""The prefix that distinguishes a server's status lines from its error messages.

Both go to the same output file, and the exit status does not show whether the error message could be written. The
server and `LocalEnsemble`, which reads that file, therefore share this definition.
"""


def format_status_prefix(sid: int) -> str:
    """Return the text that starts every status line of server ``sid``."""
    return f"server {sid}: "
