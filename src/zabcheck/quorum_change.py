"""Checks whether an ensemble can safely change its configuration, by ``reconfig`` or by a rolling restart."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from zabcheck.checker.proof.quorum_intersection import analyse_quorum_system
from zabcheck.reports.commands.quorum_change import QuorumChange

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig


def analyse_quorum_change(
    old: EnsembleConfig, new: EnsembleConfig, method: str, seconds: float | None = None
) -> QuorumChange:
    """Analyse the old, the new and the joint quorums with z3, each within a third of ``seconds``.

    ``method`` is ``reconfig`` or ``restart``. A leader sends no proposals to observers, so during a ``reconfig`` an
    observer that is being promoted does not count towards the new quorum.
    """
    before, after = old.quorums, new.quorums
    not_counted = {server.sid for server in old.observers if method == "reconfig"}

    def is_joint_quorum(membership: Mapping[int, Any]) -> Any:
        counted = {sid: term * int(sid not in not_counted) for sid, term in membership.items()}
        return before.is_quorum(membership) & after.is_quorum(counted)

    timeout = seconds and seconds / 3
    separate = [
        analyse_quorum_system(quorums.voters, quorums.is_quorum, timeout) for quorums in (before, after)
    ]
    joint = analyse_quorum_system(
        before.voters | after.voters, is_joint_quorum, timeout, between=(before.is_quorum, after.is_quorum)
    )
    return QuorumChange(old, new, method, separate[0], separate[1], joint)
