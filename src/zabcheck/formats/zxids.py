"""Zxids outside of the model: 64 bits, of which the upper 32 are the epoch, and parts of the names of files."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats import java_compat
from zabcheck.model.transaction import Zxid

if TYPE_CHECKING:
    from pathlib import Path


def unpack_zxid(number: int) -> Zxid:
    """The model's zxid for 64 bits."""
    return Zxid(number >> 32, number & 0xFFFFFFFF)


def pack_zxid(zxid: Zxid) -> int:
    """The 64 bits of a zxid of the model."""
    return zxid.epoch << 32 | zxid.counter


def parse_zxid_from_name(name: str, prefix: str) -> int | None:
    """The zxid in ``log.<zxid>`` or ``snapshot.<zxid>``, whatever follows after another dot; else ``None``.

    As ``Util.getZxidFromName`` has it, also that a zxid with the highest bit set is none.
    """
    first, *rest = name.split(".")
    found = java_compat.parse_int(rest[0], base=16) if first == prefix and rest else None
    return None if found is None or found < 0 else found


def list_files_by_zxid(folder: Path, prefix: str) -> list[tuple[int, Path]]:
    """The files ``<prefix>.<zxid>`` of a folder with their zxids, in that order."""
    return sorted(
        (zxid, path)
        for path in folder.iterdir()
        if (zxid := parse_zxid_from_name(path.name, prefix)) is not None
    )
