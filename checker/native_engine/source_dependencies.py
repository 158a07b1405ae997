"""Finds the modules that can contain a model's code: those in its folders, and everything that they import.

Import statements are followed rather than objects, because an imported constant does not record its origin. The
standard library, other installed distributions and `zabcheck.checker` are not followed.
"""

import ast
import importlib.util
import os
import sys
import sysconfig
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path


def find_model_modules(roots: set[str]) -> dict[str, str | None]:
    """Return the file of each loaded module that belongs to a model declared in the modules ``roots``."""
    files = {name: getattr(module, "__file__", None) for name, module in list(sys.modules.items())}
    modules = {name: files.get(name) for name in roots} | _find_sibling_modules(roots, files)
    pending = list(modules)
    while pending:
        for name in _list_imported_modules(pending.pop(), files):
            if name not in modules and _may_be_model_code(name, files[name], roots):
                modules[name] = files[name]
                pending.append(name)
    return modules


def _find_sibling_modules(roots: set[str], files: dict[str, str | None]) -> dict[str, str | None]:
    """Return the loaded modules in or below the folders of ``roots``, except installations nested there."""
    folders = tuple(str(Path(file).parent) + os.sep for name in roots if (file := files.get(name)))
    installed = tuple(folder for folder in _list_installation_folders() if folder.startswith(folders))
    return {
        name: file
        for name, file in files.items()
        if file and file.startswith(folders) and not file.startswith(installed)
    }


def _list_installation_folders() -> tuple[str, ...]:
    """Return the folders of the standard library and of installed packages, each with a trailing separator."""
    return tuple(path + os.sep for path in sysconfig.get_paths().values())


def _may_be_model_code(name: str, file: str | None, roots: set[str]) -> bool:
    """Return false for the standard library, the checker, and installed packages that contain no root."""
    top = name.partition(".")[0]
    if top in sys.stdlib_module_names or f"{name}.".startswith("zabcheck.checker."):
        return False
    is_own = any(root.partition(".")[0] == top for root in roots)
    return is_own or not (file or "").startswith(_list_installation_folders())


def _list_imported_modules(name: str, files: dict[str, str | None]) -> Iterator[str]:
    """Yield the loaded modules that the import statements of module ``name`` refer to."""
    file = files.get(name)
    if file is None or not file.endswith(".py"):
        return
    with suppress(OSError, SyntaxError, ValueError):
        for level, targets in parse_imports(Path(file).read_bytes()):
            for target in targets:
                with suppress(ImportError):
                    package = getattr(sys.modules[name], "__package__", None)
                    resolved = importlib.util.resolve_name("." * level + target, package)
                    if resolved in files and not _is_namespace_package(resolved, files):
                        yield resolved


def _is_namespace_package(name: str, files: dict[str, str | None]) -> bool:
    """Return whether a module is a package without an ``__init__.py``, and thus without code."""
    return files[name] is None and hasattr(sys.modules.get(name), "__path__")


@cache
def parse_imports(source: bytes) -> tuple[tuple[int, tuple[str, ...]], ...]:
    """Return the relative level of each import statement and every module name that it may refer to."""
    imports: list[tuple[int, tuple[str, ...]]] = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.ImportFrom):
            module = node.module or ""
            submodules = [f"{module}.{alias.name}".lstrip(".") for alias in node.names]
            imports.append((node.level, (module, *submodules)))
        elif isinstance(node, ast.Import):
            parts = [alias.name.split(".") for alias in node.names]
            imports.append((0, tuple(".".join(p[: n + 1]) for p in parts for n in range(len(p)))))
    return tuple(imports)
