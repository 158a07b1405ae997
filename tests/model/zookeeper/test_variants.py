"""Each known bug and mutant is caught by the properties that it lists, and each property catches at least one.

Variants are applied to the release ``fixed``, so that no other bug interferes.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

import pytest

from zabcheck.checker import Options, check
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.switches import SWITCH_SETTINGS


@dataclass(frozen=True)
class Caught:
    """An expected violation: the variant, property and bounds, its depth, and the size of the search."""

    variant: str
    property: str
    bounds: dict[str, Any]
    level: int
    states: int
    long: bool = False

    def to_param(self):
        marks = pytest.mark.long if self.long else ()
        return pytest.param(self, id=f"{self.variant}-{self.property}", marks=marks)


OLD_LOG = {"storage": "fine", "window": 1, "transactions": 2}
CUT_VOTE = {"election": "fine", "phases": "election", "resets": 1, "servers": 2}
LATE_OBSERVER = OLD_LOG | {"observers": 1, "crashes": 0, "epochs": 2, "discovery": "coarse"}

CAUGHT = [
    Caught("ZOOKEEPER-1419", "NoVoteCircle", {}, 8, 474),
    Caught(
        "ZOOKEEPER-975", "DecisionSupport", {"election": "fine", "phases": "election", "rounds": 2}, 4, 189
    ),
    Caught(
        "ZOOKEEPER-975",
        "NoFalseElection",
        {"grain": "coarse", "election": "fine", "rounds": 1, "transactions": 0},
        26,
        1648198,
        long=True,
    ),
    Caught("ZOOKEEPER-1514", "OwnRound", {"election": "fine", "phases": "election", "rounds": 2}, 12, 93126),
    Caught("ZOOKEEPER-3769", "Join", CUT_VOTE, 2, 2103),
    Caught("ZOOKEEPER-3769", "ElectionTerminates", CUT_VOTE, 2, 2103),
    Caught("ZOOKEEPER-335", "Leadership1", {}, 13, 2351),
    Caught("ZOOKEEPER-335", "Leadership2", {}, 13, 2353),
    Caught(
        "ZOOKEEPER-790", "LeaderLogCompleteness", {"timeouts": 2, "grain": "coarse"}, 17, 221671, long=True
    ),
    Caught("ZOOKEEPER-790", "P1s", {"timeouts": 2, "grain": "coarse"}, 21, 568980, long=True),
    Caught("ZOOKEEPER-2307", "EpochFiles", {"write_failures": 1}, 18, 29900),
    Caught("ZOOKEEPER-1154", "P2", {"transactions": 2, "grain": "coarse"}, 28, 104072, long=True),
    Caught(
        "ZOOKEEPER-1154", "ProcessConsistency", {"transactions": 2, "grain": "coarse"}, 26, 93441, long=True
    ),
    Caught("ZOOKEEPER-1156", "ProcessConsistency", {"transactions": 2}, 26, 93429, long=True),
    Caught("ZOOKEEPER-2845", "P1s", {}, 34, 121227),
    Caught("ZOOKEEPER-2845", "LeaderLogCompleteness", {}, 28, 57689),
    Caught("ZOOKEEPER-2845", "ProcessConsistency", {}, 30, 76666),
    Caught("ZOOKEEPER-2845", "P2", {}, 27, 49429),
    Caught("ZOOKEEPER-3911", "AckDurability", {"crashes": 1}, 28, 56434, long=True),
    Caught("ZOOKEEPER-3911", "P1s", {"crashes": 2}, 43, 1324974, long=True),
    Caught("ZOOKEEPER-3911", "LeaderLogCompleteness", {"crashes": 2}, 37, 787917, long=True),
    Caught("ZOOKEEPER-4643", "LeaderLogCompleteness", {"crashes": 2}, 30, 437375, long=True),
    Caught("ZOOKEEPER-4643", "P1s", {"crashes": 2}, 37, 722863, long=True),
    Caught("ZOOKEEPER-4643", "CommittedLogDurability", {"crashes": 2}, 32, 522789, long=True),
    Caught("ZOOKEEPER-4646", "CommittedLogDurability", {}, 30, 87187),
    Caught("ZOOKEEPER-4646", "AckDurability", {}, 29, 73407),
    Caught("ZOOKEEPER-4646", "P1s", {}, 42, 396257, long=True),
    Caught("ZOOKEEPER-4646", "LeaderLogCompleteness", {}, 36, 208998, long=True),
    Caught("ZOOKEEPER-4685", "AckConsistent", {}, 25, 35065),
    Caught("ZOOKEEPER-4685", "RecoversEventually", {}, 13, 1247217, long=True),
    Caught("silence", "Join", {"election": "fine", "phases": "election"}, 5, 194046),
    Caught("silence", "ElectionTerminates", {"election": "fine", "phases": "election"}, 5, 194046),
    Caught("ZOOKEEPER-4394", "CommitConsistent", {}, 33, 117565),
    Caught("ZOOKEEPER-3023", "StateConsistent", {}, 33, 117565),
    Caught("ZOOKEEPER-3023", "CommitConsistency", {}, 33, 117565),
    Caught("ZOOKEEPER-1465", "P2", {"crashes": 0}, 11, 24280, long=True),
    Caught("unapplied-diff", "P1s", {}, 13, 288505, long=True),
    Caught("unapplied-diff", "LeaderLogCompleteness", {}, 9, 10041, long=True),
    Caught("log-after-fast-forward", "P2", {}, 30, 76100, long=True),
    Caught("log-after-fast-forward", "ProcessConsistency", {}, 30, 76100),
    Caught("ZOOKEEPER-4712", "ProcessConsistency", {}, 31, 88219),
    Caught("ZOOKEEPER-4712", "P2", {}, 31, 88219),
    Caught("ZOOKEEPER-4712", "MemDisk", {}, 39, 191541),
    Caught("ZOOKEEPER-5094", "MemDisk", {"crashes": 2}, 27, 204449, long=True),
    Caught("ZOOKEEPER-5094", "ProcessConsistency", {"crashes": 2}, 32, 239511, long=True),
    Caught("ZOOKEEPER-5094", "AckDurability", {"crashes": 2}, 32, 239511, long=True),
    Caught("ZOOKEEPER-3642", "MemDisk", {"window": 1}, 29, 65526, long=True),
    Caught("ZOOKEEPER-2355", "MemDisk", {}, 30, 74574, long=True),
    Caught("ZOOKEEPER-2355", "CommittedEventually", {}, 29, 294106, long=True),
    Caught("ZOOKEEPER-4925", "CommittedLogDurability", {"crashes": 2}, 27, 216690, long=True),
    Caught("ZOOKEEPER-4925", "CommittedLogCurrent", {}, 15, 34202),
    Caught("gap-after-trunc", "CommittedLogCurrent", {}, 25, 87611),
    Caught("ZOOKEEPER-4882", "LogContiguity", {}, 41, 618435, long=True),
    Caught("ZOOKEEPER-1653", "EpochFiles", {"window": 1}, 31, 85081, long=True),
    Caught("ZOOKEEPER-2354", "EpochFiles", {"window": 1}, 31, 85081),
    Caught("ZOOKEEPER-1277", "LogContiguity", {"transactions": 2, "counter": 1}, 16, 5075),
    Caught("ZOOKEEPER-962", "ProposalConsistent", {"transactions": 2}, 21, 20256),
    Caught("ZOOKEEPER-962", "CommitConsistent", {"transactions": 2}, 28, 140651, long=True),
    Caught("ZOOKEEPER-962", "NoExit", {"transactions": 2}, 37, 903878, long=True),
    Caught("ZOOKEEPER-1136", "CommittedLogDurability", {"crashes": 1}, 23, 30870),
    Caught("ZOOKEEPER-1136", "P1s", {"crashes": 2}, 35, 718463, long=True),
    Caught("ZOOKEEPER-1136", "LeaderLogCompleteness", {"crashes": 2}, 31, 457072, long=True),
    Caught(
        "ZOOKEEPER-1549", "P2", {"storage": "fine", "crashes": 2, "grain": "coarse"}, 20, 232111, long=True
    ),
    Caught("ZOOKEEPER-2418", "ProposalConsistent", LATE_OBSERVER, 42, 3241197, long=True),
    Caught("ZOOKEEPER-2418", "LogContiguity", LATE_OBSERVER, 52, 5655294, long=True),
    Caught("ZOOKEEPER-2846", "ProposalConsistent", OLD_LOG | {"grain": "coarse"}, 26, 168265, long=True),
    Caught("ZOOKEEPER-2846", "LogContiguity", OLD_LOG | {"grain": "coarse"}, 28, 189403, long=True),
    Caught("ZOOKEEPER-2846", "LocalPrimaryOrder", OLD_LOG | {"grain": "coarse"}, 30, 202560, long=True),
    Caught("ZOOKEEPER-1551", "MemDisk", {"observers": 1, "grain": "coarse"}, 18, 83921, long=True),
    Caught("trunc-of-committed", "CommittedLogDurability", {}, 31, 84325),
    Caught("trunc-of-committed", "P1s", {"crashes": 2}, 45, 1555522, long=True),
    Caught("epoch-strands-server", "CatchUp", {}, 15, 191543, long=True),
    Caught("half-is-a-quorum", "Leadership1", {"servers": 4, "grain": "coarse"}, 11, 15330),
    Caught("half-is-a-quorum", "Leadership2", {"servers": 4, "grain": "coarse"}, 11, 15330),
    Caught("vote-by-sid", "LeaderLogCompleteness", {}, 28, 55356),
    Caught("vote-by-sid", "P1s", {}, 35, 122314),
    Caught("vote-by-sid", "CommittedLogMonotonicity", {}, 35, 122314),
    Caught(
        "vote-by-sid", "InitialHistoryIntegrity", {"crashes": 2, "grain": "coarse"}, 36, 479011, long=True
    ),
    Caught("vote-by-sid", "Agreement", {"transactions": 2, "grain": "coarse"}, 31, 148070, long=True),
    Caught("vote-by-sid", "PrefixConsistency", {"transactions": 2, "grain": "coarse"}, 31, 148070, long=True),
    Caught("vote-by-sid", "PrimaryIntegrity", {"transactions": 2, "grain": "coarse"}, 27, 82602),
    Caught("vote-by-zxid", "P2", {}, 24, 144582, long=True),
    Caught("zxid-without-epoch", "GlobalPrimaryOrder", {}, 22, 19952),
    Caught("accepted-epoch-forgotten", "EpochFiles", {}, 6, 149),
    Caught("accepted-epoch-forgotten", "Leadership2", {}, 13, 1491),
    Caught("earlier-epoch-accepted", "EpochsMonotone", {"partitions": 1}, 21, 127851),
    Caught("acknowledged-before-logged", "CommittedLogDurability", {}, 21, 14998),
    Caught("acknowledged-before-logged", "P1s", {}, 34, 108342),
    Caught("no-trunc", "P2", {}, 36, 138598),
    Caught("recency-unchecked", "ProcessConsistency", {}, 30, 368316, long=True),
    Caught("recency-unchecked", "P1s", {}, 21, 128144, long=True),
    Caught("no-trunc", "ProcessConsistency", {}, 32, 94290, long=True),
    Caught("no-trunc", "TotalOrder", {"transactions": 2, "grain": "coarse"}, 34, 205181, long=True),
    Caught("uptodate-before-quorum", "CommittedLogDurability", {}, 15, 9217),
    Caught("uptodate-forgotten", "Deadlock", {}, 28, 30107),
    Caught("uptodate-forgotten", "Recovery", {}, 1, 45535),
    Caught("uptodate-forgotten", "CatchUp", {}, 1, 45535),
    Caught("uptodate-forgotten", "Progress", {}, 1, 45535),
    Caught(
        "observers-count",
        "CommittedLogDurability",
        {"observers": 1, "grain": "coarse"},
        25,
        472930,
        long=True,
    ),
    Caught("ZOOKEEPER-2172", "ConfigurationCurrent", {}, 28, 13412),
    Caught("ZOOKEEPER-3829", "ChangeEnds", {}, 22, 1991),
    Caught("reconfig-old-quorum-epoch", "Leadership2", {}, 22, 4418249, long=True),
    Caught("reconfig-forgotten", "QuorumsIntersect", {}, 15, 274528, long=True),
    Caught("reconfig-activated-early", "ConfigurationCommitted", {}, 13, 1124),
    Caught("reconfig-not-activated", "ConfigurationCurrent", {}, 23, 22815, long=True),
    Caught("reconfig-stalls-writes", "Progress", {}, 13, 2576, long=True),
    Caught("reconfig-strands-server", "Join", {}, 10, 52922, long=True),
    Caught("reconfig-leader-removed", "ChangeEnds", {}, 12, 429),
    Caught("reconfig-stalls-election", "ElectionTerminates", {}, 10, 4505),
    Caught("reconfig-stalls-election", "Recovery", {}, 10, 4505),
    Caught("reconfig-stalls-promotion", "Progress", {}, 3, 558850, long=True),
    Caught("reconfig-promotes-unlogged", "AckDurability", {}, 12, 31733, long=True),
    Caught("reconfig-promotes-unlogged", "CommittedLogDurability", {}, 18, 146242, long=True),
    Caught("reconfig-joiner-ahead", "Recovery", {}, 19, 508007, long=True),
    Caught("overwritten-snapshot", "P1s", {}, 15, 731553, long=True),
    Caught("overwritten-snapshot", "CommittedLogDurability", {}, 9, 70305, long=True),
    Caught("snapshot-during-shutdown", "P2", {"crashes": 0}, 25, 245444),
    Caught("trunc-after-snap", "P2", {}, 22, 437488),
    Caught("trunc-overwrites-snapshot", "CommittedLogDurability", {}, 16, 280400, long=True),
    Caught("interrupted-trunc-leaves-gap", "LogContiguity", {}, 11, 25997),
    Caught("stale-handler-lowers-epoch", "EpochsMonotone", {}, 15, 18456),
    Caught("failed-write-reuses-epoch", "Leadership2", {}, 17, 18009),
    Caught("failed-write-reuses-epoch", "EpochFiles", {}, 8, 749),
    Caught("failed-write-reuses-epoch", "DurableReply", {}, 6, 194),
    Caught("promoted-observer-truncates", "CommitConsistency", {}, 34, 20968),
    Caught("reconfig-old-quorum-epoch", "EpochReserved", {"crashes": 1}, 13, 55510, long=True),
    Caught("ZOOKEEPER-1783", "ConfigurationCurrent", {}, 12, 1211),
    Caught("ZOOKEEPER-2865", "Join", {}, 13, 4789050, long=True),
    Caught("new-quorum-alone", "QuorumsIntersect", {}, 7, 82),
    Caught("changes-overlap", "OnePendingChange", {}, 8, 161),
    Caught("cut-change-kept", "CutChangeForgotten", {}, 16, 21643),
    Caught("change-without-quorum", "ChangeEnds", {}, 7, 37),
    Caught("value-mangled", "Integrity", {}, 23, 23733),
    Caught("value-mangled", "SameZxid", {}, 19, 9650),
]


@pytest.mark.slow
@pytest.mark.parametrize("row", [row.to_param() for row in CAUGHT])
def test_variant_is_caught(row: Caught) -> None:
    scope = {"release": "fixed", **row.bounds}
    result = check(model, scope, Options(properties=(row.property,), workers=2), variant=row.variant)
    outcome = result.properties[row.property]
    assert (result.verdict, outcome.verdict) == ("violated", "violated")
    assert (outcome.depth, result.distinct_states) == (row.level, row.states)
    assert result.counterexample is not None
    assert result.counterexample.property == row.property


def test_every_bug_and_mutant_is_in_the_table() -> None:
    declared = {(v.name, p) for v in model.variants.values() for p in v.caught_by}
    assert declared == {(row.variant, row.property) for row in CAUGHT}


def test_every_property_catches_something() -> None:
    expected = {p.name for p in model.properties.values() if p.kind is not PropertyKind.GOAL}
    assert expected == {row.property for row in CAUGHT}


@pytest.mark.parametrize("name", SWITCH_SETTINGS)
def test_a_switch_alone_changes_that_switch(name: str) -> None:
    scope = Scope(release="fixed")
    changed = model.variants[name].apply(scope)
    switch = name.split("=", maxsplit=1)[0].replace("-", "_")
    assert replace(changed.switches, **{switch: getattr(scope.switches, switch)}) == scope.switches
