"""If results arrive out of order, the client is disconnected instead of waiting forever."""

from __future__ import annotations

import asyncio
import re
from itertools import permutations
from typing import TYPE_CHECKING

import pytest

from tests.implementation.client_requests import create
from tests.implementation.raw_client import RawClient
from zabcheck.formats import jute
from zabcheck.implementation.clients.client_port import ClientPort, ClientSettings
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import OpCode

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.implementation.replication import Request

REQUESTS = (
    (OpCode.CREATE, create("/a")),
    (OpCode.SYNC, jute.encode_string("/")),
    (OpCode.CREATE, create("/b")),
)


class FakeReplication:
    """A `Replication` that only queues requests, so that the test can complete them in any order."""

    role, server_id, epoch, last_seen_zxid = "follower", 1, 1, 0

    def __init__(self) -> None:
        self.submitted: asyncio.Queue[Request] = asyncio.Queue()
        self.submit = self.submitted.put_nowait

    def is_serving(self) -> bool:
        return True

    def touch_session(self, session: int, timeout: int) -> None:
        pass

    def revalidate_session(self, session: int, timeout: int, on_result: Callable[[bool], None]) -> None:
        on_result(True)


async def complete_in_order(order: Sequence[int]) -> tuple[list[int], list[str]]:
    """Complete the requests in ``order``; return the xids that got a response, and the server's log lines."""
    replication, database = FakeReplication(), Database()
    lines: list[str] = []
    port = ClientPort(database, replication, ClientSettings(port=0))
    port.log = lines.append

    def complete(request: Request) -> None:
        if request.type == OpCode.SYNC:
            database.complete_sync(request.session, request.cxid)
        else:
            database.apply(database.last_zxid + 1, database.prepare(request))

    with RawClient(await port.start()) as client:
        connecting = asyncio.create_task(asyncio.to_thread(client.connect))
        complete(await replication.submitted.get())
        await connecting
        for xid, (kind, body) in enumerate(REQUESTS):
            client.ask(xid, kind, body)
        requests = [await replication.submitted.get() for _ in REQUESTS]
        for index in order:
            complete(requests[index])
        await port.stop()
        frames = await asyncio.to_thread(lambda: list(iter(client.receive, None)))
    return [int.from_bytes(frame[:4], "big") for frame in frames], lines


@pytest.mark.slow
@pytest.mark.parametrize("order", list(permutations(range(3))), ids=str)
def test_out_of_order_result_disconnects_client(order: tuple[int, ...], golden) -> None:
    xids, lines = asyncio.run(complete_in_order(order))
    assert xids == [xid for index, xid in enumerate(order) if order[: index + 1] == (0, 1, 2)[: index + 1]]
    if len(xids) == len(order):
        assert lines == []
    else:
        (line,) = lines
        golden(re.sub(r"0x[0-9a-f]+", "<session>", line))
