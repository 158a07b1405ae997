"""Gives each model file its own modules, although ``sys.modules`` holds only one module of each name.

The first module of a name keeps its place in ``sys.modules``. If a model needs another module of that name, that one is
*private*: it takes the place only while the model is loaded or checked. All other modules are shared with the calling
program, so a test can patch them. A command has one model and no calling program, so its model's modules always stay.

If a model cannot be given its own module, it is refused with an error that names both modules.
"""

import ast
import os
import sys
import threading
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from functools import cached_property, lru_cache
from importlib.machinery import PathFinder, SourceFileLoader
from importlib.util import resolve_name
from itertools import chain, takewhile
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING
from weakref import WeakKeyDictionary

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.errors import UsageError
from zabcheck.checker.native_engine.source_dependencies import parse_imports
from zabcheck.opened_files import describe_path, observe_accesses
from zabcheck.own_process import is_own_process

if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec

    from zabcheck.opened_files import Access

# The import system is global, so threads take turns.
_lock = threading.RLock()
# The modules that a model imported from its own directories, by name, each with its file and the source at that time.
_from_models: dict[str, list[tuple[ModuleType, Path, bytes | None]]] = {}
# By module, the paths that it has read for a model, each with the result of `describe_path` at that time.
_data_files: WeakKeyDictionary[ModuleType, dict[str, str]] = WeakKeyDictionary()
# By source file, how often a module was unloaded after an edit of its code or its data files.
_edit_counts: Counter[Path] = Counter()
# The entries that checks have left on ``sys.path``, by identity: the program may add equal ones.
_left_on_path: dict[int, str] = {}
# Stands for a name that a module computes and passes to `importlib.import_module` or `__import__`.
_ANY_NAME = "*"


