"""Detects that a model differs from the modules and data files that it was loaded from."""

import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING

from zabcheck.checker.errors import CheckerError
from zabcheck.checker.native_engine.persistence.cache import hash_file
from zabcheck.opened_files import observe_accesses

if TYPE_CHECKING:
    from zabcheck.opened_files import Access


class StaleSourceError(CheckerError):
    """A file has been edited since it was loaded, so an answer would be about an earlier model."""


class SourceWatch:
    """Remembers the content of each loaded module outside the standard library, and of the model's data files.

    Any module may be a part of the model, because an imported constant does not record its origin.
    """

    def __init__(self) -> None:
        self._names: set[str] = set()
        self._digests: dict[Path, str | None] = {}
        self._add_new_modules()

    @contextmanager
    def record(self) -> Iterator[None]:
        """Also watch the modules that the block imports, and the files that the model opens in it."""
        try:
            with observe_accesses(partial(self._add_input, threading.get_ident())):
                yield
        finally:
            self._add_new_modules()

    def require_unchanged(self) -> None:
        """Raise `StaleSourceError` if a file has changed, appeared or disappeared."""
        for file, digest in list(self._digests.items()):
            if _read_digest(file) != digest:
                raise StaleSourceError(
                    f"{file} has changed since the explorer loaded it. Restart `zabcheck explore`. "
                    "To keep your trace, append the part of this URL that starts with # to the new URL."
                )

    def _add_input(self, thread: int, access: Access) -> None:
        """Ignore other threads, which do not run the model."""
        if thread == threading.get_ident() and access.is_model_input:
            self._add_file(Path(access.path).absolute())

    def _add_file(self, file: Path) -> None:
        if file not in self._digests:
            self._digests[file] = _read_digest(file)

    def _add_new_modules(self) -> None:
        for name in sys.modules.keys() - self._names:
            self._names.add(name)
            module = sys.modules.get(name)
            if isinstance(module, ModuleType) and name.partition(".")[0] not in sys.stdlib_module_names:
                self._add_module(module)

    def _add_module(self, module: ModuleType) -> None:
        """Add a module and those that it has loaded by path, which ``sys.modules`` need not have."""
        # An ordinary access would run a module that loads lazily.
        attributes = object.__getattribute__(module, "__dict__")
        file = attributes.get("__file__")
        if not isinstance(file, str) or (path := Path(file).absolute()) in self._digests:
            return
        self._add_file(path)
        for value in list(attributes.values()):
            if type(value) is ModuleType and sys.modules.get(value.__name__) is not value:
                self._add_module(value)


def _read_digest(file: Path) -> str | None:
    try:
        if not file.is_file():  # reading a pipe or a device may never end
            return None
        status = file.stat()
        return _hash_file(file, (status.st_ino, status.st_ctime_ns, status.st_size))
    except OSError:
        return None


@cache
def _hash_file(file: Path, _version: tuple[int, ...]) -> str:
    return hash_file(file)
