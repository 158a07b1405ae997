"""Decoders of byte streams that arrive in pieces: written as if all bytes were there, and waiting where they are not.

A decoder is a generator that yields how many bytes it needs and gets exactly these. What it recognises it puts in a
list. It keeps no more than what has arrived: a length that a stream claims is awaited, never allocated.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import Generic, TypeAlias, TypeVar

T = TypeVar("T")
Parser: TypeAlias = Generator[int, bytes, T]
"""Yields the number of bytes that it needs; a negative one is how many to skip, for which it gets none."""


class DecodeError(ValueError):
    """A stream does not say what its protocol says; nothing after that can be understood."""


class IncrementalDecoder(Generic[T]):
    """One stream and its decoder."""

    def __init__(self, parser: Callable[[list[T]], Parser[None]]) -> None:
        self._decoded: list[T] = []
        self._parser = parser(self._decoded)
        self._buffer = bytearray()
        self._need = next(self._parser)

    def feed(self, data: bytes) -> list[T]:
        """The items that these bytes complete. After a `DecodeError`, those before it are lost unless `taken`."""
        buffer, advance = self._buffer, self._parser.send
        buffer += data
        at, have, need = 0, len(buffer), self._need
        try:
            while need <= have - at:
                if need < 0:
                    step = min(-need, have - at)
                    at += step
                    need += step
                    if need < 0:
                        break
                    need = advance(b"")
                else:
                    at += need
                    need = advance(bytes(buffer[at - need : at]))
        except StopIteration:
            raise DecodeError("something follows the end") from None
        finally:
            self._need = need
            del buffer[:at]
        return self.take_decoded()

    def take_decoded(self) -> list[T]:
        """The items recognised since the last call."""
        found = self._decoded[:]
        self._decoded.clear()
        return found

    @property
    def buffered_bytes(self) -> int:
        """The number of bytes that have arrived and complete nothing yet."""
        return len(self._buffer)
