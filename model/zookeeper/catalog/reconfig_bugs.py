"""Known bugs in dynamic reconfiguration and rolling restarts. `defects.Bug` documents the fields."""

from __future__ import annotations

from zabcheck.model.zookeeper.catalog.defects import CRASH, ONE_RECONFIG, Bug, Feature, Harm
from zabcheck.model.zookeeper.catalog.versions import TESTED_RELEASES

ONE_PROMOTION = ONE_RECONFIG | {"change": "role", "observers": 1, "start": "serving", "epochs": 3}
START_VOTERS = "start the stopped voters. Do not restart a running server, which risks two leaders"

RECONFIG_BUGS = (
    Bug(
        name="ZOOKEEPER-2172",
        title="a joining server does not activate a reconfig",
        affects="3.5.0-3.5.2",
        harm=Harm.SERVER_FAILS,
        precondition="a server that joins during a reconfig",
        feature=Feature.RECONFIG,
        trigger="A server joins during a reconfig and keeps using the old configuration.",
        sentence="A COMMITANDACTIVATE between NEWLEADER and UPTODATE commits the reconfig without activating it.",
        switches={"activates_after_newleader": False},
        needs=ONE_RECONFIG | {"change": "add", "crashes": 0},
        caught_by=("ConfigurationCurrent",),
        source="Learner.syncWithLeader",
    ),
    Bug(
        name="ZOOKEEPER-3829",
        title="a leader added by rolling restart stalls",
        affects="3.5.3-3.5.8, 3.6.0-3.6.1",
        harm=Harm.NO_LEADER,
        precondition="a leader that was added by a rolling restart",
        trigger="A server that was added by a rolling restart becomes leader and commits nothing.",
        sign="Writes time out although there is a leader.",
        sentence="With reconfig disabled, a server still stores its leader's server list as the last seen "
        "configuration. When it later leads, it is missing from that list and stops committing.",
        switches={"sees_while_disabled": True},
        needs=ONE_RECONFIG
        | {"change": "add", "change_by": "restart", "servers": 2, "crashes": 0, "epochs": 6},
        caught_by=("ChangeEnds",),
        source="Leader.startZkServer; ZOOKEEPER-3830 ZOOKEEPER-3814 ZOOKEEPER-3842",
    ),
    Bug(
        name="reconfig-forgotten",
        title="two restarts lose a pending reconfig",
        affects="since 3.5.0",
        harm=Harm.WRITE_LOST,
        faults=(CRASH, CRASH),
        precondition="a server that restarts twice during a reconfig",
        feature=Feature.RECONFIG,
        trigger="A server acknowledges a reconfig and restarts twice before it learns of the commit. It then helps "
        "the old members elect a leader while the new members have their own.",
        sign="Two leaders whose zoo.cfg files name different configuration versions.",
        sentence="Startup deletes zoo.cfg.dynamic.next, so after a second restart the server ignores the pending "
        "reconfig in its log.",
        switches={"keeps_next_file": False},
        needs=ONE_RECONFIG | {"change": "replace", "crashes": 2, "epochs": 3},
        caught_by=("QuorumsIntersect",),
        source="QuorumPeerMain.runFromConfig, QuorumPeer.setQuorumVerifier",
        reproduced_on=(*TESTED_RELEASES, "3.8.0"),
    ),
    Bug(
        name="reconfig-activated-early",
        title="UPTODATE activates an uncommitted reconfig",
        affects="since 3.5.0",
        harm=Harm.SERVERS_DIVERGE,
        faults=(CRASH,),
        precondition="a server that joins during a reconfig",
        feature=Feature.RECONFIG,
        trigger="A server joins while a reconfig is pending, and the leader fails. That server then uses a "
        "configuration that was never committed.",
        sign='"Follower is ahead of the leader (has a later activated configuration)".',
        sentence="NEWLEADER carries a configuration that is only proposed, and UPTODATE activates it.",
        switches={"activates_committed_only": False},
        needs=ONE_RECONFIG | {"change": "remove", "crashes": 0},
        caught_by=("ConfigurationCommitted",),
        source="Leader.getQuorumVerifierBytes, Learner.syncWithLeader",
        reproduced_on=(*TESTED_RELEASES, "3.8.0"),
    ),
    Bug(
        name="reconfig-not-activated",
        title="a reconfig behind a write is not activated",
        affects="since 3.5.0",
        harm=Harm.SERVER_FAILS,
        precondition="a server that joins during a reconfig and writes",
        feature=Feature.RECONFIG,
        trigger="A server joins during a reconfig while clients write, and keeps using the old configuration.",
        sign="The file zoo.cfg.dynamic.next remains, and zoo.cfg names an older version than /zookeeper/config.",
        sentence="Before UPTODATE, COMMITANDACTIVATE activates a reconfig only if no other proposal is queued ahead "
        "of it. The fix for ZOOKEEPER-2172 misses this case.",
        switches={"activates_behind_others": False},
        needs=ONE_RECONFIG | {"transactions": 1, "change": "remove", "crashes": 0},
        caught_by=("ConfigurationCurrent",),
        source="Learner.syncWithLeader",
        reproduced_on=(*TESTED_RELEASES, "3.8.0"),
    ),
    Bug(
        name="reconfig-stalls-writes",
        title="a write behind a reconfig needs the old quorum",
        affects="since 3.5.0",
        harm=Harm.NO_LEADER,
        faults=(CRASH,),
        precondition="a write during a reconfig",
        feature=Feature.RECONFIG,
        action="if writes hang after a reconfig has committed, restart the leader, once",
        trigger="A client writes during a reconfig, and the old voters lose their quorum before acknowledging that "
        "write. The leader keeps leading but commits nothing more.",
        sign="Writes time out although there is a leader.",
        sentence="A proposal queued behind a reconfig still needs a quorum of the old configuration after the "
        "reconfig is committed.",
        switches={"drops_old_quorum": False},
        needs=ONE_RECONFIG | {"transactions": 1, "change": "role", "servers": 2},
        caught_by=("Progress",),
        source="Leader.propose, Leader.tryToCommit",
        reproduced_on=(*TESTED_RELEASES, "3.8.0"),
    ),
    Bug(
        name="reconfig-strands-server",
        title="a leader whose reconfig failed cannot rejoin",
        affects="since 3.5.0",
        harm=Harm.SERVER_FAILS,
        faults=(CRASH,),
        precondition="a reconfig that only the leader has",
        feature=Feature.RECONFIG,
        trigger="A leader fails with a reconfig that no other server received, and then cannot rejoin the ensemble.",
        sign="One server stays LOOKING while a leader is serving.",
        sentence="To join a leader, a server also requires a quorum of its last seen configuration, which may be "
        "impossible without its own vote.",
        switches={"joins_by_committed": False},
        needs=ONE_RECONFIG | {"change": "remove", "epochs": 5},
        caught_by=("Join",),
        source="FastLeaderElection.getVoteTracker",
        reproduced_on=(*TESTED_RELEASES, "3.8.0"),
    ),
    Bug(
        name="reconfig-leader-removed",
        title="a removed leader is needed but cannot restart",
        affects="since 3.5.0",
        harm=Harm.NO_LEADER,
        faults=(CRASH,),
        precondition="a reconfig that removes the leader of two voters",
        feature=Feature.RECONFIG,
        trigger="The leader of two voters removes itself and crashes at the commit. It cannot restart, and the other "
        "server still needs its vote.",
        sign='"My id … not in the peer list" on the old leader, while the other server stays LOOKING.',
        sentence="A server that is not in its committed configuration refuses to start, even if no other server "
        "knows that the configuration is committed.",
        switches={"restarts_when_removed": False},
        needs=ONE_RECONFIG | {"change": "remove", "servers": 2},
        caught_by=("ChangeEnds",),
        source="QuorumPeer.start",
        reproduced_on=(*TESTED_RELEASES, "3.8.0"),
    ),
    Bug(
        name="reconfig-stalls-election",
        title="voters ignore a joiner's election round",
        affects="since 3.5.4",
        harm=Harm.NO_LEADER,
        faults=(CRASH,),
        precondition="a reconfig that adds a server",
        feature=Feature.RECONFIG,
        action=START_VOTERS,
        trigger="Voters restart while a reconfig adds a server, and need its vote. The joiner is then in a later "
        "election round, which they never reach.",
        sign='"Ignoring notification for non-cluster member sid -9223372036854775808" repeats, and the joiner\'s '
        "votes have a higher round than the voters'.",
        sentence="A joiner votes for no server. The voters drop that vote together with its round, and the joiner "
        "ignores their votes from an earlier round.",
        switches={"takes_joiners_round": False},
        needs=ONE_RECONFIG | {"change": "add", "servers": 1, "election": "fine"},
        caught_by=("ElectionTerminates", "Recovery"),
        source="FastLeaderElection.lookForLeader",
        reproduced_on=("3.8.0", "3.9.5"),
    ),
    Bug(
        name="reconfig-stalls-promotion",
        title="a leader waits for a promoted observer's ACK",
        affects="since 3.5.0",
        harm=Harm.NO_LEADER,
        faults=(CRASH,),
        precondition="a reconfig that promotes an observer",
        feature=Feature.RECONFIG,
        action="start the stopped voter. If writes still hang, restart the leader, once",
        trigger="An observer is promoted, and a follower that the new quorum needs fails before it acknowledges the "
        "change. The leader keeps leading but commits nothing more.",
        sign="Writes time out although there is a leader, and zoo.cfg.dynamic.next remains.",
        sentence="The leader counts the observer toward the quorum of the pending configuration, but sends it no "
        "proposal to acknowledge.",
        switches={"pings_followers_only": False},
        needs=ONE_PROMOTION,
        caught_by=("Progress",),
        source="Leader.lead",
        reproduced_on=("3.8.0", "3.9.5"),
    ),
    Bug(
        name="reconfig-promotes-unlogged",
        title="a promotion commits on too few disks",
        affects="since 3.5.3",
        harm=Harm.SERVER_FAILS,
        faults=(CRASH,),
        precondition="a reconfig that promotes a lagging observer",
        feature=Feature.RECONFIG,
        trigger="A new leader completes the promotion of an observer that lags. Until that server logs the change, it "
        "is committed on fewer disks than a quorum. No lost write is known to follow.",
        sentence="An observer acknowledges NEWLEADER before it logs its DIFF, and that ACK counts toward the quorum of "
        "the configuration that promotes it.",
        switches={"logs_before_promotion": False},
        needs=ONE_PROMOTION,
        caught_by=("AckDurability", "CommittedLogDurability"),
        source="Learner.syncWithLeader, Leader.waitForNewLeaderAck",
        reproduced_on=("3.8.0", "3.9.5"),
    ),
    Bug(
        name="reconfig-joiner-ahead",
        title="a joiner that is ahead blocks the election",
        affects="since 3.5.0",
        harm=Harm.NO_LEADER,
        faults=(CRASH,),
        precondition="a reconfig that adds a server",
        feature=Feature.RECONFIG,
        action=START_VOTERS,
        trigger="The leader fails while a reconfig adds a server, whose epoch or log is ahead of every running "
        "voter's. No leader is elected, although a quorum of each configuration is running.",
        sign="The joiner's votes have a higher n.peerEpoch than the voters', or an equal one and a higher n.zxid. The "
        "stall outlasts the old leader's start if that server lacks the joiner's writes and needs its vote. No "
        "remedy is known, so `fixed` has this bug too.",
        sentence="A joiner cannot lead, and votes for no server with an older history, but a voter that has seen the "
        "reconfig needs its vote.",
        switches={"exempts_joiner_ahead": False},
        needs=ONE_RECONFIG | {"change": "add", "start": "cold"},
        caught_by=("Recovery",),
        source="FastLeaderElection.getInitId",
        reproduced_on=("3.8.0", "3.9.5"),
    ),
)
