"""Regular expressions that are compiled on first use, for modules that define many and typically need few."""

from __future__ import annotations

import re
from typing import AnyStr, cast


class _LazyPattern:
    def __init__(self, pattern: str | bytes, flags: int) -> None:
        self.pattern, self._flags = pattern, flags

    def __getattr__(self, name: str) -> object:
        """Compile the pattern, and keep the attribute, so that later calls cost nothing extra."""
        if name.startswith("_"):  # `copy` and `pickle` probe an instance that has no attributes yet
            raise AttributeError(name)
        value = vars(self)[name] = getattr(re.compile(self.pattern, self._flags), name)
        return value


def compile_lazily(pattern: AnyStr, flags: int = 0) -> re.Pattern[AnyStr]:
    """Return an object with the attributes of ``re.compile(pattern, flags)``. The functions of `re` reject it."""
    return cast("re.Pattern[AnyStr]", _LazyPattern(pattern, flags))
