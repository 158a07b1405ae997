"""Lists of known bugs: ``zabcheck bugs`` and ``zabcheck releases``.

The functions take the commands' JSON objects, so that text and JSON have one source.
"""

from collections.abc import Mapping, Sequence
from itertools import groupby
from operator import attrgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from rich.text import Text

from zabcheck.reports import json_keys
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.tty.console import print_heading, print_wrapped
from zabcheck.reports.tty.summary import Field, label_warnings, print_fields, print_next_commands
from zabcheck.traces.results.release_check import (
    HARM_LABELS,
    NEWEST_RELEASE,
    NO_ACTION,
    UPGRADE_STEPS,
)

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.traces.results.release_check import Bug, Upgrade

    JsonObject = Mapping[str, Any]

DATA_HARM_PHRASE = "lose or corrupt data"
CATALOG_NOTE = Field(
    "Note",
    f"* is not modeled. The catalog ends at {NEWEST_RELEASE}, and has selected consensus bugs, not every ZooKeeper bug",
)
STEPS_FROM_ANY_RELEASE = Field("Upgrade", f"{UPGRADE_STEPS}. These steps were not tried from 3.4 or 3.5")
FIXED_NOTE = (
    "'fixed' is not a release, but ZooKeeper with the proposed fixes. It still has reconfig-joiner-ahead, "
    "and does not address the bugs that are not modeled."
)
# Fields and commands share one column.
LABEL_WIDTH = len("Reproduce")
# The other bugs are only named, so that `zabcheck bugs` fits one screen.
MAX_BUG_ROWS = 8


def describe_bug(bug: Bug, release: str | None = None) -> dict[str, Any]:
    """Return the JSON description of a bug, with the command that reproduces it and the remedy for ``release``."""
    not_modeled = getattr(bug, "reason", "")
    return serialize(bug, json_keys.BUG) | {
        "action": bug.choose_action(release),
        "remedy": bug.describe_fix(release or "0"),
        "command": "" if not_modeled else f"zabcheck check zookeeper --bug {bug.name}",
        "not_modeled": not_modeled,
    }


def serialize_upgrades(upgrades: Sequence[Upgrade]) -> dict[str, Any] | None:
    """Return the nearest upgrade, with the others under ``later``."""
    records = [
        {
            "release": upgrade.release,
            "fixes": [bug.name for bug in upgrade.fixes],
            "adds": [bug.name for bug in upgrade.adds],
            "needs": upgrade.needs,
            "steps": upgrade.steps,
        }
        for upgrade in upgrades
    ]
    return records[0] | {"later": records[1:]} if records else None


def label_harm(bug: JsonObject) -> str:
    return str(HARM_LABELS.get(bug["harm"], bug["harm"]))


def _mark_name(bug: JsonObject) -> str:
    return f"{bug['name']}{'*' if bug['not_modeled'] else ''}"


def _print_row(console: Console, bug: JsonObject, *notes: str) -> None:
    text = "; ".join(filter(None, (label_harm(bug), *notes)))
    print_wrapped(console, Text.assemble((_mark_name(bug), "bold cyan"), f"  {text}"), indent=0, hanging=2)


def _print_names(console: Console, bugs: Sequence[JsonObject]) -> None:
    """Name the sorted ``bugs``, with one paragraph per harm."""
    for harm, group in groupby(bugs, label_harm):
        names = Text(", ".join(map(_mark_name, group)), style="cyan")
        print_wrapped(console, Text.assemble((f"{harm.capitalize()}: ", "bold"), names), indent=0, hanging=2)


def print_advice(console: Console, bugs: Sequence[JsonObject]) -> None:
    """Print what each data bug needs and what to do, and name the other bugs."""
    count = _count_data_bugs(bugs)
    for bug in bugs[:count]:
        status = bug.get("status") or bug["remedy"] * (not bug["is_open"])
        has_action = bug["action"] != NO_ACTION
        _print_row(console, bug, status, f"action: {NO_ACTION}" * (not has_action))
        print_fields(console, _list_advice(bug)[: 1 + has_action], len("Action"))
    _print_names(console, bugs[count:])


def _list_advice(bug: JsonObject) -> tuple[Field, Field]:
    return Field("Needs", bug["requirements"]), Field("Action", bug["action"])


