"""Runs the scripts of scripts.toml on the model. `make rewrite` stores the resulting traces."""

import json
import re
import tomllib
from pathlib import Path

from tests.conformance.suite.stored import SUITES, TRACE_DIR, applies_to
from zabcheck.cli.checking.conform import make_evaluator
from zabcheck.conformance.apache.idle import IDLE_TRANSITIONS
from zabcheck.conformance.apache.random_runs import ModelRun, _is_reliably_replayable
from zabcheck.conformance.replayable_steps import get_sync_choices, list_replayable

SCRIPTS = tomllib.loads(Path(__file__).with_name("scripts.toml").read_text(encoding="utf-8"))
# No script reaches these bounds.
BOUNDS = {"storage": "fine"} | dict.fromkeys(
    ("transactions", "epochs", "crashes", "partitions", "timeouts", "write_failures"), 20
)
# The choice in `plan_sync`.
SYNC_SOURCES = {"prefer log": 0, "prefer snapshot": 1}


class _Interpreter:
    def __init__(self, scope):
        self._evaluator = make_evaluator(scope, lambda: None)
        self._instances = {str(instance): instance for instance in self._evaluator.selection.transitions}
        self._routine = [step for step, each in self._instances.items() if each.name in IDLE_TRANSITIONS]
        self._path, self._states, self._choice = [], [self._evaluator.initial[0]], 0

    def run(self, text):
        for command in filter(None, map(str.strip, re.split(r"[;\n]", re.sub(r"#.*", "", text)))):
            word, _, held = command.partition(" but ")
            if word == "settle":
                self._settle([part.strip() for part in held.split("|") if part])
            elif command in SYNC_SOURCES:
                self._choice = SYNC_SOURCES[command]
            elif not self._try_take(command):
                raise ValueError(self._explain_disabled(command))
        return ModelRun(self._evaluator, tuple(self._path), tuple(self._states))

    def _settle(self, held):
        allowed = [step for step in self._routine if not any(part in step for part in held)]
        while [step for step in allowed if self._try_take(step)]:
            pass

    def _try_take(self, step):
        if found := self._find_successor(step):
            self._path.append(found[0])
            self._states.append(found[1])
        return bool(found)

    def _find_successor(self, step):
        instance, state = self._instances.get(step), self._states[-1]
        if instance is None or not _is_reliably_replayable(self._evaluator.load_proxy(state), instance):
            return None
        successors = list_replayable(self._evaluator, state, instance)
        return next(
            (found for found in successors if set(get_sync_choices(found[0])) <= {self._choice}), None
        )

    def _explain_disabled(self, command):
        last = "; ".join(str(step.instance) for step in self._path[-8:])
        enabled = "; ".join(filter(self._find_successor, self._instances))
        release = self._evaluator.scope.release
        return f"on {release}, {command} is not enabled after: {last}\nThese steps are: {enabled}"


def make_scope(name, release):
    return BOUNDS | SCRIPTS[name].get("options", {}) | {"release": release}


def run_script(name, release):
    return _Interpreter(make_scope(name, release)).run(SCRIPTS[name]["steps"])


def generate_traces(name):
    """Return the text of a script's traces by path. The suites in which it takes the same steps share a file."""
    releases_by_steps = {}
    for releases in SUITES:
        if applies_to(SCRIPTS[name], releases[-1]):
            steps = _format_steps(run_script(name, releases[-1]))
            releases_by_steps.setdefault(steps, []).extend(releases)
    return {
        TRACE_DIR / f"{name}.{releases[-1]}.json": _format_report(
            make_scope(name, releases[-1]), releases, steps
        )
        for steps, releases in releases_by_steps.items()
    }


def _format_steps(run):
    steps = (
        {
            "transition": step.instance.name,
            "arguments": run.evaluator.render_arguments(step.instance),
            "changes": [],
        }
        | ({"choices": step.choices} if step.choices else {})
        for step in run.path
    )
    return ",\n".join(json.dumps(step, separators=(",", ":")) for step in steps)


def _format_report(scope, releases, steps):
    """Return the least that `replay` reads as a report of `conform`, with one step on each line.

    It has no states, since the replay computes them. `replay` ignores the key ``releases``.
    """
    trace = {"property": "", "arguments": {}, "clause": "", "evidence": {}, "initial": {}, "steps": "STEPS"}
    report = {"releases": releases, "model": "zookeeper", "scope": {}, "variants": [], "counterexample": None}
    report["differences"] = [{"scope": scope, "seed": 0, "trace": trace}]
    return json.dumps(report).replace('"STEPS"', f"[\n{steps}\n]") + "\n"
