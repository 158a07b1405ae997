"""A real restore that lost writes does not pass when a part of its evidence is cut, stale or in another archive."""

import gzip
import lzma
import re
import shutil

import cramjam
import pytest

from tests.stored_recordings import ROOT
from zabcheck import validate
from zabcheck.traces.ingest.marks import WINDOW_BYTES
from zabcheck.traces.results.status import ProblemKind, Status

pytestmark = pytest.mark.slow

START, SERVICE = b"Reading configuration from", b"- broadcast"


@pytest.fixture
def recordings(tmp_path):
    """See tests/traces/diagnosis/test_restored_backups.py."""
    shutil.unpack_archive(ROOT / "tests/data/recordings/restored-backups.tar.xz", tmp_path)
    return tmp_path / "restored-backups"


def split(log, phrase):
    """Return the text before the last line with the phrase, that line, and the rest."""
    text = log.read_bytes()
    start = text.rindex(b"\n", 0, text.rindex(phrase)) + 1
    end = text.index(b"\n", start) + 1
    return text[:start], text[start:end], text[end:]


def copy_an_hour_later(folder):
    later = shutil.copytree(folder, folder.with_name("later"))
    for probe in later.glob("*/srvr.txt"):
        probe.write_text(probe.read_text().replace(" at 2027-01-09 19", " at 2027-01-09 20"))
    return later


def list_kinds(outcome):
    return [each.kind for each in outcome.problems]


def test_a_log_that_begins_after_its_vote_shows_no_server_that_kept_running(recordings):
    log = recordings / "same-epoch/after/s1/zookeeper.log"
    log.write_bytes(b"".join(split(log, b"FOLLOWING - LEADER")[1:]))
    assert list_kinds(validate(log.parents[1])) == [ProblemKind.FULL_RESTART]


@pytest.mark.parametrize("kept", ["s1", "s2", "s3"])
def test_the_log_of_any_server_shows_a_restart_of_all(kept, recordings):
    """Server 3 joined late, and found a leader of round 1."""
    for log in recordings.glob("same-epoch/after/*/zookeeper.log"):
        if log.parent.name != kept:
            log.unlink()
    assert list_kinds(validate(recordings / "same-epoch/after")) == [ProblemKind.FULL_RESTART]


def test_logs_that_end_before_the_probed_epoch_do_not_pass(recordings):
    folder = recordings / "same-epoch/after"
    for home in folder.glob("s?"):
        (home / "zookeeper.log").write_bytes(split(home / "zookeeper.log", START)[0])
        shutil.rmtree(home / "version-2")
        (home / "myid").unlink()
    outcome = validate(folder)
    assert ([each.epoch for each in outcome.leader_changes], list_kinds(outcome)) == (
        [2],
        [ProblemKind.NO_INFO_LOG],
    )


def test_a_later_archive_does_not_hide_a_loss_in_the_earlier_one(recordings):
    earlier = recordings / "earlier-epoch/after"
    later = copy_an_hour_later(earlier)
    for log in later.glob("*/zookeeper.log"):
        log.write_bytes(split(log, SERVICE)[2])
    outcome = validate([earlier, later])
    assert (outcome.status, outcome.earlier_archive.verdict) == (Status.INCONCLUSIVE, "undecided")
    assert outcome.earlier_archive.has_own_loss


@pytest.mark.parametrize("is_empty", [True, False], ids=["empty", "missing"])
def test_an_archive_without_its_newest_transaction_logs_has_not_survived(is_empty, recordings):
    """The same backup was restored again, and nothing was written since."""
    earlier, later = recordings / "same-epoch/stopped", copy_an_hour_later(recordings / "same-epoch/after")
    for log in list(earlier.glob("*/version-2/log.2*")):
        log.write_bytes(b"") if is_empty else log.unlink()
    for home in later.glob("s?"):
        (home / "version-2/log.200000001").unlink()
        log, probe = home / "zookeeper.log", home / "srvr.txt"
        log.write_bytes(b"".join(split(log, START)[1:]))
        log.write_bytes(b"".join(split(log, SERVICE)[:2]))
        zxid = "0x200000000" if "leader" in probe.read_text() else "0x100000016"
        probe.write_text(
            re.sub(r"Zxid: \w+", f"Zxid: {zxid}", probe.read_text()).replace("count: 28", "count: 25")
        )
    outcome = validate([earlier, later])
    assert (outcome.status, outcome.earlier_archive.verdict) == (Status.INCONCLUSIVE, "undecided")


OTHER_LINES = b"Jan  9 19:00:00 host cron[1]: started\n"
FORMS = {
    "NUL": ("zookeeper.log.1", lambda text: text[:512] + bytes(len(text))),
    "gzip after text": ("zookeeper.log.1", lambda text: text[:512] + gzip.compress(text[512:])),
    "xz": ("zookeeper.log.1.xz", lambda text: lzma.compress(text, preset=0)),
    "lzma": ("previous.lzma", lambda text: lzma.compress(text, lzma.FORMAT_ALONE, preset=0)),
    "after other lines": (
        "daemon.log.1.zst",
        lambda text: bytes(
            cramjam.zstd.compress(OTHER_LINES * (WINDOW_BYTES // len(OTHER_LINES) + 9) + text)
        ),
    ),
}


@pytest.mark.parametrize("form", FORMS)
def test_the_older_part_of_a_log_must_be_readable(form, recordings):
    name, store = FORMS[form]
    for log in list(recordings.glob("earlier-epoch/after/*/zookeeper.log")):
        *older, newer = split(log, SERVICE)
        log.with_name(name).write_bytes(store(b"".join(older)))
        log.write_bytes(newer)
    assert ProblemKind.UNUSABLE_FILE in list_kinds(validate(recordings / "earlier-epoch/after"))
