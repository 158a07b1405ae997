"""``zabcheck collect``: gather a recording from every member of an ensemble into one archive.

The archive holds all znode values, so only the user who created it can read it.
"""

import os
import re
import shlex
import shutil
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.argument_types import parse_seconds
from zabcheck.atomic_write import open_replacement
from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus, print_stderr, redraw_status_line
from zabcheck.cli.output import check_destination, open_stdout, print_lines
from zabcheck.cli.signals import InterruptHandler

if TYPE_CHECKING:
    from zabcheck.collection import Collection, Transport
    from zabcheck.reports.tty.summary import Summary

DESCRIPTION = """\
Collect the configuration, logs, data directories and a `srvr` probe from the members of an ensemble,
and write one archive for `zabcheck validate`. Nothing on the servers is changed. Given a single ssh
host, also collect the other hosts in its server.N lines. The archive holds all znode values and ACLs;
zoo.cfg loses its comments, and the values of the settings that zabcheck does not know.

examples:
  zabcheck collect --sudo admin@zk1.example.com
  zabcheck collect --kubectl prod/zk-0 prod/zk-1 prod/zk-2
  zabcheck collect --docker zoo1 zoo2 zoo3 -o incident.tar.gz"""

EPILOG = """\
Exit codes: 0 everything was collected (even if servers are down), 2 usage error or nothing was collected,
            3 the archive is incomplete, or the command was interrupted and wrote none"""

# The limit of each validation that checks whether the logs could show a loss.
VALIDATION_SECONDS = 10

HINTS = {
    "ssh": "check that `ssh HOST true` works without a prompt",
    "docker": "check the names with `docker ps --all`",
    "kubectl": "check the names with `kubectl get pods`, and write them as NAMESPACE/POD",
}
SUDO_HINT = "check that `ssh HOST sudo -n sh -c true` works without a prompt"


def build_parser() -> CommandParser:
    parser = CommandParser("collect", DESCRIPTION, EPILOG)
    help_text = "[USER@]HOST for ssh, a container or a pod; append :/PATH to give this member's zoo.cfg"
    add_option(parser, "MEMBER", help_text, dest="members", nargs="+")
    transports = parser.add_mutually_exclusive_group()
    add_option(transports, "--docker", "the members are Docker containers")
    add_option(transports, "--kubectl", "the members are pods, written as [NAMESPACE/]POD[:CONTAINER]")
    add_option(transports, "--ssh-config FILE", "use this file instead of your ssh configuration", default="")
    add_option(parser, "--sudo", "over ssh, read the files as root; sudo must not need a password")
    help_text = "zoo.cfg on the members (default: that of the running server, or else the usual places)"
    add_option(parser, "--zoo-cfg REMOTE_FILE", help_text, default="")
    help_text = "the log directory on the members (default: found like zoo.cfg; for a container, its output)"
    add_option(parser, "--log-dir REMOTE_DIR", help_text, default="")
    help_text = "give up on a member that sends no data for this long (default: 30)"
    add_option(parser, "--timeout SECONDS", help_text, type=parse_seconds, default=30.0)
    add_option(parser, "-o --output FILE", "the archive, a new file (default: zookeeper-TIME.tar.gz)")
    return parser


def run(arguments: Sequence[str]) -> int:
    """Collect the members, write the archive, and print what it lacks."""
    args = build_parser().parse(arguments)
    from zabcheck.collection import open_collection
    from zabcheck.reports.tty.console import create_console
    from zabcheck.reports.tty.summary import print_summary

    transport: Transport = "docker" if args.docker else "kubectl" if args.kubectl else "ssh"
    if args.sudo and transport != "ssh":
        hint = f"omit --sudo; `{transport} exec` already runs as the container's user"
        raise UsageError(f"--sudo works only over ssh, not with --{transport}", hint=hint)
    output = args.output or time.strftime("zookeeper-%Y%m%dT%H%M%SZ.tar.gz", time.gmtime())
    if not output.endswith((".tar.gz", ".tgz")):
        raise UsageError(f"--output: '{output}' does not end in .tar.gz", hint="the archive is a gzipped tar")
    _require_new(output)
    check_destination(output, "--output")
    if not shutil.which(transport):
        raise UsageError(f"{transport} is not on the PATH", hint="install it, or choose another transport")
    targets = [_split_member(member, args.zoo_cfg) for member in dict.fromkeys(args.members)]
    try:
        with (
            InterruptHandler(),
            open_collection(transport, args.log_dir, args.ssh_config, sudo=args.sudo) as collection,
            _show_progress(collection, quiet=args.quiet) as show,
        ):
            collection.run(targets, args.timeout, show)
            if not any(member.files for member in collection.members):
                errors = "; ".join(f"{member.name}: {member.gaps[-1]}" for member in collection.members)
                hint = (
                    f"{SUDO_HINT if args.sudo else HINTS[transport]}; give the path of zoo.cfg with --zoo-cfg"
                )
                raise UsageError(f"nothing was collected: {errors}", hint=hint)
            show(f"writing {output}")
            with open_replacement(Path(output)) as stream:
                collection.write_archive(stream)
                _require_new(output)
            show("checking the logs")
            summary = _summarize(collection, output, _check_logs(collection, output))
    except OSError as error:
        hint = "the files are first copied to the temporary directory; set TMPDIR to use another"
        raise UsageError(f"cannot write '{output}': {error.strerror or error}", hint=hint) from error
    if args.quiet:
        print_lines([summary.verdict_line])
    else:
        with open_stdout() as stdout:
            print_summary(create_console(stdout), summary)
    return ExitStatus.HOLDS if summary.verdict == "collected" else ExitStatus.UNDECIDED


