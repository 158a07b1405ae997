"""The known bugs of ZooKeeper, and mistakes that no release has made, one row each: all lists are read off them.

Beside the name of a bug stand the releases that have it, by the tags of ZooKeeper's repository where JIRA says
otherwise, and what it can do to its user; below it, when that happens | how it shows, if that is known.
Then, for a mistake as well: the cause | the switches that have another value | the smallest bounds that are known to
show it, with everything else fixed | the properties that catch it, the one that tells most first | the place in the
code. A mutant that is harmless by design has ``harmless: REASON`` instead of properties.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.catalog.switches import switched
from zabcheck.model.zookeeper.catalog.versions import (
    MASTER,
    format_ranges,
    is_in_ranges,
    list_fix_releases,
    version_key,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

CATALOGUE = """
ZOOKEEPER-1419: 3.4.0-3.4.3: no leader
    Two servers have the same history and have seen different epochs: their votes go round in a circle.
    | elections that do not end, and "Notification time out" again and again.
    | Votes compare in a circle: a larger sid wins over an equal zxid even if its epoch is earlier.
    | vote-order=sid-without-epoch | | NoVoteCircle
ZOOKEEPER-975: up to 3.3: no leader
    A server restarts, and takes itself for the leader while there is another one.
    |
    | An election ends as soon as every voter has voted, whatever they voted: a server that restarts elects itself.
    | decides-by-quorum=no | election=fine rounds=2 | DecisionSupport NoFalseElection
ZOOKEEPER-1514: up to 3.4.3: no leader
    A server restarts, and takes itself for the leader by votes of an earlier election.
    |
    | A server takes itself for the leader by votes of an earlier round.
    | checks-round=no | election=fine phases=election rounds=2 | OwnRound
ZOOKEEPER-3769: 3.4.0-3.5.7, 3.6.0: a server fails
    A connection breaks in the middle of a vote: the server takes part in no election until it is restarted.
    | an exception of a WorkerReceiver, and no "Notification" after it.
    | Half a notification ends the thread that receives them: the server never takes part in an election again.
    | ignores-cut-votes=no | servers=2 election=fine phases=election resets=1 | Join ElectionTerminates |
    FastLeaderElection.WorkerReceiver
ZOOKEEPER-335: up to 3.3: a write is lost
    A new leader fails before others follow it, and the next one uses its epoch again.
    |
    | A new leader takes the epoch after the last one in its own log, and nobody remembers which epoch was promised.
    | epoch-files=no vote-order=zxid-sid | | Leadership1 Leadership2
ZOOKEEPER-790: up to 3.3.1: a write is lost
    A server that lacks writes is elected, has no followers, and wins the next election all the same.
    |
    | A leader calls itself complete up to its new epoch before anybody follows, and so wins elections it should lose.
    | leader-zxid-early=yes epoch-files=no vote-order=zxid-sid | timeouts=2 grain=coarse discovery=coarse |
    LeaderLogCompleteness P1s
ZOOKEEPER-2307: 3.4.0-3.5.7, 3.6.0-3.6.2: a server fails
    A server cannot write its accepted epoch, as on a full disk: later it does not start.
    | "Unable to load database on disk", and one epoch "is less than" the other.
    | A server goes by an epoch that it could not write to its file: when it joins the same leader again, nothing is
    written, and its current epoch overtakes the accepted one.
    | writes-epoch-first=no | write-failures=1 | EpochFiles | QuorumPeer.setAcceptedEpoch
ZOOKEEPER-1154: up to 3.3.3: a failed write returns
    A leader crashes with a write that nobody else has, and comes back when there are later ones.
    |
    | A proposal that only an old leader has is left where the new leader has later ones: DIFF without TRUNC.
    | truncs-inside-window=no respects-epochs=no | transactions=2 grain=coarse discovery=coarse | P2 ProcessConsistency
ZOOKEEPER-1156: up to 3.3.3: a write is lost
    A server that returns cuts its log, and takes off one write too many.
    |
    | TRUNC removes one transaction too many.
    | truncs-exactly=no respects-epochs=no | transactions=2 grain=coarse discovery=coarse | ProcessConsistency
