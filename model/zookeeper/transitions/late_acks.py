"""ACKs that outlive their connection (``--late-acks``).

In Java, each socket has its own ``LearnerHandler`` thread, and ``Leader.processAck`` identifies a follower only by its
id. The thread of a broken connection can therefore pass on the ACKs that it has received at any later time, even
after the leader has synchronized the follower on a new connection.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from zabcheck.checker import narrate, require
from zabcheck.model.formatting import format_zxid_list
from zabcheck.model.zookeeper.protocol.commit import process_ack
from zabcheck.model.zookeeper.scope import leader_and_learner, model
from zabcheck.model.zookeeper.state.messages import Ack
from zabcheck.model.zookeeper.state.server import Stage
from zabcheck.model.zookeeper.transitions import effects

if TYPE_CHECKING:
    from zabcheck.model.transaction import Zxid
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.scope import Scope


def breakable_connection(scope: Scope) -> tuple[tuple[int, int], ...]:
    """Return the domain of (leader, learner) pairs, which is empty without ``--late-acks``."""
    return leader_and_learner(scope) if scope.late_acks else ()


@model.transition(over=breakable_connection, fault=True, environment=True)
def break_with_late_acks(state: State, leader: int, learner: int) -> None:
    """A follower's connection breaks, but its ACKs of proposals in transit still reach the leader later.

    A crash or partition with late ACKs is this step followed by that fault.
    """
    handler, link = state.servers[leader].handlers[learner], state.links[leader][learner]
    spent = cast("int", state.spent.late_acks)
    require(spent < state.scope.late_acks)
    require(handler.is_in(Stage.ACTIVE))
    zxids = tuple(packet.zxid for packet in link.value if isinstance(packet, Ack) and packet.zxid.counter)
    require(zxids)
    narrate(
        lambda: (
            f"server {learner} is disconnected "
            f"before server {leader} handles its ACK of {format_zxid_list(zxids)}"
        )
    )
    state.spent.late_acks = spent + 1
    handler.late_acks = (*(handler.late_acks or ()), *zxids)
    link.cut()
    state.links[learner][leader].cut()


@model.transition(over=breakable_connection)
def leader_process_late_ack(state: State, leader: int, learner: int) -> None:
    """A leader receives an ACK that a follower sent on a connection that has since broken."""
    handler = state.servers[leader].handlers[learner]
    require(handler.late_acks)
    zxid, *rest = cast("tuple[Zxid, ...]", handler.late_acks)
    handler.late_acks = tuple(rest)
    effects.act(
        state,
        leader,
        lambda me, out: process_ack(me, learner, zxid, out),
        lambda effect: effect.describe(f"receives ACK {zxid} on a previous connection of server {learner}"),
    )
