"""A core that is distributed over MPI ranks: every rank holds all tables and one shard of the states.

A hash of a state determines its rank; see ``csrc/search/rank_exchange.c``.
"""

import glob
import socket
import time
import weakref
from collections.abc import Callable, Sequence
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker import _core
from zabcheck.checker.errors import CheckpointError
from zabcheck.checker.exploration.problem import read_peak_memory
from zabcheck.checker.native_engine import owner_selection
from zabcheck.checker.native_engine.memory_budget import NO_LIMIT
from zabcheck.checker.native_engine.persistence.checkpoint import Checkpoint, write_checkpoint
from zabcheck.checker.native_engine.persistence.destination import require_writable
from zabcheck.checker.native_engine.rank_channel import RankChannel, Tag, open_channel

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.native_engine.mpi import MpiWorld

# Stop reasons in ascending priority. The job stops for the highest reason of any rank.
STOP_PRIORITY = (_core.STOP_NONE, _core.STOP_TIME, _core.STOP_STATES, _core.STOP_MISSES, _core.STOP_MEMORY)
# The seconds, for each rank of the job, after which a rank sends and receives even if no outbox is full.
SEND_INTERVAL = 0.001
# The bits of a fingerprint that identify a state in the edge log.
EDGE_LOG_KEY_MASK = (1 << 64) - 1


class Shard(_core.Core):
    """The part of a distributed core that runs on one MPI rank."""

    def __init__(self, comm: Any, *arguments: Any) -> None:
        super().__init__(*arguments, rank=comm.rank, ranks=comm.size)  # type: ignore[misc]
        self._comm = comm
        self.owner_blocks: tuple[int, ...] = ()

    def set_owner_blocks(self, blocks: Sequence[int], /) -> None:
        super().set_owner_blocks(blocks)
        self.owner_blocks = tuple(blocks)

    def search(self, seconds: float, new_states: int, memory_limit: int) -> int:
        """Expand states while exchanging successors with all ranks, and return a stop reason. This is collective.

        A rank stops when it has gained ``new_states`` states. Stopping for any reason but the end of its level stops
        the other ranks too. No message is in transit afterwards.
        """
        deadline, interval = time.monotonic() + seconds, min(seconds, SEND_INTERVAL * self._comm.size)
        state_limit = min(self.statistics()["states"] + new_states, NO_LIMIT)
        reason, failure = _core.STOP_TIME, None
        with open_channel(self._comm) as channel:
            while reason == _core.STOP_TIME and not channel.has_stopped_peer:
                if channel.can_send:
                    try:
                        reason = self.run(interval, state_limit, memory_limit)
                    except OSError as error:  # the edge log is full, which rank 0 can report
                        failure = error
                    if failure or reason != _core.STOP_TIME or time.monotonic() >= deadline:
                        break
                    channel.send(self.take_messages(), Tag.SEARCHING)
                reason = self._receive(channel, reason)
            reason = self._finish_exchange(channel, reason)
        if failure:
            raise failure
        return reason

    def exchange(self) -> None:
        """Deliver the queued states without expanding any. This is collective."""
        with open_channel(self._comm) as channel:
            self._finish_exchange(channel, _core.STOP_NONE)

    def _finish_exchange(self, channel: RankChannel, reason: int) -> int:
        channel.send(self.take_messages(), Tag.FINISHED if reason == _core.STOP_NONE else Tag.STOPPED)
        while not channel.is_drained:
            reason = self._receive(channel, reason)
        return reason

    def _receive(self, channel: RankChannel, reason: int) -> int:
        """Insert the states that have arrived; return ``reason`` or a stop reason of higher priority."""
        for sender, message in channel.poll():
            reason = max(reason, self.receive_message(sender, message), key=STOP_PRIORITY.index)
        return reason

    def find_local_predecessors(self, starts: list[int], ends: list[int], targets: bytes) -> set[int]:
        """Return the predecessors of ``targets`` in this rank's edge log; the ranges are indexed by rank."""
        return set(self.find_predecessors(starts[self._comm.rank], ends[self._comm.rank], targets))

    def peak_memory(self) -> int:
        """Return the peak memory of this rank's process, in bytes."""
        return read_peak_memory()

    def require_writable(self, path: Path) -> None:
        """Raise `CheckpointError` if it is already clear that `save` will fail on this rank's host."""
        try:
            require_writable(path)
        except CheckpointError as error:
            raise CheckpointError(
                f"rank {self._comm.rank} on {socket.gethostname()} {error.message}",
                hint="give --checkpoint a path in a folder that is writable on every host",
            ) from error

    def save(self, path: Path, stamp: str) -> None:
        """Write this shard next to the checkpoint ``path``. The shard of rank 0 is in the checkpoint itself."""
        if self._comm.rank:
            write_checkpoint(self._shard_path(path, stamp), {}, self, {"key": self._make_key(stamp)})

    def delete_old_files(self, path: Path, stamp: str) -> None:
        """Delete this rank's shard files that belong to earlier checkpoints at ``path``."""
        for file in path.parent.glob(self._shard_path(Path(glob.escape(path.name)), "?" * len(stamp)).name):
            if file != self._shard_path(path, stamp):
                file.unlink()

    def restore(self, path: Path, stamp: str, memory_limit: int) -> None:
        """Load the shard that `save` wrote with the same ``stamp``."""
        if self._comm.rank:
            shard = Checkpoint(self._shard_path(path, stamp))
            if shard.read_progress().get("key") != self._make_key(stamp):
                raise CheckpointError(
                    f"the shard {shard.path} does not belong to the checkpoint {path}",
                    hint="restore the matching shard, or omit --resume to start over",
                )
            shard.load_into(self, memory_limit)

    def _make_key(self, stamp: str) -> str:
        """Return what ties a shard to its checkpoint. A release that ignores the owner blocks must refuse the shard."""
        return " ".join([stamp, *map(str, self.owner_blocks)])

    def _shard_path(self, path: Path, stamp: str) -> Path:
        return path.with_name(f"{path.name}.{stamp}.rank{self._comm.rank}")


