"""The message for each guard of abstract Zab that a refined model can violate, keyed by the guard's name.

The placeholders are the parameters of the transition.
"""

GUARD_MESSAGES = {
    # Discovery.
    "epoch is above acceptedEpoch": "server {n} accepts epoch {e}, which is not above its acceptedEpoch",
    "epoch is acceptedEpoch": "server {n} takes part in epoch {e}, which is not its acceptedEpoch",
    "epoch has no leader": "server {n} accepts epoch {e} again, although another server already leads it",
    "leader starts the epoch once": "server {s} starts epoch {e} a second time",
    "a quorum promised": "server {s} leads epoch {e} without a quorum that wrote acceptedEpoch {e} and sent ACKEPOCH",
    "history comes from the quorum": "server {s} starts epoch {e} with a history that no server in its quorum has",
    "no report has a later currentEpoch": (
        "server {s} starts epoch {e} without the history of a server that has a later currentEpoch"
    ),
    "no report with this currentEpoch has a later zxid": (
        "server {s} starts epoch {e} without transactions that a server in its quorum has"
    ),
    "EpochHasNoLeader": "server {s} leads epoch {e}, which already had a leader",
    # Synchronization.
    "NEWLEADER was sent": "server {n} enters epoch {e} before that epoch has a leader",
    "log covers the initial history": (
        "server {n} enters epoch {e} before the epoch's whole initial history is on its disk"
    ),
    "the log was written": "server {n} enters epoch {e} before the epoch's whole initial history is on its disk",
    "currentEpoch was written": "server {n} acknowledges NEWLEADER before currentEpoch {e} is on its disk",
    "keeps the log of its currentEpoch": "server {n} drops transactions of its current epoch {e}",
    "NoDeliveredIsTruncated": "server {n} removes delivered transactions from its log",
    "a quorum adopted the history": "epoch {e} is established before a quorum has acknowledged NEWLEADER",
    # Transactions.
    "the epoch is established": "{t} is proposed or committed before epoch {e} is established",
    "epoch has a leader": "{t} is proposed in epoch {e}, which has no leader",
    "zxid belongs to the epoch": "{t} is proposed in epoch {e}, but its zxid belongs to another epoch",
    "zxid is above the history": "{t} is proposed in epoch {e} after a later zxid",
    "ZxidIsNew": "zxid {t} is reused",
    "was proposed": "server {n} logs {t}, which is not in the history of epoch {e}",
    "log is within the history": "server {n} keeps transactions that epoch {e} discarded",
    "leaves no gap": "server {n} logs {t} without the preceding transaction",
    "AppendsAtTheEnd": "server {n} logs {t} after a later transaction",
    "has entered the epoch": "server {n} acknowledges or delivers {t} before it has entered epoch {e}",
    "is logged": "server {n} acknowledges {t} before writing it to disk",
    "is in the history": "{t} is committed in epoch {e}, whose history does not contain it",
    "a quorum acknowledged": "{t} is committed without ACKs from a quorum",
    "commits in order": "{t} is committed before an earlier transaction",
    "is committed and logged": "server {n} delivers {t}, which is not committed or not on its disk",
    "DeliversInOrder": "server {n} delivers a transaction after a later one",
    "is an observer": "server {n} delivers {t} like an observer, although it is a voter",
    "is committed": "server {n} delivers {t}, which is not committed",
    # Truncation and recovery.
    "keeps ACKs of the initial history": (
        "the TRUNC or SNAP to server {n} removes {t}, which is in the initial history of epoch {e}"
    ),
    "keeps ACKs of committed transactions": "the TRUNC or SNAP to server {n} removes committed transaction {t}",
    "keeps the initial history": (
        "server {n} truncates its log from {t} on, which removes part of the initial history of epoch {e}"
    ),
    "ACK is no longer counted": "server {n} truncates {t} from its log while the leader still counts its ACK",
    "keeps delivered transactions": "server {n} truncates {t} from its log after delivering it",
    "has accepted the epoch": "server {n} restarts in epoch {e}, which it never accepted",
    "has not entered the epoch": "server {n} recovers epoch {e}, which it had already entered",
}
