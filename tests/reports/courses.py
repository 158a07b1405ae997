"""Sample lifecycles of a transaction and of a lock."""

from __future__ import annotations

from zabcheck.checker.result import Lifecycle, LifecycleEvent, Standing

LOOKING = Standing("looks for a leader")
DOWN = Standing("is down", down=True)


def leads(epoch: int, place: str = "") -> Standing:
    """Return the status of an epoch's leader that holds the transaction at ``place``."""
    return Standing(f"leads epoch {epoch}", place, active=True, durable=place == "on disk")


def follows(epoch: int, place: str = "") -> Standing:
    """Return the status of a follower that holds the transaction at ``place``."""
    return Standing(f"follows in epoch {epoch}", place, durable=place == "on disk")


# A committed transaction is lost, as in ZOOKEEPER-4643.
LOST = Lifecycle(
    "transaction 2.1",
    ("1", "2", "3"),
    (
        LifecycleEvent(0, "", (LOOKING, LOOKING, LOOKING)),
        LifecycleEvent(1, "", (follows(1), leads(2), LOOKING)),
        LifecycleEvent(5, "", (follows(2), leads(2), LOOKING)),
        LifecycleEvent(11, "server 2 proposes 2.1", (follows(2), leads(2, "in memory"), LOOKING)),
        LifecycleEvent(14, "", (follows(2, "on disk"), leads(2, "in memory"), LOOKING)),
        LifecycleEvent(16, "", (follows(2, "on disk"), leads(2, "on disk"), LOOKING), "committed"),
        LifecycleEvent(
            17,
            "server 2 crashes",
            (follows(2, "on disk"), Standing("is down", "on disk", durable=True, down=True), LOOKING),
            "committed",
        ),
        LifecycleEvent(
            19,
            "",
            (leads(3, "on disk"), Standing("is down", "on disk", durable=True, down=True), follows(2)),
            "committed",
        ),
        LifecycleEvent(
            25,
            "server 3 writes epoch 3 to its disk",
            (
                leads(3, "on disk"),
                Standing("is down", "on disk", durable=True, down=True),
                follows(3, "in memory"),
            ),
            "committed",
        ),
        LifecycleEvent(
            26,
            "server 3 crashes",
            (leads(3, "on disk"), Standing("is down", "on disk", durable=True, down=True), DOWN),
            "committed",
        ),
        LifecycleEvent(
            29,
            "",
            (Standing("is down", "on disk", durable=True, down=True), follows(2, "on disk"), leads(4)),
            "committed",
        ),
    ),
    turning_point=25,
    reason="its epoch is on disk, and the transactions of that epoch's beginning are not",
    expected="server 3 writes the transactions first, then the epoch",
    subject_name="2.1",
)

_HOLDS, _WAITS = Standing("holds the lock", active=True), Standing("waits")
# Two clients hold one lock.
HELD_TWICE = Lifecycle(
    "the lock",
    ("c1", "c2"),
    (
        LifecycleEvent(0, "", (_WAITS, _WAITS)),
        LifecycleEvent(3, "", (_HOLDS, _WAITS)),
        LifecycleEvent(5, "the session of c1 expires", (_HOLDS, _WAITS)),
        LifecycleEvent(7, "", (_HOLDS, _HOLDS)),
    ),
    turning_point=5,
    reason="c1 does not hear of it, and goes on",
)
