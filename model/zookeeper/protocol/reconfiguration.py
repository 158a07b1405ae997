"""A server's part in a change of the ensemble (``QuorumPeer.processReconfig``; Shraer, Reed, Malkhi, Junqueira 2012).

A server has the configuration that is committed, and the one that it has seen last. While the second is the later one
a change is *pending*, and elections, NEWLEADER and proposals need a quorum of each. All functions here do nothing to
a server without a `Membership`.
"""

from __future__ import annotations

from dataclasses import replace
from enum import Enum
from typing import TYPE_CHECKING

from zabcheck.model.transaction import ZERO_ZXID, Zxid
from zabcheck.model.zookeeper.state.events import ConfigurationActivated
from zabcheck.model.zookeeper.state.server import FORWARDING_STAGES

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.zookeeper.state.server import Outbox, Server


class Refusal(Enum):
    """A leader's reason not to propose a change, by its name in ``KeeperException.Code``."""

    RECONFIG_IN_PROGRESS = "another change is pending"
    BAD_VERSION = "the client has seen another version"
    NEW_CONFIG_NO_QUORUM = "no quorum of the new configuration follows the leader"


def check_reconfig(me: Server, new: Configuration, version: Zxid | None = None) -> Refusal | None:
    """The reason why a leader refuses a change from ``version``, or from any (``PrepRequestProcessor``)."""
    switches = me.scope.switches
    if len(me.configurations) > 1 and switches.changes_one_at_a_time:
        return Refusal.RECONFIG_IN_PROGRESS
    if version not in (None, me.configuration.version):
        return Refusal.BAD_VERSION
    following = {me.sid, *filter(me.treats_as_follower, me.list_learners(*FORWARDING_STAGES))}
    if switches.awaits_new_quorum and not new.quorums.contains_quorum(following):
        return Refusal.NEW_CONFIG_NO_QUORUM
    return None


def set_last_seen(me: Server, seen: Configuration | None) -> None:
    """Write ``zoo.cfg.dynamic.next``, at once and before any log (``setLastSeenQuorumVerifier``).

    An earlier version is logged as an error, and taken all the same: so NEWLEADER takes back a change that was cut.
    """
    own, switches = me.membership, me.scope.switches
    if own is None or seen is None or not (me.scope.reconfig_enabled or switches.sees_while_disabled):
        return
    if seen.version > own.last_seen.version or (
        seen.version < own.last_seen.version and switches.takes_back_seen
    ):
        own.last_seen, own.is_unsaved = seen, False


def version_initial_configuration(me: Server) -> None:
    """Give the list from zoo.cfg the version of this leader's epoch, so that it beats a joiner's (ZOOKEEPER-1783)."""
    own = me.membership
    if (
        own
        and own.committed.version == own.last_seen.version == ZERO_ZXID
        and me.scope.switches.numbers_first_list
    ):
        set_last_seen(me, replace(own.committed, version=Zxid(me.epoch, 0)))


def adopt_configuration(me: Server, new: Configuration | None) -> bool:
    """Go by a later configuration from now on; true if it has other members, and the election starts anew."""
    own = me.membership
    if own is None or new is None or not me.scope.reconfig_enabled or new.version <= own.committed.version:
        return False
    old, own.committed = own.committed, new
    if new.version >= own.last_seen.version:
        own.last_seen, own.is_unsaved = new, False
    if new.differs_from(old):
        me.round = 0
    return new.differs_from(old)


def activate_configuration(me: Server, new: Configuration | None, designated: int | None) -> bool:
    """Adopt a configuration in a role; true if the role must end, as the leader or this server's kind is another.

    With a ``designated`` leader, the next role is taken without an election (``reconfigFlag``).
    """
    old = me.configuration
    if me.membership is None or new is None or not adopt_configuration(me, new):
        return False
    leader = me.sid if me.leader is None else me.leader
    stays = new.keeps_leader(leader, old) if designated is None else designated == leader
    if stays and (me.sid in old.observers) == (me.sid in new.observers):
        return False
    me.membership.successor = designated
    return True


def commit_configuration(me: Server, new: Configuration, acks: frozenset[int], out: Outbox) -> int:
    """Activate, as leader, a configuration that both quorums have acknowledged; returns the server that is to lead."""
    designated = (
        me.sid if new.keeps_leader(me.sid, me.configuration) else _designate_leader(me, acks & new.voters)
    )
    activate_configuration(me, new, designated)
    if me.membership and designated != me.sid:
        me.membership.may_commit = False
    out.observe(ConfigurationActivated(me.sid, me.configuration))
    return designated


def _designate_leader(me: Server, acks: frozenset[int]) -> int:
    """The first of these voters among those that have acknowledged most later proposals (``getDesignatedLeader``)."""
    candidates = acks - {me.sid}
    for proposal in me.outstanding.value:
        for configuration in proposal.needs or ():
            if not (left := candidates & proposal.acks & configuration.voters):
                return min(candidates, default=me.sid)
            candidates = left
    return min(candidates, default=me.sid)
