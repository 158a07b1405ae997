"""Loads the stored schedules and replays them on the model.

``make rewrite`` writes the files, from the scripts in ``tests/conformance/builds/generate.py``.
"""

import re
import tomllib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.conformance.apache.random_runs import ModelRun
from zabcheck.conformance.replayable_steps import list_replayable
from zabcheck.model import shipped
from zabcheck.model.zookeeper.scope import Scope

SCHEDULE_DIR = Path(__file__).with_name("schedules")
# The one step that is not a model transition: a new client lists the znodes of a server.
READ_STEP = re.compile(r"read\((\d+)\)")


@dataclass(frozen=True)
class Schedule:
    """A sequence of steps that triggers one variant of a bug, from a cold start."""

    bug: str
    variant: str
    summary: str
    # A key of `judges.JUDGES`.
    judge: str
    # A property that the model violates during the schedule.
    violates: str
    # Fields of `Scope`.
    options: Mapping[str, Any]
    # Steps that establish the precondition. A build that does not execute one of them is undecided.
    setup: Sequence[str]
    # Steps in which a fixed build may differ. Any that it cannot execute is skipped.
    trigger: Sequence[str]

    @property
    def steps(self) -> tuple[str, ...]:
        """All steps, such as ``crash(3)``."""
        return (*self.setup, *self.trigger)


def load_schedules() -> Sequence[Schedule]:
    """Return the stored schedules, sorted by file name. The variants of a bug are adjacent."""
    return [
        Schedule(**tomllib.loads(file.read_text(encoding="utf-8")))
        for file in sorted(SCHEDULE_DIR.glob("*.toml"))
    ]


def make_evaluator(options: Mapping[str, Any], property_name: str) -> Evaluator:
    """Return an evaluator of the ``zookeeper`` model that selects one property."""
    model, scope = shipped("zookeeper"), Scope(**options)
    return Evaluator(model, scope, build_selection(model, scope, (property_name,)))


def replay_on_model(schedule: Schedule) -> ModelRun:
    """Replay a schedule on the model, without its reads. Each step takes its first replayable successor."""
    evaluator = make_evaluator(schedule.options, schedule.violates)
    instances = {str(instance): instance for instance in evaluator.selection.transitions}
    path, states = list[PathStep](), [evaluator.initial[0]]
    for number, step in enumerate(schedule.steps, 1):
        if READ_STEP.fullmatch(step):
            continue
        found = (
            next(list_replayable(evaluator, states[-1], instances[step]), None) if step in instances else None
        )
        if found is None:
            raise UsageError(
                f"schedule {schedule.bug} ({schedule.variant}): step {number}, {step}, is not enabled in the model",
                hint="regenerate the schedules with `make rewrite`",
            )
        path.append(found[0])
        states.append(found[1])
    return ModelRun(evaluator, tuple(path), tuple(states))
