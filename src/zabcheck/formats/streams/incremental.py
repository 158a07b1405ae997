"""A base class for sans-I/O decoders of byte streams that arrive in chunks.

A parser is a generator that yields the number of bytes it needs, is sent exactly those bytes, and appends each
decoded message to a list. Only received bytes are buffered: a length read from the stream never causes an
allocation.
"""

from collections.abc import Callable, Generator

# Yielding n >= 0 requests n bytes. Yielding -n skips n bytes without buffering them, and receives b"".
type Parser[T] = Generator[int, bytes, T]


class DecodeError(ValueError):
    """A stream violates its protocol. The rest of the stream cannot be decoded."""


class IncrementalDecoder[T]:
    """Drives a generator-based parser over one byte stream.

    ``parser`` is called once with the list to which it must append decoded messages.
    """

    def __init__(self, parser: Callable[[list[T]], Parser[None]]) -> None:
        self._decoded: list[T] = []
        self._parser = parser(self._decoded)
        self._buffer = bytearray()
        self._need = next(self._parser)

    def feed(self, data: bytes) -> list[T]:
        """Consume ``data`` and return the messages that it completes.

        If this raises `DecodeError`, `take_decoded` returns the messages that preceded the error.
        """
        buffer, advance = self._buffer, self._parser.send
        buffer += data
        position, available, needed = 0, len(buffer), self._need
        try:
            while needed <= available - position:
                if needed < 0:
                    skipped = min(-needed, available - position)
                    position += skipped
                    needed += skipped
                    if needed < 0:
                        break
                    needed = advance(b"")
                else:
                    position += needed
                    needed = advance(bytes(buffer[position - needed : position]))
        except StopIteration:
            raise DecodeError("unexpected data after the end of the stream") from None
        finally:
            self._need = needed
            del buffer[:position]
        return self.take_decoded()

    def take_decoded(self) -> list[T]:
        """Remove and return the decoded messages that have not been returned yet."""
        messages = self._decoded[:]
        self._decoded.clear()
        return messages

    @property
    def buffered_bytes(self) -> int:
        """The number of bytes received but not yet passed to the parser."""
        return len(self._buffer)
