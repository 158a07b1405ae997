"""Illegal and legal mutations of client histories."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Any

from tests.traces import artefacts
from tests.traces.mutation import mutation

if TYPE_CHECKING:
    from pathlib import Path
    from random import Random

Operation = dict[str, Any]


def _split_sessions(operations: list[Operation]) -> list[list[Operation]]:
    """Group the operations by client and connection."""
    open_sessions: dict[str, list[Operation]] = {}
    sessions = []
    for operation in operations:
        client = operation["client"]
        if operation["op"] in ("connect", "close", "state"):
            open_sessions.pop(client, None)
        else:
            if client not in open_sessions:
                open_sessions[client] = []
                sessions.append(open_sessions[client])
            open_sessions[client].append(operation)
    return sessions


def _index_records(folder: Path) -> dict[int, tuple[int, str | None]]:
    """Return the opcode and path of the record at each zxid."""
    return {
        record.zxid: (artefacts.type_of(record.payload), artefacts.path_in(record.payload))
        for sid in artefacts.servers(folder)
        for record in artefacts.spots(folder, sid)
    }


@mutation("client", "The zxid in a session's reply headers never decreases.")
def header_goes_back(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    pairs = []
    for session in _split_sessions(operations):
        seen = [o for o in session if artefacts.zxid(o, "hdr_zxid") and o.get("ok") is not None]
        pairs += list(pairwise(seen))
    pair = artefacts.pick(random, pairs)
    if pair:
        pair[1]["hdr_zxid"] = hex(int(pair[0]["hdr_zxid"], 16) - 1)
        artefacts.write_operations(folder, operations)
    return pair is not None


@mutation("client", "A zxid identifies one write, and this one belongs to a write to another znode.")
def write_with_the_zxid_of_another(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    writes = [o for o in operations if artefacts.acknowledged(o) and o["op"] in ("create", "set")]
    pairs = [(o, p) for o in writes for p in writes if artefacts.path_of(o) != artefacts.path_of(p)]
    pair = artefacts.pick(random, pairs)
    if pair:
        pair[0]["zxid"] = pair[1]["zxid"]
        artefacts.write_operations(folder, operations)
    return pair is not None


@mutation("client", "Every disk has a different transaction at this zxid.")
def write_under_a_foreign_record(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    types = _index_records(folder)
    client_zxids = {artefacts.zxid(o) for o in operations}
    writes = [o for o in operations if artefacts.acknowledged(o) and o["op"] in ("create", "set")]
    others = [zxid for zxid, (kind, _) in types.items() if kind < 0 and zxid not in client_zxids]
    if not writes or not others:
        return False
    random.choice(writes)["zxid"] = hex(random.choice(others))
    artefacts.write_operations(folder, operations)
    return True


@mutation("client", "An acknowledged write is logged by a quorum, but no disk has this zxid.")
def write_that_nobody_logged(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    write = artefacts.pick(
        random, [o for o in operations if artefacts.acknowledged(o) and o["op"] in ("create", "set")]
    )
    if write:
        write["zxid"] = hex(max(artefacts.all_zxids(folder)) + 40)
        artefacts.write_operations(folder, operations)
    return write is not None


@mutation("client", "A read returns the data that was written at its mzxid.")
def value_read_changed(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    writes = {
        artefacts.zxid(o) for o in operations if artefacts.acknowledged(o) and o["op"] in ("create", "set")
    }
    read = artefacts.pick(
        random,
        [o for o in operations if o["op"] == "get" and o.get("ok") and artefacts.zxid(o, "mzxid") in writes],
    )
    if read:
        read["value"] = f"{read.get('value')}?"
        artefacts.write_operations(folder, operations)
    return read is not None


@mutation("client", "A znode's mzxid belongs to a write to that znode, not to another.")
def read_explained_by_a_foreign_record(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    options = []
    for read in operations:
        seen, last, path = (
            artefacts.zxid(read, "hdr_zxid"),
            artefacts.zxid(read, "mzxid"),
            artefacts.path_of(read),
        )
        if read["op"] == "get" and read.get("ok") and seen and last:
            options += [
                (read, zxid)
                for zxid, (kind, other) in _index_records_cached(folder).items()
                if last < zxid <= seen and other != path and kind != artefacts.MULTI
            ]
    option = artefacts.pick(random, options)
    if option:
        option[0]["mzxid"] = hex(option[1])
        artefacts.write_operations(folder, operations)
    return option is not None


_record_index_cache: dict[str, dict[int, tuple[int, str | None]]] = {}


def _index_records_cached(folder: Path) -> dict[int, tuple[int, str | None]]:
    if str(folder) not in _record_index_cache:
        _record_index_cache.clear()
        _record_index_cache[str(folder)] = _index_records(folder)
    return _record_index_cache[str(folder)]


@mutation("client", "A session reads its own writes.")
def read_before_ones_own_write(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    options = []
    for session in _split_sessions(operations):
        written_zxids: dict[str | None, int] = {}
        for operation in session:
            path = artefacts.path_of(operation)
            if artefacts.acknowledged(operation) and operation["op"] in ("create", "set"):
                written_zxids[path] = artefacts.zxid(operation) or 0
            elif operation["op"] == "get" and operation.get("ok") and written_zxids.get(path):
                earlier = [
                    o
                    for o in operations
                    if artefacts.acknowledged(o)
                    and artefacts.path_of(o) == path
                    and (artefacts.zxid(o) or 0) < written_zxids[path]
                    and o["op"] in ("create", "set")
                ]
                options += [(operation, o) for o in earlier]
    option = artefacts.pick(random, options)
    if option:
        read, write = option
        read["mzxid"], read["value"] = write["zxid"], (write.get("args") or {}).get("value")
        artefacts.write_operations(folder, operations)
    return option is not None


@mutation("client", "A znode's mzxid cannot be higher than the zxid in the reply header.")
def read_from_the_future(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    options = []
    for read in operations:
        if read["op"] == "get" and read.get("ok") and read.get("mzxid"):
            options += [
                (read, o)
                for o in operations
                if artefacts.acknowledged(o)
                and o["op"] == "set"
                and artefacts.path_of(o) == artefacts.path_of(read)
                and (artefacts.zxid(o) or 0) > (artefacts.zxid(read, "hdr_zxid") or 1 << 63)
            ]
    option = artefacts.pick(random, options)
    if option:
        read, write = option
        read["mzxid"], read["value"] = write["zxid"], (write.get("args") or {}).get("value")
        artefacts.write_operations(folder, operations)
    return option is not None


@mutation("client", "A session's sequential writes take effect in the order in which it issued them.")
def order_of_ones_own_writes_turned(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    pairs = []
    for session in _split_sessions(operations):
        writes = [o for o in session if artefacts.acknowledged(o)]
        pairs += [(o, p) for o, p in pairwise(writes) if o["end"] <= p["start"]]
    pair = artefacts.pick(random, pairs)
    if pair:
        pair[0]["zxid"], pair[1]["zxid"] = pair[1]["zxid"], pair[0]["zxid"]
        artefacts.write_operations(folder, operations)
    return pair is not None


@mutation(
    "client", "A znode has one version number at each zxid, and another reply reported a different one."
)
def version_changed(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    known = {
        artefacts.zxid(o): o
        for o in operations
        if artefacts.acknowledged(o) and o["op"] == "set" and "version" in o
    }
    options = [
        o
        for o in operations
        if o["op"] == "get"
        and o.get("ok")
        and artefacts.zxid(o, "mzxid") in known
        and o.get("version") is not None
    ]
    read = artefacts.pick(random, options)
    if read:
        read["version"] += 3
        artefacts.write_operations(folder, operations)
    return read is not None


@mutation("client", "A server replies to a write after applying it, so the header's zxid is not lower.")
def header_of_a_write_before_it(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    write = artefacts.pick(random, [o for o in operations if artefacts.acknowledged(o) and o.get("hdr_zxid")])
    if write:
        write["hdr_zxid"] = hex((artefacts.zxid(write) or 0) - 1)
        artefacts.write_operations(folder, operations)
    return write is not None


# Legal mutations


@mutation("client", "No client history was recorded.", legal=True, loses=True)
def client_history_removed(folder: Path, random: Random) -> bool:
    (folder / "client-ops.jsonl").unlink()
    return True


@mutation("client", "A reply may be lost, which leaves the result unknown to the client.", legal=True)
def answers_lost(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    for operation in random.sample(operations, len(operations) // 4):
        if operation["op"] != "state":
            operation["ok"] = None
            for name in ("zxid", "hdr_zxid", "mzxid", "czxid", "version", "value"):
                operation.pop(name, None)
    artefacts.write_operations(folder, operations)
    return True


@mutation("client", "Only some operations were recorded.", legal=True, loses=True)
def operations_left_out(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    artefacts.write_operations(
        folder, [o for o in operations if o["op"] in ("connect", "close", "state") or random.random() < 0.7]
    )
    return True


@mutation("client", "The histories of different clients are not ordered relative to each other.", legal=True)
def clients_one_after_the_other(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    clients = sorted({o["client"] for o in operations})
    random.shuffle(clients)
    artefacts.write_operations(folder, sorted(operations, key=lambda o: clients.index(o["client"])))
    return True


@mutation("client", "Clients and servers have different clocks.", legal=True)
def clock_of_the_clients_shifted(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    offset = random.randrange(-100_000, 100_000)
    for operation in operations:
        for name in ("start", "end"):
            if operation.get(name) is not None:
                operation[name] += offset
    artefacts.write_operations(folder, operations)
    return True


@mutation("client", "A test harness may record additional fields.", legal=True)
def unknown_fields(folder: Path, random: Random) -> bool:
    operations = artefacts.operations(folder)
    for operation in operations:
        operation["thread"] = random.randrange(10)
    artefacts.write_operations(folder, operations)
    return True
