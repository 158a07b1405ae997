"""Concurrent pipelined clients get every response, in order, from servers in every role."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager, suppress
from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.implementation.client_requests import create
from tests.implementation.pipelines import Session, find_differences, open_session, read_frame
from tests.implementation.server_config import read_configuration
from zabcheck.formats import jute
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.implementation.quorum_server import QuorumPeerMain
from zabcheck.implementation.standalone import StandaloneServer

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

pytestmark = pytest.mark.slow

SEEDS = range(2)
# Successive connections of one session.
CONNECTIONS = 15


@asynccontextmanager
async def run_servers(folder: Path) -> AsyncIterator[tuple[int, list[int]]]:
    """Run a standalone server and an ensemble with an observer in this process; yield their client ports."""
    standalone_port, *ports = free_ports(5)
    (folder / "zoo.cfg").write_text(
        f"dataDir={folder}/alone\nclientPort={standalone_port}\npreAllocSize=64\n"
    )
    layout = EnsembleLayout(
        folder / "ensemble",
        observers=1,
        client_port=ports[0],
        tick=2000,
        settings=("preAllocSize=64",),
        direct=True,
    )
    layout.write()
    servers: list[StandaloneServer | QuorumPeerMain] = [
        StandaloneServer(read_configuration(folder / "zoo.cfg")),
        *(QuorumPeerMain(read_configuration(layout.home(sid) / "zoo.cfg")) for sid in layout.sids),
    ]
    log_lines: asyncio.Queue[object] = asyncio.Queue()
    tasks = [asyncio.create_task(server.run(log_lines.put_nowait)) for server in servers]
    try:
        async with asyncio.timeout(30):
            for _ in tasks:
                await log_lines.get()  # the first line means that it serves
        yield standalone_port, ports
    finally:
        for server in servers:
            server.stop()
        with suppress(asyncio.CancelledError):
            await asyncio.gather(*tasks)


def test_pipelined_and_sequential_requests_get_same_responses(tmp_path: Path) -> None:
    async def run() -> None:
        async with run_servers(tmp_path) as (standalone_port, ports):
            for seed in SEEDS:
                assert await find_differences(standalone_port, ports, seed) == []

    asyncio.run(run())


def test_reconnecting_client_gets_no_response_to_earlier_request(tmp_path: Path) -> None:
    """The client restarts its xids on each connection, as kazoo does."""

    async def hop_between_servers(name: int, ports: list[int]) -> None:
        random, session = Random(name), Session()
        for attempt in range(CONNECTIONS):
            # A late request from the previous connection may close this one.
            with suppress(EOFError, ConnectionError):
                async with open_session(random.choice(ports), session) as (reader, writer):
                    paths = [f"/{name}-{attempt}-{xid}" for xid in range(random.randint(1, 9))]
                    for xid, path in enumerate(paths):
                        writer.write(
                            jute.encode_buffer(
                                jute.encode_int(xid) + jute.encode_int(OpCode.CREATE) + create(path)
                            )
                        )
                    for path in paths[: random.choice((0, 0, 9))]:
                        assert (await read_frame(reader))[16:] == jute.encode_string(path)

    async def run() -> None:
        async with run_servers(tmp_path) as (standalone_port, ports):
            await asyncio.gather(
                *(
                    hop_between_servers(name, choices)
                    for name in range(6)
                    for choices in (ports, [standalone_port])
                )
            )

    asyncio.run(run())
