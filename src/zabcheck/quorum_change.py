"""The question whether an ensemble can go from one configuration to another, by ``reconfig`` or by restarts."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker.proof.quorum_intersection import analyse_quorum_system
from zabcheck.reports.commands.quorum_change import QuorumChange

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.formats.config.ensemble import EnsembleConfig


def analyse_quorum_change(
    old: EnsembleConfig, new: EnsembleConfig, method: str, seconds: float | None = None
) -> QuorumChange:
    """The answers of z3 about a change ``by`` ``reconfig`` or ``restart``, each within a third of so many seconds.

    A leader sends no proposal to an observer, so one that is to become a voter is of no help in a ``reconfig``.
    """
    before, after = old.quorums, new.quorums
    unheard = {server.sid for server in old.observers if method == "reconfig"}

    def has_both(inside: Mapping[int, Any]) -> Any:
        heard = {sid: term * int(sid not in unheard) for sid, term in inside.items()}
        return before.is_quorum(inside) & after.is_quorum(heard)

    each = seconds and seconds / 3
    alone = [analyse_quorum_system(quorums.voters, quorums.is_quorum, each) for quorums in (before, after)]
    both = analyse_quorum_system(
        before.voters | after.voters, has_both, each, between=(before.is_quorum, after.is_quorum)
    )
    return QuorumChange(old, new, method, alone[0], alone[1], both)
