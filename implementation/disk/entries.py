"""Transactions of the model as bytes, which are the same in the log and in a PROPOSAL; their value is an `Entry`."""

from __future__ import annotations

from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.transactions import HEADER
from zabcheck.formats.zxids import number, zxid
from zabcheck.implementation.replication import Entry
from zabcheck.model.transaction import Txn


def encoded(txn: Txn) -> bytes:
    """A transaction as ZooKeeper writes it."""
    entry: Entry = txn.value
    return (
        HEADER.pack(entry.session % 2**64, entry.cxid, number(txn.zxid), entry.time, entry.type) + entry.body
    )


def decoded(payload: bytes) -> Txn:
    """The transaction in these bytes; its body is not looked at."""
    if len(payload) < HEADER.size:
        raise DecodeError(f"a transaction of {len(payload)} bytes has no header")
    session, cxid, at, time, kind = HEADER.unpack_from(payload)
    signed = session - 2**64 if session >= 2**63 else session
    return Txn(zxid(at), Entry(signed, cxid, time, kind, payload[HEADER.size :]))
