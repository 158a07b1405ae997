"""Output of ``zabcheck releases`` and ``zabcheck bugs``: affected releases, symptoms and fixes.

The functions take the commands' JSON objects, so that text and JSON have one source.
"""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.tty.console import print_wrapped

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from rich.console import Console

    JsonObject = Mapping[str, Any]

DATA_HARM_PHRASE = "lose data or bring it back"


def print_release(console: Console, release: JsonObject) -> None:
    """Print the summary of a ZooKeeper release, then each of its known bugs."""
    bugs = release["known_bugs"]
    for sentence in summarize_release(release):
        print_wrapped(console, Text(sentence, style="bold"), indent=0)
    for bug in bugs:
        _print_bug_overview(console, bug)
    if bugs:
        print_wrapped(console, Text("To see one happen, step by step:"), indent=0)
        console.print(f"    {bugs[0]['command']}", soft_wrap=True)


def summarize_release(release: JsonObject) -> tuple[str, ...]:
    """Return sentences that count a release's known bugs and name the release to upgrade to."""
    name, bugs, upgrade = release["name"], release["known_bugs"], release["upgrade_to"]
    if not bugs:
        return (
            f"Release {name} has no known bugs: it is the next one with all of them fixed, to compare with.",
        )
    harmful = [bug for bug in bugs if bug["harms_data"]]
    others = f", and {format_count(len(bugs) - len(harmful), 'other')}" if len(bugs) > len(harmful) else ""
    open_count = sum(bug["is_open"] for bug in bugs)
    advice = "No release has fixed them yet."
    if upgrade:
        fixed = len(bugs) - open_count
        advice = f"{upgrade} is the first release without {fixed} of them; no release has fixed the other {open_count}."
    return (
        f"{name} has {format_count(len(harmful), 'known bug')} that can {DATA_HARM_PHRASE}{others}.",
        advice,
    )


def print_bug_list(console: Console, bugs: Iterable[JsonObject], unmodeled: Mapping[str, str]) -> None:
    """Print ``bugs``, which must be sorted by harm, then the ``unmodeled`` bugs with the reason for each."""
    for index, (harm, group) in enumerate(groupby(bugs, key=lambda bug: bug["harm"])):
        if index:
            console.print()
        print_wrapped(console, Text(f"{harm[0].upper()}{harm[1:]}", style="bold"), indent=0)
        for bug in group:
            print_wrapped(
                console, Text(bug["name"], style="cyan").append(f"  {bug['history']}", style="dim"), hanging=2
            )
    console.print()
    print_wrapped(console, Text("Outside the model", style="bold"), indent=0)
    for name, reason in unmodeled.items():
        print_wrapped(console, Text(name, style="cyan").append(f"  {reason}", style="dim"), hanging=2)
    console.print()
    print_wrapped(console, Text("zabcheck bugs 4643 says when one happens, and how to see it."), indent=0)


def print_bug(console: Console, bug: JsonObject) -> None:
    """Print one bug's symptoms, affected releases and cause, and the command that reproduces it."""
    _print_bug_overview(console, bug)
    print_wrapped(console, Text(f"Affected: {bug['affected']}."), indent=4)
    print_wrapped(console, Text(f"Cause: {bug['sentence']}"), indent=4)
    console.print(f"    {bug['command']}", soft_wrap=True)


def _print_bug_overview(console: Console, bug: JsonObject) -> None:
    title = Text(bug["name"], style="bold cyan").append(
        f"  {bug['harm']}; {bug['remedy']}", style="not bold default"
    )
    print_wrapped(console, title, indent=0, hanging=4)
    print_wrapped(console, Text(f"{bug['trigger']} Signs: {bug['sign'] or 'none are known.'}"), indent=4)


def print_release_table(
    console: Console, releases: Sequence[JsonObject], bugs: Mapping[str, Sequence[JsonObject]]
) -> None:
    """Print each release's bug counts and upgrade target. Consecutive releases with equal rows are merged."""
    best = next(release["name"] for release in releases if release["upgrade_to"] is None)
    print_wrapped(
        console,
        Text(f"From {best} on, ZooKeeper has only those known bugs that no release has fixed.", style="bold"),
        indent=0,
    )
    console.print()
    print_wrapped(
        console, Text(f"{'release':<20}{'known bugs':<14}{'of data':<11}upgrade to", style="dim"), indent=0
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
        print_wrapped(console, Text(f"{span:<20}{bug_count:<14}{data_bug_count:<11}{upgrade}"), indent=0)
    console.print()
    print_wrapped(
        console,
        Text("Bugs of data lose writes or bring them back. Which ones: zabcheck releases 3.8.3"),
        indent=0,
    )
