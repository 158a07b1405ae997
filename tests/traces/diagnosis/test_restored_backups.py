"""The diagnosis after a restore of all servers from a backup, and after a recovery of the lost writes.

A client created /first-0 to /first-19, and every server was backed up. It then created /second-0 to /second-19 and, in
``earlier-epoch``, /failover-0 to /failover-19 under a new leader. ``before`` was collected soon after. ``after``
and ``stopped`` follow the restore and three writes. For ``recovered``, every server got the data of ``before``.
"""

import re
import shutil
import tarfile
from pathlib import Path

import pytest

from tests.traces.scripted_logs import ONE, TWO
from zabcheck import check, validate
from zabcheck.reports.text.status import list_status_fields
from zabcheck.traces.event import Activated, Hex
from zabcheck.traces.rules.initial_histories import InitialHistories, InitialHistory

pytestmark = pytest.mark.slow

BACKED_UP = ONE + 0x16
LAST_ARCHIVED = {"same-epoch": ONE + 0x2C, "earlier-epoch": TWO + 0x16}


@pytest.fixture(scope="module")
def recordings(tmp_path_factory):
    folder = tmp_path_factory.mktemp("restored")
    with tarfile.open(Path(__file__).parents[2] / "data/recordings/restored-backups.tar.xz") as archive:
        archive.extractall(folder)
    return folder / "restored-backups"


def compare(folder, later, earlier="before"):
    return validate([folder / earlier, folder / later])


def list_lines(outcome, label, *, verbose=False):
    diagnosis, state = list_status_fields(outcome, verbose=verbose)
    return [text for each, text in (*diagnosis, *state) if each == label]


@pytest.mark.parametrize("name", LAST_ARCHIVED)
def test_a_loss_ends_with_the_last_commit_of_the_earlier_archive(recordings, name):
    outcome = compare(recordings / name, "after")
    losses = [(each.after, each.until, each.has_returned) for each in outcome.losses]
    assert (losses, outcome.earlier_archive.verdict) == ([(BACKED_UP, LAST_ARCHIVED[name], False)], "lost")


@pytest.mark.parametrize("name", LAST_ARCHIVED)
def test_recovered_writes_have_returned(recordings, name):
    outcome = compare(recordings / name, "recovered")
    returned = [(each.after, each.until) for each in outcome.losses if each.has_returned]
    assert (outcome.status, returned) == ("data loss", [(BACKED_UP, LAST_ARCHIVED[name])])
    archive = outcome.earlier_archive
    assert (archive.is_history_continued, archive.is_tree_continued) == (True, True)
    assert list_lines(outcome, "Changed") == []


@pytest.mark.parametrize("name", LAST_ARCHIVED)
def test_the_writes_that_a_recovery_gave_up_have_not_returned(recordings, name):
    """In ``earlier-epoch``, the recovered disks have other transactions with their zxids."""
    outcome = compare(recordings / name, "recovered", earlier="after")
    assert outcome.earlier_archive.verdict == "lost"
    assert not any(each.has_returned for each in outcome.losses if each.until > TWO)


@pytest.mark.parametrize(
    ("starts", "is_kept"),
    [
        ([ONE + 1, ONE + 5], True),
        ([ONE + 1, ONE + 5, 3 << 32], True),
        ([ONE + 1, TWO + 1], False),
        ([ONE + 1, ONE + 5, TWO + 1], False),
        ([ONE + 1, ONE + 5, ONE + 4], False),
    ],
)
def test_a_transaction_that_is_lost_again_has_not_returned(starts, is_kept):
    """``starts`` has the initial history of each epoch from 2."""
    events = [Activated(track="s1/log", seq=n, server=1, epoch=Hex(n)) for n in range(2, len(starts) + 2)]
    histories = InitialHistories(map(InitialHistory, events, starts, events))
    assert histories.is_in_last(ONE + 5) is is_kept


@pytest.mark.parametrize("has_probes", [True, False])
def test_no_server_stops_before_a_sign_that_it_serves(recordings, has_probes, tmp_path):
    """The servers log nothing after the first write. Without the probes, only the last proposal dates a stop."""
    folder = shutil.copytree(recordings / "same-epoch", tmp_path / "copy")
    if has_probes:
        outcome = compare(folder, "after")
    else:
        shutil.copytree(folder / "before/s3/version-2", folder / "after/s3/version-2.bak")
        shutil.copytree(folder / "before/s1/version-2", folder / "after/s1/version-2.bak")
        outcome = validate(folder / "after")
    steps = [(each.time, each.happening) for each in outcome.followed.moments]
    proposal = steps.index(("19:23:26", "server 3 proposes the transaction"))
    stop = "servers 1, 2 and 3 stop" if has_probes else "server 3 stops"
    assert steps[proposal + 1] == ("19:23:30" if has_probes else "19:23:26", f"{stop} (time inferred)")


def test_a_mismatch_names_the_copy_of_a_disk(recordings):
    (finding, *_) = compare(recordings / "earlier-epoch", "after").findings
    assert re.fullmatch(
        r".* server 1 \(copy in \S*before/s1/version-2\) differs .* server 1", finding.observed
    )


def test_verbose_names_every_changed_znode(recordings, monkeypatch):
    outcome = compare(recordings / "same-epoch", "after")
    paths = [f"/second-{number}" for number in range(20)]
    assert list_lines(outcome, "Changed") == [f"{', '.join(paths[:3])} and other znodes"]
    assert list_lines(outcome, "Changed", verbose=True) == [f"{', '.join(paths[:-1])} and {paths[-1]}"]
    monkeypatch.setattr("zabcheck.reports.text.losses.MAX_CHANGED_PATHS", len(paths))
    assert list_lines(outcome, "Changed", verbose=True) == [f"{', '.join(paths)} and possibly other znodes"]


def test_every_command_prints_the_node_count_of_srvr(recordings):
    folder = recordings / "same-epoch/before"
    count = int(re.search(r"Node count: (\d+)", (folder / "s1/srvr.txt").read_text())[1])
    assert f" {count} znodes " in list_lines(validate(folder), "Trees")[0]
    assert check("restart", {"recording": folder}).plan.procedure.steps[-1].znode_count == count


def test_the_cause_of_an_outage_is_not_given_as_that_of_a_loss(recordings):
    outcome = compare(recordings / "same-epoch", "stopped")
    assert (outcome.status, list_lines(outcome, "Cause")) == ("data loss", [])
    assert list_lines(outcome, "Outage") == ["servers 1, 2 and 3 stopped or crashed"]
