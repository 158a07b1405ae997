"""One function chooses the action, so text and JSON agree on it."""

import json
import re
import tarfile
from importlib.resources import files
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.traces import outages
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.advice import AdviceKind

DATA = Path(__file__).parents[2] / "data"
BUNDLED = sorted(Path(str(files("zabcheck") / "recordings")).glob("*.zip"))
STORED = sorted(
    path for folder in (".", "bugs", "operators", "recordings") for path in (DATA / folder).glob("*.tar.gz")
)
COLLECTIONS = ("faults.tar.xz", "flapping.tar.xz", "maintenance.tar.xz", "restart/ensembles.tar.gz")


def assert_same_action(text, document):
    """Compare the text, whose lines are joined by single spaces, with the JSON report."""
    action = document["action"] or {}
    if " No plan: " in text:
        assert document["plan"]["doubts"]
        assert not action.get("changes_server")
        text = text.replace(" No plan: ", " Reason: ")
    elif plan := document["plan"]:
        steps = plan["steps"]
        if plan["needs_choice"]:
            assert (steps, " 1. Stop " in text) == ([], False)
            shown = {
                name for names in re.findall(r" Keep (\S+(?: or \S+)*): ", text) for name in names.split()
            }
            assert shown - {"or"} == {choice["name"] for choice in plan["choices"]}
        assert all(f" {step['number']}. " in text for step in steps)
        assert all((each["command"] or "") in text for step in steps for each in step["operations"])
        assert all(step["text"] in action["text"] for step in plan["steps"])
        without_inventory = re.sub(r" (Keep \S+( or \S+)*|Unusable): .*?(?= Also: | Assumes: |$)", "", text)
        sentence = without_inventory.replace(" Also: ", "; ").replace(" Otherwise: ", "; otherwise ")
        assert steps or f"Action: {action['text']}" in sentence
        return
    for label, key in (("Action", "text"), ("Requires", "requires"), ("Assumes", "assumes")):
        shown = re.findall(rf"\b{label}: (.*?)(?= [A-Z][a-z]+: | Timeline for |$)", text)
        assert shown == [action[key]] if action.get(key) else not shown, (label, shown, action)
    if action.get("changes_server"):
        assert action["assumes"].startswith("no disk was lost")


def run_validate(path, capsys, *options):
    """Return the exit code, the text on one line, and the JSON report, which must give the same action."""
    with TemporaryDirectory() as folder:
        report = Path(folder, "result.json")
        status = main(["validate", str(path), "--json", str(report), *options])
        document = json.loads(report.read_text(encoding="utf-8"))
    text = " ".join(capsys.readouterr().out.split())
    assert_same_action(text, document)
    return status, text, document


def run(path, capsys):
    return run_validate(path, capsys)[2]["action"]


@pytest.mark.slow
@pytest.mark.long_cases(
    "overwritten-snapshot.tar.gz",
    "unloadable-acl.tar.gz",
    "large-close-session.tar.gz",
    "five-leader-killed-twice.tar.gz",
    "observer-and-follower-killed.tar.gz",
    "trunc-then-snap.tar.gz",
)
@pytest.mark.parametrize(
    "path",
    [*BUNDLED, *STORED],
    ids=lambda path: path.name,
)
def test_text_and_json_give_the_same_action(path, capsys):
    run(path, capsys)


@pytest.mark.slow
@pytest.mark.long_except("flapping.tar.xz", "maintenance.tar.xz")
@pytest.mark.parametrize("name", COLLECTIONS)
def test_text_and_json_give_the_same_action_for_each_recording_of_a_collection(name, tmp_path, capsys):
    with tarfile.open(DATA / name) as archive:
        archive.extractall(tmp_path / "all")
    paths = sorted((tmp_path / "all").glob("ensembles/*" if "ensembles" in name else "*"))
    assert paths
    for path in paths:
        run(path, capsys)


@pytest.mark.slow
def test_json_names_the_file_to_copy(capsys):
    action = run("lost-write", capsys)
    assert action["text"] == "copy that file now, before it is purged or truncated"
    assert [file.partition("/s3/")[2] for file in action["files"]] == ["version-2/log.100000001"]


@pytest.mark.slow
def test_a_record_that_all_servers_reject_needs_a_larger_buffer_on_every_server(capsys):
    recording = DATA / "operators/large-close-session.tar.gz"
    # Server 3 has a transaction that the last epoch omits.
    assert run(recording, capsys)["kind"] == "choose_data"
    action = run_validate(recording, capsys, "--keep", "2")[2]["action"]
    assert action["text"].startswith(
        "with all servers stopped, raise -Djute.maxbuffer to one value above 2408048 on every server; "
        "stop all servers, keep them stopped, and back up"
    )


@pytest.mark.parametrize(
    ("zxid", "epoch", "kind"),
    [(0x100000005, None, AdviceKind.START_PEER), (0, 0, AdviceKind.BACK_UP_BEFORE_START)],
)
def test_peers_are_not_started_beside_a_server_that_lost_its_disk(zxid, epoch, kind, tmp_path):
    logs = outages.serving(0x100000001)
    log = logs[1]
    log.second = 60
    log.look(0x100000005)
    log.second = 600
    log.start(zxid, epoch)
    log.vote(1, zxid=zxid, epoch=zxid >> 32)
    log.cannot_reach(2, 3, times=8)
    outcome = validate(outages.save(logs, tmp_path / "logs"))
    assert (outcome.status, outcome.advice.kind) == ("outage", kind)
    assert [item.advice for item in outcome.disruptions if item.is_ongoing] == [outcome.advice]
