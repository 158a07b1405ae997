"""``zabcheck server``: start one reference server from a zoo.cfg."""

import asyncio
import gc
from collections.abc import Callable, Sequence
from pathlib import Path

from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.options import add_release_options, resolve_release_and_bugs
from zabcheck.cli.signals import stop_loop_on_signal
lazy from zabcheck.formats.config.java_properties import load_properties
lazy from zabcheck.implementation.configuration import parse_configuration
lazy from zabcheck.implementation.quorum_server import QuorumPeerMain
lazy from zabcheck.implementation.security_settings import (
    find_security_settings,
    format_keys,
    refuse_security_settings,
)
lazy from zabcheck.implementation.standalone import StandaloneServer
lazy from zabcheck.implementation.unsupported_settings import find_unsupported_settings

DESCRIPTION = """\
Start the reference server, standalone or as a member of an ensemble, until
Ctrl-C or SIGTERM. It implements ZooKeeper's client and quorum protocols and
its data file formats.

The server is meant for testing. It does not support TLS or SASL, and refuses to
start if FILE requires authentication or TLS."""

EPILOG = """\
Exit codes: 0 stopped normally, 2 could not start or failed while running"""


# Allocations between young-generation collections. A server creates few cycles and keeps most objects for long.
GC_THRESHOLD = 20_000


def build_parser() -> CommandParser:
    parser = CommandParser("server", DESCRIPTION, EPILOG)
    add_option(parser, "FILE", "the configuration file (zoo.cfg)")
    add_release_options(parser, "ensemble members only: ")
    add_insecure_option(parser)
    return parser


def add_insecure_option(parser: CommandParser) -> None:
    """Add ``--insecure``."""
    help_text = (
        "ignore settings that require authentication or TLS, and serve unauthenticated plaintext connections"
    )
    add_option(parser, "--insecure", help_text)


def run(arguments: Sequence[str]) -> int:
    """Run a standalone server or an ensemble member until SIGTERM or Ctrl-C."""
    args = build_parser().parse(arguments)
    gc.set_threshold(GC_THRESHOLD)
    path = Path(args.file)
    properties = load_properties(path)
    if not args.insecure:  # before parsing, which would only miss clientPort in a TLS-only configuration
        refuse_security_settings(path, properties)
    configuration = parse_configuration(path, properties)
    if unenforced := find_security_settings(path, properties):
        print_stderr(f"zabcheck: warning: {args.file}: --insecure: not enforcing {format_keys(unenforced)}")
    ignored = [line for line in find_unsupported_settings(properties.values()) if line not in unenforced]
    if ignored and not args.quiet:
        print_stderr(f"zabcheck: warning: {args.file}: ignoring unsupported settings: {format_keys(ignored)}")
    release, bugs = resolve_release_and_bugs(args)
    server = (
        StandaloneServer(configuration, release, insecure=args.insecure)
        if configuration.ensemble is None
        else QuorumPeerMain(configuration, release, bugs, insecure=args.insecure)
    )
    asyncio.run(_serve(server, lambda message: None if args.quiet else print_stderr(f"zabcheck: {message}")))
    return ExitStatus.HOLDS


async def _serve(server: StandaloneServer | QuorumPeerMain, log: Callable[[str], None]) -> None:
    """Run ``server`` until SIGTERM or SIGINT, passing its status messages to ``log``."""
    stop_loop_on_signal(server.stop)
    await server.run(log)
