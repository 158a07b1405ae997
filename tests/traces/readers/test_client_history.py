"""Reading client histories as events."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.event import Operation, SessionState
from zabcheck.traces.readers.client_history import read_client_history

LINES = [
    b'{"client": "a", "server": 2, "op": "state", "state": "CONNECTED", "end": 1.5, "session": "0x2000"}',
    b"",
    (
        b'{"client": "a", "server": 2, "op": "create", "args": {"path": "/x", "value": "v", "ephemeral": false}, '
        b'"start": 2, "end": 3.5, "ok": true, "path": "/x0", "zxid": "0x100000003", "hdr_zxid": "0x100000004"}'
    ),
    b'{"client": "b", "op": "get", "args": {"path": "/x"}, "ok": null, "error": "Timeout", "flavour": "mild"}',
]


def test_reads_operations_and_state_changes() -> None:
    unknown: Counter[str] = Counter()
    state, create, get = read_client_history(LINES, "x.jsonl", unknown)
    assert isinstance(state, SessionState)
    assert (state.track, state.seq, state.server, state.state) == ("client/a", 0, 2, "CONNECTED")
    assert (state.session, state.wall) == (0x2000, 1.5)
    assert isinstance(create, Operation)
    assert (create.track, create.seq, create.at) == ("client/a", 1, "x.jsonl:3")
    assert (create.path, create.value, create.ok, create.start) == ("/x0", "v", True, 2)
    assert (create.zxid, create.seen) == (0x100000003, 0x100000004)
    assert isinstance(get, Operation)
    assert (get.track, get.seq, get.path, get.ok, get.error) == ("client/b", 0, "/x", None, "Timeout")
    assert unknown == {"flavour": 1}


@pytest.mark.parametrize(
    "line",
    [
        b"{",
        b"[]",
        b"7",
        b'{"client": "a"}',
        b'{"client": 1, "op": "get"}',
        b'{"client": "a", "op": "state"}',
        b'{"client": "a", "op": "get", "zxid": "seven"}',
        b'{"client": "a", "op": "get", "zxid": "0x10000000000000000"}',
        b'{"client": "a", "op": "get", "ok": "yes"}',
        b"\xff",
        b"[" * 100_000,
    ],
)
def test_error_names_the_bad_line(line: bytes) -> None:
    with pytest.raises(UnreadableError, match=r"^x.jsonl, line 2: "):
        list(read_client_history([LINES[0], line], "x.jsonl"))


@pytest.mark.slow
@given(st.binary(max_size=80), st.integers(0, len(LINES[2])))
def test_arbitrary_bytes_raise_only_unreadable_error(noise: bytes, offset: int) -> None:
    for line in (noise, LINES[2][:offset] + noise + LINES[2][offset + len(noise) :]):
        with suppress(UnreadableError):
            list(read_client_history([line], "x"))


@pytest.mark.parametrize(("written", "read"), [("SET", "set"), (" Create ", "create"), ("getACL", "getACL")])
def test_case_of_a_known_operation_does_not_matter(written, read):
    (event,) = read_client_history([b'{"client": "a", "op": "%b"}' % written.encode()], "history.jsonl")
    assert event.op == read
