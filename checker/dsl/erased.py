"""The value that a reduction leaves in a field which, by its premise, no later step reads.

Reading it raises `PremiseError`, so that a changed model cannot pass a check on a made-up value.
"""

import sys
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.checker.errors import PremiseError as PremiseError  # noqa: PLC0414 - for models

if TYPE_CHECKING:
    from types import FrameType


class ErasedReadError(PremiseError):
    """A function has read the erased field ``label``."""

    def __init__(self, label: str, function: str = "a step") -> None:
        super().__init__(f"{function} reads {label}, which a reduction has erased")
        self.label = label


def _find_reader() -> FrameType:
    """Return the innermost frame outside this module and the methods that ``@dataclass`` generates."""
    frame = sys._getframe()  # noqa: SLF001 - the documented way to reach the caller
    while frame.f_back and frame.f_code.co_filename in (_find_reader.__code__.co_filename, "<string>"):
        frame = frame.f_back
    return frame


@dataclass(frozen=True, eq=False, repr=False)
class Erased:
    """Stands for the value of the field ``label``. A step may copy or overwrite it.

    ``is`` cannot be trapped, so it must not stand for ``None`` or an enum member.
    """

    label: str

    def _reject(self, *_: object) -> NoReturn:
        raise ErasedReadError(self.label, _find_reader().f_code.co_name)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):  # pickle and copy look for optional methods
            raise AttributeError(name)
        self._reject()

    def __eq__(self, other: object) -> bool:
        return (isinstance(other, Erased) and other.label == self.label) or self._reject()

    def __hash__(self) -> int:
        """Let searches hash a state. In a shipped model, hashing is a lookup in a set or dict."""
        if _find_reader().f_globals.get("__name__", "").startswith("zabcheck.model."):
            self._reject()
        return hash(self.label)

    def __repr__(self) -> str:
        return "erased"

    __bool__ = __len__ = __iter__ = __contains__ = __getitem__ = __index__ = __neg__ = _reject
    __lt__ = __le__ = __gt__ = __ge__ = _reject
    __add__ = __sub__ = __mul__ = __floordiv__ = __mod__ = __and__ = __or__ = __xor__ = _reject
    __radd__ = __rsub__ = __rmul__ = __rfloordiv__ = __rmod__ = __rand__ = __ror__ = __rxor__ = _reject
