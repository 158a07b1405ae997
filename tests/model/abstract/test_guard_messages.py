"""Every guard and assertion of abstract Zab has a message."""

from __future__ import annotations

from zabcheck.model.abstract import THEORY


def test_every_guard_has_a_message_that_uses_only_its_parameters() -> None:
    used = set()
    for transition in THEORY.transitions.values():
        parameters = {variable.name: f"({variable.name})" for variable in transition.parameters}
        for claim in (*transition.guards, *transition.assertions):
            assert THEORY.mistakes[claim.name].format_map(parameters)
            used.add(claim.name)
    assert used == set(THEORY.mistakes)
