"""Every guard and assertion of the protocol has a sentence that says what is wrong without it."""

from __future__ import annotations

from zabcheck.model.abstract import THEORY


def test_each_mistake_can_be_told_wherever_it_can_be_made() -> None:
    told = set()
    for transition in THEORY.transitions.values():
        parameters = {variable.name: f"({variable.name})" for variable in transition.parameters}
        for claim in (*transition.guards, *transition.assertions):
            assert THEORY.mistakes[claim.name].format_map(parameters)
            told.add(claim.name)
    assert told == set(THEORY.mistakes)
