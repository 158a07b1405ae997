"""The choice of blocks: which records of a state the native engine keeps together, under one row number.

A state costs time and memory for each block, and the tables of a block grow with its rows until they leave the cache.
Records that change together, or seldom, make few more rows together than apart. Which those are is read off states.
"""

from __future__ import annotations

from itertools import combinations
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

SELECT_AFTER_STATES, MIN_LEVEL_GROWTH = 300_000, 1.1
"""States after which a search whose levels still grow by that factor chooses its blocks, and begins anew."""
SAMPLE_SIZE = 4000
"""States that they are chosen by."""
MAX_ROW_GROWTH = 1.06
"""Rows of all blocks together, for each row of the records apart, in the sample: in all states it is far more."""
MERGE_PENALTY = 0.1
"""Rows that a join is charged for each of the larger block: what went together so far may come apart later."""
MAX_RECORDS = 64
"""Records that change, beyond which comparing all pairs takes longer than it saves."""
MIN_WASTEFUL_ROWS, MIN_STATES_PER_ROW = 500_000, 16
"""A choice is taken back once it has led to more rows than the first, and to fewer states for each than the second."""


def select_blocks(columns: Sequence[Sequence[int]], alone: int) -> tuple[int, ...]:
    """The block of each record, given its row in each state of a sample; record ``alone`` stays so.

    Again and again the two blocks are joined that add the fewest rows by it, until these have grown by `GROWTH`.
    """
    still = [number for number, column in enumerate(columns) if len(set(column)) == 1 and number != alone]
    block_of = [still[0] if number in still else number for number in range(len(columns))]
    rows = {number: columns[number] for number in block_of if number != alone}
    counts = {number: len(set(column)) for number, column in rows.items()}
    left = (MAX_ROW_GROWTH - 1) * sum(counts.values())
    costs: dict[tuple[int, int], float] = {}
    while 1 < len(rows) <= MAX_RECORDS:
        for a, b in combinations(rows, 2):
            if (a, b) not in costs:
                together = len(set(zip(rows[a], rows[b], strict=True)))
                costs[a, b] = together - counts[a] - counts[b] + MERGE_PENALTY * max(counts[a], counts[b])
        a, b = min(costs, key=costs.__getitem__)
        left -= costs[a, b]
        numbers: dict[tuple[int, int], int] = {}
        rows[a] = [numbers.setdefault(pair, len(numbers)) for pair in zip(rows[a], rows.pop(b), strict=True)]
        counts[a] = len(numbers)
        if left < 0 or 2 * counts[a] > len(rows[a]):  # then the sample is too small to tell
            break
        block_of = [a if block == b else block for block in block_of]
        costs = {pair: cost for pair, cost in costs.items() if a not in pair and b not in pair}
    return tuple(map(sorted(set(block_of)).index, block_of))


def has_too_many_rows(rows: int, states: int) -> bool:
    """True if records that were joined turn out to change each in its own way."""
    return rows > max(MIN_WASTEFUL_ROWS, states / MIN_STATES_PER_ROW)
