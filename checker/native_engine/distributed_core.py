"""A core that is distributed over MPI ranks: every rank holds all tables and one shard of the states.

The fingerprint of a state determines its rank; see ``csrc/search/rank_exchange.c``.
"""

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

# Stop reasons in ascending priority. The job stops for the highest reason of any rank.
STOP_PRIORITY = (_core.STOP_NONE, _core.STOP_TIME, _core.STOP_MISSES, _core.STOP_MEMORY)
# The bits of a fingerprint that identify a state in the edge log.
EDGE_LOG_KEY_MASK = (1 << 64) - 1


class Shard(_core.Core):
    """The part of a distributed core that runs on one MPI rank."""

    def __init__(self, comm: Any, *arguments: Any) -> None:
        super().__init__(*arguments, rank=comm.rank, ranks=comm.size)  # type: ignore[misc]
        self._comm = comm

    def exchange(self) -> int:
        """Exchange new rows and queued states with all ranks, and return a stop reason. This is a collective call."""
        rows = self.take_new_rows()
        reasons = [_core.STOP_NONE]
        for sender, (blocks, states) in enumerate(
            self._comm.alltoall([(rows, outbox) for outbox in self.take_outboxes()])
        ):
            if sender != self._comm.rank:
                for block, ids in enumerate(blocks):
                    self.receive_rows(sender, block, ids)
                reasons.append(self.receive_states(sender, states))
        return max(reasons, key=STOP_PRIORITY.index)

    def find_local_predecessors(self, starts: list[int], ends: list[int], targets: bytes) -> set[int]:
        """Return the predecessors of ``targets`` in this rank's edge log; the ranges are indexed by rank."""
        return set(self.find_predecessors(starts[self._comm.rank], ends[self._comm.rank], targets))

    def peak_memory(self) -> int:
        """Return the peak memory of this rank's process, in bytes."""
        return read_peak_memory()

    def save(self, path: Path, stamp: str) -> None:
        """Write this shard next to the checkpoint ``path``. The shard of rank 0 is in the checkpoint itself."""
        if self._comm.rank:
            write_checkpoint(self._shard_path(path, stamp), {}, self, {"key": stamp})

    def delete_old_files(self, path: Path, stamp: str) -> None:
        """Delete this rank's shard files that belong to earlier checkpoints at ``path``."""
        for file in path.parent.glob(self._shard_path(Path(glob.escape(path.name)), "?" * len(stamp)).name):
            if file != self._shard_path(path, stamp):
                file.unlink()

    def restore(self, path: Path, stamp: str, memory_limit: int) -> None:
        """Load the shard that `save` wrote with the same ``stamp``."""
        if self._comm.rank:
            shard = Checkpoint(self._shard_path(path, stamp))
            if shard.read_progress().get("key") != stamp:
                raise CheckpointError(
                    f"the shard {shard.path} does not belong to the checkpoint {path}",
                    hint="restore the matching shard, or omit --resume to start over",
                )
            shard.load_into(self, memory_limit)

    def _shard_path(self, path: Path, stamp: str) -> Path:
        return path.with_name(f"{path.name}.{stamp}.rank{self._comm.rank}")


class DistributedCore:
    """A proxy on rank 0 that presents the shards of all ranks as one `_core.Core`. Memory limits apply per rank."""

    def __init__(self, world: MpiWorld, *arguments: Any) -> None:
        self._world, self._core_id = world, next(world.core_ids)
        self.local_shard: Shard = world.call_deferred(self._core_id, "open", arguments)
        self.ranks: int = world.comm.size
        self.sample_rows = self.local_shard.sample_rows
        self.find_next_read = self.local_shard.find_next_read
        self.find_miss, self.has_paths = self.local_shard.find_miss, self.local_shard.has_paths
        # By level and rank: the position in the edge log at which the steps from that level start.
        self._edge_log_offsets: list[list[int]] = []
        weakref.finalize(self, world.call_deferred, self._core_id, "close", ())

    def __getattr__(self, method: str) -> Callable[..., Any]:
        """Forward any other method as a table update: all ranks execute it and get the same result."""
        return lambda *arguments: self._world.call_deferred(self._core_id, method, arguments)

    def call_all(self, method: str, *arguments: Any) -> list[Any]:
        """Call a method on every `Shard` and return the results, by rank."""
        return self._world.call_all(self._core_id, method, arguments)

    def start(self, expected: int, memory_limit: int, log_parents: bool) -> None:  # noqa: FBT001 - as in the core
        """Start a search; with ``log_parents``, each rank writes its steps to an edge log on disk."""
        self._edge_log_offsets = []
        self.call_all("start", expected // self.ranks, memory_limit, log_parents)

    def copy_search(self, source: DistributedCore, memory_limit: int) -> bool:
        """Copy each rank's share of a search; a state's owner does not depend on the blocks."""
        return all(self.call_all("copy_search", source._core_id, memory_limit))

    def take_fingerprints(self, source: DistributedCore) -> None:
        self.call_all("take_fingerprints", source._core_id)

    def run(self, seconds: float, state_limit: int, memory_limit: int) -> int:
        """Expand states on all ranks for one phase, exchange the successors and return a stop reason."""
        if state_limit < NO_LIMIT and self.statistics()["states"] >= state_limit:
            return _core.STOP_STATES
        reasons: list[int] = self.call_all("run", seconds, NO_LIMIT, memory_limit) + self.call_all("exchange")
        return max(reasons, key=STOP_PRIORITY.index)

    def next_level(self) -> int:
        """Advance all ranks to the next level and return its total size."""
        self._edge_log_offsets.append(self.call_all("edge_log_length"))
        return sum(self.call_all("next_level"))

    def next_miss(self) -> tuple[int, StateIds] | None:
        """Return a pending miss of the lowest rank that has one."""
        return self.local_shard.next_miss() or next(filter(None, self.call_all("next_miss")), None)

    def take_hits(self) -> list[tuple[int | None, StateIds]]:
        """Return and clear the hits of all ranks."""
        return list(chain(*self.call_all("take_hits")))

    def fire_counts(self) -> list[int]:
        """Return how often each transition instance has fired, summed over all ranks."""
        return list(map(sum, zip(*self.call_all("fire_counts"), strict=True)))

    def statistics(self) -> dict[str, int]:
        """Return the counters summed over all ranks; for per-rank sizes, the minimum."""
        per_rank = self.call_all("statistics")
        return {
            name: (min if name in ("key_bits", "rows") else sum)(counters[name] for counters in per_rank)
            for name in per_rank[0]
        }

    def find_ancestors(self, fingerprint: int) -> list[set[int]]:
        """Return, by level, the edge-log keys of the states on the shortest paths to a state of the last level."""
        ancestors = [{fingerprint & EDGE_LOG_KEY_MASK}]
        for starts, ends in reversed(list(pairwise(self._edge_log_offsets))):
            targets = array("Q", sorted(ancestors[-1])).tobytes()
            ancestors.append(set(chain(*self.call_all("find_local_predecessors", starts, ends, targets))))
        return ancestors[::-1]
