"""The state and transitions of a model of kazoo clients.

A client's threads, its connection and ZooKeeper take separate steps, so a thread can be arbitrarily slow. A step runs
a thread at once only if nothing else could happen to its client first; a fault there is a variant of the step.

The names and docstrings of the transitions are shown to users.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Answer, Id, Task, choose, narrate, option, optional, require
from zabcheck.checker.dsl.report_data import ImportantNarration
from zabcheck.model.recipes.narration import (
    CRASHED,
    describe_connection_loss,
    describe_reply,
    describe_request,
    describe_response,
    describe_write,
    format_event,
    format_request,
)
from zabcheck.model.recipes.requests import READS, WRITES, Event
from zabcheck.model.recipes.service import (
    Bounds,
    Client,
    Session,
    State,
    abandon_session,
    clients,
    end_abandoned_session,
    end_current_session,
)
from zabcheck.model.recipes.znodes import get_setting, record_setting
from zabcheck.testing.kazoo.tasks import (
    CHOICE,
    CONNECTED,
    CONTINUE,
    DISCONNECT,
    EXPIRE,
    IN_LISTENER,
    LOST,
    RECONNECT,
    RUN,
    SUSPENDED,
    TIMEOUT_ERROR,
    Choice,
    Running,
    Section,
)

if TYPE_CHECKING:
    from zabcheck.model.recipes.tree import Change, Leader

# Fairness is per transition instance, so each thread has its own. Threads beyond this number share instances.
THREAD_SLOTS = 8


@dataclass(frozen=True)
class KazooBounds(Bounds):
    """The number of clients and the fault budgets."""

    request_timeouts: int = option(1, "maximum number of timeouts while waiting for a response", minimum=0)
    crashes: int = option(0, "maximum number of clients whose process stops without any cleanup", minimum=0)


@dataclass
class ClientState(Client):
    """A kazoo client. The added fields repeat parts of its task, so that guards need not read all of it.

    ``asked`` counts the outstanding writes that the leader has processed. ``ended`` is set while the function has ended
    and the client is idle; its watches and daemon threads can still wake it, until it is ``stopped``.
    """

    task: Any
    beliefs: frozenset[Any] = frozenset()  # (resource, is shared) for each open exclusive() block
    asked: int = 0  # type: ignore[assignment] # a recipe has at most one
    runnable: tuple[str, ...] = ()
    timed: tuple[str, ...] = ()
    sections: tuple[Section, ...] = ()
    phase: str = CONNECTED
    stopped: bool = False


@dataclass
class KazooState(State):
    """The leader's tree, the clients and the remaining fault budgets."""

    clients: dict[Id, ClientState]  # type: ignore[assignment] # never used as a recipe's state
    request_timeouts: int = 0
    crashes: int = optional()


def list_thread_slots(scope: Bounds) -> list[tuple[Id, int]]:
    """Return each client with each thread number up to `THREAD_SLOTS`."""
    return [(c, number + 1) for c in clients(scope) for number in range(THREAD_SLOTS)]


def list_crashable_clients(scope: KazooBounds) -> tuple[Id, ...]:
    """Return the clients, or none if the scope has no crashes."""
    return clients(scope) if scope.crashes else ()


def _choose_thread(names: Iterable[str], slot: int) -> str:
    return choose([name for name in names if (int(name.rpartition(" ")[2]) - slot) % THREAD_SLOTS == 0])


def format_origin(where: str) -> str:
    """Return a suffix that gives a source line by its file name, or "" if there is no line."""
    return f" ({Path(where).name})" if where else ""


def set_task(client: ClientState, task: Any) -> None:
    """Store a client's new task, and the fields that repeat parts of it."""
    client.task = task
    running = Running(None, None, final=task) if task.ended else task
    client.runnable = running.runnable
    client.timed = tuple(timer.thread for timer in running.timers if not timer.awaits_response)
    client.sections = running.sections
    client.beliefs = frozenset((section.resource, int(section.shared)) for section in running.sections)
    client.phase = running.phase
    client.ended = running.final.place if running.final and not running.is_busy else ""
    if task.ended:
        client.stopped = True
        client.asked = 0
        client.server.discard()


