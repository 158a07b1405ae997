"""Converts between model writes and real ZooKeeper transactions: write ``n`` creates the znode ``/write-n``.

In the model, a write is only a number. Negative numbers denote the initial history.
"""

import io
from typing import Any

from zabcheck.checker.dsl.values import get_field_names, is_frozen_dataclass
from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.transactions import CreateTxn, encode_body
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.replication import TxnEntry
from zabcheck.implementation.wire.quorum_messages import ReceivedSnapshot
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.state.log import Log, Stored, make_log

SESSION_ID = 0x100000000000000
# Fixed, so that replays are reproducible.
TIMESTAMP_MS = 1_600_000_000_000


def get_znode_path(write: int) -> str:
    """Return the path of the znode that model write number ``write`` creates."""
    return f"/write-{write}" if write > 0 else f"/first-{-write}"


def make_entry(write: int) -> TxnEntry:
    """Return the create transaction for model write number ``write``."""
    body = CreateTxn(get_znode_path(write), str(write).encode(), OPEN_ACL_UNSAFE)
    return TxnEntry(SESSION_ID, write, TIMESTAMP_MS, OpCode.CREATE, encode_body(OpCode.CREATE, body))


def reconstruct_log(database: Database) -> Log:
    """Reconstruct the transactions that built ``database`` from its znodes, in zxid order."""
    created = sorted((node.stat.czxid, node.data) for path, node in database.tree.nodes.items() if node.data)
    return make_log(*(Txn(unpack_zxid(czxid), make_entry(int(data or b""))) for czxid, data in created))


def decode_snapshot(tree: Stored) -> Stored:
    """Return a tree received by SNAP with its log rebuilt from the snapshot bytes. Other trees pass unchanged."""
    if not isinstance(tree, ReceivedSnapshot):
        return tree
    database = Database()
    database.deserialize(JuteReader("SNAP", stream=io.BytesIO(tree.body)), pack_zxid(tree.zxid))
    return ReceivedSnapshot(reconstruct_log(database), tree.zxid, body=tree.body)


def to_model_value(value: Any) -> Any:
    """Recursively replace real transactions in ``value`` with write numbers, for comparison with the model."""
    match value:
        case Zxid():
            return value
        case TxnEntry():
            return value.cxid
        case Log():
            return make_log(*(Txn(txn.zxid, to_model_value(txn.value)) for txn in value))
        case ReceivedSnapshot():
            return Stored(to_model_value(value.log), value.zxid)
        case tuple() | frozenset():
            return type(value)(map(to_model_value, value))
    if is_frozen_dataclass(value):
        return type(value)(
            **{name: to_model_value(getattr(value, name)) for name in get_field_names(type(value))}
        )
    return value
