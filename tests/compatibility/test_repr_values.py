"""Files in which earlier releases wrote look-alike values as Python reprs still open."""

import json
import tarfile
from pathlib import Path

import pytest

from tests.compatibility.command_surface import run, run_json
from zabcheck.cli.checking.explore import load_endpoints

pytestmark = pytest.mark.slow

ARCHIVE = Path(__file__).parent / "data" / "repr-values.tar.xz"
EXPORTED = ["53db6445/failover", "53db6445/fle", "53db6445/election", "53db6445/user"]
RESULTS = [*EXPORTED, "a4ecc25/conf", "a4ecc25/user", "74528c5/user"]


@pytest.fixture
def name(request):
    """Unpack the files of a release, and return the name of the case."""
    release, _, case = request.param.partition("/")
    with tarfile.open(ARCHIVE) as archive:
        for member in archive:
            if member.isfile() and member.name.startswith(release):
                Path(Path(member.name).name).write_bytes(archive.extractfile(member).read())
    return case


def name_model(name):
    return " --model look_alike.py" if name == "user" else ""


@pytest.mark.parametrize("name", RESULTS, indirect=True)
def test_result_replays_and_opens_in_the_explorer(name):
    steps = len(json.loads(Path(f"{name}.json").read_bytes())["counterexample"]["steps"])
    status, result = run_json(f"replay {name}.json{name_model(name)}")
    assert (status, result["taken"], result["parted"]) == (1, steps, "")
    endpoints, _ = load_endpoints(f"{name}.json{name_model(name)}".split())
    start = endpoints.dispatch("about", {})["start"]
    assert len(start["path"]) == steps
    assert endpoints.dispatch("place", start | {"position": steps})


@pytest.mark.parametrize("suffix", ["jsonl", "itf.json"])
@pytest.mark.parametrize("name", EXPORTED, indirect=True)
def test_exported_trace_shows_the_same_violation(name, suffix):
    stored = json.loads(Path(f"{name}.json").read_bytes())["counterexample"]
    status, result = run_json(f"validate {name}.{suffix}{name_model(name)}")
    assert result["match"]["matched_steps"] == len(stored["steps"])
    assert (status, result["properties"][stored["property"]]) == (1, "violated")


@pytest.mark.parametrize("name", RESULTS, indirect=True)
def test_generated_test_finds_the_violation(pytester, name):
    result = pytester.runpytest_inprocess(f"test_{name}.py", "-p", "no:cacheprovider")
    if name == "user":  # its test expects the defect to be fixed
        result.assert_outcomes(failed=1)
        result.stdout.fnmatch_lines(["*expected NotDone to hold*"])
    else:
        result.assert_outcomes(passed=1)


@pytest.mark.parametrize("name", ["53db6445/failover"], indirect=True)
def test_watch_reads_the_disks_of_failover(name):
    stored = json.loads(Path(f"{name}.json").read_bytes())["counterexample"]["initial"]
    field = next(
        field for field, text in stored.items() if field.endswith(".disk") and text.startswith("Stored(")
    )
    assert stored[field].count("Txn(") == 1
    _, output = run(f"replay {name}.json --watch len({field}) --watch (1.1)in({field})")
    assert [line.split()[0] for line in output.splitlines() if line.endswith("initial state")] == [
        "1",
        "True",
    ]
