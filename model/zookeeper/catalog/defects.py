"""The row types of the bug catalog: known bugs and mutants."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING, Any

from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.catalog.versions import (
    MASTER,
    format_ranges,
    is_in_ranges,
    list_fix_releases,
    version_key,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

# The base bounds of the defects that need a membership change.
ONE_RECONFIG = {"reconfigurations": 1, "transactions": 0, "grain": "coarse", "discovery": "coarse"}


class Harm(StrEnum):
    """The worst consequence of a bug for ZooKeeper's users, most severe first."""

    WRITE_LOST = "a write is lost"
    FAILED_WRITE_RETURNS = "a failed write returns"
    SERVERS_DIVERGE = "servers differ"
    NO_LEADER = "no leader"
    SERVER_FAILS = "a server fails"
    STALE_READ = "a stale read"


@dataclass(frozen=True, kw_only=True)
class Defect:
    """A bug or mutant: the switch values that inject it, and the bounds and properties that expose it."""

    name: str
    sentence: str  # the cause
    switches: Mapping[str, Any]  # the fields of `Switches` that differ from release "fixed"
    # The smallest known bounds that expose the defect when all other bugs are fixed, as fields of `Scope`.
    needs: Mapping[str, Any] = field(default_factory=dict)
    caught_by: tuple[str, ...] = ()  # the violated properties, most informative first
    source: str = ""  # the Java methods involved, and duplicate JIRA issues


@dataclass(frozen=True, kw_only=True)
class HarmlessMutant(Defect):
    """A mutant that violates no property, with the reason why."""

    reason: str


@dataclass(frozen=True, kw_only=True)
class Bug(Defect):
    """A defect in released versions of ZooKeeper."""

    # Version ranges, in the syntax of `is_in_ranges`. Where JIRA and the repository's tags disagree, the tags win.
    affects: str
    harm: Harm
    trigger: str  # the events that lead to the bug, for operators
    sign: str = ""  # known symptoms in logs and recordings

    @property
    def fixed_in(self) -> tuple[str, ...]:
        """The first fixed release of each affected release line; empty if no line has a fix."""
        return list_fix_releases(self.affects)

    @property
    def is_open(self) -> bool:
        """Whether the bug is still present on ``master``."""
        return is_in_ranges(MASTER, self.affects)

    @property
    def history(self) -> str:
        """The affected and the fixed releases, such as ``in 3.9.0 and 3.9.1; fixed in 3.9.2``."""
        return f"in {self.affected}; {self.describe_fix()}"

    @property
    def url(self) -> str:
        """The JIRA URL, or an empty string for a bug that zabcheck found."""
        return (
            f"https://issues.apache.org/jira/browse/{self.name}" if self.name.startswith("ZOOKEEPER-") else ""
        )

    @property
    def affected(self) -> str:
        """The affected releases, as prose."""
        return format_ranges(self.affects)

    def describe_fix(self, after: str = "0") -> str:
        """Describe the releases later than ``after`` that fix the bug, or say that it is not fixed."""
        fixed = join_with_and([name for name in self.fixed_in if version_key(name) > version_key(after)])
        if self.is_open:
            return f"fixed in {fixed}, not in later lines" if fixed else "not fixed yet"
        return f"fixed in {fixed}"
