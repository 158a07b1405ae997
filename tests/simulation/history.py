"""Writes the clients' operations as a client history, for `zabcheck validate`."""

import json

from tests.simulation.messages import EPHEMERAL
from zabcheck.formats.keeper_error import ErrorCode
from zabcheck.implementation.clients.opcodes import OpCode

NAMES = {
    OpCode.CREATE: "create",
    OpCode.DELETE: "delete",
    OpCode.SET_DATA: "set",
    OpCode.CHECK: "check",
    OpCode.MULTI: "multi",
    OpCode.GET_DATA: "get",
    OpCode.SYNC: "sync",
    OpCode.CLOSE_SESSION: "close",
}


def write_history(path, clients):
    operations = (
        op for client in clients for connection in client.connections for op in connection.operations
    )
    path.write_text("".join(f"{json.dumps(describe(op))}\n" for op in operations if op.request.op in NAMES))


def describe(operation):
    connection, request, result = operation.connection, operation.request, operation.result
    arguments = {"path": request.path} if request.path else {}
    if request.op in (OpCode.CREATE, OpCode.SET_DATA):
        arguments |= {"value": request.data.decode(), "ephemeral": bool(request.flags & EPHEMERAL)}
    if request.op is OpCode.MULTI:
        arguments["ops"] = [[NAMES[part.op], part.path] for part in request.parts]
        result = next((code for code in result or () if isinstance(code, ErrorCode) and code), result)
    line = {
        "client": connection.client.name,
        "session": connection.session,
        "server": connection.server,
        "op": NAMES[request.op],
        "args": arguments,
        "start": operation.start,
        "ok": None,
    }
    if not operation.end:
        return line
    line |= {"end": operation.end, "ok": not isinstance(result, ErrorCode), "hdr_zxid": operation.zxid}
    if not line["ok"]:
        line["error"] = result.name.title().replace("_", "")
    elif request.op is OpCode.GET_DATA:
        line |= {"value": result[0].decode(), "czxid": result[1].czxid, "mzxid": result[1].mzxid}
    elif request.op is not OpCode.SYNC:
        line |= {"zxid": operation.zxid} | ({"path": result} if request.op is OpCode.CREATE else {})
    return line
