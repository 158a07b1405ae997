"""Encodes the states in which a bound disables a step, for the native engine.

The engine's tables record only that a step is disabled. The table builder also keeps the decision-tree paths that
ended in `require_bound`; a state is at a bound if it agrees with all reads of one such path.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Iterable

Read = tuple[int, int]  # a slot and a value id
Trie: TypeAlias = "dict[Read | None, Trie]"  # the key None ends a path


def encode_trie(paths: Iterable[tuple[int, ...]]) -> list[int]:
    """Merge paths of flattened (slot, value id) pairs into a trie, in the layout of ``csrc/liveness/labels.c``."""
    # A negative slot is a choice, which any state allows.
    conjunctions = [
        {read for read in zip(path[::2], path[1::2], strict=True) if read[0] >= 0} for path in paths
    ]
    frequency = Counter(read for reads in conjunctions for read in reads)
    root: Trie = {}
    for reads in conjunctions:
        node = root
        for read in sorted(reads, key=lambda read: (-frequency[read], read)):  # common reads share nodes
            node = node.setdefault(read, {})
        node[None] = {}
    words: list[int] = []
    _append_nodes(words, root)
    return words


def _append_nodes(words: list[int], trie: Trie) -> None:
    """Serialize a trie in preorder as (slot, value id, offset after the subtree); (0, 0, 0) ends a path."""
    if None in trie:
        words += (0, 0, 0)
        return
    for read, children in sorted(trie.items()):  # siblings on one slot are adjacent
        start = len(words)
        words += (*(read or ()), 0)
        _append_nodes(words, children)
        words[start + 2] = len(words)
