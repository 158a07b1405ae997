"""Folders that are reports: found unwritable before the long run, replaced as a whole, and never half-written."""

from __future__ import annotations

import os
import re
import shutil
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.format_versions import EVIDENCE_FOLDER, FormatVersionError

if TYPE_CHECKING:
    from collections.abc import Mapping

_MARKER_FILE, _MARKER_TEXT = ".gitignore", "# Made by zabcheck, which replaces all of this folder.\n*\n"
"""A file that keeps the folder out of commits, and by which it is known as one that may be replaced."""
_MARKER_PATTERN = re.compile(re.escape(_MARKER_TEXT) + r"(?:# zabcheck \S+, format version (\d{1,9})\n)?")
"""Folders written by 0.1.0 have no version line. Changing `_MARK` would make them unrecognisable."""


class OutputDirectory:
    """The destination of several files: it has those of one run, or it is not there."""

    def __init__(self, name: str) -> None:
        self.name = name
        self._path = Path(os.path.realpath(name))

    def check_writable(self) -> None:
        """Raise the `OSError` that writing would raise, as far as it can be known now."""
        self._require_replaceable()
        parent = next(folder for folder in self._path.parents if folder.exists())
        tempfile.TemporaryFile(dir=parent).close()

    def remove(self) -> None:
        """Remove what an earlier run left, and nothing else."""
        with suppress(OSError):
            self._require_replaceable()
            shutil.rmtree(self._path, ignore_errors=True)

    def write(self, files: Mapping[str, bytes]) -> None:
        """Write files, all of them or none, in place of what is there; their names may have folders in them."""
        self._path.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix=f".{self._path.name[:60]}.", dir=self._path.parent) as made:
            whole = Path(made, "whole")
            mark = f"{_MARKER_TEXT}# {EVIDENCE_FOLDER.comment}\n".encode()
            for name, content in {_MARKER_FILE: mark, **files}.items():
                (whole / name).parent.mkdir(parents=True, exist_ok=True)
                (whole / name).write_bytes(content)
            self.remove()
            whole.rename(self._path)

    def _require_replaceable(self) -> None:
        """Raise `FileExistsError` unless the folder is missing, empty, or evidence in a supported format."""
        mark = None
        with suppress(OSError, UnicodeDecodeError):
            if not self._path.exists() or not any(self._path.iterdir()):
                return
            mark = _MARKER_PATTERN.fullmatch((self._path / _MARKER_FILE).read_text(encoding="utf-8-sig"))
        if mark is None:
            raise FileExistsError("it is there already, and was not made by zabcheck; take another name")
        try:
            EVIDENCE_FOLDER.require_supported(int(mark[1]) if mark[1] else None)
        except FormatVersionError as error:
            raise FileExistsError(str(error)) from None
