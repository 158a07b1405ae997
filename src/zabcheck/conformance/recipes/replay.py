"""A counterexample of a recipe, taken by kazoo's clients on real servers.

Each request waits until its step comes. A server that is behind in the model is behind here: what the leader sends to
it is held up. A connection that is lost is broken when the request is in the leader's log, or before it was sent.
"""

from __future__ import annotations

from threading import Thread
from typing import TYPE_CHECKING, Any

from kazoo.exceptions import NoNodeError

from zabcheck.checker import Answer
from zabcheck.checker.dsl.model import LIVENESS, Kind
from zabcheck.conformance.recipes.driver import stop
from zabcheck.conformance.recipes.lagging_servers import HeldServers, wait
from zabcheck.conformance.recipes.paths import written
from zabcheck.conformance.recipes.replay_plan import losses_first, moments
from zabcheck.conformance.recipes.stepped_client import EXPIRY, LOSS, HeldClient, connected
from zabcheck.conformance.result import Reenactment
from zabcheck.implementation.errors import ServerError
from zabcheck.model.recipes import requests as ask
from zabcheck.model.recipes import service
from zabcheck.model.recipes.narration import result, waits

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.checker import Id
    from zabcheck.checker.counterexample.replay import Rerun
    from zabcheck.implementation.local.ensemble import LocalEnsemble
    from zabcheck.model.recipes.service import Coordination

STAYS = 10.0
"""Seconds after which a client is taken for stuck, once nothing is held up any more."""

EVENT = 0.5
"""Seconds in which an event of the last step gets to a client."""

TOLD_BY_SERVER = (service.read, service.answer, service.wake, service.rest)
"""Steps in which a client is told something by its server."""

UNHEARD = (service.decide, service.arrive, service.expire, service.reap)
"""Steps of which no client hears as yet."""


def obstacle(model: Coordination, run: Rerun) -> str:
    """The reason that clients of real servers cannot take a run; empty if they can."""
    if model.properties[run.result.property].kind in LIVENESS:
        return "what is repeated for ever has no end at which clients could be looked at"
    if run.evaluator.scope.earlier:
        return f"it takes too long to make {run.evaluator.scope.earlier} nodes before"
    return ""


def servers_for(run: Rerun) -> int:
    """The number of servers that a run needs: a leader, one for each client, and as many without a client."""
    return 2 * max(len(service.clients(run.evaluator.scope)), 2) + 1


def reenact(model: Coordination, run: Rerun, ensemble: LocalEnsemble) -> Reenactment:
    """Let clients of an ensemble that was started take a run.

    If it ends where nothing can happen any more, nothing is held up any more either, and the clients that wait there
    must still wait some time later.
    """
    run = losses_first(run)
    play = _Play(model, run, ensemble)
    steps = 0
    try:
        for steps in range(len(run.path)):
            if wrong := play.take(steps + 1):
                return Reenactment(steps, wrong)
        steps = len(run.path)
        stays = model.properties[run.result.property].kind is Kind.FINAL
        late = play.let_go() if stays else ""
        return Reenactment(steps, late, clients=tuple(play.outcome(stays=stays)))
    except ServerError as error:
        return Reenactment(steps, str(error))
    finally:
        play.close()


