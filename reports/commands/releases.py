"""ZooKeeper's releases and known bugs, as an operator asks: am I affected, how do I see it, what fixes it."""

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
    """Print what a release is affected by: the answer, then each bug, the worst first."""
    bugs = release["known_bugs"]
    for sentence in summarize_release(release):
        print_wrapped(console, Text(sentence, style="bold"), indent=0)
    for bug in bugs:
        _print_bug_overview(console, bug)
    if bugs:
        print_wrapped(console, Text("To see one happen, step by step:"), indent=0)
        console.print(f"    {bugs[0]['command']}", soft_wrap=True)


def summarize_release(release: JsonObject) -> tuple[str, ...]:
    """The number of known bugs that a release has, and the release to take instead."""
    name, bugs, better = release["name"], release["known_bugs"], release["upgrade_to"]
    if not bugs:
        return (
            f"Release {name} has no known bugs: it is the next one with all of them fixed, to compare with.",
        )
    harmful = [bug for bug in bugs if bug["harms_data"]]
    others = f", and {format_count(len(bugs) - len(harmful), 'other')}" if len(bugs) > len(harmful) else ""
    still = sum(bug["is_open"] for bug in bugs)
    instead = "No release has fixed them yet."
    if better:
        fixed = len(bugs) - still
        instead = (
            f"{better} is the first release without {fixed} of them; no release has fixed the other {still}."
        )
    return (
        f"{name} has {format_count(len(harmful), 'known bug')} that can {DATA_HARM_PHRASE}{others}.",
        instead,
    )


def print_bug_list(console: Console, bugs: Iterable[JsonObject], outside: Mapping[str, str]) -> None:
    """Print all bugs, by what they can do, and those ``outside`` the model with the reason."""
    for place, (harm, found) in enumerate(groupby(bugs, key=lambda bug: bug["harm"])):
        if place:
            console.print()
        print_wrapped(console, Text(f"{harm[0].upper()}{harm[1:]}", style="bold"), indent=0)
        for bug in found:
            print_wrapped(
                console, Text(bug["name"], style="cyan").append(f"  {bug['history']}", style="dim"), hanging=2
            )
    console.print()
    print_wrapped(console, Text("Outside the model", style="bold"), indent=0)
    for name, reason in outside.items():
        print_wrapped(console, Text(name, style="cyan").append(f"  {reason}", style="dim"), hanging=2)
    console.print()
    print_wrapped(console, Text("zabcheck bugs 4643 says when one happens, and how to see it."), indent=0)


def print_bug(console: Console, bug: JsonObject) -> None:
    """Print one bug: what happens, since when, the cause, and the command that shows it."""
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
    """Print a table of releases: their bugs, those that harm data, and the release to take instead."""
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

    def facts(release: JsonObject) -> tuple[str, int, int, str]:
        found = bugs[release["name"]]
        line = release["name"].rpartition(".")[0] or release["name"]
        return line, len(found), sum(bug["harms_data"] for bug in found), release["upgrade_to"] or ""

    for (_, known, of_data, better), found in groupby(releases, key=facts):
        alike = [release["name"] for release in found]
        span = " to ".join(dict.fromkeys((alike[0], alike[-1])))
        print_wrapped(console, Text(f"{span:<20}{known:<14}{of_data:<11}{better}"), indent=0)
    console.print()
    print_wrapped(
        console,
        Text("Bugs of data lose writes or bring them back. Which ones: zabcheck releases 3.8.3"),
        indent=0,
    )
