"""Root cause analysis: the lifecycle of the affected transaction or lock, and the first faulty step."""

from __future__ import annotations

from dataclasses import replace as replace_fields
from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from tests.traces.story import ONE, legal, vote
from zabcheck.reports.diagram.from_recording import build_outcome_diagram
from zabcheck.traces import jsonl
from zabcheck.traces.diagnosis.root_cause import add_finding_events, add_root_cause
from zabcheck.traces.event import Claim, Hex, Loaded, Operation, Recording, SyncReceived
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.results.details.packets import TwoLeaders
from zabcheck.traces.results.finding import Finding
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.traces.results.outcome import Outcome

RECORDINGS = "src/zabcheck/recordings"


@pytest.fixture(scope="module")
def lost() -> Outcome:
    """The outcome for a recording in which one crash lost an acknowledged write."""
    return validate_recording(open_recording([f"{RECORDINGS}/lost-write.zip"]))


@pytest.mark.slow
def test_tracks_lost_write_from_commit_to_loss(lost: Outcome, golden) -> None:
    lifecycle = lost.followed
    assert lifecycle is not None
    assert lifecycle.subject_name == "0x100000003"
    assert lifecycle.clock == "2026-12-17, UTC"
    assert lifecycle.lanes == ("server 1", "server 2", "server 3", "client a")
    numbers = [step.number for step in lifecycle.moments]
    index = numbers.index(lifecycle.turning_point or 0)
    root_cause = lifecycle.moments[index]
    assert (root_cause.time, root_cause.status) == ("16:04:35", "committed")
    assert [s.place for s in root_cause.standings] == [
        "disk unknown",
        "",
        "disk unknown",
        "",
    ]  # no ACK of the leader is seen
    assert not any(s.durable for s in root_cause.standings)  # an ACK does not show a write to disk
    events = {number: shown.event for number, shown in enumerate(lost.shown, 1)}
    truncation = next(
        position
        for position, event in enumerate(map(events.get, numbers))
        if isinstance(event, SyncReceived) and (event.server, event.mode) == (1, "trunc")
    )
    assert truncation < index
    assert [s.place for s in lifecycle.moments[truncation - 1].standings[:3]] == [
        "acknowledged",
        "",
        "disk unknown",
    ]
    golden(f"{lifecycle.subject}: {lifecycle.meaning}")
    golden("\n".join(f"{'*' if step is root_cause else '-'} {step.happening}" for step in lifecycle.moments))
    assert lifecycle.moments[-1].status == "lost"
    assert not any(standing.place for standing in lifecycle.moments[-1].standings)


@pytest.mark.slow
def test_copy_on_a_stopped_server_is_unknown_until_it_restarts(lost: Outcome) -> None:
    leader = (moment.standings[2] for moment in lost.followed.moments)
    assert list(dict.fromkeys((each.down, each.place) for each in leader if each.place)) == [
        (False, "disk unknown"),
        (True, "disk unknown"),
        (False, "on disk"),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "proposer"), [("forced-quorum", 2), ("grown-one-at-a-time", 2)])
def test_commit_that_only_votes_or_disks_show_is_lost_and_not_discarded(name: str, proposer: int) -> None:
    moments = validate_recording(open_recording([f"tests/data/operators/{name}.tar.gz"])).followed.moments
    assert {moment.status for moment in moments} == {"", "lost"}
    assert [moment.happening for moment in moments if "proposes" in moment.happening] == [
        f"server {proposer} proposes the transaction"
    ]


@pytest.mark.slow
def test_earliest_finding_is_the_root_cause(lost: Outcome) -> None:
    assert [f.property for f in lost.findings][::2] == ["CommitSupport", "P1s"]
    assert lost.followed is not None
    assert lost.followed.reason == lost.findings[0].observed


def test_diagram_without_lifecycle_shows_finding_events(lost: Outcome) -> None:
    outcome = add_finding_events(replace_fields(lost, followed=None, shown=()))
    rows = [row.sentence for row in build_outcome_diagram(outcome).rows]
    assert set(rows) == {event.at for finding in lost.findings for event in finding.events}


@pytest.mark.slow
def test_conforming_recording_has_no_lifecycle() -> None:
    assert validate_recording(open_recording([f"{RECORDINGS}/discarded-write.zip"])).followed is None


def test_violation_without_transaction_gets_its_own_step(tmp_path: Path) -> None:
    """A finding becomes a step of its own if no lifecycle step contains its events."""
    story = legal()
    vote(story, "s2/log", 2, 1, 0, 0)
    path = tmp_path / "events.jsonl"
    header = Recording(track="recording", seq=0, voters=(1, 2, 3))
    path.write_bytes(jsonl.lines([header, *story.events()]))
    outcome = validate_recording(open_recording([str(path)]))
    lifecycle = outcome.followed
    assert lifecycle is not None
    assert lifecycle.subject == ""
    root_cause = next(m for m in lifecycle.moments if m.number == lifecycle.turning_point)
    assert root_cause.happening == outcome.findings[0].observed
    assert outcome.shown[root_cause.number - 1].event == outcome.findings[0].events[-1]


def test_steps_and_findings_refer_to_displayed_events(lost: Outcome) -> None:
    assert lost.followed is not None
    events = [shown.event for shown in lost.shown]
    assert all(event in events for finding in lost.findings for event in finding.events)
    times = [shown.time for shown in lost.shown if shown.time is not None]
    assert times == sorted(times)
    servers = [events[step.number - 1].server for step in lost.followed.moments[1:]]
    assert None not in servers


