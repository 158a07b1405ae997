"""The bugs that cannot occur on a server that has never had a peer."""

# A bug is listed only if its cause is in the code of a learner or a LearnerHandler, or needs the vote or the history of
# another server. Faults of snapshots and of replay are not, although their harm may be that servers diverge. The bugs
# of reconfig and of observers are ruled out by their `Feature`.
NEEDS_SECOND_SERVER = frozenset(
    {
        # Votes of other servers
        *("ZOOKEEPER-975", "ZOOKEEPER-1419", "ZOOKEEPER-1514", "ZOOKEEPER-2778", "ZOOKEEPER-3769"),
        # The epoch or the history of another server
        *(
            "ZOOKEEPER-2845",
            "epoch-strands-server",
            "failed-write-reuses-epoch",
            "stale-handler-lowers-epoch",
        ),
        # A rolling restart that changes the members
        *("ZOOKEEPER-2819", "ZOOKEEPER-3829"),
        # A learner that synchronizes
        *("ZOOKEEPER-962", "ZOOKEEPER-1136", "ZOOKEEPER-1465", "ZOOKEEPER-1653", "ZOOKEEPER-2354"),
        *("ZOOKEEPER-2355", "ZOOKEEPER-2418", "ZOOKEEPER-2846", "ZOOKEEPER-3023", "ZOOKEEPER-3911"),
        *("ZOOKEEPER-4394", "ZOOKEEPER-4643", "ZOOKEEPER-4646", "ZOOKEEPER-4685", "ZOOKEEPER-4925"),
        "unapplied-diff",
        # SNAP
        *("ZOOKEEPER-3104", "ZOOKEEPER-3642", "overwritten-snapshot"),
        # TRUNC, or a proposal that other servers discard
        *("ZOOKEEPER-1154", "ZOOKEEPER-1156", "ZOOKEEPER-1549", "ZOOKEEPER-3701", "ZOOKEEPER-5094"),
        *("gap-after-trunc", "interrupted-trunc-leaves-gap", "read-only-serves-discarded"),
        *("snapshot-during-shutdown", "trunc-after-snap", "trunc-of-committed", "trunc-overwrites-snapshot"),
        # A follower's log thread
        *("ZOOKEEPER-4409", "ZOOKEEPER-4712", "log-after-fast-forward"),
        # A commit by a quorum that does not include this server
        "ZOOKEEPER-4882",
    }
)
