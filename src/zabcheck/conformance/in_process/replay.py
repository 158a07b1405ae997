"""Replays a model run on the in-process ensemble, comparing it with the model after every step."""

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import NotEnabled, ScriptedContext, set_step_context
from zabcheck.checker.dsl.values import render
from zabcheck.conformance.in_process.ensemble import InProcessEnsemble, get_data_dir
from zabcheck.conformance.in_process.server import read_stored_state
from zabcheck.conformance.in_process.writes import to_model_value
from zabcheck.conformance.replayable_steps import INTERRUPTIONS
from zabcheck.conformance.result import DiskComparison, ServerReplayResult
from zabcheck.conformance.startup import prepend_startup
from zabcheck.implementation.disk.storage import read_epoch_files
from zabcheck.model.zookeeper.state.log import Stored

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
    from zabcheck.checker.evaluation.evaluator import State as Values
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.scope import Scope


def explain_unsupported(scope: Scope) -> str:
    """Return why the in-process ensemble cannot replay runs of ``scope``; empty if it can."""
    if scope.reconfigurations:
        return "the in-process ensemble does not support reconfiguration; use `--on apache`"
    if scope.election == "abstract":
        return "the in-process ensemble does not support the abstract election; use `--on apache`"
    if scope.late_acks:
        return "a reference server closes a follower's connection before it accepts the next, so no handler stalls"
    if not scope.switches.logs_what_was_proposed:
        return "the variant corrupts transactions in a way that real servers cannot encode"
    return ""


def replay_in_process(
    evaluator: Evaluator, path: Sequence[PathStep], states: Sequence[Values], folder: Path
) -> ServerReplayResult:
    """Execute ``path`` on in-process servers with data in ``folder``, up to the first divergence from ``states``."""
    run = prepend_startup(evaluator, path, states)
    path, states = run.path, run.states
    context = ScriptedContext()
    previous_context = set_step_context(context)
    ensemble: InProcessEnsemble | None = None
    try:
        ensemble = InProcessEnsemble(evaluator.scope, folder, run.disks)
        steps, mismatch = 0, _find_mismatch(evaluator, ensemble, states[0])
        for step, state in zip(path, states[1:], strict=True):
            if mismatch:
                break
            context.choices = list(step.choices)
            try:
                mismatch = _expand_election(ensemble, step.instance)
                step.instance.function(ensemble, *step.instance.arguments)
            except NotEnabled:
                mismatch = "the step is not enabled on the servers"
            else:
                ensemble.finish_step()
                mismatch = mismatch or _find_mismatch(evaluator, ensemble, state)
            if mismatch:
                mismatch = f"{run.name_step(steps)}: {mismatch}"
            else:
                steps += 1
    finally:
        set_step_context(previous_context)
        if ensemble is not None:
            ensemble.close()
    rows = _compare_disks(evaluator, states[steps], folder)
    return ServerReplayResult(run.count_trace_steps(steps), mismatch, frozenset(context.failed), rows)


def _expand_election(ensemble: InProcessEnsemble, instance: Instance) -> str:
    """Run the real election behind an ``elect`` or ``join`` step. Returns a message if another server wins."""
    name, arguments = instance.name, instance.arguments
    if name in INTERRUPTIONS:
        _, name, arguments = arguments
    if name == "elect":
        leader, supporters = arguments
        return "" if ensemble.elect(leader, *supporters) else f"server {leader} was not elected"
    if name == "join":
        ensemble.join(*arguments)
    return ""


def _find_mismatch(evaluator: Evaluator, ensemble: InProcessEnsemble, state: Values) -> str:
    """Describe the first state field that differs from the model, or else a disk mismatch; empty if there is none."""
    actual_state = evaluator.schema.flatten(ensemble, "the in-process ensemble", is_image=True)
    for field, value, expected in zip(evaluator.schema.fields[:-1], actual_state, state, strict=False):
        actual = to_model_value(value)
        if actual != _omit_older_snapshots(expected):
            return f"{field.label} is {render(actual)}, but the model has {render(expected)}"
    return ensemble.find_disk_mismatch()


def _omit_older_snapshots(value: Any) -> Any:
    """Return a field of the model without a disk's older snapshots. Each is compared once a server has loaded it."""
    if isinstance(value, Stored) and value.files:
        return replace(value, files=replace(value.files, older=None))
    return value


def _compare_disks(evaluator: Evaluator, state: Values, folder: Path) -> tuple[DiskComparison, ...]:
    """Re-read each server's epochs and transactions from its files and pair them with the model's values."""
    expected: State = evaluator.load_proxy(state)
    rows = []
    for sid, me in expected.servers.items():
        accepted, current = read_epoch_files(get_data_dir(folder, sid))
        stored = read_stored_state(
            get_data_dir(folder, sid), separate_files=evaluator.scope.tells_files_apart
        )
        pairs: list[tuple[str, Any, Any]] = [
            ("acceptedEpoch", me.accepted_epoch, accepted),
            ("currentEpoch", me.current_epoch, current),
            ("last zxid", me.disk.zxid, stored.zxid),
            ("transactions", me.disk.log, to_model_value(stored.log)),
        ]
        rows += [DiskComparison(sid, label, render(model), render(files)) for label, model, files in pairs]
    return tuple(rows)
