"""Builds a model in which several clients run a user's function ``work(client, me)`` against ZooKeeper.

The names and docstrings of the transitions and properties in this module are shown to users.
"""

from __future__ import annotations

import inspect
import pickle
from functools import partial
from types import CodeType, FunctionType
from typing import TYPE_CHECKING, Any

from zabcheck import testing
from zabcheck.checker import Answer, ContractError, Id, Model, Task, because, choose, narrate, require
from zabcheck.checker.errors import locate_function
from zabcheck.model.properties import MODEL_GLOSSARY
from zabcheck.model.recipes import service
from zabcheck.model.recipes.lifecycle import summarize_client
from zabcheck.model.recipes.narration import (
    FAILURE_PREFIX,
    describe_connection_loss,
    describe_ending,
    describe_reply,
    describe_request,
    describe_response,
    format_event,
    format_request,
)
from zabcheck.model.recipes.replica import Replica, Server, answer_read
from zabcheck.model.recipes.requests import READS, WRITES, Event, Use
from zabcheck.model.recipes.service import Bounds, Client, Session, State, clients, pairs
from zabcheck.model.recipes.tree import Leader, Tree
from zabcheck.testing.kazoo.process import TIMEOUT_ERROR, Idle, KazooProcess, Turn
from zabcheck.testing.kazoo.tracked_fields import build_initial_trees, find_tracked_fields

if TYPE_CHECKING:
    from collections.abc import Callable

    Function = Callable[..., object]


NEVER_EXCLUSIVE = "no client ever enters an exclusive() block"
SETUP_REMEDY = "before() runs alone on an empty data tree, and must return without waiting for another client"


def build_kazoo_model(
    work: Function, before: Function | None = None, after: Function | None = None
) -> Model[Any]:
    """Return a model of clients that each run ``work(client, me)``.

    Args:
        work: the code of one client. It must terminate.
        before: creates the initial nodes, as ``before(client)``.
        after: checks the final nodes once all clients have ended, as ``after(client, results)``. ``results`` maps each
            client's name to the value that ``work`` returned, or to ``None`` if it ended with an error.
    """
    if work.__code__.co_flags & (inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR):
        raise ContractError(
            f"'{work.__name__}' is a coroutine or generator function, which cannot be checked",
            where=locate_function(work),
            remedy="use an ordinary blocking function",
        )
    sentence = (inspect.getdoc(work) or f"The clients run {work.__name__}(client, me)").partition("\n")[0]
    model: Model[Any] = Model(work.__name__, sentence, Bounds, MODEL_GLOSSARY)
    process = KazooProcess(work)
    tree = build_initial_trees(find_tracked_fields(work, before, after), lambda empty: empty)[0]
    if before:
        tree, task = run_in_isolation(KazooProcess(lambda client, _: before(client)), Id("c0"), tree)
        if task.place != "returned":
            raise ContractError(
                f"before() {_describe_stop(task)}", where=locate_function(before), remedy=SETUP_REMEDY
            )

    @model.initial
    def initial(scope: Bounds) -> State:
        """Return the state in which every client is connected and at its first request."""
        s = State(scope, Leader(tree), {}, scope.losses, scope.expiries, scope.resets, process)
        for c in clients(scope):
            # Rejects non-terminating code before it causes a state explosion.
            run_in_isolation(process, c, tree)
            s.clients[c] = client = Client(process.begin(c), Session(c), Server(Replica(tree.nodes)), c)
            set_task(client, client.task)
        if all(client.ended == "returned" for client in s.clients.values()):
            raise ContractError(
                f"'{work.__name__}' sends no request to ZooKeeper",
                where=locate_function(work),
                remedy="use the client that is passed as its first argument",
            )
        return s

    model.follow()(summarize_client)
    for step in (service.decide, listen, use, time_out, notice, arrive, service.reap):
        model.transition(over=clients)(step)
    for fault in (lose, service.expire, reset):
        model.transition(over=clients, fault=True)(fault)
    idle = NEVER_EXCLUSIVE if references_exclusive(work) else ""
    model.invariant(over=pairs, name="MutualExclusion", idle=idle)(is_mutually_exclusive)
    model.invariant(over=clients, name="NoFailure")(has_not_failed)
    service.must_end(model)
    if after:

        @model.invariant(name="AsExpected")
        def as_expected(s: State) -> bool | because:
            """Once all clients have finished, the assertions in after() pass."""
            if not all(client.ended for client in s.clients.values()):
                return True
            ends = {c.name: client.task.answers for c, client in s.clients.items()}
            results = {name: pickle.loads(end[0].value) if end else None for name, end in ends.items()}  # noqa: S301 - our own
            final_check = KazooProcess(lambda client, _: after(client, results))
            _, task = run_in_isolation(final_check, Id("c0"), s.leader.value)
            return task.place == "returned" or because(f"after() {_describe_stop(task)}")

    return model


