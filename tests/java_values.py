"""Generators of ZooKeeper's ids and counters over their whole range, weighted towards sign and width boundaries."""

from __future__ import annotations

from struct import pack, unpack

from hypothesis import strategies as st

# ZooKeeper documents the ids 1 to 255, but also accepts 0 and larger longs.
SERVER_IDS = (0, 1, 127, 128, 200, 254, 255, 256, 511, 2**31, 2**63 - 2)
EPOCHS = (1, 2, 0xFFFF, 2**31 - 3)
COUNTERS = (0, 2**31 - 20, 2**32 - 1000)
VERSIONS = (0, 2**31 - 2, 2**31 - 1, -(2**31), -2)
# In milliseconds. In the first hours after a machine boots, the sessions of server 255 have the form of a TTL marker.
UPTIMES = (0, 0x353874, 1_700_000_000_000, 2**40 - 1)


def as_int(number: int) -> int:
    return unpack(">i", pack(">I", number % 2**32))[0]


def make_session_id(server: int, uptime: int = UPTIMES[1], number: int = 5) -> int:
    """Return a session id as a Java long: one byte of the server id, five of the time, and two of a counter."""
    return unpack(">q", bytes([server % 256]) + (uptime % 2**40).to_bytes(5) + number.to_bytes(2))[0]


ints = st.sampled_from((*VERSIONS, -1)) | st.integers(-(2**31), 2**31 - 1)
server_ids = st.sampled_from(SERVER_IDS) | st.integers(0, 255) | st.integers(0, 2**63 - 2)
session_ids = st.builds(
    make_session_id, server_ids, st.sampled_from(UPTIMES) | st.integers(0, 2**40), st.integers(1, 0xFFFF)
)
epochs = st.sampled_from(EPOCHS) | st.integers(0, 2**31 - 1)
counters = st.sampled_from((2**31 - 1, 2**31, 2**32 - 1)) | st.integers(0, 2**32 - 1)
