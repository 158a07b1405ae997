"""Every message pattern matches a line from a real server."""

from __future__ import annotations

from typing import Any

import pytest

from tests.traces.symptom_examples import EXAMPLES, list_forms
from zabcheck.traces.event import (
    Activated,
    Alarm,
    Base,
    Committed,
    ElectionBegan,
    ElectionRestarted,
    EpochSet,
    FirstProposal,
    Hex,
    LogFileOpened,
    LoggedAgain,
    NewleaderAcked,
    NewleaderReceived,
    NotificationSent,
    Notified,
    Proposed,
    SnapshotTaken,
    Steered,
    SyncReceived,
    SyncSent,
    UptodateReceived,
    VoteTimeout,
    Warned,
)
from zabcheck.traces.readers.logs import parser
from zabcheck.traces.readers.logs.message_pattern import MessageKind
from zabcheck.traces.readers.logs.patterns import MESSAGE_PATTERNS, PATTERNS_BY_CLASS, match_message

VOTE = {"sender": 3, "state": "leading", "leader": 3, "zxid": Hex(0x100000002), "epoch": Hex(2), "round": Hex(1),
        "my_state": "looking"}  # fmt: skip
REQUEST = "sessionid:0x3000012aab60000 type:delete cxid:0x3 zxid:0x10000000a txntype:2 reqpath:n/a"
MISMATCH = {"what": "digest mismatch", "zxid": Hex(0x1000000BA)}
GAP = {"symptom": "zxid out of order", "zxid": Hex(0x100000009), "last": Hex(0x100000003)}
TOO_MANY = "Error accepting new connection: Too many connections from /10.0.0.9 - max is 60"

