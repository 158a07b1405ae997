"""The generated data directories, and what a search from them reports."""

import json

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck.checker import Options, UsageError
from zabcheck.checks.suite import prepare_suite
from zabcheck.cli.main import main
from zabcheck.model.formatting import format_log
from zabcheck.model.zookeeper import directories
from zabcheck.model.zookeeper.presets.disks import UNREACHABLE

HISTORIES = {format_log(history): history for history in directories.list_histories(4)}


def describe(listed):
    return {f"{format_log(each.records)} {format_log(each.snapshot)} {each.snapshot_zxid}" for each in listed}


def test_a_complete_directory_loads_the_history():
    assert len(HISTORIES) == 1 + 3 + 6 + 10 + 15
    for history in HISTORIES.values():
        assert {files.restore().log.txns for files in directories.list_complete_directories(history)} == {
            history
        }


def test_a_leading_directory_loads_the_history_and_one_proposal():
    for history in HISTORIES.values():
        loaded = {files.restore().log.txns for files in directories.list_leading_directories(history)}
        assert loaded == {(*history, directories.UNDECIDED_PROPOSAL)}


def test_a_lagging_directory_loads_a_prefix_and_then_only_discarded_proposals():
    for history in HISTORIES.values():
        for files in directories.list_lagging_directories(history):
            loaded = files.restore().log.txns
            size = len(set(loaded) & set(history))
            assert loaded[:size] == history[:size]
            later_epochs = [*(txn.zxid.epoch for txn in history[size:]), directories.LATEST_EPOCH]
            assert all(txn.zxid.epoch < min(later_epochs) for txn in loaded[size:])
            assert list(loaded) == sorted(set(loaded))


def test_directories_have_snapshots_gaps_and_discarded_proposals():
    history = HISTORIES["[1.1, 2.1, 2.2]"]
    assert describe(directories.list_complete_directories(history)) >= {
        "[1.1, 2.1, 2.2] [] 0.0",
        "[1.1, 1.2, 2.2] [1.1, 2.1] 2.1",
        "[] [1.1, 2.1, 2.2] 4.0",
    }
    assert describe(directories.list_lagging_directories(history)) >= {
        "[] [] 0.0",
        "[1.2, 1.3] [1.1] 1.1",
        "[1.1, 1.2] [1.1, 1.2] 1.2",
        "[1.1] [1.1] 2.0",
    }


@pytest.mark.slow
@needs_core
def test_a_pass_exercises_both_guarantees_and_each_way_to_synchronize():
    result = zabcheck.check("disks", {"commits": 2})
    assert (result.verdict, result.properties["CatchUp"].verdict) == ("holds", "holds")
    assert not any(result.properties[name].vacuous for name in ("P1s", "P2"))
    assert {result.properties[name].verdict for name in ("EmptyDiff", "Diff", "Trunc", "Snap")} == {"reached"}


@pytest.mark.slow
@needs_core
def test_a_counterexample_shows_its_directories_and_replays_only_on_the_model(tmp_path, capsys):
    path = tmp_path / "result.json"
    for command in (f"check disks --commits 1 --variant ZOOKEEPER-1549 --json {path}", f"replay {path}"):
        assert main(command.split()) == 1
        printed = " ".join("".join(capsys.readouterr()).split())
        assert "generated data directories, which may be unreachable" in printed
        assert printed.startswith("violated: ZooKeeper (on generated, possibly unreachable disks)")
        assert "server 2 gets" in printed
    assert "replaying on the model only" in printed
    result = json.loads(path.read_text())
    assert (result["known_bugs"], result["caveats"]) == ([], [f"Warning: {UNREACHABLE}"])
    for option in ("--on=apache", f"--data={tmp_path}/data"):
        assert main(["replay", str(path), option]) == 2
        assert "generated" in capsys.readouterr().err
    assert main(["replay", str(path), "--release=3.9.6"]) == 2


@pytest.mark.parametrize(
    ("option", "value"), [("release", "3.9.6"), ("servers", 5), ("history", 1), ("storage", "coarse")]
)
def test_refuses_a_real_release_and_options_that_the_directories_do_not_fit(option, value):
    with pytest.raises(UsageError, match=f"omit --{option}"):
        zabcheck.check("disks", {option: value})


@pytest.mark.slow
@pytest.mark.parametrize(("release", "count"), [("fixed", 3), ("3.9.6", 0), ("master", 0)])
def test_the_suite_generates_no_disks_for_a_real_release(release, count):
    queries = prepare_suite({"release": release}, Options(), ())
    assert [query.model.name for query in queries].count("disks") == count


@pytest.mark.slow
def test_walks_find_a_fault():
    assert main(["simulate", "disks", "--variant", "no-trunc", "--walks", "200", "--workers", "1"]) == 1


@pytest.mark.slow
@needs_core
def test_the_validation_of_an_exported_counterexample_keeps_the_caveat(tmp_path):
    path = tmp_path / "trace.jsonl"
    assert main(["check", "disks", "--commits", "1", "--variant", "no-trunc", f"--export={path}"]) == 1
    assert UNREACHABLE in zabcheck.validate(path).remarks
