"""Checks that a server stops serving when it no longer hears from its leader, or from a quorum."""

from collections import Counter

from tests.simulation.machine import INIT_LIMIT, TICK_SECONDS, is_quorum_port

MAX_SILENT_TICKS = INIT_LIMIT + 2
"""The longest timeout, one tick until the server notices it, and one for rounding."""


class ContactCheck:
    def __init__(self, ensemble):
        self._ensemble = ensemble
        # The ticks for which each machine has run, and that number when it last heard from each other one.
        self._ticks, self._heard = Counter(), Counter()
        ensemble.network.on_received = self._on_received
        self._on_tick()

    def _on_received(self, socket):
        if is_quorum_port(socket.port):
            self._heard[socket.machine, socket.peer.machine] = self._ticks[socket.machine]

    def _on_tick(self):
        ensemble = self._ensemble
        ensemble.scheduler.call_later(TICK_SECONDS, self._on_tick)
        for machine in ensemble.machines:
            if (
                machine.role
                and max(machine.process.paused_until, machine.slow_until)
                < ensemble.scheduler.now - TICK_SECONDS
            ):
                self._ticks[machine] += 1
                since = self._ticks[machine] - MAX_SILENT_TICKS
                heard = sum(
                    self._heard[machine, other] >= since for other in ensemble.voters if other is not machine
                )
                if heard < (ensemble.quorum - 1 if machine.role == "leader" else 1):
                    ensemble.fail(
                        f"server {machine.id} serves as {machine.role}, but hears from {heard} voters"
                    )
