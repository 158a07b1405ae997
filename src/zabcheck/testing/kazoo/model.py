"""Builds a model in which several clients run a user's function ``work(client, me)`` against ZooKeeper.

The names and docstrings of the properties in this module are shown to users.

A crashed client's write in flight may or may not be applied. Its ephemeral znodes remain until its session expires,
which does not count toward ``--expiries``.

``sys.exit(0)`` acts like ``return``, and any other exit status violates ``NoFailure``. A connection state listener must
not exit at all. While a listener blocks, its client sends and receives nothing.
"""

import inspect
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from functools import cache, partial
from itertools import product
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Answer, ContractError, Id, Model, Task, because
from zabcheck.checker.dsl.report_data import Remark, RemarkKind
from zabcheck.checker.errors import locate_function
from zabcheck.model.properties import MODEL_GLOSSARY
from zabcheck.model.recipes import service
from zabcheck.model.recipes.lifecycle import summarize_client
from zabcheck.model.recipes.narration import CRASHED, FAILURE_PREFIX, describe_ending, format_request
from zabcheck.model.recipes.replica import Replica, Server, answer_read
from zabcheck.model.recipes.requests import WRITES
from zabcheck.model.recipes.service import Session, clients
from zabcheck.model.recipes.tree import Leader, Tree
from zabcheck.testing.kazoo.assumptions import (
    ASSUMPTIONS,
    CRASH_ASSUMPTION,
    FAULT_ASSUMPTION,
    MINOR_ASSUMPTIONS,
    NO_CRASHES,
)
from zabcheck.testing.kazoo.exclusion import (
    is_exclusive_across_expiry,
    is_mutually_exclusive,
    list_client_pairs,
    references_exclusive,
)
from zabcheck.testing.kazoo.module_state import ModuleState
from zabcheck.testing.kazoo.patches import list_assumptions
from zabcheck.testing.kazoo.process import KazooProcess
from zabcheck.testing.kazoo.results import ReturningProcess, get_final_task
from zabcheck.testing.kazoo.signatures import require_hook_signatures
from zabcheck.testing.kazoo.source_lines import is_installed
from zabcheck.testing.kazoo.tasks import CHOICE, CONTINUE, RUN, TIMEOUT_ERROR, Choice
from zabcheck.testing.kazoo.tracked_fields import (
    build_initial_tree,
    find_tracked_fields,
    list_stat_assumptions,
)
from zabcheck.testing.kazoo.transitions import (
    ClientState,
    KazooBounds,
    KazooState,
    answer,
    arrive,
    crash,
    decide,
    expire,
    expire_crashed,
    list_crashable_clients,
    list_options,
    list_thread_slots,
    listen,
    lose,
    notice,
    read,
    read_latest,
    reap,
    reconnect,
    reset,
    run,
    select_option,
    set_task,
    time_out,
    time_out_request,
    use,
)
from zabcheck.testing.kazoo_release import require_supported_kazoo

if TYPE_CHECKING:
    Function = Callable[..., object]


NEVER_EXCLUSIVE = "no client ever enters an exclusive() block"
SETUP_REMEDY = "before() runs alone on an empty data tree, and must return without waiting for another client"
OPEN_SESSIONS_ONLY = (
    "MutualExclusion applies only to clients whose sessions are open; "
    "`--property ExclusionAcrossExpiry` includes a holder whose session has expired"
)

# The steps that a counterexample's summary always shows: all but thread switches and responses to writes.
SUMMARIZED_STEPS = (
    *(decide, read, read_latest, listen, arrive, time_out, notice, reconnect, reap, expire_crashed),
    *(lose, expire, reset, time_out_request, crash),
)

# A client that runs alone is blocked once it has been in one state this often, which lets each thread take turns.
MAX_VISITS = 16


