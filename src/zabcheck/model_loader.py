"""Models by name, path or module: one that comes with zabcheck, or one of a user's own."""

from __future__ import annotations

import os
import re
import sys
import traceback
from collections.abc import Callable
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import find_spec
from pathlib import Path
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.model import Model
from zabcheck.checker.errors import CheckerError, UsageError, locate_function
from zabcheck.checker.native_engine.source_dependencies import parse_imports
from zabcheck.checker.suggestions import suggest_name
from zabcheck.model import MODEL_NAMES, shipped

if TYPE_CHECKING:
    from types import CodeType

ModelSource = str | Path | ModuleType | Callable[..., object] | Model[Any]
"""Names that a model can be asked for by."""


def is_model_path(word: str) -> bool:
    """True if ``word`` means a file, or a function in one, rather than a name."""
    return strip_function_name(word).suffix == ".py" or os.sep in word


def strip_function_name(word: str) -> Path:
    """The file that ``word`` means: ``my_lock.py`` of ``my_lock.py:work``."""
    return Path(re.sub(r"(?<=\.py):\w+$", "", word))


def resolve_dotted_name(word: str, folder: Path = Path()) -> str:
    """``word``, or the path that it means if it is a module's dotted name: ``proto/model.py`` for ``proto.model``.

    The module is in ``folder``, or else installed.
    """
    name, colon, function = word.partition(":")
    if not re.fullmatch(r"\w+(\.\w+)+", name) or name.endswith(".py") or (folder / name).exists():
        return word
    beside = f"{name.replace('.', '/')}.py"
    found = beside if (folder / beside).is_file() else _find_installed_source(name)
    return f"{found}{colon}{function}" if found else word


def _find_installed_source(name: str) -> str | None:
    """The source file of an installed module, which is found without importing the packages that it is in."""
    top, *names = name.split(".")
    spec = find_spec(top)
    for part in names:
        spec = spec and PathFinder.find_spec(f"{spec.name}.{part}", spec.submodule_search_locations or [])
    return spec.origin if spec and (spec.origin or "").endswith(".py") else None


def load_model(asked: ModelSource) -> Model[Any]:
    """The model that a name, a path, a module or a function ``(client, me)`` means, or the model itself.

    Raises:
        UsageError: an unknown name, or a file that cannot be read or makes no single model.
    """
    if isinstance(asked, Model):
        return asked
    if isinstance(asked, ModuleType):
        return find_model_in_module(asked, asked.__file__ or asked.__name__)
    if isinstance(asked, FunctionType):
        return build_client_model(asked)
    word = resolve_dotted_name(str(asked))
    if is_model_path(word):
        return load_model_file(Path(word))
    if word not in MODEL_NAMES:
        file = f"; for a file, type its path: ./{word}" if Path(word).exists() else ""
        guess = (
            suggest_name("fle" if word.casefold() == "fastleaderelection" else word, MODEL_NAMES)
            if not file
            else ""
        )
        raise UsageError(
            f"unknown model {word}{guess or file}; known are {', '.join(MODEL_NAMES)}, or the path of a .py file"
        )
    return shipped(word)


def load_model_file(path: Path) -> Model[Any]:
    """The one model that the file at ``path`` makes, or the one it calls ``model``, or that of a function it names."""
    file = strip_function_name(str(path))
    module = _import_file(file)
    if file == path:
        return find_model_in_module(module, f"{path}:1")
    name = str(path).rpartition(":")[2]
    known = find_client_functions(module)
    if name not in known:
        raise UsageError(
            f"{file}:1: there is no function {name}(client, me) in this file{suggest_name(name, known)}"
        )
    return build_client_model(known[name])


def find_client_functions(module: ModuleType) -> dict[str, FunctionType]:
    """The functions of a module that say what a client of ZooKeeper does: they take ``(client, me)``."""
    functions = {name: value for name, value in vars(module).items() if isinstance(value, FunctionType)}
    return {
        name: function
        for name, function in functions.items()
        if function.__module__ == module.__name__ and _get_parameter_names(function) == ("client", "me")
    }


def _get_parameter_names(function: FunctionType) -> tuple[str, ...]:
    return function.__code__.co_varnames[: function.__code__.co_argcount]


def build_client_model(work: FunctionType) -> Model[Any]:
    """The model of clients that run ``work(client, me)``, with the functions ``before`` and ``after`` of its file."""
    if _get_parameter_names(work) != ("client", "me"):
        raise UsageError(
            f"{locate_function(work)}: {work.__name__} does not take (client, me), as what a client does must"
        )
    try:
        from zabcheck.testing.kazoo.model import build_kazoo_model  # noqa: PLC0415 - an extra
    except ModuleNotFoundError as error:
        raise UsageError(f"code for kazoo needs {error.name}: pip install kazoo greenlet") from error
    return build_kazoo_model(work, work.__globals__.get("before"), work.__globals__.get("after"))


