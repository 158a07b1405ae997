"""Remote calls between MPI ranks: rank 0 runs the command, and the other ranks execute its calls on their shards.

Only rank 0 loads the model. Each call costs one broadcast and one gather; table updates are sent with the next call.

More ranks therefore do not reduce the time in Python. The memory available to rank 0 limits each rank, and the states
in transit can exceed ``--max-states``. Each rank tests its write access to a checkpoint before the search.

Open MPI gives the ranks a terminal even if its output is redirected; ``TERM=dumb`` turns the colors off. A search
continues if a lost link returns, and Open MPI's default keepalive detects a dead one after about eight minutes. The
speed across a real network has not been measured; ``benchmarks/two_ranks.py`` times two local ranks.
"""

import os
import signal
import traceback
from collections.abc import Callable
from itertools import count
from typing import Any

from zabcheck.checker.errors import CheckerError, UsageError
from zabcheck.checker.exploration.watchdog import block_preemption

# Environment variables in which Open MPI, Slurm and MPICH pass the rank and the job size.
RANK_VARIABLES = ("OMPI_COMM_WORLD_RANK", "PMIX_RANK", "PMI_RANK")
SIZE_VARIABLES = ("OMPI_COMM_WORLD_SIZE", "PMI_SIZE", "SLURM_STEP_NUM_TASKS")

# The `Shard` methods whose first argument is another shard, which is sent as its core id.
METHODS_WITH_SOURCE = ("copy_search", "take_fingerprints")

# A core id, the name of a `Shard` method, and its arguments.
ShardCall = tuple[int, str, tuple[Any, ...]]


class MpiWorld:
    """One rank's connection to the MPI job, with the shards that the rank holds."""

    # Set on rank 0 while a command runs on more than one rank.
    current: MpiWorld | None = None

    def __init__(self, comm: Any) -> None:
        self.comm = comm
        self.core_ids = count()
        self.shards: dict[int, Any] = {}
        self._deferred_calls: list[ShardCall] = []

    def call_deferred(self, *call: Any) -> Any:
        """Execute a call locally and return its result; the other ranks execute it before the next `call_all`."""
        result = self._execute(*call)
        self._deferred_calls.append(call)
        return result

    def call_all(self, *call: Any) -> list[Any]:
        """Execute a call on all ranks and return the results by rank, or raise the first error."""
        with block_preemption():  # the ranks must stay in step to write a checkpoint
            deferred, self._deferred_calls = self._deferred_calls, []
            self.comm.bcast((deferred, call))
            results: list[Any] = self._execute_and_gather(call)
        for result in results:
            if isinstance(result, Exception):
                raise result
        return results

    def serve(self) -> None:
        """Execute the calls that rank 0 broadcasts, until it broadcasts ``None``."""
        while message := self.comm.bcast(None):
            for call in message[0]:
                self._execute(*call)
            self._execute_and_gather(message[1])

    def _execute_and_gather(self, call: ShardCall) -> Any:
        """Execute a call and gather its result or error on rank 0."""
        try:
            result = self._execute(*call)
        except (CheckerError, OSError, MemoryError) as error:
            result = error
        return self.comm.gather(result)

    def _execute(self, core_id: int, method: str, arguments: tuple[Any, ...]) -> Any:
        """Call a method of a local shard. The pseudo-methods "open" and "close" create and drop the shard."""
        if method == "open":
            from zabcheck.checker.native_engine.distributed_core import Shard  # noqa: PLC0415 - needs the compiled core

            return self.shards.setdefault(core_id, Shard(self.comm, *arguments))
        if method in METHODS_WITH_SOURCE:
            arguments = (self.shards[arguments[0]], *arguments[1:])
        return (
            self.shards.pop(core_id)
            if method == "close"
            else getattr(self.shards[core_id], method)(*arguments)
        )


def detect_rank() -> int | None:
    """Return this process's MPI rank from the environment, or ``None`` unless it is part of a multi-rank job."""
    if next((os.environ[name] for name in SIZE_VARIABLES if name in os.environ), "") == "1":
        return None
    return next((int(os.environ[name]) for name in RANK_VARIABLES if name in os.environ), None)


def run_distributed(command: Callable[[], int]) -> int:
    """Run a command on rank 0 with its searches distributed over all ranks; return this process's exit status."""
    try:
        from mpi4py import MPI  # noqa: PLC0415 - optional, and importing it initializes MPI
    except (ImportError, RuntimeError) as error:
        if detect_rank():
            return 0
        raise UsageError(
            "a search under mpirun needs mpi4py and an MPI library", hint="run `pip install 'mpi4py>=4.1'`"
        ) from error
    world = MpiWorld(MPI.COMM_WORLD)
    if world.comm.rank:
        # Launchers signal every rank. Rank 0 handles the signal, and needs the others to write a checkpoint.
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_IGN)
        try:
            world.serve()
        except Exception:  # noqa: BLE001 - any exit but an abort would leave the other ranks waiting
            traceback.print_exc()
            world.comm.Abort(3)
        return 0
    MpiWorld.current = world if world.comm.size > 1 else None
    try:
        return command()
    finally:
        MpiWorld.current = None
        world.comm.bcast(None)
