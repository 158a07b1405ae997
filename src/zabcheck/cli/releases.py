"""The commands that say what is known of ZooKeeper's releases and bugs."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import closest
from zabcheck.cli.arguments import Parser, add
from zabcheck.cli.exit_status import Status, tell
from zabcheck.cli.listings import names_of
from zabcheck.cli.report_writer import Delivery, add_json

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.model.zookeeper.catalog.bugs import Bug


def bugs(arguments: Sequence[str]) -> int:
    """Run ``zabcheck bugs``."""
    from zabcheck.model.zookeeper.catalog.bugs import BUGS, MUTANTS, OUTSIDE, named
    from zabcheck.reports.commands.releases import show_bug, show_bugs

    parser = Parser("bugs", "List the known bugs of ZooKeeper, the worst first; or explain one.")
    add(parser, "BUG", "the name of a bug, such as ZOOKEEPER-4643 or 4643 (default all)", nargs="?")
    add_json(parser)
    parsed = parser.read(arguments)
    delivery = Delivery(parsed)
    if parsed.bug is None:
        found = [document(bug) for bug in worst_first(BUGS)]
        delivery.deliver(found, lambda console: show_bugs(console, found, OUTSIDE), names=names_of(found))
        return Status.HOLDS
    bug = named(parsed.bug) or named(f"ZOOKEEPER-{parsed.bug}")
    if bug is None:
        name = f"ZOOKEEPER-{parsed.bug.removeprefix('ZOOKEEPER-')}"
        if name in OUTSIDE:
            raise UsageError(f"{name} is outside the model: {OUTSIDE[name]}")
        if any(name == mutant.name for mutant in MUTANTS):
            raise UsageError(
                f"{name} is a mistake of no release; zabcheck check zookeeper --variant {name} shows it"
            )
        guess = closest(parsed.bug, [each.name for each in BUGS])
        raise UsageError(
            f"no bug {parsed.bug} is known here{guess or '; zabcheck bugs lists those that are'}"
        )
    one = document(bug)
    line = f"{bug.name}: {bug.harm}; {one['remedy']}"
    delivery.deliver([one], lambda console: show_bug(console, one), names=(line,))
    return Status.HOLDS


def releases(arguments: Sequence[str]) -> int:
    """Run ``zabcheck releases``."""
    from zabcheck.model.zookeeper.catalog.releases import bugs_of, described
    from zabcheck.model.zookeeper.catalog.versions import known
    from zabcheck.reports.commands.releases import answer, show_release, show_releases

    about = (
        "Say what a release of ZooKeeper is affected by, how that shows, and what fixes it; or compare all."
    )
    parser = Parser("releases", about)
    add(parser, "RELEASE", "a release, such as 3.9.4 (default all)", nargs="?")
    add_json(parser)
    parsed = parser.read(arguments)
    delivery, listed = Delivery(parsed), described()
    harms = {
        name: [document(bug, name) for bug in worst_first(bugs_of(name))]
        for name in (r["name"] for r in listed)
    }
    if parsed.release is None:
        names = names_of(listed)
        delivery.deliver(listed, lambda console: show_releases(console, listed, harms), names=names)
        return Status.HOLDS
    name, remark = known(parsed.release)
    if remark and not parsed.quiet:
        tell(f"zabcheck: {remark}")
    asked = next(release for release in listed if release["name"] == name) | {"known_bugs": harms[name]}
    delivery.deliver([asked], lambda console: show_release(console, asked), names=answer(asked)[:1])
    return Status.HOLDS


def worst_first(found: Sequence[Bug]) -> list[Bug]:
    """Bugs by what they can do; of those that do the same, the ones that an upgrade fixes first."""
    from zabcheck.model.zookeeper.catalog.bugs import HARMS

    return sorted(found, key=lambda bug: (HARMS.index(bug.harm), bug.is_open))


def document(bug: Bug, release: str = "0") -> dict[str, Any]:
    """A bug as plain data, with the command that shows it, and what fixes it for who has a ``release``."""
    from zabcheck.model.zookeeper.catalog.bugs import OF_DATA

    row = {
        field.name: getattr(bug, field.name) for field in dataclasses.fields(bug) if field.name != "switches"
    }
    return row | {
        "affects": f"{bug.affects} (open)" if bug.is_open else bug.affects,
        "fixed_in": bug.fixed_in,
        "is_open": bug.is_open,
        "url": bug.url,
        "harms_data": bug.harm in OF_DATA,
        "affected": bug.affected,
        "history": bug.history,
        "remedy": bug.remedy(release),
        "command": f"zabcheck check zookeeper --bug {bug.name}",
    }
