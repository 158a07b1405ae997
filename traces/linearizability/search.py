"""A depth-first search for a valid order of a history's operations, after Wing and Gong, with Lowe's memoization.

The acknowledged operations are numbered in the order in which they returned. The *frontier* is the first that is not
yet in the order. An operation may come next if it was invoked before the frontier returned, and if the earlier
operations of its session are in the order. ZooKeeper's model differs in one point: a read need not wait for its
invocation, so it may see an earlier prefix of the writes.

These reductions preserve the furthest frontier that can be reached:

- A read enters the order as soon as it can, since it changes no value.
- A write with unknown outcome enters only directly before an operation that observes it.
- Equal writes with unknown outcome form a group, and are used in the order of their invocation. A state that has used
  fewer of them subsumes an otherwise equal state.
- A read calls for a write with unknown outcome only once the search has reached it. Until then, it blocks no state.
"""

import math
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Callable, Container, Iterable, Iterator
from operator import attrgetter
from random import Random
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from zabcheck.traces.results.linearization import RegisterOperation

# States are compared by fingerprint. Among 2^32 states, a collision has a probability of 2^-65.
FINGERPRINT_BITS = 128
NONE = -1


class IndexedHistory:
    """A history in the form that the search reads: lists that are indexed by *move*.

    The moves below `size` are the acknowledged operations, and the others are the groups of writes with unknown
    outcome. A *cell* is the number of a pair of key and value.

    Args:
        operations: in any order, except that those of a session which returned at the same time are in session order.
        initial: the value of every register at the start.
        allows_stale_reads: whether to use ZooKeeper's model.
        optional: the acknowledged writes that may be left out.
    """

    def __init__(
        self,
        operations: Iterable[RegisterOperation],
        initial: str,
        *,
        allows_stale_reads: bool,
        optional: Container[RegisterOperation] = (),
    ) -> None:
        ordered = sorted(operations, key=attrgetter("returned"))
        self.acknowledged = [operation for operation in ordered if operation.is_acknowledged]
        self.size = len(self.acknowledged)
        groups: dict[object, list[RegisterOperation]] = defaultdict(list)
        for operation in sorted(ordered[self.size :], key=attrgetter("invoked")):
            groups[operation.key, operation.expected, operation.written].append(operation)
        self.members = [*([operation] for operation in self.acknowledged), *groups.values()]
        self.optional = {move for move, operation in enumerate(self.acknowledged) if operation in optional}
        self._number_values(initial)
        self._index_times(allows_stale_reads=allows_stale_reads)
        self._index_sessions()

    def _number_values(self, initial: str) -> None:
        keys: dict[str, int] = {}
        cells: dict[tuple[str, str], int] = {}

        def number(key: str, value: str | None) -> int:
            return NONE if value is None else cells.setdefault((key, value), len(cells))

        moves = [members[0] for members in self.members]
        self.key = [keys.setdefault(operation.key, len(keys)) for operation in moves]
        self.expected = [number(operation.key, operation.expected) for operation in moves]
        self.written = [number(operation.key, operation.written) for operation in moves]
        self.initial_cells = [number(key, initial) for key in keys]
        self.reads_by_cell: dict[int, set[int]] = defaultdict(set)
        self.groups_by_written_cell: dict[int, list[int]] = defaultdict(list)
        for move, cell in enumerate(self.written):
            if cell == NONE:
                self.reads_by_cell[self.expected[move]].add(move)
            elif move >= self.size:
                self.groups_by_written_cell[cell].append(move)
        random = Random(0)
        self.move_tokens = [random.getrandbits(FINGERPRINT_BITS) for _ in moves]
        self.cell_tokens = [random.getrandbits(FINGERPRINT_BITS) for _ in cells]

    def _index_times(self, *, allows_stale_reads: bool) -> None:
        """Find the first frontier at which each operation may enter the order, and the moves for each frontier."""
        returns = [operation.returned for operation in self.acknowledged]
        self.first_frontiers = [
            [
                0 if allows_stale_reads and member.written is None else bisect_left(returns, member.invoked)
                for member in members
            ]
            for members in self.members
        ]
        self.starting: list[list[int]] = [[] for _ in range(self.size + 1)]
        for move in range(self.size):
            self.starting[self.first_frontiers[move][0]].append(move)
        self.pending_writes: list[list[int]] = []
        pending: list[int] = []
        for frontier, starting in enumerate(self.starting):
            pending = sorted(m for m in (*pending, *starting) if m >= frontier and self.written[m] != NONE)
            self.pending_writes.append(pending)

    def _index_sessions(self) -> None:
        """Link each operation to the latest ones that its session had completed. Only pipelining gives several."""
        sessions: dict[str, list[int]] = defaultdict(list)
        self.previous: list[list[int]] = []
        self.following_reads: dict[int, list[int]] = defaultdict(list)
        for move, operation in enumerate(self.acknowledged):
            previous, last_invoked = [], -math.inf
            for other in reversed(sessions[operation.session]):
                earlier = self.acknowledged[other]
                if earlier.returned <= last_invoked:
                    break
                if earlier.returned <= operation.invoked:
                    previous.append(other)
                    last_invoked = max(last_invoked, earlier.invoked)
            self.previous.append(previous)
            sessions[operation.session].append(move)
            for other in (previous or [NONE]) if operation.written is None else ():
                self.following_reads[other].append(move)