def list_options(choice: Choice, leader: Leader) -> list[tuple[int, str]]:
    """Return the possible answers to a choice, each with its text for the trace or ""."""
    if not choice.settings:
        return [(index, text if choice.subject else "") for index, text in enumerate(choice.options)]
    fixed = leader.view(get_setting, choice.subject)
    return list(zip(choice.settings, choice.options, strict=True)) if fixed is None else [(fixed, "")]


def select_option(choice: Choice, leader: Leader, value: int) -> Answer:
    """Return the message that answers a choice. The choice of a setting binds all clients."""
    if choice.settings:
        leader.apply(record_setting, choice.subject, value)
    return Answer(value, CHOICE)


def resume_client(s: KazooState, client: ClientState, *messages: Answer) -> None:
    """Deliver ``messages`` to a client, and make the choices that its code then asks for."""
    is_switch = messages[0].error == RUN
    task = s.process.resume(client.task, messages[0] if is_switch else Answer(messages), client.name)
    while isinstance(choice := task.request, Choice):
        value, text = choose(list_options(choice, s.leader))
        if text:
            narrate(partial("{}: {} {}".format, client.name, choice.subject, text))
        task = s.process.resume(task, select_option(choice, s.leader, value), client.name)
    set_task(client, task)


def commit(s: KazooState, change: Change, asked: ClientState | None = None) -> None:
    """Queue a transaction at every client's server. Only the requesting client, ``asked``, gets the response."""
    without_answer = replace(change, answer=None)
    for client in s.clients.values():
        if client is asked:
            client.server.commit(change)
        elif change.matters and not client.stopped:
            client.server.commit(without_answer)


def _get_connected(s: KazooState, c: Id) -> ClientState:
    """Return a client; disable the step unless it is connected and can still act."""
    client = s.clients[c]
    require(not client.stopped and client.phase == CONNECTED)
    return client


def _list_write_positions(requests: tuple[Any, ...]) -> list[int]:
    return [position for position, request in enumerate(requests) if isinstance(request, WRITES)]


def _count_processed(requests: tuple[Any, ...], asked: int) -> int:
    """Return the number of requests up to the last write that the leader has processed."""
    return max(_list_write_positions(requests)[:asked], default=-1) + 1


def decide(s: KazooState, c: Id) -> None:
    """The leader commits or rejects a client's next write, even if earlier responses are still in transit."""
    client = _get_connected(s, c)
    require(client.open)
    task = client.task
    position = choose(_list_write_positions(task.under_way)[client.asked :][:1])
    client.asked += 1
    change = s.leader.decide(client.session, task.under_way[position])
    narrate(
        lambda: describe_write(c, task.under_way[position], change) + format_origin(task.origins[position])
    )
    commit(s, change, client)


def _narrate_events(c: Id, events: tuple[Event, ...]) -> tuple[Answer, ...]:
    for event in events:
        narrate(partial("{} receives {}".format, c, format_event(event)))
    return tuple(map(Answer, events))


def _take_read_response(client: ClientState, *, latest: bool = False) -> tuple[Answer, ...]:
    """Return the response to the oldest request, which must be a read, after the watch events that precede it."""
    c, task, server = client.name, client.task, client.server
    require(bool(task.under_way) and isinstance(request := task.under_way[0], READS))
    reply, events = server.read(client.session, request, latest=latest)
    messages = _narrate_events(c, events)
    narrate(
        lambda: (
            f"{describe_request(c, request)}{format_origin(task.origins[0])}: "
            f"{describe_response(reply, request)}{server.describe_lag(request)}"
        )
    )
    return (*messages, reply)


def _take_write_response(client: ClientState) -> tuple[Answer, ...]:
    """Return the response to the oldest request, which must be a processed write, after the events that precede it."""
    require(client.asked > 0 and isinstance(request := client.task.under_way[0], WRITES))
    reply, events = client.server.answer_write()
    client.asked -= 1
    messages = _narrate_events(client.name, events)
    narrate(partial(describe_reply, client.name, request, reply))
    return (*messages, reply)


def _take_events(client: ClientState) -> tuple[Answer, ...]:
    return _narrate_events(client.name, client.server.take_events(client.session))


def read(s: KazooState, c: Id) -> None:
    """A client's server answers a read, possibly from a stale state."""
    client = _get_connected(s, c)
    resume_client(s, client, *_take_read_response(client))


