"""Connects every `KazooClient` that the checked code creates to the model.

kazoo's own `start`, `stop`, `close` and `restart` run, with the client's own class, handler and listeners. Only its
``ConnectionHandler`` is replaced, including a subclass that the application has installed.
"""

from functools import wraps
from typing import Any, NoReturn

from kazoo.client import KazooClient
from kazoo.handlers.threading import SequentialThreadingHandler

from zabcheck.testing.kazoo.connection import ModelSocket, OrderedSet
from zabcheck.testing.kazoo.scheduler import UnexplorableCode, get_scheduler
from zabcheck.testing.kazoo.synchronization import Event, Queue

_initialize = KazooClient.__init__
_start_async = KazooClient.start_async
_spawn = SequentialThreadingHandler.spawn
_stop = SequentialThreadingHandler.stop
_create_thread_worker = SequentialThreadingHandler._create_thread_worker


@wraps(_initialize)
def _initialize_client(client: Any, *arguments: Any, **keywords: Any) -> None:
    _initialize(client, *arguments, **keywords)
    client.state_listeners = OrderedSet()
    client._connection = ModelSocket(client)


def _start_client(client: Any) -> Any:
    """Replace `KazooClient.start_async`: refuse the options that the model lacks."""
    if not isinstance(client.handler, SequentialThreadingHandler):
        raise UnexplorableCode(
            f"the handler {type(client.handler).__name__} is not supported",
            "use kazoo's SequentialThreadingHandler, or a subclass",
        )
    is_attached = isinstance(client._connection, ModelSocket)
    if not isinstance(client._live, Event) or not (is_attached or client._stopped.is_set()):
        raise UnexplorableCode(
            "this KazooClient belongs to code outside the checked function",
            "create and start it inside the function, or use the client that is passed to the function",
        )
    if client._stopped.is_set() and client._session_id is not None:
        raise UnexplorableCode("resuming a session is not modeled", "pass no client_id to KazooClient")
    # The client or its handler may have been created at import. The replay's end undoes these changes.
    if not is_attached:
        client._connection = ModelSocket(client)
    if not isinstance(client.state_listeners, OrderedSet):
        client.state_listeners = OrderedSet(sorted(client.state_listeners, key=_get_callable_name))
    if not isinstance(client.handler.callback_queue, Queue):
        client.handler.callback_queue, client.handler.completion_queue = Queue(), Queue()
    return _start_async(client)


def _get_callable_name(listener: Any) -> str:
    return str(getattr(listener, "__qualname__", type(listener).__qualname__))


def _create_worker(handler: Any, queue: Queue) -> Any:
    """Start one of the handler's workers as if it were already waiting, which saves a scheduling decision."""
    worker = _create_thread_worker(handler, queue)
    scheduler = get_scheduler()
    thread = scheduler.threads[-1]
    thread.wake_condition = queue.has_items
    # An application's spawn() may wrap the worker in frames that hold state.
    if handler.spawn == scheduler.spawn or getattr(handler.spawn, "__func__", None) is _spawn:
        thread.idle_condition = queue.has_items
    return worker


def _stop_handler(handler: Any) -> None:
    """Stop a handler. Idle workers stay blocked instead of ending, which saves the interleavings of their exits."""
    scheduler, queues = get_scheduler(), (handler.completion_queue, handler.callback_queue)
    conditions = [queue.has_items for queue in queues if isinstance(queue, Queue) and queue.empty()]
    idle = [t for t in scheduler.list_live() if t.wake_condition in conditions and t is not scheduler.current]
    if len(idle) == len(handler._workers):
        handler._workers.clear()
        for thread in idle:
            thread.wake_condition = bool  # always false
    _stop(handler)


def _refuse_command(*_: object, **__: object) -> NoReturn:
    raise UnexplorableCode(
        "four-letter commands, which command() and server_version() send, are not modeled",
        "turn off the application's version check, or replace the method with a stub",
    )


PATCHES: list[tuple[Any, str, Any]] = [
    (KazooClient, "__init__", _initialize_client),
    (KazooClient, "start_async", _start_client),
    (KazooClient, "command", _refuse_command),
    (SequentialThreadingHandler, "queue_impl", Queue),
    (SequentialThreadingHandler, "_create_thread_worker", _create_worker),
    (SequentialThreadingHandler, "stop", _stop_handler),
]
