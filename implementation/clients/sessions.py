"""Session ids, passwords and expiry (``SessionTrackerImpl``).

Only the leader expires sessions, by proposing ``closeSession``. Learners just report client activity to it.
"""

from collections.abc import Iterator
from itertools import count

from zabcheck.formats.data_tree import is_session_id
from zabcheck.formats.java_compat import to_unsigned64, wrap_int64
from zabcheck.formats.keeper_error import ErrorCode, KeeperError

# Must equal ZooKeeperServer.superSecret, so that sessions can move to and from Apache ZooKeeper servers.
_SUPER_SECRET = 0xB3415C00

# The linear congruential generator of java.util.Random.
_MULTIPLIER, _ADDEND, _MASK = 0x5DEECE66D, 0xB, 2**48 - 1


def generate_password(session: int) -> bytes:
    """Return a session's password: 16 bytes from ``java.util.Random`` seeded with its id (``generatePasswd``).

    As in ZooKeeper, anyone can compute it from the session id, so it protects only against accidents.
    """
    seed = ((session ^ _SUPER_SECRET) ^ _MULTIPLIER) & _MASK
    password_bytes = b""
    for _ in range(4):
        seed = (seed * _MULTIPLIER + _ADDEND) & _MASK
        password_bytes += (seed >> 16).to_bytes(4, "little")
    return password_bytes


def generate_session_ids(server: int, start_time_ms: int) -> Iterator[int]:
    """Return consecutive session ids, starting with the server id in the high byte and the time below it.

    Follows ``SessionTrackerImpl.initializeNextSessionId``. Ids are signed 64-bit values.
    """
    first = to_unsigned64(start_time_ms << 24) >> 8 | server << 56
    # As an ephemeralOwner, 0 denotes a persistent znode and CONTAINER_OWNER a container.
    return filter(is_session_id, map(wrap_int64, count(first)))


class SessionTracker:
    """The deadlines and owners of all sessions, kept by a leader or standalone server.

    Deadlines are rounded up to a multiple of ``tick``, so sessions expire in batches (``ExpiryQueue``). The caller
    supplies all times, in milliseconds from an arbitrary origin.
    """

    def __init__(self, tick: int, now: int, sessions: dict[int, int] | None = None) -> None:
        self._tick = tick
        self._timeouts: dict[int, int] = {}
        self._deadlines: dict[int, int] = {}
        # Session ids by deadline.
        self._buckets: dict[int, set[int]] = {}
        self._owners: dict[int, int] = {}
        self._closing: set[int] = set()
        for session, timeout in (sessions or {}).items():
            self.track(session, timeout, now)

    def __contains__(self, session: int) -> bool:
        """Return whether the session is tracked and not closing."""
        return session in self._timeouts and session not in self._closing

    def track(self, session: int, timeout: int, now: int) -> None:
        """Start tracking a session."""
        self._timeouts[session] = timeout
        self.touch(session, timeout, now)

    def touch(self, session: int, timeout: int, now: int) -> bool:
        """Extend a session's deadline; return ``False`` if the session is unknown or closing."""
        if session not in self:
            return False
        deadline = (now + timeout) // self._tick * self._tick + self._tick
        if self._deadlines.get(session) != deadline:
            self._remove_from_bucket(session)
            self._deadlines[session] = deadline
            self._buckets.setdefault(deadline, set()).add(session)
        return True

    def expire_sessions(self, now: int) -> list[int]:
        """Mark the sessions whose deadline has passed as closing, and return them. Each is returned only once."""
        expired_sessions = []
        for deadline in sorted(deadline for deadline in self._buckets if deadline <= now):
            for session in sorted(self._buckets[deadline]):
                self.set_closing(session)
                expired_sessions.append(session)
        return expired_sessions

    def set_closing(self, session: int) -> None:
        """Reject further requests from a session and stop its expiry timer (``setSessionClosing``)."""
        if session in self._timeouts:
            self._closing.add(session)
            self._remove_from_bucket(session)

    def remove(self, session: int) -> None:
        """Stop tracking a session."""
        self._remove_from_bucket(session)
        self._timeouts.pop(session, None)
        self._owners.pop(session, None)
        self._closing.discard(session)

    def set_owner(self, session: int, owner: int | None) -> None:
        """Record the id of the server that the session's client is connected to."""
        if owner is not None and session in self:
            self._owners[session] = owner

    def check_session(self, session: int, owner: int | None = None) -> None:
        """Raise `KeeperError` if the session has ended or is owned by a server other than ``owner``.

        A session without an owner is assigned to ``owner``.
        """
        if session not in self:
            raise KeeperError(ErrorCode.SESSION_EXPIRED)
        if owner is not None and self._owners.setdefault(session, owner) != owner:
            raise KeeperError(ErrorCode.SESSION_MOVED)

    def _remove_from_bucket(self, session: int) -> None:
        """Clear the session's deadline and remove it from the expiry bucket."""
        if (deadline := self._deadlines.pop(session, None)) is not None:
            self._buckets[deadline].discard(session)
            if not self._buckets[deadline]:
                del self._buckets[deadline]
