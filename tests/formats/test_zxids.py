"""Packing of zxids, and parsing of zxids in file names."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.formats.zxids import pack_zxid, parse_zxid_from_name, unpack_zxid
from zabcheck.model.transaction import Zxid


@pytest.mark.slow
@given(st.integers(0, 2**64 - 1))
def test_zxid_round_trips(bits: int) -> None:
    assert pack_zxid(unpack_zxid(bits)) == bits
    assert unpack_zxid(0x300000007) == Zxid(3, 7)


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("log.0", 0),
        ("log.1aF", 0x1AF),
        ("log.1.gz", 1),
        ("log.7fffffffffffffff", 2**63 - 1),
        ("log.8000000000000000", None),
        ("log.00000000000000001", 1),  # Long.parseLong allows leading zeros
        ("log.+1", 1),
        ("log", None),
        ("log.", None),
        ("log..1", None),
        ("log.1_0", None),
        ("log. 1", None),
        ("log.-1", None),
        ("logs.1", None),
        ("snapshot.1", None),
    ],
)
def test_parses_zxid_in_file_name(name: str, expected: int | None) -> None:
    assert parse_zxid_from_name(name, "log") == expected
