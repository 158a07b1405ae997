"""A run of the model, taken by unmodified servers of Apache ZooKeeper, and compared with the model after each step."""

from __future__ import annotations

import shutil
import time
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.conformance.apache.client import CLIENT_ERRORS
from zabcheck.conformance.apache.client_replies import insert_reply_steps
from zabcheck.conformance.apache.ensemble import DebuggedEnsemble
from zabcheck.conformance.apache.jdwp import JvmExitedError
from zabcheck.conformance.apache.server import StepFailedError
from zabcheck.conformance.apache.state_comparison import compare_server
from zabcheck.conformance.apache.steps import StepExecutor
from zabcheck.conformance.in_process.ensemble import InProcessEnsemble, get_data_dir
from zabcheck.conformance.result import ServerReplayResult
from zabcheck.conformance.startup import prepend_startup
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import detect_release
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, State
    from zabcheck.model.zookeeper.ensemble import Disk
    from zabcheck.model.zookeeper.ensemble import State as ModelState
    from zabcheck.model.zookeeper.scope import Scope

HINT = "; a run found with {} is nearer to what real servers do"
CONVERGENCE_TIMEOUT = 10.0
"""Seconds that servers have to do what a step let them do."""


def replay_counterexample(
    evaluator: Evaluator, path: Sequence[PathStep], states: Sequence[State], folder: Path, jars: Path
) -> ServerReplayResult:
    """Let servers take a run, see to it that clients are answered, and ask what became of each write."""
    return replay_on_apache(
        evaluator, *insert_reply_steps(evaluator, path, states), folder, jars, looks_after=True
    )


def replay_on_apache(
    evaluator: Evaluator,
    path: Sequence[PathStep],
    states: Sequence[State],
    folder: Path,
    jars: Path,
    *,
    looks_after: bool = False,
) -> ServerReplayResult:
    """Let servers from ``jars`` take ``path``, each with its files in ``folder``; ``states`` are those of the model.

    A `ServerError` is about this machine, and says nothing of what the servers would do.
    """
    scope = evaluator.scope
    if scope.reconfigurations and (scope.election, scope.discovery, scope.grain) != (
        "coarse",
        "fine",
        "fine",
    ):
        raise UsageError(
            "real servers take changes of runs with --election coarse --discovery fine --grain fine only"
        )
    run = prepend_startup(evaluator, path, states)
    path, states = run.path, run.states
    _write_initial_disks(scope, folder, run.disks)
    company = DebuggedEnsemble(scope, folder, jars, sends_log=syncs_from_disk_log(path))
    steps, wrong, clients = 0, "", list[str]()
    try:
        try:
            company.start(*(sid for sid in scope.sids if evaluator.is_running(states[0], sid)))
        except StepFailedError as refusal:
            raise ServerError(str(refusal)) from refusal
        acts = StepExecutor(company, [taken.instance for taken in path])
        try:
            acts.apply_role_changes(evaluator.load_proxy(states[0]))
            wrong = _await_agreement(evaluator, company, states[0])
        except StepFailedError as refusal:
            wrong = str(refusal)
        for number in range(len(path)):
            if wrong:
                break
            try:
                acts.execute_step(number, evaluator.load_proxy(states[number]))
                acts.apply_role_changes(evaluator.load_proxy(states[number + 1]))
                wrong = _await_agreement(evaluator, company, states[number + 1], acts.lagging_learners)
            except (StepFailedError, JvmExitedError, *CLIENT_ERRORS) as refusal:
                wrong = str(refusal)
            if wrong:
                company.require_healthy_host()
                wrong = f"{run.name_step(number)}: {wrong}{_suggest_finer_scope(scope)}"
            else:
                steps += 1
            evaluator.poll()
        if looks_after and not wrong:
            clients = company.release_and_verify(
                list(_list_pending_leaders(evaluator.load_proxy(states[-1])))
            )
    finally:
        company.close()
    return ServerReplayResult(
        run.count_trace_steps(steps),
        wrong,
        clients=tuple(clients),
        executed_by=f"unmodified servers of ZooKeeper {detect_release(jars)}",
    )


def _list_pending_leaders(end: ModelState) -> Iterator[int]:
    """The leaders that do not serve yet and are to give up; one that decides on a change with its quorum goes on."""
    for sid, me in end.servers.items():
        coming = frozenset(other.sid for other in end.servers.values() if sid in (other.sid, other.leader))
        if me.is_leading and me.phase is not Phase.BROADCAST and not (me.membership and me.is_quorum(coming)):
            yield sid


def _write_initial_disks(scope: Scope, folder: Path, disks: Mapping[int, Disk]) -> None:
    """Write the initial disks, by servers of ours; their recordings would hide the logs."""
    InProcessEnsemble(
        replace(scope, reconfigurations=0, observers=len(scope.sids) - len(scope.voters)), folder, disks
    ).close()
    for recording in folder.glob("s*/data/recording"):
        shutil.rmtree(recording)


def _suggest_finer_scope(scope: Scope) -> str:
    """The options that would have made the run finer; nothing where it has them."""
    coarse = [f"--{name} fine" for name in ("storage", "grain") if getattr(scope, name) == "coarse"]
    return HINT.format(" ".join(coarse)) if coarse else ""


def syncs_from_disk_log(path: Iterable[PathStep]) -> bool:
    """True if leaders send their log on disk in this run, where the model leaves both open (`synchronization.plan`)."""
    return not any(1 in taken.choices for taken in path if taken.instance.name == "leader_process_ackepoch")


def _await_agreement(
    evaluator: Evaluator, company: DebuggedEnsemble, state: State, behind: Container[int] = ()
) -> str:
    """The first difference that does not go away by itself, of servers that are not ``behind``."""
    end = time.monotonic() + CONVERGENCE_TIMEOUT
    while True:
        found = next(_compare_servers(evaluator.load_proxy(state), company, behind), "")
        if not found or time.monotonic() > end:
            return found
        time.sleep(0.02)


def _compare_servers(said: ModelState, company: DebuggedEnsemble, behind: Container[int]) -> Iterator[str]:
    """The differences now; a file that a server is just removing or writing is one, too."""
    for sid in said.servers:
        if sid not in behind:
            try:
                yield from compare_server(
                    said, sid, get_data_dir(company.folder, sid), company.servers.get(sid)
                )
            except (OSError, UsageError) as error:
                yield f"server {sid}: {error}"
