"""Output of ``zabcheck releases`` and ``zabcheck bugs``: affected releases, symptoms and fixes.

The functions take the commands' JSON objects, so that text and JSON have one source. Only ``harm`` differs: it holds
the label for text instead of the enumerated value.
"""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.tty.console import print_heading, print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Field, print_fields, print_next_commands

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from rich.console import Console

    JsonObject = Mapping[str, Any]

DATA_HARM_PHRASE = "lose or corrupt data"
CATALOG_NOTE = Field(
    "Note",
    "the catalog covers selected bugs in election, replication, recovery and reconfiguration, not every ZooKeeper "
    "bug; it omits security, client and performance issues",
)
# Fields and commands share one column.
LABEL_WIDTH = len("Reproduce")
# The other bugs are only named, so that `zabcheck bugs` fits one screen.
MAX_BUG_ROWS = 12


def print_release(
    console: Console, release: JsonObject, unmodeled: Sequence[JsonObject] = (), added: Sequence[str] = ()
) -> None:
    """Print the summary of a ZooKeeper release, each of its modeled bugs, and a list of the ``unmodeled`` ones.

    ``added`` names the unmodeled bugs that the recommended upgrade introduces.
    """
    bugs = release["known_bugs"]
    print_wrapped(console, Text(summarize_release(release), style="bold"), indent=0)
    print_fields(
        console, (_describe_upgrade(release, added), CATALOG_NOTE) if bugs else (CATALOG_NOTE,), LABEL_WIDTH
    )
    for bug in bugs:
        console.print()
        _print_bug_overview(console, bug)
    if unmodeled:
        print_heading(console, "Not modeled")
    for bug in unmodeled:
        line = Text(bug["name"], style="cyan").append(f"  {bug['harm']}; {bug['remedy']}", style="dim")
        print_wrapped(console, line, hanging=2)
    if bugs:
        console.print()
        commands = (("Details", f"zabcheck bugs {bugs[0]['name']}"), ("Reproduce", bugs[0]["command"]))
        print_next_commands(console, commands)


def summarize_release(release: JsonObject) -> str:
    """Return a sentence that counts a release's known bugs."""
    name, bugs = release["name"], release["known_bugs"]
    if not bugs:
        return f"'{name}' is not a ZooKeeper release. It is the model with every known remedy."
    data_bug_count = sum(bug["harms_data"] for bug in bugs)
    others = len(release.get("unmodeled_bugs", ()))
    return (
        f"ZooKeeper {name} has {format_count(len(bugs), 'modeled bug')}, "
        f"of which {data_bug_count} can {DATA_HARM_PHRASE}."
        + (
            f" The catalog lists {others} more that {'is' if others == 1 else 'are'} not modeled."
            if others
            else ""
        )
    )


def _describe_upgrade(release: JsonObject, added: Sequence[str]) -> Field:
    """Return the line that names the first release with all available fixes."""
    bugs, upgrade = release["known_bugs"], release["upgrade_to"]
    if not upgrade:
        return Field("Upgrade", "no later release fixes any of the modeled bugs")
    open_count = sum(bug["is_open"] for bug in bugs)
    fixed_count = len(bugs) - open_count
    text = f"{upgrade} fixes {fixed_count} of the modeled bugs; the other {open_count} are still open"
    return Field("Upgrade", f"{text}. It adds {join_with_and(added)} (not modeled)" if added else text)


def print_bug_list(
    console: Console, release: str, current: Sequence[JsonObject], others: Sequence[JsonObject], *, full: bool
) -> None:
    """Print the ``current`` bugs, which affect ``release``, and if ``full`` the ``others``. Both are sorted by harm."""
    if full:
        _print_bug_table(console, f"Bugs in ZooKeeper {release}, most severe first", current)
        console.print()
        _print_bug_table(console, "Bugs in earlier releases, and the fixes", others, shows_fixes=True)
    else:
        heading = f"Bugs in ZooKeeper {release} that can {DATA_HARM_PHRASE}, most severe first"
        rows = [bug for bug in current if bug["harms_data"]][:MAX_BUG_ROWS]
        _print_bug_table(console, heading, rows, shows_harms=False)
        for harm, group in groupby((bug for bug in current if bug not in rows), lambda bug: bug["harm"]):
            names = Text(", ".join(map(_mark_name, group)), style="cyan")
            print_wrapped(
                console, Text.assemble((f"{harm.capitalize()}: ", "bold"), names), indent=0, hanging=2
            )
    note = (
        "The catalog has selected consensus bugs, not every ZooKeeper bug. zabcheck found those without a "
        "JIRA number; this project has not reported them. * Not modeled."
    )
    more = "" if full else f", or `zabcheck bugs --all` for {len(others)} more"
    for line in (note, f"Run `zabcheck bugs NAME` for details{more}."):
        print_wrapped(console, Text(line, style="dim"), indent=0)


