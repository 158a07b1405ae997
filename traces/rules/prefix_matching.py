"""Maximum bipartite matching in which each node's options are prefixes of a few shared lists.

Such a graph can have quadratically many edges, so they are never listed. Each shared list has a cursor instead.
"""

from collections import defaultdict, deque
from collections.abc import Sequence
from typing import NamedTuple


class Prefix(NamedTuple):
    """The first ``length`` items of ``options``. Prefixes of the same list object share their cursors."""

    options: Sequence[int]
    length: int


def find_maximum_matching(candidates: Sequence[Sequence[Prefix]]) -> dict[int, int]:
    """Return a maximum matching that maps indexes of ``candidates`` to one of the options at that index.

    This is Kuhn's algorithm with breadth-first search. Indexes with the fewest options go first, so that few of them
    need an augmenting path.
    """
    matcher = _Matcher(candidates)
    for index in sorted(range(len(candidates)), key=lambda i: sum(prefix.length for prefix in candidates[i])):
        matcher.augment(index)
    return matcher.matching


class _Matcher:
    def __init__(self, candidates: Sequence[Sequence[Prefix]]) -> None:
        self.matching: dict[int, int] = {}
        self._candidates = candidates
        self._owners: dict[int, int] = {}  # the inverse of `matching`
        # Cursors by the id of a list. A matched option stays matched, and one that a failed search visited can never
        # be on an augmenting path, so neither cursor moves back.
        self._matched_counts: dict[int, int] = defaultdict(int)
        self._exhausted_counts: dict[int, int] = defaultdict(int)

    def augment(self, root: int) -> None:
        """Match ``root`` if there is an augmenting path from it."""
        parents, queue = {root: root}, deque([root])
        visited_counts: dict[int, int] = {}
        while queue:
            index = queue.popleft()
            if (option := self._find_free_option(index)) is not None:
                self._flip_path(parents, index, option)
                return
            for options, length in self._candidates[index]:
                start = visited_counts.get(id(options), self._exhausted_counts[id(options)])
                visited_counts[id(options)] = max(start, length)
                for owner in map(self._owners.__getitem__, options[start:length]):
                    if owner not in parents:
                        parents[owner] = index
                        queue.append(owner)
        self._exhausted_counts.update(visited_counts)

    def _find_free_option(self, index: int) -> int | None:
        for options, length in self._candidates[index]:
            while (position := self._matched_counts[id(options)]) < length:
                if options[position] not in self._owners:
                    return options[position]
                self._matched_counts[id(options)] += 1
        return None

    def _flip_path(self, parents: dict[int, int], index: int, option: int) -> None:
        """Give ``option`` to ``index``, and each displaced option to the previous index on the path."""
        while True:
            displaced = self.matching.get(index)
            self.matching[index], self._owners[option] = option, index
            if displaced is None:
                return
            index, option = parents[index], displaced