ZOOKEEPER-2845: 3.4.10-3.4.11, 3.5.3: a write is lost
    A leader crashes just after a write: the follower that has it on disk votes as if it had not.
    |
    | The tree stays behind the log at the end of an epoch: the server votes, and is synchronized, by what it has
    applied, and keeps on disk what it has only logged.
    | fast-forwards=no | | P1s LeaderLogCompleteness ProcessConsistency P2
ZOOKEEPER-3911: 3.4.10-3.4.14, 3.5.3-3.5.9, 3.6.0-3.6.2: a write is lost
    Servers crash just after a new leader has synchronized them: nothing of that was on their disks.
    |
    | NEWLEADER is acknowledged after a DIFF with nothing of it on disk.
    | newleader=3.4.0 | | AckDurability P1s LeaderLogCompleteness
ZOOKEEPER-4643: 3.5.3-3.8.4, 3.9.0-3.9.1: a write is lost
    A follower crashes while a new leader synchronizes it, and leads later without the writes it was to get.
    | zabcheck validate names it.
    | The current epoch is written before the transactions of the sync: a crash between leaves a server that wins by
    its epoch and lacks what was committed.
    | newleader=SNAPSHOT,EPOCH,LOG_COMMITTED,ACK_NEWLEADER | crashes=2 discovery=coarse | LeaderLogCompleteness P1s
    CommittedLogDurability
ZOOKEEPER-4646: 3.5.10, 3.6.3-3.8.4, 3.9.0-3.9.1: a write is lost
    Servers crash just after a new leader has synchronized them: the writes were not on their disks yet.
    | zabcheck validate names it.
    | NEWLEADER is acknowledged while the transactions of the sync wait in the queue of the log thread.
    | newleader=SNAPSHOT,QUEUE_ALL,EPOCH,ACK_NEWLEADER | | CommittedLogDurability AckDurability P1s
    LeaderLogCompleteness
ZOOKEEPER-4685: 3.5.10, 3.6.3-3.8.4, 3.9.0-3.9.1: no leader
    A new leader needs a follower that lacks writes: it takes the wrong answer from it, gives up, and the election
    begins again.
    | "NEWLEADER ACK from sid … is from a different epoch" in the log of the leader.
    | The log thread acknowledges a proposal before NEWLEADER is acknowledged, and the leader takes the one for the
    other.
    | newleader=zookeeper-3911 | | AckConsistent RecoversEventually
ZOOKEEPER-4394: 3.5.10, 3.6.3-3.9.2: a server fails
    Clients write while a follower joins: it fails, and joins once more.
    | a NullPointerException in Learner.syncWithLeader, in the log of the follower.
    | NEWLEADER empties the list of proposals, and a COMMIT before UPTODATE finds none: the follower fails.
    | newleader=zookeeper-4785 | | CommitConsistent
ZOOKEEPER-3023: up to 3.9.2: a stale read
    A client reads from a follower that has just joined, and has not applied all that it was sent.
    |
    | A follower says that it serves before it has applied what it was synchronized with.
    | newleader=zookeeper-4785 | | StateConsistent CommitConsistency
ZOOKEEPER-4712: 3.5.10, 3.6.3-3.9.2: a failed write returns
    A follower with a slow disk loses its leader: what it still writes to its log can be a write that failed.
    | zabcheck validate names it where a log has a gap, as ZOOKEEPER-4541, which has the same fix.
    | The log thread of a follower outlives its server, and writes proposals of the old epoch into the log of the new
    one.
    | log-thread=survives | | ProcessConsistency P2 MemDisk | ZooKeeperServer.shutdown; ZOOKEEPER-4541
ZOOKEEPER-5094: 3.4.10-3.4.14, since 3.5.3: servers differ
    A follower is told to cut its log, its leader fails, and it crashes later: then it lacks writes.
    | "Truncating log to get in sync with the leader", and a new election right after it.
    | What was applied after a TRUNC and before NEWLEADER is only in memory, and is kept when that leader fails.
    | clears-partial-trunc=no | crashes=2 grain=coarse discovery=coarse | MemDisk ProcessConsistency
trunc-of-committed: since 3.4.0: a write is lost
    A follower comes back while clients write, has to cut what was just committed, and a server crashes before it has
    that again.
    | zabcheck validate names it; "Truncating log to get in sync with the leader" while clients write.
    | A returning follower is told to cut what the leader's committedLog does not have, even if the leader has counted
    its acknowledgement or committed the transaction and not applied it yet. The transaction is sent again at once,
    but until it is written, one copy less is on disk than the commit relies on.
    | spares-committed=no | | CommittedLogDurability P1s | LearnerHandler.syncFollower, FinalRequestProcessor;
    reproduced on servers of 3.8.0 and 3.9.4
