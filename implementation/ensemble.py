"""The former import path and interface of `LocalEnsemble`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.implementation.local.ensemble import LocalEnsemble, ServerState, ask

if TYPE_CHECKING:
    from zabcheck.implementation.local.layout import EnsembleLayout

__all__ = ["Ensemble", "State", "ask"]

State = ServerState


class Ensemble(LocalEnsemble):
    """A `LocalEnsemble` with the members that it had under this name."""

    def __init__(self, plan: EnsembleLayout) -> None:
        super().__init__(plan)

    @property
    def plan(self) -> EnsembleLayout:
        """Alias of ``layout``."""
        return self.layout

    @plan.setter
    def plan(self, plan: EnsembleLayout) -> None:
        self.layout = plan

    def restart(self, sid: int) -> None:
        """Kill a server and start it again."""
        self.kill(sid)
        self.start(sid)

    def ended(self) -> dict[int, list[str]]:  # type: ignore[override]
        """Return the output lines of each server that has exited, or the reason why it could not start."""
        return {
            sid: self._read_output(sid) if sid in self._processes else [reason]
            for sid, reason in super().ended().items()
        }
