"""Conversions between the model's `Zxid`, ZooKeeper's 64-bit zxids, and the zxids in file names."""

from typing import TYPE_CHECKING

from zabcheck.formats import java_compat
from zabcheck.model.transaction import Zxid

if TYPE_CHECKING:
    from pathlib import Path

# A higher epoch would set the sign bit of a zxid, and would not fit in ACKEPOCH.
MAX_EPOCH = 2**31 - 1
# The first transaction of an ensemble. That of a standalone server is 1.
FIRST_ZXID = 0x100000001
# Tests of the rollover start each epoch near its end, with zookeeper.testingonly.initialZxid.
MIN_TEST_COUNTER = 2**31


def get_epoch(zxid: int) -> int:
    return zxid >> 32


def select_last_epoch(*epochs: int) -> int:
    """Return the highest epoch that another can follow, or 0. A higher number comes from a corrupt file."""
    return max((each for each in epochs if each < MAX_EPOCH), default=0)


def get_counter(zxid: int) -> int:
    return zxid & 0xFFFFFFFF


def make_zxid(epoch: int) -> int:
    """Return the zxid with counter 0, which marks the start of an epoch and is not a transaction."""
    return epoch << 32


def count_in_epoch(after: int, last: int) -> int:
    """Return the least number of transactions in the epoch of ``last`` that follow ``after``, up to ``last``."""
    previous = max(after, make_zxid(get_epoch(last)))
    has_unknown_start = not get_counter(previous) and get_counter(last) >= MIN_TEST_COUNTER
    return 1 if has_unknown_start else max(last - previous, 0)


def unpack_zxid(value: int) -> Zxid:
    """Split a 64-bit zxid into its epoch (high 32 bits) and counter (low 32 bits)."""
    return Zxid(value >> 32, value & 0xFFFFFFFF)


def pack_zxid(zxid: Zxid) -> int:
    """Combine a zxid's epoch and counter into a 64-bit integer."""
    return zxid.epoch << 32 | zxid.counter


def parse_zxid_from_name(name: str, prefix: str) -> int | None:
    """Return the zxid in a file name ``<prefix>.<hex zxid>[.suffix]``, or ``None`` if the name does not match.

    As in ``Util.getZxidFromName``, a zxid with the sign bit set does not match.
    """
    first, *rest = name.split(".")
    value = java_compat.parse_int(rest[0], base=16) if first == prefix and rest else None
    return None if value is None or value < 0 else value


def list_files_by_zxid(directory: Path, prefix: str) -> list[tuple[int, Path]]:
    """Return (zxid, path) for each file ``<prefix>.<zxid>`` in ``directory``, in ascending order."""
    return sorted(
        (zxid, path)
        for path in directory.iterdir()
        if (zxid := parse_zxid_from_name(path.name, prefix)) is not None
    )


def find_snapshot_start(zxid: int, digest_zxid: int | None) -> int:
    """Return the last transaction before the snapshot named after ``zxid`` began.

    A zxid with counter 0 marks the start of an epoch and is not a transaction; the digest then names the last one.
    """
    return int(zxid if digest_zxid is None or get_counter(zxid) else min(zxid, digest_zxid))
