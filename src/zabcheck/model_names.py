"""Decides whether the name of a built-in model is ambiguous, because a file of that name defines a model too.

Files are only read. An application may have its own ``lock.py``, and nobody has asked zabcheck to run that.
"""

import ast
import os
import sys
import sysconfig
import warnings
from collections.abc import Iterator
from pathlib import Path

from zabcheck.checker.errors import UsageError
from zabcheck.checker.native_engine.source_dependencies import parse_imports
from zabcheck.model import COMPONENTS, MODEL_NAMES

CLIENT_PARAMETERS = ("client", "me")


class BuiltInName(str):
    """A model argument that is never ambiguous, because zabcheck itself has written it."""

    __slots__ = ()


def require_unambiguous(name: object, base: Path = Path()) -> None:
    """Raise `UsageError` if ``name`` is that of a built-in model, and the user may mean the file ``NAME.py``.

    The file may lie in the working directory, or in ``base``, at which the path of a model starts.
    """
    if isinstance(name, BuiltInName) or str(name) not in (*MODEL_NAMES, *COMPONENTS):
        return
    for file in (base / f"{name}.py", Path(f"{name}.py")):
        if os.path.isfile(file) and (finding := _describe_definition(file)):  # noqa: PTH113 - never raises
            path = os.path.relpath(file, base)
            raise UsageError(
                f"'{name}' is ambiguous: it is a built-in model, and the file {path} {finding}",
                hint=f"give the path '{path}' to use the file, or rename the file to use the built-in model",
            )


def _describe_definition(file: Path) -> str:
    """Return why ``file`` may be meant as a model, or an empty string."""
    try:
        with warnings.catch_warnings(action="ignore"):  # such as those of an invalid escape sequence
            if any(map(_is_client_function, ast.walk(ast.parse(file.read_bytes())))):
                return "defines a kazoo function"
            if _reaches_model(file):
                return "defines a model"
            return "may import a model" if _imports_model_from_elsewhere(file.read_bytes()) else ""
    # The user may be in the middle of editing a model, and would take the built-in one's pass for theirs.
    except OSError as error:
        return f"may define a model (cannot read '{error.filename}': {error.strerror})"
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return "may define a model (it, or a module that it imports, is not valid Python)"


def _is_client_function(node: ast.AST) -> bool:
    if not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda):
        return False
    return tuple(each.arg for each in (*node.args.posonlyargs, *node.args.args)) == CLIENT_PARAMETERS


def _reaches_model(file: Path) -> bool:
    """Return whether ``file`` uses a model, itself or through its imports. Those of libraries are not followed."""
    roots = [file.parent, Path(), *map(Path, sys.path)]
    libraries = sysconfig.get_path("purelib"), sysconfig.get_path("platlib")
    pending, seen = [file.absolute()], set()
    while pending:
        current = pending.pop()
        if (resolved := current.resolve()) in seen:
            continue
        seen.add(resolved)
        source = current.read_bytes()
        if _uses_model(source):
            return True
        if not any(map(current.is_relative_to, libraries)):
            pending += _list_imported_files(current, source, roots)
    return False


def _uses_model(source: bytes) -> bool:
    """Return whether ``source`` refers to zabcheck's class `Model`, or imports a built-in model or its parts."""
    imported = [
        name for _, names in parse_imports(source) for name in names if name.partition(".")[0] == "zabcheck"
    ]
    if any(name.startswith("zabcheck.model") or name.endswith(".Model") for name in imported):
        return True
    nodes = list(ast.walk(ast.parse(source)))
    attributes = {node.attr for node in nodes if isinstance(node, ast.Attribute)}
    names = {node.id for node in nodes if isinstance(node, ast.Name)}
    is_qualified = bool(imported) and not attributes.isdisjoint(("Model", "shipped"))
    return is_qualified or ("zabcheck.checker" in imported and "Model" in names)


def _imports_model_from_elsewhere(source: bytes) -> bool:
    """Return whether ``source`` imports a ``model`` and uses ``sys.path``, so that the import cannot be followed."""
    imported = (name for _, names in parse_imports(source) for name in names)
    return b"sys.path" in source and any(name.endswith(".model") for name in imported)


def _list_imported_files(file: Path, source: bytes, roots: list[Path]) -> Iterator[Path]:
    """Yield the files that an import in ``source`` may load, except those of zabcheck and the standard library."""
    for level, names in parse_imports(source):
        for name in names:
            if not level and name.partition(".")[0] in ("zabcheck", *sys.stdlib_module_names):
                continue
            for root in file.parents[level - 1 : level] if level else roots:
                module = root.joinpath(*name.split(".")).absolute()
                yield from filter(os.path.isfile, (Path(f"{module}.py"), module / "__init__.py"))
