"""The assumptions under which a check of kazoo code passes. Every pass lists them."""

from __future__ import annotations

ASSUMPTIONS = (
    "a client's threads switch only where they block, sleep, synchronize or enter exclusive()",
    "clients share nothing but ZooKeeper, and a finished client keeps its session",
    "more than four children are listed only in the rotations of their sorted order and of its reverse",
    "session ids matter only for equality, also after they are converted to text",
)
FAULT_ASSUMPTION = (
    "a connection loss fails at most two later requests and an expiry five, or fewer in a KazooRetry"
)