def find_model_in_module(module: ModuleType, where: str) -> Model[Any]:
    """The one model that a module makes, or the one it calls ``model``; messages begin with ``where``."""
    found = {id(value): value for value in vars(module).values() if isinstance(value, Model)}
    if isinstance(named := vars(module).get("model"), Model):
        return named
    if not found:
        functions = find_client_functions(module)
        if len(functions) == 1:
            return build_client_model(*functions.values())
        if functions:
            file = where.removesuffix(":1")
            names = " or ".join(f"{file}:{name}" for name in functions)
            raise UsageError(f"{where}: several functions take (client, me) in this file: ask for {names}")
        raise UsageError(
            f"{where}: there is no model in this file: it needs a module-level zabcheck.checker.Model, "
            "or a function (client, me) that uses kazoo"
        )
    if len(found) > 1:
        names = ", ".join(name for name, value in vars(module).items() if isinstance(value, Model))
        raise UsageError(
            f"{where}: there are several models in this file ({names}): call the one to check 'model'"
        )
    return next(iter(found.values()))


_CODE_ATTRIBUTE = "__zabcheck_code__"
"""The attribute of a module that has the code it was made by, once that has run to the end."""


def _import_file(path: Path) -> ModuleType:
    """The file at ``path``, run as the module of its package, or as one whose own folder can be imported from."""
    code = _compile_file(path)
    file = Path(os.path.abspath(path))  # noqa: PTH100 - a link stays where it is, and has no .. in it
    packages = _find_parent_packages(file)
    name = ".".join((*packages, file.stem)) if packages else f"zabcheck_user_model_{file.stem}"
    folders = [str(file.parents[len(packages)]), str(file.parent)]
    sys.path[:] = [folders[0], *sys.path, folders[1]]
    # Python takes bytecode as current after an edit that keeps the size and falls within the same second.
    dont_write_bytecode, sys.dont_write_bytecode = sys.dont_write_bytecode, True
    try:
        if packages:
            _import_parent_package(".".join(packages), file)
        known = sys.modules.get(name)
        is_same = known is not None and known.__file__ in (str(path), str(file))
        if known and is_same and (known.__spec__ or vars(known).get(_CODE_ATTRIBUTE) == code):
            return known  # as with any import: its classes stay the same ones
        module = ModuleType(name)
        module.__file__, module.__package__ = str(path), ".".join(packages)
        sys.modules[name] = module  # dataclasses look their module up
        exec(code, vars(module))  # noqa: S102 - running the user's model is the point
    except CheckerError:
        raise
    except (Exception, SystemExit) as error:
        raise UsageError(
            f"{_locate_error(error, path)}: importing it raised {_format_exception(error)}"
        ) from error
    finally:
        sys.dont_write_bytecode = dont_write_bytecode
        sys.path.remove(folders[0])
        sys.path.append(
            folders[0]
        )  # for imports inside functions, but not in front of anybody else's modules
    vars(module)[_CODE_ATTRIBUTE] = code
    return module


def _find_parent_packages(file: Path) -> list[str]:
    """The packages that a file is in, the outermost first.

    Those are folders with an ``__init__.py``, and as many without one as the relative imports of the file need.
    """
    needed = max((level for level, _ in parse_imports(file.read_bytes())), default=0)
    names: list[str] = []
    for folder in file.parents:
        if len(names) >= needed and not (folder.name.isidentifier() and (folder / "__init__.py").is_file()):
            break
        names.insert(0, folder.name)
    return names


def _import_parent_package(name: str, file: Path) -> None:
    """Import the package that a file is in, unless another one of this name is there already."""
    package = import_module(name)
    if str(file.parent) not in getattr(package, "__path__", ()):
        place = getattr(package, "__file__", None) or "Python itself"
        raise UsageError(f"{file}:1: its package {name} has the name of another, {place}: rename the folder")


def _compile_file(path: Path) -> CodeType:
    try:
        source = path.read_bytes()
    except OSError as error:
        raise UsageError(f"cannot read {path}: {error.strerror}") from error
    try:
        return compile(source, str(path), "exec", dont_inherit=True)
    except SyntaxError as error:
        raise UsageError(f"{path}:{error.lineno or 1}: {error.msg}") from error
    except (ValueError, RecursionError, MemoryError) as error:
        raise UsageError(f"{path}:1: this is not Python: {_format_exception(error)}") from error


def _locate_error(error: BaseException, path: Path) -> str:
    """``file:line`` of the innermost line of the user's file, or of another file that does not parse."""
    if isinstance(error, SyntaxError) and error.filename:
        return f"{error.filename}:{error.lineno}"
    lines = [f.lineno for f in traceback.extract_tb(error.__traceback__) if f.filename == str(path)]
    return f"{path}:{lines[-1] if lines else 1}"


def _format_exception(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}" if str(error) else type(error).__name__
