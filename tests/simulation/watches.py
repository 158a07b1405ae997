"""The oracle for watch events. Like `specification`, it shares no logic with the server."""

from tests.simulation.messages import (
    ANY,
    CHILDREN,
    CHILDREN_CHANGED,
    CREATED,
    DATA,
    DATA_CHANGED,
    DELETED,
    PERSISTENT,
    RECURSIVE,
)
from tests.simulation.specification import READ, is_allowed
from zabcheck.formats.keeper_error import ErrorCode
from zabcheck.implementation.clients.opcodes import OpCode

TRIGGERED_TYPES = {
    CREATED: [DATA],
    DATA_CHANGED: [DATA],
    DELETED: [DATA, CHILDREN],
    CHILDREN_CHANGED: [CHILDREN],
}


class Watches:
    """The watches of one connection. Its `on_` methods return the (event, path) pairs that the client must receive."""

    def __init__(self, is_user):
        self._is_user = is_user
        # Pairs of a type and a path.
        self._watches = set()

    def remove(self, request):
        """Return the result of a removeWatches."""
        types = (CHILDREN, DATA, PERSISTENT, RECURSIVE) if request.flags == ANY else [request.flags]
        return None if self._discard(types, request.path) else ErrorCode.NO_WATCHER

    def on_read(self, request, result, state):
        is_found = not isinstance(result, ErrorCode)
        if request.watch and (is_found or (request.op is OpCode.EXISTS and result is ErrorCode.NO_NODE)):
            self._watches.add(
                (DATA if request.op in (OpCode.EXISTS, OpCode.GET_DATA) else CHILDREN, request.path)
            )
        if request.op is OpCode.ADD_WATCH:
            self._watches.add((request.flags, request.path))
        return list(self._restore(state, request.version, *request.parts)) if request.parts else []

    def _restore(self, state, zxid, data, absent, children, persistent=(), recursive=()):
        for paths, kind, field, event in (
            (data, DATA, "mzxid", DATA_CHANGED),
            (children, CHILDREN, "pzxid", CHILDREN_CHANGED),
        ):
            for path in paths:
                if path not in state.nodes:
                    yield DELETED, path
                elif getattr(state.nodes[path].stat, field) > zxid:
                    yield event, path
                else:
                    self._watches.add((kind, path))
        yield from ((CREATED, path) for path in absent if path in state.nodes)
        self._watches.update((DATA, path) for path in absent if path not in state.nodes)
        self._watches.update((PERSISTENT, path) for path in persistent)
        self._watches.update((RECURSIVE, path) for path in recursive)

    def on_transaction(self, state):
        return [
            (event, path)
            for event, path, acl in state.changes
            if self._trigger(event, path) and is_allowed(acl, READ, self._is_user)
        ]

    def _trigger(self, event, path):
        is_watched = self._discard(TRIGGERED_TYPES[event], path) or (PERSISTENT, path) in self._watches
        is_below = any(
            kind == RECURSIVE and f"{path}/".startswith(f"{root}/") for kind, root in self._watches
        )
        return is_watched or (is_below and event != CHILDREN_CHANGED)

    def _discard(self, types, path):
        found = self._watches & {(kind, path) for kind in types}
        self._watches -= found
        return bool(found)
