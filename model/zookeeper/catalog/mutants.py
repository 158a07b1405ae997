"""Mutants: defects that no release has in its code, injected to show that the properties can fail."""

from __future__ import annotations

from zabcheck.model.zookeeper.catalog.defects import ONE_RECONFIG, Defect, HarmlessMutant
from zabcheck.model.zookeeper.catalog.switches import CommitOrder, VoteOrder

MUTANTS = (
    Defect(
        name="ZOOKEEPER-1783",
        title="the first configuration keeps version 0",
        sentence="The first configuration keeps version 0, so a joining server keeps the server list that it "
        "started with. This was fixed before 3.5.0.",
        switches={"numbers_first_list": False},
        needs=ONE_RECONFIG | {"change": "add", "crashes": 0},
        caught_by=("ConfigurationCurrent",),
    ),
    Defect(
        name="ZOOKEEPER-2865",
        title="a joining server lists only one member",
        sentence="A joining server lists only one member, and finds no peer once that member is removed and "
        "stopped. This misconfiguration affects every release; the manual has warned of it since 3.5.4.",
        switches={"joiners_list_all": False, "restarts_when_removed": False},
        needs=ONE_RECONFIG | {"change": "replace"},
        caught_by=("Join",),
    ),
    Defect(
        name="new-quorum-alone",
        title="a pending reconfig needs only the new quorum",
        sentence="While a reconfig is pending, decisions need a quorum of the new configuration only.",
        switches={"needs_both_quorums": False},
        needs=ONE_RECONFIG | {"change": "weight", "crashes": 0},
        caught_by=("QuorumsIntersect",),
    ),
    Defect(
        name="changes-overlap",
        title="a leader allows two pending reconfigs",
        sentence="A leader proposes a reconfig while another one is pending.",
        switches={"changes_one_at_a_time": False},
        needs=ONE_RECONFIG | {"reconfigurations": 2, "change": "role", "crashes": 0},
        caught_by=("OnePendingChange",),
    ),
    Defect(
        name="cut-change-kept",
        title="a truncated reconfig stays pending",
        sentence="NEWLEADER does not clear the pending configuration of a truncated reconfig.",
        switches={"takes_back_seen": False},
        needs=ONE_RECONFIG | {"change": "remove"},
        caught_by=("CutChangeForgotten",),
    ),
    Defect(
        name="change-without-quorum",
        title="a reconfig starts without its new quorum",
        sentence="A leader proposes a configuration without being connected to a quorum of its members.",
        switches={"awaits_new_quorum": False},
        needs=ONE_RECONFIG | {"change": "remove", "crashes": 0, "absent": 1},
        caught_by=("ChangeEnds",),
    ),
    Defect(
        name="half-is-a-quorum",
        title="half of the voters count as a quorum",
        sentence="Exactly half of the voters count as a quorum.",
        switches={"half_is_a_quorum": True},
        needs={"servers": 4},
        caught_by=("Leadership1", "Leadership2"),
    ),
    Defect(
        name="silence",
        title="a server with a leader ignores LOOKING servers",
        sentence="A server that has a leader does not reply to LOOKING servers.",
        switches={"answers_candidates": False},
        needs={"election": "fine", "phases": "election"},
        caught_by=("Join", "ElectionTerminates"),
    ),
    Defect(
        name="vote-by-sid",
        title="the highest id wins, whatever its history",
        sentence="The highest server id wins the election, regardless of epochs and zxids.",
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
    Defect(
        name="vote-by-zxid",
        title="the highest zxid wins, whatever its epoch",
        sentence="The highest zxid wins the election, and then the highest server id, regardless of current epochs.",
        switches={"vote_order": VoteOrder.ZXID_SID, "checks_recency": False},
        needs={"crashes": 2, "grain": "coarse", "election": "coarse", "discovery": "coarse"},
        caught_by=("P2",),
    ),
    HarmlessMutant(
        name="commit-in-any-order",
        title="a commit waits for no earlier proposal",
        sentence="A proposal is committed as soon as it has a quorum, even if an earlier one is outstanding.",
        switches={"commit_order": CommitOrder.ANY_ORDER},
        reason="with a fixed set of voters, proposals reach a quorum in zxid order, because each follower "
        "acknowledges them in that order; safety was checked with --transactions 2 --crashes 2 --timeouts 1 "
        "--grain coarse --discovery coarse",
        needs={"transactions": 2, "grain": "coarse"},
    ),
    Defect(
        name="recency-unchecked",
        title="a leader accepts a more recent follower",
        sentence="A leader accepts followers whose history is more recent than its own. A delayed vote can elect such "
        "a leader.",
        switches={"checks_recency": False},
        needs={"election": "abstract", "timeouts": 1, "grain": "coarse"},
        caught_by=("ProcessConsistency", "P1s"),
    ),
    Defect(
        name="zxid-without-epoch",
        title="a zxid is a counter without an epoch",
        sentence="A zxid is a plain counter without an epoch.",
        switches={"zxid_has_epoch": False},
        caught_by=("GlobalPrimaryOrder",),
    ),
    Defect(
        name="accepted-epoch-forgotten",
        title="acceptedEpoch is not written to disk",
        sentence="A server does not persist acceptedEpoch.",
        switches={"persists_accepted_epoch": False},
        caught_by=("EpochFiles", "Leadership2"),
    ),
    Defect(
        name="earlier-epoch-accepted",
        title="a learner accepts a leader of an earlier epoch",
        sentence="A learner accepts a leader whose epoch is lower than its acceptedEpoch.",
        switches={"refuses_earlier_epochs": False, "resigns_for_later_epoch": False},
        needs={"partitions": 1},
        caught_by=("EpochsMonotone",),
    ),
    Defect(
        name="acknowledged-before-logged",
        title="a proposal is acknowledged before it is on disk",
        sentence="A proposal is acknowledged before it is on disk.",
        switches={"logs_before_ack": False},
        caught_by=("CommittedLogDurability", "P1s"),
    ),
    Defect(
        name="no-trunc",
        title="a rejoining server is never sent TRUNC",
        sentence="A rejoining server is never sent TRUNC, and keeps proposals that the leader does not have.",
        switches={"truncs": False, "truncs_inside_window": False, "respects_epochs": False},
        caught_by=("P2", "ProcessConsistency", "TotalOrder"),
    ),
    Defect(
        name="uptodate-before-quorum",
        title="a leader does not wait for ACKs of NEWLEADER",
        sentence="A leader establishes its epoch before any learner has acknowledged NEWLEADER.",
        switches={"acknowledgement_establishes": False},
        caught_by=("CommittedLogDurability",),
    ),
    Defect(
        name="uptodate-forgotten",
        title="a leader never sends UPTODATE",
        sentence="A leader never sends UPTODATE.",
        switches={"announces_establishment": False},
        caught_by=("Deadlock", "Recovery", "Progress", "CatchUp"),
    ),
    Defect(
        name="observers-count",
        title="ACKs from observers count toward quorums",
        sentence="ACKs from observers count toward quorums.",
        switches={"counts_observers": True},
        needs={"observers": 1},
        caught_by=("CommittedLogDurability",),
    ),
    Defect(
        name="value-mangled",
        title="a follower logs another value than was proposed",
        sentence="A follower logs a different value than the one proposed.",
        switches={"logs_what_was_proposed": False},
        caught_by=("Integrity", "SameZxid"),
    ),
)
