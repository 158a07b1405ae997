"""The requests of the simulated clients, their encoding, and the decoding of replies."""

from struct import Struct
from typing import NamedTuple

from tests.implementation import client_requests
from zabcheck.formats import jute
from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.keeper_error import ErrorCode
from zabcheck.implementation.clients.opcodes import OpCode

STAT = Struct(">qqqqiiiqiiq")
MULTI_HEADER = Struct(">i?i")
CREATES = (OpCode.CREATE, OpCode.CREATE_2, OpCode.CREATE_CONTAINER)
WRITES = (*CREATES, OpCode.DELETE, OpCode.SET_DATA, OpCode.SET_ACL, OpCode.MULTI, OpCode.CLOSE_SESSION)
EPHEMERAL, SEQUENTIAL, CONTAINER = 1, 2, 4
# The types of watches, as in removeWatches.
CHILDREN, DATA, ANY, PERSISTENT, RECURSIVE = 1, 2, 3, 4, 5
CREATED, DELETED, DATA_CHANGED, CHILDREN_CHANGED = 1, 2, 3, 4


class Request(NamedTuple):
    op: OpCode
    path: str = ""
    data: bytes = b""
    version: int = -1
    # The flags of a create, or the type of a watch.
    flags: int = 0
    acl: tuple = OPEN_ACL_UNSAFE
    watch: bool = False
    # The requests of a multi, or the lists of paths of a setWatches, whose zxid is `version`.
    parts: tuple = ()

    def __str__(self):
        parts = f"({', '.join(map(str, self.parts))})" if self.parts else self.path
        return f"{self.op.name} {parts}".strip()


class Stat(NamedTuple):
    czxid: int
    mzxid: int
    ctime: int
    mtime: int
    version: int
    cversion: int
    aversion: int
    owner: int
    length: int
    child_count: int
    pzxid: int


def encode_request(request):
    path = jute.encode_string(request.path)
    match request.op:
        case op if op in CREATES:
            return client_requests.create(request.path, request.data, request.flags, request.acl)
        case OpCode.DELETE | OpCode.CHECK:
            return client_requests.versioned(request.path, request.version)
        case OpCode.SET_DATA:
            return client_requests.set_data(request.path, request.data, request.version)
        case OpCode.SET_ACL:
            return client_requests.set_acl(request.path, request.acl, request.version)
        case OpCode.MULTI:
            return client_requests.multi(*((part.op, encode_request(part)) for part in request.parts))
        case OpCode.EXISTS | OpCode.GET_DATA | OpCode.GET_CHILDREN | OpCode.GET_CHILDREN_2:
            return path + jute.encode_bool(request.watch)
        case OpCode.SYNC | OpCode.GET_ACL | OpCode.GET_EPHEMERALS:
            return path
        case OpCode.ADD_WATCH:
            return path + jute.encode_int(request.flags == RECURSIVE)
        case OpCode.REMOVE_WATCHES:
            return path + jute.encode_int(request.flags)
        case OpCode.SET_WATCHES | OpCode.SET_WATCHES_2:
            return jute.encode_long(request.version) + b"".join(map(jute.encode_strings, request.parts))
        case OpCode.AUTH:
            return jute.encode_int(0) + jute.encode_string("digest") + jute.encode_buffer(request.data)
    return b""


def decode_result(op, code, body):
    """Return the error code of a reply, or its content in the form that `specification` predicts."""
    return ErrorCode(code) if code else _read_result(op, JuteReader("a reply", body))


def _read_result(op, reader):
    match op:
        case OpCode.CREATE | OpCode.SYNC:
            return reader.read_string()
        case OpCode.SET_DATA | OpCode.SET_ACL | OpCode.EXISTS:
            return Stat(*reader.unpack(STAT))
        case OpCode.GET_DATA:
            return reader.read_buffer(), Stat(*reader.unpack(STAT))
        case OpCode.CREATE_2 | OpCode.CREATE_CONTAINER:
            return reader.read_string(), Stat(*reader.unpack(STAT))
        case OpCode.GET_ACL:
            return reader.read_acl(), Stat(*reader.unpack(STAT))
        case OpCode.GET_CHILDREN | OpCode.GET_EPHEMERALS:
            return sorted(reader.read_string() for _ in range(reader.read_vector_length()))
        case OpCode.GET_CHILDREN_2:
            return _read_result(OpCode.GET_CHILDREN, reader), Stat(*reader.unpack(STAT))
        case OpCode.ERROR:
            return ErrorCode(reader.read_int())
        case OpCode.MULTI:
            results = []
            while not (header := reader.unpack(MULTI_HEADER))[1]:
                results.append(_read_result(header[0], reader))
            return results
    return None
