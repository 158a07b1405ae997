"""The ``ensemble`` fixture, which runs the transitions of the `zab` model one at a time, without the checker."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.model.zab import Scope, State, initial, model

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker import Id
    from zabcheck.model.zab.state import Server

HANDLERS = {
    "Cepoch": "leader_process_cepoch",
    "Newepoch": "follower_process_newepoch",
    "Ackepoch": "leader_process_ackepoch",
    "Newleader": "follower_process_newleader",
    "Ackld": "leader_process_ackld",
    "Commitld": "follower_process_commitld",
    "Propose": "follower_process_propose",
    "Ack": "leader_process_ack",
    "Commit": "follower_process_commit",
}


@dataclass
class Ensemble:
    """A state of the `zab` model, with methods that take steps from it. Servers are numbered from 1."""

    state: State

    def __getitem__(self, number: int) -> Server:
        return self.state.servers[self.id(number)]

    def id(self, number: int) -> Id:
        """Return the model's id for server ``number``."""
        return list(self.state.servers)[number - 1]

    def do(self, transition: str, *servers: int) -> None:
        """Run a transition; raise `NotEnabled` if a guard fails."""
        model.transitions[transition].function(self.state, *map(self.id, servers))

    def messages(self, receiver: int, sender: int) -> tuple[object, ...]:
        """Return the messages in transit from ``sender`` to ``receiver``."""
        return self.state.channels[self.id(receiver)][self.id(sender)].value

    def deliver(self, receiver: int, sender: int, kind: str) -> None:
        """Deliver the next message from ``sender`` to ``receiver``, asserting that its class is ``kind``."""
        assert type(self.messages(receiver, sender)[0]).__name__ == kind
        self.do(HANDLERS[kind], receiver, sender)

    def deliver_all(self) -> None:
        """Deliver messages until none is in transit."""
        servers = range(1, len(self.state.servers) + 1)
        moved = True
        while moved:
            moved = False
            for receiver in servers:
                for sender in servers:
                    while receiver != sender and self.messages(receiver, sender):
                        self.deliver(receiver, sender, type(self.messages(receiver, sender)[0]).__name__)
                        moved = True

    def lead(self, leader: int, *followers: int) -> None:
        """Elect ``leader``, and connect ``followers`` to it in order."""
        self.do("follow_leader" if self.state.oracle == self.id(leader) else "update_leader", leader)
        for follower in followers:
            self.join(leader, follower)

    def join(self, leader: int, follower: int) -> None:
        """Make ``follower`` connect to ``leader``."""
        self.do("follow_leader", follower)
        self.do("connect_and_follower_send_cepoch", leader, follower)

    def establish(self, leader: int, *followers: int) -> None:
        """Make ``leader`` establish an epoch with ``followers``, and deliver everything."""
        self.lead(leader, *followers)
        self.deliver_all()

    def log(self, number: int) -> list[str]:
        """Return a server's logged transactions as strings."""
        return [str(txn) for txn in self[number].history.txns]

    def holds(self, name: str) -> bool:
        """Return whether every instance of property ``name`` holds in the current state."""
        prop = model.properties[name]
        return all(i.function(self.state, *i.arguments) for i in prop.instantiate(self.state.scope))


@pytest.fixture
def ensemble() -> Callable[..., Ensemble]:
    """Return a factory of freshly started ensembles. The default bounds are too large to be reached."""

    def make(servers: int = 3, **bounds: int) -> Ensemble:
        defaults: dict[str, Any] = {"timeouts": 9, "transactions": 9, "epochs": 9, "restarts": 9, "ghosts": 1}
        defaults.update(bounds)
        return Ensemble(initial(Scope(servers, **defaults)))

    return make
