"""The examples of docs/guides/ci.md work when saved as the files that they name."""

import os
import re
import shutil
import subprocess
import sys
import venv

import pytest
import yaml

from tests.gate import workflow
from tests.gate.checkout import ROOT, checked_out
from zabcheck.cli.main import main

PAGE = (ROOT / "docs/guides/ci.md").read_text(encoding="utf-8")
BLOCKS = [
    text for language, text in re.findall(r"```(\w*)\n(.*?)```", PAGE, re.DOTALL) if language != "console"
]
EXAMPLES = {text.split()[1]: text for text in BLOCKS}
WORKFLOW, GITLAB, HOOK = ".github/workflows/zabcheck.yml", ".gitlab-ci.yml", ".pre-commit-config.yaml"
PYTEST_FILES = ("test_checks.py", "test_random_runs.py")
SMALLER_EXAMPLES = {
    "test_random_runs.py": EXAMPLES["test_random_runs.py"]
    + "from hypothesis import settings\n"
    + "TestTwoPhaseCommit.settings = settings(TestTwoPhaseCommit.settings, max_examples=3)\n",
}

APPLICATION = {
    "zabcheck.toml": '[[check]]\nmodel = "shop/checks/printer.py"\nlosses = 0\nexpiries = 0\nexpect = "holds"\n',
    "requirements.txt": "attrs\n",
    "shop/__init__.py": "",
    "shop/locking.py": "import attrs\ndef lock(client, me): return client.Lock('/printer', me)\n",
    "shop/checks/__init__.py": "",
    "shop/checks/printer.py": """
from shop.locking import lock
from zabcheck.testing import exclusive

def work(client, me):
    with lock(client, me), exclusive("the printer"):
        client.exists("/")
""",
}
"""kazoo code that imports a package which zabcheck does not depend on."""
BROKEN_LOCK = {
    "shop/locking.py": "import contextlib\ndef lock(client, me): return contextlib.nullcontext()\n"
}


