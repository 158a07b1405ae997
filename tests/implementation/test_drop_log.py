"""The server logs every connection that it drops, with the reason."""

import asyncio

import pytest

from tests.implementation.server_config import read_configuration
from zabcheck.formats import jute
from zabcheck.formats.wire.election_messages import encode_initial_message
from zabcheck.implementation.drop_log import MAX_LINES_PER_WINDOW, DropLog
from zabcheck.implementation.local.layout import HOST, EnsembleLayout, free_ports
from zabcheck.implementation.quorum_server import QuorumPeerMain
from zabcheck.implementation.standalone import StandaloneServer


def encode_connect(seen=0, session=0):
    fields = jute.encode_int(0), jute.encode_long(seen), jute.encode_int(9000), jute.encode_long(session)
    return jute.encode_buffer(b"".join(fields) + jute.encode_buffer(bytes(16)))


def encode_request(opcode, body=b""):
    return encode_connect() + jute.encode_buffer(jute.encode_int(1) + jute.encode_int(opcode) + body)


async def connect(port):
    while True:
        try:
            return await asyncio.open_connection(HOST, port)
        except ConnectionRefusedError:
            await asyncio.sleep(0.01)


async def collect_drops(servers, port, data, *, idle_connections=0, awaited_line=""):
    """Send ``data`` to ``port``, wait until the server disconnects, and return the logged drops."""
    lines = []
    tasks = [asyncio.create_task(server.run(lines.append)) for server in servers]
    async with asyncio.timeout(30):
        while awaited_line and not any(awaited_line in line for line in lines):  # noqa: ASYNC110 - no event exists
            await asyncio.sleep(0.01)
        connections = [await connect(port) for _ in range(idle_connections + 1)]
        reader, writer = connections[-1]
        writer.write(data)
        await reader.read()
    drops = [line for line in lines if "dropped" in line]
    for _, writer in connections:
        writer.close()
    for server in servers:
        server.stop()
    await asyncio.gather(*tasks)
    return drops


@pytest.mark.slow
@pytest.mark.parametrize(
    ("data", "idle_connections", "reason"),
    [
        (jute.encode_int(101), 0, "101 bytes exceeds jute.maxbuffer=100"),
        (encode_connect() + jute.encode_int(2**30), 0, f"{2**30} bytes exceeds jute.maxbuffer"),
        (jute.encode_int(-5), 0, "length -5"),
        (b"\x16\x03\x01\x02", 0, "TLS"),
        (b"wchs", 0, "'wchs'"),
        (jute.encode_buffer(b"x"), 0, "malformed"),
        (encode_connect(seen=0x77), 0, "0x77"),
        (encode_connect(session=5), 0, "expired"),
        (encode_request(4711), 0, "4711"),
        (encode_request(100, bytes(4) + jute.encode_string("a\nb") + jute.NULL), 0, "'a\\nb'"),
        (b"", 2, "maxClientCnxns=2"),
    ],
)
def test_logs_a_dropped_client(tmp_path, data, idle_connections, reason):
    port, path = free_ports(1)[0], tmp_path / "zoo.cfg"
    path.write_text(
        f"dataDir={tmp_path}\nclientPort={port}\nmaxClientCnxns=2\njute.maxbuffer=100\npreAllocSize=1"
    )
    server = StandaloneServer(read_configuration(path))
    (line,) = asyncio.run(collect_drops([server], port, data, idle_connections=idle_connections))
    assert f"{HOST}:" in line
    assert reason in line


@pytest.mark.servers
@pytest.mark.parametrize(
    ("kind", "data", "reason"),
    [
        ("election", encode_initial_message(9, HOST, 1), "server 9"),
        ("election", encode_initial_message(9, HOST, 1)[:16] + jute.encode_int(2**30), str(2**30)),
        ("quorum", jute.encode_int(11) + bytes(8) + jute.encode_int(2**30), str(2**30)),
    ],
)
def test_logs_a_dropped_peer(tmp_path, kind, data, reason):
    layout = EnsembleLayout(tmp_path, 2, client_port=free_ports(2)[0], direct=True)
    layout.write()
    configurations = [read_configuration(layout.home(sid) / "zoo.cfg") for sid in layout.sids]
    port = getattr(configurations[1].ensemble.endpoints[2], f"{kind}_port")
    servers = list(map(QuorumPeerMain, configurations))
    (line,) = asyncio.run(collect_drops(servers, port, data, awaited_line="server 2: leader"))
    assert f"the {kind} connection" in line
    assert reason in line.rpartition(HOST)[2]


def test_counts_the_drops_beyond_the_rate_limit():
    lines = []

    async def flood():
        drops = DropLog(lines.append)
        for _ in range(MAX_LINES_PER_WINDOW + 123):
            drops.record("a connection", "first window")
        drops.flush()
        drops.record("a connection", "second window")

    asyncio.run(flood())
    assert len(lines) == MAX_LINES_PER_WINDOW + 2
    assert lines[-2].endswith(": 123")
    assert lines[-1].endswith("second window")
