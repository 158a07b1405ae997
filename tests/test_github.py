"""The files that GitHub reads match its schemas, and actions are pinned to commits."""

from __future__ import annotations

import json
import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).parents[1]
OWN_FILES = (".github/workflows/*.yml", "action.yml")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("schema", "files"),
    [
        ("github-workflows", ".github/workflows/*.yml"),
        ("github-issue-forms", ".github/ISSUE_TEMPLATE/*.yml"),
        ("citation-file-format", "CITATION.cff"),
    ],
)
def test_file_matches_its_schema(schema: str, files: str) -> None:
    paths = sorted(map(str, ROOT.glob(files)))
    assert paths
    command = [sys.executable, "-m", "check_jsonschema", "--builtin-schema", f"vendor.{schema}", *paths]
    process = subprocess.run(command, capture_output=True, text=True, check=False)
    assert process.returncode == 0, process.stdout


def find_all(pattern: str, *globs: str) -> list:
    texts = [path.read_text(encoding="utf-8") for glob in globs for path in ROOT.glob(glob)]
    found = re.findall(pattern, "".join(texts))
    assert found
    return found


def test_actions_are_pinned() -> None:
    """A tag can be moved to other code, unlike a commit."""
    uses = find_all(r"uses: (.*)", *OWN_FILES)
    assert [action for action in uses if not re.fullmatch(r"[\w/-]+@[0-9a-f]{40} # v[\d.]+", action)] == []


def test_workflows_action_and_manual_use_the_same_versions() -> None:
    """The manual gives only the major version. The actions of one repository share their releases."""
    pins = set(find_all(r"uses: ([\w-]+/[\w-]+)\S*@(\w+) # (v\d+)", *OWN_FILES))
    majors = {repository: major for repository, _, major in pins}
    assert len(pins) == len(majors), sorted(pins)
    documented = find_all(r"uses: ([\w-]+/[\w-]+)\S*@(v\d+)", "README.md", "docs/**/*.md")
    shared = [(repository, major) for repository, major in documented if repository in majors]
    assert shared
    assert shared == [(repository, majors[repository]) for repository, _ in shared]


def test_scheduled_workflow_runs_the_long_targets_with_the_required_python() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    workflow = yaml.safe_load((ROOT / ".github/workflows/scheduled.yml").read_text(encoding="utf-8"))
    assert workflow["jobs"]["long"]["strategy"]["matrix"] == {
        "target": [
            "test-all",
            "test-refinement",
            "fuzz",
            "test-simulation",
            "test-walks",
            "sanitize",
            "gate",
            "lint-macos",
            "check",
        ],
    }
    version = (ROOT / ".python-version").read_text(encoding="utf-8").strip()
    assert project["requires-python"] == f">={version}"
    assert workflow["jobs"]["long"]["container"].startswith(f"python:{version}-")


def make_walks(result: Path, *variables: str) -> subprocess.CompletedProcess[str]:
    """Run the scheduled workflow's walks with this interpreter, without building an environment."""
    command = [
        "make",
        "-o",
        ".venv/tests",
        "test-walks",
        f"DEV={sys.executable}",
        f"WALK_RESULT={result}",
    ]
    return subprocess.run([*command, *variables], cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.mark.slow
def test_scheduled_walks_pass_at_the_time_limit_and_print_a_fresh_seed(tmp_path: Path) -> None:
    seeds = set()
    for name in ("first", "second"):
        process = make_walks(tmp_path / name, "ARGS=two-phase-commit --workers 1", "WALK_SECONDS=1.5")
        assert process.returncode == 0, process.stderr
        seeds.add(seed := json.loads((tmp_path / name).read_bytes())["walks"]["seed"])
        assert f"seed: {seed}\n" in process.stdout
    assert len(seeds) == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "verdict"), [("--variant hasty", "violated"), ("--walks 1", "incomplete")]
)
def test_scheduled_walks_fail_on_a_violation_or_an_early_end(
    tmp_path: Path, arguments: str, verdict: str
) -> None:
    process = make_walks(tmp_path / "result", f"ARGS=two-phase-commit {arguments}", "WALK_SEED=0")
    assert process.returncode != 0
    assert json.loads((tmp_path / "result").read_bytes())["verdict"] == verdict


def test_every_job_may_check_out_the_repository() -> None:
    """A job's permissions replace those of its workflow, and a private repository is not readable without one."""
    workflows = [yaml.safe_load(path.read_bytes()) for path in ROOT.glob(OWN_FILES[0])]
    permissions = [
        job.get("permissions", each["permissions"]) for each in workflows for job in each["jobs"].values()
    ]
    assert {granted.get("contents") for granted in permissions} == {"read"}
