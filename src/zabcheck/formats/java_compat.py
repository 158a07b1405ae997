"""Python equivalents of Java's integer arithmetic, ``Long.parseLong``, ``Integer.parseInt`` and ``String.split``.

Java's integers are signed, and so are the values that the codecs read and write: session ids, server ids, xids,
versions, digests and all fields of a Stat. A session id is negative if its server's id is 128 to 255. The exceptions
are election rounds and the zxids of transactions, packets and votes, which are unsigned. ZooKeeper cannot use a zxid
with the sign bit set, so the two readings differ only for markers such as -1.

Events and messages show session ids and zxids unsigned, as ``Long.toHexString`` does. Convert with `to_unsigned64`
and `wrap_int64`.
"""

import re

# Java accepts any Unicode decimal digit that fits in one UTF-16 char.
_DIGIT = r"[^\D\U00010000-\U0010ffff]"

_NUMBER_PATTERNS = {
    10: re.compile(rf"[+-]?{_DIGIT}{{1,4000}}"),
    16: re.compile(rf"[+-]?(?:{_DIGIT}|[a-fA-F]){{1,4000}}"),
}


def wrap_int32(number: int) -> int:
    """Wrap ``number`` to a signed 32-bit value, as Java's ``int`` arithmetic does."""
    return (number + 2**31) % 2**32 - 2**31


def wrap_int64(number: int) -> int:
    """Wrap ``number`` to a signed 64-bit value, as Java's ``long`` arithmetic does."""
    return (number + 2**63) % 2**64 - 2**63


def to_unsigned64(number: int) -> int:
    """Return the bits of a ``long`` as a non-negative number."""
    return number % 2**64


def parse_int(text: str, *, bits: int = 64, base: int = 10) -> int | None:
    """Parse a signed integer; return ``None`` where Java throws ``NumberFormatException``, as for whitespace."""
    if not _NUMBER_PATTERNS[base].fullmatch(text):
        return None
    number = int(text, base)
    return number if -(2 ** (bits - 1)) <= number < 2 ** (bits - 1) else None


def split(text: str, separator: str) -> list[str]:
    """Split ``text`` and drop trailing empty parts, as Java does. An empty string yields one empty part."""
    parts = text.split(separator)
    while parts and not parts[-1] and text:
        parts.pop()
    return parts
