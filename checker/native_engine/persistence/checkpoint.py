"""The checkpoint file.

Format 6 consists of the line ``zabcheck checkpoint 6``, the SHA-256 digest of the remainder, a JSON header line, the
pickled tables and counters, the frontier and the visited set. Format 5 lacks the header.
"""

import glob
import hashlib
import json
import pickle
import re
from itertools import count
from typing import TYPE_CHECKING, Any

import zabcheck
from zabcheck.atomic_write import open_replacement
from zabcheck.checker.errors import SHAPE_ERRORS, CheckpointError, StaleCheckpointError, TableMismatchError
from zabcheck.checker.native_engine.persistence.cache import CHECKSUM_BYTES
from zabcheck.checker.native_engine.persistence.files import UNPICKLING_ERRORS, ValueUnpickler

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker._core import Core
    from zabcheck.checker.dsl.model import Model

FORMAT_VERSION, HEADERLESS_FORMAT = 6, 5
SIGNATURE = b"zabcheck checkpoint "
# The smallest size of a bucket of the visited set.
BUCKET_BYTES = 8


def write_checkpoint(path: Path, header: dict[str, Any], core: Core, progress: dict[str, Any]) -> None:
    """Save a search that is between two phases."""
    first_line = b"%s%d\n" % (SIGNATURE, FORMAT_VERSION)
    try:
        with open_replacement(path) as file:
            file.write(first_line + bytes(CHECKSUM_BYTES))
            file.write(json.dumps({"zabcheck_version": zabcheck.__version__, **header}).encode() + b"\n")
            pickle.dump({"core": core.dump(), **progress}, file, protocol=5)
            core.write_frontier(file.write)
            file.write(core.visited_memory())
            file.seek(len(first_line) + CHECKSUM_BYTES)
            checksum = hashlib.file_digest(file, "sha256").digest()
            file.seek(len(first_line))
            file.write(checksum)
    except OSError as error:
        raise CheckpointError(f"cannot write the checkpoint {path}: {error.strerror}") from error


def require_replaceable(path: Path) -> None:
    """Refuse a checkpoint destination that holds another kind of file."""
    try:
        if not path.is_file():
            return
        with path.open("rb") as file:
            start = file.read(len(SIGNATURE))
    except OSError as error:
        raise CheckpointError(f"cannot write the checkpoint {path}: {error.strerror}") from error
    if start not in (b"", SIGNATURE):
        raise CheckpointError(
            f"{path} exists and is not a checkpoint", hint="choose another path for --checkpoint"
        )


def rename_to_backup(path: Path) -> Path:
    """Give a checkpoint and the files of its MPI ranks an unused name, and return the new path."""
    names = (path.with_name(f"{path.name}.old{number or ''}") for number in count())
    backup = next(name for name in names if not name.exists())
    try:
        for file in [path, *path.parent.glob(f"{glob.escape(path.name)}.????????.rank*")]:
            file.rename(f"{backup}{file.name.removeprefix(path.name)}")
    except OSError as error:
        raise CheckpointError(f"cannot rename the checkpoint {path} to {backup}: {error.strerror}") from error
    return backup


class Checkpoint:
    """A checkpoint with a valid checksum. Call `read_progress`, then `load_into`."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.header: dict[str, Any] = {}
        self._core_state: Any = None
        try:
            with path.open("rb") as file:
                version = self._parse_version(file.readline(64))
                checksum, start = file.read(CHECKSUM_BYTES), file.tell()
                if checksum != hashlib.file_digest(file, "sha256").digest():
                    raise ValueError("wrong checksum")
                file.seek(start)
                if version != HEADERLESS_FORMAT:
                    self.header = json.loads(file.readline())
                    if type(self.header) is not dict or not self.header:
                        raise ValueError("no header")
                self._offset = file.tell()
        except OSError as error:
            raise CheckpointError(f"cannot read the checkpoint {path}: {error.strerror}") from error
        except SHAPE_ERRORS as error:
            raise self.make_corruption_error() from error

    def make_corruption_error(self) -> CheckpointError:
        return CheckpointError(f"the checkpoint {self.path} is corrupt", hint="omit --resume to start over")

    def _make_memory_error(self) -> CheckpointError:
        return CheckpointError(
            f"not enough memory to resume the checkpoint {self.path}", hint="raise --max-memory"
        )

    def _parse_version(self, line: bytes) -> int:
        match = re.fullmatch(SIGNATURE + rb"(\d+)\n", line)
        if not match:
            raise CheckpointError(
                f"{self.path} is not a checkpoint", hint="pass a file written by --checkpoint"
            )
        version = int(match[1])
        if version > FORMAT_VERSION:
            raise CheckpointError(
                f"the checkpoint {self.path} has format {version}, which is newer than this zabcheck supports",
                hint="upgrade zabcheck",
            )
        if version < HEADERLESS_FORMAT:
            raise StaleCheckpointError(
                f"format {version} predates changes to the models and the state encoding"
            )
        return version

    def read_progress(self, model: Model[Any] | None = None) -> dict[str, Any]:
        """Return the stored tables and counters, whose values belong to ``model``."""
        with self.path.open("rb") as file:
            file.seek(self._offset)
            try:
                progress: dict[str, Any] = ValueUnpickler(file, model).load()
                self._core_state = dict.pop(progress, "core")
            except MemoryError as error:
                raise self._make_memory_error() from error
            except UNPICKLING_ERRORS as error:
                raise TableMismatchError(f"a stored value cannot be loaded ({error})") from error
            self._offset = file.tell()
        return progress

    def load_into(self, core: Core, memory_limit: int) -> None:
        """Load the frontier and the visited set into a core that already has the tables."""
        try:
            with self.path.open("rb") as file:
                file.seek(self._offset)
                states, capacity = self._core_state[6:8]
                if not 0 <= states <= capacity <= self.path.stat().st_size // BUCKET_BYTES:
                    raise self.make_corruption_error()
                core.load(self._core_state, file, memory_limit)
                if file.read(1):
                    raise self.make_corruption_error()
        except MemoryError as error:
            raise self._make_memory_error() from error
        except LookupError as error:
            raise TableMismatchError("the stored states do not match the model") from error
        except SHAPE_ERRORS as error:
            raise self.make_corruption_error() from error
