"""A result does not depend on the values of the server ids, as long as their order is the same."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from tests.traces import outages
from tests.traces.event_mutations import convert_to_events
from tests.traces.mutations import unpacked
from zabcheck.cli.main import main

pytestmark = pytest.mark.slow

# These numbers occur nowhere else in a result, so they can be replaced in its text.
REFERENCE_IDS = (70701, 70702, 70703, 70704, 70705)
EXTREME_IDS = [(0, 200, 255, 256, 511), (128, 2**31, 2**63 - 4, 2**63 - 3, 2**63 - 2)]
ID_IN_TEXT = re.compile(
    r"(myid[:=]|My id (?:= )?|sid: ?|leader:|channel to |SyncThread:|server\.|\[\[?|(?<=[\[,]\d),|^)([1-5])(?![\d.])"
)
ID_FIELDS = {"server", "leader", "learner", "sender", "to", "voters", "observers", "supporters", "choices"}


def write_logs(name, folder, ids):
    def rename(text):
        return ID_IN_TEXT.sub(lambda match: f"{match[1]}{ids[int(match[2]) - 1]}", text)

    for path in outages.save(outages.CASES[name](), folder).rglob("*"):
        if path.is_file():
            path.write_text(rename(path.read_text()))
    for home in list(folder.glob("s?")):
        home.rename(folder / f"machine-{'abc'[int(home.name[1]) - 1]}")


def write_events(events, folder, ids):
    def rename(value):
        return [*map(rename, value)] if isinstance(value, list) else value and ids[value - 1]

    folder.mkdir()
    with (folder / "events.jsonl").open("w") as file:
        for event in map(json.loads, events):
            # An observer votes for Long.MIN_VALUE.
            event |= {k: rename(v) for k, v in event.items() if k in ID_FIELDS and v != -(2**63)}
            if "logs" in event:
                event["logs"] = {rename(int(sid)): count for sid, count in event["logs"].items()}
            event["track"] = re.sub(r"^s(\d)", lambda match: f"s{rename(int(match[1]))}", event["track"])
            print(json.dumps(event), file=file)


def assert_same_results(write, capsys, monkeypatch, tmp_path):
    results = {}
    for number, ids in enumerate((REFERENCE_IDS, *EXTREME_IDS)):
        (home := tmp_path / str(number)).mkdir()
        monkeypatch.chdir(home)
        write(Path("recording"), ids)
        status = main(["validate", "recording", "--json", "result.json"])
        document = json.loads(Path("result.json").read_text()) | {"seconds": 0}
        screen = re.sub(r"[\d.]+ s\b", "", capsys.readouterr().out)
        results[ids] = f"{status} {' '.join(screen.split())}\n{json.dumps(document, indent=1)}"
    for ids in EXTREME_IDS:
        expected = results[REFERENCE_IDS]
        for old, new in zip(REFERENCE_IDS, ids, strict=True):
            expected = expected.replace(str(old), str(new))
        assert results[ids].splitlines() == expected.splitlines()
    return status


@pytest.mark.parametrize("name", [name for name in outages.CASES if name != "wrong-id"])
def test_diagnosis_of_logs_is_independent_of_ids(name, capsys, monkeypatch, tmp_path):
    original = main(["validate", str(outages.write(name, tmp_path)), "--quiet"])
    capsys.readouterr()
    status = assert_same_results(lambda *args: write_logs(name, *args), capsys, monkeypatch, tmp_path)
    assert status == original


@pytest.mark.long_cases("2", "3")
@pytest.mark.parametrize("index", range(4))
def test_verdict_on_real_recording_is_independent_of_ids(index, capsys, monkeypatch, tmp_path):
    convert_to_events(folder := unpacked(tmp_path)[index])
    events = (folder / "events.jsonl").read_text().splitlines()
    assert assert_same_results(lambda *args: write_events(events, *args), capsys, monkeypatch, tmp_path) == 0