class DistributedCore:
    """A proxy on rank 0 that presents the shards of all ranks as one `_core.Core`. Memory limits apply per rank."""

    def __init__(self, world: MpiWorld, block_of: list[int], *arguments: Any) -> None:
        self._world, self._core_id, self._block_of = world, next(world.core_ids), block_of
        self.local_shard: Shard = world.call_deferred(self._core_id, "open", (block_of, *arguments))
        self.ranks: int = world.comm.size
        self.sample_rows = self.local_shard.sample_rows
        self.find_next_read = self.local_shard.find_next_read
        self.find_miss, self.has_paths = self.local_shard.find_miss, self.local_shard.has_paths
        self.list_missing_entries = self.local_shard.list_missing_entries
        weakref.finalize(self, world.call_deferred, self._core_id, "close", ())

    def __getattr__(self, method: str) -> Callable[..., Any]:
        """Forward any other method as a table update: all ranks execute it and get the same result."""
        return lambda *arguments: self._world.call_deferred(self._core_id, method, arguments)

    def call_all(self, method: str, *arguments: Any) -> list[Any]:
        """Call a method on every `Shard` and return the results, by rank."""
        return self._world.call_all(self._core_id, method, arguments)

    def start(self, expected: int, memory_limit: int, log: int) -> None:
        """Start a search on all ranks."""
        self.call_all("start", expected // self.ranks, memory_limit, log)

    def copy_search(self, source: DistributedCore, memory_limit: int) -> bool:
        """Copy each rank's share of a search. Fail if the fields that decide the owners are not whole blocks here."""
        fields = source._list_owner_fields()
        self.set_owner_blocks(sorted({self._block_of[field] for field in fields}))
        return fields == self._list_owner_fields() and all(
            self.call_all("copy_search", source._core_id, memory_limit)
        )

    def _list_owner_fields(self) -> list[int]:
        return [field for field, block in enumerate(self._block_of) if block in self.local_shard.owner_blocks]

    def propose_owner_blocks(self) -> tuple[int, ...]:
        """Return blocks that keep more steps on their rank than the fingerprint does, if any. Call between levels."""
        steps = memoryview(self.local_shard.sample_steps(owner_selection.SAMPLE_SIZE)).cast("I").tolist()
        return owner_selection.select_owner_blocks(steps, max(self._block_of) + 1, self.ranks)

    def count_states_by_rank(self) -> list[int]:
        return [counters["states"] for counters in self.call_all("statistics")]

    def take_fingerprints(self, source: DistributedCore) -> None:
        self.call_all("take_fingerprints", source._core_id)

    def run(self, seconds: float, state_limit: int, memory_limit: int) -> int:
        """Expand and exchange states on all ranks for one time slice, and return a stop reason."""
        remaining = state_limit - self.statistics()["states"] if state_limit < NO_LIMIT else NO_LIMIT
        if remaining <= 0:
            return _core.STOP_STATES
        reasons: list[int] = self.call_all("search", seconds, remaining // self.ranks + 1, memory_limit)
        reason = max(reasons, key=STOP_PRIORITY.index)
        return _core.STOP_TIME if reason == _core.STOP_STATES else reason  # the next call compares the total

    def next_level(self) -> int:
        """Advance all ranks to the next level and return its total size."""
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

    def edge_log_length(self) -> list[int]:
        """Return the length of each rank's edge log."""
        return self.call_all("edge_log_length")

    def find_predecessors(self, starts: list[int], ends: list[int], targets: bytes) -> list[int]:
        """Return the predecessors of ``targets`` in all edge logs; the ranges are indexed by rank."""
        return list(chain(*self.call_all("find_local_predecessors", starts, ends, targets)))