LINES: list[tuple[str, str, type[Base] | MessageKind, dict[str, Any]]] = [
    ("QuorumCnxManager$RecvWorker", "Connection broken for id 1, my id = 3", MessageKind.DISCONNECTED, {"peer": 1}),
    ("QuorumCnxManager$RecvWorker", "Connection broken for id 1, my id = 3, error = java.io.IOException: Channel eof",
     MessageKind.DISCONNECTED, {"peer": 1, "reason": "java.io.IOException: Channel eof"}),
    ("QuorumCnxManager$SendWorker", "Exception when using channel: for id 1 my id = 3", MessageKind.DISCONNECTED,
     {"peer": 1}),
    ("QuorumCnxManager", "Exception reading or writing challenge: {}", MessageKind.DISCONNECTED, {}),
    ("UnifiedServerSocket$UnifiedSocket", "Accepted TLS connection from /10.7.0.1:49 - NONE - SSL_NULL_WITH_NULL_NULL",
     MessageKind.DISCONNECTED, {"reason": "the TLS handshake failed"}),
    ("QuorumCnxManager", "Have smaller server identifier, so dropping the connection: (myId:1 --> sid:2)",
     MessageKind.CALLBACK_REQUESTED, {"peer": 2}),
    ("QuorumCnxManager", "Have smaller server identifier, so dropping the connection: (2, 1)",
     MessageKind.CALLBACK_REQUESTED, {"peer": 2}),
    ("LearnerHandler", "Unexpected exception in LearnerHandler: ", MessageKind.LEARNER_ERROR, {}),
    ("QuorumPeerConfig", "Reading configuration from: zoo.cfg", MessageKind.READING_CONFIG, {}),
    ("QuorumPeerMain", "Starting quorum peer, myid=12", MessageKind.STARTING_PEER, {"sid": 12}),
    ("QuorumPeerMain", "Starting quorum peer", MessageKind.STARTING_PEER, {}),
    ("Environment", "Server environment:zookeeper.version=3.8.0-${mvngit.commit.id}, built on 2024-12-29 17:54 UTC",
     MessageKind.RELEASE, {"release": "3.8.0"}),
    ("Environment", "Server environment:zookeeper.version=3.5.4-beta-7f51e5b68cf2f80176ff944a9ebd2abbc65e7327, built",
     MessageKind.RELEASE, {"release": "3.5.4-beta"}),
    ("QuorumPeerMain", "Unable to access datadir, exiting abnormally", MessageKind.START_REFUSED, {}),
    ("QuorumPeerMain", "Invalid arguments, exiting abnormally", MessageKind.START_REFUSED, {}),
    ("QuorumPeerMain", "Invalid config, exiting abnormally", MessageKind.START_REFUSED, {}),
    ("ZooKeeperServerMain", "Unable to start AdminServer, exiting abnormally", MessageKind.START_REFUSED, {}),
    ("QuorumPeerMain", "Unexpected exception, exiting abnormally", MessageKind.START_REFUSED, {}),
    ("QuorumCnxManager", "Cannot open channel to 2 at election address /127.0.0.1:23022", MessageKind.CONNECT_FAILED,
     {"to": 2, "address": "127.0.0.1:23022"}),
    ("QuorumCnxManager", "Cannot open channel to 3 at election address zk-2.zk:3888", MessageKind.CONNECT_FAILED,
     {"to": 3, "address": "zk-2.zk:3888"}),
    ("QuorumCnxManager", "Cannot open secure channel to 2 at election address zk-1/10.0.0.2:3888",
     MessageKind.CONNECT_FAILED,
     {"to": 2, "address": "10.0.0.2:3888"}),
    ("QuorumCnxManager$Listener", "Exception while listening", MessageKind.LISTEN_FAILED, {}),
    ("QuorumCnxManager$Listener$ListenerHandler", "Exception while listening to address zk-0.zk/<unresolved>:3888",
     MessageKind.LISTEN_FAILED, {"address": "zk-0.zk:3888"}),
    ("QuorumCnxManager", ("We got a connection request from a server with our own ID. This should be either a "
     "configuration error, or a bug."), Alarm, {"what": "same id"}),
    ("", "java.lang.OutOfMemoryError: Java heap space", Alarm, {"what": "out of memory"}),
    ("FileSnap", "invalid snapshot /data/version-2/snapshot.100000001", Alarm,
     {"what": "invalid snapshot", "zxid": 0x100000001}),
    ("SnapStream", "Read incorrect number of bytes from snapshot.1f.gz", Alarm,
     {"what": "invalid snapshot", "zxid": 0x1F}),
    ("FileSnap", "problem reading snap file /data/version-2/snapshot.1", Alarm,
     {"what": "invalid snapshot", "zxid": 1}),
    ("SnapStream", "Invalid snapshot snapshot.1. too short, len = 0 bytes", Alarm,
     {"what": "invalid snapshot", "zxid": 1}),
    ("QuorumPeer$QuorumServer", "Failed to resolve address: zk-1.zk",
     MessageKind.CONNECT_FAILED, {"address": "zk-1.zk"}),
    ("Learner", "Unexpected exception, tries=0, connecting to /127.0.0.1:23013", MessageKind.CONNECT_FAILED,
     {"address": "127.0.0.1:23013", "is_quorum_port": True}),
    ("Learner", "Unexpected exception, tries=1, remaining init limit=3999, connecting to /127.0.0.1:23013",
     MessageKind.CONNECT_FAILED, {"address": "127.0.0.1:23013", "is_quorum_port": True}),
    ("Learner$LeaderConnector", ("Unexpected exception, retries exceeded. tries=3, remaining init limit=1, connecting "
     "to zk-1/10.0.0.2:2888"), MessageKind.CONNECT_FAILED, {"address": "10.0.0.2:2888", "is_quorum_port": True}),
    ("QuorumPeer", "Unable to load database on disk", MessageKind.START_REFUSED, {}),
    ("FileSnap", "Reading snapshot /data/version-2/snapshot.10000004d.gz", MessageKind.READING_SNAPSHOT,
     {"zxid": Hex(0x10000004D)}),
    ("FileTxnSnapLog", "90 txns loaded in 44 ms", MessageKind.REPLAYED, {"count": 90}),
    ("ZKDatabase", "Snapshot loaded in 292 ms, highest zxid is 0x1000000d1, digest is 1371985504", MessageKind.LOADED,
     {"zxid": Hex(0x1000000D1), "digest": 1371985504}),
    ("QuorumPeer", ("currentEpoch not found! Creating with a reasonable default of 0. This should only happen when you "
     "are upgrading your installation"), EpochSet, {"epoch": Hex(0)}),
    ("QuorumPeer", "./data/version-2/currentEpoch.tmp found. Setting current epoch to 11.", EpochSet,
     {"epoch": Hex(11)}),
    ("FastLeaderElection", "New election. My id = 4, proposed zxid=0x8000000000000000", ElectionBegan,
     {"zxid": Hex(1 << 63)}),
    ("FastLeaderElection", "New election. My id =  1, proposed zxid=0x10000002b", ElectionBegan,
     {"zxid": Hex(0x10000002B)}),
    ("FastLeaderElection", ("Notification: my state:LOOKING; n.sid:3, n.state:LEADING, n.leader:3, n.round:0x1, "
     "n.peerEpoch:0x2, n.zxid:0x100000002, message format version:0x2, n.config version:0x0"), Notified, VOTE),
    ("FastLeaderElection", ("Notification: 2 (message format version), 3 (n.leader), 0x100000002 (n.zxid), 0x1 "
     "(n.round), LEADING (n.state), 3 (n.sid), 0x2 (n.peerEPoch), LOOKING (my state)100000006 (n.config version)"),
     Notified, VOTE),
    ("FastLeaderElection", ("Notification: 3 (n.leader), 0x100000002 (n.zxid), 0x1 (n.round), LEADING (n.state), 3 "
     "(n.sid), 0x2 (n.peerEPoch), LOOKING (my state)"), Notified, VOTE),
    ("FastLeaderElection", ("Notification: my state:OBSERVING; n.sid:4, n.state:LOOKING, n.leader:-9223372036854775808,"
     " n.round:0xffffffffffffffff, n.peerEpoch:0x8000000000000000, n.zxid:0x8000000000000000, message format "
     "version:0x2, n.config version:0x0"), Notified,
     {"sender": 4, "state": "looking", "leader": -(1 << 63), "zxid": Hex(1 << 63), "epoch": Hex(1 << 63),
      "round": Hex((1 << 64) - 1), "my_state": "observing"}),
    ("FastLeaderElection", "Notification time out: 400 ms", VoteTimeout, {"milliseconds": 400}),
    ("FastLeaderElection", "Notification time out: 60000", VoteTimeout, {"milliseconds": 60000}),
    ("FastLeaderElection", ("Sending Notification: 1 (n.leader), 0x2 (n.zxid), 0x3 (n.round), 4 (recipient), 5 (myid), "
     "0x6 (n.peerEpoch) "), NotificationSent,
     {"leader": 1, "zxid": Hex(2), "round": Hex(3), "to": 4, "epoch": Hex(6)}),
    ("FastLeaderElection", ("Sending Notification: 1 (n.leader), 0x2 (n.zxid), 0x6 (n.peerEpoch), 0x3 (n.round), 4 "
     "(recipient), 5 (myid) "), NotificationSent,
     {"leader": 1, "zxid": Hex(2), "round": Hex(3), "to": 4, "epoch": Hex(6)}),
    ("FastLeaderElection", "About to leave FLE instance: leader=3, zxid=0x0, my id=1, my state=FOLLOWING",
     MessageKind.LEADER_ELECTED,
     {"leader": 3}),
    ("QuorumPeer", "LOOKING", MessageKind.LOOKING, {}),
    ("QuorumPeer", "OBSERVING", MessageKind.ROLE, {"role": "observing"}),
    ("Follower", "FOLLOWING - LEADER ELECTION TOOK - 375 MS", MessageKind.ROLE, {"role": "following"}),
    ("QuorumPeer", "Peer state changed: following - synchronization - trunc", MessageKind.PEER_STATE,
     {"role": "following", "phase": "synchronization", "mode": "trunc"}),
    ("QuorumPeer", "Peer state changed: looking - diff", MessageKind.PEER_STATE, {"role": "looking", "mode": "diff"}),
    ("Leader", "Quit leading due to voter changed mind.", MessageKind.EXIT_REASON, {}),
    ("Leader", "Shutdown called. For the reason Not sufficient followers synced, only synced with sids: [ [3] ]",
     MessageKind.ROLE_ENDED,
     {"role": "leading", "reason": "Not sufficient followers synced, only synced with sids: [ [3] ]"}),
    ("Leader", "Shutdown called", MessageKind.ROLE_ENDED, {"role": "leading"}),
    ("Follower", "Exception when following the leader", MessageKind.ROLE_ENDED, {"role": "following"}),
    ("Observer", "Exception when observing the leader", MessageKind.ROLE_ENDED, {"role": "observing"}),
    ("Follower", "Disconnected from leader (with address: /127.0.0.15:2888). Was connected for 42ms. Sync state: true",
     MessageKind.ROLE_ENDED, {"role": "following", "reason": "disconnected"}),
    ("Observer", "Disconnected from leader (with address: /127.0.0.15:2888). Was connected for 4ms. Sync state: false",
     MessageKind.ROLE_ENDED, {"role": "observing", "reason": "disconnected"}),
    ("Follower", "shutdown Follower", MessageKind.ROLE_ENDED, {"role": "following"}),
    ("Observer", "shutdown called", MessageKind.ROLE_ENDED, {"role": "observing"}),
    ("QuorumPeer", "Unexpected exception", MessageKind.UNEXPECTED_EXCEPTION, {}),
    ("QuorumPeer", "PeerState set to LOOKING", MessageKind.ROLE_ENDED, {}),
    ("LearnerHandler", "Follower sid: 1 : info : 127.0.0.11:2888:3888:participant;0.0.0.0:2181",
     MessageKind.LEARNER_INFO,
     {"learner": 1, "info": "127.0.0.11:2888:3888:participant;0.0.0.0:2181"}),
    ("LearnerHandler", "Follower sid: 7 not in the current config 100000000", MessageKind.LEARNER_INFO, {"learner": 7}),
    ("LearnerHandler", ("Synchronizing with Learner sid: 2 maxCommittedLog=0x1 minCommittedLog=0x2 lastProcessedZxid="
     "0x3 peerLastZxid=0x4"), MessageKind.SYNC_INPUTS,
     {"learner": 2, "max_committed": Hex(1), "min_committed": Hex(2), "last_processed": Hex(3), "peer_last": Hex(4)}),
    ("LearnerHandler", ("Synchronizing with Follower sid: 2 maxCommittedLog=0x1 minCommittedLog=0x2 "
     "lastProcessedZxid=0x3 peerLastZxid=0x4"), MessageKind.SYNC_INPUTS,
     {"learner": 2, "max_committed": Hex(1), "min_committed": Hex(2), "last_processed": Hex(3), "peer_last": Hex(4)}),
    ("LearnerHandler", "Using committedLog for peer sid: 5",
     MessageKind.DIFF_SOURCE, {"source": "memory", "learner": 5}),
    ("LearnerHandler", "Use txnlog and committedLog for peer sid: 5",
     MessageKind.DIFF_SOURCE, {"source": "disk", "learner": 5}),
    ("LearnerHandler", "Sending DIFF zxid=0x200000059  for peer sid: 5", MessageKind.DIFF,
     {"zxid": Hex(0x200000059), "learner": 5}),
    ("LearnerHandler", "Sending DIFF zxid=0x0 for peer sid: 2", MessageKind.DIFF, {"zxid": Hex(0), "learner": 2}),
    ("LearnerHandler", "Sending TRUNC zxid=0x10000001a  for peer sid: 3", MessageKind.TRUNC,
     {"zxid": Hex(0x10000001A), "learner": 3}),
    ("LearnerHandler", "Sending TRUNC to follower zxidToSend=0x100000010 for peer sid:3", SyncSent,
     {"learner": 3, "mode": "trunc", "zxid": Hex(0x100000010)}),
    ("LearnerHandler", "Cannot send TRUNC to peer sid: 3 peer zxid is from different epoch",
     MessageKind.TRUNC_CROSSES_EPOCH,
     {"learner": 3}),
    ("LearnerHandler", ("Sending snapshot last zxid of peer is 0x1000000ab, zxid of leader is 0x2000000d1, send zxid "
     "of db as 0x2000000d2, 1 concurrent snapshot sync, snapshot sync was exempt from throttle"), MessageKind.SNAP,
     {"zxid": Hex(0x2000000D2)}),
    ("LearnerHandler", ("Sending snapshot last zxid of peer is 0x0, zxid of leader is 0x100000000, send zxid of db as "
     "0x100000000, 1 concurrent snapshots, snapshot was exempt from throttle"),
     MessageKind.SNAP, {"zxid": Hex(0x100000000)}),
    ("LearnerHandler", "Synchronously closing socket to learner 1.", MessageKind.LEARNER_CLOSING, {"learner": 1}),
    ("LearnerHandler", "Asynchronously closing socket to learner 2.", MessageKind.LEARNER_CLOSING, {"learner": 2}),
    ("LearnerHandler", "******* GOODBYE /127.0.0.11:52089 ********",
     MessageKind.LEARNER_LOST, {"address": "127.0.0.11:52089"}),
    ("Leader", "Have quorum of supporters, sids: [[1, 3]]; starting up and setting last processed zxid: 0x1300000000",
     Activated, {"supporters": (1, 3), "epoch": Hex(0x13)}),
    ("Leader", ("Have quorum of supporters, sids: [[2, 1],[1, 2, 3]]; starting up and setting last processed zxid: "
     "0x500000000"), Activated, {"supporters": (1, 2, 3), "epoch": Hex(5)}),
    ("Leader", "Have quorum of supporters, sids: [ 1,2 ]; starting up and setting last processed zxid: 0x500000000",
     Activated, {"supporters": (1, 2), "epoch": Hex(5)}),
    ("Leader", "NEWLEADER ACK from sid: 1 is from a different epoch - current 0x200000000 received 0x100000007",
     Alarm, {"what": "foreign acknowledgement"}),
    ("QuorumHierarchical", "3, 3, 1", MessageKind.GROUPS_READ, {}),
    ("FileTxnSnapLog", "No snapshot found, but there are log entries. This should only be allowed during upgrading.",
     MessageKind.READING_SNAPSHOT, {"zxid": Hex(0)}),
    ("FastLeaderElection", "zabcheck's debugger sets the round of the next election to 4", Steered, {}),
    ("FastLeaderElection", "restarting leader election", ElectionRestarted, {}),
    ("QuorumPeer", "Restarting Leader Election", ElectionRestarted, {}),
    ("Leader", "Going to commit null: 0x100000007", Alarm, {"what": "null proposal"}),
    ("Leader", f"Proposing:: {REQUEST}", Proposed, {"zxid": Hex(0x10000000A)}),
    ("Leader", "Ack zxid: 0x200000000", MessageKind.ACK, {"zxid": Hex(0x200000000)}),
    ("Observer", "Observing new leader sid=3 addr=/127.0.0.13:2888", MessageKind.LEADER_ELECTED, {"leader": 3}),
    ("Learner$LeaderConnector", "Successfully connected to leader, using address: node3/127.0.0.13:2888",
     MessageKind.CONNECTED,
     {"address": "127.0.0.13:2888"}),
    ("Learner$LeaderConnector", "Successfully connected to leader, using address: node3/<unresolved>:2888",
     MessageKind.CONNECTED, {"address": "node3:2888"}),
    ("Learner", "Getting a diff from the leader 0x200000059", SyncReceived,
     {"mode": "diff", "zxid": Hex(0x200000059)}),
    ("Learner", "Getting a snapshot from leader 0x3000000cf", SyncReceived,
     {"mode": "snap", "zxid": Hex(0x3000000CF)}),
    ("Learner", "Truncating log to get in sync with the leader 0x100000010", SyncReceived,
     {"mode": "trunc", "zxid": Hex(0x100000010)}),
    ("Learner", "Learner received NEWLEADER message", NewleaderReceived, {}),
    ("Learner", "Set the current epoch to 11", EpochSet, {"epoch": Hex(11)}),
    ("Learner", "Sent NEWLEADER ack to leader with zxid b00000000", NewleaderAcked, {"epoch": Hex(11)}),
    ("Learner", "Learner received UPTODATE message", UptodateReceived, {}),
    ("Follower", "Got zxid 0x100000217 expected 0x1", FirstProposal, {"zxid": Hex(0x100000217)}),
    ("Follower", "Got zxid 0x100000009 expected 0x100000004", Warned, GAP),
    ("Learner", "DIFF sync got new epoch proposal 0x200000009, last queued 0x100000003, expected 0x100000004", Warned,
     GAP | {"zxid": Hex(0x200000009)}),
    ("ZKDatabase", "Committed proposal cached out of order: 0x100000009 is not the next proposal of 0x100000003",
     Warned, GAP),
    ("ZooKeeperServer", ("Refusing session request for client /10.0.0.9:4000 as it has seen zxid 0x500000010 our last "
     "zxid is 0x100000002 client must try another server"), Warned,
     {"symptom": "client zxid ahead", "zxid": Hex(0x500000010), "last": Hex(0x100000002)}),
    ("ZooKeeperServer", ("Refusing session(0x100) request for client /10.0.0.9:4000 as it has seen zxid 0x5 our last "
     "zxid is 0x1 client must try another server"), Warned,
     {"symptom": "client zxid ahead", "zxid": Hex(5), "last": Hex(1)}),
    ("Learner", "DIFF sync got first proposal 0x100000217", FirstProposal, {"zxid": Hex(0x100000217)}),
    ("Learner", "Committing 0x100000217, but got no proposal", Alarm, {"what": "null proposal"}),
    ("FollowerZooKeeperServer", "Committing 100000217 without seeing txn", Alarm, {"what": "null proposal"}),
    ("FileTxnSnapLog", "Snapshotting: 0x200000091 to ./data/version-2/snapshot.200000091", SnapshotTaken,
     {"zxid": Hex(0x200000091), "file": "snapshot.200000091"}),
    ("FileTxnLog", "Creating new log file: log.10000000b", LogFileOpened, {"zxid": Hex(0x10000000B)}),
    ("FileTxnLog", "Current zxid 4294967298 is <= 4294967299 for create", LoggedAgain,
     {"zxid": Hex(0x100000002), "last": Hex(0x100000003)}),
    ("ZooKeeperCriticalThread", "Severe unrecoverable error, from thread : SyncThread:1", Alarm,
     {"what": "log thread died"}),
    ("FileTxnSnapLog", ("Highest txn zxid 0x10000000f is not covering the snapshot digest zxid 0x100000011, which "
     "might lead to inconsistent state"), Alarm, {"what": "replay failed", "zxid": 0x100000011}),
    ("DataTree", "First digest mismatch on txn: 216173866868080640,50,4294967482,1795561288120,2", Alarm, MISMATCH),
    ("RateLogger", "Message:Digests are not matching. Value is Zxid. Value:4294967482", MessageKind.DIGEST_MISMATCH,
     {"is_summary": False, "zxid": Hex(0x1000000BA)}),
    ("DataTree", "Message: Digests are not matching. Value is Zxid. Value:4294967482", MessageKind.DIGEST_MISMATCH,
     {"is_summary": True, "zxid": Hex(0x1000000BA)}),
    ("RateLogger", "[7 times] Message: Digests are not matching. Value is Zxid. Last value:4294967482",
     MessageKind.DIGEST_MISMATCH, {"is_summary": True, "zxid": Hex(0x1000000BA)}),
    ("CommitProcessor", f"Committing request:: {REQUEST}", Committed, {"zxid": Hex(0x10000000A)}),
    ("FinalRequestProcessor", f"Processing request:: {REQUEST}", MessageKind.APPLYING, {"zxid": Hex(0x10000000A)}),
    ("DataTree", "Digests are matching for Zxid: 10000000a, Digest in log and actual tree: 15546659409",
     MessageKind.DIGEST_MATCHED,
     {"zxid": Hex(0x10000000A), "digest": 15546659409}),
    ("QuorumPeerMain", "Either no config or no quorum defined in config, running  in standalone mode",
     MessageKind.STANDALONE, {}),
    ("ZooKeeperServerMain", "Starting server", MessageKind.STANDALONE, {}),
    ("ReadOnlyZooKeeperServer", "Read-only server started", MessageKind.READ_ONLY, {}),
    ("QuorumPeer", "Attempting to start ReadOnlyZooKeeperServer", Alarm, {"what": "read-only mode"}),
    ("ZooKeeperServer", "Restored to a new database. lastProcessedZxid=4294967300, nodeCount=7, sessionCount=1", Alarm,
     {"what": "database restored"}),
    ("ZooKeeperServer", "Established session 0x14ed93111f20005 with negotiated timeout 10000 for client /10.0.0.9:4000",
     MessageKind.SESSION_ESTABLISHED, {}),
    ("ServiceUtils", "Exiting JVM with code 14", MessageKind.JVM_EXIT, {"code": 14}),
    ("ZooKeeperServer", "Severe unrecoverable error, exiting", MessageKind.FATAL_ERROR, {"code": 10}),
    ("FollowerZooKeeperServer", "Committing zxid 0x10000007b but next pending txn 0x10000007a", MessageKind.FATAL_ERROR,
     {"code": 12}),
    ("Learner", "Not able to truncate the log 0x100000002", MessageKind.FATAL_ERROR, {"code": 13}),
    ("Learner", "Got unexpected packet from leader: PING, exiting ... ", MessageKind.FATAL_ERROR, {"code": 13}),
    ("ZooKeeperCriticalThread", "Severe unrecoverable error, from thread : FollowerRequestProcessor:3",
     MessageKind.CRITICAL_THREAD_DIED, {}),
    ("FileTxnLog", "fsync-ing the write ahead log in SyncThread:2 took 7003ms which will adversely effect operation",
     Warned, {"symptom": "slow fsync", "milliseconds": 7003}),
    ("JvmPauseMonitor$JVMMonitor", ("Detected pause in JVM or host machine (eg GC): pause of approximately 11975 ms, "
     "total pause: info level: 0, warn level: 1"), Warned, {"symptom": "jvm pause", "milliseconds": 11975}),
    ("RateLogger", f"[12 times] Message: {TOO_MANY}", Warned, {"symptom": "connection limit", "count": 12}),
    ("QuorumCnxManager", "Cannot open channel", MessageKind.CONNECT_FAILED, {}),
    ("NIOServerCnxn", "Close of session 0x1000043769d0001", MessageKind.EXCEPTION, {}),
    ("NIOServerCnxn", "Unexpected exception", MessageKind.EXCEPTION, {}),
    ("NIOServerCnxn", "caught end of stream exception", MessageKind.EXCEPTION, {}),
    ("NIOServerCnxn", "Unable to read additional data from client sessionid 0x1", MessageKind.EXCEPTION, {}),
    ("NIOServerCnxn", "Exception causing close of session 0x0: Len error 1195725856", MessageKind.EXCEPTION, {}),
    ("NettyServerCnxn", "Closing connection to /10.0.0.9:4000", MessageKind.EXCEPTION, {}),
    ("NettyServerCnxnFactory$CnxnChannelHandler", "Exception caught", MessageKind.EXCEPTION, {}),
    ("QuorumCnxManager", "Exception handling connection, addr: /10.0.0.2:4000, closing server connection",
     MessageKind.EXCEPTION, {}),
    ("QuorumCnxManager", "Exception while connecting, id: 2, addr: /10.0.0.2:3888, closing learner connection",
     MessageKind.EXCEPTION, {}),
    ("DatadirCleanupManager$PurgeTask", "Error occurred while purging.", MessageKind.EXCEPTION, {}),
]  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize(("logger", "text", "kind", "fields"), LINES)
def test_extracts_kind_and_fields(
    logger: str, text: str, kind: type[Base] | MessageKind, fields: dict[str, Any]
) -> None:
    match = match_message(logger.partition("$")[0], text)
    assert match is not None
    assert (match[0].kind, match[1]) == (kind, fields)
    assert all(isinstance(match[1][name], Hex) for name, value in fields.items() if isinstance(value, Hex))


