"""Checks all that the clients saw against `specification`, in the order of the transactions that survived.

That order is the only input from the servers, apart from timestamps, the errors for sessions that have moved, and
the times at which sessions expire and containers are deleted.
"""

from bisect import bisect_right
from collections import Counter, defaultdict

from tests.simulation.messages import WRITES, encode_request
from tests.simulation.specification import State
from tests.simulation.watches import Watches
from tests.simulation.workload import BOX
from zabcheck.formats.keeper_error import ErrorCode
from zabcheck.formats.transactions import ErrorTxn, MultiTxn, decode_body
from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.implementation.clients.opcodes import OpCode

CLOCK_RESOLUTION = 0.002
"""The server reads two clocks, each in whole milliseconds."""


def check_run(transactions, clients, established):
    """Raise `AssertionError` for the first observation that the final history does not explain."""
    connections = [connection for client in clients for connection in client.connections]
    history = History(transactions, connections)
    for tree in transactions.trees:
        history.check_tree(*tree)
    for client in clients:
        zxids = [operation.zxid for operation in list_answered(client.connections) if operation.zxid]
        assert zxids == sorted(zxids), f"client {client.name} saw an older state after a newer one"
    for connection in connections:
        history.check_connection(connection)
    check_syncs(list_answered(connections), established)


def list_answered(connections):
    return [operation for connection in connections for operation in connection.operations if operation.end]


def check_syncs(operations, established):
    """Check that a sync reflects every earlier reply, up to the next epoch: a deposed leader may still answer."""
    for sync in operations:
        if sync.request.op is OpCode.SYNC:
            end = min(
                [sync.start, *(time for epoch, time in established.items() if epoch > get_epoch(sync.zxid))]
            )
            for other in operations:
                assert not (other.end < end and other.zxid > sync.zxid), f"{sync} missed {other}"


def has_moved_error(entry):
    body = decode_body(entry.type, entry.body)
    return (body.operations[0][1] if isinstance(body, MultiTxn) else body) == ErrorTxn(
        ErrorCode.SESSION_MOVED
    )


