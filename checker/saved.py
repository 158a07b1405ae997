"""Files that outlive a run: learned tables in the user's cache, and checkpoints where the user wants them.

Both are keyed by everything that decides what a model means: its source files, the scope, the properties, the
versions of Python and of this package. A file that does not fit its key is not used (tables) or refused
(checkpoints). Values are pickled; only classes of the model's own modules are ever loaded back.
"""

from __future__ import annotations

import dataclasses
import hashlib
import io
import os
import pickle
import shutil
import sys
import tempfile
from contextlib import suppress
from enum import Enum
from pathlib import Path
from types import FunctionType
from typing import IO, TYPE_CHECKING, Any

from zabcheck.checker.errors import CheckpointError
from zabcheck.checker.sources import modules_of
from zabcheck.checker.values import LEAVES, canonical, render, unfit

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker._core import Core
    from zabcheck.checker.search import Problem

MAGIC = b"zabcheck checkpoint 5\n"
KEPT_TABLES = 64
"""Files of learned tables that the cache holds; the oldest go first."""

KEPT_SEARCHES = 4
"""Searches that the cache holds, those included that were being written when the process was killed."""

UNREADABLE = (
    pickle.UnpicklingError,
    EOFError,
    LookupError,
    AttributeError,
    ImportError,
    ValueError,
    TypeError,
)
"""The errors that unpickling raises of what is damaged, or of another version."""

OURS = {
    ("zabcheck.checker.layout", "Layout"),
    ("zabcheck.checker.values", "Id"),
    ("zabcheck.checker.values", "Exact"),
    ("zabcheck.checker.growing", "Kept"),
}
"""Classes of this package that are in what is saved."""


def _functions(problem: Problem) -> list[Callable[..., Any]]:
    """Every function that the model was built from."""
    model = problem.model
    declared = [*model.transitions.values(), *model.properties.values()]
    functions = [d.function for d in declared] + [d.over for d in declared if d.over]
    functions += [p.when for p in model.properties.values() if p.when]
    return functions + [f for f in (model._initial, *model._identities) if f]  # noqa: SLF001 - same package


def _own_modules(problem: Problem) -> dict[str, str | None]:
    """The modules that the model's meaning may come from, with their files."""
    return modules_of({f.__module__ for f in _functions(problem)} | {problem.model.scope.__module__})


def _contents(function: Callable[..., Any]) -> list[Any]:
    """The values that a function carries besides its module, in its closure and defaults."""
    cells = getattr(function, "__closure__", None) or ()
    return [*(cell.cell_contents for cell in cells), *(getattr(function, "__defaults__", None) or ())]


def _in_file(function: Callable[..., Any]) -> bool:
    """True if the source file of its module has all that ``function`` is, but for values in a closure."""
    code = getattr(function, "__code__", None)
    file = getattr(sys.modules.get(function.__module__), "__file__", None) if code else None
    return code is not None and code.co_filename == file and not hasattr(function, "__self__")


def _is_plain(value: Any) -> bool:
    """True if the text that `render` gives for ``value``, or its name in a source file, says all about it."""
    if isinstance(value, (type, FunctionType)):
        return "<" not in value.__qualname__
    return unfit(value) is None


def _told(value: Any) -> str:
    """Text that tells one value from another, types included."""
    return render(value) if unfit(value) else canonical(value).hex()


def key(problem: Problem, permutations: int) -> tuple[str, bool]:
    """A digest of everything that what is learned depends on, and whether it is known to be everything.

    It is not when functions were made at run time or without a source file: then nothing is kept between runs. The
    order in which Python goes through sets is part of it, since functions may depend on that.
    """
    digest = hashlib.sha256()
    parts = [sys.version, str(hash("set order")), problem.model.name, repr(problem.scope), str(permutations)]
    parts += [
        str(problem.variants),
        str(problem.selection.forgives),
        *(prop.name for prop in problem.selection.checked),
    ]
    modules = _own_modules(problem)
    whole = all(modules.values())
    files = {file for file in modules.values() if file} | {
        str(path) for path in Path(__file__).parent.rglob("*.py")
    }
    for file in sorted(files):
        with suppress(OSError):
            parts.append(hashlib.sha256(Path(file).read_bytes()).hexdigest())
    for function in _functions(problem):
        contents = _contents(function)
        whole = whole and _in_file(function) and all(map(_is_plain, contents))
        parts += [function.__module__, repr(getattr(function, "__qualname__", "")), *map(_told, contents)]
    for part in parts:
        digest.update(part.encode("utf-8", "surrogatepass") + b"\0")
    return digest.hexdigest(), whole


class _Unpickler(pickle.Unpickler):
    """Loads values of the model's own classes and nothing else."""

    def __init__(self, file: IO[bytes], modules: set[str]) -> None:
        super().__init__(file)
        self._modules = modules

    def find_class(self, module: str, name: str) -> Any:
        if (module, name) == ("builtins", "getattr"):
            return _member
        if module in self._modules or (module, name) in OURS:
            found = super().find_class(module, name)
            if isinstance(found, type) and found.__module__ == module and _holds_values(found):
                return found
        raise pickle.UnpicklingError(f"{module}.{name} is not a class of the model")


def _holds_values(cls: type) -> bool:
    """True if the instances of a class are values: making one runs no code but the model's own."""
    return issubclass(cls, (*LEAVES, tuple, frozenset)) or dataclasses.is_dataclass(cls)


