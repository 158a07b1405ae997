"""Versions of the file formats that zabcheck writes.

Increase a version when an existing reader would misread the new files. Adding a key does not require that.
"""

from typing import NamedTuple

from zabcheck import __version__

FORMAT_KEY = "format_version"
TOOL_KEY = "zabcheck_version"


class FormatVersionError(ValueError):
    """A file declares a format version that this release cannot read. The attributes mirror `CheckerError`."""

    def __init__(self, message: str, hint: str = "") -> None:
        super().__init__(f"{message} ({hint})" if hint else message)
        self.message, self.hint = message, hint


class FileFormat(NamedTuple):
    """A file format and its current version."""

    name: str
    version: int
    key: str = FORMAT_KEY

    @property
    def fields(self) -> dict[str, int | str]:
        """The format version and the tool version, for formats with key-value pairs."""
        return {self.key: self.version, TOOL_KEY: __version__}

    @property
    def comment(self) -> str:
        """Both versions as text, for formats that only allow a comment."""
        return f"zabcheck {__version__}, format version {self.version}"

    def require_supported(self, version: object) -> None:
        """Raise `FormatVersionError` unless ``version`` is readable. ``None`` denotes an unversioned file."""
        if version is None:
            return
        if type(version) is not int or version < 1:
            raise FormatVersionError(f"{self.key} must be a positive integer, such as {self.version}")
        if version > self.version:
            raise FormatVersionError(
                f"the {self.name} has {self.key} {version:d}, but this release supports only up to {self.version:d}",
                hint=f"upgrade zabcheck; installed: {__version__}",
            )


RESULT = FileFormat("result", 1)
EVENT_LOG = FileFormat("recording", 1, key="schema")
CLIENT_HISTORY = FileFormat("client history", 1)
GATE_FILE = FileFormat("gate file", 1)
EVIDENCE_FOLDER = FileFormat("evidence directory", 1)
# The output of `zabcheck collect`. The marker is a JSON file beside the servers' directories, so it survives unpacking.
ARCHIVE = FileFormat("archive", 1)
ARCHIVE_MARKER = "zabcheck-archive.json"
# In the marker of an incomplete archive: a list of the reasons.
ARCHIVE_GAPS_KEY = "incomplete"
# Also in that marker: the servers whose data was read.
ARCHIVE_READ_KEY = "read_disks"
# Tests of version 1 state no version, use the fixture `check` and do not request a search.
GENERATED_TEST = FileFormat("generated test", 2)
# Reports and diagrams in third-party formats. The version covers the way zabcheck uses the format.
EXPORT = FileFormat("export", 1)
