"""Courses of a transaction and of a lock, as models tell them."""

from __future__ import annotations

from zabcheck.checker.counterexample.lifecycle import Followed, Moment, Standing

LOOKING = Standing("looks for a leader")
DOWN = Standing("is down", down=True)


def leads(epoch: int, place: str = "") -> Standing:
    """The leader of an epoch, with the transaction somewhere."""
    return Standing(f"leads epoch {epoch}", place, active=True, durable=place == "on disk")


def follows(epoch: int, place: str = "") -> Standing:
    """A follower in an epoch."""
    return Standing(f"follows in epoch {epoch}", place, durable=place == "on disk")


LOST = Followed(
    "transaction 2.1",
    ("1", "2", "3"),
    (
        Moment(0, "", (LOOKING, LOOKING, LOOKING)),
        Moment(1, "", (follows(1), leads(2), LOOKING)),
        Moment(5, "", (follows(2), leads(2), LOOKING)),
        Moment(11, "server 2 proposes 2.1", (follows(2), leads(2, "in memory"), LOOKING)),
        Moment(14, "", (follows(2, "on disk"), leads(2, "in memory"), LOOKING)),
        Moment(16, "", (follows(2, "on disk"), leads(2, "on disk"), LOOKING), "committed"),
        Moment(
            17,
            "server 2 crashes",
            (follows(2, "on disk"), Standing("is down", "on disk", durable=True, down=True), LOOKING),
            "committed",
        ),
        Moment(
            19,
            "",
            (leads(3, "on disk"), Standing("is down", "on disk", durable=True, down=True), follows(2)),
            "committed",
        ),
        Moment(
            25,
            "server 3 writes epoch 3 to its disk",
            (
                leads(3, "on disk"),
                Standing("is down", "on disk", durable=True, down=True),
                follows(3, "in memory"),
            ),
            "committed",
        ),
        Moment(
            26,
            "server 3 crashes",
            (leads(3, "on disk"), Standing("is down", "on disk", durable=True, down=True), DOWN),
            "committed",
        ),
        Moment(
            29,
            "",
            (Standing("is down", "on disk", durable=True, down=True), follows(2, "on disk"), leads(4)),
            "committed",
        ),
    ),
    turning_point=25,
    reason="its epoch is on disk, and the transactions of that epoch's beginning are not",
    expected="server 3 writes the transactions first, then the epoch",
)
"""A committed transaction is lost, as in ZOOKEEPER-4643."""

_HOLDS, _WAITS = Standing("holds the lock", active=True), Standing("waits")
HELD_TWICE = Followed(
    "the lock",
    ("c1", "c2"),
    (
        Moment(0, "", (_WAITS, _WAITS)),
        Moment(3, "", (_HOLDS, _WAITS)),
        Moment(5, "the session of c1 expires", (_HOLDS, _WAITS)),
        Moment(7, "", (_HOLDS, _HOLDS)),
    ),
    turning_point=5,
    reason="c1 does not hear of it, and goes on",
)
"""Two clients hold one lock."""
