"""The protocol logic of one server, without I/O. The checker, reference server and trace validator share it.

A handler takes ``me`` (the `Server` that runs it), an input, and ``out`` (an `Outbox` for messages and events).
It changes only ``me``. A failed ``require`` means that the handler is not enabled in this state.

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
