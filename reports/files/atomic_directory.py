"""Output directories that are replaced as a whole and never left partially written."""

import errno
import os
import re
import shutil
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from zabcheck.format_versions import EVIDENCE_FOLDER, FormatVersionError
from zabcheck.formats.text import ENCODING

# The marker keeps the directory out of commits and identifies it as safe to replace.
_MARKER_FILE, _MARKER_TEXT = ".gitignore", "# Made by zabcheck, which replaces all of this folder.\n*\n"
# Version 0.1.0 wrote no version line. Changing `_MARKER_TEXT` would make existing directories unrecognisable.
_MARKER_PATTERN = re.compile(re.escape(_MARKER_TEXT) + r"(?:# zabcheck \S+, format version (\d{1,9})\n)?")


def _require_confined(name: str) -> None:
    """Raise `OSError` unless ``name`` is a normalized relative path that leaves the marker intact.

    The text of the name suffices, because files are written to a new directory, which has no symbolic links.
    """
    if "\0" in name or not {"", ".", "..", _MARKER_FILE}.isdisjoint(name.casefold().split("/")):
        raise OSError(errno.EINVAL, f"invalid file name {name!r}")


class OutputDirectory:
    """An evidence directory, which either holds the complete files of one run or does not exist."""

    def __init__(self, name: str) -> None:
        self.name = name
        self._path = Path(os.path.realpath(name))

    def check_writable(self) -> None:
        """Raise the `OSError` that `write` would raise, as far as it can be predicted."""
        self._require_replaceable()
        parent = next(ancestor for ancestor in self._path.parents if ancestor.exists())
        tempfile.TemporaryFile(dir=parent).close()

    def remove(self) -> None:
        """Remove the directory if an earlier run of zabcheck wrote it. Errors are ignored."""
        with suppress(OSError):
            self._require_replaceable()
            shutil.rmtree(self._path, ignore_errors=True)

    def write(self, files: Mapping[str, bytes]) -> None:
        """Replace the directory with ``files`` by renaming a complete copy. File names may contain subdirectories.

        Raises:
            OSError: a file cannot be written, or its name is not that of a file inside the directory.
        """
        for name in files:
            _require_confined(name)
        self._path.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(
            prefix=f".{self._path.name[:60]}.", dir=self._path.parent
        ) as temporary:
            staging = Path(temporary, "whole")
            marker = f"{_MARKER_TEXT}# {EVIDENCE_FOLDER.comment}\n".encode()
            for name, content in {_MARKER_FILE: marker, **files}.items():
                (staging / name).parent.mkdir(parents=True, exist_ok=True)
                (staging / name).write_bytes(content)
            self.remove()
            staging.rename(self._path)

    def _require_replaceable(self) -> None:
        """Raise `FileExistsError` unless the directory is missing, empty, or evidence in a supported format."""
        marker = None
        with suppress(OSError, UnicodeDecodeError):
            if not self._path.exists() or not any(self._path.iterdir()):
                return
            marker = _MARKER_PATTERN.fullmatch((self._path / _MARKER_FILE).read_text(encoding=ENCODING))
        if marker is None:
            raise FileExistsError("the path exists and is not an evidence directory written by zabcheck")
        try:
            EVIDENCE_FOLDER.require_supported(int(marker[1]) if marker[1] else None)
        except FormatVersionError as error:
            raise FileExistsError(str(error)) from None
