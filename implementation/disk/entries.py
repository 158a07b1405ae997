"""Converts between the model's `Txn`, whose value is a `TxnEntry`, and the bytes of a log record or PROPOSAL."""

from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.transactions import TXN_HEADER
from zabcheck.formats.zxids import MAX_EPOCH, pack_zxid, unpack_zxid
from zabcheck.implementation.replication import TxnEntry
from zabcheck.model.transaction import Txn


def encode_entry(txn: Txn) -> bytes:
    """Serialize a transaction as its ``TxnHeader`` followed by its body."""
    entry: TxnEntry = txn.value
    return (
        TXN_HEADER.pack(entry.session, entry.cxid, pack_zxid(txn.zxid), entry.time, entry.type) + entry.body
    )


def decode_entry(payload: bytes) -> Txn:
    """Parse the header of a serialized transaction, leaving the body undecoded."""
    if len(payload) < TXN_HEADER.size:
        raise DecodeError(f"a transaction of {len(payload)} bytes is shorter than its header")
    session, cxid, packed_zxid, time, txn_type = TXN_HEADER.unpack_from(payload)
    if packed_zxid >> 32 > MAX_EPOCH:
        raise DecodeError(f"the epoch of zxid {packed_zxid:#x} exceeds {MAX_EPOCH}")
    return Txn(unpack_zxid(packed_zxid), TxnEntry(session, cxid, time, txn_type, payload[TXN_HEADER.size :]))
