"""Code that creates, subclasses, stops and restarts its own KazooClient."""

from __future__ import annotations

import contextlib
import gc
from typing import Any

import kazoo.client
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionClosedError, ConnectionLoss, NoAuthError
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.protocol.connection import ConnectionHandler
from kazoo.retry import KazooRetry
from kazoo.security import CREATOR_ALL_ACL

from tests.testing.kazoo.test_values import check, find_violation
from zabcheck import ContractError
from zabcheck.testing import exclusive

HOSTS = "127.0.0.1:1"


def start(hosts: str = HOSTS, **options: Any) -> KazooClient:
    client = KazooClient(hosts, **options)
    client.start()
    return client


class Handler(SequentialThreadingHandler):
    name = "the application's handler"


class CountingClient(KazooClient):
    def __init__(self) -> None:
        super().__init__(HOSTS, handler=Handler(), command_retry=KazooRetry(max_tries=3))
        self.calls = 0

    def _call(self, request: Any, result: Any) -> Any:
        self.calls += 1
        return super()._call(request, result)


def subclass(_: Any, me: str) -> None:
    client, states = CountingClient(), []
    client.add_listener(states.append)
    client.start()
    client.create("/a")
    client.stop()
    client.close()
    assert (client.calls, states, client.connected) == (1, ["CONNECTED", "LOST"], False)
    with pytest.raises(ConnectionClosedError):
        client.exists("/a")


def restart(client: Any, me: str) -> None:
    first = client.client_id[0]
    client.create("/a", ephemeral=True)
    client.restart()
    assert (
        client.create("/a", ephemeral=True, include_data=True)[1].ephemeralOwner
        == client.client_id[0]
        != first
    )


def change_root(client: Any, me: str) -> None:
    client.create("/app")
    own, changed = start(f"{HOSTS}/app"), client.handler.event_object()
    own.exists("/a", watch=lambda event: event.path == "/a" and changed.set())
    assert own.create("/a") == "/a"
    changed.wait()
    own.stop()
    assert start().get_children("/app") == ["a"]


def change_user(_: Any, me: str) -> None:
    ann = start(auth_data=[("digest", "ann:secret")], default_acl=CREATOR_ALL_ACL)
    ann.create("/a")
    ann.get("/a")
    ann.stop()
    with pytest.raises(NoAuthError):
        start(auth_data=[("digest", "ann:wrong")]).get("/a")


GLOBAL_CLIENT = KazooClient(HOSTS)


def use_global_client(_: Any, me: str) -> None:
    states = []
    GLOBAL_CLIENT.add_listener(states.append)
    GLOBAL_CLIENT.start()
    GLOBAL_CLIENT.create("/a/b", makepath=True)
    assert (states, len(GLOBAL_CLIENT.state_listeners)) == (["CONNECTED"], 1)


@pytest.mark.slow
@pytest.mark.parametrize("work", [subclass, restart, change_root, change_user, use_global_client])
def test_correct_code_holds(work: Any) -> None:
    assert find_violation(work) is None


def use_after_stop(client: Any, me: str) -> None:
    client.stop()
    client.create("/a")


def forget_to_start(_: Any, me: str) -> None:
    KazooClient(HOSTS).create("/a")


def stop_in_callback(client: Any, me: str) -> None:
    client.exists("/a", watch=lambda _: client.stop())
    client.create("/a")


@pytest.mark.slow
@pytest.mark.parametrize("work", [use_after_stop, forget_to_start, stop_in_callback])
def test_a_misused_client_fails(work: Any) -> None:
    assert find_violation(work) == "NoFailure"


@pytest.mark.slow
def test_a_finalizer_does_not_stop_the_client_of_a_later_replay() -> None:
    class Application:
        def __init__(self) -> None:
            self.client, self.cycle = start(), self

        def __del__(self) -> None:
            self.client.stop()
            self.client.close()

    def work(_: Any, me: str) -> None:
        application = Application()
        gc.collect(1)
        application.client.create("/a")
        application.client.delete("/a")

    assert find_violation(work) is None


@pytest.mark.slow
def test_a_replaced_connection_handler_is_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    class WireHandler(ConnectionHandler):
        def _read_response(self, *_: object) -> None:
            raise NotImplementedError

    monkeypatch.setattr(kazoo.client, "ConnectionHandler", WireHandler)
    assert find_violation(restart) is None


@pytest.mark.slow
@pytest.mark.parametrize(("stops", "violation"), [(True, None), (False, "Deadlock")])
def test_stop_releases_ephemeral_nodes(*, stops: bool, violation: str | None) -> None:
    def work(_: Any, me: str) -> None:
        client = start()
        client.Lock("/lock").acquire()
        with exclusive("the printer"):
            pass
        if stops:
            client.stop()

    assert find_violation(work, lambda client: client.create("/lock"), clients=2) == violation


@pytest.mark.slow
def test_an_ephemeral_node_outlives_a_stop_during_a_connection_loss() -> None:
    assert find_violation(restart, losses=1) == "NoFailure"


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["losses", "expiries"])
def test_a_session_that_is_left_open_expires(fault: str) -> None:
    def work(client: Any, me: str) -> None:
        try:
            client.create("/a", ephemeral=True)
        finally:
            client.restart()
        woken = client.handler.event_object()
        if client.exists("/a", watch=lambda _: woken.set()):
            woken.wait()

    assert find_violation(work, **{fault: 1}) is None


@pytest.mark.slow
@pytest.mark.parametrize(("max_tries", "violation"), [(-1, None), (1, "Deadlock")])
def test_a_limited_connection_retry_can_give_up(max_tries: int, violation: str | None) -> None:
    def work(_: Any, me: str) -> None:
        client = start(connection_retry={"max_tries": max_tries})
        with contextlib.suppress(ConnectionLoss):
            client.exists("/a")
        client._live.wait()  # noqa: SLF001 - set while connected

    assert find_violation(work, losses=1) == violation


@pytest.mark.parametrize(
    ("use", "reason"),
    [
        (lambda client: (client.create("/a", ephemeral=True), start()), "while another is in use"),
        (lambda client: (start(), client.exists("/a")), "used after another was started"),
        (lambda client: start(client_id=client.client_id), "resuming a session"),
    ],
)
def test_an_unmodeled_session_is_refused(use: Any, reason: str) -> None:
    def work(client: Any, me: str) -> None:
        use(client)

    with pytest.raises(ContractError, match=rf"test_own_clients\.py:\d+: .*{reason}"):
        check(work)
