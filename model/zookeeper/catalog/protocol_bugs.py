"""Known bugs in election, discovery, synchronization and broadcast. `defects.Bug` documents the fields."""

from __future__ import annotations

from zabcheck.model.zookeeper.catalog.defects import Bug, Harm
from zabcheck.model.zookeeper.catalog.switches import NEWLEADER_STEPS, LogThread, Sync, VoteOrder

PROTOCOL_BUGS = (
    Bug(
        name="ZOOKEEPER-1419",
        affects="3.4.0-3.4.3",
        harm=Harm.NO_LEADER,
        trigger="Two servers have the same last zxid but different epochs, and their votes beat each other.",
        sign='Elections never end, and "Notification time out" repeats in the logs.',
        sentence="With equal zxids, the higher server id wins even if its epoch is lower, so the vote order has a "
        "cycle.",
        switches={"vote_order": VoteOrder.SID_WITHOUT_EPOCH},
        caught_by=("NoVoteCircle",),
    ),
    Bug(
        name="ZOOKEEPER-975",
        affects="up to 3.3",
        harm=Harm.NO_LEADER,
        trigger="A server restarts and considers itself leader while another leader is serving.",
        sentence="An election ends as soon as all voters have voted, even without a quorum for one candidate.",
        switches={"decides_by_quorum": False},
        needs={"election": "fine", "rounds": 2},
        caught_by=("DecisionSupport", "NoFalseElection"),
    ),
    Bug(
        name="ZOOKEEPER-1514",
        affects="up to 3.4.3",
        harm=Harm.NO_LEADER,
        trigger="A server restarts and considers itself leader because of votes from an earlier election.",
        sentence="A server accepts votes for itself as leader from an earlier round.",
        switches={"checks_round": False},
        needs={"election": "fine", "phases": "election", "rounds": 2},
        caught_by=("OwnRound",),
    ),
    Bug(
        name="ZOOKEEPER-3769",
        affects="3.4.0-3.5.7, 3.6.0",
        harm=Harm.SERVER_FAILS,
        trigger="A connection breaks in the middle of a vote, and the receiver takes part in no election until it "
        "is restarted.",
        sign='An exception in WorkerReceiver, with no "Notification" logged after it.',
        sentence="A truncated notification kills the thread that receives votes.",
        switches={"ignores_cut_votes": False},
        needs={"servers": 2, "election": "fine", "phases": "election", "resets": 1},
        caught_by=("Join", "ElectionTerminates"),
        source="FastLeaderElection.WorkerReceiver",
    ),
    Bug(
        name="ZOOKEEPER-335",
        affects="up to 3.3",
        harm=Harm.WRITE_LOST,
        trigger="A new leader fails before other servers follow it, and the next leader reuses its epoch.",
        sentence="A new leader derives its epoch from its own log, and no server persists the epoch that it "
        "accepted.",
        switches={"epoch_files": False, "vote_order": VoteOrder.ZXID_SID},
        caught_by=("Leadership1", "Leadership2"),
    ),
    Bug(
        name="ZOOKEEPER-790",
        affects="up to 3.3.1",
        harm=Harm.WRITE_LOST,
        trigger="A server that lacks writes is elected, gains no followers, and then also wins the next election.",
        sentence="A leader advances its last zxid to the new epoch before it has followers, and so wins later "
        "elections with an outdated log.",
        switches={"leader_zxid_early": True, "epoch_files": False, "vote_order": VoteOrder.ZXID_SID},
        needs={"timeouts": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("LeaderLogCompleteness", "P1s"),
    ),
    Bug(
        name="ZOOKEEPER-2307",
        affects="3.4.0-3.5.7, 3.6.0-3.6.2",
        harm=Harm.SERVER_FAILS,
        trigger="A server fails to write acceptedEpoch, for example on a full disk, and later cannot start.",
        sign='"Unable to load database on disk", with a message that one epoch "is less than" the other.',
        sentence="A server updates acceptedEpoch in memory although the write failed. On rejoining the same leader "
        "it skips the write, so currentEpoch exceeds acceptedEpoch on disk.",
        switches={"writes_epoch_first": False},
        needs={"write_failures": 1},
        caught_by=("EpochFiles",),
        source="QuorumPeer.setAcceptedEpoch",
    ),
    Bug(
        name="ZOOKEEPER-1154",
        affects="up to 3.3.3",
        harm=Harm.FAILED_WRITE_RETURNS,
        trigger="A leader crashes with a write that no other server has, and rejoins after later writes.",
        sentence="A former leader with an uncommitted proposal is sent DIFF without TRUNC if the new leader has "
        "later proposals.",
        switches={"truncs_inside_window": False, "respects_epochs": False},
        needs={"transactions": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("P2", "ProcessConsistency"),
    ),
    Bug(
        name="ZOOKEEPER-1156",
        affects="up to 3.3.3",
        harm=Harm.WRITE_LOST,
        trigger="A rejoining server truncates its log and removes one write too many.",
        sentence="TRUNC removes one transaction too many.",
        switches={"truncs_exactly": False, "respects_epochs": False},
        needs={"transactions": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("ProcessConsistency",),
    ),
    Bug(
        name="ZOOKEEPER-2845",
        affects="3.4.10-3.4.11, 3.5.3",
        harm=Harm.WRITE_LOST,
        trigger="A leader crashes just after a write, and a follower that has the write on disk votes without it.",
        sentence="Logged transactions are not applied at the end of an epoch, so a server votes and is synchronized "
        "by its data tree while its log has more.",
        switches={"fast_forwards": False},
        caught_by=("P1s", "LeaderLogCompleteness", "ProcessConsistency", "P2"),
    ),
    Bug(
        name="ZOOKEEPER-3911",
        affects="3.4.10-3.4.14, 3.5.3-3.5.9, 3.6.0-3.6.2",
        harm=Harm.WRITE_LOST,
        trigger="Servers crash just after a new leader has synchronized them, with none of the synchronized writes "
        "on disk.",
        sentence="After a DIFF, a follower acknowledges NEWLEADER without writing the transactions to disk.",
        switches={"newleader": NEWLEADER_STEPS["3.4.0"]},
        caught_by=("AckDurability", "P1s", "LeaderLogCompleteness"),
    ),
    Bug(
        name="ZOOKEEPER-4643",
        affects="3.5.3-3.8.4, 3.9.0-3.9.1",
        harm=Harm.WRITE_LOST,
        trigger="A follower crashes during synchronization with a new leader, and later leads without the writes "
        "that it was sent.",
        sign="`zabcheck validate` identifies this bug.",
        sentence="A follower writes currentEpoch before the synchronized transactions. After a crash in between, it "
        "wins elections by its epoch but lacks committed transactions.",
        switches={"newleader": (Sync.SNAPSHOT, Sync.EPOCH, Sync.LOG_COMMITTED, Sync.ACK_NEWLEADER)},
        needs={"crashes": 2, "discovery": "coarse"},
        caught_by=("LeaderLogCompleteness", "P1s", "CommittedLogDurability"),
        source="Learner.syncWithLeader; ZOOKEEPER-4785",
    ),
    Bug(
        name="ZOOKEEPER-4646",
        affects="3.5.10, 3.6.3-3.8.4, 3.9.0-3.9.1",
        harm=Harm.WRITE_LOST,
        trigger="Servers crash just after a new leader has synchronized them, before the synchronized writes reach "
        "their disks.",
        sign="`zabcheck validate` identifies this bug.",
        sentence="A follower acknowledges NEWLEADER while the synchronized transactions are still queued for its "
        "log thread.",
        switches={"newleader": (Sync.SNAPSHOT, Sync.QUEUE_ALL, Sync.EPOCH, Sync.ACK_NEWLEADER)},
        caught_by=("CommittedLogDurability", "AckDurability", "P1s", "LeaderLogCompleteness"),
        source="Learner.syncWithLeader; ZOOKEEPER-4785",
    ),
    Bug(
        name="ZOOKEEPER-4685",
        affects="3.5.10, 3.6.3-3.8.4, 3.9.0-3.9.1",
        harm=Harm.NO_LEADER,
        trigger="A new leader needs a lagging follower for its quorum, receives an unexpected ACK from it, and "
        "abandons the epoch.",
        sign='"NEWLEADER ACK from sid … is from a different epoch" in the leader\'s log.',
        sentence="The log thread acknowledges a proposal before the follower acknowledges NEWLEADER, and the leader "
        "mistakes the first ACK for the second.",
        switches={"newleader": NEWLEADER_STEPS["zookeeper-3911"]},
        caught_by=("AckConsistent", "RecoversEventually"),
    ),
    Bug(
        name="ZOOKEEPER-4394",
        affects="3.5.10, 3.6.3-3.9.2",
        harm=Harm.SERVER_FAILS,
        trigger="Clients write while a follower synchronizes. The follower fails and has to rejoin.",
        sign="A NullPointerException in Learner.syncWithLeader in the follower's log.",
        sentence="NEWLEADER clears the follower's pending proposals, so a COMMIT that arrives before UPTODATE has "
        "no matching proposal.",
        switches={"newleader": NEWLEADER_STEPS["zookeeper-4785"]},
        caught_by=("CommitConsistent",),
    ),
    Bug(
        name="ZOOKEEPER-3023",
        affects="up to 3.9.2",
        harm=Harm.STALE_READ,
        trigger="A client reads from a follower that has just joined and has not yet applied all synchronized "
        "writes.",
        sentence="A follower starts serving before it has applied the synchronized transactions.",
        switches={"newleader": NEWLEADER_STEPS["zookeeper-4785"]},
        caught_by=("StateConsistent", "CommitConsistency"),
    ),
    Bug(
        name="ZOOKEEPER-4712",
        affects="3.5.10, 3.6.3-3.9.2",
        harm=Harm.FAILED_WRITE_RETURNS,
        trigger="A follower with a slow disk loses its leader, and afterwards logs a write that the next epoch "
        "discards.",
        sign="`zabcheck validate` reports the resulting log gap as ZOOKEEPER-4541, which has the same fix.",
        sentence="A follower's log thread keeps running after shutdown, and appends proposals from the old epoch to "
        "the log during the new epoch.",
        switches={"log_thread": LogThread.SURVIVES},
        caught_by=("ProcessConsistency", "P2", "MemDisk"),
        source="ZooKeeperServer.shutdown; ZOOKEEPER-4541",
    ),
    Bug(
        name="ZOOKEEPER-5094",
        affects="3.4.10-3.4.14, since 3.5.3",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A follower receives TRUNC and its leader fails. After a later crash, the follower lacks writes.",
        sign='"Truncating log to get in sync with the leader", directly followed by a new election.',
        sentence="Transactions applied between TRUNC and NEWLEADER are only in memory, and stay in the data tree if "
        "the leader fails.",
        switches={"clears_partial_trunc": False},
        needs={"crashes": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("MemDisk", "ProcessConsistency"),
    ),
    Bug(
        name="trunc-of-committed",
        affects="since 3.4.0",
        harm=Harm.WRITE_LOST,
        trigger="A follower reconnects while clients write, and is told to truncate a write that it acknowledged. "
        "The write is lost if the leader crashes before the follower logs it again and the other servers lack it.",
        sign='"Truncating log to get in sync with the leader" while clients write. `zabcheck validate` identifies '
        "this bug.",
        sentence="The leader sends TRUNC for any transaction that is not in its committedLog, even one that is "
        "committed but not yet applied, or whose ACK it has counted. The transaction is resent at once, but until "
        "the follower logs it again, the commit relies on a copy that is not on disk.",
        switches={"spares_committed": False},
        caught_by=("CommittedLogDurability", "P1s"),
        source="LearnerHandler.syncFollower, FinalRequestProcessor",
        reproduced_on=("3.8.0", "3.9.4", "3.9.5"),
    ),
    Bug(
        name="epoch-strands-server",
        affects="since 3.4.0",
        harm=Harm.SERVER_FAILS,
        trigger="A server is elected twice, and each time fails or is cut off just after it chooses its epoch. The "
        "others establish a lower epoch, and the server cannot join them until the next election.",
        sign='One server logs "Leaders epoch, … is less than accepted epoch" many times per second while a leader is '
        "serving. Restarting the leader clears the problem.",
        sentence="A leader keeps its epoch although a learner reports a later accepted epoch in FOLLOWERINFO. The "
        "learner refuses the leader, finds it again in the next election, and never receives a committed write.",
        switches={"resigns_for_later_epoch": False},
        needs={"crashes": 2, "transactions": 0, "grain": "coarse"},
        caught_by=("CatchUp",),
        source="Leader.getEpochToPropose, Learner.registerWithLeader",
        reproduced_on=("3.8.0", "3.9.5"),
    ),
    Bug(
        name="ZOOKEEPER-3642",
        affects="3.4.10-3.4.14, 3.5.3-3.5.9, 3.6.0-3.6.2",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A leader crashes while it sends a snapshot. After a later restart, the follower lacks writes.",
        sign='"Getting a snapshot from leader", directly followed by a new election.',
        sentence="The data tree from an unfinished SNAP stays in memory but not on disk, and the next leader "
        "considers the follower up to date.",
        switches={"clears_partial_snap": False},
        needs={"window": 1},
        caught_by=("MemDisk",),
    ),
    Bug(
        name="ZOOKEEPER-2355",
        affects="up to 3.4.10, 3.5.0-3.5.3",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A connection breaks during synchronization. The follower then lacks writes and keeps deleted "
        "znodes.",
        sentence="On DIFF, a follower advances its last zxid before the missing transactions arrive.",
        switches={"diff_sets_zxid": True},
        caught_by=("MemDisk", "CommittedEventually"),
    ),
    Bug(
        name="ZOOKEEPER-4925",
        affects="3.9.3",
        harm=Harm.WRITE_LOST,
        trigger="A follower that received writes during synchronization becomes leader, and omits them when it "
        "synchronizes other servers.",
        sentence="Transactions that a follower applies during synchronization are not added to its committedLog.",
        switches={"sync_feeds_committed_log": False},
        needs={"crashes": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("CommittedLogDurability",),
    ),
    Bug(
        name="ZOOKEEPER-4882",
        affects="since 3.4.0",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A disk write fails once. After a later restart, the server lacks writes.",
        sign='"Severe unrecoverable error" from a SyncThread.',
        sentence="A server fails to log a transaction that it has already applied, and rejoins as if the "
        "transaction were on disk.",
        switches={"stops_when_log_fails": False},
        needs={"transactions": 2, "write_failures": 1, "crashes": 0, "discovery": "coarse"},
        caught_by=("LogContiguity",),
    ),
    Bug(
        name="ZOOKEEPER-1653",
        affects="3.4.0-3.4.5",
        harm=Harm.SERVER_FAILS,
        trigger="A server crashes while it joins a new epoch, and cannot restart.",
        sign='"The current epoch … is older than the last zxid".',
        sentence="A server that crashed between writing the snapshot and writing currentEpoch refuses to start.",
        switches={"epoch_marker": False},
        needs={"window": 1},
        caught_by=("EpochFiles",),
    ),
    Bug(
        name="ZOOKEEPER-2354",
        affects="since 3.5.0",
        harm=Harm.SERVER_FAILS,
        trigger="A server crashes while it joins a new epoch, and cannot restart.",
        sign='"The current epoch … is older than the last zxid".',
        sentence="A server that crashed between writing the synchronized transactions and writing currentEpoch "
        "refuses to start. This is ZOOKEEPER-1653, whose fix is only in 3.4. The fix for ZOOKEEPER-4269 covers only "
        "a crash during the currentEpoch write.",
        switches={"epoch_marker": False},
        needs={"window": 1},
        caught_by=("EpochFiles",),
        source="QuorumPeer.loadDataBase",
        reproduced_on=("3.6.2", "3.6.3", "3.8.0", "3.9.4"),
    ),
    Bug(
        name="ZOOKEEPER-1277",
        affects="up to 3.3.4, 3.4.0-3.4.3",
        harm=Harm.NO_LEADER,
        trigger="After 4,294,967,295 writes in one epoch, servers stop serving until they are restarted.",
        sign="A zxid that ends in ffffffff.",
        sentence="The zxid counter overflows into the epoch.",
        switches={"guards_rollover": False},
        needs={"counter": 1, "transactions": 2},
        caught_by=("LogContiguity",),
    ),
    Bug(
        name="ZOOKEEPER-962",
        affects="up to 3.3",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A follower joins while clients write, and misses some of those writes.",
        sentence="A joining learner is not sent the leader's outstanding proposals.",
        switches={"forwards_outstanding": False},
        needs={"transactions": 2},
        caught_by=("ProposalConsistent", "CommitConsistent"),
    ),
    Bug(
        name="ZOOKEEPER-1136",
        affects="up to 3.3",
        harm=Harm.WRITE_LOST,
        trigger="Servers crash after joining a new leader, having acknowledged writes that they had not yet "
        "received.",
        sentence="NEWLEADER overtakes the queued synchronization packets, so a follower acknowledges it before "
        "receiving the transactions.",
        switches={"queues_newleader": False},
        caught_by=("CommittedLogDurability", "P1s", "LeaderLogCompleteness"),
    ),
    Bug(
        name="ZOOKEEPER-1551",
        affects="3.4.0-3.4.5",
        harm=Harm.SERVERS_DIVERGE,
        trigger="An observer joins while clients write. After a restart, it lacks those writes.",
        sentence="An observer applies transactions that arrive between NEWLEADER and UPTODATE without logging them.",
        switches={"logs_informs": False},
        needs={"observers": 1, "grain": "coarse", "discovery": "coarse"},
        caught_by=("MemDisk",),
    ),
    Bug(
        name="ZOOKEEPER-1549",
        affects="3.4.0-3.4.5, since 3.5.0",
        harm=Harm.FAILED_WRITE_RETURNS,
        trigger="A leader crashes with a write that no other server has, is briefly re-elected, and rejoins after "
        "the others have discarded the write.",
        sign='"Digests are not matching" (3.6 and later). Only this server returns the write.',
        sentence="A new leader saves a snapshot that contains an uncommitted transaction, and a later TRUNC "
        "truncates the log but not the snapshot.",
        switches={"truncs_snapshots": False},
        needs={"storage": "fine", "crashes": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("P2",),
        source="ZooKeeperServer.loadData, ZKDatabase.truncateLog; ZOOKEEPER-1558",
    ),
    Bug(
        name="ZOOKEEPER-2418",
        affects="3.5.0-3.5.10",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A follower that is far behind is synchronized from the leader's transaction log, and misses some "
        "writes.",
        sentence="A leader sends its transaction log and then its committedLog even if there is a gap between them.",
        switches={"joins_log": False},
        needs={
            "storage": "fine",
            "window": 1,
            "transactions": 2,
            "observers": 1,
            "crashes": 0,
            "epochs": 2,
            "discovery": "coarse",
        },
        caught_by=("ProposalConsistent", "LogContiguity"),
        source="LearnerHandler.syncFollower",
    ),
    Bug(
        name="ZOOKEEPER-2846",
        affects="since 3.5.0",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A leader that once received a snapshot synchronizes other servers from its transaction log, which "
        "has a gap.",
        sign="None known. Setting -Dzookeeper.snapshotSizeFactor=-1 avoids the bug.",
        sentence="A leader that was once synchronized by SNAP sends its transaction log as if the log had no gap.",
        switches={"sends_whole_log": False},
        needs={"storage": "fine", "window": 1, "transactions": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("ProposalConsistent", "LogContiguity", "LocalPrimaryOrder"),
        source="LearnerHandler.syncFollower",
    ),
)
