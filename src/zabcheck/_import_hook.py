"""Keeps released module paths and top-level names importable after they were moved or renamed.

An old path resolves to the same module object as the new path, so classes, monkeypatches and pickles are shared and
transitions are registered once. No warning is emitted, because warnings fail test suites that run with ``-W error``.
Type checkers see only the current names.
"""

from __future__ import annotations

import sys
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader

from zabcheck._old_names import OLD_NAMES

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from types import ModuleType


def find_compatible_spec(name: str, path: Sequence[str] | None) -> ModuleSpec | None:
    """Return a spec that redirects a moved module, or that adds old names to a module that stayed."""
    if name not in OLD_NAMES:
        return None
    if OLD_NAMES[name][0] != name:
        return ModuleSpec(name, _RedirectingLoader(name, ""))
    spec = PathFinder.find_spec(name, path)
    if spec and type(spec.loader) is SourceFileLoader:
        spec.loader = _AliasingLoader(name, spec.loader.path)
    return spec


def parse_renamed_names(old_path: str) -> dict[str, str]:
    """Return the current name, as ``name`` or ``path:name``, of each renamed top-level name of a listed module."""
    return dict(pair.split("=") for pair in OLD_NAMES[old_path][1].split())


class _RedirectingLoader(SourceFileLoader):
    def exec_module(self, _module: ModuleType) -> None:
        current = sys.modules[self.name] = import_module(OLD_NAMES[self.name][0])
        _add_aliases(current, self.name)


class _AliasingLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        _add_aliases(module, self.name)


def _add_aliases(module: ModuleType, old_path: str) -> None:
    vars(module)["__getattr__"] = partial(_resolve_alias, old_path, vars(module).get("__getattr__"))


def _resolve_alias(old_path: str, fallback: Callable[[str], object] | None, name: str) -> object:
    path, renamed = OLD_NAMES[old_path][0], parse_renamed_names(old_path)
    if name in renamed:
        other_path, _, new_name = renamed[name].rpartition(":")
        return getattr(import_module(other_path or path), new_name)
    if f"{old_path}.{name}" in OLD_NAMES:
        return import_module(f"{old_path}.{name}")
    if fallback:
        return fallback(name)
    raise AttributeError(f"module {path!r} has no attribute {name!r}")
