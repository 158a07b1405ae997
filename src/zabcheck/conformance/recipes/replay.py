"""Replays a recipe's counterexample with kazoo clients on a real ensemble.

Each request is sent only at its step. A server that lags in the model lags here too, because the leader's traffic to it
is blocked. A connection is broken either before the request is sent or once the request is in the leader's log.
"""

from collections.abc import Callable, Iterator
from threading import Thread
from typing import TYPE_CHECKING, Any

from kazoo.exceptions import NoNodeError

from zabcheck.checker import Answer
from zabcheck.checker.dsl.model import LIVENESS_KINDS, PropertyKind
from zabcheck.conformance.recipes.driver import stop_client
from zabcheck.conformance.recipes.lagging_servers import LaggingServers, wait_until
from zabcheck.conformance.recipes.paths import format_path, format_session
from zabcheck.conformance.recipes.replay_plan import (
    SESSION_CLOSING_STEPS,
    hoist_connection_losses,
    list_expected_progress,
)
from zabcheck.conformance.recipes.stepped_client import (
    CONNECTION_LOSS,
    SESSION_EXPIRY,
    SteppedClient,
    connect_client,
)
from zabcheck.conformance.result import ServerReplayResult
from zabcheck.implementation.errors import ServerError
from zabcheck.model.recipes import collectors, requests, service
from zabcheck.model.recipes.narration import (
    CRASHED,
    describe_ending,
    describe_response,
    describe_wait,
    format_event,
    format_request,
)

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.checker.counterexample.replay import ReplayedRun
    from zabcheck.implementation.local.ensemble import LocalEnsemble
    from zabcheck.model.recipes.service import Coordination

# A client that makes no progress for this long on a healthy ensemble counts as stuck.
STUCK_SECONDS = 10.0

# Seconds to wait for a watch event triggered by the last step.
EVENT_TIMEOUT = 0.5

# Steps in which a client receives a response or an event from its server.
SERVER_REPLY_STEPS = (service.read, service.answer, service.wake, service.rest)

# Steps that no client observes yet.
SILENT_STEPS = (service.decide, service.arrive, service.expire, service.reap, collectors.crash)


def explain_unsupported(model: Coordination, run: ReplayedRun) -> str:
    """Return why this counterexample cannot be replayed on real servers; empty if it can."""
    if model.properties[run.result.property].kind in LIVENESS_KINDS:
        return "a liveness counterexample is infinite, so real clients cannot replay it"
    if run.evaluator.scope.earlier:
        return f"creating {run.evaluator.scope.earlier:,} earlier sequential znodes would take too long"
    return ""


def count_required_servers(run: ReplayedRun) -> int:
    """Return the ensemble size for a replay: a leader, one follower per client, and as many spares."""
    return 2 * max(len(service.clients(run.evaluator.scope)), 2) + 1


def replay_recipe(model: Coordination, run: ReplayedRun, ensemble: LocalEnsemble) -> ServerReplayResult:
    """Replay a recipe's counterexample on a started ensemble, up to the first divergence from the model.

    If the violated property is about final states, replication is then unblocked, and the waiting clients must still be
    waiting after `STUCK_SECONDS`.
    """
    run = hoist_connection_losses(run)
    replay = _RecipeReplay(model, run, ensemble)
    steps = 0
    try:
        for steps in range(len(run.path)):
            if mismatch := replay.execute_step(steps + 1):
                return ServerReplayResult(steps, mismatch)
        steps = len(run.path)
        expects_stuck = model.properties[run.result.property].kind is PropertyKind.FINAL
        progress = replay.check_still_stuck() if expects_stuck else ""
        return ServerReplayResult(
            steps,
            progress,
            clients=tuple(replay.describe_clients(expects_stuck=expects_stuck)),
            executed_by="kazoo clients on a local ensemble",
        )
    except ServerError as error:
        return ServerReplayResult(steps, str(error))
    finally:
        replay.close()


