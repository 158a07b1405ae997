"""Switches: one flag for each protocol behavior that differs between releases, or that a bug or mutant changes.

A release is a set of switch values, and a known bug changes a few of them. The handlers in `protocol`
read a switch exactly where the Java code differs.
"""

from __future__ import annotations

from dataclasses import dataclass, fields
from enum import Enum
from typing import Any


class Sync(Enum):
    """One step in a learner's handling of NEWLEADER or UPTODATE. A crash can occur between any two steps.

    State fingerprints hash the values, so rewording one invalidates checkpoints. Output shows only the names.
    """

    TRUNCATE_LOG = "remove the log records above the tree of a SNAP"
    SNAPSHOT = "write a snapshot of the tree, if the sync was not a DIFF"
    EPOCH = "write the current epoch"
    QUEUE_ALL = "hand all proposals received to the log thread"
    LOG_ALL = "write all proposals received to the log"
    LOG_COMMITTED = "write the committed ones of them to the log, and apply them"
    ACK_NEWLEADER = "acknowledge NEWLEADER"
    ACK_UPTODATE = "acknowledge UPTODATE"
    START = "start serving"
    LOG_REST = "hand the proposals that are left to the log thread, acknowledge those logged before"
    COMMIT_REST = "commit what was committed meanwhile"


# The released ways to handle NEWLEADER, keyed by the release or JIRA issue that introduced each.
NEWLEADER_STEPS = {
    # After a DIFF nothing is on disk yet; up to 3.4.9 and 3.5.2 with `Switches.diff_takes_snapshot`.
    "3.4.0": (Sync.SNAPSHOT, Sync.EPOCH, Sync.ACK_NEWLEADER),
    # Proposals are queued for the log thread before the acknowledgement, but may be written after it.
    "zookeeper-3911": (Sync.SNAPSHOT, Sync.EPOCH, Sync.QUEUE_ALL, Sync.ACK_NEWLEADER),
    # All proposals are on disk before the acknowledgement.
    "zookeeper-4785": (Sync.SNAPSHOT, Sync.LOG_ALL, Sync.EPOCH, Sync.ACK_NEWLEADER),
    # Committed proposals are on disk before the acknowledgement; the rest wait for UPTODATE.
    "zookeeper-4394": (Sync.SNAPSHOT, Sync.LOG_COMMITTED, Sync.EPOCH, Sync.ACK_NEWLEADER),
}
UPTODATE_STEPS = (Sync.ACK_UPTODATE, Sync.START, Sync.LOG_REST, Sync.COMMIT_REST)
# The NEWLEADER steps that observers skip.
FOLLOWER_ONLY_STEPS = frozenset({Sync.QUEUE_ALL, Sync.LOG_ALL, Sync.LOG_COMMITTED})


class LogThread(Enum):
    """How a follower's log thread is stopped when the follower leaves its leader (``Learner.shutdown``)."""

    STOPPED_FIRST = "it writes what is queued, then the tree is brought up to the log"
    STOPPED_AFTER = "the tree is brought up to the log, then the thread writes what is queued"
    SURVIVES = "the tree is brought up to the log, and the thread goes on"


class VoteOrder(Enum):
    """How votes are compared (``totalOrderPredicate``)."""

    EPOCH_ZXID_SID = "by epoch, then zxid, then sid"
    SID_WITHOUT_EPOCH = "a larger sid wins over an equal zxid, whatever the epochs"
    ZXID_SID = "by zxid, then sid"
    SID = "by sid alone"


class VoteEquality(Enum):
    """When the votes of servers that have finished the election count as equal (``Vote.equals``)."""

    RELAXED = "same leader and epoch"
    STRICT = "same leader, zxid, round and epoch"


class CommitOrder(Enum):
    """When a leader commits a proposal that has a quorum (``tryToCommit``)."""

    IN_ORDER = "when nothing before it is outstanding"
    ANY_ORDER = "at once"


