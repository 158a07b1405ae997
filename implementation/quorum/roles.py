"""Selects the active role object, and starts and stops client service as the protocol phase changes."""

from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import pack_zxid
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.implementation.quorum.leader_role import LeaderRole
    from zabcheck.implementation.quorum.learner_role import LearnerRole
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.model.zookeeper.state.server import Server


class RoleManager:
    """Holds a server's leader and learner roles, and tracks whether it is serving clients.

    The serving status follows the protocol phase, but lags it until `update_serving` is called.
    ``on_serving_changed`` is called on each change.
    """

    def __init__(
        self,
        me: Server,
        machine: StateMachine,
        leader: LeaderRole,
        learner: LearnerRole,
        on_serving_changed: Callable[[bool], None],
    ) -> None:
        self._me = me
        self._machine = machine
        self.leader = leader
        self.learner = learner
        self._on_serving_changed = on_serving_changed
        self._serving_announced = False

    @property
    def current(self) -> LeaderRole | LearnerRole:
        """The leader role while the server is LEADING, otherwise the learner role, including while it is LOOKING."""
        return self.leader if self._me.is_leading else self.learner

    def is_serving(self) -> bool:
        """Return whether the server is in the broadcast phase and `update_serving` has announced it."""
        return self._serving_announced and self._me.phase is Phase.BROADCAST

    def update_serving(self) -> None:
        """Start serving clients if the server has entered the broadcast phase, or stop if it has left it.

        A leader must call this before it handles another packet, which may need the session tracker.
        """
        if self._me.phase is not Phase.BROADCAST:
            self.stop_serving()
        elif not self._serving_announced:
            self._serving_announced = True
            if self._me.is_leading:
                self._machine.start_leading(epoch_zxid=pack_zxid(self._me.last_proposed))
            self._on_serving_changed(True)

    def stop_serving(self) -> None:
        """Stop serving clients and discard all pending requests without responding.

        As in ``Leader.shutdown``, this must happen before logged but uncommitted transactions are applied to the
        tree (``ZKDatabase.fastForwardDataBase``). They may still be lost, so no client may see them.
        """
        if self._serving_announced:
            self._serving_announced = False
            self.leader.discard_pending()
            self.learner.discard_pending()
            self._machine.stop_leading()
            self._on_serving_changed(False)