ZOOKEEPER-3642: 3.4.10-3.4.14, 3.5.3-3.5.9, 3.6.0-3.6.2: servers differ
    A leader crashes while it sends a snapshot, and the follower restarts later: then it lacks writes.
    | "Getting a snapshot from leader", and a new election right after it.
    | A tree from an unfinished SNAP is kept in memory, and the next leader finds nothing to add to it.
    | clears-partial-snap=no | window=1 | MemDisk
ZOOKEEPER-2355: up to 3.4.10, 3.5.0-3.5.3: servers differ
    A connection breaks while a follower is synchronized: it lacks writes, and keeps nodes that were deleted.
    |
    | DIFF makes a follower call itself complete before it has got what it lacks.
    | diff-sets-zxid=yes | | MemDisk
ZOOKEEPER-4925: 3.9.3: a write is lost
    A follower that was synchronized with some writes leads, and leaves them out when it synchronizes others.
    |
    | What a follower applied while synchronizing is missing from what it sends on when it leads.
    | sync-feeds-committed-log=no | crashes=2 grain=coarse discovery=coarse | CommittedLogDurability
ZOOKEEPER-4882: since 3.4.0: servers differ
    A disk fails for a moment, and the server restarts later: then it lacks writes.
    | "Severe unrecoverable error" of a SyncThread.
    | A log fails to write a record that is applied already: the server joins again as if it had it on disk.
    | stops-when-log-fails=no | transactions=2 write-failures=1 crashes=0 discovery=coarse | LogContiguity
ZOOKEEPER-1653: 3.4.0-3.4.5: a server fails
    A server crashes as it begins an epoch, and does not start again.
    | "The current epoch … is older than the last zxid".
    | A server that crashed between the snapshot and the current epoch refuses to start.
    | epoch-marker=no | window=1 | EpochFiles
ZOOKEEPER-2354: 3.5.0-3.5.9, 3.6.0-3.6.2, 3.7.0: a server fails
    A server crashes as it begins an epoch, and does not start again.
    | "The current epoch … is older than the last zxid".
    | A server that crashed between the snapshot and the current epoch refuses to start: ZOOKEEPER-1653 again, in
    lines that never got what fixed it in 3.4.6.
    | epoch-marker=no | window=1 | EpochFiles | QuorumPeer.loadDataBase
ZOOKEEPER-1277: up to 3.3.4, 3.4.0-3.4.3: no leader
    After 4,294,967,295 writes of one leader, servers stop serving until they are restarted.
    | zxids that end in ffffffff.
    | The counter of the zxid runs over into the epoch.
    | guards-rollover=no | counter=1 transactions=2 | LogContiguity
ZOOKEEPER-962: up to 3.3: servers differ
    A follower joins while clients write, and misses some of that.
    |
    | A learner that joins is not sent what is proposed and not committed yet.
    | forwards-outstanding=no | transactions=2 | ProposalConsistent CommitConsistent
ZOOKEEPER-1136: up to 3.3: a write is lost
    Servers crash that had joined a new leader: they had confirmed what they had not received.
    |
    | NEWLEADER is sent at once and overtakes what it should be the end of: it is acknowledged with nothing received.
    | queues-newleader=no | | CommittedLogDurability P1s LeaderLogCompleteness
ZOOKEEPER-1551: 3.4.0-3.4.5: servers differ
    An observer joins while clients write, and restarts: then it lacks writes.
    |
    | An observer applies what comes between NEWLEADER and UPTODATE and does not log it.
    | logs-informs=no | observers=1 grain=coarse discovery=coarse | MemDisk
ZOOKEEPER-1549: 3.4.0-3.4.5, since 3.5.0: a failed write returns
    A leader crashes with a write that nobody else has, leads again for a moment, and comes back later.
    | "Digests are not matching" (3.6 and later), and clients read it from this server alone.
    | A new leader saves a snapshot of what nobody else has, and TRUNC cuts its log later, not the snapshot.
    | truncs-snapshots=no | storage=fine crashes=2 grain=coarse discovery=coarse | P2 | ZooKeeperServer.loadData,
    ZKDatabase.truncateLog; ZOOKEEPER-1558
