"""Finds a message boundary in a stream whose start was not captured.

Neither protocol has a frame marker. An offset is accepted if well-formed messages lead from it exactly to the end of
the bytes received so far, which is where a sender flushes. The earliest such offset wins, so a znode value that
imitates a message can mislead the search only if the header of the enclosing packet was not captured and a TCP
segment ends exactly where the imitation does.
"""

import re
import struct
from collections.abc import Callable

from zabcheck.formats import jute
from zabcheck.formats.wire.quorum_packets import TYPE_NAMES

# The types PROPOSAL, ACK, COMMIT, PING and INFORM, as 4-byte integers. Zero-width, because candidates may overlap.
_PACKET_START = re.compile(rb"(?=\0\0\0[\x02-\x05\x08])")
# A length below 64 KiB, then a server state.
_NOTIFICATION_START = re.compile(rb"(?=\0\0..\0\0\0[\0-\x03])", re.DOTALL)
# Type, zxid, length of the data.
_PACKET_HEADER = struct.Struct(">iQi")
# Length, then (after state, leader, zxid, round and peer epoch) the version.
_NOTIFICATION_HEADER = struct.Struct(">i36xi")
# A TxnHeader has the zxid after the session id and the cxid.
_TXN_ZXID = slice(12, 20)
# A learner's PING lists a session id and a timeout for each active session.
_PING_ENTRY_SIZE = 12


def find_packet_boundary(data: bytes) -> int | None:
    """Return the first offset from which ``data`` consists of complete broadcast-phase quorum packets."""
    return _find_boundary(data, _PACKET_START, _find_packet_end) if data.endswith(jute.NULL) else None


def find_notification_boundary(data: bytes) -> int | None:
    """Return the first offset from which ``data`` consists of complete notifications (3.4.6 or later)."""
    return _find_boundary(data, _NOTIFICATION_START, _find_notification_end)


def _find_boundary(
    data: bytes, candidates: re.Pattern[bytes], find_end: Callable[[bytes, int], int | None]
) -> int | None:
    """Scan backward, so that each candidate is parsed once."""
    boundaries = {len(data)}
    for match in reversed(list(candidates.finditer(data))):
        if find_end(data, match.start()) in boundaries:
            boundaries.add(match.start())
    return min(boundaries) if len(boundaries) > 1 else None


def _find_packet_end(data: bytes, start: int) -> int | None:
    """Return the end of the packet at ``start``, or ``None`` if its fields do not fit its type."""
    body = start + _PACKET_HEADER.size
    if body > len(data):
        return None
    code, zxid, length = _PACKET_HEADER.unpack_from(data, start)
    name = TYPE_NAMES[code]
    if name in ("PROPOSAL", "INFORM"):
        header = data[body : body + _TXN_ZXID.stop]
        is_valid = length >= _TXN_ZXID.stop and header[_TXN_ZXID] == zxid.to_bytes(8, "big")
    else:
        is_valid = length == -1 or (name == "PING" and length >= 0 and length % _PING_ENTRY_SIZE == 0)
    end = body + max(length, 0)
    # Only REQUEST has identities, and only an established epoch has these packets.
    is_valid = is_valid and data[end : end + 4] == jute.NULL and 0 < zxid >> 32 < 1 << 31
    return end + 4 if is_valid else None


def _find_notification_end(data: bytes, start: int) -> int | None:
    """Return the end of the notification at ``start``, or ``None`` if its length does not fit its version."""
    body = start + _NOTIFICATION_HEADER.size
    if body > len(data):
        return None
    length, version = _NOTIFICATION_HEADER.unpack_from(data, start)
    end = start + 4 + length
    if version == 1:
        return end if end == body else None
    config_length = int.from_bytes(data[body : body + 4], "big")
    return end if version == 2 and end == body + 4 + config_length else None
