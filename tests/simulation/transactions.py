"""Observes the order in which the servers apply transactions, and the trees that result."""

from collections import defaultdict

from tests.simulation.messages import STAT, Stat
from tests.simulation.specification import Node


class AppliedTransactions:
    """All transactions that some server has applied, each with its predecessor, on which all servers must agree."""

    def __init__(self, fail):
        # (server, zxid, znodes, sessions) of each state that clients could see.
        self.trees = []
        # The (type, body) of the requests behind each transaction, because a cxid may be used again.
        self.requests = defaultdict(list)
        self._fail, self._applied, self._last = fail, {}, {}
        # The zxid of a new leader's snapshot is the start of its epoch, which names no transaction.
        self._last_in_snapshot = {}

    def observe(self, sid, server):
        database = server.database
        apply, serialize, deserialize = database.apply, database.serialize, database.deserialize
        prepare, self._last[sid] = database.prepare, 0

        def on_prepare(request):
            self.requests[entry := prepare(request)].append((request.type, request.body))
            return entry

        def on_apply(zxid, entry):
            previous, self._last[sid] = self._last[sid], zxid
            if (known := self._applied.setdefault(zxid, (previous, entry))) != (previous, entry):
                self._fail(
                    f"server {sid} applies {zxid:#x} after {previous:#x}, but another applied "
                    f"{'it' if known[1] == entry else 'a different transaction'} after {known[0]:#x}"
                )
            apply(zxid, entry)

        def on_serialize():
            self._last_in_snapshot[server.peer.zxid] = self._last[sid]
            return serialize()

        def on_deserialize(reader, zxid):
            deserialize(reader, zxid)
            self._last[sid] = self._last_in_snapshot.get(zxid, zxid)

        database.apply, database.serialize, database.deserialize = on_apply, on_serialize, on_deserialize
        database.prepare = on_prepare

    def record_tree(self, sid, database):
        nodes = {
            path: Node(node.data, node.acl, Stat(*STAT.unpack(node.encode_stat())))
            for path, node in database.tree.nodes.items()
            if path != "/" and not path.startswith("/zookeeper")
        }
        self.trees.append((sid, self._last[sid], nodes, dict(database.sessions)))
        return nodes

    def list_history(self, zxid):
        """Return the (zxid, entry) of the transactions that lead to ``zxid``, oldest first."""
        history = []
        while zxid:
            assert zxid in self._applied, (
                f"a server has the state {zxid:#x}, but none applied that transaction"
            )
            previous, entry = self._applied[zxid]
            assert previous < zxid, f"{zxid:#x} was applied after {previous:#x}"
            history.append((zxid, entry))
            zxid = previous
        return history[::-1]