@dataclass(frozen=True)
class Switches:
    """A complete set of protocol behavior flags. The defaults are those of the release ``fixed``.

    The comment above each field is its description in docs/reference/variants.md.
    """

    # Election

    # The order in which the fields of two votes are compared. With ``sid-without-epoch``, a higher id wins at equal
    # zxids, whatever the epochs.
    vote_order: VoteOrder = VoteOrder.EPOCH_ZXID_SID
    # Final votes are equal if leader and epoch match (``relaxed``), or only if zxid and round match too.
    vote_equality: VoteEquality = VoteEquality.RELAXED
    # A server accepts votes for itself as leader only from its own round (ZOOKEEPER-1514).
    checks_round: bool = True
    # An election ends on a quorum, not as soon as every voter has cast some vote (ZOOKEEPER-975).
    decides_by_quorum: bool = True
    # A truncated notification does not kill the receiver thread (ZOOKEEPER-3769).
    ignores_cut_votes: bool = True
    # A server that has a leader replies to notifications from LOOKING servers.
    answers_candidates: bool = True
    # A server that ignores a vote for a non-voter still moves to that vote's round. Releases since 3.5.4 do not.
    takes_joiners_round: bool = True
    # Exactly half of the voters form a quorum.
    half_is_a_quorum: bool = False

    # Discovery

    # acceptedEpoch and currentEpoch are persisted, and collected from a quorum (ZOOKEEPER-335, 1081, 1082).
    epoch_files: bool = True
    # A server stores acceptedEpoch on disk.
    persists_accepted_epoch: bool = True
    # acceptedEpoch is written to its file before it is updated in memory (ZOOKEEPER-2307).
    writes_epoch_first: bool = True
    # A learner leaves a leader whose epoch is lower than its accepted epoch.
    refuses_earlier_epochs: bool = True
    # A leader whose epoch is lower than a learner's accepted epoch accepts that epoch and resigns. No release does.
    resigns_for_later_epoch: bool = True
    # A leader drops a follower whose history is more recent than its own (``waitForEpochAck``).
    checks_recency: bool = True

    # Synchronization, leader side

    # An up-to-date learner gets a DIFF even if the committedLog is empty (ZOOKEEPER-1465).
    empty_diff_always: bool = True
    # TRUNC never goes to or across an epoch boundary. 3.4 has no such rule.
    respects_epochs: bool = True
    # A learner's extra tail is truncated even if the leader has later proposals (ZOOKEEPER-1154).
    truncs_inside_window: bool = True
    # TRUNC keeps the whole common prefix, not one transaction less (ZOOKEEPER-1156).
    truncs_exactly: bool = True
    # With --storage fine, a learner behind the committedLog can be synced from the txn log (ZOOKEEPER-1413).
    sends_log: bool = True
    # The txn log is sent only if there is no gap between it and the committedLog (ZOOKEEPER-2418).
    joins_log: bool = True
    # The txn log is sent only if it matches the leader's history exactly (ZOOKEEPER-2846, open).
    sends_whole_log: bool = True
    # A learner that is ahead of the leader gets TRUNC.
    truncs: bool = True
    # TRUNC spares transactions that are committed but not yet applied, and the leader discards the learner's
    # acknowledgements of truncated proposals. No release is known to do this.
    spares_committed: bool = True
    # Once it has synchronized a learner, a leader ignores ACKs on the learner's previous connections. No release does.
    ignores_late_acks: bool = True
    # A new leader advances its last zxid to the new epoch before it has any follower (ZOOKEEPER-790).
    leader_zxid_early: bool = False
    # NEWLEADER is queued behind the sync packets instead of overtaking them (ZOOKEEPER-1136).
    queues_newleader: bool = True
    # A joining learner is also sent the outstanding proposals (ZOOKEEPER-962, 1319).
    forwards_outstanding: bool = True
    # The leader sends UPTODATE.
    announces_establishment: bool = True
    # The epoch is established only after a quorum has acknowledged NEWLEADER.
    acknowledgement_establishes: bool = True

    # Synchronization, learner side

    # The order in which a learner logs, writes its epoch and acknowledges NEWLEADER, named after its origin.
    newleader: tuple[Sync, ...] = NEWLEADER_STEPS["zookeeper-4394"]
    # Up to 3.4.9: a DIFF is applied immediately and persisted by a snapshot.
    diff_takes_snapshot: bool = False
    # DIFF advances the learner's last zxid before the transactions arrive (ZOOKEEPER-2355).
    diff_sets_zxid: bool = False
    # Transactions applied during synchronization are added to the committedLog (ZOOKEEPER-4925).
    sync_feeds_committed_log: bool = True
    # An observer logs the transactions that arrive between NEWLEADER and UPTODATE (ZOOKEEPER-1551).
    logs_informs: bool = True
    # After an interrupted SNAP sync, the tree is reloaded from disk (ZOOKEEPER-3642).
    clears_partial_snap: bool = True
    # After an interrupted TRUNC sync, the tree is reloaded from disk (ZOOKEEPER-5094, open).
    clears_partial_trunc: bool = True

    # Broadcast

    # Whether a proposal with a quorum waits for earlier ones before it is committed.
    commit_order: CommitOrder = CommitOrder.IN_ORDER
    # A zxid contains its epoch.
    zxid_has_epoch: bool = True
    # A proposal is on disk before it is acknowledged.
    logs_before_ack: bool = True
    # A follower logs the proposed value.
    logs_what_was_proposed: bool = True
    # A server stops if it cannot write a log record (ZOOKEEPER-4882, open).
    stops_when_log_fails: bool = True
    # Observers count toward quorums.
    counts_observers: bool = False
    # The leader ends its epoch when the zxid counter is exhausted (ZOOKEEPER-1277).
    guards_rollover: bool = True

    # Leader change and restart

    # With --storage fine, a new leader takes a snapshot before it has any follower (ZOOKEEPER-1558).
    saves_before_leading: bool = True
    # With --storage fine, a new leader replaces a snapshot of the same name atomically. Releases truncate it first.
    replaces_snapshots: bool = True
    # With --storage fine, ACKEPOCH carries the zxid of the newest snapshot, and the leader sends SNAP instead of a
    # TRUNC below it. The learner then replaces its later log records and snapshots (ZOOKEEPER-1549, open).
    truncs_snapshots: bool = True
    # The tree stays in memory across elections (ZOOKEEPER-2678).
    retains_database: bool = True
    # Logged transactions are applied to the tree before the next election (ZOOKEEPER-2845).
    fast_forwards: bool = True
    # Whether a follower's log thread stops before or after its log is applied to the tree, or never (ZOOKEEPER-4712).
    log_thread: LogThread = LogThread.STOPPED_FIRST
    # A server can start after crashing between writing the synced history and currentEpoch (ZOOKEEPER-1653, 2354).
    epoch_marker: bool = True

    # Reconfiguration

    # While a reconfig is pending, decisions need a quorum of both the old and the new configuration.
    needs_both_quorums: bool = True
    # A leader refuses a reconfig while another is pending.
    changes_one_at_a_time: bool = True
    # A reconfig is refused unless a quorum of the new configuration is connected to the leader.
    awaits_new_quorum: bool = True
    # NEWLEADER can replace the last seen configuration with an older version.
    takes_back_seen: bool = True
    # The first leader assigns a version to the static server list from zoo.cfg (ZOOKEEPER-1783).
    numbers_first_list: bool = True
    # A joining server's zoo.cfg lists all current members, not only one (ZOOKEEPER-2865).
    joiners_list_all: bool = True
    # The leader's configuration is stored as last seen even with reconfigEnabled=false (ZOOKEEPER-3829).
    sees_while_disabled: bool = False
    # COMMITANDACTIVATE takes effect between NEWLEADER and UPTODATE (ZOOKEEPER-2172).
    activates_after_newleader: bool = True
    # Before UPTODATE, COMMITANDACTIVATE takes effect even if other proposals precede the reconfig. No release does.
    activates_behind_others: bool = True
    # Startup keeps zoo.cfg.dynamic.next after reading it. Every release deletes the file.
    keeps_next_file: bool = True
    # After a reconfig commits, later outstanding proposals need only the new quorum. Releases require both.
    drops_old_quorum: bool = True
    # Joining a leader needs only a quorum of the committed configuration. Releases also require the pending one.
    joins_by_committed: bool = True
    # UPTODATE carries the committed configuration. Releases activate the one from NEWLEADER, which may be pending.
    activates_committed_only: bool = True
    # A server that a reconfig removed can restart as a non-voter. Releases exit with "My id not in the peer list".
    restarts_when_removed: bool = True
    # While a reconfig is pending, a serving leader needs a quorum of followers. Releases also count observers.
    pings_followers_only: bool = True
    # An observer that NEWLEADER's configuration makes a voter logs its DIFF before it acknowledges. So does
    # any observer in a rolling restart, which cannot know whether the leader counts it. Since 3.5.3, no release does.
    logs_before_promotion: bool = True
    # No leader is required while a quorum needs the vote of a joiner whose history is more recent than every voter's.
    # This changes the liveness properties, and not the protocol.
    exempts_joiner_ahead: bool = True

    # Discarded proposals in files

    # With --storage fine, TRUNC removes every record above its zxid. If the log lacks that zxid, releases keep one.
    truncs_missing_zxid: bool = True
    # With --snapshots, a shutdown waits for the periodic snapshot before it applies logged transactions to the tree.
    awaits_snapshot: bool = True

    # Discovery during a reconfig

    # A new epoch must also be accepted by a quorum of a pending configuration. Releases ask only the committed one.
    discovers_with_both_quorums: bool = True

    # Commits after SNAP or TRUNC

    # Transactions applied between SNAP or TRUNC and NEWLEADER are added to the committedLog, as they are since 3.9.4.
    trunc_feeds_committed_log: bool = True


