"""``zabcheck replay``: a file with a counterexample goes in; a verdict, disks and a recording come out."""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.conftest import TWO_PHASE_COMMIT

if TYPE_CHECKING:
    from collections.abc import Callable

OVERFLOW = ["zookeeper", "--bug", "ZOOKEEPER-1277", "--counter", "1", "--property", "LogContiguity"]


@pytest.fixture
def counterexample(zabcheck: Callable[..., Any], tmp_path: Path) -> Path:
    """The run that the counter leads to when it runs over: a short one with files."""
    path = tmp_path / "counterexample.json"
    assert zabcheck("check", *OVERFLOW, "--quiet", "--json", path).status == 1
    return path


@pytest.mark.slow
def test_it_is_violated_again_and_on_disk(
    zabcheck: Callable[..., Any], counterexample: Path, tmp_path: Path
) -> None:
    data = tmp_path / "data"
    outcome = zabcheck("replay", counterexample, "--data", data, "--verbose")
    assert outcome.status == 1
    assert outcome.err == ""
    assert outcome.out.startswith(
        "violated: ZooKeeper with ZOOKEEPER-1277 and --transactions 2 --counter 1 can\n  still"
    )
    assert "known bug ZOOKEEPER-1277: in every release up to 3.3.4" in outcome.out
    assert "after each of them all was as in the model" in outcome.out
    assert "transactions   ⟨1.1=-1, 2.1=1, 3.0=2⟩\n" in outcome.out
    assert all(len(line) <= 80 for line in outcome.out.splitlines())
    assert (data / "s3/data/version-2/currentEpoch").read_text() == "2"
    judged = zabcheck("validate", data)
    assert judged.status == 1
    assert "violated: EpochFiles" in " ".join(judged.out.split())
    again = zabcheck("replay", counterexample, "--data", data)
    assert again.status == 2
    assert again.err == f"zabcheck: --data: {data} is not empty; take another folder, or remove it\n"


def test_json_says_the_same(zabcheck: Callable[..., Any], counterexample: Path) -> None:
    outcome = zabcheck("replay", counterexample, "--json", "-")
    assert outcome.status == 1
    said = json.loads(outcome.out)
    assert (said["verdict"], said["taken"], said["steps"], said["parted"]) == ("violated", 15, 15, "")
    assert said["counterexample"] == json.loads(counterexample.read_bytes())["counterexample"]
    assert said["servers"]["agree"] is True
    assert {row["server"] for row in said["servers"]["disk"]} == {1, 2, 3}
    assert said["recording"]["violated"] == ["EpochFiles"]


@pytest.mark.slow
def test_a_mended_release_parts_from_it(zabcheck: Callable[..., Any], counterexample: Path) -> None:
    outcome = zabcheck("replay", counterexample, "--release", "fixed")
    assert outcome.status == 0
    said = " ".join(outcome.out.split())
    assert said.startswith(
        "holds: ZooKeeper without its known bugs with --transactions 2 --counter 1 keeps LogContiguity "
    )
    assert "the stored trace no longer violates LogContiguity: " in said
    assert " it is another run than the one in the file: " in said
    assert " servers with real files took the same " in said


