"""Keeps released module paths and top-level names importable after they were moved or renamed.

``_old_names.json`` is read only when a module or a module's attribute is not found. It has two kinds of row:

- ``modules`` maps an old path to a newer one. The module's names, and a package's submodules, follow it.
- ``names`` maps, for each module, an old name to ``name`` in the same module, or to ``path:name``.

Any path or name in a row may itself be old, so a later move adds a row and changes none.

An old path resolves to the same module object as the new path, so classes, monkeypatches and pickles are shared and
transitions are registered once. No warning is emitted, because warnings fail test suites that run with ``-W error``.
Type checkers see only the current names.
"""

from __future__ import annotations

import sys
from functools import cache, partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from types import ModuleType
    from typing import Any


def find_compatible_spec(name: str, path: Sequence[str] | None) -> ModuleSpec | None:
    """Return a spec that adds the lookup of old names to an existing module, or that redirects a moved one."""
    parent = name.rpartition(".")[0]
    # Below a moved package, `path` leads to files that must be loaded only under their current names.
    has_moved_parent = getattr(sys.modules.get(parent), "__name__", parent) != parent
    if not has_moved_parent and (spec := _find_file(name, path)):
        if type(spec.loader) is SourceFileLoader:
            spec.loader = _AliasingLoader(name, spec.loader.path)
        return spec
    if (current := resolve_path(name)) == name:
        return None
    package = import_module(current.rpartition(".")[0])
    exists = _find_file(current, getattr(package, "__path__", ()))
    return ModuleSpec(name, _RedirectingLoader(name, "")) if exists else None


def _find_file(name: str, path: Sequence[str] | None) -> ModuleSpec | None:
    """Find a module, but not a bare directory: a moved package can leave its ``__pycache__`` behind."""
    spec = PathFinder.find_spec(name, path)
    return spec if spec and spec.has_location else None


@cache
def read_table() -> dict[str, dict[str, Any]]:
    """Return the content of ``_old_names.json``."""
    import json  # noqa: PLC0415 - keeps the package's import cheap
    from pathlib import Path  # noqa: PLC0415

    table: dict[str, dict[str, Any]] = json.loads(Path(__file__).with_name("_old_names.json").read_bytes())
    return table


def resolve_path(path: str) -> str:
    """Return the current path of a module, following every move of it and of its packages."""
    if newer := read_table()["modules"].get(path):
        return resolve_path(newer)
    parent, _, child = path.rpartition(".")
    if parent and (current := resolve_path(parent)) != parent:
        return resolve_path(f"{current}.{child}")
    return path


@cache
def _index_old_attributes() -> dict[tuple[str, str], tuple[str, str]]:
    """Map a current module and an old attribute to a newer module and attribute; the latter is empty for a module."""
    table, index = read_table(), {}
    for old_path, path in table["modules"].items():
        parent, _, child = old_path.rpartition(".")
        index[resolve_path(parent), child] = path, ""
    for path, names in table["names"].items():
        current = resolve_path(path)
        for old, newer in names.items():
            other_path, _, name = newer.rpartition(":")
            index[current, old] = other_path or current, name
    return index


class _RedirectingLoader(SourceFileLoader):
    def exec_module(self, _module: ModuleType) -> None:
        sys.modules[self.name] = import_module(resolve_path(self.name))


class _AliasingLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        vars(module)["__getattr__"] = partial(_find_attribute, self.name, vars(module).get("__getattr__"))


def _find_attribute(path: str, own_getattr: Callable[[str], object] | None, name: str) -> object:
    """Act as the ``__getattr__`` of the module at ``path``."""
    if own_getattr:
        try:
            return own_getattr(name)
        except AttributeError:
            pass
    # The import system probes for names such as `__path__`, and for a submodule before it loads one.
    if name.isidentifier() and not name.startswith("_"):
        submodule = f"{path}.{name}"
        if _find_file(submodule, getattr(sys.modules.get(path), "__path__", ())):
            return import_module(submodule)
        if newer := _index_old_attributes().get((path, name)):
            newer_path, newer_name = newer
            module = import_module(resolve_path(newer_path))
            return getattr(module, newer_name) if newer_name else module
    raise AttributeError(f"module {path!r} has no attribute {name!r}")