def format_switch_value(value: Any) -> str:
    """Format a switch value as it appears on the command line, such as ``yes`` or ``stopped-after``."""
    if isinstance(value, tuple):
        return next(name for name, steps in NEWLEADER_STEPS.items() if steps == value)
    if isinstance(value, bool):
        return "yes" if value else "no"
    return str(value.name).lower().replace("_", "-")


def _list_values(default: object) -> tuple[object, ...]:
    """Return the settable values of a switch with this default; for a boolean, only the non-default one."""
    if isinstance(default, bool):
        return (not default,)
    return tuple(type(default)) if isinstance(default, Enum) else tuple(NEWLEADER_STEPS.values())


# Maps each command-line setting, such as ``checks-round=no``, to a field of `Switches` and its value.
SWITCH_SETTINGS = {
    f"{f.name.replace('_', '-')}={format_switch_value(value)}": (f.name, value)
    for f in fields(Switches)
    for value in _list_values(f.default)
}


def parse_switch_settings(text: str) -> dict[str, Any]:
    """Parse space-separated settings, such as ``checks-round=no truncs=no``, into fields of `Switches`.

    An unreleased way to handle NEWLEADER is written as its `Sync` steps: ``newleader=EPOCH,ACK_NEWLEADER``.
    """
    overrides: dict[str, Any] = {}
    for setting in text.split():
        name, _, steps = setting.partition("=")
        switch, value = SWITCH_SETTINGS.get(setting) or (name, tuple(Sync[step] for step in steps.split(",")))
        overrides[switch] = value
    return overrides
