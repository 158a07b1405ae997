"""``zabcheck server``: start one reference server from a zoo.cfg."""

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
Start the reference server, standalone or as a member of an ensemble, until
Ctrl-C or SIGTERM. It implements ZooKeeper's client and quorum protocols and
its data file formats.

The server is meant for testing. It does not support TLS or SASL, and does not
enforce settings that require them: it warns and accepts anonymous clients."""

EPILOG = """\
Exit codes: 0 stopped normally, 2 could not start or failed while running"""


# Allocations between young-generation collections. A server creates few cycles and keeps most objects for long.
GC_THRESHOLD = 20_000


def build_parser() -> CommandParser:
    parser = CommandParser("server", DESCRIPTION, EPILOG)
    add_option(parser, "FILE", "the configuration file (zoo.cfg)")
    add_release_options(parser, "ensemble members only: ")
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run a standalone server or an ensemble member until SIGTERM or Ctrl-C."""
    args = build_parser().parse(arguments)
    from zabcheck.implementation.configuration import read_configuration
    from zabcheck.implementation.quorum_server import QuorumPeerMain
    from zabcheck.implementation.standalone import StandaloneServer
    from zabcheck.implementation.unsupported_settings import find_unsupported_settings

    gc.set_threshold(GC_THRESHOLD)
    configuration = read_configuration(Path(args.file))
    if not args.quiet and (ignored := find_unsupported_settings(configuration.settings.properties.values())):
        print_stderr(
            f"zabcheck: warning: {args.file}: ignoring unsupported settings: {', '.join(line.key for line in ignored)}"
        )
    release, bugs = resolve_release_and_bugs(args)
    server = (
        StandaloneServer(configuration, release)
        if configuration.ensemble is None
        else QuorumPeerMain(configuration, release, bugs)
    )
    asyncio.run(_serve(server, lambda message: None if args.quiet else print_stderr(f"zabcheck: {message}")))
    return ExitStatus.HOLDS


async def _serve(server: StandaloneServer | QuorumPeerMain, log: Callable[[str], None]) -> None:
    """Run ``server`` until SIGTERM or SIGINT, passing its status messages to ``log``."""
    for signum in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(signum, server.stop)
    await server.run(log)
