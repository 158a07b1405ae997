"""``failover``, in which only a server that has logged a transaction, and not yet applied it, can crash.

Uniform random walks otherwise spend their crashes in the first few steps. Every run is also a run of ``failover``.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker import require
from zabcheck.model.zookeeper.presets import failover

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.ensemble import State

model = failover.model.make_preset("late-crashes", failover.model.sentence, failover.model.scope)
_crash = model.transitions["crash"]


def crash(state: State, server: int) -> None:
    """Crash a server that has logged more than it has applied."""
    require(state.servers[server].disk.zxid > state.servers[server].tree.zxid)
    _crash.function(state, server)


model.transitions["crash"] = replace(_crash, function=crash)