ZOOKEEPER-2418: 3.5.0-3.5.10: servers differ
    A follower was away for long, and is synchronized from a log on disk: some writes are left out.
    |
    | A leader whose log on disk ends before the proposals it keeps begin sends both, without what is between.
    | joins-log=no | storage=fine window=1 transactions=2 observers=1 crashes=0 epochs=2 discovery=coarse |
    ProposalConsistent LogContiguity | LearnerHandler.syncFollower
ZOOKEEPER-2846: since 3.5.0: servers differ
    A leader that once received a snapshot synchronizes others from its log on disk, which has a gap.
    | none are known; -Dzookeeper.snapshotSizeFactor=-1 avoids it.
    | A leader that was once synchronized with SNAP sends its log on disk as if nothing were missing in it.
    | sends-whole-log=no | storage=fine window=1 transactions=2 grain=coarse discovery=coarse | ProposalConsistent
    LogContiguity LocalPrimaryOrder | LearnerHandler.syncFollower
ZOOKEEPER-2172: 3.5.0-3.5.2: a server fails
    A server joins while the ensemble is changed, and goes on with the members of before.
    |
    | COMMITANDACTIVATE between NEWLEADER and UPTODATE commits the change, and does not activate it.
    | activates-after-newleader=no | CHANGE change=add crashes=0 | ConfigurationCurrent | Learner.syncWithLeader
ZOOKEEPER-3829: 3.5.3-3.5.8, 3.6.0-3.6.1: no leader
    A server is added by a rolling restart, and becomes the leader: it commits nothing.
    | writes that time out while there is a leader.
    | With reconfig disabled a server keeps its leader's list as the last seen one; when it leads, it is not in that
    list, and hands over to nobody.
    | sees-while-disabled=yes | CHANGE change=add change-by=restart servers=2 crashes=0 epochs=6 | ChangeEnds |
    Leader.startZkServer; ZOOKEEPER-3830 ZOOKEEPER-3814 ZOOKEEPER-3842
reconfig-forgotten: since 3.5.0: a write is lost
    A server acknowledges a reconfig, and is restarted twice before it hears of the commit: it elects a leader of the
    old members, while the new ones have theirs.
    | two leaders, whose zoo.cfg name different versions.
    | A start deletes zoo.cfg.dynamic.next, so the next start knows of no pending change, though it is in the log.
    | keeps-next-file=no | CHANGE change=replace crashes=2 epochs=3 | QuorumsIntersect | QuorumPeerMain.runFromConfig,
    QuorumPeer.setQuorumVerifier
reconfig-activated-early: since 3.5.0: servers differ
    A server joins while a reconfig waits for its quorums, and the leader fails: that server goes by members that the
    others never agreed on.
    | "Follower is ahead of the leader (has a later activated configuration)".
    | NEWLEADER carries a change that is only proposed, and UPTODATE activates it.
    | activates-committed-only=no | CHANGE change=remove crashes=0 | ConfigurationCommitted |
    Leader.getQuorumVerifierBytes, Learner.syncWithLeader
reconfig-not-activated: since 3.5.0: a server fails
    A server joins while clients write and the ensemble is changed, and goes on with the members of before.
    | zoo.cfg.dynamic.next stays, and zoo.cfg names an earlier version than /zookeeper/config.
    | Before UPTODATE, COMMITANDACTIVATE activates a change only if no other proposal waits in front of it: the rest of
    ZOOKEEPER-2172.
    | activates-behind-others=no | CHANGE change=remove crashes=0 transactions=1 | ConfigurationCurrent |
    Learner.syncWithLeader
reconfig-stalls-writes: since 3.5.0: no leader
    A client writes during a reconfig, and a quorum of the old voters stops voting before it has that write: the leader
    goes on leading, and commits nothing any more.
    | writes that time out while there is a leader; a restart of the leader ends that.
    | A proposal behind a change still needs the old quorum after the change is committed.
    | drops-old-quorum=no | CHANGE change=role servers=2 transactions=1 | Progress | Leader.propose, Leader.tryToCommit
reconfig-strands-server: since 3.5.0: a server fails
    A leader fails in a reconfig that the others never hear of: it cannot join them again.
    | one server stays LOOKING beside a leader that serves; two restarts end that.
    | To join a leader, a server asks for a quorum of the change that it saw last, too, and may be needed for that
    itself.
    | joins-by-committed=no | CHANGE change=remove epochs=5 | Join | FastLeaderElection.getVoteTracker

