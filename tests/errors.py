"""The form of an error on standard error."""

import re


def is_one_error(stderr):
    """Return whether ``stderr`` is exactly one error line, optionally followed by one hint line."""
    return re.fullmatch(r"zabcheck: error: .+\n(hint: .+\n)?", stderr) is not None
