"""Keeps z3's Python package from loading a ``libz3.so`` in the working directory, which it searches first."""

import builtins
import sys
from importlib.util import find_spec
from pathlib import Path


def restrict_library_search() -> None:
    """Set ``Z3_LIB_DIRS`` to z3's default directories without the working directory. Call before importing z3."""
    if "z3" not in sys.modules and (spec := find_spec("z3")) and spec.origin:
        package = Path(spec.origin).parent
        directories = [str(package), str(package / "lib"), str(Path(sys.prefix, "lib"))]
        vars(builtins).setdefault("Z3_LIB_DIRS", directories)
