"""The example that a report gives when the second guarantee holds."""

from __future__ import annotations

import json

import pytest

from tests.traces.story import ONE, TWO, add_start, legal
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.reports.text.guarantees import list_guarantee_fields
from zabcheck.traces.event import SyncReceived


@pytest.mark.slow
def test_every_report_names_the_proposal_and_its_trunc(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    sentence = "epoch 2 omits proposal 0x100000005, and TRUNC removed it from server 2"
    for options in ((), ("--verbose", "--html", "a.html", "--json", "a.json")):
        assert main(["validate", "discarded-write", *options]) == 0
        assert sentence in " ".join(capsys.readouterr().out.split())
    assert sentence in (tmp_path / "a.html").read_text(encoding="utf-8")
    assert json.loads((tmp_path / "a.json").read_bytes())["discarded_proposal"] == {
        "zxid": "0x100000005",
        "epoch": 2,
        "server": 2,
        "mode": "trunc",
        "at": "discarded-write/s2/zookeeper.log:324",
    }


@pytest.mark.parametrize(
    ("last", "mode", "zxid", "is_removed"),
    [
        pytest.param(ONE + 3, "trunc", ONE + 2, True, id="trunc"),
        pytest.param(ONE + 3, "snap", TWO + 2, True, id="snap"),
        pytest.param(ONE + 3, "snap", ONE + 2, True, id="snap-before-any-write"),
        pytest.param(ONE + 3, "diff", TWO + 2, False, id="diff"),
        pytest.param(ONE + 3, "trunc", ONE + 3, False, id="trunc-keeps-it"),
        pytest.param(ONE + 2, "snap", TWO + 2, False, id="epoch-has-it"),
        pytest.param(TWO + 2, "trunc", TWO + 1, False, id="no-later-epoch"),
    ],
)
def test_example_needs_an_omitting_epoch_and_a_removal(last, mode, zxid, is_removed):
    story = legal()  # epoch 2 starts with ONE + 2
    add_start(story, 2, last)
    story.add("s2/log", SyncReceived, mode=mode, zxid=zxid)
    removed = story.outcome().removed
    assert (removed and (removed.zxid, removed.epoch, removed.sync.server, removed.sync.mode)) == (
        (last, 2, 2, mode) if is_removed else None
    )


def test_says_so_if_the_guarantee_holds_without_an_example():
    outcome = legal().outcome()
    assert (outcome.holds("P2"), outcome.discarded) == (True, None)
    assert (
        dict(list_guarantee_fields(outcome, verbose=True))["Discarded"]
        == "the logs show no TRUNC or SNAP of such a proposal"
    )


@pytest.mark.slow
def test_a_lost_commit_is_no_example():
    outcome = validate("src/zabcheck/recordings/lost-write.zip")
    assert (outcome.removed.zxid, outcome.discarded) == (ONE + 3, None)
