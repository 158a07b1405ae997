"""``zabcheck server``: run one server, as its ``zoo.cfg`` says."""

from __future__ import annotations

import asyncio
import gc
import signal
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.cli.arguments import Parser, add
from zabcheck.cli.exit_status import Status, tell
from zabcheck.cli.options import add_behaviour, behaviour

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.implementation.quorum_server import EnsembleMember
    from zabcheck.implementation.standalone import Standalone

DESCRIPTION = """\
Run a ZooKeeper server that speaks ZooKeeper's client protocol and keeps its data in ZooKeeper's
own formats. SIGTERM or Ctrl-C stops it."""

EPILOG = """\
exit status: 0 the server was stopped, 2 it could not start or not go on; one line says why"""


YOUNG = 20_000
"""Objects after which Python looks for cycles: a server makes hardly any, and most that it keeps it keeps for long."""


def parser() -> Parser:
    """The options of the command."""
    made = Parser("server", DESCRIPTION, EPILOG)
    add(made, "FILE", "the zoo.cfg")
    add_behaviour(made, "in an ensemble: ")
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = parser().read(arguments)
    from zabcheck.implementation.configuration import read_configuration
    from zabcheck.implementation.quorum_server import EnsembleMember
    from zabcheck.implementation.standalone import Standalone
    from zabcheck.implementation.unsupported_settings import unsupported

    gc.set_threshold(YOUNG)
    configuration = read_configuration(Path(parsed.file))
    if not parsed.quiet and (without := unsupported(configuration.settings.properties.values())):
        tell(f"zabcheck: {parsed.file}: this server does without {', '.join(line.key for line in without)}")
    release, bugs = behaviour(parsed)
    server = (
        Standalone(configuration, release)
        if configuration.ensemble is None
        else EnsembleMember(configuration, release, bugs)
    )
    asyncio.run(_serve(server, lambda what: None if parsed.quiet else tell(f"zabcheck: {what}")))
    return Status.HOLDS


async def _serve(server: Standalone | EnsembleMember, told: Callable[[str], None]) -> None:
    """Run a server until a signal comes."""
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, server.stop)
    await server.run(told)
