"""Runs the model's protocol handlers as independent asyncio tasks that communicate only through queues.

Each `Peer` owns one `Server` and calls the handlers that the checker explores. There is no global state: a peer has
an inbox, connections, a listening port and timeouts, like a real process. Time is virtual, and advances when all
peers are idle. All randomness comes from one seeded generator.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.model.zookeeper.ensemble import new_server
from zabcheck.model.zookeeper.protocol import election, leader, learner, threads
from zabcheck.model.zookeeper.state.messages import End, Role
from zabcheck.model.zookeeper.state.server import Phase, Stage
from zabcheck.model.zookeeper.transitions.replication import handle_packet

if TYPE_CHECKING:
    from collections.abc import Callable
    from random import Random

    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.events import Event
    from zabcheck.model.zookeeper.state.messages import Notification, Packet

# The number of timeouts for which a server waits for a quorum or for its leader (initLimit).
INIT_LIMIT = 3

# Each peer picks one of these as the maximum number of scheduler turns between two of its steps.
PACES = (2, 6, 18)


@dataclass(eq=False)
class Connection:
    """A connection between a learner and a leader. Packets in transit are lost when it closes."""

    is_open: bool = True


@dataclass(frozen=True)
class Vote:
    """Input: an election notification."""

    sender: int
    notification: Notification


@dataclass(frozen=True)
class Arrival:
    """Input: the next packet of a connection, or its end."""

    sender: int
    connection: Connection
    packet: Packet | End


@dataclass(frozen=True)
class Write:
    """Input: a client write."""

    value: int


@dataclass(frozen=True)
class Timeout:
    """Input: a timer has expired."""


Input = Vote | Arrival | Write | Timeout


@dataclass
class Network:
    """The inboxes of the running servers, and the set of servers that accept connections."""

    random: Random
    steps: int = 0  # summed over all servers
    inboxes: dict[int, asyncio.Queue[Input]] = field(default_factory=dict)
    listening: set[int] = field(default_factory=set)

    def put(self, to: int, event: Input) -> None:
        """Queue an input for a server, or drop it if the server is down."""
        if to in self.inboxes:
            self.inboxes[to].put_nowait(event)


class Peer:
    """One server as a task that interleaves inputs and thread steps at random. It is also the server's `Outbox`."""

    def __init__(self, scope: Scope, sid: int, network: Network) -> None:
        self.me = new_server(scope, sid)
        self.events: list[Event] = []
        self.sent: set[type[Packet | End]] = set()
        self._network = network
        self._connections: dict[int, Connection] = {}
        self._pace = network.random.choice(PACES)
        self._waited = 0
        self._is_waiting = False
        self._task: asyncio.Task[None] | None = None

    def start(self) -> None:
        """Start the server's task."""
        self._network.inboxes[self.me.sid] = asyncio.Queue()
        self._is_waiting = False
        self._task = asyncio.create_task(self._run())
        self._task.add_done_callback(lambda task: task.cancelled() or task.exception())  # `is_idle` raises it

    def crash(self) -> None:
        """Cancel the task, and discard all state that is not on disk."""
        assert self._task is not None
        self._task.cancel()
        self._task = None
        self._network.inboxes.pop(self.me.sid)
        self._network.listening.discard(self.me.sid)
        for other in tuple(self._connections):
            self.close(other)
        threads.crash(self.me)

    def restart(self) -> None:
        """Restart from the state on disk."""
        threads.start(self.me)
        self.start()

    @property
    def is_running(self) -> bool:
        return self._task is not None

    @property
    def is_idle(self) -> bool:
        """Whether the peer is waiting with an empty inbox. Re-raises an exception that ended its task."""
        if self._task is None:
            return True
        if self._task.done():
            self._task.result()
        return self._is_waiting and self._inbox.empty()

    @property
    def is_serving(self) -> bool:
        """Whether the peer is serving and, if it leads, has a quorum."""
        if self.me.phase is not Phase.BROADCAST:
            return False
        followers = self.me.list_learners(*set(Stage) - {Stage.ABSENT})
        return self.me.is_learner or self.me.is_quorum(frozenset({self.me.sid, *followers}))

    # Outbox

    def send(self, to: int, packet: Packet | End) -> None:
        """Send a packet to a leader or learner. It is lost if there is no connection."""
        self.sent.add(type(packet))
        if to in self._connections:
            self._network.put(to, Arrival(self.me.sid, self._connections[to], packet))

    def open(self, leader: int) -> None:
        self._connections[leader] = Connection()

    def close(self, peer: int) -> None:
        if peer in self._connections:
            self.send(peer, End())
            self._connections.pop(peer).is_open = False

    def notify(self, to: int, notification: Notification) -> None:
        self._network.put(to, Vote(self.me.sid, notification))

    def observe(self, event: Event) -> None:
        self.events.append(event)

    # Event loop

    @property
    def _inbox(self) -> asyncio.Queue[Input]:
        return self._network.inboxes[self.me.sid]

    async def _run(self) -> None:
        election.ensure_round_started(self.me, self)
        while True:
            for _ in range(self._network.random.randrange(self._pace)):
                await asyncio.sleep(0)  # yield to the other peers
            if not self._list_enabled_steps():
                self._is_waiting = True
                event = await self._inbox.get()
                self._is_waiting = False
                self._handle_input(event)
            else:
                self._network.random.choice(self._list_enabled_steps())()
            election.ensure_round_started(self.me, self)
            self._update_listening()
            self._network.steps += 1

    def _list_enabled_steps(self) -> list[Callable[[], None]]:
        """Return the enabled steps. A learner reads no input between the steps of NEWLEADER or UPTODATE."""
        me = self.me
        ready: list[Callable[[], None]] = []
        if me.steps:
            ready.append(partial(learner.continue_sync, me, self))
        elif not self._inbox.empty():
            ready.append(lambda: self._handle_input(self._inbox.get_nowait()))
        if not me.to_log.is_empty:
            ready.append(partial(threads.write_next, me, self))
        if not me.to_apply.is_empty:
            ready.append(partial(threads.apply_next, me, self))
        if me.orphans:
            ready.append(partial(threads.write_orphan, me))
        ready += [partial(leader.send_newleader, me, sid, self) for sid in me.list_learners(Stage.SYNCED)]
        return ready

    def _update_listening(self) -> None:
        """Accept connections while leading."""
        ports = self._network.listening
        (ports.add if self.me.is_leading else ports.discard)(self.me.sid)

    def _handle_input(self, event: Input) -> None:
        match event:
            case Vote(sender, notification):
                election.on_notification(self.me, sender, notification, self)
            case Arrival(sender, connection, packet):
                if isinstance(packet, End):
                    self._on_close(sender, connection)
                else:
                    self._on_packet(sender, connection, packet)
            case Write(value):
                if self.me.is_leading and self.me.phase is Phase.BROADCAST:
                    leader.propose(self.me, value, self)
            case Timeout():
                self._on_timeout()

    def _on_packet(self, sender: int, connection: Connection, packet: Packet) -> None:
        if not connection.is_open:
            return
        if self.me.is_leading:
            self._connections.setdefault(sender, connection)
        if self._connections.get(sender) is connection:
            handle_packet(self.me, sender, packet, self)
        else:
            connection.is_open = False
            self._network.put(sender, Arrival(self.me.sid, connection, End()))

    def _on_close(self, sender: int, connection: Connection) -> None:
        if self._connections.get(sender) is not connection:
            return
        if self.me.is_leading:
            leader.drop_learner(self.me, sender, self)
        else:
            learner.leave_leader(self.me, self)

    def _on_timeout(self) -> None:
        me = self.me
        self._waited = 0 if self.is_serving or me.role is Role.LOOKING else self._waited + 1
        if me.role is Role.LOOKING:
            (election.finalize if me.finalizing else election.resend_vote)(me, self)
        elif self._waited > INIT_LIMIT:
            self._waited = 0
            (leader.resign if me.is_leading else learner.leave_leader)(me, self)
        elif me.is_learner and not me.connected and threads.get_leader(me) in self._network.listening:
            learner.connect(me, self)
