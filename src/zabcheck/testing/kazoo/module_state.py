"""Gives each replay its own copy of the state that outlives a call: globals, class attributes, closures and defaults.

A `_Scanner` finds the containers that the checked functions can reach, and takes a *snapshot* of each. A replay's
changes to them are part of its state hash and are undone when it ends, so clients behave as separate processes. For
the duration of a replay, references to clocks, locks and the like are rebound to their deterministic replacements.

A module's variable is followed only if reachable code mentions its name, which keeps the snapshots of large packages
small. The rebinding of any variable of a reachable module is detected.
"""

import dis
import gc
import linecache
import logging
import operator
import re
import sys
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from enum import Enum
from functools import cache, lru_cache, partial
from itertools import chain
from types import CellType, CodeType, FunctionType, MemberDescriptorType, MethodType, ModuleType
from typing import Any
from uuid import UUID

from zabcheck.checker import ContractError
from zabcheck.testing.kazoo.conversions import REDIRECTED_NAMES, redirect_conversions
from zabcheck.testing.kazoo.import_hashes import reject_hash_method_calls, reject_hashes_at_import
from zabcheck.testing.kazoo.snapshots import (
    AttributeSnapshot,
    ClassSnapshot,
    DictSnapshot,
    SequenceSnapshot,
    Snapshot,
    SnapshotSet,
)
from zabcheck.testing.kazoo.source_lines import is_installed

# The variables of these packages are not part of a client's state.
UNTRACKED_PACKAGES = frozenset(
    {
        *sys.stdlib_module_names,
        "zabcheck",
        "kazoo",
        "greenlet",
        "loguru",
        "pytest",
        "_pytest",
        "pluggy",
        "hypothesis",
    }
)
LOGGING_TYPES = (logging.Logger, logging.Handler, logging.LoggerAdapter, logging.Formatter, logging.Manager)
CACHED_FUNCTION = type(cache(len))
_SCALAR_TYPES = frozenset({type(None), bool, int, float, complex, str, bytes, CodeType, re.Pattern, UUID})

_FUNCTION_ATTRIBUTES = vars(FunctionType)["__defaults__"], vars(FunctionType)["__code__"]

# The right side of an assignment whose value differs between processes.
_PER_PROCESS_VALUE = r"\s*(?::[^=]+)?=[^#]*\b(uuid[14]|getpid|urandom|token_\w+|random\.\w+|(?<!\.)id)\("


def is_untracked(module_name: object) -> bool:
    """Return whether a module belongs to the standard library, kazoo or the test tools."""
    return str(module_name).partition(".")[0] in UNTRACKED_PACKAGES


