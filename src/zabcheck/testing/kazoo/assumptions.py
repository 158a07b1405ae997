"""The assumptions under which a check of kazoo code passes."""

# A summary shows only the assumptions about sessions, crashes and threads.
ASSUMPTIONS = (
    "a client's threads switch only where they block, sleep, synchronize or enter exclusive()",
    "clients share nothing but ZooKeeper, and a finished client keeps its session",
)
MINOR_ASSUMPTIONS = (
    "more than four children are listed only in the rotations of their sorted order and of its reverse",
    "session ids matter only for equality, also after they are converted to text",
)
CRASH_ASSUMPTION = "a crashed client does not restart, and after() runs only once its session has expired"
NO_CRASHES = "client crashes were not explored; `--crashes 1` stops a client at any point, without cleanup"
FAULT_ASSUMPTION = (
    "a connection loss fails at most two later requests and an expiry five, or fewer in a KazooRetry"
)
