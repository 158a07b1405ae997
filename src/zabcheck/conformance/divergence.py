"""The ways in which Apache ZooKeeper can diverge from the model during a replay."""

from dataclasses import dataclass
from enum import Enum, auto


class DivergenceKind(Enum):
    """The cause of a divergence, independent of the servers and values involved."""

    # An item of a server's state differs from the model.
    ACCEPTED_EPOCH = auto()
    CURRENT_EPOCH = auto()
    STORED_TRANSACTIONS = auto()
    LOG_RECORDS = auto()
    SNAPSHOT_ZXID = auto()
    SNAPSHOT = auto()
    CONFIGURATION = auto()
    LAST_SEEN_CONFIGURATION = auto()
    ROLE = auto()
    LAST_PROCESSED_ZXID = auto()
    COMMITTED_LOG = auto()
    OUTSTANDING_PROPOSALS = auto()
    ALLOWED_TO_COMMIT = auto()
    QUEUED_PACKETS = auto()  # the last packets of a leader's send queue are missing
    WRONG_PACKETS = auto()  # the queue has an extra packet, or one with another type or zxid
    VOTE = auto()
    NOT_IDLE = auto()  # after the last step, a thread has work that the model lacks

    # A server did not execute a step in time.
    BREAKPOINT_NOT_REACHED = auto()
    ELECTION_NOT_STARTED = auto()
    ELECTION_NOT_RESTARTED = auto()
    VOTE_NOT_SENT = auto()
    NO_VOTE_IN_FLIGHT = auto()
    VOTE_NOT_ADOPTED = auto()
    LEADER_NOT_ELECTED = auto()
    LEADER_NOT_FOUND = auto()
    LEARNER_NOT_CONNECTED = auto()
    SYNC_STALLED = auto()
    CONFIGURATION_NOT_ADOPTED = auto()
    ROLE_NOT_LEFT = auto()

    # The harness could not drive or observe a server.
    UNSUPPORTED_TRANSITION = auto()
    SERVER_EXITED = auto()
    DEBUGGER_DISCONNECTED = auto()
    DEBUGGER_ERROR = auto()
    CLIENT_ERROR = auto()
    UNREADABLE_FILES = auto()


@dataclass(frozen=True)
class Divergence:
    """One observed difference between Apache ZooKeeper and the model."""

    kind: DivergenceKind
    # For display only; divergences are never classified by their message.
    message: str
    # Subdivides the kind, for example by breakpoint. It must not contain server ids, zxids or paths, which change
    # from run to run and during shrinking.
    subject: str = ""
