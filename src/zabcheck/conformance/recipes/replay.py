"""A counterexample of a recipe, taken by kazoo's clients on real servers.

Each request waits until its step comes. A server that is behind in the model is behind here: what the leader sends to
it is held up. A connection that is lost is broken when the request is in the leader's log, or before it was sent.
"""

from __future__ import annotations

from threading import Thread
from typing import TYPE_CHECKING, Any

from kazoo.exceptions import NoNodeError

from zabcheck.checker import Answer
from zabcheck.checker.dsl.model import LIVENESS_KINDS, PropertyKind
from zabcheck.conformance.recipes.driver import stop_client
from zabcheck.conformance.recipes.lagging_servers import LaggingServers, wait_until
from zabcheck.conformance.recipes.paths import format_path
from zabcheck.conformance.recipes.replay_plan import hoist_connection_losses, list_expected_progress
from zabcheck.conformance.recipes.stepped_client import (
    CONNECTION_LOSS,
    SESSION_EXPIRY,
    SteppedClient,
    connect_client,
)
from zabcheck.conformance.result import ServerReplayResult
from zabcheck.implementation.errors import ServerError
from zabcheck.model.recipes import requests as ask
from zabcheck.model.recipes import service
from zabcheck.model.recipes.narration import describe_response, describe_wait

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.checker import Id
    from zabcheck.checker.counterexample.replay import ReplayedRun
    from zabcheck.implementation.local.ensemble import LocalEnsemble
    from zabcheck.model.recipes.service import Coordination

STUCK_SECONDS = 10.0
"""Seconds after which a client is taken for stuck, once nothing is held up any more."""

EVENT_TIMEOUT = 0.5
"""Seconds in which an event of the last step gets to a client."""

SERVER_REPLY_STEPS = (service.read, service.answer, service.wake, service.rest)
"""Steps in which a client is told something by its server."""

SILENT_STEPS = (service.decide, service.arrive, service.expire, service.reap)
"""Steps of which no client hears as yet."""


def explain_unsupported(model: Coordination, run: ReplayedRun) -> str:
    """The reason that clients of real servers cannot take a run; empty if they can."""
    if model.properties[run.result.property].kind in LIVENESS_KINDS:
        return "what is repeated for ever has no end at which clients could be looked at"
    if run.evaluator.scope.earlier:
        return f"it takes too long to make {run.evaluator.scope.earlier} nodes before"
    return ""


def count_required_servers(run: ReplayedRun) -> int:
    """The number of servers that a run needs: a leader, one for each client, and as many without a client."""
    return 2 * max(len(service.clients(run.evaluator.scope)), 2) + 1


def replay_recipe(model: Coordination, run: ReplayedRun, ensemble: LocalEnsemble) -> ServerReplayResult:
    """Let clients of an ensemble that was started take a run.

    If it ends where nothing can happen any more, nothing is held up any more either, and the clients that wait there
    must still wait some time later.
    """
    run = hoist_connection_losses(run)
    play = _RecipeReplay(model, run, ensemble)
    steps = 0
    try:
        for steps in range(len(run.path)):
            if wrong := play.execute_step(steps + 1):
                return ServerReplayResult(steps, wrong)
        steps = len(run.path)
        stays = model.properties[run.result.property].kind is PropertyKind.FINAL
        late = play.check_still_stuck() if stays else ""
        return ServerReplayResult(steps, late, clients=tuple(play.describe_clients(stays=stays)))
    except ServerError as error:
        return ServerReplayResult(steps, str(error))
    finally:
        play.close()


