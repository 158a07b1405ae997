"""The writes of a model as transactions that ZooKeeper's tools can read: write ``n`` creates the node ``/write-n``.

In the model a write is a number and nothing more. A number below zero is one of those that every server begins with.
"""

from __future__ import annotations

import io
from typing import Any

from zabcheck.checker.dsl.values import get_field_names, is_frozen_dataclass
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.transactions import CreateTxn, encode_body
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.clients.acl import OPEN_ACL_UNSAFE
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.replication import TxnEntry
from zabcheck.implementation.wire.quorum_messages import ReceivedSnapshot
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.state.log import Log, Stored, make_log

SESSION_ID = 0x100000000000000
"""The session of the one client."""
TIMESTAMP_MS = 1_600_000_000_000
"""The time of every write: a replay is the same whenever it is made."""


def get_znode_path(write: int) -> str:
    """The node that a write creates."""
    return f"/write-{write}" if write > 0 else f"/first-{-write}"


def make_entry(write: int) -> TxnEntry:
    """The transaction that a write becomes."""
    body = CreateTxn(get_znode_path(write), str(write).encode(), OPEN_ACL_UNSAFE)
    return TxnEntry(SESSION_ID, write, TIMESTAMP_MS, OpCode.CREATE, encode_body(OpCode.CREATE, body))


def reconstruct_log(database: Database) -> Log:
    """The transactions that made a database, by the nodes that are in it."""
    made = sorted((node.stat.czxid, node.data) for path, node in database.tree.nodes.items() if node.data)
    return make_log(*(Txn(unpack_zxid(at), make_entry(int(data or b""))) for at, data in made))


def decode_snapshot(tree: Stored) -> Stored:
    """A tree that SNAP brought, with the transactions in it, which are known here by its bytes."""
    if not isinstance(tree, ReceivedSnapshot):
        return tree
    database = Database()
    database.deserialize(JuteReader("SNAP", stream=io.BytesIO(tree.body)), pack_zxid(tree.zxid))
    return ReceivedSnapshot(reconstruct_log(database), tree.zxid, body=tree.body)


def to_model_value(value: Any) -> Any:
    """A value of a server as the model has it: with the number of a write in the place of its transaction."""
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
