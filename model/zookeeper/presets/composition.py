"""The model's side of ``check failover --compose``: its valid scopes, its two parts, and its assumptions.

The election part (`presets.voter`) shows that the vote-by-vote election chooses only eligible servers, and changes no
epoch, disk or tree. The Zab part checks ``failover`` with ``--election abstract``, which chooses every eligible server.
Each vote-by-vote run then has a counterpart with the same logs, epochs and commits, so safety properties carry over.
Liveness does not.
"""

from collections.abc import Collection
from dataclasses import fields, replace
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.checker.dsl.model import LIVENESS_KINDS
from zabcheck.checker.dsl.scope import format_flag, format_flags
from zabcheck.model.zookeeper.presets import failover, voter
from zabcheck.model.zookeeper.scope import Scope

if TYPE_CHECKING:
    from zabcheck.checker import Model
    from zabcheck.model.zookeeper.presets.failover import FailoverScope

# The assertions of the election part on which the Zab part relies.
INTERFACE_PROPERTIES = ("VoteAllowed", "LeaderEligible", "ElectionKeepsHistory")
# The properties that neither part decides.
UNPRESERVED_PROPERTIES = (
    *(name for name, prop in failover.model.properties.items() if prop.kind in LIVENESS_KINDS),
    "Deadlock",
    "NoFalseElection",
)
# The properties of `failover` that the Zab part skips.
SKIPPED_PROPERTIES = frozenset({*UNPRESERVED_PROPERTIES, *voter.model.properties})

# The election part relies on these, which `premises` tests, and on the assumptions, which nothing tests in full.
PREMISES = ("late votes", "election inputs")
ASSUMPTIONS = (
    "an election affects Zab only through each server's choice of a leader (checked for epochs, disk and tree)",
    "Zab changes neither that choice nor a LOOKING server's history",
    "two epochs and two zxids represent every order of votes",
    "a recorded vote counts only toward its own candidate",
)

# Options that must have these values. A variant's needs do not override the first three.
_OVERRIDDEN = {"election": "fine", "phases": "all", "discovery": "fine"}
_REQUIRED: dict[str, int | str] = {**_OVERRIDDEN, "observers": 0, "reconfigurations": 0}


def adjust_bounds(scope: FailoverScope, given: Collection[str]) -> dict[str, int | str]:
    """Return the changes to the bounds, except the ``given`` ones, that let each crash lead to a new election.

    Raises:
        UsageError: the composition is not valid in this scope.
    """
    failovers = {"rounds": scope.crashes + 1, "epochs": scope.crashes + 2}
    wanted = {name: max(needed, getattr(scope, name)) for name, needed in failovers.items()} | _OVERRIDDEN
    if scope.servers > 3:  # a spare epoch, for a leader that fails in discovery, multiplies the states
        wanted["epochs"] = failovers["epochs"]
    changes = {
        name: value for name, value in wanted.items() if name not in given and value != getattr(scope, name)
    }
    for name, required in _REQUIRED.items():
        if (value := changes.get(name, getattr(scope, name))) != required:
            source = format_flag(name) if name in given else "the option, variant or property that sets it"
            raise UsageError(
                f"--compose needs {format_flags({name: required})}, but the check has {format_flags({name: value})}",
                hint=f"omit --compose, or omit {source}",
            )
    return changes


def make_voter_scope(scope: FailoverScope) -> voter.VoterScope:
    """Return the scope of the election part. It is the same for all bounds on faults and writes."""
    names = ("servers", "rounds", "release", *(f.name for f in fields(Scope) if f.kw_only))
    return voter.VoterScope(**{name: getattr(scope, name) for name in names})


def make_zab_model(scope: FailoverScope) -> Model[FailoverScope]:
    """Return the model of the Zab part. With two crashes, a guarantee is vacuous unless a second failover tests it."""
    model = failover.model.make_preset(failover.model.name, failover.model.sentence, failover.FailoverScope)
    for name in SKIPPED_PROPERTIES.intersection(model.properties):
        model.properties[name] = replace(model.properties[name], opt_in=True)
    if scope.crashes > 1 and scope.start == "serving":
        for name, goal in (("P1s", "SecondCommitSurvives"), ("P2", "SecondProposalTruncated")):
            model.properties[name] = replace(model.properties[name], exercised_by=goal)
    return model
