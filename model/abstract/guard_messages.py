"""The message for each guard of abstract Zab that a refined model can violate, keyed by the guard's name.

The placeholders are the parameters of the transition.
"""

GUARD_MESSAGES = {
    # Discovery.
    "above all it accepted": "server {n} accepts epoch {e}, though it accepted that or a later one before",
    "promised to this epoch": "server {n} takes part in epoch {e}, which is not the one it accepted last",
    "nobody leads it": "server {n} accepts epoch {e} anew, though another server leads it already",
    "asked once": "server {s} begins to lead epoch {e} a second time",
    "a quorum promised": "server {s} leads epoch {e}, though no quorum has accepted that epoch from it",
    "history of one of them": "server {s} begins epoch {e} with a history that no server of its quorum has",
    "none has a later currentEpoch": (
        "server {s} begins epoch {e} without the history of a server that was in a later epoch"
    ),
    "none with this currentEpoch has a later zxid": (
        "server {s} begins epoch {e} without transactions that a server of its quorum has"
    ),
    "EpochHasNoLeader": "server {s} leads epoch {e}, which another server has led",
    # Synchronization.
    "was sent NEWLEADER": "server {n} enters epoch {e} before anybody leads it",
    "all of the initial history": (
        "server {n} enters epoch {e} before it has the epoch's whole initial history on disk"
    ),
    "the log was written": "server {n} enters epoch {e} before it has the epoch's whole initial history on disk",
    "currentEpoch was written": "server {n} acknowledges NEWLEADER before currentEpoch {e} is on its disk",
    "nothing of its own epoch is lost": "server {n} drops transactions of epoch {e}, in which it already is",
    "NoDeliveredIsTruncated": "server {n} takes transactions off its log that clients may have seen there",
    "a quorum adopted the history": "epoch {e} counts as established before a quorum acknowledged NEWLEADER",
    # Transactions.
    "the epoch is established": "{t} is proposed or committed before epoch {e} is established",
    "somebody leads": "{t} is proposed in epoch {e}, which nobody leads",
    "a zxid of the epoch": "{t} is proposed in epoch {e}, of which its zxid is not",
    "above all of the history": "{t} is proposed in epoch {e} after a later zxid",
    "ZxidIsNew": "the zxid {t} is used a second time",
    "was proposed": "server {n} writes {t} to disk, which does not belong to epoch {e}",
    "nothing but the history": "server {n} keeps transactions that epoch {e} began without",
    "without a gap": "server {n} writes {t} to disk without the one before it",
    "AppendsAtTheEnd": "server {n} writes {t} to disk after a later transaction",
    "in the epoch": "server {n} acknowledges or delivers {t} before it has entered epoch {e}",
    "is logged": "server {n} acknowledges {t} before it is on its disk",
    "of its history": "{t} is committed in epoch {e}, to which it does not belong",
    "a quorum acknowledged": "{t} is committed though no quorum has acknowledged it",
    "in order": "{t} is committed before an earlier transaction",
    "committed and logged": "server {n} delivers {t}, which is not committed or not on its disk",
    "DeliversInOrder": "server {n} delivers a transaction after a later one",
    "observes": "server {n} delivers {t} as an observer does, and has a vote",
    "committed": "server {n} delivers {t}, which is not committed",
    # Truncation and recovery.
    "initial history still counts": "server {n} is told to cut {t}, which epoch {e} began with",
    "committed still counts": "server {n} is told to cut {t}, which is committed",
    "nothing initial is lost": "server {n} cuts its log from {t} on, and loses what epoch {e} began with",
    "no longer counts": "server {n} cuts {t} off its log, though its acknowledgement of that still counts",
    "nothing delivered is lost": "server {n} cuts {t} off its log, though clients may have seen it there",
    "accepted": "server {n} starts in epoch {e}, which it never accepted",
    "not entered": "server {n} starts in epoch {e}, in which it was before",
}
