"""The catalog of properties: the name, definition and source of each.

Models check a property on states and steps, and the trace validator checks it on recordings of real servers. Both
take its description from here. ``fault`` states the consequence of a violation, as a phrase that follows "can".
"""

from __future__ import annotations

from zabcheck.checker import Entry, Glossary

PROPERTIES = {
    # Delivery: the atomic broadcast properties of the Zab paper
    "Integrity": Entry(
        "A server delivers only what a leader has broadcast.",
        source="paper, integrity; Remix I-2",
        fault="deliver what no leader has broadcast",
    ),
    "Agreement": Entry(
        "Of any two servers, one has delivered all that the other has delivered.",
        source="paper, agreement; Remix I-3",
        fault="deliver different transactions on two servers",
    ),
    "TotalOrder": Entry(
        "All servers that deliver a transaction delivered the same ones before it.",
        source="paper, total order; Remix I-4",
        fault="deliver two transactions in another order on another server",
    ),
    "LocalPrimaryOrder": Entry(
        "A transaction is delivered after all that its leader broadcast before it.",
        source="paper, local primary order; Remix I-5",
        fault="deliver transactions in another order than their leader broadcast them",
    ),
    "GlobalPrimaryOrder": Entry(
        "Transactions of earlier epochs are delivered before those of later ones.",
        source="paper, global primary order; Remix I-6",
        fault="deliver a transaction of a later epoch before one of an earlier epoch",
    ),
    "PrimaryIntegrity": Entry(
        "A leader has delivered, before it first broadcasts, all that anyone delivers of earlier epochs.",
        source="paper, primary integrity; Remix I-7",
        fault="have a leader that lacks what others deliver of earlier epochs",
    ),
    "PrefixConsistency": Entry(
        "The sequences that two servers have delivered are equal as far as both go.",
        source="Zab.tla PrefixConsistency",
        fault="deliver different histories on two servers",
    ),
    # Client recipes
    "MutualExclusion": Entry(
        "No two clients hold the same lock, or are master, in sessions that are open.",
        fault="let two clients hold the same lock",
    ),
    "Fencing": Entry(
        "Nobody uses what is protected after somebody who got the right later.",
        source="Kleppmann 2016",
        fault="let a client use what is protected after somebody newer has",
    ),
    "NobodyTwice": Entry(
        "No session has two nodes of one name in the line for a lock.",
        fault="let a session wait in line behind itself",
    ),
    "NoHerd": Entry(
        "A deletion wakes one client at most.",
        fault="wake several clients by one deletion",
    ),
    "FirstInFirstOut": Entry(
        "Nobody is served after somebody who came later, while the session is open.",
        fault="serve somebody after one who came later",
    ),
    "UniqueNames": Entry(
        "No two clients get the same name.",
        fault="give two clients the same name",
    ),
    "NoWayBack": Entry(
        "Nobody goes back to an older configuration.",
        fault="take a client back to an older configuration",
    ),
    "LastValue": Entry(
        "Everybody ends with the configuration that was published last.",
        fault="leave a client with an older configuration for good",
    ),
    "NobodyPassesEarly": Entry(
        "Nobody passes a barrier before everybody has registered.",
        fault="let a client pass the barrier before everybody has registered",
    ),
    "LeaveTogether": Entry(
        "Nobody has left a double barrier before everybody has entered, but for those whose session has "
        "ended.",
        fault="let a client leave the barrier before everybody has entered",
    ),
    "OneCollector": Entry(
        "No source of logs is collected by two clients in sessions that are open.",
        fault="let two clients collect the same source of logs",
    ),
    "AllCollected": Entry(
        "Every source of logs is collected, when nothing more goes wrong.",
        fault="leave a source of logs that nobody collects",
    ),
    "EverybodyDone": Entry(
        "Every client gets what it waits for and ends, when nothing more goes wrong.",
        fault="leave a client waiting for ever",
    ),
    "AllReturn": Entry(
        "All clients come to their end without an error.",
        fault="end a client with an error",
    ),
    "ReadersShare": Entry("Two clients hold a lock at once to read."),
    # Weaker forms, as stated in Zab.tla
    "PublishedIntegrity": Entry(
        "Integrity, of followers only.",
        source="Zab.tla Integrity",
        fault="deliver on a follower what no leader has broadcast",
    ),
    "PublishedAgreement": Entry(
        "Agreement, between followers only.",
        source="Zab.tla Agreement",
        fault="deliver different transactions on two followers",
    ),
    "PublishedTotalOrder": Entry(
        "Total order, between servers that have delivered two transactions or more.",
        source="Zab.tla TotalOrder",
        fault="deliver two transactions in another order on another server",
    ),
    "PublishedLocalPrimaryOrder": Entry(
        "Local primary order for some a and b, possibly the same: vacuously true.",
        source="Zab.tla LocalPrimaryOrder",
        fault="deliver transactions in another order than their leader broadcast them",
    ),
    "PublishedPrimaryIntegrity": Entry(
        "Primary integrity, between a leader and its follower that both broadcast.",
        source="Zab.tla PrimaryIntegrity",
        fault="have a leader that lacks what a follower delivers",
    ),
    # Durability: committed transactions survive, and discarded proposals never reappear
    "P1s": Entry(
        "A committed transaction is in the initial history of every later epoch.",
        source="paper, l.1.2; the first guarantee",
        fault="lose a committed transaction",
    ),
    "P2": Entry(
        "A proposal that a later epoch began without is discarded, never delivered.",
        source="paper, f.2.1; the second guarantee; ZOOKEEPER-1154",
        fault="deliver a proposal that a later epoch had discarded",
    ),
    "InitialHistoryIntegrity": Entry(
        "The initial history of an epoch begins with that of each earlier epoch.",
        source="paper, initial history integrity; Remix I-8",
        fault="establish an epoch without what earlier epochs had",
    ),
    "CommitConsistency": Entry(
        "A server that serves in an epoch has delivered the epoch's initial history.",
        source="Remix I-9",
        fault="let a server serve that lacks what its epoch began with",
    ),
    "LeaderLogCompleteness": Entry(
        "A leader that a quorum accepted has all that earlier epochs committed.",
        source="ZkV3_7_0.tla; Remix I-8",
        fault="elect a leader that lacks a committed transaction",
    ),
    "CommittedLogMonotonicity": Entry(
        "A leader that serves has delivered all that was committed, or is about to.",
        source="MSPEC_2.tla, monotonicRead",
        fault="let a leader serve without all that is committed",
    ),
    "CommittedLogKept": Entry(
        "The log of a server never loses a committed transaction.",
        source="MSPEC_2.tla committedLogDurability",
        fault="cut a committed transaction from the log of a server",
    ),
    "CommittedLogDurability": Entry(
        "A committed transaction is on the disks of a quorum.",
        source="after MSPEC_2.tla committedLogDurability, which says it of each TRUNC",
        fault="lose a committed transaction",
    ),
    # Logs and epochs
    "SameZxid": Entry(
        "A zxid stands for the same transaction on every server.",
        source="ZOOKEEPER-335",
        fault="give two transactions the same zxid",
    ),
    "LogContiguity": Entry(
        "The log of a server has no gap within an epoch: zxids there are successive.",
        source="ZOOKEEPER-4925, 5094",
        fault="leave a gap in the log of a server",
    ),
    "HistoryConsistency": Entry(
        "The logs of two participants of the same epoch are equal as far as both go.",
        source="paper, history consistency; Remix I-10",
        fault="have different logs on two servers of the same epoch",
    ),
    "ProcessConsistency": Entry(
        "The log of a learner in its leader's epoch is a beginning of the leader's.",
        source="ZkV3_7_0.tla processConsistency; Remix I-10",
        fault="have a follower whose log differs from that of its leader",
    ),
    "EpochFiles": Entry(
        "On every disk, the last zxid's epoch <= currentEpoch <= acceptedEpoch.",
        source="QuorumPeer.loadDataBase; ZOOKEEPER-2307, 1653",
        fault="leave epochs on a disk that contradict each other",
    ),
    "EpochsMonotone": Entry(
        "The accepted and the current epoch of a server never fall.",
        source="paper, f.1.2 and f.2.1",
        fault="take a server back to an earlier epoch",
    ),
    "MemDisk": Entry(
        "The history with which a server votes is on its disk.",
        source="ZOOKEEPER-3642, 5094, 4712",
        fault="let a server vote with transactions that are not on its disk",
    ),
    # Elections and leader uniqueness
    "Leadership1": Entry(
        "No two servers lead the same epoch at the same time.",
        source="Zab.tla Leadership1; paper, primary uniqueness",
        fault="have two leaders of the same epoch at the same time",
    ),
    "Leadership2": Entry(
        "No two servers ever lead the same epoch, not even one after the other.",
        source="Zab.tla Leadership2; Remix I-1",
        fault="have two leaders of the same epoch",
    ),
    "NoVoteCircle": Entry(
        "Of two different votes, exactly one beats the other.",
        source="FLE F1; SandTable NoVoteCircle; ZOOKEEPER-1419",
        fault="have votes of which none wins",
    ),
    "DecisionSupport": Entry(
        "An election ends only with a leader that a quorum votes for or follows.",
        source="FLE F2 and F3",
        fault="end an election with a leader that no quorum wants",
    ),
    "OwnRound": Entry(
        "A server takes itself for the leader only by votes of its own round.",
        source="FLE F4; ZOOKEEPER-1514",
        fault="elect a leader by votes of an older election",
    ),
    "LeaderUpToDate": Entry(
        "A server is elected only if its current epoch and last zxid are at least as recent as those of a "
        "quorum.",
        source="FastLeaderElection.totalOrderPredicate",
        fault="elect a leader whose history is older than that of a quorum",
    ),
    "NoFalseElection": Entry(
        "Beside a serving leader, a new server leads only if a quorum voted for it.",
        source="FLE F7; ZOOKEEPER-975",
        fault="elect a second leader while a quorum follows the first",
    ),
    # Assertions: exceptions and error logs in the Java code (Remix I-11 to I-14)
    "StateConsistent": Entry(
        "Each message comes when its sender and receiver are in the phase for it.",
        source="Zab.tla stateInconsistent; Remix I-11; ZOOKEEPER-3023",
        fault="send a message that its receiver is not in the phase for",
    ),
    "AckConsistent": Entry(
        "A learner acknowledges NEWLEADER first, then proposals of its leader.",
        source="Zab.tla ackInconsistent; Remix I-12; Leader.waitForNewLeaderAck, ZOOKEEPER-4685",
        fault="have a server acknowledge in an order that its leader does not expect",
    ),
    "ProposalConsistent": Entry(
        "Proposals continue the log of a learner, and a TRUNC goes to an entry of it.",
        source="Zab.tla proposalInconsistent; Remix I-13; Learner.enforceContinuousProposal",
        fault="send a server proposals that do not continue its log",
    ),
    "CommitConsistent": Entry(
        "A server commits its proposals in their order: the oldest one is next.",
        source="Zab.tla commitInconsistent; Remix I-14; Learner.syncWithLeader, ZOOKEEPER-4394",
        fault="tell a server to commit another transaction than its next one",
    ),
    "MessageLegal": Entry(
        "No message waits for a server that can never handle it.",
        source="Zab.tla messageIllegal",
        fault="leave a message that its receiver can never handle",
    ),
    "AckDurability": Entry(
        "A server has the initial history on disk when it acknowledges NEWLEADER.",
        source="paper, f.2.1; ZOOKEEPER-3911, ZOOKEEPER-4646",
        fault="have a server acknowledge transactions that are not on its disk",
    ),
    # Quorums behind a leader's decisions, as seen in logs and packets
    "EpochSupport": Entry(
        "A leader offers a new epoch, and synchronizes once a quorum has accepted it.",
        source="paper, l.1.1 and l.1.2",
    ),
    "ActivationSupport": Entry(
        "A leader serves and proposes only after a quorum has acknowledged NEWLEADER.",
        source="paper, l.2.2",
    ),
    "CommitSupport": Entry(
        "A leader commits exactly what a quorum has acknowledged and still has.",
        source="paper, l.3.2",
    ),
    # Messages between two servers
    "VoteOrder": Entry(
        "A server votes for itself, then only for better candidates it heard of.",
        source="FLE F1; FastLeaderElection.totalOrderPredicate",
    ),
    "VoteTruth": Entry("A server votes first for itself, with the last zxid that it has."),
    "VoteDelivery": Entry("A vote that a server receives is one that its sender sent."),
    "LeaderNamed": Entry("A server that leads names itself, one that follows names another."),
    "PacketOrder": Entry(
        "Leader and learner send each other packets in the order of the protocol.",
        source="LearnerHandler.run, Learner.syncWithLeader",
    ),
    "EpochAnswer": Entry(
        "A learner accepts an epoch once, answers -1 again, and never goes back.",
        source="Learner.registerWithLeader",
    ),
    "SyncDecision": Entry(
        "A leader synchronizes a learner as the model decides on the same inputs.",
        source="LearnerHandler.syncFollower",
    ),
    "SyncAgreement": Entry("A learner tells its last zxid, and gets what its leader decided for that."),
    "SyncContent": Entry("DIFF and TRUNC fit the learner's log, and after a DIFF comes what it says."),
    "ProposalOrder": Entry("A leader gives its proposals successive zxids."),
    "CommitOrder": Entry("Servers commit and apply all transactions in the order of their zxids."),
    "TreeAgreement": Entry("Two servers that applied the same transaction have the same tree."),
    "Refinement": Entry("The recorded steps, and those in between, are a run of the model."),
    # Client histories
    "MonotonicReads": Entry("No session is shown an older state than it was shown before."),
    "ClientOrder": Entry("The writes of a session take effect in the order in which it made them."),
    "AcknowledgedWrites": Entry("An acknowledged write is in the log, with its path and its client's zxid."),
    "ReadsExplained": Entry("A value that is read is the one that the last change of the node wrote."),
    # Reconfiguration
    "QuorumsIntersect": Entry(
        "Any two sets of servers that take themselves for a quorum have a server in common.",
        source="Shraer et al. 2012",
        fault="split into two parts that each elect a leader",
    ),
    "OnePendingChange": Entry(
        "A leader proposes a change of the ensemble only when the one before is committed.",
        source="PrepRequestProcessor",
        fault="have two changes of the ensemble under way",
    ),
    "ConfigurationCommitted": Entry(
        "A server uses a new configuration alone only when quorums of the old and the new one have "
        "acknowledged it.",
        source="Shraer et al. 2012",
        fault="use a configuration that was never committed",
    ),
    "CutChangeForgotten": Entry(
        "A server that serves has no vote and no file of a change that its epoch began without.",
        fault="keep a change of the ensemble that was discarded",
    ),
    "ConfigurationCurrent": Entry(
        "A server that serves uses the last configuration that it has applied, or a later one.",
        source="ZOOKEEPER-2172",
        fault="serve with other members in mind than the ensemble has",
    ),
    "ChangeEnds": Entry(
        "After any change that was accepted, a leader can serve and commit, with no change pending.",
        fault="be left without a working leader by a change of the ensemble",
    ),
    # Liveness, once faults stop
    "Deadlock": Entry(
        "A run ends only where all is done, or waits for a bound of the scope.",
        fault="come to a state in which nothing can happen any more",
    ),
    "Recovery": Entry(
        "A leader can come to serve with a quorum, without further faults.",
        source="Z-L1",
        fault="come to a state in which no leader can ever serve again",
    ),
    "Progress": Entry(
        "What the serving leader proposed can be committed, without further faults.",
        source="Z-L2",
        fault="come to a state in which proposals can never be committed",
    ),
    "CatchUp": Entry(
        "Every server can catch up with the leader, without further faults.",
        source="Z-L3",
        fault="come to a state in which a server can never catch up",
    ),
    "ElectionTerminates": Entry(
        "An election can end with a leader that all follow, without further faults.",
        source="FLE F-L1; ZOOKEEPER-1419",
        fault="come to a state in which no election can ever end",
    ),
    "Join": Entry(
        "Every server can come to have a leader, without further faults.",
        source="FLE F-L2; ZOOKEEPER-1732, 1818",
        fault="come to a state in which a server can never find a leader",
    ),
    "ElectionEndsEventually": Entry(
        "Once faults stop, all servers agree on one leader in every fair run.",
        source="FLE F-L1",
        fault="stay in the election for ever, though nothing fails any more",
    ),
    "RecoversEventually": Entry(
        "Once faults stop, a leader comes to serve with a quorum in every fair run.",
        source="Z-L1",
        fault="stay without a leader for ever, though nothing fails any more",
    ),
    # Reachability goals, which show that the other properties do not hold vacuously
    "LeaderElected": Entry("A server leads, and so many follow it that they are a quorum."),
    "LeaderInBroadcast": Entry("A leader broadcasts, and so do followers that make a quorum with it."),
    "CommittedEverywhere": Entry("Every server has delivered a transaction that was proposed in this run."),
    "CommitSeenByLeaderOnly": Entry(
        "A leader has delivered a transaction of its own epoch that nobody else has."
    ),
    "LaterEpochDelivers": Entry(
        "A leader of epoch 2 or later has delivered a transaction of an earlier one."
    ),
    "DeposedLeaderStays": Entry("A server still takes itself for the leader while another one broadcasts."),
    "JoinsDuringBroadcast": Entry("A learner synchronizes with a leader that serves and has open proposals."),
    "RedundantProposal": Entry(
        "A follower is about to be proposed a transaction that came with NEWLEADER.",
        source="issue 2 of the specification",
    ),
    "OrphanDiscarded": Entry("A follower serves in an epoch that began without an earlier proposal (P2)."),
    "UnannouncedCommitSurvives": Entry(
        "The leader crashed after a commit that no follower had heard of, "
        "and a later epoch began with that transaction."
    ),
    "LeaderOnlyProposalTruncated": Entry(
        "The leader crashed with a proposal that no other server had, and removed it from its log when it rejoined."
    ),
    "ElectionEnded": Entry("One server leads, and all other running servers follow it."),
    "LongerLogLoses": Entry("A server with a later zxid follows a leader with a later epoch."),
    "OldLeaderCommits": Entry("A leader fails, is the first to lead again, and commits its old proposal."),
    "OldProposalCommitted": Entry("A proposal that its own leader never committed is part of a later epoch."),
    "TwoEpochsEstablished": Entry("Two epochs were established."),
    "EmptyDiff": Entry("A learner that has everything is sent an empty DIFF."),
    "Diff": Entry("A learner that lags behind is sent what it lacks."),
    "Trunc": Entry("A learner is told to cut what only it has."),
    "TruncAndDiff": Entry("A learner is told to cut what only it has, and is sent what it lacks."),
    "Snap": Entry("A learner is sent a snapshot."),
    "CommitBeforeOwnLog": Entry("A leader has committed what its own log thread has not written."),
    "ApplyBeforeOwnLog": Entry("A follower has applied what its own log thread has not written."),
    "Reconfigured": Entry("A leader serves with another configuration than the first."),
    "ObserverServes": Entry("An observer has delivered a transaction that was proposed in this run."),
}

# The property names that a model check accepts, including former names.
MODEL_GLOSSARY = Glossary(
    PROPERTIES,
    former={
        "AcceptedEpochMonotone": "EpochsMonotone",
        "CommittedLogDurability": "CommittedLogKept",  # in zab; zookeeper has a property of this name
        "CommittedSurvives": "P1s",
        "CurrentEpochMonotone": "EpochsMonotone",
        "EpochOrder": "EpochFiles",
        "LaterEpochEstablished": "TwoEpochsEstablished",
        "LogEpoch": "EpochFiles",
        "PrimaryIntegrityOrder": "PrimaryIntegrity",
        "UncommittedDiscarded": "P2",
        "VoteOrder": "NoVoteCircle",
    },
)

# The property names that trace validation accepts, including former names.
RECORDING_GLOSSARY = Glossary(
    PROPERTIES,
    former={
        "ActivationQuorum": "ActivationSupport",
        "CommitQuorum": "CommitSupport",
        "EpochOrder": "EpochsMonotone",
        "InitialHistoryIntegrity": "LeaderLogCompleteness",
        "Leadership1": "Leadership2",
        "ProposalAgreement": "SameZxid",
        "RecordAgreement": "SameZxid",
    },
)
