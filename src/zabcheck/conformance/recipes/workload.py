"""A workload of free-running clients that repeat a recipe on real servers and record a client history."""

import threading
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Self
from uuid import uuid4

from kazoo.exceptions import KazooException, NodeExistsError, NotEmptyError
from kazoo.handlers.threading import KazooTimeoutError

from zabcheck.checker import UsageError
from zabcheck.conformance.recipes.driver import (
    SESSION_LOST,
    RecipeDriver,
    create_client,
    start_client,
    stop_client,
)
from zabcheck.conformance.recipes.paths import format_path
from zabcheck.model.recipes.narration import describe_wait
from zabcheck.model.recipes.requests import Use
from zabcheck.model.recipes.service import clients
from zabcheck.traces.readers.client_history import format_line

if TYPE_CHECKING:
    from pathlib import Path
    from random import Random

    from zabcheck.model.recipes.service import Coordination

# Seconds for the clients to finish once the faults have stopped.
FINISH_TIMEOUT = 20.0

# A disconnect breaks the connection, a pause outlasts the session, and a reset abandons a session that stays alive.
CLIENT_FAULT_WEIGHTS = {"disconnect client": 8, "pause client": 1, "reset client": 1}

# Duration of one round of a recipe that never terminates.
ENDLESS_ROUND_SECONDS = 3.0


@dataclass
class WorkloadResult:
    """The client-side statistics of a recipe workload."""

    # Number of times that all clients ran the recipe to its end.
    rounds: int = 0
    # Number of times that each claim, such as holding the lock, was made.
    claims: Counter[str] = field(default_factory=Counter)
    # Accesses by a superseded client that the protected resource rejected.
    fenced: int = 0
    # Accesses by a superseded client that the protected resource accepted.
    unfenced: int = 0
    # ZooKeeper errors that ended a recipe, by name.
    fatal_errors: Counter[str] = field(default_factory=Counter)
    # A description of each client that was still waiting at the end.
    stuck: tuple[str, ...] = ()
    # No server accepted writes at the end, so stuck clients cannot be identified.
    is_unavailable: bool = False