class _RecipeReplay:
    """The clients and servers of a run."""

    def __init__(self, model: Coordination, run: ReplayedRun, ensemble: LocalEnsemble) -> None:
        scope = run.evaluator.scope
        names = service.clients(scope)
        self._steps = [(taken.instance.function, taken.instance.arguments[0]) for taken in run.path]
        self._expected = list_expected_progress(run)
        self._servers = LaggingServers(ensemble, names)
        self._newest_token = -1
        self._admin = connect_client(self._servers.leader_address)
        for node in model.nodes(scope):
            self._admin.create(format_path(node.path), str(node.data).encode())
        self._names: dict[str, Any] = {str(c): c for c in names}
        self._clients = {
            c: SteppedClient(
                c, self._servers.get_client_address(c), model.recipe, scope, self._use_resource, self._names
            )
            for c in names
        }
        with self._servers.replicate_to(*names):
            pass
        self._servers.block_replication()
        self._logged = self._committed = 0
        """transactions in the leader's log, and those that servers without a client have"""
        self._applied = dict.fromkeys(names, 0)
        """by client, the transactions that its server has"""

    def _use_resource(self, token: int) -> bool:
        """The thing that the recipe protects: it refuses a token that is older than one it has seen."""
        accepted = token < 0 or token >= self._newest_token
        tokens = (token for client in self._clients.values() for token in client.claims.values())
        self._newest_token = max([self._newest_token, *tokens])
        return accepted

    def execute_step(self, number: int) -> str:
        """Take a step, counted from 1. Returns what is different from the model; empty if nothing is."""
        step, c = self._steps[number - 1]
        client, before, after = self._clients[c], self._expected[number - 1], self._expected[number]
        self._logged = before.logged
        if after.logged > before.logged:
            self._catch_up_before_write(number)
        if step in SERVER_REPLY_STEPS and (
            self._applied[c] < after.applied[c] or (step is service.answer and client.has_pending_request)
        ):
            self._catch_up(c)
        request, hears_later = client.request, c in after.disconnected
        answer = self._perform(number, step, client, hears_later=hears_later)
        if step in SILENT_STEPS or (step is service.lose and hears_later):
            return ""
        client.resume_recipe(answer)
        if client.task == after.tasks[c]:
            return ""
        ahead = ", as its server is not as far behind as in the model" * (self._applied[c] > after.applied[c])
        return f"{c} asks to {request}, and is told {_format_response(answer, request)}{ahead}"

    def _perform(
        self, number: int, step: Callable[..., None], client: SteppedClient, *, hears_later: bool
    ) -> Answer:
        """Do what a step stands for. Returns the answer to the recipe, if there is one."""
        c, spare = client.name, self._servers.spare_address
        if step is service.read:
            client.send_request()
            return client.await_response()
        if step is service.answer:
            return client.await_response()
        if step is service.wake:
            return client.await_event()
        if step is service.use:
            return client.use_resource()
        if step is service.decide:
            self._send_and_await_log(client.send_request, logged=not isinstance(client.request, ask.Sync))
        elif step is service.lose:
            was_asked = client.has_pending_request
            if self._arrives_late(number, c):
                client.late_request = client.request
            else:
                self._move_client(client, tells=hears_later)
            return client.await_response() if was_asked else CONNECTION_LOSS
        elif step is service.arrive:
            self._send_and_await_log(lambda: client.send_request(client.late_request))
            self._move_client(client, tells=False)
        elif step in (service.expire, service.reap):
            with self._servers.unblock_server(spare):
                self._send_and_await_log(
                    lambda: (
                        client.expire_session(spare)
                        if step is service.expire
                        else client.close_abandoned_session()
                    )
                )
        elif step in (service.notice, service.reset):
            with self._servers.replicate_to(c):
                client.abandon_session() if step is service.reset else client.await_new_session()
            self._applied[c] = self._committed = self._logged
            return SESSION_EXPIRY
        return Answer()

    def _send_and_await_log(self, send: Callable[[], None], *, logged: bool = True) -> None:
        """Send something, and wait until it is in the leader's log."""
        newest = self._servers.leader_zxid
        send()
        if logged:
            wait_until(lambda: self._servers.leader_zxid > newest, "no write gets to the leader")

    def _move_client(self, client: SteppedClient, *, tells: bool) -> None:
        address = self._servers.move_client(client.name)
        with self._servers.unblock_server(address):
            client.reconnect(address, tells=tells)
        self._applied[client.name] = self._committed

    def _arrives_late(self, number: int, c: Id) -> bool:
        """True if the request of a client whose connection breaks gets to the leader later."""
        later = (step for step, who in self._steps[number:] if who == c)
        return (
            next((s for s in later if s in (service.arrive, service.read, service.decide)), None)
            is service.arrive
        )

    def _catch_up(self, *clients: Id) -> None:
        """Let these clients see all that was decided."""
        with self._servers.replicate_to(*clients):
            pass
        self._committed = self._logged
        self._applied |= dict.fromkeys(clients, self._logged)

    def _catch_up_before_write(self, number: int) -> None:
        """Before one more write is decided, inform those who will have been told of all others, and not of this one."""
        for c, client in self._clients.items():
            later = [
                (place, step)
                for place, (step, who) in enumerate(self._steps, 1)
                if who == c and place >= number
            ]
            sees = next((place for place, step in later if step in SERVER_REPLY_STEPS), None)
            if sees is None or self._expected[sees].applied[c] != self._logged:
                continue
            moves = any(
                step in (service.lose, service.notice, service.reset) for place, step in later if place < sees
            )
            if moves and self._committed < self._logged:
                self._catch_up()
            elif not moves and (client.has_pending_request or self._applied[c] < self._logged):
                self._catch_up(c)

    def check_still_stuck(self) -> str:
        """Hold up nothing any more. Returns what is different from the model: a client to which something happens."""
        self._servers.unblock_replication()
        threads = [
            Thread(target=client.run_freely, args=(STUCK_SECONDS,)) for client in self._clients.values()
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        tasks = self._expected[-1].tasks
        freed = [str(c) for c, client in self._clients.items() if client.task != tasks[c]]
        return f"{' and '.join(freed)} went on once nothing was held up" if freed else ""

    def describe_clients(self, *, stays: bool) -> Iterator[str]:
        """A sentence for each client, with its nodes; with ``stays``, those who wait have done so for `STAYS`."""
        self._servers.unblock_replication()
        nodes = dict(self._walk_znodes("/"))
        waiting = [c for c, client in self._clients.items() if not client.task.ended]
        for c, client in self._clients.items():
            if client.claims:
                said = " and ".join(f"{c} {belief}" for belief in client.claims)
            elif c not in waiting:
                said = f"{c} has come to its end"
            elif stays:
                said = f"{c} still waits after {STUCK_SECONDS:g} seconds{', alone' * (waiting == [c])}"
            else:
                said = describe_wait(c, client.request)
            if not stays and not (event := client.await_event(EVENT_TIMEOUT)).error:
                said += f" and is told {event.value}"
            own = sorted(path for path, owner in nodes.items() if self._find_session_owner(owner) == c)
            yield said + (f"; its nodes: {', '.join(own)}" if own else "")

    def _find_session_owner(self, session: int) -> Id | None:
        found = self._names.get(f"{session:x}")
        return found and found.client

    def _walk_znodes(self, path: str) -> Iterator[tuple[str, int]]:
        """All nodes, each with the session that it ends with, or 0."""
        try:
            for name in self._admin.get_children(path):
                child = f"{path.rstrip('/')}/{name}"
                if child != "/zookeeper":
                    yield child, self._admin.exists(child).ephemeralOwner
                    yield from self._walk_znodes(child)
        except (NoNodeError, AttributeError):  # it is gone by now
            return

    def close(self) -> None:
        """End all sessions."""
        self._servers.unblock_replication()
        for client in self._clients.values():
            client.close()
        stop_client(self._admin)


def _format_response(answer: Answer, request: Any) -> str:
    """An answer as people read it, without what only the model or only kazoo has."""
    value = answer.value
    if isinstance(request, ask.Exists):
        return describe_response(Answer(value and ask.Node(value.path), answer.error), request)
    return (
        describe_response(answer, request) if answer.error or isinstance(request, ask.READS) else str(value)
    )
