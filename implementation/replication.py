"""The border between clients and replication: a request goes in, a transaction comes out.

On one side are the database and the client port, on the other a peer of an ensemble, or `standalone` alone, which
brings requests into one order. Neither knows more of the other than is here. That keeps every decision of the protocol
out of the side of the clients.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, Protocol

from zabcheck.formats.config.config_string import decode_reconfig_body
from zabcheck.formats.transactions import RECONFIG

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.formats.jute import JuteReader
    from zabcheck.model.configuration import Configuration


class Request(NamedTuple):
    """A request of a client, as a REQUEST packet carries it to the leader.

    ``type`` is one of ``ZooDefs.OpCode``, ``body`` the record that came behind the header; to create a session it is
    the time-out in four bytes, to close one it is empty.
    """

    session: int
    cxid: int
    type: int
    body: bytes
    auth: tuple[tuple[str, str], ...] = ()
    """the client's schemes and identities"""
    owner: int | None = None
    """the server to which the client is connected, where that is known; for ``SessionTracker.checkSession``"""


class TxnEntry(NamedTuple):
    """A transaction that has no place in the order yet.

    ``body`` is what stands behind ``TxnHeader`` in a record of the log, with the digest if the leader makes one.
    """

    session: int
    cxid: int
    time: int
    """the leader's clock, in milliseconds"""
    type: int
    body: bytes

    @property
    def configuration(self) -> Configuration | None:
        """The members that a ``reconfig`` proposes; all that the model's functions ever ask of a transaction."""
        return decode_reconfig_body(self.body) if self.type == RECONFIG else None


class StateMachine(Protocol):
    """The replicated state: the database of a server.

    `lead` and what follows it up to `forget_prepared` are for a leader alone; `apply` is called on every server, in the
    one order.
    """

    @property
    def last_zxid(self) -> int:
        """The transaction that was applied last (``DataTree.lastProcessedZxid``)."""

    def start_leading(self, *, epoch_zxid: int) -> None:
        """Decide on the sessions of all clients from now on, wherever they are connected.

        ``begin`` is the zxid with which the epoch begins; it counts as applied (``Leader.startZkServer``).
        """

    def touch_session(self, session: int, timeout: int) -> bool:
        """Note that a client was heard of; false if its session has ended, or if this server does not lead."""

    def set_session_owner(self, session: int, server: int) -> None:
        """Note that a client is connected to another server now."""

    def collect_expiry_requests(self) -> list[Request]:
        """The requests that time brings: ends of sessions, and removals of empty containers."""

    def prepare(self, request: Request) -> TxnEntry:
        """Turn a request into a transaction, seen from behind all that was prepared and is not applied yet.

        A client's mistake is no exception but a transaction of type -1, as in ``PrepRequestProcessor.pRequest``.
        """

    def stop_leading(self) -> None:
        """Forget what was prepared and not applied: this server leads no more."""

    def apply(self, zxid: int, entry: TxnEntry) -> None:
        """Change the tree (``DataTree.processTxn``), and answer the client of this server that waits for it."""

    def complete_sync(self, session: int, cxid: int) -> None:
        """Answer the client of this learner that waits for a sync: all that was proposed before it is applied."""

    def serialize(self) -> Iterator[bytes]:
        """The body of a snapshot, from the sessions to the path ``/``, in pieces.

        It is of the moment of this call, whatever is applied while the pieces are taken.
        """

    def deserialize(self, cursor: JuteReader, zxid: int) -> None:
        """Become what `serialize` wrote, as of ``zxid``; moves the cursor right behind it."""


class Replication(Protocol):
    """The way to the order of transactions, as the client port sees it, with facts for commands of four letters."""

    @property
    def role(self) -> str:
        """The mode that ``srvr`` shows: ``leader``, ``follower``, ``observer`` or ``standalone``."""

    @property
    def epoch(self) -> int:
        """The current epoch."""

    @property
    def server_id(self) -> int:
        """The id of this server, the highest byte of the sessions that it creates."""

    @property
    def last_seen_zxid(self) -> int:
        """The zxid of the last transaction that this server knows of, applied or not."""

    def is_serving(self) -> bool:
        """True while clients are served."""

    def submit(self, request: Request) -> None:
        """Bring a write, or a learner's sync, into the order; the answer is a later call of `StateMachine`."""

    def touch_session(self, session: int, timeout: int) -> None:
        """Tell the leader that a client was heard of; the time-out is in milliseconds."""

    def revalidate_session(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        """Ask the leader whether a session is alive; it then belongs to this server.

        There is no answer if there is no leader any more: the server then has stopped to serve.
        """