def _mark_name(bug: JsonObject) -> str:
    return f"{bug['name']}{'*' if bug['not_modeled'] else ''}"


def _print_bug_table(
    console: Console,
    heading: str,
    bugs: Sequence[JsonObject],
    *,
    shows_harms: bool = True,
    shows_fixes: bool = False,
) -> None:
    print_wrapped(console, Text(heading, style="bold"), indent=0)
    names = {bug["name"]: _mark_name(bug) for bug in bugs}
    name_width, title_width = max(map(len, names.values())), max(len(bug["title"]) for bug in bugs)
    for harm, group in groupby(bugs, key=lambda bug: bug["harm"]):
        if shows_harms:
            print_wrapped(console, Text(harm.capitalize(), style="bold"), indent=0)
        for bug in group:
            fixes = ", ".join(bug["fixed_in"]) if shows_fixes else ""
            name = Text(f"{names[bug['name']]:<{name_width}}  ", style="cyan")
            print_with_prefix(console, name, Text(f"{bug['title']:<{title_width}}  {fixes}".rstrip()))


def print_bug_details(console: Console, bugs: Sequence[JsonObject]) -> None:
    """Print each bug in full, with a blank line between two."""
    for index, bug in enumerate(bugs):
        if index:
            console.print()
        print_bug(console, bug)


def print_bug(console: Console, bug: JsonObject) -> None:
    """Print one bug's symptoms, cause and affected releases, and the command that reproduces it."""
    _print_bug_overview(console, bug)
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


def _print_bug_overview(console: Console, bug: JsonObject) -> None:
    title = Text(bug["name"], style="bold cyan").append(
        f"  {bug['harm']}; {bug['remedy']}", style="not bold default"
    )
    print_wrapped(console, title, indent=0, hanging=4)
    fields = (Field("Trigger", bug["trigger"]), Field("Signs", bug["sign"] or "None known."))
    print_fields(console, fields, LABEL_WIDTH)


def print_release_table(
    console: Console, releases: Sequence[JsonObject], bugs: Mapping[str, Sequence[JsonObject]]
) -> None:
    """Print each release's bug counts and upgrade target. Consecutive releases with equal rows are merged."""
    best = next(release["name"] for release in releases if release["upgrade_to"] is None)
    headline = f"ZooKeeper {best} and later have every released fix for the modeled bugs."
    print_wrapped(console, Text(headline, style="bold"), indent=0)
    print_wrapped(
        console, Text(f"{'Release':<20}{'Bugs':<8}{'Data bugs':<13}Upgrade to", style="dim"), indent=0
    )

    def summarize_row(release: JsonObject) -> tuple[str, int, int, str]:
        release_bugs = bugs[release["name"]]
        series = release["name"].rpartition(".")[0] or release["name"]
        return (
            series,
            len(release_bugs),
            sum(bug["harms_data"] for bug in release_bugs),
            release["upgrade_to"] or "",
        )

    for (_, bug_count, data_bug_count, upgrade), group in groupby(releases, key=summarize_row):
        names = [release["name"] for release in group]
        span = " to ".join(dict.fromkeys((names[0], names[-1])))
        print_wrapped(console, Text(f"{span:<20}{bug_count:<8}{data_bug_count:<13}{upgrade}"), indent=0)
    note = (
        "Counts cover modeled consensus bugs, not every ZooKeeper bug. "
        f"Data bugs can {DATA_HARM_PHRASE}. 'fixed' exists only in the model."
    )
    print_fields(console, (Field("Note", note),), len("Details"))
    print_next_commands(console, (("Details", "zabcheck releases RELEASE"),))
