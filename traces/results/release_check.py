"""The result of checking a release against a zoo.cfg, and the terms of the catalog that its report needs."""

from dataclasses import dataclass
from typing import Literal, NamedTuple

from zabcheck.checker.result import CheckResult
from zabcheck.model.zookeeper.catalog.defects import (
    HARM_LABELS,
    NO_ACTION,
    UPGRADE_STEPS,
    Bug,
)
from zabcheck.model.zookeeper.catalog.releases import Upgrade
from zabcheck.model.zookeeper.catalog.versions import NEWEST_RELEASE

__all__ = [
    "HARM_LABELS",
    "NEWEST_RELEASE",
    "NO_ACTION",
    "UPGRADE_STEPS",
    "Bug",
    "Exposure",
    "ReleaseCheck",
    "Upgrade",
]


class Exposure(NamedTuple):
    """The status of one bug in one ensemble."""

    bug: Bug
    is_replayed: bool
    """Whether a counterexample of this bug was replayed on the model of the ensemble."""
    exclusion: str
    """Why the configuration rules the bug out; empty if it does not.

    The bug then needs a second server, reconfiguration, observers, ``observerMasterPort`` or ``restore``.
    """

    @property
    def status(self) -> Literal["replayed", "excluded", "may apply"]:
        return "replayed" if self.is_replayed else "excluded" if self.exclusion else "may apply"


@dataclass(frozen=True, kw_only=True)
class ReleaseCheck(CheckResult):
    """The result of `zabcheck.check` for a release and a zoo.cfg. Its counterexample is that of one replayed bug."""

    release: str
    exposures: tuple[Exposure, ...]
    """All cataloged bugs of the release, the worst first."""
    upgrades: tuple[Upgrade, ...]
    """The upgrades to consider, the nearest first."""
