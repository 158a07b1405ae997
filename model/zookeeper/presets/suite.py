"""The standard suite: the scopes that ``zabcheck check`` explores if no model is named.

A search with all bounds widened would not finish, so each scope widens one or two. The vote-by-vote scopes check the
election. The others use a one-step election, whose fewer states allow more faults and writes.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from zabcheck.model import zookeeper
from zabcheck.model.zookeeper.presets import failover

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.checker import Model

# By property: the guarantee that it expresses.
GUARANTEES = {
    **failover.model.guarantees,
    "CommittedEventually": "committed proposals eventually reach every server",
}
# The situations that exercise the guarantees. The suite fails unless each occurs in some scope.
REQUIRED_GOALS = (
    "UnannouncedCommitSurvives",
    "LeaderOnlyProposalTruncated",
    "CommittedEverywhere",
    "SecondKeptThirdDropped",
)
NOT_COVERED = "observers, reconfiguration, and liveness beyond two crashes"


@dataclass(frozen=True)
class SuiteScope:
    """One search of the suite. ``added`` are opt-in properties that it checks besides the default ones.

    If ``refines`` is set, the search is that of ``zabcheck refine``, and checks no property of the model.
    """

    name: str
    bounds: Mapping[str, int | str]
    added: tuple[str, ...] = ()
    base: Model[Any] = failover.model
    refines: bool = False

    def build_model(self) -> Model[Any]:
        """Return the base model, in which the added properties are checked by default."""
        if not self.added:
            return self.base
        model = self.base.make_preset(self.base.name, self.base.sentence, self.base.scope)
        for name in self.added:
            model.properties[name] = replace(model.properties[name], opt_in=False)
        return model


_COARSE: dict[str, int | str] = {"election": "coarse"}
_ABSTRACT: dict[str, int | str] = {"election": "abstract", "liveness": "off"}

# The cheapest come first, and each of the first five takes a few seconds. The first starts cold, so that servers that
# never begin to serve are reported with a run; the others need a serving ensemble for their initial states.
SCOPES = (
    SuiteScope("cold start, snapshots, liveness", {"storage": "fine"}, base=zookeeper.model),
    SuiteScope(
        "four servers", {**_COARSE, "discovery": "coarse", "liveness": "off", "servers": 4, "epochs": 3}
    ),
    SuiteScope("three crashes, no write", {**_ABSTRACT, "crashes": 3, "epochs": 5, "transactions": 0}),
    SuiteScope("a partition", {**_ABSTRACT, "partitions": 1}),
    SuiteScope("two writes, liveness", {**_COARSE, "transactions": 2}, ("CommittedEventually",)),
    SuiteScope("two crashes, liveness", {"crashes": 2}, base=zookeeper.model),
    SuiteScope("two writes, interleaved threads", {**_ABSTRACT, "grain": "fine", "transactions": 2}),
    SuiteScope("a timeout, snapshots", {**_ABSTRACT, "timeouts": 1, "storage": "fine"}),
    SuiteScope("two writes, two crashes", {**_ABSTRACT, "crashes": 2, "transactions": 2}),
    SuiteScope("three writes", {**_ABSTRACT, "transactions": 3}, ("SecondKeptThirdDropped",)),
    SuiteScope("vote by vote, two writes", {"liveness": "off", "transactions": 2}),
    SuiteScope("vote by vote, liveness", {}),
    # Last, because a violated property shows what harm a bug does, and a forbidden step does not.
    SuiteScope("refinement of the proved protocol", {"election": "abstract"}, refines=True),
)