# Mistakes that no release has made
ZOOKEEPER-1783
    The first configuration keeps version 0, so a new server keeps the list that it was started with; fixed before
    3.5.0.
    | numbers-first-list=no | CHANGE change=add crashes=0 | ConfigurationCurrent
ZOOKEEPER-2865
    A new server lists one member alone, which is removed and stops: it finds nobody. Any release does so; since 3.5.4
    the manual warns of it.
    | joiners-list-all=no | CHANGE change=replace | Join
new-quorum-alone
    A change that is pending needs no quorum of the old configuration.
    | needs-both-quorums=no | CHANGE change=weight crashes=0 | QuorumsIntersect
changes-overlap
    A leader proposes a change while another is pending.
    | changes-one-at-a-time=no | CHANGE change=role crashes=0 reconfigurations=2 | OnePendingChange
cut-change-kept
    NEWLEADER does not take back a change that was cut.
    | takes-back-seen=no | CHANGE change=remove | CutChangeForgotten
change-without-quorum
    A leader proposes a configuration of which no quorum is there.
    | awaits-new-quorum=no | CHANGE change=remove crashes=0 absent=1 | ChangeEnds
half-is-a-quorum
    Half of the servers decide.
    | half-is-a-quorum=yes | servers=4 | Leadership1 Leadership2
silence
    A server that has a leader does not answer who looks for one.
    | answers-candidates=no | election=fine phases=election | Join ElectionTerminates
vote-by-sid
    The largest sid wins, whatever its log.
    | vote-order=sid checks-recency=no | | LeaderLogCompleteness P1s CommittedLogMonotonicity InitialHistoryIntegrity
    PrefixConsistency Agreement PrimaryIntegrity
commit-in-any-order
    A proposal is committed as soon as a quorum has it, even before the one before it.
    | commit-order=any-order | | harmless: with a fixed set of voters, proposals reach a quorum in zxid order, because
    each follower acknowledges them in that order
recency-unchecked
    A leader does not mind followers that know more than it does.
    | checks-recency=no | | harmless: the check is redundant if the election picks the most recent log of a quorum
zxid-without-epoch
    A zxid is a number and has no epoch.
    | zxid-has-epoch=no | | GlobalPrimaryOrder
accepted-epoch-forgotten
    The accepted epoch is not written.
    | persists-accepted-epoch=no | | EpochFiles Leadership2
earlier-epoch-accepted
    A learner stays with a leader whose epoch is earlier than one it accepted.
    | refuses-earlier-epochs=no | partitions=1 | EpochsMonotone
acknowledged-before-logged
    A proposal is acknowledged before it is on disk.
    | logs-before-ack=no | | CommittedLogDurability P1s
no-trunc
    A returning server keeps what only it has.
    | truncs=no truncs-inside-window=no respects-epochs=no | | P2 ProcessConsistency TotalOrder
uptodate-before-quorum
    A leader calls its epoch established before anybody acknowledged NEWLEADER.
    | acknowledgement-establishes=no | | CommittedLogDurability
uptodate-forgotten
    Nobody is told that the epoch is established.
    | announces-establishment=no | | Deadlock Recovery Progress CatchUp
observers-count
    Acknowledgements of observers count towards quorums.
    | counts-observers=yes | observers=1 | CommittedLogDurability
value-mangled
    A follower logs something else than what was proposed.
    | logs-what-was-proposed=no | | Integrity SameZxid
"""
UNMODELED_BUGS = {
    "ZOOKEEPER-2080": "a deadlock between locks of a server while its election starts anew; the model has no locks",
    "ZOOKEEPER-2778": "a deadlock between locks of a server that synchronizes; the model has no locks",
    "ZOOKEEPER-2746": "another server leads than the designated one; the model does so too, and only a test was wrong",
    "ZOOKEEPER-2819": "/zookeeper/config is out of date after a rolling restart; the model has logs, and no nodes",
    "ZOOKEEPER-4708": "a leader takes its unresolved address for a new one; the model resolves no names",
}
"""Known bugs of reconfiguration that no property can catch, each with the reason."""
WIDER_BOUNDS: dict[tuple[str, str], dict[str, int | str]] = {
    ("ZOOKEEPER-1136", "P1s"): {"crashes": 2},
    ("ZOOKEEPER-1136", "LeaderLogCompleteness"): {"crashes": 2},
    ("ZOOKEEPER-3911", "P1s"): {"crashes": 2},
    ("ZOOKEEPER-3911", "LeaderLogCompleteness"): {"crashes": 2},
    ("trunc-of-committed", "P1s"): {"crashes": 2},
}
"""By bug and property: the bounds that this violation needs beyond those in the bug's row."""
CHANGE = "reconfigurations=1 transactions=0 grain=coarse discovery=coarse"
"""The bounds that this word stands for in a row; those behind it count more."""

