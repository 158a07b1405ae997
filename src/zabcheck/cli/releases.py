"""``zabcheck bugs`` and ``zabcheck releases``, which present the catalog of known ZooKeeper bugs."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import format_suggestion
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.listings import list_names
from zabcheck.cli.report_writer import ReportWriter, add_json_option
lazy from zabcheck.model.zookeeper.catalog.bugs import BUGS, MUTANTS, UNMODELED, UNMODELED_BUGS, find_bugs
lazy from zabcheck.model.zookeeper.catalog.defects import JIRA_URL
lazy from zabcheck.model.zookeeper.catalog.releases import (
    describe_releases,
    list_known_bugs,
    list_upgrades,
    sort_by_severity,
)
lazy from zabcheck.model.zookeeper.catalog.versions import NEWEST_RELEASE, resolve_release
lazy from zabcheck.reports.commands import releases as report

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.catalog.bugs import Bug

CATALOG_LIMIT = "The catalog covers selected bugs in election, replication, recovery and reconfiguration."


def show_bugs(name: str | None, writer: ReportWriter, *, full: bool = False) -> int:
    """Describe the bugs that ``name`` refers to, or list those of `NEWEST_RELEASE`, or with ``full`` all."""
    if name is None:
        records = [report.describe_bug(bug) for bug in sort_by_severity((*BUGS, *UNMODELED))]
        current = [report.describe_bug(bug) for bug in list_known_bugs(NEWEST_RELEASE)]
        others = [record for record in records if record not in current]
        writer.write_and_show(
            records,
            lambda console: report.print_bug_list(console, NEWEST_RELEASE, current, others, full=full),
            names=list_names(records),
        )
        return ExitStatus.HOLDS
    records = [report.describe_bug(bug) for bug in resolve_bugs(name)]
    lines = tuple(f"{bug['name']}: {report.label_harm(bug)}; {bug['remedy']}" for bug in records)
    writer.write_and_show(records, lambda console: report.print_bug_details(console, records), names=lines)
    return ExitStatus.HOLDS


def resolve_bugs(text: str) -> tuple[Bug, ...]:
    """Return the bugs, modeled or not, with this name or JIRA number; raise `UsageError` if there is none."""
    if bugs := find_bugs(text):
        return bugs
    name = f"ZOOKEEPER-{text.upper().removeprefix('ZOOKEEPER-')}"
    if name in UNMODELED_BUGS:
        raise UsageError(f"{name} is not modeled: {UNMODELED_BUGS[name]}", hint=f"see {JIRA_URL}{name}")
    if any(name == mutant.name for mutant in MUTANTS):
        raise UsageError(
            f"{name} is modeled as a mutant, not as a bug in a release",
            hint=f"run `zabcheck check zookeeper --variant {name}`",
        )
    raise UsageError(
        f"bug '{text}' is not in the catalog",
        hint=format_suggestion(text, [bug.name for bug in (*BUGS, *UNMODELED)])
        or "run `zabcheck bugs` to list the catalog",
    )


def run_releases(arguments: Sequence[str]) -> int:
    """Run ``zabcheck releases``: compare all releases, or show the known bugs of one."""
    description = (
        f"Show a ZooKeeper release's known bugs and fix versions, or compare all releases. {CATALOG_LIMIT}"
    )
    parser = CommandParser("releases", description)
    add_option(parser, "RELEASE", "a release, such as 3.9.4 (default: compare all)", nargs="?")
    add_json_option(parser)
    args = parser.parse(arguments)
    writer, releases = ReportWriter(args), {release["name"]: release for release in describe_releases()}

    def describe_bugs(name: str) -> list[dict[str, Any]]:
        return [report.describe_bug(bug, name) for bug in list_known_bugs(name)]

    if args.release is None:
        records = [*releases.values()]
        writer.write_and_show(
            records,
            lambda console: report.print_release_table(
                console,
                records,
                {n: describe_bugs(n) for n in releases},
                {n: list_upgrades(n) for n in releases},
            ),
            names=list_names(records),
        )
        return ExitStatus.HOLDS
    name, remark = resolve_release(args.release)
    bugs, upgrades = describe_bugs(name), list_upgrades(name)
    selected = releases[name] | {
        "known_bugs": [bug for bug in bugs if not bug["not_modeled"]],
        "all_bugs": bugs,
        "upgrade": report.serialize_upgrades(upgrades),
        "remarks": [remark] if remark else [],
    }
    writer.write_and_show(
        [selected],
        lambda console: report.print_release(console, selected, upgrades),
        names=(f"{report.summarize_release(selected)} {remark}".rstrip(),),
    )
    return ExitStatus.HOLDS
