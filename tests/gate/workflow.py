"""A minimal GitHub Actions runner, with only the documented features that the composite action uses."""

from __future__ import annotations

import os
import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).parents[2]
ACTION = yaml.safe_load((ROOT / "action.yml").read_text(encoding="utf-8"))
CONTEXT = {
    "runner.os": "Linux",
    "github.job": "test",
    "github.run_id": "77",
    "github.run_attempt": "1",
    "strategy.job-index": "0",
}


@dataclass
class Job:
    """The observable result of running the action's steps."""

    status: int = 0
    log: str = ""
    summary: str = ""
    outputs: dict[str, str] = field(default_factory=dict)
    used: list[tuple[str, dict[str, str]]] = field(default_factory=list)  # nested actions, with their inputs


def run(
    folder: Path, path: str, checkout: Path = ROOT, repository: str = "OWNER/zabcheck", **inputs: str
) -> Job:
    """Run the action in ``folder``, with ``path`` as the PATH."""
    context = CONTEXT | {"github.action_repository": repository}
    assert {name.replace("_", "-") for name in inputs} <= ACTION["inputs"].keys()
    for name, declaration in ACTION["inputs"].items():
        context[f"inputs.{name}"] = inputs.get(name.replace("-", "_"), declaration["default"])
    job = Job()
    for step in ACTION["runs"]["steps"]:
        if not _should_run(step.get("if", ""), context, job):
            continue
        if "uses" in step:
            action = step["uses"].partition("@")[0]
            job.used.append((action, {k: _expand(v, context) for k, v in step["with"].items()}))
        else:
            _run_step(step, folder, path, checkout, context, job)
    job.outputs = {name: _expand(output["value"], context) for name, output in ACTION["outputs"].items()}
    return job


def _should_run(condition: str, context: dict[str, str], job: Job) -> bool:
    """Evaluate a step's ``if`` condition."""
    *always, rest = condition.split("always() && ")
    match = re.fullmatch(r"(?:([\w.]+)(?: == '(\w+)')?)?", rest)
    assert match, condition
    value = context.get(match[1], "")
    return (bool(always) or job.status == 0) and (
        not match[1] or (value == match[2] if match[2] else bool(value))
    )


def _expand(text: str, context: dict[str, str]) -> str:
    """Expand the ``${{ }}`` expressions in ``text``. A step output that was not set expands to nothing."""

    def lookup(expression: re.Match[str]) -> str:
        name = expression[1]
        return context.get(name, "") if name.startswith("steps.") else context[name]

    return re.sub(r"\$\{\{ ([\w.-]+) \}\}", lookup, text)


def _run_step(
    step: dict[str, Any], folder: Path, path: str, checkout: Path, context: dict[str, str], job: Job
) -> None:
    assert step["shell"] == "bash"
    assert "${{" not in step["run"], "an input would become part of a script"
    files = {name: folder.parent / f"{folder.name}.{name}" for name in ("output", "summary", "script")}
    for file in files.values():
        file.write_text("", encoding="utf-8")
    files["script"].write_text(step["run"], encoding="utf-8")
    process = subprocess.run(
        ["bash", "--noprofile", "--norc", "-eo", "pipefail", str(files["script"])],
        cwd=folder,
        env={
            **os.environ,
            "PATH": path,
            "GITHUB_ACTION_PATH": str(checkout),
            "GITHUB_OUTPUT": str(files["output"]),
            "GITHUB_STEP_SUMMARY": str(files["summary"]),
            **{name: _expand(value, context) for name, value in step.get("env", {}).items()},
        },
        check=False,
        capture_output=True,
        text=True,
    )
    job.log += process.stdout + process.stderr
    job.status = process.returncode
    job.summary += files["summary"].read_text(encoding="utf-8")
    for line in files["output"].read_text(encoding="utf-8").splitlines():
        name, _, value = line.partition("=")
        context[f"steps.{step['id']}.outputs.{name}"] = value
