"""The catalogue: each property of ZooKeeper's protocols with its name, source and one sentence.

Models judge a property on states and steps, the validator on what real servers leave behind. Both take name, sentence
and source from here. The sentence comes below the name; the source stands in brackets. The line behind a dash goes on
after "can": it says what goes wrong where the property is violated.
"""

from __future__ import annotations

import re

from zabcheck.checker import Entry, Glossary

CATALOGUE = """
# Deliveries: what the paper promises of atomic broadcast
Integrity [paper, integrity; Remix I-2]
    A server delivers only what a leader has broadcast.
    - deliver what no leader has broadcast
Agreement [paper, agreement; Remix I-3]
    Of any two servers, one has delivered all that the other has delivered.
    - deliver different transactions on two servers
TotalOrder [paper, total order; Remix I-4]
    All servers that deliver a transaction delivered the same ones before it.
    - deliver two transactions in another order on another server
LocalPrimaryOrder [paper, local primary order; Remix I-5]
    A transaction is delivered after all that its leader broadcast before it.
    - deliver transactions in another order than their leader broadcast them
GlobalPrimaryOrder [paper, global primary order; Remix I-6]
    Transactions of earlier epochs are delivered before those of later ones.
    - deliver a transaction of a later epoch before one of an earlier epoch
PrimaryIntegrity [paper, primary integrity; Remix I-7]
    A leader has delivered, before it first broadcasts, all that anyone delivers of earlier epochs.
    - have a leader that lacks what others deliver of earlier epochs
PrefixConsistency [Zab.tla PrefixConsistency]
    The sequences that two servers have delivered are equal as far as both go.
    - deliver different histories on two servers

# Recipes: what clients of ZooKeeper promise each other
MutualExclusion
    No two clients hold the same lock, or are master, in sessions that are open.
    - let two clients hold the same lock
Fencing [Kleppmann 2016]
    Nobody uses what is protected after somebody who got the right later.
    - let a client use what is protected after somebody newer has
NobodyTwice
    No session has two nodes of one name in the line for a lock.
    - let a session wait in line behind itself
NoHerd
    A deletion wakes one client at most.
    - wake several clients by one deletion
FirstInFirstOut
    Nobody is served after somebody who came later, while the session is open.
    - serve somebody after one who came later
UniqueNames
    No two clients get the same name.
    - give two clients the same name
NoWayBack
    Nobody goes back to an older configuration.
    - take a client back to an older configuration
LastValue
    Everybody ends with the configuration that was published last.
    - leave a client with an older configuration for good
NobodyPassesEarly
    Nobody passes a barrier before everybody has registered.
    - let a client pass the barrier before everybody has registered
LeaveTogether
    Nobody has left a double barrier before everybody has entered, but for those whose session has ended.
    - let a client leave the barrier before everybody has entered
OneCollector
    No source of logs is collected by two clients in sessions that are open.
    - let two clients collect the same source of logs
AllCollected
    Every source of logs is collected, when nothing more goes wrong.
    - leave a source of logs that nobody collects
EverybodyDone
    Every client gets what it waits for and ends, when nothing more goes wrong.
    - leave a client waiting for ever
AllReturn
    All clients come to their end without an error.
    - end a client with an error
ReadersShare
    Two clients hold a lock at once to read.

# Weaker forms, as Zab.tla publishes them
PublishedIntegrity [Zab.tla Integrity]
    Integrity, of followers only.
    - deliver on a follower what no leader has broadcast
PublishedAgreement [Zab.tla Agreement]
    Agreement, between followers only.
    - deliver different transactions on two followers
PublishedTotalOrder [Zab.tla TotalOrder]
    Total order, between servers that have delivered two transactions or more.
    - deliver two transactions in another order on another server
PublishedLocalPrimaryOrder [Zab.tla LocalPrimaryOrder]
    Local primary order for some a and b, possibly the same: vacuously true.
    - deliver transactions in another order than their leader broadcast them
PublishedPrimaryIntegrity [Zab.tla PrimaryIntegrity]
    Primary integrity, between a leader and its follower that both broadcast.
    - have a leader that lacks what a follower delivers

# The past: committed transactions stay, discarded ones stay away
P1s [paper, l.1.2; the first guarantee]
    A committed transaction is in the initial history of every later epoch.
    - lose a committed transaction
P2 [paper, f.2.1; the second guarantee; ZOOKEEPER-1154]
    A proposal that a later epoch began without is discarded, never delivered.
    - deliver a proposal that a later epoch had discarded
InitialHistoryIntegrity [paper, initial history integrity; Remix I-8]
    The initial history of an epoch begins with that of each earlier epoch.
    - establish an epoch without what earlier epochs had
CommitConsistency [Remix I-9]
    A server that serves in an epoch has delivered the epoch's initial history.
    - let a server serve that lacks what its epoch began with
LeaderLogCompleteness [ZkV3_7_0.tla; Remix I-8]
    A leader that a quorum accepted has all that earlier epochs committed.
    - elect a leader that lacks a committed transaction
CommittedLogMonotonicity [MSPEC_2.tla, monotonicRead]
    A leader that serves has delivered all that was committed, or is about to.
    - let a leader serve without all that is committed
CommittedLogKept [MSPEC_2.tla committedLogDurability]
    The log of a server never loses a committed transaction.
    - cut a committed transaction from the log of a server
CommittedLogDurability [after MSPEC_2.tla committedLogDurability, which says it of each TRUNC]
    A committed transaction is on the disks of a quorum.
    - lose a committed transaction

# Logs and epochs
SameZxid [ZOOKEEPER-335]
    A zxid stands for the same transaction on every server.
    - give two transactions the same zxid
LogContiguity [ZOOKEEPER-4925, 5094]
    The log of a server has no gap within an epoch: zxids there are successive.
    - leave a gap in the log of a server
HistoryConsistency [paper, history consistency; Remix I-10]
    The logs of two participants of the same epoch are equal as far as both go.
    - have different logs on two servers of the same epoch
ProcessConsistency [ZkV3_7_0.tla processConsistency; Remix I-10]
    The log of a learner in its leader's epoch is a beginning of the leader's.
    - have a follower whose log differs from that of its leader
EpochFiles [QuorumPeer.loadDataBase; ZOOKEEPER-2307, 1653]
    On every disk, the last zxid's epoch <= currentEpoch <= acceptedEpoch.
    - leave epochs on a disk that contradict each other
EpochsMonotone [paper, f.1.2 and f.2.1]
    The accepted and the current epoch of a server never fall.
    - take a server back to an earlier epoch
MemDisk [ZOOKEEPER-3642, 5094, 4712]
    The history with which a server votes is on its disk.
    - let a server vote with transactions that are not on its disk

# Elections, and one leader for each epoch
Leadership1 [Zab.tla Leadership1; paper, primary uniqueness]
    No two servers lead the same epoch at the same time.
    - have two leaders of the same epoch at the same time
Leadership2 [Zab.tla Leadership2; Remix I-1]
    No two servers ever lead the same epoch, not even one after the other.
    - have two leaders of the same epoch
NoVoteCircle [FLE F1; SandTable NoVoteCircle; ZOOKEEPER-1419]
    Of two different votes, exactly one beats the other.
    - have votes of which none wins
DecisionSupport [FLE F2 and F3]
    An election ends only with a leader that a quorum votes for or follows.
    - end an election with a leader that no quorum wants
OwnRound [FLE F4; ZOOKEEPER-1514]
    A server takes itself for the leader only by votes of its own round.
    - elect a leader by votes of an older election
LeaderUpToDate [FastLeaderElection.totalOrderPredicate]
    A server is elected only if its current epoch and last zxid are at least as recent as those of a quorum.
    - elect a leader whose history is older than that of a quorum
NoFalseElection [FLE F7; ZOOKEEPER-975]
    Beside a serving leader, a new server leads only if a quorum voted for it.
    - elect a second leader while a quorum follows the first

# Steps: the exceptions and error messages of the code (Remix I-11 to I-14)
StateConsistent [Zab.tla stateInconsistent; Remix I-11; ZOOKEEPER-3023]
    Each message comes when its sender and receiver are in the phase for it.
    - send a message that its receiver is not in the phase for
AckConsistent [Zab.tla ackInconsistent; Remix I-12; Leader.waitForNewLeaderAck, ZOOKEEPER-4685]
    A learner acknowledges NEWLEADER first, then proposals of its leader.
    - have a server acknowledge in an order that its leader does not expect
ProposalConsistent [Zab.tla proposalInconsistent; Remix I-13; Learner.enforceContinuousProposal]
    Proposals continue the log of a learner, and a TRUNC goes to an entry of it.
    - send a server proposals that do not continue its log
CommitConsistent [Zab.tla commitInconsistent; Remix I-14; Learner.syncWithLeader, ZOOKEEPER-4394]
    A server commits its proposals in their order: the oldest one is next.
    - tell a server to commit another transaction than its next one
MessageLegal [Zab.tla messageIllegal]
    No message waits for a server that can never handle it.
    - leave a message that its receiver can never handle
AckDurability [paper, f.2.1; ZOOKEEPER-3911, ZOOKEEPER-4646]
    A server has the initial history on disk when it acknowledges NEWLEADER.
    - have a server acknowledge transactions that are not on its disk

# Quorums: a leader acts on them, which logs and packets show
EpochSupport [paper, l.1.1 and l.1.2]
    A leader offers a new epoch, and synchronizes once a quorum has accepted it.
ActivationSupport [paper, l.2.2]
    A leader serves and proposes only after a quorum has acknowledged NEWLEADER.
CommitSupport [paper, l.3.2]
    A leader commits exactly what a quorum has acknowledged and still has.

# Messages between two servers
VoteOrder [FLE F1; FastLeaderElection.totalOrderPredicate]
    A server votes for itself, then only for better candidates it heard of.
VoteTruth
    A server votes first for itself, with the last zxid that it has.
VoteDelivery
    A vote that a server receives is one that its sender sent.
LeaderNamed
    A server that leads names itself, one that follows names another.
PacketOrder [LearnerHandler.run, Learner.syncWithLeader]
    Leader and learner send each other packets in the order of the protocol.
EpochAnswer [Learner.registerWithLeader]
    A learner accepts an epoch once, answers -1 again, and never goes back.
SyncDecision [LearnerHandler.syncFollower]
    A leader synchronizes a learner as the model decides on the same inputs.
SyncAgreement
    A learner tells its last zxid, and gets what its leader decided for that.
SyncContent
    DIFF and TRUNC fit the learner's log, and after a DIFF comes what it says.
ProposalOrder
    A leader gives its proposals successive zxids.
CommitOrder
    Servers commit and apply all transactions in the order of their zxids.
TreeAgreement
    Two servers that applied the same transaction have the same tree.
Refinement
    The recorded steps, and those in between, are a run of the model.

# Clients
MonotonicReads
    No session is shown an older state than it was shown before.
ClientOrder
    The writes of a session take effect in the order in which it made them.
AcknowledgedWrites
    An acknowledged write is in the log, with its path and its client's zxid.
ReadsExplained
    A value that is read is the one that the last change of the node wrote.

# Ensembles that change
QuorumsIntersect [Shraer et al. 2012]
    Any two sets of servers that take themselves for a quorum have a server in common.
    - split into two parts that each elect a leader
OnePendingChange [PrepRequestProcessor]
    A leader proposes a change of the ensemble only when the one before is committed.
    - have two changes of the ensemble under way
ConfigurationCommitted [Shraer et al. 2012]
    A server goes by a new configuration alone only when quorums of the old and the new one have acknowledged it.
    - go by a configuration that was never committed
CutChangeForgotten
    A server that serves has no vote and no file of a change that its epoch began without.
    - keep a change of the ensemble that was discarded
ConfigurationCurrent [ZOOKEEPER-2172]
    A server that serves goes by the last configuration that it has applied, or by a later one.
    - serve with other members in mind than the ensemble has
ChangeEnds
    After any change that was accepted, a leader can serve and commit, with no change pending.
    - be left without a working leader by a change of the ensemble

# Once faults stop
Deadlock
    A run ends only where all is done, or waits for a bound of the scope.
    - come to a state in which nothing can happen any more
Recovery [Z-L1]
    A leader can come to serve with a quorum, without further faults.
    - come to a state in which no leader can ever serve again
Progress [Z-L2]
    What the serving leader proposed can be committed, without further faults.
    - come to a state in which proposals can never be committed
CatchUp [Z-L3]
    Every server can catch up with the leader, without further faults.
    - come to a state in which a server can never catch up
ElectionTerminates [FLE F-L1; ZOOKEEPER-1419]
    An election can end with a leader that all follow, without further faults.
    - come to a state in which no election can ever end
Join [FLE F-L2; ZOOKEEPER-1732, 1818]
    Every server can come to have a leader, without further faults.
    - come to a state in which a server can never find a leader
ElectionEndsEventually [FLE F-L1]
    Once faults stop, all servers agree on one leader in every fair run.
    - stay in the election for ever, though nothing fails any more
RecoversEventually [Z-L1]
    Once faults stop, a leader comes to serve with a quorum in every fair run.
    - stay without a leader for ever, though nothing fails any more

# Goals: some run reaches them, so that no property holds merely because nothing happens
LeaderElected
    A server leads, and so many follow it that they are a quorum.
LeaderInBroadcast
    A leader broadcasts, and so do followers that make a quorum with it.
CommittedEverywhere
    Every server has delivered a transaction that was proposed in this run.
CommitSeenByLeaderOnly
    A leader has delivered a transaction of its own epoch that nobody else has.
LaterEpochDelivers
    A leader of epoch 2 or later has delivered a transaction of an earlier one.
DeposedLeaderStays
    A server still takes itself for the leader while another one broadcasts.
JoinsDuringBroadcast
    A learner synchronizes with a leader that serves and has open proposals.
RedundantProposal [issue 2 of the specification]
    A follower is about to be proposed a transaction that came with NEWLEADER.
OrphanDiscarded
    A follower serves in an epoch that began without an earlier proposal (P2).
UnannouncedCommitSurvives
    The leader crashed after a commit that no follower had heard of, and a later epoch began with that transaction.
LeaderOnlyProposalTruncated
    The leader crashed with a proposal that no other server had, and removed it from its log when it rejoined.
ElectionEnded
    One server leads, and all other running servers follow it.
LongerLogLoses
    A server with a later zxid follows a leader with a later epoch.
OldLeaderCommits
    A leader fails, is the first to lead again, and commits its old proposal.
OldProposalCommitted
    A proposal that its own leader never committed is part of a later epoch.
TwoEpochsEstablished
    Two epochs were established.
EmptyDiff
    A learner that has everything is sent an empty DIFF.
Diff
    A learner that lags behind is sent what it lacks.
Trunc
    A learner is told to cut what only it has.
TruncAndDiff
    A learner is told to cut what only it has, and is sent what it lacks.
Snap
    A learner is sent a snapshot.
CommitBeforeOwnLog
    A leader has committed what its own log thread has not written.
ApplyBeforeOwnLog
    A follower has applied what its own log thread has not written.
Reconfigured
    A leader serves with another configuration than the first.
ObserverServes
    An observer has delivered a transaction that was proposed in this run.
"""

PROPERTIES = {
    name: Entry(" ".join(sentence.split()), source, fault)
    for name, source, sentence, fault in re.findall(
        r"^(\w+)(?: \[(.+)\])?\n((?:    [^-].*\n)+)(?:    - (.+)\n)?", CATALOGUE, re.MULTILINE
    )
}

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
"""The names by which one asks a model."""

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
"""The names by which one asks about a recording."""
