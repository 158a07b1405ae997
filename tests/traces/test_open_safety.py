"""A recording whose safety is undecided does not become safe by losing evidence."""

import shutil

import pytest

from tests.stored_recordings import ROOT
from tests.traces.ingest.test_stored_forms import replace_by_tar, unpack
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.live import ONLY_LOGS_FOLLOWED, LiveValidator

pytestmark = pytest.mark.slow


def truncate_archive(data):
    replace_by_tar(data / "version-2")
    archive = data / "version-2.tar.gz"
    archive.write_bytes(archive.read_bytes()[:100])


def wipe_beside_backup(data):
    shutil.copytree(data / "version-2", data.parent / "backup/version-2")
    shutil.rmtree(data / "version-2")
    (data / "version-2").mkdir()


def hide_among_copies(data):
    (data / "myid").unlink()
    shutil.copytree(data.parent.parent / "s1/data/version-2", data.parent / "a/version-2")
    data.rename(data.parent / "b")


@pytest.mark.parametrize("spoil", [truncate_archive, wipe_beside_backup, hide_among_copies])
def test_an_export_keeps_the_doubt_about_a_diverged_disk(spoil, tmp_path):
    root, events = unpack("diverged", tmp_path), tmp_path / "events.jsonl"
    spoil(root / "s2/data")
    assert main(["trace", str(root), "--output", str(events)]) == 0
    assert "safe" not in (validate(root).safety, validate(events).safety)


def test_an_export_keeps_a_suspected_loss_since_an_earlier_archive(tmp_path):
    shutil.unpack_archive(ROOT / "tests/data/recordings/leader-changes.tar.xz", tmp_path)
    paths = [str(tmp_path / "leader-changes/rolled-back" / name) for name in ("before", "after")]
    events = tmp_path / "events.jsonl"
    assert main(["trace", *paths, "--output", str(events)]) == 0
    assert {(each.status, each.safety) for each in map(validate, (paths, events))} == {
        ("inconclusive", "undecided")
    }


def test_an_export_keeps_the_doubt_about_wiped_disks(tmp_path):
    root, events = unpack("full-restart", tmp_path), tmp_path / "events.jsonl"
    assert main(["trace", str(root), "--output", str(events)]) == 0
    assert validate(events).shows_no_fault
    for path in list(root.glob("s?/version-2/*")):
        path.unlink()
    assert main(["trace", str(root), "--output", str(events)]) == 0
    outcome = validate(events)
    assert (outcome.status, outcome.safety, outcome.shows_no_fault) == ("inconclusive", "undecided", False)


def test_an_earlier_export_does_not_hide_diverged_disks(tmp_path):
    root = unpack("diverged", tmp_path)
    earlier = shutil.copytree(root, tmp_path / "earlier")
    shutil.rmtree(earlier / "s2/data/version-2")
    shutil.copytree(earlier / "s1/data/version-2", earlier / "s2/data/version-2")
    assert main(["trace", str(earlier), "--output", str(root / "events.jsonl")]) == 0
    assert validate(root / "events.jsonl").safety == "safe"
    assert validate(root).safety == "undecided"


@pytest.fixture
def outage(tmp_path):
    shutil.unpack_archive(ROOT / "src/zabcheck/recordings/lost-volume.zip", tmp_path / "r")
    return tmp_path / "r"


def test_an_outage_is_not_safe_if_no_disk_has_a_logged_write(outage):
    for path in list(outage.rglob("version-2/log.*")):
        path.unlink()
    outcome = validate(outage)
    assert (outcome.status, outcome.safety) == ("outage", "undecided")


def test_an_outage_is_not_safe_if_a_start_order_can_lose_a_commit():
    outcome = validate(ROOT / "tests/data/operators/large-close-session.tar.gz")
    assert outcome.plan.restart.may_lose_commits
    assert (outcome.status, outcome.safety) == ("outage", "undecided")


def test_following_says_that_it_skips_the_disks(outage):
    live = LiveValidator(open_recording([str(outage)]))
    list(live.poll_events())
    assert ONLY_LOGS_FOLLOWED in live.finish().remarks