def _describe_stop(task: Task) -> str:
    """Return a predicate that says why a function that ran alone did not return."""
    return describe_ending(task.place) if task.ended else f"blocks forever ({format_request(task.request)})"


def references_exclusive(work: Function) -> bool:
    """Return whether ``work``, or a function or class reachable from it by global names, refers to `exclusive`."""
    worklist: list[Any] = [work.__code__]
    seen = set()
    while worklist:
        code = worklist.pop()
        if code in seen:
            continue
        seen.add(code)
        worklist += [part for part in code.co_consts if isinstance(part, CodeType)]
        for value in (work.__globals__.get(name) for name in code.co_names):
            if value is testing or value is testing.exclusive:
                return True
            parts = vars(value).values() if isinstance(value, type) else (value,)
            worklist += [part.__code__ for part in parts if isinstance(part, FunctionType)]
    return False


def run_in_isolation(process: KazooProcess, me: Id, tree: Tree) -> tuple[Tree, Task]:
    """Run a client alone until it ends or blocks, and close its session; return the resulting tree and its task."""
    leader = Leader(tree)
    task, seen = process.begin(me), set()
    while not task.ended and (task.place, leader.value) not in seen:
        seen.add((task.place, leader.value))
        request = task.request
        if isinstance(request, Turn):
            task = process.resume(task, Answer(request.threads[0]), me)
        elif isinstance(request, WRITES):
            task = process.resume(task, Answer((leader.decide(Session(me), request).answer,)), me)
        elif isinstance(request, READS):
            task = process.resume(task, Answer((answer_read(leader.nodes, request),)), me)
        elif isinstance(request, Use):
            task = process.resume(task, Answer((Answer(),)), me)
    leader.end(Session(me))
    return leader.value, task


def set_task(client: Client, task: Any) -> None:
    """Store a client's new task and the resources that it holds; disconnect the client if the task has ended."""
    client.task = task
    client.beliefs = frozenset() if task.ended else task.beliefs
    if task.ended:
        client.ended = task.place
        client.server.discard()


def resume_client(s: State, client: Client, *messages: Answer) -> None:
    """Deliver ``messages`` and run the client until it blocks, choosing nondeterministically among runnable threads."""
    task = client.task
    if messages:
        task = s.process.resume(task, Answer(messages), client.name)
    while isinstance(task.request, Turn) and not task.ended:
        task = s.process.resume(task, Answer(choose(task.request.threads)), client.name)
    set_task(client, task)