class _Play:
    """The clients and servers of a run."""

    def __init__(self, model: Coordination, run: Rerun, ensemble: LocalEnsemble) -> None:
        scope = run.evaluator.scope
        names = service.clients(scope)
        self._steps = [(taken.instance.function, taken.instance.arguments[0]) for taken in run.path]
        self._moments = moments(run)
        self._servers = HeldServers(ensemble, names)
        self._newest_token = -1
        self._witness = connected(self._servers.leader)
        for node in model.nodes(scope):
            self._witness.create(written(node.path), str(node.data).encode())
        self._names: dict[str, Any] = {str(c): c for c in names}
        self._clients = {
            c: HeldClient(c, self._servers.address(c), model.recipe, scope, self._use, self._names)
            for c in names
        }
        with self._servers.informed(*names):
            pass
        self._servers.hold()
        self._decided = self._committed = 0
        """transactions in the leader's log, and those that servers without a client have"""
        self._seen = dict.fromkeys(names, 0)
        """by client, the transactions that its server has"""

    def _use(self, token: int) -> bool:
        """The thing that the recipe protects: it refuses a token that is older than one it has seen."""
        accepted = token < 0 or token >= self._newest_token
        tokens = (token for client in self._clients.values() for token in client.beliefs.values())
        self._newest_token = max([self._newest_token, *tokens])
        return accepted

    def take(self, number: int) -> str:
        """Take a step, counted from 1. Returns what is different from the model; empty if nothing is."""
        step, c = self._steps[number - 1]
        client, before, after = self._clients[c], self._moments[number - 1], self._moments[number]
        self._decided = before.decided
        if after.decided > before.decided:
            self._inform_in_time(number)
        if step in TOLD_BY_SERVER and (
            self._seen[c] < after.applied[c] or (step is service.answer and client.is_asking)
        ):
            self._inform(c)
        request, hears_later = client.request, c in after.lost
        answer = self._do(number, step, client, hears_later=hears_later)
        if step in UNHEARD or (step is service.lose and hears_later):
            return ""
        client.tell(answer)
        if client.task == after.tasks[c]:
            return ""
        ahead = ", as its server is not as far behind as in the model" * (self._seen[c] > after.applied[c])
        return f"{c} asks to {request}, and is told {_words(answer, request)}{ahead}"

    def _do(self, number: int, step: Callable[..., None], client: HeldClient, *, hears_later: bool) -> Answer:
        """Do what a step stands for. Returns the answer to the recipe, if there is one."""
        c, spare = client.name, self._servers.spare
        if step is service.read:
            client.ask()
            return client.answer()
        if step is service.answer:
            return client.answer()
        if step is service.wake:
            return client.next_event()
        if step is service.use:
            return client.use()
        if step is service.decide:
            self._write(client.ask, logged=not isinstance(client.request, ask.Sync))
        elif step is service.lose:
            was_asked = client.is_asking
            if self._arrives(number, c):
                client.late = client.request
            else:
                self._move(client, tells=hears_later)
            return client.answer() if was_asked else LOSS
        elif step is service.arrive:
            self._write(lambda: client.ask(client.late))
            self._move(client, tells=False)
        elif step in (service.expire, service.reap):
            with self._servers.reached(spare):
                self._write(
                    lambda: client.end_session(spare) if step is service.expire else client.end_former()
                )
        elif step in (service.notice, service.reset):
            with self._servers.informed(c):
                client.reset() if step is service.reset else client.lose_session()
            self._seen[c] = self._committed = self._decided
            return EXPIRY
        return Answer()

    def _write(self, send: Callable[[], None], *, logged: bool = True) -> None:
        """Send something, and wait until it is in the leader's log."""
        newest = self._servers.newest
        send()
        if logged:
            wait(lambda: self._servers.newest > newest, "no write gets to the leader")

    def _move(self, client: HeldClient, *, tells: bool) -> None:
        address = self._servers.move(client.name)
        with self._servers.reached(address):
            client.move(address, tells=tells)
        self._seen[client.name] = self._committed

    def _arrives(self, number: int, c: Id) -> bool:
        """True if the request of a client whose connection breaks gets to the leader later."""
        later = (step for step, who in self._steps[number:] if who == c)
        return (
            next((s for s in later if s in (service.arrive, service.read, service.decide)), None)
            is service.arrive
        )

    def _inform(self, *clients: Id) -> None:
        """Let these clients see all that was decided."""
        with self._servers.informed(*clients):
            pass
        self._committed = self._decided
        self._seen |= dict.fromkeys(clients, self._decided)

    def _inform_in_time(self, number: int) -> None:
        """Before one more write is decided, inform those who will have been told of all others, and not of this one."""
        for c, client in self._clients.items():
            later = [
                (place, step)
                for place, (step, who) in enumerate(self._steps, 1)
                if who == c and place >= number
            ]
            sees = next((place for place, step in later if step in TOLD_BY_SERVER), None)
            if sees is None or self._moments[sees].applied[c] != self._decided:
                continue
            moves = any(
                step in (service.lose, service.notice, service.reset) for place, step in later if place < sees
            )
            if moves and self._committed < self._decided:
                self._inform()
            elif not moves and (client.is_asking or self._seen[c] < self._decided):
                self._inform(c)

    def let_go(self) -> str:
        """Hold up nothing any more. Returns what is different from the model: a client to which something happens."""
        self._servers.release()
        threads = [Thread(target=client.run, args=(STAYS,)) for client in self._clients.values()]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        tasks = self._moments[-1].tasks
        freed = [str(c) for c, client in self._clients.items() if client.task != tasks[c]]
        return f"{' and '.join(freed)} went on once nothing was held up" if freed else ""

    def outcome(self, *, stays: bool) -> Iterator[str]:
        """A sentence for each client, with its nodes; with ``stays``, those who wait have done so for `STAYS`."""
        self._servers.release()
        nodes = dict(self._nodes("/"))
        waiting = [c for c, client in self._clients.items() if not client.task.ended]
        for c, client in self._clients.items():
            if client.beliefs:
                said = " and ".join(f"{c} {belief}" for belief in client.beliefs)
            elif c not in waiting:
                said = f"{c} has come to its end"
            elif stays:
                said = f"{c} still waits after {STAYS:g} seconds{', alone' * (waiting == [c])}"
            else:
                said = waits(c, client.request)
            if not stays and not (event := client.next_event(EVENT)).error:
                said += f" and is told {event.value}"
            own = sorted(path for path, owner in nodes.items() if self._client_of(owner) == c)
            yield said + (f"; its nodes: {', '.join(own)}" if own else "")

    def _client_of(self, session: int) -> Id | None:
        found = self._names.get(f"{session:x}")
        return found and found.client

    def _nodes(self, path: str) -> Iterator[tuple[str, int]]:
        """All nodes, each with the session that it ends with, or 0."""
        try:
            for name in self._witness.get_children(path):
                child = f"{path.rstrip('/')}/{name}"
                if child != "/zookeeper":
                    yield child, self._witness.exists(child).ephemeralOwner
                    yield from self._nodes(child)
        except (NoNodeError, AttributeError):  # it is gone by now
            return

    def close(self) -> None:
        """End all sessions."""
        self._servers.release()
        for client in self._clients.values():
            client.close()
        stop(self._witness)


def _words(answer: Answer, request: Any) -> str:
    """An answer as people read it, without what only the model or only kazoo has."""
    value = answer.value
    if isinstance(request, ask.Exists):
        return result(Answer(value and ask.Node(value.path), answer.error), request)
    return result(answer, request) if answer.error or isinstance(request, ask.READS) else str(value)
