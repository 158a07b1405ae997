"""The Unix socket in an ensemble's directory through which other processes send shell commands.

A request is one line holding a JSON string. The response is one line holding a JSON object, with either the command's
output, or an error message and its hint.
"""

import asyncio
import contextlib
import json
import socket
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from shlex import quote
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from pathlib import Path

SOCKET_NAME = "control.socket"
OUTPUT_KEY, ERROR_KEY, HINT_KEY = "said", "mistake", "hint"


def send_command(folder: Path, command: str) -> str:
    """Send a shell command to the ensemble running in ``folder`` and return the command's output.

    Raises:
        UsageError: No ensemble is running there, or the command failed.
    """
    try:
        with _connect(folder) as connection, connection.makefile("rwb") as stream:
            stream.write(json.dumps(command).encode() + b"\n")
            stream.flush()
            response = json.loads(stream.readline() or "{}")
    except OSError as error:
        raise UsageError(
            f"no ensemble is running in {folder} ({error.strerror})",
            hint=f"start one with `zabcheck run --data {quote(str(folder))}`",
        ) from error
    if OUTPUT_KEY not in response:
        raise UsageError(
            response.get(ERROR_KEY, f"the ensemble in {folder} stopped before it responded"),
            hint=response.get(HINT_KEY, ""),
        )
    return str(response[OUTPUT_KEY])


def _connect(folder: Path) -> socket.socket:
    connection = socket.socket(socket.AF_UNIX)
    try:
        with contextlib.chdir(folder):  # socket paths are limited to about 100 bytes
            connection.connect(SOCKET_NAME)
    except OSError:
        connection.close()
        raise
    return connection


@contextlib.contextmanager
def bind_control_socket(folder: Path) -> Iterator[socket.socket]:
    """Yield a listening control socket in ``folder``. It also prevents a second ensemble from using the directory.

    Raises:
        UsageError: An ensemble is already running there, or the socket cannot be created.
    """
    with contextlib.suppress(OSError):
        _connect(folder).close()
        raise UsageError(
            f"an ensemble is already running in {folder}",
            hint=f"show its servers with `zabcheck run --data {quote(str(folder))} --tell status`",
        )
    with socket.socket(socket.AF_UNIX) as listener:
        try:
            (folder / SOCKET_NAME).unlink(missing_ok=True)
            with contextlib.chdir(folder):
                listener.bind(SOCKET_NAME)
        except OSError as error:
            raise UsageError(f"cannot create the control socket in {folder}: {error.strerror}") from error
        listener.listen()
        try:
            yield listener
        finally:
            (folder / SOCKET_NAME).unlink(missing_ok=True)


@contextlib.asynccontextmanager
async def serve_commands(
    listener: socket.socket, execute: Callable[[str], Awaitable[str]]
) -> AsyncIterator[None]:
    """Accept connections while the context is active, and pass the command of each to ``execute``."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, ValueError):
            command = json.loads(await reader.readline())
            try:
                response = {OUTPUT_KEY: await execute(str(command))}
            except UsageError as error:
                response = {ERROR_KEY: error.message, HINT_KEY: error.hint}
            writer.write(json.dumps(response).encode() + b"\n")
            await writer.drain()

    server = await asyncio.start_unix_server(serve, sock=listener)
    try:
        yield
    finally:
        server.close()
