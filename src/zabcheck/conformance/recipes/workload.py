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
from zabcheck.conformance.recipes.driver import SESSION_LOST, Driver, kazoo_client, start, stop
from zabcheck.conformance.recipes.paths import written
from zabcheck.model.recipes.narration import waits
from zabcheck.model.recipes.requests import Use
from zabcheck.model.recipes.service import clients
from zabcheck.traces.readers.client_history import format_line

if TYPE_CHECKING:
    from pathlib import Path
    from random import Random

    from zabcheck.model.recipes.service import Coordination

PATIENCE = 20.0
"""Seconds that clients have to get what they wait for, once servers serve and nothing more goes wrong."""

FAULTS = {"disconnect client": 8, "pause client": 1, "reset client": 1}
"""The weights of a client's faults: its connection breaks, it stands still until its session has ended, or it gives up
its session, which goes on for the servers."""

SETTLES = 3.0
"""Seconds that a recipe has which goes on for ever; then it begins anew."""


@dataclass
class Played:
    """The outcome, as far as it went."""

    rounds: int = 0
    """times that all clients ran the recipe to its end"""
    beliefs: Counter[str] = field(default_factory=Counter)
    """by what clients believed, such as that one holds the lock, how often"""
    refused: int = 0
    """uses of what is protected that came too late, and were refused"""
    unfenced: int = 0
    """those that came too late, and were accepted"""
    gave_up: Counter[str] = field(default_factory=Counter)
    """errors of ZooKeeper that ended a recipe"""
    stuck: tuple[str, ...] = ()
    """the clients that still waited in the end, each with what for"""
    unserved: bool = False
    """in the end no server let clients write, so that nobody can tell who is stuck"""


class Company:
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
        self.below = f"/zabcheck-{model.name}-{uuid4().hex[:8]}"
        """the node below which everything happens"""
        self.over = over
        self.played = Played()
        self._model = model
        self._scope = replace(scope, losses=0, expiries=0, resets=0)
        self._ends = "EverybodyDone" in model.properties
        self._one = threading.Lock()
        self._newest = -1
        """the newest token that what is protected has seen"""
        self._history = history.open("a", encoding="utf-8")
        self._manager = kazoo_client(hosts)
        self._drivers = [Driver(c, hosts, self._note) for c in clients(scope)]
        self._rounds = threading.Thread(target=self._play, daemon=True)

    def __enter__(self) -> Self:
        """Begin.

        Raises:
            UsageError: no server answers.
        """
        try:
            start(self._manager, self.over)
            self._manager.retry(self._manager.ensure_path, self.below)
            for driver in self._drivers:
                driver.connect()
        except (KazooException, KazooTimeoutError) as error:
            self.__exit__()
            raise UsageError(f"no server lets clients write: {error or type(error).__name__}") from error
        self._rounds.start()
        return self

    def __exit__(self, *_: object) -> None:
        """Delete all nodes, and end the sessions."""
        self.over.set()
        for driver in self._drivers:
            driver.end()
            driver.close()
        cleaning = threading.Thread(target=self._delete, args=(self.below,), daemon=True)
        if self._manager.client_id:
            cleaning.start()
            cleaning.join(PATIENCE)
        stop(self._manager)
        with self._one:
            self._history.close()

    def disturb(self, random: Random) -> str:
        """Let something happen to one of the clients. Returns what."""
        driver = random.choice(self._drivers)
        (fault,) = random.choices(tuple(FAULTS), tuple(FAULTS.values()))
        if fault == "pause client":
            driver.pause(random.choice((object, Use)))
        elif fault == "reset client":
            driver.lose(SESSION_LOST)
        else:
            driver.lose()
        return fault

    def finish(self, patience: float = PATIENCE) -> Played:
        """Let everybody come to the end, and say who does not in so many seconds. Nothing goes wrong any more.

        Raises:
            UsageError: a defect of the recipe.
        """
        self.over.set()
        self._rounds.join(patience)
        if mistake := next((driver.mistake for driver in self._drivers if driver.mistake), None):
            raise mistake
        if self._rounds.is_alive() and self._ends:
            self.played.unserved = not self._manager.client_id
            waiting = () if self.played.unserved else self._drivers
            self.played.stuck = tuple(waits(d.name, d.request) for d in waiting if not d.has_ended())
        return self.played

    def _play(self) -> None:
        with suppress(KazooException):  # the manager was stopped
            while not self.over.is_set():
                below = f"{self.below}/{self.played.rounds}"
                self._round(below)
                self._delete(below)

    def _round(self, below: str) -> None:
        """All clients run the recipe once."""
        for path, data in (
            (below, ""),
            *((below + written(n.path), n.data) for n in self._model.nodes(self._scope)),
        ):
            with suppress(NodeExistsError):  # it was made, and the answer was lost
                self._manager.retry(self._manager.create, path, str(data).encode())
        self._newest = -1
        for driver in self._drivers:
            driver.begin(self._model.recipe, self._scope, below, self._use)
        if not self._ends:
            self.over.wait(SETTLES)
        for driver in self._drivers:
            if self._ends:
                while not driver.has_ended(1):
                    pass
            else:
                driver.settle(SETTLES)
            if driver.gave_up:
                self.played.gave_up[driver.gave_up] += 1
        self.played.rounds += 1
        if any(driver.mistake for driver in self._drivers):
            self.over.set()

    def _delete(self, path: str) -> None:
        with suppress(KazooException):
            while self._manager.retry(self._manager.exists, path):
                with suppress(NotEmptyError):  # a write was still under way
                    self._manager.retry(self._manager.delete, path, recursive=True)

    def _use(self, shown: int, real: int) -> bool:
        """Use what is protected with a token, or -1 for none; false if a newer token was there before."""
        with self._one:
            accepted = shown < 0 or shown >= self._newest
            self.played.refused += not accepted
            self.played.unfenced += accepted and real < self._newest
            self._newest = max(self._newest, real)
            return accepted

    def _note(self, line: dict[str, Any]) -> None:
        with self._one:
            if line["op"] == "say":
                self.played.beliefs[line["belief"]] += 1
            if not self._history.closed:
                self._history.write(format_line(line))
