"""A run of the model, taken by an ensemble of real servers step by step, and compared with the model after each."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import NotEnabled, set_step_context
from zabcheck.checker.dsl.values import render
from zabcheck.conformance.in_process.ensemble import InProcessEnsemble, get_data_dir
from zabcheck.conformance.in_process.server import read_stored_state
from zabcheck.conformance.in_process.writes import to_model_value
from zabcheck.conformance.result import DiskComparison, ServerReplayResult
from zabcheck.conformance.startup import prepend_startup
from zabcheck.implementation.disk.storage import read_epoch_files
from zabcheck.model.zookeeper.transitions import replication as steps_of

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
    from zabcheck.checker.evaluation.evaluator import State as Values
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.scope import Scope


class _ScriptedContext:
    """The context of the model's functions: the options that the run took, and the assertions that fail."""

    def __init__(self) -> None:
        self.choices: list[int] = []
        self.failed: set[str] = set()

    def choose(self, count: int) -> int:
        """The option that was taken."""
        choice = self.choices.pop(0) if self.choices else 0
        return min(choice, count - 1)

    def fail(self, name: str) -> None:
        """Note what failed; the step goes on, as in the model."""
        self.failed.add(name)


def explain_unsupported(scope: Scope) -> str:
    """The reason that servers cannot follow the model in this scope; empty if they can."""
    if scope.reconfigurations:
        return "the ensemble in this process does not change; --on apache takes it"
    if not scope.switches.logs_what_was_proposed:
        return "a transaction of real servers is bytes, and cannot be mangled as the variant does it"
    return ""


def replay_in_process(
    evaluator: Evaluator, path: Sequence[PathStep], states: Sequence[Values], folder: Path
) -> ServerReplayResult:
    """Let real servers, each with its files in ``folder``, take ``path``; ``states`` are those of the model."""
    run = prepend_startup(evaluator, path, states)
    path, states = run.path, run.states
    script = _ScriptedContext()
    before = set_step_context(script)
    ensemble: InProcessEnsemble | None = None
    try:
        ensemble = InProcessEnsemble(evaluator.scope, folder, run.disks)
        steps, wrong = 0, _find_mismatch(evaluator, ensemble, states[0])
        for taken, state in zip(path, states[1:], strict=True):
            if wrong:
                break
            script.choices = list(taken.choices)
            try:
                wrong = _expand_election(ensemble, taken.instance)
                taken.instance.function(ensemble, *taken.instance.arguments)
            except NotEnabled:
                wrong = "the servers cannot take this step"
            else:
                ensemble.finish_step()
                wrong = wrong or _find_mismatch(evaluator, ensemble, state)
            if wrong:
                wrong = f"{run.name_step(steps)}: {wrong}"
            else:
                steps += 1
    finally:
        set_step_context(before)
        if ensemble is not None:
            ensemble.close()
    rows = _compare_disks(evaluator, states[steps], folder)
    return ServerReplayResult(run.count_trace_steps(steps), wrong, frozenset(script.failed), rows)


def _expand_election(ensemble: InProcessEnsemble, instance: Instance) -> str:
    """Hold the election that a step stands for; the fault of its outcome, empty if there is none."""
    if instance.function is steps_of.elect:
        leader, supporters = instance.arguments
        return "" if ensemble.elect(leader, *supporters) else f"the votes do not elect server {leader}"
    if instance.function is steps_of.join:
        ensemble.join(*instance.arguments)
    return ""


def _find_mismatch(evaluator: Evaluator, ensemble: InProcessEnsemble, state: Values) -> str:
    """The first field in which the servers differ from the model, or the disks from the servers."""
    real = evaluator.schema.flatten(ensemble)
    for field, theirs, said in zip(evaluator.schema.fields[:-1], real, state, strict=False):
        found = to_model_value(theirs)
        if found != said:
            return f"{field.label} is {render(found)}, in the model {render(said)}"
    return ensemble.find_disk_mismatch()


def _compare_disks(evaluator: Evaluator, state: Values, folder: Path) -> tuple[DiskComparison, ...]:
    """The disks as the model has them, beside the files, read anew."""
    said: State = evaluator.load_proxy(state)
    rows = []
    for sid, me in said.servers.items():
        accepted, current = read_epoch_files(get_data_dir(folder, sid))
        stored = read_stored_state(get_data_dir(folder, sid), told_apart=evaluator.scope.tells_files_apart)
        pairs: list[tuple[str, Any, Any]] = [
            ("acceptedEpoch", me.accepted_epoch, accepted),
            ("currentEpoch", me.current_epoch, current),
            ("last zxid", me.disk.zxid, stored.zxid),
            ("transactions", me.disk.log, to_model_value(stored.log)),
        ]
        rows += [DiskComparison(sid, what, render(model), render(files)) for what, model, files in pairs]
    return tuple(rows)