def test_every_pattern_has_a_sample_line() -> None:
    lines = [(logger.partition("$")[0], text) for logger, text, *_ in LINES]
    lines += [(logger, form) for _, logger, text in EXAMPLES for form in list_forms(logger, text)]
    seen = {id(match[0]) for line in lines if (match := match_message(*line))}
    assert [pattern for pattern in MESSAGE_PATTERNS if id(pattern) not in seen] == [], (
        "add a line to LINES or, for the message of a symptom, to tests/traces/symptom_examples.py"
    )


def test_every_pattern_has_a_handler_or_valid_event_fields() -> None:
    kinds = {pattern.kind for pattern in MESSAGE_PATTERNS if isinstance(pattern.kind, MessageKind)}
    assert kinds == {*parser.MESSAGE_HANDLERS, *parser.STARTUP_MESSAGES} == set(MessageKind)
    for pattern in MESSAGE_PATTERNS:
        if not isinstance(pattern.kind, MessageKind):
            assert {*pattern.converters, *pattern.constants} <= set(pattern.kind.__struct_fields__)


@pytest.mark.parametrize(
    ("outer", "text"),
    [
        ("Leader", "LOOKING"),
        ("Unknown", "LOOKING"),
        ("QuorumPeer", "LOOKING for trouble"),
        ("Learner", "Got zxid 0x200000001 expected 0x100000076"),
        ("FastLeaderElection", "Notification time out: 99999999999999999999 ms"),
        ("Learner", "Getting a diff from the leader 0x10000000000000000"),
        ("Learner", "Set the current epoch to 123456789012345678901"),
        ("FinalRequestProcessor", ("Processing request:: sessionid:0x1 type:getData cxid:0x3 zxid:0xfffffffffffffffe "
         "txntype:unknown reqpath:/a")),
        ("ZooKeeperServer", "Refusing session request for not-read-only client /10.0.0.9:4000"),
        ("RateLogger", "Message:Error accepting new connection: Too many open files Value:null"),
    ],
)  # fmt: skip
def test_rejects_similar_messages(outer: str, text: str) -> None:
    assert match_message(outer, text) is None


def test_patterns_are_indexed_by_class() -> None:
    assert all(
        pattern in PATTERNS_BY_CLASS[outer] for pattern in MESSAGE_PATTERNS for outer in pattern.classes
    )