class _RecipeReplay:
    """The clients and servers of one recipe replay, advanced one model step at a time."""

    def __init__(self, model: Coordination, run: ReplayedRun, ensemble: LocalEnsemble) -> None:
        scope = run.evaluator.scope
        names = service.clients(scope)
        self._steps = [(step.instance.function, step.instance.arguments[0]) for step in run.path]
        self._expected = list_expected_progress(run)
        self._servers = LaggingServers(ensemble, names)
        self._newest_token = -1
        self._admin = connect_client(self._servers.leader_address)
        for node in model.nodes(scope):
            self._admin.create(format_path(node.path), str(node.data).encode())
        self._names: dict[str, Any] = {str(client_id): client_id for client_id in names}
        self._clients = {
            client_id: SteppedClient(
                client_id,
                self._servers.get_client_address(client_id),
                model.recipe,
                scope,
                self._use_resource,
                self._names,
            )
            for client_id in names
        }
        with self._servers.replicate_to(*names):
            pass
        self._servers.block_replication()
        # Number of transactions in the leader's log, and number that the spares have.
        self._logged = self._committed = 0
        # Number of transactions that each client's server has.
        self._applied = dict.fromkeys(names, 0)

    def _use_resource(self, token: int) -> bool:
        """Simulate the fenced resource: accept ``token`` unless it is older than a token seen before."""
        accepted = token < 0 or token >= self._newest_token
        tokens = (token for client in self._clients.values() for token in client.claims.values())
        self._newest_token = max([self._newest_token, *tokens])
        return accepted

    def execute_step(self, number: int) -> str:
        """Execute step ``number``, counted from 1. Returns a description of the divergence; empty if there is none."""
        step, client_id = self._steps[number - 1]
        client, before, after = self._clients[client_id], self._expected[number - 1], self._expected[number]
        self._logged = before.logged
        if after.logged > before.logged:
            self._catch_up_before_write(number)
        if step in SERVER_REPLY_STEPS and (
            self._applied[client_id] < after.applied[client_id]
            or (step is service.answer and client.has_pending_request)
        ):
            self._catch_up(client_id)
        request, notices_later = client.request, client_id in after.disconnected
        response = self._perform(number, step, client, notices_later=notices_later)
        if step is collectors.crash:
            client.task, client.claims = after.tasks[client_id], {}
        if step in SILENT_STEPS or (step is service.lose and notices_later):
            return ""
        client.resume_recipe(response)
        if client.task == after.tasks[client_id]:
            return ""
        lag_note = ", because its server lags less than in the model" * (
            self._applied[client_id] > after.applied[client_id]
        )
        actual = _format_response(response, request)
        return (
            f"{client_id} got an unexpected result ({actual}) trying to {format_request(request)}{lag_note}"
        )

    def _perform(
        self, number: int, step: Callable[..., None], client: SteppedClient, *, notices_later: bool
    ) -> Answer:
        """Perform the client or network action of a model step, and return the response for the recipe, if any."""
        client_id, spare = client.name, self._servers.spare_address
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
            self._send_and_await_log(
                client.send_request, logged=not isinstance(client.request, requests.Sync)
            )
        elif step is service.lose:
            was_pending = client.has_pending_request
            if self._arrives_late(number, client_id):
                client.late_request = client.request
            else:
                self._move_client(client, reports_loss=notices_later)
            return client.await_response() if was_pending else CONNECTION_LOSS
        elif step is service.arrive:
            self._send_and_await_log(lambda: client.send_request(client.late_request))
            self._move_client(client, reports_loss=False)
        elif step in SESSION_CLOSING_STEPS:
            with self._servers.unblock_server(spare):
                self._send_and_await_log(
                    lambda: (
                        client.close_abandoned_session()
                        if step is service.reap
                        else client.expire_session(spare)
                    )
                )
        elif step in (service.notice, service.reset):
            with self._servers.replicate_to(client_id):
                client.abandon_session() if step is service.reset else client.await_new_session()
            self._applied[client_id] = self._committed = self._logged
            return SESSION_EXPIRY
        return Answer()

    def _send_and_await_log(self, send: Callable[[], None], *, logged: bool = True) -> None:
        """Call ``send`` and, if the request is ``logged``, wait until the leader's log has grown."""
        newest = self._servers.leader_zxid
        send()
        if logged:
            wait_until(lambda: self._servers.leader_zxid > newest, "the leader did not log the write")

    def _move_client(self, client: SteppedClient, *, reports_loss: bool) -> None:
        """Reconnect a client to a spare. With ``reports_loss``, its next wait for an event raises ConnectionLoss."""
        address = self._servers.move_client(client.name)
        with self._servers.unblock_server(address):
            client.reconnect(address, reports_loss=reports_loss)
        self._applied[client.name] = self._committed

    def _arrives_late(self, number: int, client_id: Id) -> bool:
        """Return whether the request in flight when the connection breaks at step ``number`` reaches the leader."""
        later = (step for step, actor in self._steps[number:] if actor == client_id)
        return (
            next((s for s in later if s in (service.arrive, service.read, service.decide)), None)
            is service.arrive
        )

    def _catch_up(self, *clients: Id) -> None:
        """Commit every logged write, and replicate it to the spares and to the servers of ``clients``."""
        with self._servers.replicate_to(*clients):
            pass
        self._committed = self._logged
        self._applied |= dict.fromkeys(clients, self._logged)

    def _catch_up_before_write(self, number: int) -> None:
        """Before step ``number`` logs a write, catch up the servers whose clients must see all writes but that one.

        A follower cannot catch up partially, so this is the last chance to give it exactly that prefix.
        """
        for client_id, client in self._clients.items():
            later = [
                (position, step)
                for position, (step, actor) in enumerate(self._steps, 1)
                if actor == client_id and position >= number
            ]
            next_reply = next((position for position, step in later if step in SERVER_REPLY_STEPS), None)
            if next_reply is None or self._expected[next_reply].applied[client_id] != self._logged:
                continue
            moves = any(
                step in (service.lose, service.notice, service.reset)
                for position, step in later
                if position < next_reply
            )
            if moves and self._committed < self._logged:
                self._catch_up()
            elif not moves and (client.has_pending_request or self._applied[client_id] < self._logged):
                self._catch_up(client_id)

    def check_still_stuck(self) -> str:
        """Unblock replication and let the clients run freely. Returns a divergence message if any makes progress."""
        self._servers.unblock_replication()
        threads = [
            Thread(target=client.run_freely, args=(STUCK_SECONDS,)) for client in self._clients.values()
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        tasks = self._expected[-1].tasks
        freed = [
            str(client_id) for client_id, client in self._clients.items() if client.task != tasks[client_id]
        ]
        return f"{' and '.join(freed)} made progress once replication was unblocked" if freed else ""

    def describe_clients(self, *, expects_stuck: bool) -> Iterator[str]:
        """Yield one sentence per client on its claims or pending request, and its ephemeral znodes."""
        if not expects_stuck:
            self._catch_up()  # the last step's write may still be uncommitted
        self._servers.unblock_replication()
        nodes = dict(self._walk_znodes("/"))
        waiting = [client_id for client_id, client in self._clients.items() if not client.task.ended]
        for client_id, client in self._clients.items():
            if client.claims:
                description = " and ".join(f"{client_id} {claim}" for claim in client.claims)
            elif client.task.place == CRASHED:
                description = f"{client_id} has crashed"
            elif client_id not in waiting:
                description = f"{client_id} {describe_ending(client.task.place)}"
            elif expects_stuck:
                alone = ", with no other client running" if waiting == [client_id] else ""
                description = f"{client_id} is still blocked after {STUCK_SECONDS:g} s{alone}"
            else:
                description = describe_wait(client_id, client.request)
            if not expects_stuck and not (event := client.await_event(EVENT_TIMEOUT)).error:
                description += f" and receives {format_event(event.value)}"
            ephemerals = sorted(
                path for path, owner in nodes.items() if self._find_session_owner(owner) == client_id
            )
            yield description + (f"; its session owns {', '.join(ephemerals)}" if ephemerals else "")

    def _find_session_owner(self, session: int) -> Id | None:
        known = self._names.get(format_session(session))
        return known and known.client

    def _walk_znodes(self, path: str) -> Iterator[tuple[str, int]]:
        """Yield (path, ephemeral owner or 0) for every znode below ``path``, except ``/zookeeper``."""
        try:
            for name in self._admin.get_children(path):
                child = f"{path.rstrip('/')}/{name}"
                if child != "/zookeeper":
                    yield child, self._admin.exists(child).ephemeralOwner
                    yield from self._walk_znodes(child)
        except NoNodeError, AttributeError:  # deleted concurrently
            return

    def close(self) -> None:
        """Restore all links and close all sessions."""
        self._servers.unblock_replication()
        for client in self._clients.values():
            client.close()
        stop_client(self._admin)


def _format_response(response: Answer, request: Any) -> str:
    """Format a response for a divergence message, omitting details that only the model or only kazoo provides."""
    value = response.value
    if isinstance(value, requests.Event):
        return format_event(value)
    if isinstance(request, requests.Exists):
        return describe_response(Answer(value and requests.Node(value.path), response.error), request)
    return (
        describe_response(response, request)
        if response.error or isinstance(request, requests.READS)
        else str(value)
    )