def build_kazoo_model(
    work: Function, before: Function | None = None, after: Function | None = None
) -> Model[Any]:
    """Return a model of clients that each run ``work(client, me)``.

    Args:
        work: the code of one client. It must terminate.
        before: creates the initial nodes, as ``before(client)``.
        after: checks the final nodes once all clients have ended, as ``after(client, results)``. ``results`` maps each
            client's name to the value that ``work`` returned, or to ``None`` if it ended with an error or crashed.
    """
    require_supported_kazoo()
    if work.__code__.co_flags & (inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR):
        raise ContractError(
            f"'{work.__name__}' is a coroutine or generator function, which cannot be checked",
            where=locate_function(work),
            remedy="use an ordinary blocking function",
        )
    require_hook_signatures(before, after)
    sentence = (inspect.getdoc(work) or f"The clients run {work.__name__}(client, me)").partition("\n")[0]
    model: Model[Any] = Model(work.__name__, sentence, KazooBounds, MODEL_GLOSSARY)
    modules = ModuleState(work, before, after)
    process = ReturningProcess(work, modules)
    setup = before and KazooProcess(lambda client, _: before(client), modules)

    def set_up(tree: Tree) -> Tree:
        if before and setup:
            tree, task = run_in_isolation(setup, Id("c0"), tree)
            if task.place != "returned":
                raise ContractError(
                    f"before() {_describe_stop(task)}", where=locate_function(before), remedy=SETUP_REMEDY
                )
        return tree

    named_fields = find_tracked_fields(work, before, after)
    build_initial_tree(named_fields, set_up)  # reports an error in before() when the model is loaded

    @cache
    def get_initial_tree() -> Tree:
        return build_initial_tree(named_fields, set_up, partial(run_in_isolation, process, Id("c1")))

    @model.initial
    def initial(scope: KazooBounds) -> Iterator[KazooState]:
        """Yield the states in which every client is connected and at its first request."""
        tree = get_initial_tree()
        for c in clients(scope):
            # Rejects non-terminating code before it causes a state explosion.
            run_in_isolation(process, c, tree)
        first_tasks = [list(_resolve_choices(process, c, process.begin(c))) for c in clients(scope)]
        if all(task.place == "returned" for tasks in first_tasks for task in tasks):
            raise ContractError(
                f"'{work.__name__}' sends no request to ZooKeeper",
                where=locate_function(work),
                remedy="use the client that is passed as its first argument",
            )
        for tasks in product(*first_tasks):
            s = KazooState(scope, Leader(tree), {}, scope.losses, scope.expiries, scope.resets, process)
            s.request_timeouts = scope.request_timeouts
            if scope.crashes:
                s.crashes = scope.crashes
            for c, task in zip(clients(scope), tasks, strict=True):
                s.clients[c] = client = ClientState(task, Session(c), Server(Replica(tree.nodes)), c)
                set_task(client, task)
            yield s

    model.locate_violation = partial(_locate_violation, process, after)
    _declare_transitions(model)
    _declare_properties(model, work, get_initial_tree)
    if after:

        @model.invariant(name="AsExpected")
        def as_expected(s: KazooState) -> bool | because:
            """Once all clients have finished or crashed, the assertions in after() pass."""
            if not all(map(_is_settled, s.clients.values())):
                return True
            ends = {c.name: get_final_task(client.task) for c, client in s.clients.items()}
            results = {name: process.load_result(end) if end.answers else None for name, end in ends.items()}
            final_check = ReturningProcess(lambda client, _: after(client, results), modules)
            for _, task in _list_isolated_runs(final_check, Id("c0"), s.leader.value):
                if task.place != "returned":
                    return because(f"after() {_describe_stop(task)}")
                if final_check.load_result(task) is False:
                    return because("after() returned False")
            return True

    return model


def _declare_transitions(model: Model[Any]) -> None:
    model.expects_unfired_transitions = True
    model.follow(always=[step.__name__ for step in SUMMARIZED_STEPS])(summarize_client)
    for step in (decide, read, answer, listen, use, notice, reconnect, arrive, reap):
        model.transition(over=clients)(step)
    model.transition(over=clients, fair="strongly")(read_latest)
    for thread_step in (run, time_out):
        model.transition(over=list_thread_slots)(thread_step)
    for fault in (lose, expire, reset, time_out_request):
        model.transition(over=clients, fault=True)(fault)
    model.transition(over=list_crashable_clients, fault=True)(crash)
    model.transition(over=list_crashable_clients)(expire_crashed)


def _declare_properties(model: Model[Any], work: Function, get_tree: Callable[[], Tree]) -> None:
    has_blocks = references_exclusive(work)
    # NoFailure reads how a client has ended, which never changes in an endless loop. Every step tests it nonetheless.
    model.unused_properties = ("NoFailure",) if has_blocks else ("NoFailure", "MutualExclusion")
    model.invariant(over=list_client_pairs, name="MutualExclusion", idle=NEVER_EXCLUSIVE * has_blocks)(
        is_mutually_exclusive
    )
    model.invariant(over=list_client_pairs, name="ExclusionAcrossExpiry", idle=NEVER_EXCLUSIVE, opt_in=True)(
        is_exclusive_across_expiry
    )
    model.invariant(over=clients, name="NoFailure")(has_not_failed)
    model.final(service.nobody_waits)
    model.eventually(over=clients, name="EverybodyDone")(has_finished)
    model.goal(name="AllReturn")(service.all_return)

    @model.pass_remarks
    def list_limits(scope: KazooBounds, selected: tuple[str, ...]) -> Iterator[Remark]:
        if "ExclusionAcrossExpiry" in selected:
            if not (scope.expiries or scope.resets):
                yield Remark(RemarkKind.WARNING, "no session expires with --expiries 0")
        elif not selected or "MutualExclusion" in selected:
            yield Remark(RemarkKind.ASSUMPTION, OPEN_SESSIONS_ONLY)
        if has_blocks and scope.clients == 1:
            yield Remark(
                RemarkKind.WARNING, "with --clients 1, only threads can conflict in exclusive() blocks"
            )
        if scope.losses or scope.expiries or scope.resets:
            yield Remark(RemarkKind.ASSUMPTION, FAULT_ASSUMPTION)
        if scope.crashes:
            yield Remark(RemarkKind.ASSUMPTION, CRASH_ASSUMPTION)
        else:
            yield Remark(RemarkKind.NOT_COVERED, NO_CRASHES)
        for text in ASSUMPTIONS:
            yield Remark(RemarkKind.ASSUMPTION, text)
        for text in (*MINOR_ASSUMPTIONS, *list_stat_assumptions(get_tree()), *list_assumptions()):
            yield Remark(RemarkKind.MINOR_ASSUMPTION, text)