class History:
    """The state after each committed transaction, and the (zxid, result) of each committed request."""

    def __init__(self, transactions, connections):
        self._states, self._results, self._last_serials = [State()], {}, Counter()
        self._connections, self._operations = defaultdict(list), defaultdict(list)
        self._requests = transactions.requests
        for connection in connections:
            self._connections[connection.session].append(connection)
            for operation in connection.operations:
                self._operations[connection.session, operation.xid].append(operation)
        for zxid, entry in transactions.list_history(transactions.trees[-1][1]):
            self._states.append(State(self._states[-1], zxid, entry.time))
            self._apply(self._states[-1], entry)
        self._zxids = [state.zxid for state in self._states]

    def _apply(self, state, entry):
        session = entry.session
        if not session:  # the leader's own request
            if entry.type != OpCode.ERROR:
                assert decode_body(entry.type, entry.body).path == BOX, (
                    f"{state.zxid:#x} deletes no container"
                )
                state.delete_container(BOX)
            return
        if entry.type == OpCode.CREATE_SESSION:
            assert session not in state.sessions, f"the id of session {session:#x} is used twice"
            state.sessions[session] = decode_body(entry.type, entry.body).timeout
            return
        if entry.type == OpCode.CLOSE_SESSION and not entry.cxid:
            self._check_expiry(session, entry.time / 1000)
            state.close_session(session)
            return
        operation = self._find_operation(state.zxid, entry)
        assert operation.request.op in WRITES, f"{operation} became a transaction"
        assert operation not in self._results, f"{operation} was committed twice"
        is_moved = has_moved_error(entry)
        if is_moved:
            assert len(self._connections[session]) > 1, f"the session of {operation} never moved"
        elif session in state.sessions and operation.request.op is not OpCode.CLOSE_SESSION:
            assert operation.serial > self._last_serials[session], (
                f"{operation} was committed after a later request"
            )
            self._last_serials[session] = operation.serial
        if operation.request.op is OpCode.CLOSE_SESSION:
            result = state.close_session(session)
        else:
            refusal = ErrorCode.SESSION_MOVED if is_moved else None
            result = state.write(operation.request, session, operation.connection.client.is_user, refusal)
        self._results[operation] = state.zxid, result

    def _find_operation(self, zxid, entry):
        """Return the request of a transaction. Of equal requests on several connections, prefer one that is legal."""
        operations = [
            operation
            for operation in self._operations[entry.session, entry.cxid]
            if (operation.request.op, encode_request(operation.request)) in self._requests[entry]
        ]
        assert operations, f"no client sent the request of transaction {zxid:#x}"
        last = self._last_serials[entry.session]
        return min(
            operations, key=lambda op: (op.zxid != zxid, bool(op.end), op in self._results, op.serial <= last)
        )

    def _check_expiry(self, session, time):
        """Check that a session had its timeout since each handshake, which the leader itself accepts."""
        connections = self._connections[session]
        if any(op.request.op is OpCode.CLOSE_SESSION for each in connections for op in each.operations):
            return
        for connection in connections:
            if connection.timeout and connection.answered < time:
                age = time - connection.start
                assert age > connection.timeout / 1000 - CLOCK_RESOLUTION, (
                    f"{connection}: expired after only {age:.3f} s"
                )

    def _find(self, zxid, observer):
        """Return the index of the state at a committed zxid, or at the start of an epoch."""
        index = bisect_right(self._zxids, zxid) - 1
        assert self._zxids[index] == zxid or not get_counter(zxid), (
            f"{observer} saw {zxid:#x}, which was lost"
        )
        return index

    def check_tree(self, sid, zxid, nodes, sessions):
        state = self._states[self._find(zxid, f"server {sid}")]
        for path in sorted({*nodes, *state.nodes} - {"/"}):
            found, expected = nodes.get(path), state.nodes.get(path)
            assert found == expected, f"server {sid} at {zxid:#x} has {path} = {found}, expected {expected}"
        assert sessions == state.sessions, f"server {sid} at {zxid:#x} has the wrong sessions"

    def check_connection(self, connection):
        if connection.timeout:
            timeouts = {state.sessions.get(connection.session) for state in self._states} - {None}
            assert timeouts, f"{connection} got a session that was lost"
            assert {connection.timeout, *timeouts} == {connection.client.timeout}, (
                f"{connection} got another timeout"
            )
        elif connection.answered:
            assert connection.session, f"{connection} was told that its new session has expired"
            self._check_expiry(connection.session, connection.answered)
        watches, index = Watches(connection.client.is_user), 0

        def list_events_until(last):
            return [
                event
                for state in self._states[index + 1 : last + 1]
                for event in watches.on_transaction(state)
            ]

        for operation in list_answered([connection]):
            request = operation.request
            if request.op is OpCode.AUTH:
                continue
            reached = self._find(operation.zxid, operation)
            state, events, index = self._states[reached], list_events_until(reached), reached
            if request.op in WRITES:
                zxid, expected = self._results.get(operation, (None, None))
                assert zxid == operation.zxid, (
                    f"{operation} was acknowledged at {operation.zxid:#x}, but is lost"
                )
            else:
                assert connection.session in state.sessions, f"{operation} was served without a session"
                if request.op is OpCode.REMOVE_WATCHES:
                    expected = watches.remove(request)
                else:
                    expected = state.read(request, connection.session, connection.client.is_user)
                events += watches.on_read(request, expected, state)
            assert operation.result == expected, (
                f"{operation} gave {operation.result!r}, expected {expected!r}"
            )
            assert sorted(operation.events) == sorted(events), (
                f"the watch events before the reply to {operation} are {operation.events}, expected {events}"
            )
        # The reply to a setWatches may be lost after its events have arrived.
        if all(
            op.end
            for op in connection.operations
            if op.request.op in (OpCode.SET_WATCHES, OpCode.SET_WATCHES_2)
        ):
            unexplained = Counter(connection.events) - Counter(list_events_until(len(self._states)))
            assert not unexplained, f"{connection} got the watch events {list(unexplained)} without a cause"
