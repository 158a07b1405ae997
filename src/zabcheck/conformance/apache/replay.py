"""Replays a model run on Apache ZooKeeper servers, comparing them with the model after every step."""

import shutil
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.conformance.apache.client import CLIENT_ERRORS
from zabcheck.conformance.apache.deviations import find_deviation
from zabcheck.conformance.apache.ensemble import DebuggedEnsemble
from zabcheck.conformance.apache.idle import list_unfinished_work
from zabcheck.conformance.apache.jdwp import JvmExitedError
from zabcheck.conformance.apache.random_runs import ModelRun
from zabcheck.conformance.apache.server import StepFailedError
from zabcheck.conformance.apache.state_comparison import compare_server
from zabcheck.conformance.apache.steps import StepExecutor
from zabcheck.conformance.divergence import Divergence, DivergenceKind
from zabcheck.conformance.expansion import expand_run
from zabcheck.conformance.in_process.ensemble import InProcessEnsemble, get_data_dir
from zabcheck.conformance.replayable_steps import get_sync_choices
from zabcheck.conformance.result import ServerReplayResult
from zabcheck.conformance.startup import prepend_startup
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import detect_release
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, State
    from zabcheck.checker.result import Trace
    from zabcheck.model.zookeeper.ensemble import Disk
    from zabcheck.model.zookeeper.ensemble import State as ModelState
    from zabcheck.model.zookeeper.scope import Scope

# Seconds for the servers to reach the model's state after a step.
CONVERGENCE_TIMEOUT = 10.0
# Seconds for a thread that still has work after the last step to reach its breakpoint.
IDLE_PERIOD = 0.5


def replay_counterexample(
    evaluator: Evaluator,
    path: Sequence[PathStep],
    states: Sequence[State],
    folder: Path,
    jars: Path,
    trace: Trace | None = None,
) -> ServerReplayResult:
    """Replay a counterexample with client replies inserted, then release the servers and verify each write."""
    return replay_on_apache(evaluator, path, states, folder, jars, trace=trace, verify_writes=True)


def replay_on_apache(
    evaluator: Evaluator,
    path: Sequence[PathStep],
    states: Sequence[State],
    folder: Path,
    jars: Path,
    *,
    trace: Trace | None = None,
    verify_writes: bool = False,
) -> ServerReplayResult:
    """Execute ``path`` on servers started from ``jars``, and stop at the first divergence from ``states``.

    A coarse run is first expanded, into one that still shows the violation or goal of ``trace``. Server data goes to
    ``folder``. After ``path``, the model and the servers run until they are idle, and are still compared. With
    ``verify_writes``, clients get their replies, and the servers instead run freely to show which writes survive.

    Raises:
        UsageError: The run cannot be expanded. No server has been started.
        ServerError: The host failed. This says nothing about conformance.
    """
    fine = expand_run(evaluator, path, states, trace, adds_replies=verify_writes)
    evaluator, scope = fine.evaluator, fine.evaluator.scope
    whole = ModelRun(evaluator, fine.path, fine.states)
    if not verify_writes:
        whole = whole.run_until_idle()
    idle_names = (f"after the last step, {step.instance}" for step in whole.path[len(fine.path) :])
    step_names = (*fine.step_names, *idle_names)
    run = prepend_startup(evaluator, whole.path, whole.states)
    path, states = run.path, run.states
    write_initial_disks(scope, folder, run.disks)
    ensemble = DebuggedEnsemble(scope, folder, jars)
    steps, clients = 0, list[str]()
    divergence: Divergence | None
    try:
        try:
            ensemble.start(*(sid for sid in scope.sids if evaluator.is_running(states[0], sid)))
        except StepFailedError as error:
            raise ServerError(str(error)) from error
        executor = StepExecutor(ensemble, [step.instance for step in path])
        try:
            executor.apply_role_changes(evaluator.load_proxy(states[0]))
            divergence = _await_agreement(evaluator, ensemble, states[0])
        except StepFailedError as error:
            divergence = error.divergence
        divergence = ensemble.debugger_failure or divergence
        for index in range(len(path)):
            if divergence:
                break
            try:
                before = evaluator.load_proxy(states[index])
                if choices := get_sync_choices(path[index]):
                    executor.set_sync_source(
                        before, path[index].instance.arguments[0], uses_log=not choices[0]
                    )
                executor.execute_step(index, before)
                executor.apply_role_changes(evaluator.load_proxy(states[index + 1]))
                divergence = _await_agreement(evaluator, ensemble, states[index + 1])
                if index == len(path) - 1 and not (verify_writes or divergence):
                    divergence = _confirm_idle(evaluator, ensemble, states[-1])
            except StepFailedError as error:
                divergence = error.divergence
            except JvmExitedError as error:
                divergence = Divergence(DivergenceKind.DEBUGGER_DISCONNECTED, str(error))
            except CLIENT_ERRORS as error:
                divergence = Divergence(DivergenceKind.CLIENT_ERROR, str(error), type(error).__name__)
            if divergence := ensemble.debugger_failure or divergence:
                ensemble.require_healthy_host()
                number = index - run.startup_steps
                step = step_names[number] if number >= 0 else run.name_step(index)
                cause = _suggest_cause(whole.truncate(max(0, number + 1)), detect_release(jars))
                divergence = replace(divergence, message=f"{step}: {divergence.message}{cause}")
            else:
                steps += 1
            evaluator.poll()
        if verify_writes and not divergence:
            clients = ensemble.release_and_verify(
                list(_list_pending_leaders(evaluator.load_proxy(states[-1])))
            )
    finally:
        ensemble.close()
    steps = run.count_trace_steps(steps)
    return ServerReplayResult(
        min(steps, len(fine.path)),
        divergence.message if divergence else "",
        clients=tuple(clients),
        executed_by=f"Apache ZooKeeper {detect_release(jars)}",
        divergence=divergence,
        expansion=fine.expansion,
        idle_steps=max(0, steps - len(fine.path)),
        is_apache=True,
    )