class ModuleState:
    """The mutable state that ``functions`` can reach without their arguments. One instance serves all replays."""

    def __init__(self, *functions: object) -> None:
        self._roots = {f"<function {n}>": function for n, function in enumerate(functions)}
        self._scanner: _Scanner | None = None
        self._snapshots = SnapshotSet([])
        self._find_replacement: Callable[[Any], Any] = lambda _: None
        # id(original) -> (original, replacement). It outlives a scan, because running code may hold a replacement.
        self._replacements: dict[int, tuple[Any, Any]] = {}
        # id(object) -> an access path that identifies the object in every replay
        self.paths: dict[int, str] = {}

    @contextmanager
    def isolate(self, find_replacement: Callable[[Any], Any], *, verify: bool) -> Iterator[None]:
        """Undo the block's changes when it ends. Inside it, a value is replaced if ``find_replacement`` has one.

        Set ``verify`` if code outside the check, such as a test, may have changed the state since the last block.
        """
        self._find_replacement = find_replacement
        if not (self._scanner and self._scanner.rebind()):
            self._scan()
        elif verify and self._snapshots.list_changed():
            self._scanner.unbind()
            self._scan()
        self._clear_caches()
        try:
            yield
        finally:
            self._clear_caches()
            self._restore()

    @contextmanager
    def extend(self) -> Iterator[None]:
        """Run an import as if it had preceded the replay, so that its effects are not undone."""
        redo = [snapshot.save_changes() for snapshot in self._snapshots.list_changed()]
        self._restore()
        module_count, root_count = len(sys.modules), len(self._roots)
        try:
            yield
        finally:
            is_same = (module_count, root_count) == (len(sys.modules), len(self._roots))
            if not (is_same and self._scanner and self._scanner.rebind()):
                self._scan()
            for apply_changes in redo:
                apply_changes()

    def add_module(self, name: str, module: object) -> None:
        """Track a module that is imported by a computed name. Call this inside `extend`."""
        self._roots[f"<module {name}>"] = module

    def list_changes(self) -> list[Any]:
        """Return the current replay's changes, in a canonical order."""
        changed = sorted(self._snapshots.list_changed(), key=operator.attrgetter("path"))
        caches = self._scanner.caches if self._scanner else []
        return [
            *((snapshot.path, snapshot.list_changes()) for snapshot in changed),
            *((cached, list_cache_entries(cached)) for cached in caches if cached.cache_info().currsize),
        ]

    def _scan(self) -> None:
        self._scanner = None
        scanner = _Scanner(self._find_replacement, self._replacements)
        try:
            scanner.scan(self._roots)
        except BaseException:
            scanner.unbind()
            raise
        self._scanner, self.paths = scanner, scanner.paths
        self._snapshots = SnapshotSet(scanner.snapshots)

    def _restore(self) -> None:
        for snapshot in self._snapshots.list_changed():
            snapshot.restore()
        if self._scanner:
            self._scanner.unbind()

    def _clear_caches(self) -> None:
        for cached in self._scanner.caches if self._scanner else ():
            CACHED_FUNCTION.cache_clear(cached)


def list_cache_entries(cached: Any) -> list[Any]:
    """Return the keys and results of a `functools.lru_cache`, which has no API for them."""
    # A bounded cache reports its entries directly, and also a dict of opaque list nodes.
    return [
        part
        for part in gc.get_referents(cached)
        if not (type(part) is dict and any(type(v).__name__ == "_lru_list_elem" for v in part.values()))
    ]


@lru_cache(maxsize=4096)  # bounded, because a replay may define classes
def list_slots(kind: type) -> tuple[Any, ...]:
    """Return the descriptors of the ``__slots__`` of a class and its bases."""
    bases = [vars(base) for base in kind.__mro__ if "__slots__" in vars(base)]
    return tuple(slot for base in bases for slot in base.values() if type(slot) is MemberDescriptorType)


