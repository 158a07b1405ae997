"""Detects that the code of this process differs from the files that it was loaded from."""

from __future__ import annotations

import hashlib
import inspect
import sys
from functools import cache
from pathlib import Path

from zabcheck.checker.errors import CheckerError


class StaleSourceError(CheckerError):
    """A module has been edited since it was loaded, so an answer would be about an earlier model."""


class SourceWatch:
    """Remembers the content of each loaded module outside the standard library.

    Any of them may be a part of the model, because an imported constant does not record its origin.
    """

    def __init__(self) -> None:
        self._names: set[str] = set()
        self._digests: dict[Path, bytes | None] = {}
        self._add_new_modules()

    def require_unchanged(self) -> None:
        """Raise `StaleSourceError` if the file of a module has changed or is gone."""
        self._add_new_modules()  # a transition may import one
        for file, digest in self._digests.items():
            if _read_digest(file) != digest:
                raise StaleSourceError(
                    f"{file} has changed since the explorer loaded it. Restart `zabcheck explore`. "
                    "To keep your trace, append the part of this URL that starts with # to the new URL."
                )

    def _add_new_modules(self) -> None:
        for name in sys.modules.keys() - self._names:
            self._names.add(name)
            # An ordinary access would run a module that loads lazily.
            file = inspect.getattr_static(sys.modules.get(name), "__file__", None)
            if isinstance(file, str) and name.partition(".")[0] not in sys.stdlib_module_names:
                path = Path(file).absolute()
                self._digests.setdefault(path, _read_digest(path))


def _read_digest(file: Path) -> bytes | None:
    try:
        status = file.stat()
        return _hash_file(file, (status.st_ino, status.st_ctime_ns, status.st_size))
    except OSError:
        return None


@cache
def _hash_file(file: Path, _version: tuple[int, ...]) -> bytes:
    return hashlib.sha256(file.read_bytes()).digest()
