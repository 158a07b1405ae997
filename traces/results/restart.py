"""The result of searching the start orders of a stopped ensemble, as plain data."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING

from zabcheck.traces.results.recovery import LoadFaults, StartFailure

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex


class DiskKind(StrEnum):
    """The state of a server's data directory, after any what-if option. The values appear in JSON reports."""

    INTACT = "intact"
    EMPTY = "empty"
    NO_LOG = "no log"  # it has a snapshot or epochs, but no transaction log
    INCOMPLETE = "incomplete"  # the server starts, but without transactions that it once had
    OLDER = "older"  # it lacks transactions that the server's log shows it to have had
    DAMAGED = "damaged"  # the server does not start
    FAULTY = "faulty"  # the server starts, but its replay loses or breaks znodes
    MISSING = "missing"  # the directory is not in the recording
    REPAIRED = "repaired"
    RESTORED = "restored"
    WIPED = "wiped"
    COPIED = "copied"  # a plan has replaced it with another server's


# A search leaves out the servers with these disks.
UNABLE_KINDS = (DiskKind.MISSING, DiskKind.DAMAGED, DiskKind.FAULTY)


@dataclass(frozen=True)
class ServerDisk:
    """The data with which a server would start."""

    server: int
    kind: DiskKind
    stays_down: bool
    accepted_epoch: int
    current_epoch: int
    last_zxid: Hex | None
    lacks: int
    """The number of transactions that it lacks and another disk has."""
    reason: str = ""
    """The damage as found, in the form ``FILE: PROBLEM``."""
    repair: tuple[str, ...] = ()
    """The files that a repair moves aside."""
    faults: LoadFaults = LoadFaults()  # noqa: RUF009 - it is frozen
    """The znodes that a start on these files gets wrong."""
    faulty_releases: tuple[str, ...] = ()
    """If the release is unknown: those that have some of the `faults`."""
    failure: StartFailure | None = None
    """The step at which a start on these files fails."""
    lacks_logs: bool = False
    """Whether it has no transaction log, or replaces a disk that has none."""

    @property
    def is_empty(self) -> bool:
        """Whether the server would vote without any transaction."""
        return self.last_zxid is None and self.kind not in UNABLE_KINDS


@dataclass(frozen=True)
class ZxidRange:
    """Transactions that follow each other, and that the same servers have. It can span several epochs."""

    first: Hex
    last: Hex
    count: int
    holders: tuple[int, ...]
    may_be_committed: bool
    is_count_exact: bool = True
    """False if the range may also have transactions that no log shows, in the epochs before its last."""


@dataclass(frozen=True)
class StartOrder:
    """Everything that happens in some run in which ``first`` start first, and the others one at a time."""

    first: tuple[int, ...]
    leaders: tuple[int, ...]
    dropped: tuple[ZxidRange, ...] = ()
    """The transactions that some disk has, and a leader lacks."""
    diverged: tuple[int, ...] = ()
    """The servers that serve another tree than their leader."""
    stranded: tuple[int, ...] = ()
    """The servers that cannot join, because they have accepted a later epoch than the leader's."""
    is_certain: bool = True
    """Whether all runs end with the same ``dropped``, ``diverged`` and ``stranded``."""

    @property
    def lost(self) -> tuple[ZxidRange, ...]:
        """The dropped transactions that may be committed."""
        return tuple(each for each in self.dropped if each.may_be_committed)

    @property
    def is_harmful(self) -> bool:
        return bool(self.lost or self.diverged or self.stranded)


class DoubtKind(StrEnum):
    """A reason why a restart cannot pass. The values appear in JSON reports."""

    # These prevent the search.
    UNREADABLE = "unreadable input"
    DUPLICATE_ID = "duplicate id"
    SERVER_LISTS = "differing server lists"
    PENDING_RECONFIG = "pending reconfiguration"
    UNREAD_FOLDER = "unread folder"
    MISPLACED_FILES = "misplaced files"
    DUPLICATE_LOG = "duplicate log"
    ORACLE = "oracle quorum"
    UNMODELED_SETTING = "unmodeled setting"
    MISSING_DIRECTORY = "missing directory"
    DIFFERENT_DATA = "different data"
    NO_DATA = "no data"
    NO_QUORUM = "no quorum"
    # With these, harm that the search finds still counts.
    UNFINISHED = "unfinished search"
    FAULTY_START = "faulty start"
    UNKNOWN_OPERATION = "unknown operation"
    DAMAGED_TREE = "damaged tree"
    LOST_ZNODES = "lost znodes"
    LOST_CREATE = "lost create"
    GAP = "gap"
    UNLINKED_LOGS = "unlinked logs"
    UNKNOWN_VOTERS = "unknown voters"
    OTHER_SERVER_LIST = "other server list"
    CANNOT_START = "cannot start"
    UNSEEN_COMMITS = "unseen commits"
    REPLACED_HISTORY = "replaced history"
    LATER_COPY = "later copy"
    LATER_PROBE = "later probe"
    LATER_FILE = "later file"
    LATER_LOG = "later log"
    UNSAVED_RESTORE = "unsaved restore"
    UNREAD_DATA = "unread data"
    EARLIER_LOSS = "earlier loss"
    OPEN_CHOICE = "open choice"
    # These only withhold a plan.
    UNKNOWN_FOLDERS = "unknown folders"
    HARMFUL_ORDER = "harmful order"
    REJECTED_PLAN = "rejected plan"