class ModelImports:
    """The imports of the model in ``file``, whose module has the ``name``, relative to the directory ``root``."""

    def __init__(self, file: Path, name: str, root: Path) -> None:
        self._file, self._name = file, name
        self._directories = [str(root)]  # with those that the model's code inserted into `sys.path`
        self._appended: list[str] = []  # by the model's code to `sys.path`
        self._known_path: list[str] = []
        self._private: dict[str, ModuleType] = {}
        # The source and the edit count of each module that the model reached when it was last loaded.
        self._versions: dict[str, tuple[bytes | None, int]] = {}
        self._is_active = False

    @contextmanager
    def activate(self, *, is_loading: bool = False) -> Iterator[None]:
        """Make the block's imports behave as in a process that has loaded no other model."""
        with _lock:
            if self._is_active:
                yield
                return
            self._is_active = True
            observation = observe_accesses(_record_data_file) if self._may_keep_data() else nullcontext()
            try:
                with self._use_own_path(is_loading=is_loading), self._use_own_modules(), observation:
                    yield
            finally:
                self._is_active = False

    def forget_edited_modules(self) -> bool:
        """Unload the modules whose code or data files changed, and their importers. Return whether there are any."""
        stale = {
            name: file
            for name, entries in _from_models.items()
            for module, file, source in entries
            if sys.modules.get(name) is module and (source != _read_source(file) or _has_stale_data(module))
        }
        _edit_counts.update(stale.values())
        edited = set(map(_get_top_name, stale))
        # Another model may have reloaded an edited module since, but this one still refers to the old one.
        files = {name: file for name in self._imports_by_module if (file := self._resolve(name))}
        earlier = self._versions
        self._versions = {name: (_read_source(file), _edit_counts[file]) for name, file in files.items()}
        changed = {name for name, version in self._versions.items() if earlier.get(name, version) != version}
        edited.update(map(_get_top_name, changed & _from_models.keys()))
        _take_modules(self._add_importers(edited))
        return bool(edited)

    def require_own_modules(self) -> None:
        """Raise `UsageError` if an import of the model gives, or will give, another module than its own.

        The model's own module is the one in its directories or else, since the model may have added any entry of
        ``sys.path``, the one that is nearest to its file. In a command, no other model can have added an entry.
        """
        directories = [*self._directories, *(() if is_own_process() else _sort_path_by_distance(self._file))]
        for name, own, other in chain(self._list_shadowed(directories), self._list_misdirected(directories)):
            if not _is_installed(other) and own != self._file and self._may_import(name):
                raise UsageError(
                    f"{self._file}:1: the model's module '{name}' ({own}) is shadowed by another module ({other})",
                    hint="rename one of them"
                    + ("" if self._is_active else ", or give the model by the path of its file"),
                )

    def find_spec(self, name: str, path: Sequence[str] | None, _target: object = None) -> ModuleSpec | None:
        """Find the model's own module ``name``, as a finder on ``sys.meta_path``.

        A search imports libraries too, so the model's directory cannot simply be the first on ``sys.path``.
        """
        file = None if _is_reserved(name) else _locate(name, self._directories)
        if file is None or _is_installed(file):
            return None
        directory = str(file.parents[1] if file.name == "__init__.py" else file.parent)
        if path is not None and directory not in path:
            return None
        usual = PathFinder.find_spec(name, path)
        if usual and usual.origin and _is_installed(Path(usual.origin)) and not self._replaces_library(name):
            return None
        spec = PathFinder.find_spec(name, [directory])
        if spec and spec.origin and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _SourceLoader(name, spec.origin)
        return spec

    def _may_keep_data(self) -> bool:
        """Return whether a module may carry data into a later check. Observing costs a little on every `id` call."""
        if is_own_process():  # a command loads its model once
            return False
        return "." in self._name or not all(map(_is_reserved, _list_imports(self._file, self._name)))

    @contextmanager
    def _use_own_path(self, *, is_loading: bool) -> Iterator[None]:
        """Replace the directories of other models on ``sys.path`` by those of this one."""
        others = _remove_from_path(_left_on_path.values())
        fallback = [*self._appended, str(self._file.parent), str(Path.cwd())]
        own = self._directories
        sys.path[:] = [*own, *sys.path, *fallback] if is_loading else [*sys.path, *own, *fallback]
        self._known_path = list(sys.path)
        finders: list[object] = sys.meta_path  # type: ignore[assignment]
        later = (n for n, each in enumerate(finders) if each is PathFinder or isinstance(each, ModelImports))
        if self not in finders:
            finders.insert(next(later, len(finders)), self)
        if is_loading:
            vars(self).pop("_imports_by_module", None)
        try:
            yield
        finally:
            if self in finders and not is_own_process():
                finders.remove(self)
            own = [*self._directories, *self._appended, *fallback]
            _remove_from_path(own)
            # The program may go on to import the model's modules. They come last, and so shadow no other.
            left = dict.fromkeys((*others, *_remove_from_path(_left_on_path.values()), *own))
            _left_on_path.update((id(entry), entry) for entry in left)
            sys.path += left

    def adopt_added_directories(self) -> None:
        """Take the directories that the model's code has added to ``sys.path`` for its own."""
        known = {*map(id, self._known_path), *_left_on_path}
        positions = [n for n, entry in enumerate(sys.path) if id(entry) in known] or [0]
        added = {
            n: entry
            for n, entry in enumerate(sys.path)
            if id(entry) not in known and isinstance(entry, str) and not _is_installed(Path(entry))
        }
        if added:
            self._directories = [
                *(entry for n, entry in added.items() if n < positions[0]),
                *self._directories,
                *(entry for n, entry in added.items() if positions[0] <= n < positions[-1]),
            ]
            self._appended += [entry for n, entry in added.items() if n >= positions[-1]]
            self._known_path += added.values()
            vars(self).pop("_imports_by_module", None)

    @contextmanager
    def _use_own_modules(self) -> Iterator[None]:
        """Replace the modules that are not this model's in ``sys.modules`` by its private ones."""
        names = chain(self._list_foreign(), self._list_contested(), self._private)
        replaced = set() if is_own_process() else self._add_importers(set(map(_get_top_name, names)))
        hidden = _take_modules(replaced)
        sys.modules.update(self._private)
        before = dict(sys.modules)
        try:
            yield
        finally:
            self.adopt_added_directories()
            self._record_modules(
                [name for name, new in list(sys.modules.items()) if before.get(name) is not new]
            )
            self._private = _take_modules(replaced)
            sys.modules.update(hidden)

    def _record_modules(self, names: Iterable[str]) -> None:
        """Add those of the modules ``names`` to `_from_models` that are in the model's directories."""
        directories = [*self._directories, *self._appended, str(self._file.parent), str(Path.cwd())]
        for name in names:
            file = None if _is_reserved(name) else _get_file(sys.modules.get(name))
            if file and not _is_installed(file) and _is_same_file(file, _locate(name, directories)):
                _from_models.setdefault(name, []).append((sys.modules[name], file, _read_source(file)))

    def _list_foreign(self) -> Iterator[str]:
        """Yield the names of the loaded modules that this model would not get in a process of its own."""
        for name, _, loaded in self._list_shadowed(self._directories):
            if not _is_installed(loaded) or self._replaces_library(name):
                yield name
        for name, entries in _from_models.items():
            for module, file, _ in entries:
                if sys.modules.get(name) is module and not _is_same_file(file, self._resolve(name)):
                    yield name

    def _list_contested(self) -> Iterator[str]:
        """Yield the model's modules that are not loaded yet, and in whose place the program would import others."""
        own = set(map(id, self._directories))
        program_path = [entry for entry in sys.path if id(entry) not in own]
        for name in self._imports_by_module.keys() - sys.modules.keys():
            usual = _locate(name, program_path)
            if usual and not _is_same_file(usual, self._resolve(name)):
                yield name

    def _list_shadowed(self, directories: Sequence[str]) -> Iterator[tuple[str, Path, Path]]:
        """Yield each name that has a file in the directories but was loaded from another, with both files."""
        by_top_name = _group_by_top_name(directories)
        for name, module in list(sys.modules.items()):
            if candidates := by_top_name.get(_get_top_name(name)):
                own, loaded = _locate(name, candidates), _get_file(module)
                # A module without a file is a stub that the program has put there.
                if own and loaded and not _is_same_file(own, loaded):
                    yield name, own, loaded

    def _list_misdirected(self, directories: Sequence[str]) -> Iterator[tuple[str, Path, Path]]:
        """Like `_list_shadowed`, for the modules that are not loaded yet, such as those that a transition imports."""
        repeated = {name: each for name, each in _group_by_top_name(directories).items() if len(each) > 1}
        if not repeated:  # spares the parsing of the model's modules
            return
        entries = [*self._directories, *sys.path] if self._is_active else sys.path
        on_path = _group_by_top_name(entry for entry in entries if isinstance(entry, str))
        for name in sorted((repeated.keys() | self._imported_names) - sys.modules.keys()):
            is_in_loaded_package = _get_file(sys.modules.get(name.rpartition(".")[0])) is not None
            if (top := _get_top_name(name)) in repeated and not is_in_loaded_package:
                own, found = _locate(name, repeated[top]), _locate(name, on_path.get(top, ()))
                if own and found and not _is_same_file(own, found):
                    yield name, own, found

    def _may_import(self, name: str) -> bool:
        names = self._imported_names
        is_for_pytest = name.rpartition(".")[2] == "conftest"  # many directories have one
        return name in names or (_ANY_NAME in names and not is_for_pytest)

    def _replaces_library(self, name: str) -> bool:
        """Return whether the model's module ``name`` takes precedence over an installed one of that name."""
        return name in self._imports_by_module and name in self._imported_names

    def _resolve(self, name: str) -> Path | None:
        return _locate(name, [*self._directories, *sys.path])

    def _add_importers(self, tops: set[str]) -> set[str]:
        """Return these top-level names with those of the model's modules that import them, directly or not."""
        while tops and (
            importers := {
                _get_top_name(name)
                for name, imported in self._imports_by_module.items()
                if not _is_reserved(name) and not tops.isdisjoint(imported)
            }
            - tops
        ):
            tops = tops | importers
        return tops

    @property
    def _imported_names(self) -> set[str]:
        return set().union(*self._imports_by_module.values())

    @cached_property
    def _imports_by_module(self) -> Mapping[str, set[str]]:
        """The names that the model's module imports, and those of each module of the user that it reaches."""
        imports = {self._name: _list_imports(self._file, self._name)}
        pending, seen = {*imports[self._name], *_list_prefixes(self._name)}, {self._name}
        while pending:
            seen.add(name := pending.pop())
            file = None if _is_reserved(name) else self._resolve(name)
            is_model = (
                file == self._file and "." not in name
            )  # a model may have the name of the library it uses
            if file and not is_model and not _is_installed(file):
                imports[name] = _list_imports(file, name)
                pending |= imports[name] - seen
        return imports