class _Step(NamedTuple):
    """The last move of an order, as a node of a linked list."""

    move: int
    frontier: int
    old_cell: int
    parent: _Step | None


class Search:
    """A search that can be resumed.

    It lets each group outside ``counted`` take effect any number of times, which keeps the states few. A failure is
    therefore conclusive, but an order is valid only if `find_overused` returns nothing.
    """

    def __init__(self, history: IndexedHistory, counted: Iterable[int], goal: int) -> None:
        self._history, self._goal = history, goal
        # The position of each counted group's first member in `_used_mask`.
        self._first_bits: dict[int, int] = {}
        bit = 0
        for group in counted:
            self._first_bits[group], bit = bit, bit + len(history.members[group])
        # How often each move is in the order.
        self._uses = [0] * len(history.members)
        self._cells = list(history.initial_cells)
        self._remaining_by_key = Counter(history.key[: history.size])
        # The reads that are not in the order, although the earlier operations of their session are.
        self._next_reads = set(history.following_reads[NONE])
        self._last: _Step | None = None
        self._frontier = self._fingerprint = self._used_mask = 0
        self._add_reads(list(self._next_reads))
        self.furthest = self._frontier
        self._furthest_step: _Step | None = self._last
        # The values of `_used_mask` with which each fingerprint was visited.
        self._visited: dict[int, tuple[int, ...]] = {}
        # For each state on the path: `_last`, `_frontier`, `_fingerprint`, `_used_mask` and the untried moves.
        self._stack: list[tuple[_Step | None, int, int, int, Iterator[int]]] = [
            (self._last, self._frontier, self._fingerprint, 0, self._list_moves(NONE))
        ]

    @property
    def is_finished(self) -> bool:
        """Whether the frontier has reached the goal, or no state is left."""
        return self.furthest >= self._goal or not self._stack

    def run(self, patience: int, count_state: Callable[[], None]) -> None:
        """Search until finished, or until ``patience`` new states in a row have not advanced the frontier."""
        history, stack, visited, stalled = self._history, self._stack, self._visited, 0
        while not self.is_finished and stalled < patience:
            last, self._frontier, self._fingerprint, self._used_mask, moves = stack[-1]
            self._undo_after(last)
            if (move := next(moves, None)) is None:
                stack.pop()
                continue
            is_unobserved = self._take(move) and move >= history.size
            # Unobserved writes can form a cycle, whose states fail only under the moves that the horizon then allowed.
            state = self._fingerprint ^ (history.move_tokens[move] + self.furthest if is_unobserved else 0)
            used, masks = self._used_mask, visited.get(state, ())
            if any(mask & used == mask for mask in masks):
                continue
            visited[state] = (*masks, used)
            moves = self._list_moves(history.key[move] if is_unobserved else NONE)
            stack.append((self._last, self._frontier, self._fingerprint, used, moves))
            stalled += 1
            if self._frontier > self.furthest:
                self.furthest, self._furthest_step, stalled = self._frontier, self._last, 0
            count_state()

    def find_overused(self) -> set[int]:
        """Return the groups that the furthest order uses more often than they had been invoked."""
        return {
            step.move
            for step, uses in self._list_steps()
            if not self._is_invoked(step.move, uses, step.frontier)
        }

    def list_order(self) -> list[RegisterOperation]:
        """Return the order that reaches the furthest frontier. No group may be overused."""
        return [self._history.members[step.move][uses] for step, uses in self._list_steps()]

    def _list_steps(self) -> Iterator[tuple[_Step, int]]:
        """Yield the steps of the furthest order, each with the number of earlier uses of its move."""
        steps, step, uses = list[_Step](), self._furthest_step, Counter[int]()
        while step is not None:
            steps.append(step)
            step = step.parent
        for step in reversed(steps):
            yield step, uses[step.move]
            uses[step.move] += 1

    def _is_invoked(self, move: int, member: int, frontier: int) -> bool:
        frontiers = self._history.first_frontiers[move]
        return member < len(frontiers) and frontiers[member] <= frontier

    def _is_next(self, move: int) -> bool:
        return all(map(self._uses.__getitem__, self._history.previous[move]))

    def _list_moves(self, unobserved_key: int) -> Iterator[int]:
        """Yield the writes that may come next, the most promising first. ``~move`` leaves out an optional write.

        After a write with unknown outcome that no read has seen, only a compare-and-set of its key may follow.
        """
        history, uses, cells = self._history, self._uses, self._cells
        key, expected = history.key, history.expected
        pending = [
            move for move in history.pending_writes[self._frontier] if not uses[move] and self._is_next(move)
        ]

        def can_follow(move: int) -> bool:
            if expected[move] == NONE:
                return unobserved_key == NONE
            return expected[move] == cells[key[move]] and unobserved_key in (NONE, key[move])

        first, needed = self._frontier, expected[self._frontier]
        yield from sorted(
            filter(can_follow, pending),
            key=lambda move: (move != first, history.written[move] != needed, key[move] != key[first]),
        )
        if history.optional:
            yield from (~move for move in pending if move in history.optional)
        horizon = NONE
        while history.groups_by_written_cell and horizon < self.furthest:
            horizon = self.furthest
            yield from filter(can_follow, self._list_observable_groups(pending, horizon))

    def _list_observable_groups(self, pending: list[int], horizon: int) -> Iterator[int]:
        """Yield the available groups whose value could be observed next, directly or through other groups."""
        history, frontier = self._history, self._frontier
        last_return = history.acknowledged[horizon].returned
        reads = (
            read
            for read in self._next_reads
            if history.first_frontiers[read][0] <= frontier
            and history.acknowledged[read].returned <= last_return
        )
        observers, seen, overused = sorted((*pending, *reads)), {NONE}, []
        for observer in observers:  # grows during the loop
            cell = history.expected[observer]
            if cell in seen or cell == self._cells[history.key[observer]]:
                continue
            seen.add(cell)
            for group in history.groups_by_written_cell.get(cell, ()):
                if self._is_invoked(group, self._uses[group], frontier):
                    observers.append(group)
                    yield group
                elif group not in self._first_bits and self._is_invoked(group, 0, frontier):
                    observers.append(group)
                    overused.append(group)
        yield from overused

    def _take(self, move: int) -> bool:
        """Append a write and all reads that can then follow. Return whether there are no such reads."""
        history = self._history
        move, is_left_out = (~move, True) if move < 0 else (move, False)
        if move in self._first_bits:
            self._used_mask |= 1 << (self._first_bits[move] + self._uses[move])
        cell = self._cells[history.key[move]] if is_left_out else history.written[move]
        candidates = self._append(move, cell)
        step = self._last
        candidates += self._next_reads & history.reads_by_cell[cell]
        self._add_reads(candidates)
        return self._last is step

    def _add_reads(self, candidates: list[int]) -> None:
        history = self._history
        while candidates:
            move = candidates.pop()
            if (
                move in self._next_reads
                and history.expected[move] == self._cells[history.key[move]]
                and history.first_frontiers[move][0] <= self._frontier
            ):
                candidates += self._append(move, history.expected[move])

    def _append(self, move: int, cell: int) -> list[int]:
        """Append a move that leaves its register at ``cell``, and return the moves that it may have enabled."""
        history, key = self._history, self._history.key[move]
        self._last = _Step(move, self._frontier, self._cells[key], self._last)
        self._fingerprint ^= history.cell_tokens[self._cells[key]] ^ history.cell_tokens[cell]
        self._cells[key] = cell
        self._uses[move] += 1
        if move >= history.size:
            return []
        self._fingerprint ^= history.move_tokens[move]
        self._remaining_by_key[key] -= 1
        if not self._remaining_by_key[key]:  # the final value does not matter
            self._fingerprint ^= history.cell_tokens[cell]
        enabled = list(filter(self._is_next, history.following_reads.get(move, ())))
        self._next_reads.discard(move)
        self._next_reads.update(enabled)
        while self._frontier < history.size and self._uses[self._frontier]:
            self._frontier += 1
            enabled += history.starting[self._frontier]
        return enabled

    def _undo_after(self, last: _Step | None) -> None:
        history = self._history
        while (step := self._last) is not last and step is not None:
            move, self._last = step.move, step.parent
            self._cells[history.key[move]] = step.old_cell
            self._uses[move] -= 1
            if move < history.size:
                self._remaining_by_key[history.key[move]] += 1
                self._next_reads.difference_update(history.following_reads.get(move, ()))
                if history.written[move] == NONE:
                    self._next_reads.add(move)
