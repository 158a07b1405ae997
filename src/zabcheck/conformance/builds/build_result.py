"""The result of testing a ZooKeeper build for several bugs."""

from collections.abc import Mapping
from dataclasses import dataclass
from itertools import groupby

from zabcheck.conformance.builds.result import Outcome, ScheduleResult, combine_outcomes


@dataclass(frozen=True)
class BugResult:
    """The results of all variants of one bug."""

    name: str
    variants: tuple[ScheduleResult, ...]

    @property
    def outcome(self) -> Outcome:
        """Reproduced if any variant is, else undecided if any variant is."""
        return combine_outcomes(variant.outcome for variant in self.variants)


@dataclass(frozen=True)
class BuildResult:
    """The results of the selected schedules on one build."""

    # The version that the build claims. No outcome depends on it.
    release: str
    jars: str
    # The variants of a bug are adjacent.
    schedules: tuple[ScheduleResult, ...]
    # The description of each schedule, by bug and variant.
    summaries: Mapping[tuple[str, str], str]
    # The cataloged bugs without a schedule; empty if the user selected the bugs.
    untested: tuple[str, ...] = ()
    is_interrupted: bool = False
    # The directory in which the servers' data was kept.
    data: str | None = None

    @property
    def bugs(self) -> tuple[BugResult, ...]:
        """The results grouped by bug."""
        groups = groupby(self.schedules, key=lambda result: result.bug)
        return tuple(BugResult(name, tuple(variants)) for name, variants in groups)

    @property
    def outcome(self) -> Outcome:
        """Reproduced if any bug is, else undecided if any bug is."""
        return combine_outcomes(result.outcome for result in self.schedules)