class _SourceLoader(SourceFileLoader):
    """Ignores bytecode, which Python takes as current after an edit that keeps the size, within the same second."""

    def path_stats(self, path: str) -> Mapping[str, object]:
        raise OSError(path)


def _record_data_file(access: Access) -> None:
    """Attribute a file to each of the model's modules on the stack, since any of them may keep its content."""
    if not access.is_model_input:
        return
    for name in takewhile(lambda name: not is_shipped_module(name), access.iter_calling_modules()):
        if isinstance(module := sys.modules.get(name), ModuleType):
            known = _data_files.setdefault(module, {})
            if access.path not in known:
                known[access.path] = describe_path(access.path, with_content=True)


def _has_stale_data(module: ModuleType) -> bool:
    known = _data_files.get(module, {})
    return any(describe_path(path, with_content=True) != old for path, old in known.items())


def _get_top_name(name: str) -> str:
    return name.partition(".")[0]


def _list_prefixes(name: str) -> list[str]:
    """Return a dotted name and the names of its packages."""
    parts = name.split(".")
    return [".".join(parts[: count + 1]) for count in range(len(parts))]


def _is_reserved(name: str) -> bool:
    """Return whether no file beside a model can replace the module, or the module is that of a model file."""
    top = _get_top_name(name)
    return (
        top in sys.stdlib_module_names or top in ("zabcheck", "__main__") or top.startswith("zabcheck_user_")
    )


