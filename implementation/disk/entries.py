"""Transactions of the model as bytes, which are the same in the log and in a PROPOSAL; their value is an `Entry`."""

from __future__ import annotations

from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.transactions import TXN_HEADER
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.replication import TxnEntry
from zabcheck.model.transaction import Txn


def encode_entry(txn: Txn) -> bytes:
    """A transaction as ZooKeeper writes it."""
    entry: TxnEntry = txn.value
    return (
        TXN_HEADER.pack(entry.session % 2**64, entry.cxid, pack_zxid(txn.zxid), entry.time, entry.type)
        + entry.body
    )


def decode_entry(payload: bytes) -> Txn:
    """The transaction in these bytes; its body is not looked at."""
    if len(payload) < TXN_HEADER.size:
        raise DecodeError(f"a transaction of {len(payload)} bytes has no header")
    session, cxid, at, time, kind = TXN_HEADER.unpack_from(payload)
    signed = session - 2**64 if session >= 2**63 else session
    return Txn(unpack_zxid(at), TxnEntry(signed, cxid, time, kind, payload[TXN_HEADER.size :]))
