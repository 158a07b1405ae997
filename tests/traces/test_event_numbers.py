"""The size of hexadecimal numbers in event logs."""

import io

import pytest

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces import jsonl


def read_zxid(digits):
    line = b'{"kind": "loaded", "track": "s1/log", "seq": 0, "zxid": "0x%b"}\n' % (b"f" * digits)
    return next(jsonl.read(io.BytesIO(line), "events.jsonl")).zxid


def test_rejects_a_number_that_is_too_long_to_print():
    assert read_zxid(16) == 2**64 - 1
    with pytest.raises(UnreadableError, match="line 1"):
        read_zxid(4000)
