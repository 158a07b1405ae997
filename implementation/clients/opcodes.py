"""Constants of the client protocol: opcodes, create modes, permissions and event types."""

from enum import IntEnum, IntFlag


class OpCode(IntEnum):
    """The type of a request (``ZooDefs.OpCode``)."""

    CREATE = 1
    DELETE = 2
    EXISTS = 3
    GET_DATA = 4
    SET_DATA = 5
    GET_ACL = 6
    SET_ACL = 7
    GET_CHILDREN = 8
    SYNC = 9
    PING = 11
    GET_CHILDREN_2 = 12
    CHECK = 13
    MULTI = 14
    CREATE_2 = 15
    RECONFIG = 16
    CHECK_WATCHES = 17
    REMOVE_WATCHES = 18
    CREATE_CONTAINER = 19
    DELETE_CONTAINER = 20
    CREATE_TTL = 21
    MULTI_READ = 22
    AUTH = 100
    SET_WATCHES = 101
    SASL = 102
    GET_EPHEMERALS = 103
    GET_ALL_CHILDREN_NUMBER = 104
    SET_WATCHES_2 = 105
    ADD_WATCH = 106
    WHO_AM_I = 107
    CREATE_SESSION = -10
    CLOSE_SESSION = -11
    ERROR = -1


CREATE_OPCODES = frozenset({OpCode.CREATE, OpCode.CREATE_2, OpCode.CREATE_CONTAINER, OpCode.CREATE_TTL})

# The response to these includes the new znode's Stat.
CREATE_WITH_STAT_OPCODES = CREATE_OPCODES - {OpCode.CREATE}

# Requests that become transactions. createSession is not listed, because it results from the connect request.
WRITE_OPCODES = CREATE_OPCODES | {
    OpCode.DELETE,
    OpCode.SET_DATA,
    OpCode.SET_ACL,
    OpCode.CHECK,
    OpCode.MULTI,
    OpCode.RECONFIG,
    OpCode.DELETE_CONTAINER,
    OpCode.CLOSE_SESSION,
}

# Opcodes that a client may send. A check is valid only inside a multi (ZOOKEEPER-2623).
CLIENT_OPCODES = frozenset(OpCode) - {OpCode.CHECK, OpCode.ERROR, OpCode.CREATE_SESSION}


class CreateMode(IntEnum):
    """The kind of znode to create. Container and TTL modes need their own opcodes."""

    PERSISTENT = 0
    EPHEMERAL = 1
    PERSISTENT_SEQUENTIAL = 2
    EPHEMERAL_SEQUENTIAL = 3
    CONTAINER = 4
    PERSISTENT_WITH_TTL = 5
    PERSISTENT_SEQUENTIAL_WITH_TTL = 6


class Permission(IntFlag):
    """ACL permission bits (``ZooDefs.Perms``)."""

    READ = 1
    WRITE = 2
    CREATE = 4
    DELETE = 8
    ADMIN = 16
    ALL = 31


class EventType(IntEnum):
    """The type of a watch event (``Watcher.Event.EventType``)."""

    CREATED = 1
    DELETED = 2
    DATA_CHANGED = 3
    CHILDREN_CHANGED = 4