def test_exported_events_have_unique_track_and_seq(tmp_path: Path) -> None:
    """This includes a server with two logs. The exported recording must read back as the same views."""
    line = "2024-01-01 00:00:00,000 [myid:1] - INFO  [main:QuorumPeer@1] - LEADING\n"
    for name, lines in (("zookeeper.log", 1), ("zookeeper_trace.log", 2)):
        (tmp_path / name).write_text(line * lines, encoding="utf-8")
    recording = open_recording([str(tmp_path)])
    exported = list(recording.export_events())
    assert len({(event.track, event.seq) for event in exported}) == len(exported)
    path = tmp_path / "kept" / "events.jsonl"
    path.parent.mkdir()
    path.write_bytes(jsonl.lines(exported))
    reopened = open_recording([str(path)])
    assert reopened.view_count == recording.view_count == 2
    for view in range(2):
        assert list(reopened.read_events(view))[1:] == list(recording.read_events(view))


@pytest.mark.slow
def test_detects_snapshot_that_survives_trunc() -> None:
    """ZOOKEEPER-1549, detected from one server's log."""
    story = legal()
    story.add("s2/log", SyncReceived, mode="trunc", zxid=ONE + 1)
    story.add("s2/log", Loaded, zxid=ONE + 2, snapshot=ONE + 2)
    (finding,) = (f for f in story.outcome().findings if f.property == "P2")
    assert (finding.known_bug, finding.zxid, finding.minimal) == ("ZOOKEEPER-1549", ONE + 2, True)
    story.find("s2/log", Loaded, -1)["zxid"] = ONE + 1
    assert not story.outcome().violates("P2")


def test_tracks_lock_held_by_two_clients(tmp_path: Path) -> None:
    claim_fields: dict[str, Any] = {"belief": "holds the lock", "of": "/lock", "holds": True}
    claims = [
        Claim(
            track=f"client/{c}", seq=0, client=c, seen=Hex(zxid), session=Hex(zxid), wall=zxid, **claim_fields
        )
        for c, zxid in (("a", 5), ("b", 6))
    ]
    later = Operation(
        track="client/a", seq=1, client="a", op="get", ok=True, seen=Hex(9), session=Hex(5), wall=9
    )
    path = tmp_path / "events.jsonl"
    header = Recording(track="recording", seq=0, voters=(1, 2, 3))
    path.write_bytes(jsonl.lines([header, claims[0], later, claims[1]]))
    outcome = validate_recording(open_recording([str(path)]))
    assert outcome.violates("MutualExclusion")
    lifecycle = outcome.followed
    assert lifecycle is not None
    assert (lifecycle.subject, lifecycle.lanes) == ("/lock", ("client a", "client b"))
    root_cause = next(m for m in lifecycle.moments if m.number == lifecycle.turning_point)
    assert [standing.active for standing in root_cause.standings] == [True, True]


def test_finding_about_two_servers_keeps_its_plural(tmp_path: Path) -> None:
    events = list(legal().events())
    path = tmp_path / "events.jsonl"
    path.write_bytes(jsonl.lines([Recording(track="recording", seq=0, voters=(1, 2, 3)), *events]))
    recording = open_recording([str(path)])
    finding = Finding("Leadership2", None, TwoLeaders(epoch=1, first_leader=1, second_leader=2), (events[0],))
    lifecycle = add_root_cause(
        replace_fields(validate_recording(recording), findings=(finding,)), recording
    ).followed
    assert lifecycle is not None
    assert "servers 1 and 2 both send NEWLEADER for epoch 1" in [step.happening for step in lifecycle.moments]


@pytest.mark.slow
@pytest.mark.parametrize("wall", [None, 1e300, -1e18])
def test_omits_missing_or_out_of_range_times(wall: float | None, tmp_path: Path) -> None:
    story = legal()
    vote(story, "s2/log", 2, 1, 0, 0)
    header = Recording(track="recording", seq=0, voters=(1, 2, 3))
    path = tmp_path / "events.jsonl"
    path.write_bytes(jsonl.lines([header, *(replace(event, wall=wall) for event in story.events())]))
    lifecycle = validate_recording(open_recording([str(path)])).followed
    assert lifecycle is not None
    assert {step.time for step in lifecycle.moments} == {""}


@pytest.mark.slow
@pytest.mark.parametrize(("name", "status"), [("returned-write", "diverged"), ("lost-write", "data loss")])
def test_a_lost_write_and_a_kept_proposal_differ_without_the_analysis(name, status, monkeypatch) -> None:
    monkeypatch.setattr("zabcheck.traces.diagnosis.explain.add_root_cause", lambda outcome, _: outcome)
    outcome = validate_recording(open_recording([f"{RECORDINGS}/{name}.zip"]))
    assert (outcome.followed, outcome.violates("P1s"), outcome.status) == (None, True, status)


@pytest.mark.slow
def test_a_read_is_not_called_a_commit() -> None:
    outcome = validate_recording(open_recording([f"{RECORDINGS}/returned-write.zip"]))
    (finding,) = (finding for finding in outcome.findings if finding.property == "P1s")
    assert finding.observed.startswith("0x100000003 was read by a client but")


def test_only_a_loss_is_marked_as_a_problem(lost: Outcome) -> None:
    marks = {moment.status: moment.has_problem for moment in lost.followed.moments}
    assert marks == {"": False, "committed": False, "lost": True}