def read_latest(s: KazooState, c: Id) -> None:
    """A lagging server catches up and answers a read. A client that polls cannot get stale responses forever."""
    client = _get_connected(s, c)
    resume_client(s, client, *_take_read_response(client, latest=True))


def answer(s: KazooState, c: Id) -> None:
    """A client receives the response to a write."""
    client = _get_connected(s, c)
    resume_client(s, client, *_take_write_response(client))


def listen(s: KazooState, c: Id) -> None:
    """A client receives a watch event."""
    client = _get_connected(s, c)
    resume_client(s, client, *_take_events(client))


def run(s: KazooState, c: Id, thread: int) -> None:
    """One of a client's threads runs until it blocks."""
    client = s.clients[c]
    name = _choose_thread(client.runnable, thread)
    narrate(partial(_describe_run, s, c, name))
    resume_client(s, client, Answer(name, RUN))


def _describe_run(s: KazooState, c: Id, thread: str) -> str:
    process: Any = s.process
    stores = process.list_stores(s.clients[c].task, thread, c)
    sentence = f"{c} runs {thread}"
    return ImportantNarration(f"{sentence}, which sets {' and '.join(stores)}") if stores else sentence


def use(s: KazooState, c: Id) -> None:
    """A client continues inside an exclusive() block."""
    client = s.clients[c]
    require(bool(client.sections))
    name = choose(client.task.entering)
    section = [section for section in client.sections if section.thread == name][-1]
    narrate(lambda: f"{c} uses {section.resource}{format_origin(section.where)}")
    resume_client(s, client, Answer(name, CONTINUE))


def time_out(s: KazooState, c: Id, thread: int) -> None:
    """A client's sleep ends, or its wait times out."""
    client = s.clients[c]
    name = _choose_thread(client.timed, thread)
    timer = next(timer for timer in client.task.timers if timer.thread == name)
    action = "wakes from a sleep" if timer.is_sleep else "times out in a wait"
    narrate(lambda: f"{c} {action}{format_origin(timer.where)}")
    resume_client(s, client, Answer(name, TIMEOUT_ERROR))


def time_out_request(s: KazooState, c: Id) -> None:
    """A client's wait for a response times out. The request stays outstanding."""
    client = s.clients[c]
    require(not client.stopped)
    timer = choose([timer for timer in client.task.timers if timer.awaits_response])
    require(s.request_timeouts)
    s.request_timeouts -= 1
    narrate(lambda: f"{c} times out waiting for a response{format_origin(timer.where)}")
    resume_client(s, client, Answer(timer.thread, TIMEOUT_ERROR))


def _disconnect(s: KazooState, client: ClientState, *, may_arrive: bool) -> None:
    """Break a client's connection: after a message that no thread has processed, or before or during a request.

    With ``may_arrive``, the writes in flight can still reach the leader.
    """
    c, task = client.name, client.task
    take = choose((None, _take_read_response, _take_write_response, _take_events))
    messages = take(client) if take else ()
    answered = take in (_take_read_response, _take_write_response)
    requests, origins = task.under_way[answered:], task.origins[answered:]
    processed = _count_processed(requests, client.asked)
    unsent = choose(range(min(task.retractable, len(requests) - processed) + 1))
    sent = len(requests) - unsent
    if sent:
        narrate(lambda: describe_connection_loss(c, requests[0]) + format_origin(origins[0]))
    elif unsent:
        narrate(lambda: f"{c} loses its connection just before its next request{format_origin(origins[0])}")
    else:
        narrate(lambda: describe_connection_loss(c, None))
    if may_arrive and (
        writes := [request for request in requests[processed:sent] if isinstance(request, WRITES)]
    ):
        client.late = (client.session, *writes)
    client.asked = 0
    client.server.disconnect()
    resume_client(s, client, *messages, Answer(unsent, DISCONNECT))


def lose(s: KazooState, c: Id) -> None:
    """A client loses its connection and its watches. Its threads can run while it is suspended."""
    require(s.losses)
    client = _get_connected(s, c)
    require(client.open and not client.ended)
    s.losses -= 1
    _disconnect(s, client, may_arrive=True)


