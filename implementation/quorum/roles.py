"""The part that a server plays, and its service to clients."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.zxids import pack_zxid
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.quorum.leader_role import LeaderRole
    from zabcheck.implementation.quorum.learner_role import LearnerRole
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.model.zookeeper.state.server import Server


class RoleManager:
    """The leader's and the learner's side of one server, and the last word that clients were given on being served.

    That word may be behind the record: the record is what the protocol says. ``told`` hears each change.
    """

    def __init__(
        self,
        me: Server,
        machine: StateMachine,
        leader: LeaderRole,
        learner: LearnerRole,
        told: Callable[[bool], None],
    ) -> None:
        self._me = me
        self._machine = machine
        self.leader = leader
        self.learner = learner
        self._on_serving_changed = told
        self._serving_announced = False

    @property
    def current(self) -> LeaderRole | LearnerRole:
        """The side that the server plays now; one that looks for a leader only ends what it had as a learner."""
        return self.leader if self._me.is_leading else self.learner

    def is_serving(self) -> bool:
        """True if clients may be served: the server takes part, and `look` has seen it."""
        return self._serving_announced and self._is_broadcasting()

    def _is_broadcasting(self) -> bool:
        return self._me.phase is Phase.BROADCAST

    def update_serving(self) -> None:
        """Let clients in when the server begins to serve, and out when it does no more.

        A leader does before it handles another packet, in which a learner may ask whether a session is alive.
        """
        if not self._is_broadcasting():
            self.stop_serving()
        elif not self._serving_announced:
            self._serving_announced = True
            if self._me.is_leading:
                self._machine.start_leading(epoch_zxid=pack_zxid(self._me.last_proposed))
            self._on_serving_changed(True)

    def stop_serving(self) -> None:
        """Serve nobody any more, and leave the requests of a role that is over unanswered.

        As in ``Leader.shutdown``, this is so before the tree takes what is only logged
        (``ZKDatabase.fastForwardDataBase``): nobody has committed that, and it may still be lost.
        """
        if self._serving_announced:
            self._serving_announced = False
            self.leader.discard_pending()
            self.learner.discard_pending()
            self._machine.stop_leading()
            self._on_serving_changed(False)
