"""Mutants: defects that no release has in its code, injected to show that the properties can fail."""

from __future__ import annotations

from zabcheck.model.zookeeper.catalog.defects import ONE_RECONFIG, Defect, HarmlessMutant
from zabcheck.model.zookeeper.catalog.switches import CommitOrder, VoteOrder

MUTANTS = (
    Defect(
        name="ZOOKEEPER-1783",
        sentence="The first configuration keeps version 0, so a new server keeps the list that it was "
        "started with; fixed before 3.5.0.",
        switches={"numbers_first_list": False},
        needs=ONE_RECONFIG | {"change": "add", "crashes": 0},
        caught_by=("ConfigurationCurrent",),
    ),
    Defect(
        name="ZOOKEEPER-2865",
        sentence="A new server lists one member alone, which is removed and stops: it finds nobody. Any "
        "release does so; since 3.5.4 the manual warns of it.",
        switches={"joiners_list_all": False},
        needs=ONE_RECONFIG | {"change": "replace"},
        caught_by=("Join",),
    ),
    Defect(
        name="new-quorum-alone",
        sentence="A change that is pending needs no quorum of the old configuration.",
        switches={"needs_both_quorums": False},
        needs=ONE_RECONFIG | {"change": "weight", "crashes": 0},
        caught_by=("QuorumsIntersect",),
    ),
    Defect(
        name="changes-overlap",
        sentence="A leader proposes a change while another is pending.",
        switches={"changes_one_at_a_time": False},
        needs=ONE_RECONFIG | {"reconfigurations": 2, "change": "role", "crashes": 0},
        caught_by=("OnePendingChange",),
    ),
    Defect(
        name="cut-change-kept",
        sentence="NEWLEADER does not take back a change that was cut.",
        switches={"takes_back_seen": False},
        needs=ONE_RECONFIG | {"change": "remove"},
        caught_by=("CutChangeForgotten",),
    ),
    Defect(
        name="change-without-quorum",
        sentence="A leader proposes a configuration of which no quorum is there.",
        switches={"awaits_new_quorum": False},
        needs=ONE_RECONFIG | {"change": "remove", "crashes": 0, "absent": 1},
        caught_by=("ChangeEnds",),
    ),
    Defect(
        name="half-is-a-quorum",
        sentence="Half of the servers decide.",
        switches={"half_is_a_quorum": True},
        needs={"servers": 4},
        caught_by=("Leadership1", "Leadership2"),
    ),
    Defect(
        name="silence",
        sentence="A server that has a leader does not answer who looks for one.",
        switches={"answers_candidates": False},
        needs={"election": "fine", "phases": "election"},
        caught_by=("Join", "ElectionTerminates"),
    ),
    Defect(
        name="vote-by-sid",
        sentence="The largest sid wins, whatever its log.",
        switches={"vote_order": VoteOrder.SID, "checks_recency": False},
        caught_by=(
            "LeaderLogCompleteness",
            "P1s",
            "CommittedLogMonotonicity",
            "InitialHistoryIntegrity",
            "PrefixConsistency",
            "Agreement",
            "PrimaryIntegrity",
        ),
    ),
    HarmlessMutant(
        name="commit-in-any-order",
        sentence="A proposal is committed as soon as a quorum has it, even before the one before it.",
        switches={"commit_order": CommitOrder.ANY_ORDER},
        reason="with a fixed set of voters, proposals reach a quorum in zxid order, because each follower "
        "acknowledges them in that order",
    ),
    HarmlessMutant(
        name="recency-unchecked",
        sentence="A leader does not mind followers that know more than it does.",
        switches={"checks_recency": False},
        reason="the check is redundant if the election picks the most recent log of a quorum",
    ),
    Defect(
        name="zxid-without-epoch",
        sentence="A zxid is a number and has no epoch.",
        switches={"zxid_has_epoch": False},
        caught_by=("GlobalPrimaryOrder",),
    ),
    Defect(
        name="accepted-epoch-forgotten",
        sentence="The accepted epoch is not written.",
        switches={"persists_accepted_epoch": False},
        caught_by=("EpochFiles", "Leadership2"),
    ),
    Defect(
        name="earlier-epoch-accepted",
        sentence="A learner stays with a leader whose epoch is earlier than one it accepted.",
        switches={"refuses_earlier_epochs": False},
        needs={"partitions": 1},
        caught_by=("EpochsMonotone",),
    ),
    Defect(
        name="acknowledged-before-logged",
        sentence="A proposal is acknowledged before it is on disk.",
        switches={"logs_before_ack": False},
        caught_by=("CommittedLogDurability", "P1s"),
    ),
    Defect(
        name="no-trunc",
        sentence="A returning server keeps what only it has.",
        switches={"truncs": False, "truncs_inside_window": False, "respects_epochs": False},
        caught_by=("P2", "ProcessConsistency", "TotalOrder"),
    ),
    Defect(
        name="uptodate-before-quorum",
        sentence="A leader calls its epoch established before anybody acknowledged NEWLEADER.",
        switches={"acknowledgement_establishes": False},
        caught_by=("CommittedLogDurability",),
    ),
    Defect(
        name="uptodate-forgotten",
        sentence="Nobody is told that the epoch is established.",
        switches={"announces_establishment": False},
        caught_by=("Deadlock", "Recovery", "Progress", "CatchUp"),
    ),
    Defect(
        name="observers-count",
        sentence="Acknowledgements of observers count towards quorums.",
        switches={"counts_observers": True},
        needs={"observers": 1},
        caught_by=("CommittedLogDurability",),
    ),
    Defect(
        name="value-mangled",
        sentence="A follower logs something else than what was proposed.",
        switches={"logs_what_was_proposed": False},
        caught_by=("Integrity", "SameZxid"),
    ),
)