def write_files(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")


def run(*command, status=0, **options):
    done = subprocess.run(command, check=False, capture_output=True, encoding="utf-8", **options)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout


def commit_all(folder):
    identity = ("-c", "user.name=test", "-c", "user.email=test@example.org")
    for command in (("init", "-q"), ("add", "-A"), ("commit", "-q", "-m", "all")):
        run("git", *identity, *command, cwd=folder)


@pytest.fixture
def project(tmp_path, monkeypatch):
    """The current directory, with every example and the inputs that the examples name."""
    folder = tmp_path / "project"
    write_files(folder, EXAMPLES)
    for name, target in (
        ("tests/data/recordings/trunc-then-snap.tar.gz", "recordings"),
        ("src/zabcheck/recordings/lost-write.zip", "incidents"),
    ):
        (folder / target).mkdir()
        shutil.copy(ROOT / name, folder / target)
    monkeypatch.chdir(folder)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return folder


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """A folder in place of GitHub, with this repository as OWNER/zabcheck."""
    folder = tmp_path_factory.mktemp("server")
    repository = checked_out(folder / "OWNER")
    shutil.rmtree(repository / "tests")  # not installed, and most of what Git would compress and copy
    commit_all(repository)
    for tag in ("REVISION", "v9.9"):
        run("git", "tag", tag, cwd=repository)
    return folder


@pytest.fixture(scope="module")
def runner_programs(tmp_path_factory):
    """The Python of a CI runner. It starts with only pip, and keeps the dependencies that the first test installs."""
    folder = tmp_path_factory.mktemp("runner")
    venv.create(folder, with_pip=True)
    return folder / "bin"


@pytest.fixture
def runner(runner_programs, monkeypatch):
    """Use the runner's Python, without the packages that each example must install itself."""
    run(runner_programs / "python", "-I", "-m", "pip", "uninstall", "--yes", "zabcheck", "attrs")
    monkeypatch.setenv("PATH", str(runner_programs), prepend=os.pathsep)


@pytest.fixture
def application(project, server, tmp_path, monkeypatch):
    """A kazoo application whose examples install zabcheck from `server`."""
    examples = {name: text.replace("https://github.com", server.as_uri()) for name, text in EXAMPLES.items()}
    write_files(project, examples | APPLICATION)
    monkeypatch.setenv("GITHUB_SERVER_URL", server.as_uri())
    monkeypatch.setenv("PRE_COMMIT_HOME", str(tmp_path / "pre-commit"))
    # Compiling the extensions and the packages' bytecode would take most of the time.
    monkeypatch.setenv("ZABCHECK_CFLAGS", "-O0 -g0")
    monkeypatch.setenv("PIP_COMPILE", "false")
    monkeypatch.delenv("PYTHONPATH", raising=False)
    return project


def test_every_example_is_a_file_that_is_tested_here():
    assert [text.split()[1] for text in BLOCKS] == [
        "zabcheck.toml",
        "walks.toml",
        "failing.toml",
        WORKFLOW,
        GITLAB,
        "Jenkinsfile",
        HOOK,
        *PYTEST_FILES,
    ]


@pytest.mark.system
@pytest.mark.parametrize(("name", "schema"), [(WORKFLOW, "github-workflows"), (GITLAB, "gitlab-ci")])
def test_the_pipeline_matches_its_vendors_schema(project, name, schema):
    assert "ok" in run(sys.executable, "-m", "check_jsonschema", "--builtin-schema", f"vendor.{schema}", name)


@pytest.mark.system
def test_the_walks_are_one_check_for_each_size(tmp_path):
    (tmp_path / "walks.toml").write_text(EXAMPLES["walks.toml"])
    listed = run(sys.executable, "-m", "zabcheck", "gate", tmp_path / "walks.toml", "--list")
    assert re.findall(r"--servers (\d)", listed) == ["3", "5"]


def test_the_workflow_may_upload_sarif():
    assert yaml.safe_load(EXAMPLES[WORKFLOW])["permissions"]["security-events"] == "write"


@pytest.mark.parametrize("name", [GITLAB, "Jenkinsfile", HOOK])
def test_z3_is_installed_only_as_a_wheel(name):
    """ARM Linux has no wheel of the newest version, which pip would otherwise compile."""
    (line,) = re.findall(r".*(?:git\+https|additional_dependencies).*", EXAMPLES[name])
    assert re.search(r"--only-binary[ =]z3-solver", line)


@pytest.mark.system
def test_the_gate_file_passes(project):
    assert main(["gate"]) == 0


@pytest.mark.system
@pytest.mark.long_except("small")
@pytest.mark.parametrize("changes", [SMALLER_EXAMPLES, {}], ids=["small", "as documented"])
def test_the_pytest_examples_pass(project, changes):
    write_files(project, changes)
    assert "6 passed" in run(sys.executable, "-m", "pytest", *PYTEST_FILES)


@pytest.mark.system
@pytest.mark.parametrize("version", ["", pytest.param("9.9", marks=pytest.mark.long)])
def test_the_action_checks_kazoo_code(application, runner, server, version):
    steps = yaml.safe_load(EXAMPLES[WORKFLOW])["jobs"]["gate"]["steps"]
    (inputs,) = (step["with"] for step in steps if step.get("id") == "gate")
    inputs["requirements"] = "requirements.txt"
    for edits, expected in (({}, (0, "passed")), (BROKEN_LOCK, (1, "failed"))):
        write_files(application, edits)
        job = workflow.run(
            application, os.environ["PATH"], server / "OWNER/zabcheck", version=version, **inputs
        )
        assert (job.status, job.outputs["verdict"]) == expected, job.log


@pytest.mark.system
@pytest.mark.parametrize("name", [GITLAB, pytest.param("Jenkinsfile", marks=pytest.mark.long)])
def test_the_pipeline_commands_check_kazoo_code(application, runner, name):
    text = (application / name).read_text(encoding="utf-8")
    commands = (
        yaml.safe_load(text)["zabcheck"]["script"] if name == GITLAB else re.findall(r"sh '(.*)'", text)
    )
    run("sh", "-ec", "\n".join(commands))
    write_files(application, BROKEN_LOCK)
    run("sh", "-ec", commands[-1], status=1)
    assert "<failure" in (application / "zabcheck.xml").read_text(encoding="utf-8")
    assert (application / "zabcheck-evidence/index.html").exists()


@pytest.mark.system
def test_the_hook_checks_kazoo_code(application):
    commit_all(application)
    run(sys.executable, "-m", "pre_commit", "install")
    assert (application / ".git/hooks/pre-push").exists()
    command = (sys.executable, "-m", "pre_commit", "run", "--all-files", "--hook-stage", "pre-push")
    assert "Passed" in run(*command)
    write_files(application, BROKEN_LOCK)
    assert "gate failed: 1 failed, 0 passed" in run(*command, status=1)