def _is_installed(file: Path) -> bool:
    return not {"site-packages", "dist-packages"}.isdisjoint(file.parts)


def _is_same_file(first: Path, second: Path | None) -> bool:
    return second is not None and (first == second or os.path.realpath(first) == os.path.realpath(second))


def _get_file(module: object) -> Path | None:
    """Return the source file of a module. Reading the namespace runs no code of a module that loads lazily."""
    with suppress(AttributeError):
        namespace = object.__getattribute__(module, "__dict__")
        # The ``__file__`` of a model's module is the path that the user typed.
        file = getattr(getattr(namespace.get("__spec__"), "loader", None), "path", namespace.get("__file__"))
        if isinstance(file, str):
            return Path(file).absolute()
    return None


def _locate(name: str, directories: Iterable[str]) -> Path | None:
    """Return the source file of the module ``name`` in the first of the directories that has one."""
    for directory in directories:
        stem = Path(directory, *name.split(".")).absolute()
        for file in (stem / "__init__.py", Path(f"{stem}.py")):
            if os.path.isfile(file):  # noqa: PTH113 - never raises
                return file
    return None


def _sort_path_by_distance(file: Path) -> list[str]:
    """Return the user's directories on ``sys.path``, first those that share the most parents with ``file``."""
    parents = set(file.resolve().parents)
    entries = (Path(os.path.realpath(entry)) for entry in sys.path if isinstance(entry, str))
    directories = [entry for entry in entries if not _is_installed(entry)]
    directories.sort(key=lambda entry: -len(parents.intersection((entry, *entry.parents))))
    return list(map(str, directories))


def _group_by_top_name(directories: Iterable[str]) -> dict[str, list[str]]:
    """Return, for each name that a user's module or package may have, the directories that have it, in order."""
    groups: dict[str, list[str]] = {}
    distinct: dict[str, str] = {}
    for directory in directories:
        distinct.setdefault(os.path.realpath(directory), directory)
    for directory in distinct.values():
        for name in {entry.removesuffix(".py") for entry in _list_directory(directory)}:
            if name.isidentifier() and not name.startswith("__") and not _is_reserved(name):
                groups.setdefault(name, []).append(directory)
    return groups


def _list_directory(directory: str) -> list[str]:
    try:
        return os.listdir(directory or ".")  # noqa: PTH208 - several times faster
    except OSError:
        return []


def _read_source(file: Path) -> bytes | None:
    try:
        return file.read_bytes()
    except OSError:
        return None


def _list_imports(file: Path, name: str) -> set[str]:
    """Return the absolute names that the imports in ``file``, the module ``name``, may refer to."""
    package = name if file.name == "__init__.py" else name.rpartition(".")[0]
    names: set[str] = set()
    with suppress(SyntaxError, ValueError, RecursionError):  # importing the file reports these
        for level, targets in _parse_all_imports(_read_source(file) or b""):
            for target in targets:
                with suppress(ImportError):
                    names.update(_list_prefixes(resolve_name("." * level + target, package)))
    return names


@lru_cache(maxsize=1024)
def _parse_all_imports(source: bytes) -> tuple[tuple[int, tuple[str, ...]], ...]:
    """Like `parse_imports`, but also with the calls of `importlib.import_module` and `__import__`."""
    imports = list(parse_imports(source))
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Call(ast.Name(function) | ast.Attribute(attr=function), arguments) if function in (
                "import_module",
                "__import__",
            ):
                literal = arguments[0].value if arguments and isinstance(arguments[0], ast.Constant) else None
                imports.append((0, (literal if isinstance(literal, str) else _ANY_NAME,)))
    return tuple(imports)


def _take_modules(tops: set[str]) -> dict[str, ModuleType]:
    """Remove the modules with these top-level names from ``sys.modules``, and return them."""
    names = list(sys.modules) if tops else []
    return {name: sys.modules.pop(name) for name in names if _get_top_name(name) in tops}


def _remove_from_path(entries: Iterable[str]) -> list[str]:
    """Remove these very strings from ``sys.path``, and return those that were there."""
    ids = set(map(id, entries))
    removed = [entry for entry in sys.path if id(entry) in ids]
    sys.path[:] = [entry for entry in sys.path if id(entry) not in ids]
    return removed
