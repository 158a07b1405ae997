"""Pipelines of several clients at once, on servers in every role: each answer comes, and in its turn."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager, suppress
from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.implementation.client_requests import create
from tests.implementation.pipelines import Session, connected, differences, frame
from zabcheck.formats import jute
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.configuration import read_configuration
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.implementation.quorum_server import QuorumPeerMain
from zabcheck.implementation.standalone import StandaloneServer

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

SEEDS = range(2)
VISITS = 15
"""Connections of a session, one after another."""


@asynccontextmanager
async def serving(folder: Path) -> AsyncIterator[tuple[int, list[int]]]:
    """A server alone, and a leader, followers and an observer in this process; the ports of their clients."""
    alone, *ports = free_ports(5)
    (folder / "zoo.cfg").write_text(f"dataDir={folder}/alone\nclientPort={alone}\npreAllocSize=64\n")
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
    said: asyncio.Queue[object] = asyncio.Queue()
    tasks = [asyncio.create_task(server.run(said.put_nowait)) for server in servers]
    try:
        async with asyncio.timeout(30):
            for _ in tasks:
                await said.get()  # it serves
        yield alone, ports
    finally:
        for server in servers:
            server.stop()
        with suppress(asyncio.CancelledError):
            await asyncio.gather(*tasks)


@pytest.mark.slow
def test_pipelines_are_answered_like_single_requests(tmp_path: Path) -> None:
    async def run() -> None:
        async with serving(tmp_path) as (alone, ports):
            for seed in SEEDS:
                assert await differences(alone, ports, seed) == []

    asyncio.run(run())


@pytest.mark.slow
def test_a_client_that_changes_servers_gets_no_answer_to_what_it_asked_before(tmp_path: Path) -> None:
    """It counts its requests from 1 again, as kazoo does."""

    async def wander(name: int, ports: list[int]) -> None:
        random, session = Random(name), Session()
        for visit in range(VISITS):
            with suppress(
                EOFError, ConnectionError
            ):  # late requests of the former connection may end this one
                async with connected(random.choice(ports), session) as (reader, writer):
                    paths = [f"/{name}-{visit}-{xid}" for xid in range(random.randint(1, 9))]
                    for xid, path in enumerate(paths):
                        writer.write(
                            jute.encode_buffer(
                                jute.encode_int(xid) + jute.encode_int(OpCode.CREATE) + create(path)
                            )
                        )
                    for path in paths[: random.choice((0, 0, 9))]:
                        assert (await frame(reader))[16:] == jute.encode_string(path)

    async def run() -> None:
        async with serving(tmp_path) as (alone, ports):
            await asyncio.gather(*(wander(name, each) for name in range(6) for each in (ports, [alone])))

    asyncio.run(run())
