"""A healthy result says since when it holds if overwritten logs leave a leader change undecided."""

import json

import pytest

from tests.traces.scripted_logs import ONE, TWO, serve
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.reports.text.status import format_first_line
from zabcheck.traces.results.guarantees import OverwrittenLogs
from zabcheck.traces.results.status import Status

pytestmark = pytest.mark.slow

DISKS = dict.fromkeys((1, 2, 3), (*range(ONE + 1, ONE + 6), TWO + 1))


def restart_all(*overwritten):
    """Return an ensemble that serves epoch 2 since 04:00:20, after a restart that overwrites some logs."""
    ensemble = serve()
    for sid in overwritten:
        ensemble.logs[sid].lines.clear()
    ensemble.start(1, 2, 3)
    ensemble.elect(3, 2, 1, 2)
    ensemble.write(TWO + 1, 3, 1, 2)
    return ensemble


@pytest.mark.parametrize("sids", [(1, 2, 3), (2,)])
def test_headline_and_one_warning_date_the_evidence(sids, tmp_path, capsys):
    outcome = restart_all(*sids).validate(tmp_path, DISKS)
    assert outcome.overwritten_logs == OverwrittenLogs(sids, "2026-03-01 04:00:20")
    assert format_first_line(outcome, ["r"]).startswith("r: healthy since 2026-03-01 04:00:20, server 3 is")
    assert sum("#keep-the-logs" in caveat.text for caveat in outcome.caveats) == 1
    code = main(["validate", str(tmp_path / "r"), "--json", "-"])
    document = json.loads(capsys.readouterr().out)
    assert (code, document["status"], document["verdict"]) == (0, "healthy", "conforms")
    assert document["headline"].endswith("since 2026-03-01 04:00:20")


def test_appended_logs_get_no_warning_at_an_undecided_change(tmp_path):
    outcome = restart_all().validate(tmp_path, DISKS)
    assert (outcome.status, outcome.overwritten_logs) == (Status.HEALTHY, None)
    assert outcome.open_guarantees


def test_log_that_is_appended_since_a_restart_gets_no_warning(tmp_path):
    ensemble = restart_all(1)
    ensemble.start(1)
    ensemble.logs[1].follow(diff=TWO + 1)
    assert ensemble.validate(tmp_path, DISKS).overwritten_logs is None


def test_rotated_log_gets_no_warning(tmp_path):
    ensemble = restart_all(1)
    del ensemble.logs[1].lines[:3]
    assert ensemble.validate(tmp_path, DISKS).overwritten_logs is None


@pytest.mark.parametrize("has_later_change", [False, True])
def test_restart_that_hides_no_leader_change_gets_no_warning(has_later_change, tmp_path):
    ensemble = serve()
    ensemble.logs[1].lines.clear()
    ensemble.start(1)
    ensemble.logs[1].follow(diff=ONE + 5)
    if has_later_change:  # which is undecided without the disks
        ensemble.look(1, 2, 3)
        ensemble.elect(3, 2, 1, 2)
    outcome = ensemble.validate(tmp_path)
    assert (len(outcome.leader_changes), outcome.overwritten_logs) == (has_later_change, None)


def test_appended_log_beside_the_overwritten_one_suffices(tmp_path):
    restart_all().validate(tmp_path, DISKS)
    for sid, log in restart_all(1, 2, 3).logs.items():
        (tmp_path / f"r/s{sid}/zookeeper.out").write_text("".join(log.lines))
    assert validate(tmp_path / "r").overwritten_logs is None


def test_previous_container_does_not_make_a_log_appended(tmp_path):
    ensemble = restart_all(1)
    previous = "".join(ensemble.logs[1].lines)
    ensemble.logs[1].lines.clear()
    ensemble.start(1)
    ensemble.logs[1].follow(diff=TWO + 1)
    ensemble.validate(tmp_path, DISKS)
    (tmp_path / "r/s1/zookeeper.log.1").write_text(previous)
    assert validate(tmp_path / "r").overwritten_logs.servers == (1,)
