"""The cache of gate results, transition tables and interrupted searches.

Every key covers the content of the zabcheck package, the Python build and the environment variables that affect
them. Runs of users' code are never cached, because their dependencies cannot be enumerated.

The key of a table also covers the model's loaded code and constants, the bounds, the properties and the hash seed. That
of a search adds the limits on depth and states. A search is deleted when it finishes or reaches a limit.
"""

import hashlib
import os
import shutil
import sys
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import zabcheck
from zabcheck.atomic_write import open_replacement

ENVIRONMENT_PREFIXES = ("PYTHON", "ZABCHECK_", "TZ")
CHECKSUM_BYTES = 32
HEADER = f"zabcheck cache 1 {zabcheck.__version__}\n".encode()


def find_directory() -> Path:
    """Return the user's cache directory for zabcheck."""
    import platformdirs  # noqa: PLC0415 - shortens start-up

    return Path(platformdirs.user_cache_dir("zabcheck"))


def make_key(*parts: object) -> str | None:
    """Return the key for the ``repr`` of ``parts``, or ``None`` if the running code cannot be identified."""
    try:
        files = _list_package_files()
        # After an edit, the files on disk no longer describe the loaded code.
        if any(file.stat().st_ctime_ns > zabcheck.IMPORTED_AT_NS for file in files):
            return None
        package = _hash_files(files)
    except OSError:
        return None
    environment = sorted(item for item in os.environ.items() if item[0].startswith(ENVIRONMENT_PREFIXES))
    return hashlib.sha256(ascii((package, sys.version, environment, parts)).encode()).hexdigest()


@cache
def _list_package_files() -> tuple[Path, ...]:
    files: list[Path] = []
    for folder, subfolders, names in os.walk(Path(zabcheck.__file__).parent, followlinks=True):
        subfolders[:] = sorted(set(subfolders) - {"__pycache__"})
        files += (Path(folder, name) for name in sorted(names) if not name.startswith("."))
    return tuple(files)


@cache
def _hash_files(files: tuple[Path, ...]) -> str:
    return hashlib.sha256(ascii([(file.name, hash_file(file)) for file in files]).encode()).hexdigest()


def hash_file(path: Path) -> str:
    """Return the SHA-256 digest of a file's content."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


@dataclass(frozen=True)
class CacheSection:
    """A directory of at most ``capacity`` entries. I/O errors and damaged entries count as misses."""

    name: str
    capacity: int

    def locate(self, key: str) -> Path:
        """Return the path of an entry."""
        return find_directory() / self.name / key

    def load(self, key: str) -> bytes | None:
        """Return the content of an intact entry."""
        with suppress(OSError):
            if not (path := self.locate(key)).is_file():  # reading a pipe or a device may never end
                return None
            entry = path.read_bytes().removeprefix(HEADER)
            checksum, content = entry[:CHECKSUM_BYTES], entry[CHECKSUM_BYTES:]
            if hashlib.sha256(content).digest() == checksum:
                return content
        return None

    def store(self, key: str, content: bytes) -> None:
        """Add or replace an entry."""
        path, entry = self.locate(key), HEADER + hashlib.sha256(content).digest() + content
        with suppress(OSError):
            if self.reserve(path, len(entry)):
                with open_replacement(path) as file:
                    file.write(entry)

    def reserve(self, path: Path, size: int) -> bool:
        """Evict the oldest entries, and return whether ``size`` bytes fit in a quarter of the free space."""
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            others = set(path.parent.iterdir()) - {path}
            with suppress(FileNotFoundError):  # a concurrent run renamed or evicted the file
                for old in sorted(others, key=os.path.getmtime)[: 1 - self.capacity]:
                    old.unlink()
            return 4 * size < shutil.disk_usage(path.parent).free
        except OSError:
            return False


GATE_RESULTS = CacheSection("gate", 4096)
# The suite stores an entry per scope. If other checks evict one, each miss evicts the entry that is needed next.
TABLES = CacheSection("tables", 256)
SEARCHES = CacheSection("searches", 4)