def _count_data_bugs(bugs: Sequence[JsonObject]) -> int:
    return sum(bug["harms_data"] for bug in bugs)


def describe_upgrades(upgrades: Sequence[Upgrade]) -> list[Field]:
    """Return a line for each upgrade, with what it fixes and adds, and then a line with the steps."""
    if not upgrades:
        return [Field("Upgrade", "no later release in the catalog fixes any of these")]
    lines = map(_describe_changes, upgrades, (None, *upgrades))
    return [Field("Upgrade", text) for text in (*lines, upgrades[0].steps)]


def _describe_changes(upgrade: Upgrade, nearer: Upgrade | None) -> str:
    if not (upgrade.fixes or upgrade.adds):
        return f"{upgrade.release}, the newest patch of this series, has the same cataloged bugs"
    keeps_fixes = nearer and nearer.fixes and all(bug in upgrade.fixes for bug in nearer.fixes)
    verb = "also fixes" if keeps_fixes else "fixes"
    repeats_adds = nearer and nearer.adds and nearer.adds == upgrade.adds
    added = "the same bugs" if repeats_adds else _name_worst(upgrade.adds, 3)
    text = f"{upgrade.release} {verb} {_name_worst(upgrade.first_fixes, 2)}. It adds {added}"
    return f"{text}, and needs {upgrade.needs}" if upgrade.needs else text


def _name_worst(bugs: Sequence[Bug], limit: int) -> str:
    names = [f"{bug.name} ({bug.harm.label}{' without a fault' * (not bug.faults)})" for bug in bugs[:limit]]
    more = [f"{len(bugs) - len(names)} more"] * (len(bugs) > len(names))
    return join_with_and([*names, *more]) or "no cataloged bug"


def print_release(console: Console, release: JsonObject, upgrades: Sequence[Upgrade]) -> None:
    """Print the known bugs of a release, and what an upgrade changes."""
    bugs = release["all_bugs"]
    print_wrapped(console, Text(summarize_release(release), style="bold"), indent=0)
    advice = describe_upgrades(upgrades) if bugs else []
    print_fields(console, (*label_warnings(release.get("remarks", ())), *advice), LABEL_WIDTH)
    print_advice(console, bugs)
    print_fields(console, (CATALOG_NOTE,), LABEL_WIDTH)
    if bugs:
        own = f"zabcheck check --release {release['name']} --quorum zoo.cfg"
        commands = (("Details", f"zabcheck bugs {bugs[0]['name']}"), ("Narrow", own))
        print_next_commands(console, commands, LABEL_WIDTH)


def summarize_release(release: JsonObject) -> str:
    """Return a sentence that counts a release's known bugs."""
    name, bugs = release["name"], release["all_bugs"]
    if not bugs:
        return FIXED_NOTE
    count = format_count(len(bugs), "known bug")
    return f"ZooKeeper {name} has {count}, of which {_count_data_bugs(bugs)} can {DATA_HARM_PHRASE}."


def print_bug_list(
    console: Console, release: str, current: Sequence[JsonObject], others: Sequence[JsonObject], *, full: bool
) -> None:
    """Print the ``current`` bugs, which affect ``release``, and if ``full`` the ``others``. Both are sorted."""
    heading = f"Bugs in ZooKeeper {release}, the newest cataloged release, worst first"
    print_wrapped(console, Text(heading, style="bold"), indent=0)
    count = len(current) if full else MAX_BUG_ROWS
    for bug in current[:count]:
        _print_row(console, bug, bug["title"])
    _print_names(console, current[count:])
    if full:
        print_heading(console, "Bugs in earlier releases")
        for bug in others:
            _print_row(console, bug, bug["title"], bug["remedy"])
    more = "" if full else f", or `zabcheck bugs --all` for {len(others)} more"
    note = (
        "* Not modeled. The catalog has selected consensus bugs, not every ZooKeeper bug. zabcheck found those without "
        f"a JIRA number; this project has not reported them. Run `zabcheck bugs NAME` for details{more}."
    )
    print_wrapped(console, Text(note, style="dim"), indent=0)


def print_bug_details(console: Console, bugs: Sequence[JsonObject]) -> None:
    """Print each bug in full, with a blank line between two."""
    for index, bug in enumerate(bugs):
        if index:
            console.print()
        print_bug(console, bug)


