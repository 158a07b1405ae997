"""The report of ``zabcheck check --release R --quorum FILE``, as text and as JSON."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports.commands.releases import (
    CATALOG_NOTE,
    DATA_HARM_PHRASE,
    describe_bug,
    describe_upgrades,
    print_advice,
    serialize_upgrades,
)
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.tty.console import print_wrapped
from zabcheck.reports.tty.summary import Field, Summary, label_warnings
from zabcheck.traces.results.release_check import NO_ACTION

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.traces.results.release_check import Bug, Exposure, ReleaseCheck, Upgrade

REPLAYED_MARK = "!"
# The key under which the default screen groups the bugs that only an upgrade addresses.
UPGRADE = "upgrade"
DETAILS = Field("Details", "add --verbose, or run `zabcheck bugs NAME`")


def serialize_release_check(result: ReleaseCheck) -> dict[str, Any]:
    """Return the keys that the check of a release adds to the result JSON."""
    bugs = [
        describe_bug(each.bug, result.release) | {"status": each.status, "exclusion": each.exclusion}
        for each in result.exposures
    ]
    return {"all_bugs": bugs, "upgrade": serialize_upgrades(result.upgrades)}


def summarize_release_check(result: ReleaseCheck, commands: Sequence[tuple[str, str]] = ()) -> Summary:
    """Return the default screen: what is wrong in the file, and then each action against a bug that harms data."""
    possible = [each for each in result.exposures if each.status != "excluded"]
    by_action: dict[str, list[Exposure]] = {}
    for each in possible:
        if each.bug.harms_data:
            needs_upgrade = each.bug.action == NO_ACTION and each.bug.find_upgrade(result.release)
            by_action.setdefault(UPGRADE if needs_upgrade else each.bug.action, []).append(each)
    has_own_upgrade_lines = possible and UPGRADE not in by_action
    return Summary(
        result.verdict,
        _describe_verdict(result),
        label_warnings(result.warnings),
        lambda console: _print_actions(console, by_action, result.upgrades),
        (
            *(_summarize_upgrades(result.upgrades) if has_own_upgrade_lines else []),
            _count_other_bugs(result, possible),
            DETAILS,
        ),
        next_commands=tuple(commands),
        warnings=result.warnings,
    )


def detail_release_check(result: ReleaseCheck) -> Summary:
    """Return the screen of ``--verbose``: each bug that the file does not exclude, with what it needs."""
    bugs = [bug for bug in serialize_release_check(result)["all_bugs"] if bug["status"] != "excluded"]
    count = (
        f"{sum(bug['harms_data'] for bug in bugs)} can {DATA_HARM_PHRASE}, worst first. A bug that is "
        '"replayed" has a counterexample on the model of this ensemble; one that "may apply" is not ruled out'
    )
    upgrades = describe_upgrades(result.upgrades) if bugs else []
    # Upgrades that fix no data bug must not push the worst bugs off the first screen.
    is_urgent = any(each.fixes_data_bug for each in result.upgrades)
    before, after = (upgrades, []) if is_urgent else ([], upgrades)
    return Summary(
        result.verdict,
        _describe_verdict(result),
        (*label_warnings(result.warnings), *([Field("Known bugs", count)] if bugs else []), *before),
        lambda console: print_advice(console, bugs),
        (*after, Field("Excluded", _describe_exclusions(result.exposures)), CATALOG_NOTE),
        next_commands=tuple(("Details", f"zabcheck bugs {bug['name']}") for bug in bugs[:1]),
    )


def _describe_verdict(result: ReleaseCheck) -> str:
    if result.trace:
        return f"{result.subject} can {result.properties[result.trace.property].fault}"
    return f"{result.subject}: {result.reason}"


def _print_actions(
    console: Console, by_action: dict[str, list[Exposure]], upgrades: Sequence[Upgrade]
) -> None:
    """Print each action with the bugs that it addresses, and then the bugs that have none."""
    if not by_action:
        return
    bugs = [each for group in by_action.values() for each in group]
    heading = Text(f"Actions for {format_count(len(bugs), 'known bug')}, worst first", style="bold")
    if any(each.is_replayed for each in bugs):
        heading.append(f" ({REPLAYED_MARK} reproduced; the others may apply)", style="not bold dim")
    print_wrapped(console, heading, indent=0, hanging=2)
    for action, group in by_action.items():
        if action == UPGRADE:
            _print_upgrades(console, upgrades, group)
        elif action != NO_ACTION:
            _print_action(console, action, group)
    if NO_ACTION in by_action:
        print_wrapped(console, Text("- No action is known"), indent=0)
        for row in _name_by_harm(by_action[NO_ACTION]):
            print_wrapped(console, row, indent=4, hanging=2)


def _print_action(console: Console, text: str, exposures: Sequence[Exposure]) -> None:
    print_wrapped(console, Text(f"- {text[0].upper()}{text[1:]}"), indent=0, hanging=2)
    print_wrapped(console, Text("; ").join(_name_by_harm(exposures)), indent=4, hanging=2)


def _summarize_upgrades(upgrades: Sequence[Upgrade]) -> list[Field]:
    """Return the lines on upgrades for a screen on which no action is an upgrade."""
    if upgrades and not any(each.fixes_data_bug for each in upgrades):
        releases = " or ".join(each.release for each in upgrades)
        return [Field("Upgrade", f"{releases} would fix none of these; see --verbose")]
    return describe_upgrades(upgrades)


def _print_upgrades(console: Console, upgrades: Sequence[Upgrade], exposures: Sequence[Exposure]) -> None:
    """Print each bug under the nearest upgrade that fixes it. The first of those upgrades has the steps."""
    fixed = {each.release: [item for item in exposures if item.bug in each.first_fixes] for each in upgrades}
    useful = [each for each in upgrades if fixed[each.release]]
    first, patch = useful[0], upgrades[0]
    reason = (
        f"{patch.release} still has the following bugs. " if patch.is_patch and patch is not first else ""
    )
    added = _describe_added(first.adds)
    action = f"Upgrade to {_name_target(first)}{added and f', but it adds {added}'}"
    _print_action(console, f"{reason}{action}. {first.steps}", fixed[first.release])
    for nearer, upgrade in pairwise(useful):
        adds_more = nearer.adds and all(bug in upgrade.adds for bug in nearer.adds)
        further = _describe_added(bug for bug in upgrade.adds if not (adds_more and bug in nearer.adds))
        warning = further and f". It {'also adds' if adds_more else 'adds'} {further}"
        _print_action(console, f"These need {_name_target(upgrade)}{warning}", fixed[upgrade.release])


def _name_target(upgrade: Upgrade) -> str:
    return f"{upgrade.release} and {upgrade.needs}" if upgrade.needs else upgrade.release


def _describe_added(added: Iterable[Bug]) -> str:
    """Name those of the sorted bugs that can harm data."""
    groups = groupby(
        (bug for bug in added if bug.harms_data),
        lambda bug: bug.harm.label if bug.faults else f"{bug.harm.label} without a fault",
    )
    return "; ".join(f"{', '.join(bug.name for bug in bugs)} ({harm})" for harm, bugs in groups)


def _name_by_harm(exposures: Iterable[Exposure]) -> Iterator[Text]:
    """Yield each harm with the names of its bugs. ``exposures`` are sorted by harm."""
    for harm, group in groupby(exposures, attrgetter("bug.harm")):
        yield Text.assemble((f"{harm.label}: ", "yellow"), Text(", ").join(map(_format_name, group)))


def _format_name(exposure: Exposure) -> Text:
    mark = REPLAYED_MARK if exposure.is_replayed else ""
    note = "" if exposure.bug.faults else " (without a fault)"
    return Text.assemble((exposure.bug.name + mark, "cyan"), note)


def _count_other_bugs(result: ReleaseCheck, possible: Sequence[Exposure]) -> Field:
    harmless = sum(not each.bug.harms_data for each in possible)
    return Field(
        "Note",
        f"the catalog has selected consensus bugs, not every ZooKeeper bug. It has {harmless} more that harm no data, "
        f"and {len(result.exposures) - len(possible)} that this file rules out",
    )


def _describe_exclusions(exposures: Iterable[Exposure]) -> str:
    names_by_reason: dict[str, list[str]] = {}
    for each in exposures:
        if each.status == "excluded":
            names_by_reason.setdefault(each.exclusion, []).append(each.bug.name)
    reasons = [
        f"{names[0] if len(names) == 1 else format_count(len(names), 'bug')} because {reason}"
        for reason, names in sorted(names_by_reason.items())
    ]
    return f"{join_with_and(reasons)}, if all servers have these settings" if reasons else "no bug"
