"""Known bugs in election, discovery, synchronization and broadcast. `defects.Bug` documents the fields."""

from __future__ import annotations

from zabcheck.model.zookeeper.catalog.defects import Bug, Harm
from zabcheck.model.zookeeper.catalog.switches import NEWLEADER_STEPS, LogThread, Sync, VoteOrder

PROTOCOL_BUGS = (
    Bug(
        name="ZOOKEEPER-1419",
        affects="3.4.0-3.4.3",
        harm=Harm.NO_LEADER,
        trigger="Two servers have the same history and have seen different epochs: their votes go round in "
        "a circle.",
        sign='elections that do not end, and "Notification time out" again and again.',
        sentence="Votes compare in a circle: a larger sid wins over an equal zxid even if its epoch is "
        "earlier.",
        switches={"vote_order": VoteOrder.SID_WITHOUT_EPOCH},
        caught_by=("NoVoteCircle",),
    ),
    Bug(
        name="ZOOKEEPER-975",
        affects="up to 3.3",
        harm=Harm.NO_LEADER,
        trigger="A server restarts, and takes itself for the leader while there is another one.",
        sentence="An election ends as soon as every voter has voted, whatever they voted: a server that "
        "restarts elects itself.",
        switches={"decides_by_quorum": False},
        needs={"election": "fine", "rounds": 2},
        caught_by=("DecisionSupport", "NoFalseElection"),
    ),
    Bug(
        name="ZOOKEEPER-1514",
        affects="up to 3.4.3",
        harm=Harm.NO_LEADER,
        trigger="A server restarts, and takes itself for the leader by votes of an earlier election.",
        sentence="A server takes itself for the leader by votes of an earlier round.",
        switches={"checks_round": False},
        needs={"election": "fine", "phases": "election", "rounds": 2},
        caught_by=("OwnRound",),
    ),
    Bug(
        name="ZOOKEEPER-3769",
        affects="3.4.0-3.5.7, 3.6.0",
        harm=Harm.SERVER_FAILS,
        trigger="A connection breaks in the middle of a vote: the server takes part in no election until it "
        "is restarted.",
        sign='an exception of a WorkerReceiver, and no "Notification" after it.',
        sentence="Half a notification ends the thread that receives them: the server never takes part in an "
        "election again.",
        switches={"ignores_cut_votes": False},
        needs={"servers": 2, "election": "fine", "phases": "election", "resets": 1},
        caught_by=("Join", "ElectionTerminates"),
        source="FastLeaderElection.WorkerReceiver",
    ),
    Bug(
        name="ZOOKEEPER-335",
        affects="up to 3.3",
        harm=Harm.WRITE_LOST,
        trigger="A new leader fails before others follow it, and the next one uses its epoch again.",
        sentence="A new leader takes the epoch after the last one in its own log, and nobody remembers "
        "which epoch was promised.",
        switches={"epoch_files": False, "vote_order": VoteOrder.ZXID_SID},
        caught_by=("Leadership1", "Leadership2"),
    ),
    Bug(
        name="ZOOKEEPER-790",
        affects="up to 3.3.1",
        harm=Harm.WRITE_LOST,
        trigger="A server that lacks writes is elected, has no followers, and wins the next election all "
        "the same.",
        sentence="A leader calls itself complete up to its new epoch before anybody follows, and so wins "
        "elections it should lose.",
        switches={"leader_zxid_early": True, "epoch_files": False, "vote_order": VoteOrder.ZXID_SID},
        needs={"timeouts": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("LeaderLogCompleteness", "P1s"),
    ),
    Bug(
        name="ZOOKEEPER-2307",
        affects="3.4.0-3.5.7, 3.6.0-3.6.2",
        harm=Harm.SERVER_FAILS,
        trigger="A server cannot write its accepted epoch, as on a full disk: later it does not start.",
        sign='"Unable to load database on disk", and one epoch "is less than" the other.',
        sentence="A server uses an epoch that it could not write to its file: when it joins the same "
        "leader again, nothing is written, and its current epoch overtakes the accepted one.",
        switches={"writes_epoch_first": False},
        needs={"write_failures": 1},
        caught_by=("EpochFiles",),
        source="QuorumPeer.setAcceptedEpoch",
    ),
    Bug(
        name="ZOOKEEPER-1154",
        affects="up to 3.3.3",
        harm=Harm.FAILED_WRITE_RETURNS,
        trigger="A leader crashes with a write that nobody else has, and comes back when there are later "
        "ones.",
        sentence="A proposal that only an old leader has is left where the new leader has later ones: DIFF "
        "without TRUNC.",
        switches={"truncs_inside_window": False, "respects_epochs": False},
        needs={"transactions": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("P2", "ProcessConsistency"),
    ),
    Bug(
        name="ZOOKEEPER-1156",
        affects="up to 3.3.3",
        harm=Harm.WRITE_LOST,
        trigger="A server that returns cuts its log, and takes off one write too many.",
        sentence="TRUNC removes one transaction too many.",
        switches={"truncs_exactly": False, "respects_epochs": False},
        needs={"transactions": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("ProcessConsistency",),
    ),
    Bug(
        name="ZOOKEEPER-2845",
        affects="3.4.10-3.4.11, 3.5.3",
        harm=Harm.WRITE_LOST,
        trigger="A leader crashes just after a write: the follower that has it on disk votes as if it had "
        "not.",
        sentence="The tree stays behind the log at the end of an epoch: the server votes, and is "
        "synchronized, by what it has applied, and keeps on disk what it has only logged.",
        switches={"fast_forwards": False},
        caught_by=("P1s", "LeaderLogCompleteness", "ProcessConsistency", "P2"),
    ),
    Bug(
        name="ZOOKEEPER-3911",
        affects="3.4.10-3.4.14, 3.5.3-3.5.9, 3.6.0-3.6.2",
        harm=Harm.WRITE_LOST,
        trigger="Servers crash just after a new leader has synchronized them: nothing of that was on their "
        "disks.",
        sentence="NEWLEADER is acknowledged after a DIFF with nothing of it on disk.",
        switches={"newleader": NEWLEADER_STEPS["3.4.0"]},
        caught_by=("AckDurability", "P1s", "LeaderLogCompleteness"),
    ),
    Bug(
        name="ZOOKEEPER-4643",
        affects="3.5.3-3.8.4, 3.9.0-3.9.1",
        harm=Harm.WRITE_LOST,
        trigger="A follower crashes while a new leader synchronizes it, and leads later without the writes "
        "it was to get.",
        sign="zabcheck validate names it.",
        sentence="The current epoch is written before the transactions of the sync: a crash between leaves "
        "a server that wins by its epoch and lacks what was committed.",
        switches={"newleader": (Sync.SNAPSHOT, Sync.EPOCH, Sync.LOG_COMMITTED, Sync.ACK_NEWLEADER)},
        needs={"crashes": 2, "discovery": "coarse"},
        caught_by=("LeaderLogCompleteness", "P1s", "CommittedLogDurability"),
    ),
    Bug(
        name="ZOOKEEPER-4646",
        affects="3.5.10, 3.6.3-3.8.4, 3.9.0-3.9.1",
        harm=Harm.WRITE_LOST,
        trigger="Servers crash just after a new leader has synchronized them: the writes were not on their "
        "disks yet.",
        sign="zabcheck validate names it.",
        sentence="NEWLEADER is acknowledged while the transactions of the sync wait in the queue of the log "
        "thread.",
        switches={"newleader": (Sync.SNAPSHOT, Sync.QUEUE_ALL, Sync.EPOCH, Sync.ACK_NEWLEADER)},
        caught_by=("CommittedLogDurability", "AckDurability", "P1s", "LeaderLogCompleteness"),
    ),
    Bug(
        name="ZOOKEEPER-4685",
        affects="3.5.10, 3.6.3-3.8.4, 3.9.0-3.9.1",
        harm=Harm.NO_LEADER,
        trigger="A new leader needs a follower that lacks writes: it takes the wrong answer from it, gives "
        "up, and the election begins again.",
        sign='"NEWLEADER ACK from sid … is from a different epoch" in the log of the leader.',
        sentence="The log thread acknowledges a proposal before NEWLEADER is acknowledged, and the leader "
        "takes the one for the other.",
        switches={"newleader": NEWLEADER_STEPS["zookeeper-3911"]},
        caught_by=("AckConsistent", "RecoversEventually"),
    ),
    Bug(
        name="ZOOKEEPER-4394",
        affects="3.5.10, 3.6.3-3.9.2",
        harm=Harm.SERVER_FAILS,
        trigger="Clients write while a follower joins: it fails, and joins once more.",
        sign="a NullPointerException in Learner.syncWithLeader, in the log of the follower.",
        sentence="NEWLEADER empties the list of proposals, and a COMMIT before UPTODATE finds none: the "
        "follower fails.",
        switches={"newleader": NEWLEADER_STEPS["zookeeper-4785"]},
        caught_by=("CommitConsistent",),
    ),
    Bug(
        name="ZOOKEEPER-3023",
        affects="up to 3.9.2",
        harm=Harm.STALE_READ,
        trigger="A client reads from a follower that has just joined, and has not applied all that it was "
        "sent.",
        sentence="A follower says that it serves before it has applied what it was synchronized with.",
        switches={"newleader": NEWLEADER_STEPS["zookeeper-4785"]},
        caught_by=("StateConsistent", "CommitConsistency"),
    ),
    Bug(
        name="ZOOKEEPER-4712",
        affects="3.5.10, 3.6.3-3.9.2",
        harm=Harm.FAILED_WRITE_RETURNS,
        trigger="A follower with a slow disk loses its leader: what it still writes to its log can be a "
        "write that failed.",
        sign="zabcheck validate names it where a log has a gap, as ZOOKEEPER-4541, which has the same fix.",
        sentence="The log thread of a follower outlives its server, and writes proposals of the old epoch "
        "into the log of the new one.",
        switches={"log_thread": LogThread.SURVIVES},
        caught_by=("ProcessConsistency", "P2", "MemDisk"),
        source="ZooKeeperServer.shutdown; ZOOKEEPER-4541",
    ),
    Bug(
        name="ZOOKEEPER-5094",
        affects="3.4.10-3.4.14, since 3.5.3",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A follower is told to cut its log, its leader fails, and it crashes later: then it lacks "
        "writes.",
        sign='"Truncating log to get in sync with the leader", and a new election right after it.',
        sentence="What was applied after a TRUNC and before NEWLEADER is only in memory, and is kept when "
        "that leader fails.",
        switches={"clears_partial_trunc": False},
        needs={"crashes": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("MemDisk", "ProcessConsistency"),
    ),
    Bug(
        name="trunc-of-committed",
        affects="since 3.4.0",
        harm=Harm.WRITE_LOST,
        trigger="A follower comes back while clients write, has to cut what was just committed, and a "
        "server crashes before it has that again.",
        sign='zabcheck validate names it; "Truncating log to get in sync with the leader" while clients '
        "write.",
        sentence="A returning follower is told to cut what the leader's committedLog does not have, even if "
        "the leader has counted its acknowledgement or committed the transaction and not applied "
        "it yet. The transaction is sent again at once, but until it is written, one copy less is "
        "on disk than the commit relies on.",
        switches={"spares_committed": False},
        caught_by=("CommittedLogDurability", "P1s"),
        source="LearnerHandler.syncFollower, FinalRequestProcessor; reproduced on servers of 3.8.0 and 3.9.4",
    ),
    Bug(
        name="ZOOKEEPER-3642",
        affects="3.4.10-3.4.14, 3.5.3-3.5.9, 3.6.0-3.6.2",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A leader crashes while it sends a snapshot, and the follower restarts later: then it lacks "
        "writes.",
        sign='"Getting a snapshot from leader", and a new election right after it.',
        sentence="A tree from an unfinished SNAP is kept in memory, and the next leader finds nothing to "
        "add to it.",
        switches={"clears_partial_snap": False},
        needs={"window": 1},
        caught_by=("MemDisk",),
    ),
    Bug(
        name="ZOOKEEPER-2355",
        affects="up to 3.4.10, 3.5.0-3.5.3",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A connection breaks while a follower is synchronized: it lacks writes, and keeps nodes "
        "that were deleted.",
        sentence="DIFF makes a follower call itself complete before it has got what it lacks.",
        switches={"diff_sets_zxid": True},
        caught_by=("MemDisk",),
    ),
    Bug(
        name="ZOOKEEPER-4925",
        affects="3.9.3",
        harm=Harm.WRITE_LOST,
        trigger="A follower that was synchronized with some writes leads, and leaves them out when it "
        "synchronizes others.",
        sentence="What a follower applied while synchronizing is missing from what it sends on when it "
        "leads.",
        switches={"sync_feeds_committed_log": False},
        needs={"crashes": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("CommittedLogDurability",),
    ),
    Bug(
        name="ZOOKEEPER-4882",
        affects="since 3.4.0",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A disk fails for a moment, and the server restarts later: then it lacks writes.",
        sign='"Severe unrecoverable error" of a SyncThread.',
        sentence="A log fails to write a record that is applied already: the server joins again as if it "
        "had it on disk.",
        switches={"stops_when_log_fails": False},
        needs={"transactions": 2, "write_failures": 1, "crashes": 0, "discovery": "coarse"},
        caught_by=("LogContiguity",),
    ),
    Bug(
        name="ZOOKEEPER-1653",
        affects="3.4.0-3.4.5",
        harm=Harm.SERVER_FAILS,
        trigger="A server crashes as it begins an epoch, and does not start again.",
        sign='"The current epoch … is older than the last zxid".',
        sentence="A server that crashed between the snapshot and the current epoch refuses to start.",
        switches={"epoch_marker": False},
        needs={"window": 1},
        caught_by=("EpochFiles",),
    ),
    Bug(
        name="ZOOKEEPER-2354",
        affects="3.5.0-3.5.9, 3.6.0-3.6.2, 3.7.0",
        harm=Harm.SERVER_FAILS,
        trigger="A server crashes as it begins an epoch, and does not start again.",
        sign='"The current epoch … is older than the last zxid".',
        sentence="A server that crashed between the snapshot and the current epoch refuses to start: "
        "ZOOKEEPER-1653 again, in lines that never got what fixed it in 3.4.6.",
        switches={"epoch_marker": False},
        needs={"window": 1},
        caught_by=("EpochFiles",),
        source="QuorumPeer.loadDataBase",
    ),
    Bug(
        name="ZOOKEEPER-1277",
        affects="up to 3.3.4, 3.4.0-3.4.3",
        harm=Harm.NO_LEADER,
        trigger="After 4,294,967,295 writes of one leader, servers stop serving until they are restarted.",
        sign="zxids that end in ffffffff.",
        sentence="The counter of the zxid runs over into the epoch.",
        switches={"guards_rollover": False},
        needs={"counter": 1, "transactions": 2},
        caught_by=("LogContiguity",),
    ),
    Bug(
        name="ZOOKEEPER-962",
        affects="up to 3.3",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A follower joins while clients write, and misses some of that.",
        sentence="A learner that joins is not sent what is proposed and not committed yet.",
        switches={"forwards_outstanding": False},
        needs={"transactions": 2},
        caught_by=("ProposalConsistent", "CommitConsistent"),
    ),
    Bug(
        name="ZOOKEEPER-1136",
        affects="up to 3.3",
        harm=Harm.WRITE_LOST,
        trigger="Servers crash that had joined a new leader: they had confirmed what they had not received.",
        sentence="NEWLEADER is sent at once and overtakes what it should be the end of: it is acknowledged "
        "with nothing received.",
        switches={"queues_newleader": False},
        caught_by=("CommittedLogDurability", "P1s", "LeaderLogCompleteness"),
    ),
    Bug(
        name="ZOOKEEPER-1551",
        affects="3.4.0-3.4.5",
        harm=Harm.SERVERS_DIVERGE,
        trigger="An observer joins while clients write, and restarts: then it lacks writes.",
        sentence="An observer applies what comes between NEWLEADER and UPTODATE and does not log it.",
        switches={"logs_informs": False},
        needs={"observers": 1, "grain": "coarse", "discovery": "coarse"},
        caught_by=("MemDisk",),
    ),
    Bug(
        name="ZOOKEEPER-1549",
        affects="3.4.0-3.4.5, since 3.5.0",
        harm=Harm.FAILED_WRITE_RETURNS,
        trigger="A leader crashes with a write that nobody else has, leads again for a moment, and comes "
        "back later.",
        sign='"Digests are not matching" (3.6 and later), and clients read it from this server alone.',
        sentence="A new leader saves a snapshot of what nobody else has, and TRUNC cuts its log later, not "
        "the snapshot.",
        switches={"truncs_snapshots": False},
        needs={"storage": "fine", "crashes": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("P2",),
        source="ZooKeeperServer.loadData, ZKDatabase.truncateLog; ZOOKEEPER-1558",
    ),
    Bug(
        name="ZOOKEEPER-2418",
        affects="3.5.0-3.5.10",
        harm=Harm.SERVERS_DIVERGE,
        trigger="A follower was away for long, and is synchronized from a log on disk: some writes are left "
        "out.",
        sentence="A leader whose log on disk ends before the proposals it keeps begin sends both, without "
        "what is between.",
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
        trigger="A leader that once received a snapshot synchronizes others from its log on disk, which has "
        "a gap.",
        sign="none are known; -Dzookeeper.snapshotSizeFactor=-1 avoids it.",
        sentence="A leader that was once synchronized with SNAP sends its log on disk as if nothing were "
        "missing in it.",
        switches={"sends_whole_log": False},
        needs={"storage": "fine", "window": 1, "transactions": 2, "grain": "coarse", "discovery": "coarse"},
        caught_by=("ProposalConsistent", "LogContiguity", "LocalPrimaryOrder"),
        source="LearnerHandler.syncFollower",
    ),
)
