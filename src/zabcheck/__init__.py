"""Explore the protocols of ZooKeeper exhaustively, validate recordings, and run them.

The public names are loaded when they are first used, so that importing the package costs nothing.
"""

from __future__ import annotations

import time

IMPORTED_AT_NS = time.time_ns()
"""The cache is disabled once a file of the package is newer than this."""

TYPE_CHECKING = False
if TYPE_CHECKING:
    from zabcheck.api import check, validate
    from zabcheck.checker import CheckerError, CheckResult, ContractError, Limits, Options, UsageError
    from zabcheck.traces.outcome import Outcome
else:

    def __getattr__(name: str) -> object:
        """The public name, from the module that has it."""
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from importlib import import_module  # noqa: PLC0415 - only where something is used

        homes = {"check": "api", "validate": "api", "Outcome": "traces.outcome"}
        return getattr(import_module(f"zabcheck.{homes.get(name, 'checker')}"), name)


__version__ = "0.2.0"
__all__ = [
    "CheckResult",
    "CheckerError",
    "ContractError",
    "Limits",
    "Options",
    "Outcome",
    "UsageError",
    "check",
    "validate",
]