def listen(s: State, c: Id, *then: Answer) -> None:
    """A client receives a response or a watch event, and possibly a further event before its threads run."""
    client = s.clients[c]
    request, server = client.task.request, client.server
    require(not client.ended)
    if isinstance(request, Turn):
        resume_client(s, client)
        return
    messages: tuple[Answer, ...] = ()
    if client.asked:
        reply, events = server.answer_write()
        client.asked = False
        narrate(partial(describe_reply, c, request, reply))
        messages = (*map(Answer, events), reply)
    elif isinstance(request, READS):
        reply, events = server.read(client.session, request)
        client.late = None
        narrate(partial(_describe_read, c, request, reply, server))
        messages = (*map(Answer, events), reply)
    else:
        require(isinstance(request, Idle))
    if not messages or (not then and choose((False, True))):
        messages += tuple(map(Answer, server.take_events(client.session)))
    for event in (message.value for message in messages if isinstance(message.value, Event)):
        narrate(partial("{} receives {}".format, c, format_event(event)))
    resume_client(s, client, *messages, *then)


def _describe_read(c: Id, request: Any, reply: Answer, server: Server) -> str:
    return (
        f"{describe_request(c, request)}: {describe_response(reply, request)}{server.describe_lag(request)}"
    )


def use(s: State, c: Id) -> None:
    """A client continues inside an exclusive() block."""
    client = s.clients[c]
    require(not client.ended and isinstance(client.task.request, Use))
    narrate(lambda: describe_request(c, client.task.request))
    resume_client(s, client, Answer())


def time_out(s: State, c: Id) -> None:
    """A client's wait times out."""
    client = s.clients[c]
    require(isinstance(client.task.request, Idle))
    thread = choose(client.task.request.timed)
    narrate(lambda: f"a wait of {c} times out")
    resume_client(s, client, Answer(thread, TIMEOUT_ERROR))


def lose(s: State, c: Id) -> None:
    """A client loses its connection, possibly after a response that its threads have not yet processed."""
    require(s.losses)
    client = s.clients[c]
    require(not client.ended and not isinstance(client.task.request, (Use, Turn)))
    s.losses -= 1
    loss = Answer(error="ConnectionLoss")
    if choose((False, True)):
        listen(s, c, loss)
        client.server.disconnect()
        narrate(lambda: f"{c} loses its connection and its watches before its threads run")
        return
    task: Any = client.task
    request = task.request
    narrate(lambda: describe_connection_loss(c, request))
    writes = [pending for pending in task.under_way[client.asked :] if isinstance(pending, WRITES)]
    client.late = (client.session, *writes) if writes else None
    client.asked = False
    client.server.disconnect()
    resume_client(s, client, loss)


def arrive(s: State, c: Id) -> None:
    """The oldest write that was in flight during a connection loss reaches the leader."""
    client = s.clients[c]
    require(client.late is not None)
    session, first, *more = client.late
    client.late = (session, first)
    service.arrive(s, c)
    client.late = (session, *more) if more else None


def notice(s: State, c: Id) -> None:
    """A client learns that its session has expired, and opens a new one."""
    client = s.clients[c]
    require(not isinstance(client.task.request, Turn))
    service.notice(s, c)
    resume_client(s, client)


def reset(s: State, c: Id) -> None:
    """A client abandons its session on a local timeout and opens a new one, while the old session stays alive."""
    client = s.clients[c]
    require(not isinstance(client.task.request, Turn))
    service.reset(s, c)
    resume_client(s, client)


def is_mutually_exclusive(s: State, a: Id, b: Id) -> bool | because:
    """No two clients with open sessions are in conflicting exclusive() blocks."""
    first, second = s.clients[a], s.clients[b]
    if not (first.beliefs and second.beliefs and first.open and second.open):
        return True
    for resource, shared in first.beliefs:
        for other_resource, also_shared in second.beliefs:
            if resource == other_resource and not (shared and also_shared):
                return because(f"{a} and {b} both hold {resource}")
    return True


def has_not_failed(s: State, c: Id) -> bool | because:
    """No client raises an exception, other than a connection loss, session expiry or timeout."""
    ended = s.clients[c].ended
    return not ended.startswith(FAILURE_PREFIX) or because(f"{c} {describe_ending(ended)}")
