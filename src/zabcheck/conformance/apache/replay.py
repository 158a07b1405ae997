"""A run of the model, taken by unmodified servers of Apache ZooKeeper, and compared with the model after each step."""

from __future__ import annotations

import shutil
import time
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.conformance.apache.client import FAILED
from zabcheck.conformance.apache.client_replies import answered
from zabcheck.conformance.apache.ensemble import Company
from zabcheck.conformance.apache.jdwp import HasEndedError
from zabcheck.conformance.apache.server import Refused
from zabcheck.conformance.apache.state_comparison import differences
from zabcheck.conformance.apache.steps import Steps
from zabcheck.conformance.in_process.ensemble import StagedEnsemble, data_of
from zabcheck.conformance.result import Reenactment
from zabcheck.conformance.startup import prepend_startup
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import release_in
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

    from zabcheck.checker.evaluation.evaluator import Evaluator, State, Taken
    from zabcheck.model.zookeeper.ensemble import Disk
    from zabcheck.model.zookeeper.ensemble import State as ModelState
    from zabcheck.model.zookeeper.scope import Scope

HINT = "; a run found with {} is nearer to what real servers do"
SETTLES = 10.0
"""Seconds that servers have to do what a step let them do."""


def reenact(
    evaluator: Evaluator, path: Sequence[Taken], states: Sequence[State], folder: Path, jars: Path
) -> Reenactment:
    """Let servers take a run, see to it that clients are answered, and ask what became of each write."""
    return take(evaluator, *answered(evaluator, path, states), folder, jars, looks_after=True)


def take(
    evaluator: Evaluator,
    path: Sequence[Taken],
    states: Sequence[State],
    folder: Path,
    jars: Path,
    *,
    looks_after: bool = False,
) -> Reenactment:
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
    _seed(scope, folder, run.disks)
    company = Company(scope, folder, jars, sends_log=sends_log(path))
    steps, wrong, clients = 0, "", list[str]()
    try:
        try:
            company.start(*(sid for sid in scope.sids if evaluator.is_running(states[0], sid)))
        except Refused as refusal:
            raise ServerError(str(refusal)) from refusal
        acts = Steps(company, [taken.instance for taken in path])
        try:
            acts.part(evaluator.view(states[0]))
            wrong = _difference(evaluator, company, states[0])
        except Refused as refusal:
            wrong = str(refusal)
        for number in range(len(path)):
            if wrong:
                break
            try:
                acts.take(number, evaluator.view(states[number]))
                acts.part(evaluator.view(states[number + 1]))
                wrong = _difference(evaluator, company, states[number + 1], acts.behind)
            except (Refused, HasEndedError, *FAILED) as refusal:
                wrong = str(refusal)
            if wrong:
                company.require_machine()
                wrong = f"{run.name_step(number)}: {wrong}{_hint(scope)}"
            else:
                steps += 1
            evaluator.pause()
        if looks_after and not wrong:
            clients = company.aftermath(list(_candidates(evaluator.view(states[-1]))))
    finally:
        company.close()
    return Reenactment(
        run.count_trace_steps(steps),
        wrong,
        clients=tuple(clients),
        by=f"unmodified servers of ZooKeeper {release_in(jars)}",
    )


def _candidates(end: ModelState) -> Iterator[int]:
    """The leaders that do not serve yet and are to give up; one that decides on a change with its quorum goes on."""
    for sid, me in end.servers.items():
        coming = frozenset(other.sid for other in end.servers.values() if sid in (other.sid, other.leader))
        if me.is_leading and me.phase is not Phase.BROADCAST and not (me.membership and me.is_quorum(coming)):
            yield sid


def _seed(scope: Scope, folder: Path, disks: Mapping[int, Disk]) -> None:
    """Write the initial disks, by servers of ours; their recordings would hide the logs."""
    StagedEnsemble(
        replace(scope, reconfigurations=0, observers=len(scope.sids) - len(scope.voters)), folder, disks
    ).end()
    for recording in folder.glob("s*/data/recording"):
        shutil.rmtree(recording)


def _hint(scope: Scope) -> str:
    """The options that would have made the run finer; nothing where it has them."""
    coarse = [f"--{name} fine" for name in ("storage", "grain") if getattr(scope, name) == "coarse"]
    return HINT.format(" ".join(coarse)) if coarse else ""


def sends_log(path: Iterable[Taken]) -> bool:
    """True if leaders send their log on disk in this run, where the model leaves both open (`synchronization.plan`)."""
    return not any(1 in taken.choices for taken in path if taken.instance.name == "leader_process_ackepoch")


def _difference(evaluator: Evaluator, company: Company, state: State, behind: Container[int] = ()) -> str:
    """The first difference that does not go away by itself, of servers that are not ``behind``."""
    end = time.monotonic() + SETTLES
    while True:
        found = next(_differences(evaluator.view(state), company, behind), "")
        if not found or time.monotonic() > end:
            return found
        time.sleep(0.02)


def _differences(said: ModelState, company: Company, behind: Container[int]) -> Iterator[str]:
    """The differences now; a file that a server is just removing or writing is one, too."""
    for sid in said.servers:
        if sid not in behind:
            try:
                yield from differences(said, sid, data_of(company.folder, sid), company.servers.get(sid))
            except (OSError, UsageError) as error:
                yield f"server {sid}: {error}"
