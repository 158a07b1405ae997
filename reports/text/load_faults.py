"""Text for the znodes that ZooKeeper's replay on a snapshot gets wrong."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.text.humanize import join_with_and
from zabcheck.reports.text.sanitize import quote_spaces, sanitize_name
from zabcheck.traces.results.recovery import format_releases

if TYPE_CHECKING:
    from zabcheck.traces.results.recovery import LoadFaults, Recovery

MAX_PATHS = 3
UNKNOWN_TYPE = "its release does not know an operation that a later release has logged"


def format_paths(paths: Sequence[str]) -> str:
    """Return the first paths, and the number of the others."""
    more = [f"{len(paths) - MAX_PATHS:,} more"] if len(paths) > MAX_PATHS else []
    # Reports set text between backticks as code.
    return join_with_and(
        [*(quote_spaces(sanitize_name(path)).replace("`", r"\x60") for path in paths[:MAX_PATHS]), *more]
    )


def describe_faults(faults: LoadFaults) -> str:
    """Return what a start would do, such as ``lose /a/b and leave /c unreadable``."""
    templates = {
        "fail on the missing ACL of {}": (faults.failed_at,) if faults.failed_at else (),
        "lose {}": faults.unlisted,
        "leave {} unreadable": faults.unreadable,
        "give {} a wrong ACL": faults.wrong_acl,
        "lower the cversion of {}": () if faults.unlisted else faults.low_cversion,
        "omit the changes to {}": faults.unapplied,
        "load {} wrongly": faults.unexplained,
    }
    return ", and ".join(text.format(format_paths(paths)) for text, paths in templates.items() if paths)


def describe_releases(releases: Sequence[str]) -> str:
    """Return the condition on an unknown release, given those that are affected; ``""`` if there are none."""
    return f", with ZooKeeper {format_releases(releases)} (see `--release`)" if releases else ""


def describe_next_start(server: str, recovery: Recovery) -> str:
    """Return what the next start of ``server`` would get wrong, and why."""
    bugs = ", ".join(recovery.faults.known_bugs)
    harm = f"{describe_faults(recovery.faults)}{describe_releases(recovery.faulty_releases)}"
    cause = f"it replays its log on {recovery.snapshot} ({bugs})" if bugs else UNKNOWN_TYPE
    return f"at its next start, {server} would {harm}, because {cause}"


def describe_logged_failure(reason: str) -> str:
    """Return the `Recovery.reason` of a failure that only the log shows, and how to withdraw that evidence."""
    return f"{reason.partition(': ')[2]} (if you have repaired that since, leave out its log)"


def describe_remedy(recovery: Recovery) -> str:
    """Return the step that prevents the faults of a server that is still running."""
    if not recovery.repair:
        return "keep it running until it has written another snapshot, and validate again"
    return (
        f"while it is stopped, back up its data directory and move {join_with_and(recovery.repair)} out of its "
        "version-2; validate again if it has written another snapshot by then"
    )


def describe_damage(server: str, damage: LoadFaults) -> str:
    """Return what an earlier start of ``server`` has got wrong."""
    templates = {
        "has lost {}": damage.unlisted,
        "cannot read {}": damage.unreadable,
        "has a wrong ACL for {}": damage.wrong_acl,
        "has too low a cversion for {}": () if damage.unlisted else damage.low_cversion,
        "lacks the changes to {}": damage.unapplied,
    }
    harm = ", and ".join(text.format(format_paths(paths)) for text, paths in templates.items() if paths)
    bugs = ", ".join(damage.known_bugs)
    return f"{server} {harm}, since {f'a replay of the log on a fuzzy snapshot ({bugs})' if bugs else UNKNOWN_TYPE}"
