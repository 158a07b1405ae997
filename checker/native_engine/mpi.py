"""The processes that ``mpirun`` has started: rank 0 runs the command, and the others do to their cores as it says.

Those never load the model. Each order is one broadcast and one gather; what cores are taught travels with the next.
"""

from __future__ import annotations

import os
import signal
import traceback
from itertools import count
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import CheckerError, UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

RANK_VARIABLES = ("OMPI_COMM_WORLD_RANK", "PMIX_RANK", "PMI_RANK")
"""Variables by which Open MPI, Slurm and MPICH tell a process its rank."""
SIZE_VARIABLES = ("OMPI_COMM_WORLD_SIZE", "PMI_SIZE", "SLURM_STEP_NUM_TASKS")

ShardCall = tuple[int, str, tuple[Any, ...]]
"""The number of a core, a method of its `Share`, and the arguments."""


class MpiWorld:
    """All ranks, as one of them sees it."""

    current: MpiWorld | None = None
    """the one in which this process gives orders"""

    def __init__(self, comm: Any) -> None:
        self.comm = comm
        self.core_ids = count()
        self.shards: dict[int, Any] = {}
        self._deferred_calls: list[ShardCall] = []

    def call_deferred(self, *order: Any) -> Any:
        """Carry out an order here and now, and elsewhere before the next `ask`."""
        answer = self._execute(*order)
        self._deferred_calls.append(order)
        return answer

    def call_all(self, *order: Any) -> list[Any]:
        """The answer of each rank to an order; an error of any is raised here."""
        waiting, self._deferred_calls = self._deferred_calls, []
        self.comm.bcast((waiting, order))
        answers: list[Any] = self._execute_and_gather(order)
        for answer in answers:
            if isinstance(answer, Exception):
                raise answer
        return answers

    def serve(self) -> None:
        """Carry out orders until rank 0 has finished."""
        while orders := self.comm.bcast(None):
            for order in orders[0]:
                self._execute(*order)
            self._execute_and_gather(orders[1])

    def _execute_and_gather(self, order: ShardCall) -> Any:
        try:
            answer = self._execute(*order)
        except (CheckerError, OSError, MemoryError) as error:
            if order[1] == "exchange":  # the others wait for this rank
                self.comm.Abort(3)
            answer = error
        return self.comm.gather(answer)

    def _execute(self, number: int, method: str, arguments: tuple[Any, ...]) -> Any:
        if method == "open":
            from zabcheck.checker.native_engine.distributed_core import Shard  # noqa: PLC0415 - needs the compiled core

            return self.shards.setdefault(number, Shard(self.comm, *arguments))
        return (
            self.shards.pop(number) if method == "close" else getattr(self.shards[number], method)(*arguments)
        )


def detect_rank() -> int | None:
    """The rank of this process, if it is one of several."""
    if next((os.environ[name] for name in SIZE_VARIABLES if name in os.environ), "") == "1":
        return None
    return next((int(os.environ[name]) for name in RANK_VARIABLES if name in os.environ), None)


def run_distributed(command: Callable[[], int]) -> int:
    """Run a command on rank 0, with its searches spread over all ranks; the exit status of this process."""
    try:
        from mpi4py import MPI  # noqa: PLC0415 - an extra, and importing it joins the job
    except (ImportError, RuntimeError) as error:
        if detect_rank():
            return 0
        raise UsageError("under mpirun, zabcheck needs mpi4py: pip install 'mpi4py>=4.1'") from error
    world = MpiWorld(MPI.COMM_WORLD)
    if world.comm.rank:
        signal.signal(signal.SIGINT, signal.SIG_IGN)  # rank 0 ends the search, and needs all for a checkpoint
        try:
            world.serve()
        except Exception:  # noqa: BLE001 - to end in any other way would leave the others waiting
            traceback.print_exc()
            world.comm.Abort(3)
        return 0
    MpiWorld.current = world if world.comm.size > 1 else None
    try:
        return command()
    finally:
        MpiWorld.current = None
        world.comm.bcast(None)
