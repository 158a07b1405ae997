"""Regrouping blocks during a search, and switching to a compact visited set, do not change the result."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.checker.agreement import (
    CONFIGURATIONS,
    TWO_PHASE_COMMIT,
    TWO_PHASE_COUNTS,
    facts,
    first_goal,
    native,
    needs_core,
)
from zabcheck.checker import Limits
from zabcheck.checker.native_engine import block_selection
from zabcheck.model import shipped

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = needs_core


def test_records_that_change_together_share_a_block() -> None:
    units, tens = [n % 30 for n in range(900)], [n // 30 for n in range(900)]
    columns = [units, tens, [n // 2 for n in units], [0] * 900]
    assert block_selection.select_blocks(columns, isolated=3) == (0, 1, 0, 2)


@pytest.mark.slow
@pytest.mark.parametrize(("workers", "store"), CONFIGURATIONS)
@pytest.mark.parametrize(
    "min_rows",
    [pytest.param(0, marks=pytest.mark.long), block_selection.MIN_WASTEFUL_ROWS],
    ids=["undone", "kept"],
)
def test_block_selection_does_not_change_the_result(
    workers: int, store: str, min_rows: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    model = shipped("raft")
    unmerged, chosen, select_blocks = (
        native(model, None, witness=first_goal(model)),
        [],
        block_selection.select_blocks,
    )

    def record_selection(columns: list[list[int]], isolated: int) -> tuple[int, ...]:
        chosen.append(select_blocks(columns, isolated))
        return chosen[-1]

    for name, value in {
        "SELECT_AFTER_STATES": 1_000,
        "MIN_LEVEL_GROWTH": 1,
        "MAX_ROW_GROWTH": 1.5,
        "MIN_WASTEFUL_ROWS": min_rows,
        "MIN_STATES_PER_ROW": 999,
        "select_blocks": record_selection,
    }.items():
        monkeypatch.setattr(block_selection, name, value)
    assert facts(native(model, None, workers=workers, store=store, witness=first_goal(model))) == facts(
        unmerged
    )
    assert len(set(chosen[0])) < len(chosen[0])


@pytest.mark.slow
@pytest.mark.parametrize("narrowed", [7], indirect=True)
@pytest.mark.usefixtures("narrowed")
@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.long)])
def test_a_compact_table_grows_and_is_resumed(workers: int, tmp_path: Path) -> None:
    model, file, states = TWO_PHASE_COMMIT, tmp_path / "search", TWO_PHASE_COUNTS[8]
    native(model, model.scope(8), workers=workers, checkpoint=file, limits=Limits(states=600_000))
    result = native(model, model.scope(8), workers=workers, resume=file)
    assert (result.verdict, result.distinct_states) == ("holds", states)
    assert result.collision_bound == pytest.approx(states**2 / 2 / 2**69, rel=1e-3)