def _require_new(output: str) -> None:
    if os.path.lexists(output):
        raise UsageError(
            f"--output: '{output}' already exists", hint="give --output another path to write to"
        )


def _split_member(member: str, default_config: str) -> tuple[str, str]:
    """Split ``NAME:/PATH``, which differs from ``ssh://HOST`` and ``POD:CONTAINER``."""
    name, *config = re.split(r":(?=/[^/])", member, maxsplit=1)
    return name, config[0] if config else default_config


@contextmanager
def _show_progress(collection: Collection, *, quiet: bool) -> Iterator[Callable[[str], None]]:
    """Yield a listener that redraws one line on a terminal, and otherwise prints a line for each change."""
    from zabcheck.reports.text.humanize import format_bytes
    from zabcheck.reports.tty.progress import LOG_INTERVAL_SECONDS

    printed, printed_at = "", 0.0

    def show(activity: str) -> None:
        nonlocal printed, printed_at
        line = f"{format_bytes(sum(member.copied_bytes for member in collection.members))}, {activity}"
        if sys.stderr is not None and sys.stderr.isatty():
            redraw_status_line(line)
        elif activity != printed or time.monotonic() - printed_at > LOG_INTERVAL_SECONDS:
            printed, printed_at = activity, time.monotonic()
            print_stderr(line)

    try:
        yield (lambda _: None) if quiet else show
    finally:
        redraw_status_line("")


def _check_logs(collection: Collection, archive: str) -> list[str]:
    """Return a warning if the logs could not show a loss. If the archive takes too long, only its text files count.

    The archive is already written, so neither unusable files nor an interrupt may fail the command.
    """
    from zabcheck import Limits, validate
    from zabcheck.reports.text.guarantees import warn_of_log_limit

    with suppress(UsageError, OSError, KeyboardInterrupt):
        for paths in ([Path(archive).absolute()], collection.list_text_files()):
            outcome = validate(paths, limits=Limits(seconds=VALIDATION_SECONDS))
            if outcome.leader_changes is not None:
                return [warning] if (warning := warn_of_log_limit(outcome)) else []
    return []


def _summarize(collection: Collection, output: str, log_warnings: list[str]) -> Summary:
    """Return one line for each member, and a warning for everything that is missing."""
    from zabcheck.reports.text.humanize import format_bytes, format_count
    from zabcheck.reports.text.sanitize import sanitize_line, sanitize_name
    from zabcheck.reports.tty.summary import Field, Summary

    collected = [member for member in collection.members if member.files]
    missing = collection.find_missing_servers()
    details, gaps = [], collection.list_gaps()
    # Overwritten or silent logs leave the collection complete: it has all that the servers have.
    warnings = [*gaps, *log_warnings]
    for member in sorted(collected, key=lambda member: member.sid or 0):
        probe = member.read_probe()
        facts = filter(None, (member.name, member.config_path, probe and f"srvr: {sanitize_name(probe)}"))
        label = "Server" if member.sid is None else f"Server {member.sid}"
        details.append(Field(label, sanitize_line(", ".join(facts))))
        details += [Field("Note", sanitize_line(f"{member.name}: {note}")) for note in member.notes]
    details.append(
        Field("Contains", "all znode values and ACLs in the copied data directories; share it with care")
    )
    total = max(len(collection.members), sum(member.sid is not None for member in collected) + len(missing))
    size = format_bytes(Path(output).stat().st_size)
    argument = f"./{output}" if output.startswith("-") else output
    return Summary(
        "incomplete" if gaps else "collected",
        sanitize_line(f"{len(collected)} of {format_count(total, 'member')} in {output} ({size})"),
        details=tuple(details),
        caveats=tuple(Field("Warning", sanitize_line(warning)) for warning in warnings),
        next_commands=(("Validate", shlex.join(["zabcheck", "validate", argument])),),
    )