def _list_pending_leaders(state: ModelState) -> Iterator[int]:
    """Yield the leaders that should time out: those that do not serve yet, and those that have lost their quorum.

    With reconfigurations, a leader that serves or has a quorum is left alone, since it may decide the change.
    """
    for sid, me in state.servers.items():
        supporters = frozenset(
            other.sid for other in state.servers.values() if sid in (other.sid, other.leader)
        )
        conditions = me.phase is Phase.BROADCAST, me.is_quorum(supporters)
        if me.is_leading and not (any(conditions) if me.membership else all(conditions)):
            yield sid


def write_initial_disks(scope: Scope, folder: Path, disks: Mapping[int, Disk]) -> None:
    """Write the initial data directories with the in-process ensemble.

    Its recordings are deleted, because the validator would read them instead of Apache ZooKeeper's logs.
    """
    InProcessEnsemble(
        replace(scope, reconfigurations=0, observers=len(scope.sids) - len(scope.voters)), folder, disks
    ).close()
    for recording in folder.glob("s*/data/recording"):
        shutil.rmtree(recording)


def _suggest_cause(run: ModelRun, release: str) -> str:
    """Return a suffix for a divergence at the end of ``run``, on servers of ``release``; empty if no cause is known."""
    switches = run.evaluator.scope.switches
    if RELEASE_SWITCHES.get(release, switches) != switches:
        return f" (the trace has another release or a variant; `--release {release}` models these servers)"
    if deviation := find_deviation(run):
        return f" (the trace has entered a known deviation of the model: {deviation.description})"
    return ""


def _await_agreement(evaluator: Evaluator, ensemble: DebuggedEnsemble, state: State) -> Divergence | None:
    """Poll until all servers match ``state``. On timeout, return the first mismatch."""
    deadline = time.monotonic() + CONVERGENCE_TIMEOUT
    while True:
        mismatch = next(compare_servers(evaluator.load_proxy(state), ensemble), None)
        if not mismatch or time.monotonic() > deadline:
            return mismatch
        time.sleep(0.02)


def _confirm_idle(evaluator: Evaluator, ensemble: DebuggedEnsemble, state: State) -> Divergence | None:
    """Return a divergence if the servers have work left in the idle ``state``, or have since departed from it."""
    time.sleep(IDLE_PERIOD)
    unfinished = list_unfinished_work(evaluator.load_proxy(state), ensemble.servers)
    return next(unfinished, None) or _await_agreement(evaluator, ensemble, state)


def compare_servers(expected: ModelState, ensemble: DebuggedEnsemble) -> Iterator[Divergence]:
    """Yield the current mismatches. A file that is unreadable because a server is changing it counts as one."""
    for sid in expected.servers:
        try:
            yield from compare_server(
                expected, sid, get_data_dir(ensemble.folder, sid), ensemble.servers.get(sid)
            )
        except (OSError, UsageError) as error:
            yield Divergence(
                DivergenceKind.UNREADABLE_FILES,
                f"cannot read the files of server {sid}: {error}",
                type(error).__name__,
            )