def test_other_models_have_no_servers(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    path = tmp_path / "zab.json"
    variant = ["--variant", "leader-keeps-its-history", "--property", "P1s"]
    assert zabcheck("check", "zab", *variant, "--quiet", "--json", path).status == 1
    outcome = zabcheck("replay", path)
    assert outcome.status == 1
    assert " can still lose a committed transaction (P1s) " in " ".join(outcome.out.split())
    assert "on disk" not in outcome.out
    assert zabcheck("replay", path, "--data", tmp_path / "data").status == 2
    assert not (tmp_path / "data").exists()


def test_a_recipe_that_no_servers_take_is_not_decided(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    path = tmp_path / "lock.json"
    assert zabcheck("check", "lock", "--variant", "counter-at-limit", "--quiet", "--json", path).status == 1
    outcome = zabcheck("replay", path)
    assert outcome.status == 3
    assert outcome.out.startswith("incomplete: servers do not do what the model does in this run: ")
    assert json.loads(zabcheck("replay", path, "--json", "-").out)["verdict"] == "incomplete"
    assert "it takes too long to make 2147483647 nodes before" in " ".join(outcome.out.split())
    assert zabcheck("replay", path, "--release", "fixed").status == 2


def test_a_users_model_is_named(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    own, path = tmp_path / "own.py", tmp_path / "own.json"
    text = Path(TWO_PHASE_COMMIT).read_text(encoding="utf-8")
    own.write_text(text.replace('Model("two-phase-commit"', 'Model("own"'), encoding="utf-8")
    checked = zabcheck("check", own, "--variant", "hasty", "--quiet", "--json", path)
    assert checked.status == 1
    unnamed = zabcheck("replay", path)
    assert unnamed.status == 2
    assert "name its file with --model" in unnamed.err
    assert zabcheck("replay", path, "--model", own).status == 1
    assert zabcheck("replay", path, "--model", "zab").status == 2
    without = zabcheck("replay", path, "--model", own, "--jars", tmp_path)
    assert without.status == 2
    assert "--jars: only model zookeeper and recipes have servers that take it" in without.err


def test_an_expression_is_watched(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    path = tmp_path / "run.json"
    zabcheck("check", TWO_PHASE_COMMIT, "--variant", "hasty", "--json", path, "--quiet")
    own = ("replay", path, "--model", TWO_PHASE_COMMIT)
    watched = zabcheck(*own, "--watch", "decision == commit")
    assert watched.out.endswith(
        "\ndecision == commit\n        False  at first\n     4  True   decide commit\n"
    )
    mistyped = zabcheck(*own, "--watch", "decison == commit")
    assert (mistyped.status, mistyped.out) == (2, "")
    assert "the state has no field decison, did you mean decision?" in mistyped.err


def test_no_servers_for_what_no_bytes_can_be(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    path = tmp_path / "mangled.json"
    mangled = ["zookeeper", "--variant", "value-mangled", "--property", "Integrity"]
    assert zabcheck("check", *mangled, "--quiet", "--json", path).status == 1
    outcome = zabcheck("replay", path)
    assert outcome.status == 1
    assert outcome.err.startswith("zabcheck: no servers take this run: ")
    assert zabcheck("replay", path, "--data", tmp_path / "data").status == 2


BROKEN: dict[str, Callable[[dict[str, Any]], object]] = {
    "not JSON": lambda _: "{",
    "no object": lambda _: [1],
    "empty": lambda _: {},
    "nothing violated": lambda d: {**d, "counterexample": None},
    "unknown model": lambda d: {**d, "model": "zoo"},
    "unknown option": lambda d: {**d, "scope": {**d["scope"], "cats": 1}},
    "impossible scope": lambda d: {**d, "scope": {**d["scope"], "servers": 0}},
    "a word for a number": lambda d: {**d, "scope": {**d["scope"], "servers": "three"}},
    "unknown variant": lambda d: {**d, "variants": ["ZOOKEEPER-0"]},
    "unknown property": lambda d: {**d, "counterexample": {**d["counterexample"], "property": "P0"}},
    "no steps": lambda d: {**d, "counterexample": {**d["counterexample"], "steps": None}},
    "choices that are none": lambda d: {
        **d,
        "counterexample": {
            **d["counterexample"],
            "steps": [{**step, "choices": ["a"]} for step in d["counterexample"]["steps"]],
        },
    },
}


@pytest.mark.slow
@pytest.mark.parametrize("broken", BROKEN)
def test_rubbish_is_one_line(
    broken: str, zabcheck: Callable[..., Any], counterexample: Path, tmp_path: Path
) -> None:
    made = BROKEN[broken](json.loads(counterexample.read_bytes()))
    path = tmp_path / "broken.json"
    path.write_text(made if isinstance(made, str) else json.dumps(made))
    outcome = zabcheck("replay", path, "--data", tmp_path / "data")
    assert outcome.status == 2
    assert outcome.out == ""
    assert outcome.err.startswith("zabcheck: ")
    assert outcome.err.count("\n") == 1
    assert "internal error" not in outcome.err
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize("name", ["missing.json", "."])
def test_no_file(name: str, zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    outcome = zabcheck("replay", tmp_path / name)
    assert outcome.status == 2
    assert outcome.err.startswith("zabcheck: cannot read ")