def _member(owner: Any, name: str) -> Any:
    """``getattr`` for enum members only, which is how they may be pickled."""
    if not (isinstance(owner, type) and issubclass(owner, Enum)):
        raise pickle.UnpicklingError(f"{owner!r} is not an enum")
    return owner[name]


def _replace(path: Path, write: Callable[[io.BufferedRandom], object]) -> None:
    """Write a file beside ``path`` and put it in its place when it is whole."""
    handle, name = tempfile.mkstemp(prefix=f".{path.name}.", dir=path.parent)
    try:
        with os.fdopen(handle, "w+b") as file:
            write(file)
            file.flush()
            os.fsync(file.fileno())
        Path(name).replace(path)
    except BaseException:
        with suppress(OSError):
            Path(name).unlink()
        raise


# -- learned tables --


def _cache_folder() -> Path:
    import platformdirs  # noqa: PLC0415 - only where the cache is used

    return Path(platformdirs.user_cache_dir("zabcheck")) / "tables"


def load_tables(problem: Problem, digest: str) -> tuple[list[tuple[Any, ...]], int]:
    """The journal kept for this key, with the number of states found; empty and 0 where there is none to use."""
    try:
        raw = (_cache_folder() / digest).read_bytes()
        if hashlib.sha256(raw[32:]).digest() == raw[:32]:
            journal, states = _Unpickler(io.BytesIO(raw[32:]), set(_own_modules(problem))).load()
            return journal, states
    except (OSError, *UNREADABLE):
        pass
    return [], 0


def store_tables(digest: str, journal: list[tuple[Any, ...]], states: int) -> None:
    """Keep what was learned for the next run. A cache that cannot be written is no reason to fail."""
    with suppress(OSError, pickle.PicklingError, AttributeError):
        folder = _cache_folder()
        folder.mkdir(parents=True, exist_ok=True)
        raw = pickle.dumps((journal, states), protocol=5)
        _replace(folder / digest, lambda file: file.write(hashlib.sha256(raw).digest() + raw))
        kept = sorted(folder.iterdir(), key=lambda path: path.stat().st_mtime, reverse=True)
        for path in kept[KEPT_TABLES:]:
            path.unlink()


# -- checkpoints --


def kept_search(digest: str, store: str) -> Path:
    """The file in the cache for a long search, from which the same question goes on if the process is killed."""
    return _cache_folder().with_name("searches") / f"{digest}-{store}"


def make_room(path: Path, size: int) -> bool:
    """True if a kept search of about so many bytes may be written: it leaves most of the free space. Old ones go."""
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        others = sorted(set(path.parent.iterdir()) - {path}, key=lambda other: other.stat().st_mtime)
        for old in others[: 1 - KEPT_SEARCHES]:
            old.unlink()
        return 4 * size < shutil.disk_usage(path.parent).free
    except OSError:
        return False


def write_checkpoint(path: Path, digest: str, core: Core, progress: dict[str, Any]) -> None:
    """Save a search between two phases, all of it, to ``path``."""

    def write(file: io.BufferedRandom) -> None:
        file.write(MAGIC + bytes(32))
        pickle.dump({"key": digest, "core": core.dump(), **progress}, file, protocol=5)
        core.write_frontier(file.write)
        file.write(core.slots())
        file.seek(len(MAGIC) + 32)
        check = hashlib.file_digest(file, "sha256").digest()
        file.seek(len(MAGIC))
        file.write(check)

    try:
        _replace(path, write)
    except OSError as error:
        raise CheckpointError(f"cannot write the checkpoint {path}: {error.strerror}") from error


class Checkpoint:
    """A checkpoint that has been read and found whole; without a ``problem``, the share of a rank."""

    def __init__(self, path: Path, digest: str, problem: Problem | None = None) -> None:
        self._path = path
        try:
            with path.open("rb") as file:
                if file.read(len(MAGIC)) != MAGIC:
                    raise CheckpointError(f"{path} is not a checkpoint of this version")
                if file.read(32) != hashlib.file_digest(file, "sha256").digest():
                    raise CheckpointError(f"the checkpoint {path} is damaged; start the search anew")
                file.seek(len(MAGIC) + 32)
                self.meta = self._load(file, problem, digest)
                self._states_at = file.tell()
        except OSError as error:
            raise CheckpointError(f"cannot read the checkpoint {path}: {error.strerror}") from error

    def _load(self, file: IO[bytes], problem: Problem | None, digest: str) -> dict[str, Any]:
        other = CheckpointError(
            f"the checkpoint {self._path} is of another model, scope, set of properties or version; "
            "resume it with the options it was made with"
        )
        try:
            meta: dict[str, Any] = _Unpickler(file, set(_own_modules(problem) if problem else ())).load()
        except UNREADABLE as error:
            raise other from error
        if meta["key"] != digest or (problem and meta["store"] != problem.options.store):
            raise other
        return meta

    def load_into(self, core: Core, memory_limit: int) -> None:
        """Give a core, already taught, the search that was saved."""
        try:
            with self._path.open("rb") as file:
                file.seek(self._states_at)
                core.load(self.meta.pop("core"), file.read, memory_limit)
                file.readinto(core.slots())
        except ValueError as error:
            raise CheckpointError(f"the checkpoint {self._path} cannot be resumed: {error}") from error