HARMS = (
    "a write is lost",
    "a failed write returns",
    "servers differ",
    "no leader",
    "a server fails",
    "a stale read",
)
"""The harm that a bug can do to those who run ZooKeeper, the worst first."""
DATA_HARMS = HARMS[:3]
"""The harms that stay when all servers are up again."""


@dataclass(frozen=True)
class Defect:
    """A row of the catalogue, as far as the model goes."""

    name: str
    sentence: str
    switches: Mapping[str, Any]
    needs: Mapping[str, Any]
    caught_by: tuple[str, ...]
    source: str = ""


@dataclass(frozen=True, kw_only=True)
class HarmlessMutant(Defect):
    """A mutant that no property catches, by design."""

    reason: str


@dataclass(frozen=True, kw_only=True)
class Bug(Defect):
    """A mistake that releases have made."""

    affects: str
    harm: str
    """one of `HARMS`"""
    trigger: str
    """the events that lead to it, in a sentence"""
    sign: str
    """its signs in logs and recordings; empty where none are known"""

    @property
    def fixed_in(self) -> tuple[str, ...]:
        """The first release without it, of each line that had it; none for one that is open."""
        return list_fix_releases(self.affects)

    @property
    def is_open(self) -> bool:
        """True if no release to come has it fixed."""
        return is_in_ranges(MASTER, self.affects)

    @property
    def history(self) -> str:
        """The releases that have it and those that fix it: ``in 3.9.0 and 3.9.1; fixed in 3.9.2``."""
        return f"in {self.affected}; {self.describe_fix()}"

    @property
    def url(self) -> str:
        """The page of the report; none for a bug that was found here."""
        return (
            f"https://issues.apache.org/jira/browse/{self.name}" if self.name.startswith("ZOOKEEPER-") else ""
        )

    @property
    def affected(self) -> str:
        """The releases that have it, in words."""
        return format_ranges(self.affects)

    def describe_fix(self, after: str = "0") -> str:
        """The releases ``after`` one that fix it, in words."""
        fixed = join_with_and([name for name in self.fixed_in if version_key(name) > version_key(after)])
        if self.is_open:
            return f"fixed in {fixed}, not in later lines" if fixed else "not fixed yet"
        return f"fixed in {fixed}"


def _read(name: str, affects: str, harm: str, text: str) -> Defect:
    columns = [part.strip() for part in " ".join(text.split()).split("|")]
    operators = (
        {"affects": affects, "harm": harm, "trigger": columns.pop(0), "sign": columns.pop(0)} if harm else {}
    )
    sentence, switches, bounds, caught_by, *source = columns
    pairs = (bound.replace("-", "_").split("=") for bound in bounds.replace("CHANGE", CHANGE).split())
    needs = {option: int(value) if value.isdigit() else value for option, value in pairs}
    if reason := caught_by.partition("harmless: ")[2]:
        return HarmlessMutant(name, sentence, switched(switches), needs, (), *source, reason=reason)
    kind = Bug if harm else Defect
    return kind(name, sentence, switched(switches), needs, tuple(caught_by.split()), *source, **operators)


_ROWS = [
    _read(*row) for row in re.findall(r"^([\w-]+)(?:: (.+): (.+))?\n((?:    .+\n)+)", CATALOGUE, re.MULTILINE)
]
BUGS = tuple(row for row in _ROWS if isinstance(row, Bug))
MUTANTS = tuple(row for row in _ROWS if not isinstance(row, Bug))


def find_bug(name: str) -> Bug | None:
    """The bug of this name; another report of it may be named beside the place in the code."""
    return next((bug for bug in BUGS if name == bug.name or name in bug.source.split()), None)