class RecipeWorkload:
    """A context manager that runs a recipe with several clients, in repeated rounds, while it is active.

    Args:
        model: the recipe's model.
        scope: determines the number of clients and the recipe's variants.
        hosts: the ZooKeeper connect string.
        history: the JSON Lines file to which the client history is appended.
        stopping: once set, no further round starts.
    """

    def __init__(
        self, model: Coordination, scope: Any, hosts: str, history: Path, stopping: threading.Event
    ) -> None:
        # All znodes of the workload are below this one.
        self.root = f"/zabcheck-{model.name}-{uuid4().hex[:8]}"
        self.stopping = stopping
        self.result = WorkloadResult()
        self._model = model
        self._scope = replace(scope, losses=0, expiries=0, resets=0)
        self._terminates = "EverybodyDone" in model.properties
        self._lock = threading.Lock()
        # The highest fencing token that the protected resource has seen.
        self._newest_token = -1
        self._history = history.open("a", encoding="utf-8")
        self._admin = create_client(hosts)
        self._drivers = [RecipeDriver(client_id, hosts, self._record) for client_id in clients(scope)]
        self._thread = threading.Thread(target=self._run_rounds, daemon=True)

    def __enter__(self) -> Self:
        """Connect the clients and start the first round.

        Raises:
            UsageError: No server accepts writes.
        """
        try:
            start_client(self._admin, self.stopping)
            self._admin.retry(self._admin.ensure_path, self.root)
            for driver in self._drivers:
                driver.connect()
        except (KazooException, KazooTimeoutError) as error:
            self.__exit__()
            raise UsageError(
                f"cannot write to the ensemble: {str(error) or type(error).__name__}",
                hint="check that a quorum of servers is running and that clients may create znodes",
            ) from error
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        """Stop the clients, delete the workload's znodes, and close the sessions."""
        self.stopping.set()
        for driver in self._drivers:
            driver.stop_recipe()
            driver.close()
        cleanup = threading.Thread(target=self._delete_tree, args=(self.root,), daemon=True)
        if self._admin.client_id:
            cleanup.start()
            cleanup.join(FINISH_TIMEOUT)
        stop_client(self._admin)
        with self._lock:
            self._history.close()

    def inject_client_fault(self, random: Random) -> str:
        """Schedule a random fault for a random client and return the fault's name."""
        driver = random.choice(self._drivers)
        (fault,) = random.choices(tuple(CLIENT_FAULT_WEIGHTS), tuple(CLIENT_FAULT_WEIGHTS.values()))
        if fault == "pause client":
            driver.schedule_pause(random.choice((object, Use)))
        elif fault == "reset client":
            driver.schedule_loss(SESSION_LOST)
        else:
            driver.schedule_loss()
        return fault

    def finish(self, timeout: float = FINISH_TIMEOUT) -> WorkloadResult:
        """Wait up to ``timeout`` seconds for the current round, and return the result with any stuck clients.

        Raises:
            UsageError: The recipe's code has a bug.
        """
        self.stopping.set()
        self._thread.join(timeout)
        if error := next((driver.recipe_error for driver in self._drivers if driver.recipe_error), None):
            raise error
        if self._thread.is_alive() and self._terminates:
            self.result.is_unavailable = not self._admin.client_id
            waiting = () if self.result.is_unavailable else self._drivers
            self.result.stuck = tuple(
                describe_wait(driver.name, driver.request) for driver in waiting if not driver.has_ended()
            )
        return self.result

    def _run_rounds(self) -> None:
        """Run rounds, each below a fresh znode that is deleted afterwards, until the workload stops."""
        with suppress(KazooException):  # the admin client was stopped
            while not self.stopping.is_set():
                root = f"{self.root}/{self.result.rounds}"
                self._run_round(root)
                self._delete_tree(root)

    def _run_round(self, root: str) -> None:
        """Create the recipe's initial znodes below ``root`` and run the recipe once on every client."""
        for path, data in (
            (root, ""),
            *((root + format_path(node.path), node.data) for node in self._model.nodes(self._scope)),
        ):
            with suppress(NodeExistsError):  # a retry after a lost response
                self._admin.retry(self._admin.create, path, str(data).encode())
        self._newest_token = -1
        for driver in self._drivers:
            driver.start_recipe(self._model.recipe, self._scope, root, self._use_resource)
        if not self._terminates:
            self.stopping.wait(ENDLESS_ROUND_SECONDS)
        for driver in self._drivers:
            if self._terminates:
                while not driver.has_ended(1):
                    pass
            else:
                driver.drain_and_stop(ENDLESS_ROUND_SECONDS)
            if driver.fatal_error:
                self.result.fatal_errors[driver.fatal_error] += 1
        self.result.rounds += 1
        if any(driver.recipe_error for driver in self._drivers):
            self.stopping.set()

    def _delete_tree(self, path: str) -> None:
        with suppress(KazooException):
            while self._admin.retry(self._admin.exists, path):
                with suppress(NotEmptyError):  # a create was still in flight
                    self._admin.retry(self._admin.delete, path, recursive=True)

    def _use_resource(self, presented: int, claimed: int) -> bool:
        """Simulate the fenced resource, and return whether it accepts the ``presented`` token (-1 for none).

        ``claimed`` is the token of the client's latest claim. Accepting a superseded client is a fencing failure.
        """
        with self._lock:
            accepted = presented < 0 or presented >= self._newest_token
            self.result.fenced += not accepted
            self.result.unfenced += accepted and claimed < self._newest_token
            self._newest_token = max(self._newest_token, claimed)
            return accepted

    def _record(self, entry: dict[str, Any]) -> None:
        """Append an entry to the history file, counting the claims."""
        with self._lock:
            if entry["op"] == "say":
                self.result.claims[entry["belief"]] += 1
            if not self._history.closed:
                self._history.write(format_line(entry))
