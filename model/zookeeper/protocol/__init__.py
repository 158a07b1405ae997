"""The protocol logic of one server, without I/O. The checker, reference server and trace validator share it.

A handler takes ``me`` (the `Server` that runs it), an input, and ``out`` (an `Outbox` for messages and events).
It changes only ``me``. A failed ``require`` means that the handler is not enabled in this state. A durable write can
raise `WriteFailedError`, which a handler catches only where ZooKeeper does.

The model differs from ZooKeeper in the following ways, besides those in docs/models/zookeeper.md. None affects the two
guarantees; these assessments are model-labelled. A difference in the election that has no reason here affects only who
wins, and when. That is harmless because safety is also checked with the abstract election.

Election:

- A server counts its own vote at once, and handles a notification in one step. ZooKeeper: the election threads race.
- A mailbox holds only the newest notification, which survives a crash of the sender or the receiver, but not both.
  Duplicates need ``--resets``. ZooKeeper: notifications queue up.
- A server without a quorum resends its vote only after all reachable voters have received the last one. ZooKeeper: it
  resends after a timeout.
- A better vote that ends ``finalizeWait`` is handled at once. ZooKeeper: the votes behind it are handled first.
- The coarse election has no rounds, and a server joins a leader as soon as a quorum follows it. ZooKeeper: the server
  may have to ask again.
- A LOOKING server answers an observer with its current vote. ZooKeeper: it answers with its vote from before the
  election. Harmless: an observer's choice counts toward no quorum.
- With reconfigurations, a server answers a non-voter only if that one is LOOKING. ZooKeeper: it always answers.
  Harmless: a server that is not LOOKING counts no votes.
- A vote of the current round from a server that has left the election is checked as in 3.6. ZooKeeper: 3.5.10 lacks
  ZOOKEEPER-3537, and looks for the leader's vote only among those of other rounds.

Discovery and synchronization:

- With coarse storage, a learner that is too far behind always receives SNAP, and a restarted leader can send DIFF in
  place of SNAP. ZooKeeper: the files decide. Harmless: ``--storage fine`` follows ZooKeeper.
- A SNAP has exactly the transactions before those that the leader forwards. ZooKeeper: the snapshot can also have some
  of the forwarded ones. Harmless: they are committed, and the learner applies them again.
- ``committedLog`` takes every transaction that a server applies. ZooKeeper: since 3.9.4, it skips one whose zxid is not
  above the last. Harmless: a DIFF skips such a transaction in the model too.

Storage:

- A periodic snapshot lasts until its server's role ends. ZooKeeper: it can end earlier. Harmless: it then has only
  committed transactions. A test adds such snapshots to three scopes.

May import `catalog`, `scope`, `assertions` and `state` of `zabcheck.model.zookeeper`, the shared modules of
`zabcheck.model`, and the modeling primitives of `zabcheck.checker`.
"""

# What each file of this package decides, for `zabcheck models`.
HANDLER_FILES = {
    "election.py": "FastLeaderElection: comparing and counting votes",
    "leader.py": "the leader in discovery, synchronization and broadcast",
    "learner.py": "followers and observers in those phases",
    "synchronization.py": "the choice of DIFF, TRUNC or SNAP",
    "commit.py": "counting ACKs, and committing",
    "threads.py": "logging, applying, shutdown, crash and restart",
    "reconfiguration.py": "membership changes",
}
