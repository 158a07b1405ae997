"""Known bugs in dynamic reconfiguration and rolling restarts. `defects.Bug` documents the fields."""

from __future__ import annotations

from zabcheck.model.zookeeper.catalog.defects import ONE_RECONFIG, Bug, Harm

RECONFIG_BUGS = (
    Bug(
        name="ZOOKEEPER-2172",
        affects="3.5.0-3.5.2",
        harm=Harm.SERVER_FAILS,
        trigger="A server joins while the ensemble is changed, and goes on with the members of before.",
        sentence="COMMITANDACTIVATE between NEWLEADER and UPTODATE commits the change, and does not "
        "activate it.",
        switches={"activates_after_newleader": False},
        needs=ONE_RECONFIG | {"change": "add", "crashes": 0},
        caught_by=("ConfigurationCurrent",),
        source="Learner.syncWithLeader",
    ),
    Bug(
        name="ZOOKEEPER-3829",
        affects="3.5.3-3.5.8, 3.6.0-3.6.1",
        harm=Harm.NO_LEADER,
        trigger="A server is added by a rolling restart, and becomes the leader: it commits nothing.",
        sign="writes that time out while there is a leader.",
        sentence="With reconfig disabled a server keeps its leader's list as the last seen one; when it "
        "leads, it is not in that list, and hands over to nobody.",
        switches={"sees_while_disabled": True},
        needs=ONE_RECONFIG
        | {"change": "add", "change_by": "restart", "servers": 2, "crashes": 0, "epochs": 6},
        caught_by=("ChangeEnds",),
        source="Leader.startZkServer; ZOOKEEPER-3830 ZOOKEEPER-3814 ZOOKEEPER-3842",
    ),
    Bug(
        name="reconfig-forgotten",
        affects="since 3.5.0",
        harm=Harm.WRITE_LOST,
        trigger="A server acknowledges a reconfig, and is restarted twice before it hears of the commit: it "
        "elects a leader of the old members, while the new ones have theirs.",
        sign="two leaders, whose zoo.cfg name different versions.",
        sentence="A start deletes zoo.cfg.dynamic.next, so the next start knows of no pending change, "
        "though it is in the log.",
        switches={"keeps_next_file": False},
        needs=ONE_RECONFIG | {"change": "replace", "crashes": 2, "epochs": 3},
        caught_by=("QuorumsIntersect",),
        source="QuorumPeerMain.runFromConfig, QuorumPeer.setQuorumVerifier",
    ),
    Bug(
        name="reconfig-activated-early",
        affects="since 3.5.0",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A server joins while a reconfig waits for its quorums, and the leader fails: that server "
        "uses members that the others never agreed on.",
        sign='"Follower is ahead of the leader (has a later activated configuration)".',
        sentence="NEWLEADER carries a change that is only proposed, and UPTODATE activates it.",
        switches={"activates_committed_only": False},
        needs=ONE_RECONFIG | {"change": "remove", "crashes": 0},
        caught_by=("ConfigurationCommitted",),
        source="Leader.getQuorumVerifierBytes, Learner.syncWithLeader",
    ),
    Bug(
        name="reconfig-not-activated",
        affects="since 3.5.0",
        harm=Harm.SERVER_FAILS,
        trigger="A server joins while clients write and the ensemble is changed, and goes on with the "
        "members of before.",
        sign="zoo.cfg.dynamic.next stays, and zoo.cfg names an earlier version than /zookeeper/config.",
        sentence="Before UPTODATE, COMMITANDACTIVATE activates a change only if no other proposal waits in "
        "front of it: the rest of ZOOKEEPER-2172.",
        switches={"activates_behind_others": False},
        needs=ONE_RECONFIG | {"transactions": 1, "change": "remove", "crashes": 0},
        caught_by=("ConfigurationCurrent",),
        source="Learner.syncWithLeader",
    ),
    Bug(
        name="reconfig-stalls-writes",
        affects="since 3.5.0",
        harm=Harm.NO_LEADER,
        trigger="A client writes during a reconfig, and a quorum of the old voters stops voting before it "
        "has that write: the leader goes on leading, and commits nothing any more.",
        sign="writes that time out while there is a leader; a restart of the leader ends that.",
        sentence="A proposal behind a change still needs the old quorum after the change is committed.",
        switches={"drops_old_quorum": False},
        needs=ONE_RECONFIG | {"transactions": 1, "change": "role", "servers": 2},
        caught_by=("Progress",),
        source="Leader.propose, Leader.tryToCommit",
    ),
    Bug(
        name="reconfig-strands-server",
        affects="since 3.5.0",
        harm=Harm.SERVER_FAILS,
        trigger="A leader fails in a reconfig that the others never hear of: it cannot join them again.",
        sign="one server stays LOOKING beside a leader that serves; two restarts end that.",
        sentence="To join a leader, a server asks for a quorum of the change that it saw last, too, and may "
        "be needed for that itself.",
        switches={"joins_by_committed": False},
        needs=ONE_RECONFIG | {"change": "remove", "epochs": 5},
        caught_by=("Join",),
        source="FastLeaderElection.getVoteTracker",
    ),
)