def print_bug(console: Console, bug: JsonObject) -> None:
    """Print one bug's symptoms, cause and affected releases, and the command that reproduces it."""
    _print_row(console, bug, bug["remedy"])
    symptoms = (Field("Trigger", bug["trigger"]), Field("Signs", bug["sign"] or "None known."))
    upgrade = [] if bug["is_open"] else [STEPS_FROM_ANY_RELEASE]
    print_fields(console, (*_list_advice(bug), *upgrade, *symptoms), LABEL_WIDTH)
    if bug["url"]:
        status = (Field("Affects", bug["affected"]), Field("Issue", bug["url"]))
    else:
        status = (
            Field("Affects", f"{bug['affected']} (inferred from the source code)"),
            Field("Evidence", f"found by zabcheck and {bug['history']}"),
        )
    # An issue that the history names is only probably the same bug.
    issues = ", ".join(alias for alias in bug["aliases"] if alias not in bug["history"])
    aliases = (Field("Also", issues),) if issues else ()
    print_fields(console, (Field("Cause", bug["sentence"]), *status, *aliases), LABEL_WIDTH)
    if bug["not_modeled"]:
        print_fields(console, (Field("Note", f"not modeled: {bug['not_modeled']}"),), LABEL_WIDTH)
    else:
        print_next_commands(console, (("Reproduce", bug["command"]),))


class _ReleaseRow(NamedTuple):
    name: str
    # Bugs, data bugs, and the data bugs that the last upgrade fixes and adds.
    counts: tuple[int, int, int, int]
    targets: str
    worst_added: str
    group: tuple[str, ...]  # equal for the releases that share a row of the table


def _summarize_row(name: str, bugs: Sequence[JsonObject], upgrades: Sequence[Upgrade]) -> _ReleaseRow:
    shown = [each for each in upgrades if each.is_patch or each.fixes_data_bug]
    changes = (shown[-1].fixes, shown[-1].adds) if shown else ([], [])
    fixes, adds = ([bug.name for bug in each if bug.harms_data] for each in changes)
    worst = adds[0] if adds else ""
    return _ReleaseRow(
        name,
        (len(bugs), _count_data_bugs(bugs), len(fixes), len(adds)),
        ", ".join(each.release for each in shown),
        worst,
        (name.rpartition(".")[0], worst, *(each.release for each in shown if not each.is_patch)),
    )


def _format_span(first: object, last: object) -> str:
    return str(first) if first == last else f"{first} to {last}"


def print_release_table(
    console: Console,
    releases: Sequence[JsonObject],
    bugs: Mapping[str, Sequence[JsonObject]],
    upgrades: Mapping[str, Sequence[Upgrade]],
) -> None:
    """Print the bug counts of each release line, and what its upgrades change."""
    headline = "Known bugs by release, and the data bugs that its last upgrade fixes and adds"
    print_wrapped(console, Text(headline, style="bold"), indent=0)
    layout = "{:<17}{:<10}{:<11}{:<22}{:<10}{}"
    heading = layout.format("Release", "Bugs", "Data bugs", "Upgrades", "Fixes", "Adds")
    print_wrapped(console, Text(heading, style="dim"), indent=0)
    names = (release["name"] for release in releases if release["name"] != "fixed")
    rows = [_summarize_row(name, bugs[name], upgrades[name]) for name in names]
    for _, members in groupby(rows, attrgetter("group")):
        group = list(members)
        counts = (
            _format_span(min(column), max(column)) for column in zip(*(r.counts for r in group), strict=True)
        )
        total, data, fixes, adds = counts
        span = _format_span(group[0].name, group[-1].name)
        print_wrapped(
            console, Text(layout.format(span, total, data, group[0].targets, fixes, adds)), indent=0
        )
    worst = " or ".join(dict.fromkeys(row.worst_added for row in rows if row.worst_added))
    note = (
        "Counts cover selected consensus bugs, not every ZooKeeper bug. "
        f"Data bugs can {DATA_HARM_PHRASE}. {FIXED_NOTE}"
    )
    fields = Field("Adds", f"at worst {worst}"), STEPS_FROM_ANY_RELEASE, Field("Note", note)
    print_fields(console, fields, len("Details"))
    print_next_commands(console, (("Details", "zabcheck releases RELEASE"),))
