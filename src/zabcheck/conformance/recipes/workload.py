"""Several clients that run a recipe on real servers, again and again, and leave a history of it."""

from __future__ import annotations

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

FINISH_TIMEOUT = 20.0
"""Seconds that clients have to get what they wait for, once servers serve and nothing more goes wrong."""

CLIENT_FAULT_WEIGHTS = {"disconnect client": 8, "pause client": 1, "reset client": 1}
"""The weights of a client's faults: its connection breaks, it stands still until its session has ended, or it gives up
its session, which goes on for the servers."""

ENDLESS_ROUND_SECONDS = 3.0
"""Seconds that a recipe has which goes on for ever; then it begins anew."""


@dataclass
class WorkloadResult:
    """The outcome, as far as it went."""

    rounds: int = 0
    """times that all clients ran the recipe to its end"""
    claims: Counter[str] = field(default_factory=Counter)
    """by what clients believed, such as that one holds the lock, how often"""
    fenced: int = 0
    """uses of what is protected that came too late, and were refused"""
    unfenced: int = 0
    """those that came too late, and were accepted"""
    fatal_errors: Counter[str] = field(default_factory=Counter)
    """errors of ZooKeeper that ended a recipe"""
    stuck: tuple[str, ...] = ()
    """the clients that still waited in the end, each with what for"""
    is_unavailable: bool = False
    """in the end no server let clients write, so that nobody can tell who is stuck"""


class RecipeWorkload:
    """The clients of a recipe, which run it while this is entered.

    Args:
        model: the recipe's model.
        scope: says how many clients there are, and which bugs they have.
        hosts: the servers, as kazoo takes them.
        history: the file for the history, a JSON object to a line.
        over: ends it: no further round begins.
    """

    def __init__(
        self, model: Coordination, scope: Any, hosts: str, history: Path, over: threading.Event
    ) -> None:
        self.root = f"/zabcheck-{model.name}-{uuid4().hex[:8]}"
        """the node below which everything happens"""
        self.stopping = over
        self.result = WorkloadResult()
        self._model = model
        self._scope = replace(scope, losses=0, expiries=0, resets=0)
        self._terminates = "EverybodyDone" in model.properties
        self._lock = threading.Lock()
        self._newest_token = -1
        """the newest token that what is protected has seen"""
        self._history = history.open("a", encoding="utf-8")
        self._admin = create_client(hosts)
        self._drivers = [RecipeDriver(c, hosts, self._record) for c in clients(scope)]
        self._thread = threading.Thread(target=self._run_rounds, daemon=True)

    def __enter__(self) -> Self:
        """Begin.

        Raises:
            UsageError: no server answers.
        """
        try:
            start_client(self._admin, self.stopping)
            self._admin.retry(self._admin.ensure_path, self.root)
            for driver in self._drivers:
                driver.connect()
        except (KazooException, KazooTimeoutError) as error:
            self.__exit__()
            raise UsageError(f"no server lets clients write: {error or type(error).__name__}") from error
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        """Delete all nodes, and end the sessions."""
        self.stopping.set()
        for driver in self._drivers:
            driver.stop_recipe()
            driver.close()
        cleaning = threading.Thread(target=self._delete_tree, args=(self.root,), daemon=True)
        if self._admin.client_id:
            cleaning.start()
            cleaning.join(FINISH_TIMEOUT)
        stop_client(self._admin)
        with self._lock:
            self._history.close()

    def inject_client_fault(self, random: Random) -> str:
        """Let something happen to one of the clients. Returns what."""
        driver = random.choice(self._drivers)
        (fault,) = random.choices(tuple(CLIENT_FAULT_WEIGHTS), tuple(CLIENT_FAULT_WEIGHTS.values()))
        if fault == "pause client":
            driver.schedule_pause(random.choice((object, Use)))
        elif fault == "reset client":
            driver.schedule_loss(SESSION_LOST)
        else:
            driver.schedule_loss()
        return fault

    def finish(self, patience: float = FINISH_TIMEOUT) -> WorkloadResult:
        """Let everybody come to the end, and say who does not in so many seconds. Nothing goes wrong any more.

        Raises:
            UsageError: a defect of the recipe.
        """
        self.stopping.set()
        self._thread.join(patience)
        if mistake := next((driver.recipe_error for driver in self._drivers if driver.recipe_error), None):
            raise mistake
        if self._thread.is_alive() and self._terminates:
            self.result.is_unavailable = not self._admin.client_id
            waiting = () if self.result.is_unavailable else self._drivers
            self.result.stuck = tuple(describe_wait(d.name, d.request) for d in waiting if not d.has_ended())
        return self.result

    def _run_rounds(self) -> None:
        with suppress(KazooException):  # the manager was stopped
            while not self.stopping.is_set():
                below = f"{self.root}/{self.result.rounds}"
                self._run_round(below)
                self._delete_tree(below)

    def _run_round(self, below: str) -> None:
        """All clients run the recipe once."""
        for path, data in (
            (below, ""),
            *((below + format_path(n.path), n.data) for n in self._model.nodes(self._scope)),
        ):
            with suppress(NodeExistsError):  # it was made, and the answer was lost
                self._admin.retry(self._admin.create, path, str(data).encode())
        self._newest_token = -1
        for driver in self._drivers:
            driver.start_recipe(self._model.recipe, self._scope, below, self._use_resource)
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
                with suppress(NotEmptyError):  # a write was still under way
                    self._admin.retry(self._admin.delete, path, recursive=True)

    def _use_resource(self, shown: int, real: int) -> bool:
        """Use what is protected with a token, or -1 for none; false if a newer token was there before."""
        with self._lock:
            accepted = shown < 0 or shown >= self._newest_token
            self.result.fenced += not accepted
            self.result.unfenced += accepted and real < self._newest_token
            self._newest_token = max(self._newest_token, real)
            return accepted

    def _record(self, line: dict[str, Any]) -> None:
        with self._lock:
            if line["op"] == "say":
                self.result.claims[line["belief"]] += 1
            if not self._history.closed:
                self._history.write(format_line(line))
