"""``zabcheck quorum``: whether any two quorums of a configured ensemble intersect, and what stops it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import Parser, add, again
from zabcheck.cli.exit_status import STATUSES
from zabcheck.cli.options import add_seconds
from zabcheck.cli.report_writer import Delivery, add_detail, add_json

if TYPE_CHECKING:
    from collections.abc import Sequence

DESCRIPTION = """\
Read the servers, groups and weights of a zoo.cfg as ZooKeeper does. Have z3 prove that any two
quorums have a server in common, or show two that do not, and list the losses that leave none.
With two files: is the change from the first to the second safe, and which servers must be up for it?"""

EPILOG = """\
exit status: 0 any two quorums intersect, or the change is safe, 1 not so, or there is no quorum,
             2 wrong usage, or a configuration that ZooKeeper refuses, 3 z3 did not decide"""


def parser() -> Parser:
    """The options of the command."""
    made = Parser("quorum", DESCRIPTION, EPILOG)
    add(made, "FILE", "a zoo.cfg, or the dynamic part of one")
    add(made, "NEW", "the configuration that the ensemble is to have instead", nargs="?")
    text = "reconfig (default), or restart: one server after the other with the new file"
    add(made, "--change-by WAY", text, choices=("reconfig", "restart"))
    add_seconds(made.add_argument_group("limits"))
    add_json(made)
    add_detail(made)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = parser().read(arguments)
    delivery = Delivery(parsed)
    from zabcheck.checker.proof.quorum_intersection import analyse
    from zabcheck.formats.config.zoo_cfg import read
    from zabcheck.reports.commands.quorum import brief_of_quorums, quorums_document, show_quorums

    ensemble = read(Path(parsed.file))
    if parsed.new is not None:
        from zabcheck.quorum_change import analyse_change
        from zabcheck.reports.commands.quorum_change import brief_of_change, change_document, show_change

        change = analyse_change(
            ensemble, read(Path(parsed.new)), parsed.change_by or "reconfig", parsed.max_seconds
        )
        brief = brief_of_change(change)
        delivery.deliver(change_document(change), lambda console: show_change(console, change), brief=brief)
        return STATUSES[brief.verdict]
    if parsed.change_by:
        raise UsageError("--change-by needs two configurations: zabcheck quorum OLD NEW")
    analysis = analyse(ensemble.quorums.voters, ensemble.quorums.is_quorum, parsed.max_seconds)
    delivery.deliver(
        quorums_document(ensemble, analysis),
        lambda console: show_quorums(console, ensemble, analysis),
        brief=replace(
            brief_of_quorums(ensemble, analysis), next=(("each server", again(parsed, "--verbose")),)
        ),
    )
    return STATUSES[analysis.verdict]
