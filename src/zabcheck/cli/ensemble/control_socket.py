"""Orders to an ensemble that runs, from other terminals and from scripts: a socket in its folder.

An order is a line of JSON text, and so is its answer, which may have several lines and tells a mistake apart.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import socket
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
    from pathlib import Path

SOCKET_NAME = "control.socket"
OUTPUT_KEY, ERROR_KEY = "said", "mistake"


def send_command(folder: Path, order: str) -> str:
    """Give an order to the ensemble that runs in a folder; what it says.

    Raises:
        UsageError: None runs there, or it cannot do that.
    """
    try:
        with _connect(folder) as connection, connection.makefile("rwb") as stream:
            stream.write(json.dumps(order).encode() + b"\n")
            stream.flush()
            answer = json.loads(stream.readline() or "{}")
    except OSError as error:
        raise UsageError(
            f"no ensemble runs in {folder} ({error.strerror}); zabcheck run --data {folder} starts one"
        ) from error
    if OUTPUT_KEY not in answer:
        raise UsageError(answer.get(ERROR_KEY, f"the ensemble in {folder} ended before it answered"))
    return str(answer[OUTPUT_KEY])


def _connect(folder: Path) -> socket.socket:
    connection = socket.socket(socket.AF_UNIX)
    try:
        with contextlib.chdir(folder):  # the path of a socket must be short
            connection.connect(SOCKET_NAME)
    except OSError:
        connection.close()
        raise
    return connection


@contextlib.contextmanager
def bind_control_socket(folder: Path) -> Iterator[socket.socket]:
    """The socket for orders to the ensemble in a folder; only its owner may run the ensemble.

    Raises:
        UsageError: It runs already.
    """
    with contextlib.suppress(OSError):
        _connect(folder).close()
        raise UsageError(
            f"an ensemble runs in {folder}; zabcheck run --data {folder} --tell status says more of it"
        )
    with socket.socket(socket.AF_UNIX) as orders:
        try:
            (folder / SOCKET_NAME).unlink(missing_ok=True)
            with contextlib.chdir(folder):
                orders.bind(SOCKET_NAME)
        except OSError as error:
            raise UsageError(f"cannot use {folder} for orders: {error.strerror}") from error
        orders.listen()
        try:
            yield orders
        finally:
            (folder / SOCKET_NAME).unlink(missing_ok=True)


@contextlib.asynccontextmanager
async def serve_commands(orders: socket.socket, obey: Callable[[str], Awaitable[str]]) -> AsyncIterator[None]:
    """While entered, orders are taken."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, ValueError):
            order = json.loads(await reader.readline())
            try:
                answer = {OUTPUT_KEY: await obey(str(order))}
            except UsageError as error:
                answer = {ERROR_KEY: str(error)}
            writer.write(json.dumps(answer).encode() + b"\n")
            await writer.drain()

    server = await asyncio.start_unix_server(serve, sock=orders)
    try:
        yield
    finally:
        server.close()
