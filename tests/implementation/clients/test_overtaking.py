"""A leader whose answers overtake each other: the client is disconnected instead of waiting for ever."""

from __future__ import annotations

import asyncio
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

ASKED = ((OpCode.CREATE, create("/a")), (OpCode.SYNC, jute.encode_string("/")), (OpCode.CREATE, create("/b")))


class Leader:
    """A way to the order of transactions on which the test gives the answers."""

    role, server_id, epoch, latest = "follower", 1, 1, 0

    def __init__(self) -> None:
        self.asked: asyncio.Queue[Request] = asyncio.Queue()
        self.submit = self.asked.put_nowait

    def is_serving(self) -> bool:
        return True

    def touch(self, session: int, timeout: int) -> None:
        pass

    def revalidate(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        answer(True)


async def answered_in(order: Sequence[int]) -> tuple[list[int], list[str]]:
    """The requests that are answered if their outcomes come in this order, and the lines in the log."""
    leader, database = Leader(), Database()
    lines: list[str] = []
    port = ClientPort(database, leader, ClientSettings(port=0))
    port.log = lines.append

    def decide(request: Request) -> None:
        if request.type == OpCode.SYNC:
            database.complete_sync(request.session, request.cxid)
        else:
            database.apply(database.last_zxid + 1, database.prepare(request))

    with RawClient(await port.start()) as client:
        connecting = asyncio.create_task(asyncio.to_thread(client.connect))
        decide(await leader.asked.get())
        await connecting
        for xid, (kind, body) in enumerate(ASKED):
            client.ask(xid, kind, body)
        requests = [await leader.asked.get() for _ in ASKED]
        for place in order:
            decide(requests[place])
        await port.stop()
        frames = await asyncio.to_thread(lambda: list(iter(client.receive, None)))
    return [int.from_bytes(frame[:4], "big") for frame in frames], lines


@pytest.mark.parametrize("order", list(permutations(range(3))), ids=str)
def test_an_answer_that_overtakes_another_disconnects_the_client(order: tuple[int, ...]) -> None:
    found, lines = asyncio.run(answered_in(order))
    in_turn = [place for number, place in enumerate(order) if order[: number + 1] == (0, 1, 2)[: number + 1]]
    assert found == in_turn
    if len(found) == len(order):
        assert lines == []
    else:
        (line,) = lines
        overtaking, first = order[len(found)], len(found)
        assert f"the answer to request {overtaking} came before that to {first}" in line