def notice(s: KazooState, c: Id) -> None:
    """A client whose session has expired loses its connection."""
    require(not s.clients[c].open)
    _disconnect(s, _get_connected(s, c), may_arrive=False)


def reconnect(s: KazooState, c: Id) -> None:
    """A suspended client resumes its session or learns that it has expired; then it opens a new one."""
    client = s.clients[c]
    require(client.phase in (SUSPENDED, LOST))
    if client.open and client.task.has_abandoned_session:
        require(client.old is None)
        client.old, client.open = client.session, False
        narrate(lambda: f"{c} is closed while disconnected, and leaves session {client.old} to expire")
        resume_client(s, client, Answer(None, EXPIRE))
        return
    if client.late is not None and client.late[0] != client.old:
        client.late = None
    if client.open:
        narrate(lambda: f"{c} reconnects")
        resume_client(s, client, Answer(False, RECONNECT))
    elif client.phase == SUSPENDED:
        narrate(lambda: f"{c} learns that session {client.session} has expired")
        resume_client(s, client, Answer(None, EXPIRE))
    else:
        rejects = bool(client.task.under_way) and choose((False, True))
        client.session = Session(c, client.session.number + 1)
        client.open = True
        client.server.start_session()
        narrate(lambda: f"{c} {'fails its queued requests and ' * rejects}opens a new session")
        resume_client(s, client, Answer(rejects, RECONNECT))


def arrive(s: KazooState, c: Id) -> None:
    """The oldest write that was in flight during a connection loss reaches the leader."""
    client = s.clients[c]
    require(client.late is not None)
    session, request, *more = client.late
    require(session == client.old or (session == client.session and client.open))
    client.late = (session, *more) if more else None
    change = s.leader.decide(session, request)
    narrate(lambda: f"a delayed write reaches the leader: {describe_write(c, request, change)}")
    commit(s, change)


def expire(s: KazooState, c: Id) -> None:
    """The leader expires a session before the client notices."""
    commit(s, end_current_session(s, c))


def reset(s: KazooState, c: Id) -> None:
    """A client abandons its session on a local timeout and opens a new one, while the old session stays alive."""
    abandon_session(s, c)
    client = _get_connected(s, c)
    narrate(lambda: f"{c} abandons its live session {client.old}")
    _disconnect(s, client, may_arrive=True)


def reap(s: KazooState, c: Id) -> None:
    """The leader expires an abandoned session."""
    commit(s, end_abandoned_session(s, c))


def crash(s: KazooState, c: Id) -> None:
    """A client's process stops and runs no cleanup. Its session stays open for now."""
    # Other clients cannot tell a crashed client from a slow one. So a write that reaches the leader after the crash
    # is explored as one that reaches it just before. A crash of a client that has finished, has lost its session, is
    # in a listener or only waits for an event is explored as an earlier crash. So a deadlocked state stays terminal.
    require(s.crashes)
    client = s.clients[c]
    require(client.open and not client.ended and client.phase != IN_LISTENER)
    require(client.task.is_busy or client.task.timers)
    s.crashes -= 1
    narrate(lambda: f"{c} crashes{_describe_crash_point(client)}")
    set_task(client, Task(None, CRASHED))


def _describe_crash_point(client: ClientState) -> str:
    """Return a suffix that says which resources a client holds, and what it was about to do."""
    task = client.task
    held = " and ".join(dict.fromkeys(section.resource for section in task.sections))
    text = held and f" while it holds {held}"
    if (position := _count_processed(task.under_way, client.asked)) < len(task.under_way):
        text += f"{',' * bool(held)} before it can {format_request(task.under_way[position])}"
        return text + format_origin(task.origins[position])
    if task.under_way:
        text += f"{',' * bool(held)} with no response to its request to {format_request(task.under_way[-1])}"
        return text + format_origin(task.origins[-1])
    places = (*task.sections[::-1], *task.timers, task.request)
    return text + format_origin(getattr(places[0], "where", ""))


def expire_crashed(s: KazooState, c: Id) -> None:
    """The leader expires the session of a crashed client. This is no fault, and it happens eventually."""
    client = s.clients[c]
    require(client.ended == CRASHED and client.open)
    client.open = False
    change = s.leader.end(client.session)
    narrate(lambda: f"the leader expires the session of the crashed client {c}{change.loss}")
    commit(s, change)
