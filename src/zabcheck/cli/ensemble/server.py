"""``zabcheck server``: run one server, as its ``zoo.cfg`` says."""

from __future__ import annotations

import asyncio
import gc
import signal
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.options import add_release_options, resolve_release_and_bugs

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.implementation.quorum_server import QuorumPeerMain
    from zabcheck.implementation.standalone import StandaloneServer

DESCRIPTION = """\
Run a ZooKeeper server that speaks ZooKeeper's client protocol and keeps its data in ZooKeeper's
own formats. SIGTERM or Ctrl-C stops it."""

EPILOG = """\
exit status: 0 the server was stopped, 2 it could not start or not go on; one line says why"""


GC_THRESHOLD = 20_000
"""Objects after which Python looks for cycles: a server makes hardly any, and most that it keeps it keeps for long."""


def build_parser() -> CommandParser:
    """The options of the command."""
    made = CommandParser("server", DESCRIPTION, EPILOG)
    add_option(made, "FILE", "the zoo.cfg")
    add_release_options(made, "in an ensemble: ")
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = build_parser().parse(arguments)
    from zabcheck.implementation.configuration import read_configuration
    from zabcheck.implementation.quorum_server import QuorumPeerMain
    from zabcheck.implementation.standalone import StandaloneServer
    from zabcheck.implementation.unsupported_settings import find_unsupported_settings

    gc.set_threshold(GC_THRESHOLD)
    configuration = read_configuration(Path(parsed.file))
    if not parsed.quiet and (
        without := find_unsupported_settings(configuration.settings.properties.values())
    ):
        print_stderr(
            f"zabcheck: {parsed.file}: this server does without {', '.join(line.key for line in without)}"
        )
    release, bugs = resolve_release_and_bugs(parsed)
    server = (
        StandaloneServer(configuration, release)
        if configuration.ensemble is None
        else QuorumPeerMain(configuration, release, bugs)
    )
    asyncio.run(_serve(server, lambda what: None if parsed.quiet else print_stderr(f"zabcheck: {what}")))
    return ExitStatus.HOLDS


async def _serve(server: StandaloneServer | QuorumPeerMain, told: Callable[[str], None]) -> None:
    """Run a server until a signal comes."""
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, server.stop)
    await server.run(told)
