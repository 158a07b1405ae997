"""The state that the log parser keeps for one run of a server process."""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex, RoleName
    from zabcheck.traces.readers.logs.lines import LogLine
    from zabcheck.traces.readers.logs.message_pattern import MessageKind

# Bounds memory use. A leader has two threads per learner.
MAX_LEARNER_THREADS = 10_000


@dataclass(slots=True)
class LearnerState:
    """The synchronization state of one learner, as logged by the leader's LearnerHandler thread."""

    sid: int | None = None
    peer_last: Hex | None = None
    # The learner's last zxid equals the leader's, so the DIFF is empty.
    is_up_to_date: bool = False
    source: Literal["memory", "disk"] | None = None
    crosses_epoch: bool = False
    # True from the logging of the synchronization inputs until DIFF or SNAP is sent.
    awaits_sync: bool = False


@dataclass(slots=True)
class Incarnation:
    """The parser's state for one run of the server process."""

    # The kinds of startup message seen so far.
    startup_messages: set[MessageKind] = field(default_factory=set)
    role: RoleName | None = None
    # False while the role is unknown because the log begins mid-run.
    role_known: bool = False
    synchronizing: bool = False
    elected_leader: int | None = None
    exit_reason: str | None = None
    # True after `Refused` or `Exited`.
    has_failed: bool = False
    is_standalone: bool = False
    is_read_only: bool = False
    # During a load: the zxid in the name of the snapshot, and the number of transactions replayed on it.
    snapshot_zxid: Hex | None = None
    replayed: int | None = None
    last_error: LogLine | None = None
    digest_report_time: float | None = None
    # The second of the last `SessionEstablished` in the current role.
    session_second: int | None = None
    # By thread name, or by sid if the layout has no thread field.
    learners: dict[str, LearnerState] = field(default_factory=dict)

    def set_role(self, role: RoleName | None) -> None:
        """Set the role and reset the state that belongs to the previous role."""
        self.role, self.role_known, self.synchronizing, self.exit_reason = role, True, False, None
        self.is_read_only, self.session_second = False, None

    def find_learner(self, line: LogLine, sid: int | None = None) -> LearnerState:
        """Return the state of the learner that the line's thread serves, or else of learner ``sid``.

        If neither is known, return the only learner that awaits synchronization, or a throwaway state if that is
        ambiguous.
        """
        if not line.thread and sid is None:
            waiting = [learner for learner in self.learners.values() if learner.awaits_sync]
            return waiting[0] if len(waiting) == 1 else LearnerState()
        if len(self.learners) >= MAX_LEARNER_THREADS:
            self.learners.clear()
        return self.learners.setdefault(line.thread or str(sid), LearnerState())