# With these, a plan is only a fallback, because files with later commits may exist.
MISSING_DATA_DOUBTS = (
    DoubtKind.UNSEEN_COMMITS,
    DoubtKind.LATER_PROBE,
    DoubtKind.LATER_FILE,
    DoubtKind.LATER_LOG,
)
# These say nothing against the supplied data. Any other doubt may mean that data is lost or wrong.
START_ONLY_DOUBTS = (
    DoubtKind.PENDING_RECONFIG,
    DoubtKind.ORACLE,
    DoubtKind.UNMODELED_SETTING,
    DoubtKind.MISSING_DIRECTORY,
    DoubtKind.NO_QUORUM,
    DoubtKind.UNKNOWN_OPERATION,
    DoubtKind.UNKNOWN_VOTERS,
    DoubtKind.CANNOT_START,
    DoubtKind.UNKNOWN_FOLDERS,
)


@dataclass(frozen=True)
class Doubt:
    """A `DoubtKind`, with the servers that it concerns."""

    kind: DoubtKind
    servers: tuple[int, ...] = ()
    detail: str = ""


@dataclass(frozen=True)
class RestartResult:
    """The disks of a stopped ensemble, and the result of each start order."""

    disks: tuple[ServerDisk, ...] = ()
    orders: tuple[StartOrder, ...] = ()
    """The best first."""
    limitations: tuple[Doubt, ...] = ()
    known_bugs: tuple[str, ...] = ()
    """The bugs without which no tree would diverge."""
    uncompared: tuple[int, ...] = ()
    """The servers whose history no log links to that of the others."""
    longest_record: int = 0
    """Its length in bytes, if it exceeds the default ``jute.maxbuffer``."""
    is_one_order: bool = False
    """Whether the caller chose the servers that start first."""
    is_release_assumed: bool = False
    notes: tuple[str, ...] = ()
    """Remarks on the recording, such as the files that were ignored."""
    only_myid: tuple[int, ...] = ()
    """The servers that are assumed to have lost their data, because their folders have none."""
    with_gzipped_logs: tuple[int, ...] = ()
    """The servers whose transaction logs are assumed to be compressed only in the recording."""
    is_config_given: bool = False
    """Whether the caller has named the server list in force."""
    build: str | None = None
    """The build of ZooKeeper that has loaded the disks, if their trees are not only predicted."""
    moved_logs: tuple[int, ...] = ()
    """The servers whose disks lack files, of which their copies are assumed to have all."""
    has_unfinished_copy: bool = False
    """Whether the recording has a folder that an earlier plan was filling."""
    without_myid: tuple[int, ...] = ()
    """The servers that start, although the recording has no directory of them."""
    has_leader_mismatch: bool = False
    """Whether the search has accepted a mismatch that `DigestMismatch.may_be_leaders`."""
    accepted: tuple[ZxidRange, ...] = ()
    """The transactions that the operator has chosen to give up."""
    without_config: tuple[int, ...] = ()
    """The servers that are assumed to start with the caller's server list, because the recording lacks theirs."""

    @property
    def unaccepted_drops(self) -> tuple[ZxidRange, ...]:
        """The transactions that some order drops, apart from the `accepted` ones."""

        def is_accepted(zxid: int) -> bool:
            return any(each.first <= zxid <= each.last for each in self.accepted)

        dropped = (each for order in self.orders for each in order.dropped)
        return tuple(each for each in dropped if not (is_accepted(each.first) and is_accepted(each.last)))

    @property
    def is_harmful(self) -> bool:
        """Whether some order does harm."""
        return any(order.is_harmful for order in self.orders)

    @property
    def needs_empty_voter(self) -> bool:
        """Whether a server without data is in the first quorum of the best order."""
        return any(
            disk.is_empty and disk.server in order.first for disk in self.disks for order in self.orders[:1]
        )

    @property
    def doubts(self) -> tuple[Doubt, ...]:
        """An alias of `limitations`."""
        return self.limitations

    @property
    def recommended(self) -> StartOrder | None:
        """The best order of a search without doubts. It does harm only if every possible order does."""
        if self.limitations or not self.orders or (self.is_one_order and self.is_harmful):
            return None
        return self.orders[0]