def _locate_violation(
    process: KazooProcess, after: Function | None, s: KazooState, name: str, arguments: Collection[str]
) -> list[str]:
    """Return the lines at which the property's clients fail, hold a resource or wait, and then their function's."""
    lines = [locate_function(inspect.unwrap(after))] if after and name == "AsExpected" else []
    for client in (client for c, client in s.clients.items() if not arguments or c.name in arguments):
        if client.ended:
            lines.append(process.failure_lines.get(client.ended, ""))
        elif name in ("MutualExclusion", "ExclusionAcrossExpiry"):
            lines += [section.where for section in reversed(client.sections)]
        else:
            lines += [getattr(client.task.request, "where", ""), *client.task.origins]
    own_lines = [line for line in lines if line and not is_installed(line)]
    return [*own_lines, locate_function(inspect.unwrap(process.function))]


def _is_settled(client: ClientState) -> bool:
    """Return whether a client has finished, or has crashed and its sessions have expired."""
    if client.ended == CRASHED:
        return not client.open and client.old is None
    return bool(client.ended)


def _describe_stop(task: Task) -> str:
    """Return a predicate that says why a function that ran alone did not return."""
    return describe_ending(task.place) if task.ended else f"blocks forever ({format_request(task.request)})"


def _resolve_choices(process: KazooProcess, me: Id, task: Task) -> Iterator[Task]:
    """Yield the task after each way to answer the choices that the client asks for next."""
    if not isinstance(task.request, Choice):
        yield task
        return
    for index in range(len(task.request.options)):
        yield from _resolve_choices(process, me, process.resume(task, Answer(index, CHOICE), me))


def run_in_isolation(process: KazooProcess, me: Id, tree: Tree) -> tuple[Tree, Task]:
    """Run a client alone until it ends or blocks, and close its session; return the resulting tree and its task."""
    return next(_list_isolated_runs(process, me, tree))


def _list_isolated_runs(process: KazooProcess, me: Id, tree: Tree) -> Iterator[tuple[Tree, Task]]:
    """Yield the result of `run_in_isolation` for each combination of the client's choices, depth first."""
    task: Any
    visits: Counter[Any] = Counter()
    branches: list[tuple[Tree, Any, Answer | None]] = [(tree, process.begin(me), None)]
    while branches:
        tree, task, message = branches.pop()
        leader, own_visits = Leader(tree), Counter[Any]()
        while True:
            task = process.resume(task, message, me) if message else task
            key = (task.place, leader.value)
            if task.ended or (task.final and not task.is_busy) or own_visits[key] == MAX_VISITS:
                break
            if isinstance(task.request, Choice) and not visits[key]:
                for value, _ in list_options(task.request, leader)[:0:-1]:
                    branch = Leader(leader.value)
                    other = select_option(task.request, branch, value)
                    branches.append((branch.value, task, other))
            message = _answer_in_isolation(task, leader, me, own_visits[key])
            if message is None:
                break
            visits[key] += 1
            own_visits[key] += 1
        leader.end(Session(me))
        yield leader.value, get_final_task(task) or task


def _answer_in_isolation(task: Any, leader: Leader, me: Id, turn: int) -> Answer | None:
    """Return the next message for a client that runs alone. A timer expires only if nothing else can happen."""
    if isinstance(task.request, Choice):
        return select_option(task.request, leader, list_options(task.request, leader)[0][0])
    if task.runnable:
        return Answer(task.runnable[turn % len(task.runnable)], RUN)
    if task.entering:
        return Answer((Answer(task.entering[0], CONTINUE),))
    if task.under_way:
        request = task.under_way[0]
        if isinstance(request, WRITES):
            return Answer((leader.decide(Session(me), request).answer,))
        return Answer((answer_read(leader.nodes, request),))
    if task.timers:
        return Answer((Answer(task.timers[turn % len(task.timers)].thread, TIMEOUT_ERROR),))
    return None


def has_finished(s: KazooState, c: Id) -> bool:
    """Every client's function and non-daemon threads eventually end, with or without an error, or it crashes."""
    return get_final_task(s.clients[c].task) is not None


def has_not_failed(s: KazooState, c: Id) -> bool | because:
    """No function, thread or callback raises an exception, other than a connection loss, session expiry or timeout."""
    ended = s.clients[c].ended
    return not ended.startswith(FAILURE_PREFIX) or because(f"{c} {describe_ending(ended)}")
