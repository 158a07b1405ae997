"""The interface between the client side of a server and its replication side.

The client port submits a `Request` to a `Replication` (a quorum peer or a standalone server), which orders it and
applies the resulting `TxnEntry` to the `StateMachine` (the database). The two sides share only these types, which
keeps protocol decisions out of the client code.
"""

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, NamedTuple, Protocol

from zabcheck.formats.config.config_string import decode_reconfig_body
from zabcheck.formats.transactions import RECONFIG

if TYPE_CHECKING:
    from zabcheck.formats.jute import JuteReader
    from zabcheck.model.configuration import Configuration


class Request(NamedTuple):
    """A client request, as forwarded to the leader in a REQUEST packet.

    ``type`` is a ``ZooDefs.OpCode`` and ``body`` is the jute record after the request header. The body of
    ``createSession`` is the 4-byte timeout; that of ``closeSession`` is empty.
    """

    session: int
    cxid: int
    type: int
    body: bytes
    # The client's (scheme, id) pairs.
    auth: tuple[tuple[str, str], ...] = ()
    # Id of the server that the client is connected to, if known (SessionTracker.checkSession).
    owner: int | None = None


class TxnEntry(NamedTuple):
    """A transaction without its zxid.

    ``body`` holds the bytes after ``TxnHeader`` in a log record, including the digest if the leader added one.
    """

    session: int
    cxid: int
    # The leader's wall clock, in milliseconds.
    time: int
    type: int
    body: bytes

    @property
    def configuration(self) -> Configuration | None:
        """The configuration proposed by a ``reconfig``, else ``None``. The model reads no other part of an entry."""
        return decode_reconfig_body(self.body) if self.type == RECONFIG else None


class StateMachine(Protocol):
    """The replicated state (the database) as seen by the replication side.

    The methods from `start_leading` through `stop_leading` are for the leader only. Every server calls `apply`, in
    zxid order.
    """

    def start_leading(self, *, epoch_zxid: int) -> None:
        """Start tracking the sessions of the whole ensemble and preparing requests.

        ``epoch_zxid`` is the first zxid of the new epoch and counts as applied (``Leader.startZkServer``).
        """

    def touch_session(self, session: int, timeout: int) -> bool:
        """Extend a session's deadline; return ``False`` if the session has ended or this server is not the leader."""

    def set_session_owner(self, session: int, server: int) -> None:
        """Record that the session's client is now connected to ``server``."""

    def collect_expiry_requests(self) -> list[Request]:
        """Return the requests that close expired sessions and delete empty containers."""

    def prepare(self, request: Request) -> TxnEntry:
        """Convert a request to a transaction, taking all prepared but unapplied transactions into account.

        An invalid request does not raise: it yields an error transaction (type -1), as in
        ``PrepRequestProcessor.pRequest``.
        """

    def stop_leading(self) -> None:
        """Discard the session tracker and all prepared but unapplied changes."""

    def apply(self, zxid: int, entry: TxnEntry) -> None:
        """Apply a transaction (``DataTree.processTxn``) and respond to the local client that requested it, if any."""

    def complete_sync(self, session: int, cxid: int) -> None:
        """Respond to a ``sync`` on a learner. All transactions proposed before the ``sync`` must have been applied."""

    def serialize(self) -> Iterator[bytes]:
        """Return the body of a snapshot in chunks, from the session table to the terminating path ``/``.

        The chunks reflect the state at the time of the call, even if transactions are applied during iteration.
        """

    def deserialize(self, reader: JuteReader, zxid: int) -> None:
        """Replace the state with a snapshot body taken at ``zxid``, leaving ``reader`` just after the body."""


class Replication(Protocol):
    """The replication side as seen by the client port: orders writes and reports the server's status."""

    @property
    def role(self) -> str:
        """The mode reported by ``srvr``: ``leader``, ``follower``, ``observer`` or ``standalone``."""

    @property
    def server_id(self) -> int:
        """This server's id, which is also the high byte of the session ids that it creates."""

    @property
    def last_seen_zxid(self) -> int:
        """The highest zxid that this server has seen, whether applied or not."""

    def is_serving(self) -> bool:
        """Return whether the server is serving clients."""

    def submit(self, request: Request) -> None:
        """Submit a write, or a ``sync`` on a learner. The result arrives as a later call to the `StateMachine`."""

    def touch_session(self, session: int, timeout: int) -> None:
        """Report client activity to the leader. ``timeout`` is in milliseconds."""

    def revalidate_session(self, session: int, timeout: int, on_result: Callable[[bool], None]) -> None:
        """Ask the leader to validate a session and make this server its owner; pass the verdict to ``on_result``.

        ``on_result`` is never called if the server loses its leader and stops serving first.
        """
