"""The state of the Python environment in one replay of one client."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from greenlet import getcurrent, greenlet
from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError, NotEmptyError

from zabcheck.testing.kazoo.zone import Variable, Zone

if TYPE_CHECKING:
    from zabcheck.testing.kazoo.module_state import ModuleState

_REJECTED_WRITE_ERRORS = (BadVersionError, NodeExistsError, NoNodeError, NotEmptyError)


@dataclass
class Visit:
    """The latest use of the clock in some state of the client."""

    # The number of the oldest variable that was compared, which identifies the deadline.
    deadline: int = -1
    has_passed: bool = False
    # The number of times that the thread had been resumed.
    run_count: int = -1
    now: Variable | None = None


@dataclass
class Environment:
    """A client's module state, clock and UUID source."""

    modules: ModuleState
    # Installs a list of patches until the replay ends, unless it is installed already.
    add_patches: Callable[[list[tuple[Any, str, Any]]], None]
    # The greenlet that runs the scheduler, and its thread-local data.
    hub: greenlet = field(default_factory=getcurrent)
    hub_attributes: dict[str, Any] = field(default_factory=dict)
    zone: Zone = field(default_factory=Zone)
    # The latest point in time. It is None until the clock is read, so that other programs have no clock state.
    now: Variable | None = None
    # The results of outstanding writes, and the states at which the clock was used since the last write.
    pending_writes: list[Any] = field(default_factory=list)
    loop_states: dict[str, Visit] = field(default_factory=dict)
    # The sort keys of the UUIDs that user code has drawn.
    uuid_ranks: list[int] = field(default_factory=list)
    # Gives futures a hash that does not depend on their address. It affects only the order of sets.
    future_count: int = 0
    # The results of hash() and id() that differ between real processes, and the numbers computed from them.
    process_dependent_numbers: set[int] = field(default_factory=set)
    # Why the latest state could not be hashed.
    merging_obstacle: str = ""

    def forget_loop_states_after_write(self) -> None:
        """Clear ``loop_states`` if a write may have succeeded."""
        finished = [write for write in self.pending_writes if write.ready()]
        self.pending_writes = [write for write in self.pending_writes if not write.ready()]
        if any(not isinstance(write.exception, _REJECTED_WRITE_ERRORS) for write in finished):
            self.loop_states.clear()


_environments: list[Environment] = []


def get_environment() -> Environment:
    """Return the environment of the client that is being replayed."""
    return _environments[-1]


@contextmanager
def use_environment(environment: Environment) -> Iterator[None]:
    """Make ``environment`` the current one for the duration of the block."""
    _environments.append(environment)
    try:
        yield
    finally:
        _environments.pop()
