"""The writes of a model as transactions that ZooKeeper's tools can read: write ``n`` creates the node ``/write-n``.

In the model a write is a number and nothing more. A number below zero is one of those that every server begins with.
"""

from __future__ import annotations

import io
from typing import Any

from zabcheck.checker.dsl.values import field_names, is_frozen_dataclass
from zabcheck.formats.jute import Cursor
from zabcheck.formats.transactions import Create, encode_body
from zabcheck.formats.zxids import number, zxid
from zabcheck.implementation.clients.acl import OPEN
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import Op
from zabcheck.implementation.replication import Entry
from zabcheck.implementation.wire.quorum_messages import ReceivedTree
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.state.log import Log, Stored, log_of

SESSION = 0x100000000000000
"""The session of the one client."""
TIME = 1_600_000_000_000
"""The time of every write: a replay is the same whenever it is made."""


def path_of(write: int) -> str:
    """The node that a write creates."""
    return f"/write-{write}" if write > 0 else f"/first-{-write}"


def entry_of(write: int) -> Entry:
    """The transaction that a write becomes."""
    body = Create(path_of(write), str(write).encode(), OPEN)
    return Entry(SESSION, write, TIME, Op.CREATE, encode_body(Op.CREATE, body))


def log_in(database: Database) -> Log:
    """The transactions that made a database, by the nodes that are in it."""
    made = sorted((node.stat.czxid, node.data) for path, node in database.tree.nodes.items() if node.data)
    return log_of(*(Txn(zxid(at), entry_of(int(data or b""))) for at, data in made))


def received(tree: Stored) -> Stored:
    """A tree that SNAP brought, with the transactions in it, which are known here by its bytes."""
    if not isinstance(tree, ReceivedTree):
        return tree
    database = Database()
    database.deserialize(Cursor("SNAP", stream=io.BytesIO(tree.body)), number(tree.zxid))
    return ReceivedTree(log_in(database), tree.zxid, body=tree.body)


def as_modelled(value: Any) -> Any:
    """A value of a server as the model has it: with the number of a write in the place of its transaction."""
    match value:
        case Zxid():
            return value
        case Entry():
            return value.cxid
        case Log():
            return log_of(*(Txn(txn.zxid, as_modelled(txn.value)) for txn in value))
        case ReceivedTree():
            return Stored(as_modelled(value.log), value.zxid)
        case tuple() | frozenset():
            return type(value)(map(as_modelled, value))
    if is_frozen_dataclass(value):
        return type(value)(**{name: as_modelled(getattr(value, name)) for name in field_names(type(value))})
    return value
