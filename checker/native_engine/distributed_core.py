"""One core spread over all ranks: each has all tables, and its share of the states (``engine/exchange.c``)."""

from __future__ import annotations

import glob
import weakref
from array import array
from itertools import chain, pairwise
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker import _core
from zabcheck.checker.errors import CheckpointError
from zabcheck.checker.exploration.problem import read_peak_memory
from zabcheck.checker.native_engine.memory_budget import NO_LIMIT
from zabcheck.checker.native_engine.persistence.checkpoint import Checkpoint, write_checkpoint

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.native_engine.mpi import MpiWorld

STOP_PRIORITY = (_core.STOP_NONE, _core.STOP_TIME, _core.STOP_MISSES, _core.STOP_MEMORY)
"""Reasons to stop; that of all ranks is the last that any has."""
EDGE_LOG_KEY_MASK = (1 << 64) - 1
"""The part of a fingerprint by which the trail knows a state."""


class Shard(_core.Core):
    """The core of one rank."""

    def __init__(self, comm: Any, *arguments: Any) -> None:
        super().__init__(*arguments, rank=comm.rank, ranks=comm.size)  # type: ignore[misc]
        self._comm = comm

    def exchange(self) -> int:
        """Send and receive states, as all ranks do now; returns a reason to stop."""
        rows = self.new_rows()
        why = [_core.STOP_NONE]
        for sender, (blocks, states) in enumerate(
            self._comm.alltoall([(rows, box) for box in self.take_outboxes()])
        ):
            if sender != self._comm.rank:
                for block, ids in enumerate(blocks):
                    self.receive_rows(sender, block, ids)
                why.append(self.receive_states(sender, states))
        return max(why, key=STOP_PRIORITY.index)

    def sources_within(self, firsts: list[int], ends: list[int], targets: bytes) -> set[int]:
        """The states with a step to one of ``targets``, in a part of the trail that is given for each rank."""
        return set(self.sources(firsts[self._comm.rank], ends[self._comm.rank], targets))

    def peak_memory(self) -> int:
        """The most bytes that this process has had."""
        return read_peak_memory()

    def save(self, path: Path, stamp: str) -> None:
        """Write this share beside a checkpoint; that of rank 0 is in the checkpoint itself."""
        if self._comm.rank:
            write_checkpoint(self._shard_path(path, stamp), {}, self, {"key": stamp})

    def drop_earlier(self, path: Path, stamp: str) -> None:
        """Remove the shares that the checkpoint no longer names."""
        for file in path.parent.glob(self._shard_path(Path(glob.escape(path.name)), "?" * len(stamp)).name):
            if file != self._shard_path(path, stamp):
                file.unlink()

    def restore(self, path: Path, stamp: str, memory_limit: int) -> None:
        """Take up what `save` wrote."""
        if self._comm.rank:
            share = Checkpoint(self._shard_path(path, stamp))
            if share.read_progress()["key"] != stamp:
                raise CheckpointError(f"{share.path} belongs to another checkpoint than {path}")
            share.load_into(self, memory_limit)

    def _shard_path(self, path: Path, stamp: str) -> Path:
        return path.with_name(f"{path.name}.{stamp}.rank{self._comm.rank}")


class DistributedCore:
    """The shares of all ranks, as rank 0 uses them in place of one `_core.Core`. Limits on memory are of each."""

    def __init__(self, world: MpiWorld, *arguments: Any) -> None:
        self._world, self._core_id = world, next(world.core_ids)
        self.local_shard: Shard = world.call_deferred(self._core_id, "open", arguments)
        self.ranks: int = world.comm.size
        self.sample = self.local_shard.sample
        self._trail_ends: list[list[int]] = []
        """by level and rank, where the steps from that level begin"""
        weakref.finalize(self, world.call_deferred, self._core_id, "close", ())

    def __getattr__(self, method: str) -> Callable[..., Any]:
        """Any other method teaches: all ranks are taught the same, and answer alike."""
        return lambda *arguments: self._world.call_deferred(self._core_id, method, arguments)

    def call_all(self, method: str, *arguments: Any) -> list[Any]:
        """The answer of each `Share`."""
        return self._world.call_all(self._core_id, method, arguments)

    def start(self, expected: int, memory_limit: int, parents: bool) -> None:  # noqa: FBT001 - as in the core
        """Begin a search; with ``parents``, each rank keeps a trail of its steps on disk."""
        self._trail_ends = []
        self.call_all("start", expected // self.ranks, memory_limit, parents)

    def run(self, seconds: float, state_limit: int, memory_limit: int) -> int:
        """Let all expand states for a while, and then exchange what they found."""
        if state_limit < NO_LIMIT and self.statistics()["states"] >= state_limit:
            return _core.STOP_STATES
        why: list[int] = self.call_all("run", seconds, NO_LIMIT, memory_limit) + self.call_all("exchange")
        return max(why, key=STOP_PRIORITY.index)

    def next_level(self) -> int:
        """Go on to the next level; returns its states."""
        self._trail_ends.append(self.call_all("trail_end"))
        return sum(self.call_all("next_level"))

    def next_miss(self) -> tuple[int, StateIds] | None:
        """The first thing that some rank does not know."""
        return self.local_shard.next_miss() or next(filter(None, self.call_all("next_miss")), None)

    def take_hits(self) -> list[tuple[int | None, StateIds]]:
        """The states that decided a property, on any rank."""
        return list(chain(*self.call_all("take_hits")))

    def fired(self) -> list[int]:
        """The steps of each instance."""
        return list(map(sum, zip(*self.call_all("fired"), strict=True)))

    def statistics(self) -> dict[str, int]:
        """The sums over all ranks, but for what each has of its own."""
        each = self.call_all("statistics")
        return {
            name: (min if name in ("bits", "rows") else sum)(one[name] for one in each) for name in each[0]
        }

    def find_ancestors(self, fingerprint: int) -> list[set[int]]:
        """By level, the marks of the states on the shortest ways to one of the last level."""
        ways = [{fingerprint & EDGE_LOG_KEY_MASK}]
        for firsts, ends in reversed(list(pairwise(self._trail_ends))):
            targets = array("Q", sorted(ways[-1])).tobytes()
            ways.append(set(chain(*self.call_all("sources_within", firsts, ends, targets))))
        return ways[::-1]