def _walk_code(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _walk_code(constant)


def _is_local(namespace: dict[str, Any]) -> bool:
    """Return whether a module is the user's own, as opposed to an installed package."""
    return not is_installed(str(namespace.get("__file__")))


def _uses_opcode(code: CodeType, name: str) -> bool:
    return dis.opmap[name] in code.co_code[::2]


class _Scanner:
    """A breadth-first traversal of the objects that functions can reach. It rebinds references as it finds them."""

    def __init__(
        self, find_replacement: Callable[[Any], Any], replacements: dict[int, tuple[Any, Any]]
    ) -> None:
        self.paths: dict[int, str] = {}
        self.snapshots: list[Snapshot] = []
        self.caches: list[Any] = []
        self._find_replacement = find_replacement
        self._replacements = replacements
        self._queue: deque[tuple[Any, str]] = deque()
        self._keep_alive: list[Any] = []
        self._mentioned_names: set[str] = set()
        # name -> the namespaces that define a variable of that name which no code has mentioned yet
        self._deferred: dict[str, list[dict[str, Any]]] = defaultdict(list)
        # (snapshot, key, original, replacement)
        self._bindings: list[tuple[Snapshot, Any, Any, Any]] = []
        self._namespaces: dict[int, DictSnapshot] = {}
        self._uses_computed_names = False
        self._read_only_cells: dict[int, Snapshot] = {}

    def scan(self, roots: dict[str, Any]) -> None:
        """Visit everything that ``roots`` can reach, and record the contents of the containers."""
        for path, root in roots.items():
            self._enqueue(root, path)
        while self._queue:
            self._visit(*self._queue.popleft())
            if self._uses_computed_names and not self._queue:
                deferred = self._deferred.items()
                self._mention([name for name, namespaces in deferred if any(map(_is_local, namespaces))])
        reject_hashes_at_import(snapshot.container for snapshot in self._namespaces.values())
        for snapshot in self.snapshots:
            snapshot.record()

    def rebind(self) -> bool:
        """Install the replacements again. Return false, and do nothing, if a reference has changed meanwhile."""
        if any(snapshot.get(key) is not original for snapshot, key, original, _ in self._bindings):
            return False
        for snapshot, key, _, replacement in self._bindings:
            snapshot.put(key, replacement)
        return True

    def unbind(self) -> None:
        """Put the original references back."""
        for snapshot, key, original, _ in self._bindings:
            snapshot.put(key, original)

    def _enqueue(self, obj: Any, path: str) -> None:
        if type(obj) not in _SCALAR_TYPES and id(obj) not in self.paths:
            self.paths[id(obj)] = path
            self._keep_alive.append(obj)
            self._queue.append((obj, path))

    def _replace(self, value: Any) -> Any:
        """Return the object that stands for ``value`` in a replay, which is usually ``value`` itself."""
        kind = type(value)
        if kind in _SCALAR_TYPES:
            return value
        if id(value) not in self._replacements:
            replacement = self._find_replacement(value)
            if kind is tuple:
                replacement = self._replace_all(value)
            elif kind is staticmethod and (parts := self._replace_all([value.__func__])):
                replacement = staticmethod(*parts)
            elif kind is partial and (parts := self._replace_all([value.func, *value.args])):
                replacement = partial(parts[0], *parts[1:], **value.keywords)
            if replacement is None:
                return value
            self._replacements[id(value)] = value, replacement
        return self._replacements[id(value)][1]

    def _replace_all(self, values: Any) -> tuple[Any, ...] | None:
        replaced = tuple(map(self._replace, values))
        return None if all(map(operator.is_, values, replaced)) else replaced

    def _follow(self, snapshot: Snapshot, key: Any, label: object) -> None:
        """Visit the value at ``key``, after rebinding it if it has a replacement."""
        original = snapshot.get(key)
        value = self._replace(original)
        if value is not original:
            if isinstance(snapshot, ClassSnapshot) and not hasattr(type(original), "__get__"):
                value = staticmethod(value) if isinstance(value, FunctionType) else value
            self._bind(snapshot, key, value)
        self._enqueue(value, f"{snapshot.path}/{label}")

    def _bind(self, snapshot: Snapshot, key: Any, replacement: Any) -> None:
        if replacement is not snapshot.get(key):
            self._bindings.append((snapshot, key, snapshot.get(key), replacement))
            snapshot.put(key, replacement)

    def _track(self, snapshot: Snapshot) -> None:
        self.snapshots.append(snapshot)
        for n, key in enumerate(snapshot.list_keys()):
            self._enqueue(key, f"{snapshot.path}/key {n}")
            self._follow(snapshot, key, repr(key) if type(key) is str else n)

    def _visit(self, obj: Any, path: str) -> None:
        # isinstance() would evaluate lazy proxies, through their __class__.
        kind = type(obj)
        if issubclass(kind, ModuleType):
            self._visit_namespace(object.__getattribute__(obj, "__dict__"))
        elif issubclass(kind, type):
            self._visit_class(obj, path)
        elif kind is FunctionType:
            self._visit_function(obj, path)
        elif (
            not issubclass(kind, LOGGING_TYPES) and kind.__module__.partition(".")[0] not in _OPAQUE_PACKAGES
        ):
            self._visit_instance(obj, path)

    def _visit_instance(self, obj: Any, path: str) -> None:
        kind: Any = type(obj)
        parts: Iterable[Any] = ()
        if issubclass(kind, dict):
            if obj is sys.modules or obj is sys.modules["builtins"].__dict__:
                return
            self._track(DictSnapshot(path, obj, OrderedDict if issubclass(kind, OrderedDict) else dict))
            parts = [obj.default_factory] if kind is defaultdict else ()
        elif base := next((base for base in (list, deque, set, bytearray) if issubclass(kind, base)), None):
            self._track(SequenceSnapshot(path, obj, base))
            parts = base.__iter__(obj) if base is set else ()
        elif issubclass(kind, (tuple, frozenset)):
            parts = obj
        elif kind is MethodType:
            parts = obj.__func__, obj.__self__
        elif issubclass(kind, (staticmethod, classmethod)):
            parts = [obj.__func__]
        elif issubclass(kind, property):
            parts = obj.fget, obj.fset, obj.fdel
        elif issubclass(kind, partial):
            parts = obj.func, obj.args, obj.keywords
        elif kind is type(len):
            parts = [obj.__self__]
        elif kind is CACHED_FUNCTION and not is_untracked(obj.__module__):
            self.caches.append(obj)
        for n, part in enumerate((kind, *parts)):
            self._enqueue(part, f"{path}/part {n}")
        if slots := list_slots(kind):
            self._track(AttributeSnapshot(f"{path}/slots", obj, slots))
        if kind not in (MethodType, staticmethod, classmethod) and not issubclass(kind, Enum):
            with suppress(AttributeError):
                self._enqueue(object.__getattribute__(obj, "__dict__"), f"{path}/vars")

    def _visit_class(self, kind: type, path: str) -> None:
        module = vars(kind).get("__module__", "builtins")
        if is_untracked(module):
            return
        # Libraries call methods that the checked code never mentions, such as Thread.run, so follow all members.
        self._track(ClassSnapshot(path, kind))
        for n, base in enumerate((type(kind), *kind.__bases__)):
            self._enqueue(base, f"{path}/base {n}")
        for name, value in vars(kind).items():
            _reject_shared_value(getattr(sys.modules.get(module), "__dict__", {}), name, value, " " * 4)

    def _visit_function(self, function: FunctionType, path: str) -> None:
        codes = list(_walk_code(function.__code__))
        is_tracked = not is_untracked(function.__globals__.get("__name__"))
        # A library's closure may be a decorator around tracked code.
        assigns_cells = function.__closure__ and any(_uses_opcode(code, "STORE_DEREF") for code in codes)
        for n, cell in enumerate(function.__closure__ or ()):
            if id(cell) not in self.paths:
                self.paths[id(cell)] = f"{path}/cell {n}"
                snapshot = AttributeSnapshot(self.paths[id(cell)], cell, (CellType.cell_contents,))
                self._read_only_cells[id(cell)] = snapshot
                self._follow(snapshot, 0, 0)
            if assigns_cells and id(cell) in self._read_only_cells:
                self.snapshots.append(self._read_only_cells.pop(id(cell)))
        if not is_tracked:
            return
        attributes = AttributeSnapshot(path, function, _FUNCTION_ATTRIBUTES)
        self._follow(attributes, 0, "defaults")
        if REDIRECTED_NAMES.keys().isdisjoint(function.__globals__):
            self._bind(attributes, 1, redirect_conversions(function.__code__))
        self._enqueue(function.__kwdefaults__, f"{path}/keyword defaults")
        if vars(function) or "." not in function.__qualname__:
            self._enqueue(vars(function), f"{path}/vars")
        self._visit_namespace(function.__globals__)
        if any("__hash__" in code.co_names for code in codes):
            reject_hash_method_calls(function)
        for code in codes:
            self._mention(chain(code.co_names, (text for text in code.co_consts if type(text) is str)))
            if not {"globals", "modules", "eval"}.isdisjoint(code.co_names):
                self._mention(list(function.__globals__))
            if _is_local(function.__globals__) and not {"getattr", "vars"}.isdisjoint(code.co_names):
                self._uses_computed_names = True
            if _uses_opcode(code, "IMPORT_NAME"):
                self._visit_imports(code, function.__globals__.get("__package__") or "")

    def _visit_imports(self, code: CodeType, package: str) -> None:
        """Visit the loaded modules that an import statement in ``code`` could name, absolutely or relatively."""
        parents = package.split(".")
        for instruction in dis.get_instructions(code):
            if instruction.opname == "IMPORT_NAME":
                self._mention(instruction.argval.split("."))
                names = instruction.argval.partition(".")[0], instruction.argval
                for name, depth in ((name, depth) for name in names for depth in range(len(parents) + 1)):
                    full_name = ".".join(filter(None, (*parents[:depth], name)))
                    self._enqueue(sys.modules.get(full_name), f"<module {full_name}>")

    def _visit_namespace(self, namespace: dict[str, Any]) -> None:
        module = namespace.get("__name__")
        if id(namespace) in self._namespaces or is_untracked(module):
            return
        path = f"<globals {module}>"
        # Generated code, such as a dataclass's methods, has its own globals under the name of its module.
        if getattr(sys.modules.get(str(module)), "__dict__", None) is not namespace:
            path += f" {len(self._namespaces)}"
        self.paths[id(namespace)] = path
        self._namespaces[id(namespace)] = snapshot = DictSnapshot(path, namespace, dict)
        self.snapshots.append(snapshot)
        for name in list(namespace):
            if name in self._mentioned_names:
                self._follow_variable(namespace, name)
            else:
                self._deferred[name].append(namespace)

    def _mention(self, names: Iterable[str]) -> None:
        for name in names:
            if name not in self._mentioned_names and name not in _IMPORT_SYSTEM_NAMES:
                self._mentioned_names.add(name)
                for namespace in self._deferred.pop(name, ()):
                    self._follow_variable(namespace, name)

    def _follow_variable(self, namespace: dict[str, Any], name: str) -> None:
        _reject_shared_value(namespace, name, namespace[name], "")
        self._follow(self._namespaces[id(namespace)], name, name)


_IMPORT_SYSTEM_NAMES = frozenset({"__builtins__", "__loader__", "__spec__", "__path__"})
# Instances of these packages' classes lead to the whole interpreter, or hold only caches.
_OPAQUE_PACKAGES = frozenset({"_pytest", "pluggy", "typing", "importlib", "_frozen_importlib", "loguru"})


def _reject_shared_value(namespace: dict[str, Any], name: str, value: object, indent: str) -> None:
    """Reject a variable that is initialized at import with a value that each real process would draw for itself."""
    if type(value) not in (str, bytes, int, float, UUID):
        return
    file = str(namespace.get("__file__"))
    for number, target, source in _find_per_process_assignments(file):
        if target == f"{indent}{name}":
            raise ContractError(
                f"'{name}' is computed from {source}() at import, so all clients would share one value",
                remedy="assign it inside the client function",
                where=f"{file}:{number}",
            )


def _find_per_process_assignments(file: str) -> list[tuple[int, str, str]]:
    linecache.checkcache(file)
    return _match_assignments("".join(linecache.getlines(file)))


@cache
def _match_assignments(source: str) -> list[tuple[int, str, str]]:
    """Return the line number, the indented target and the called function of each per-process assignment."""
    pattern = re.compile(rf"( *\w+){_PER_PROCESS_VALUE}")
    matches = enumerate(map(pattern.match, source.split("\n")), 1)
    return [(number, match[1], match[2]) for number, match in matches if match]
