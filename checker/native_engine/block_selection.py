"""Chooses which records of the state share a block in the native engine's collapse compression.

Each block costs time and memory in every state, so few blocks are better, until their row tables outgrow the CPU
cache. Records that change together, or rarely, have few more rows merged than apart; a sample of states shows which
these are. The choice affects only performance, never a result.
"""

from collections.abc import Sequence
from itertools import combinations

# A search selects blocks when it passes this many states, if its levels still grow by this factor.
SELECT_AFTER_STATES, MIN_LEVEL_GROWTH = 300_000, 1.1
# Regrouping replays the tables, so each path for a symmetric image postpones it by this many states.
STATES_PER_IMAGE_PATH = 40
# In states.
SAMPLE_SIZE = 4000
# Merging may multiply the total row count of the sample by this factor. The full state space grows far more.
MAX_ROW_GROWTH = 1.06
# Extra cost of a merge per row of the larger block: records that are correlated so far may diverge later.
MERGE_PENALTY = 0.1
# With more changing records, comparing all pairs takes longer than it saves.
MAX_RECORDS = 64
# A grouping is undone when it has produced more rows than the first limit and fewer states per row than the second.
MIN_WASTEFUL_ROWS, MIN_STATES_PER_ROW = 500_000, 16


def select_blocks(columns: Sequence[Sequence[int]], isolated: int) -> tuple[int, ...]:
    """Return the block number of each record, by greedy agglomerative clustering.

    ``columns`` holds each record's row id in every sampled state. The pair of blocks that adds the fewest rows is
    merged repeatedly, until the total has grown by `MAX_ROW_GROWTH`. The record ``isolated`` is never merged.
    """
    constant = [
        record for record, column in enumerate(columns) if len(set(column)) == 1 and record != isolated
    ]
    block_of = [constant[0] if record in constant else record for record in range(len(columns))]
    rows = {record: columns[record] for record in block_of if record != isolated}
    counts = {record: len(set(column)) for record, column in rows.items()}
    budget = (MAX_ROW_GROWTH - 1) * sum(counts.values())
    costs: dict[tuple[int, int], float] = {}
    while 1 < len(rows) <= MAX_RECORDS:
        for a, b in combinations(rows, 2):
            if (a, b) not in costs:
                merged_count = len(set(zip(rows[a], rows[b], strict=True)))
                costs[a, b] = merged_count - counts[a] - counts[b] + MERGE_PENALTY * max(counts[a], counts[b])
        a, b = min(costs, key=costs.__getitem__)
        budget -= costs[a, b]
        row_ids: dict[tuple[int, int], int] = {}
        rows[a] = [row_ids.setdefault(pair, len(row_ids)) for pair in zip(rows[a], rows.pop(b), strict=True)]
        counts[a] = len(row_ids)
        if budget < 0 or 2 * counts[a] > len(rows[a]):  # over budget, or too few samples per row to judge
            break
        block_of = [a if block == b else block for block in block_of]
        costs = {pair: cost for pair, cost in costs.items() if a not in pair and b not in pair}
    return tuple(map(sorted(set(block_of)).index, block_of))


def has_too_many_rows(rows: int, states: int) -> bool:
    """Return whether merged records have proved independent, so that the grouping should be undone."""
    return rows > max(MIN_WASTEFUL_ROWS, states / MIN_STATES_PER_ROW)
