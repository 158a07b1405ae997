"""The story of a rejected recording: what became of a transaction, and where that went wrong."""

from __future__ import annotations

from dataclasses import replace as replace_fields
from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from tests.traces.story import ONE, legal, vote
from zabcheck.reports.diagram.from_recording import build_outcome_diagram
from zabcheck.traces import jsonl
from zabcheck.traces.diagnosis.root_cause import add_finding_events
from zabcheck.traces.event import Claim, Hex, Loaded, Operation, Recording, SyncReceived
from zabcheck.traces.ingest.recording import open_recording
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.traces.results.outcome import Outcome

RECORDINGS = "src/zabcheck/recordings"


@pytest.fixture(scope="module")
def lost() -> Outcome:
    """A write that a client was told of, and that one crash lost."""
    return validate_recording(open_recording([f"{RECORDINGS}/lost-write.zip"]))


def test_a_lost_write(lost: Outcome) -> None:
    followed = lost.followed
    assert followed is not None
    assert (followed.subject, followed.meaning) == ("transaction 0x100000003", "a write to /t")
    assert followed.clock == "2026-12-17, UTC"
    assert followed.lanes == ("server 1", "server 2", "server 3", "client a")
    numbers = [moment.number for moment in followed.moments]
    place = numbers.index(followed.turning_point or 0)
    turning, happenings = followed.moments[place], [moment.happening for moment in followed.moments]
    assert (turning.time, turning.status) == ("16:04:35", "committed")
    assert [s.durable for s in turning.standings] == [False, False, True, False]
    cut = happenings.index("server 1 is told to cut its log")
    assert cut < place
    assert [s.place for s in followed.moments[cut - 1].standings[:3]] == ["on disk", "", "in memory"]
    assert "client a is told that it is written" in happenings[place + 1 :]
    assert followed.moments[-1].status == "lost"
    assert not any(standing.place for standing in followed.moments[-1].standings)


def test_the_cause_comes_first(lost: Outcome) -> None:
    assert [f.property for f in lost.findings][::2] == ["CommitSupport", "P1s"]
    assert lost.followed is not None
    assert lost.followed.reason == lost.findings[0].observed


def test_a_page_without_the_story(lost: Outcome) -> None:
    """Of a recording that was not read to its end, the events of the findings are left to show."""
    outcome = add_finding_events(replace_fields(lost, followed=None, shown=()))
    rows = [row.sentence for row in build_outcome_diagram(outcome).rows]
    assert set(rows) == {event.at for finding in lost.findings for event in finding.events}


def test_nothing_is_told_of_what_conforms() -> None:
    assert validate_recording(open_recording([f"{RECORDINGS}/discarded-write.zip"])).followed is None


def test_a_violation_without_a_transaction(tmp_path: Path) -> None:
    """A mistake has a moment of its own where no other is about it."""
    story = legal()
    vote(story, "s2/log", 2, 1, 0, 0)
    path = tmp_path / "events.jsonl"
    header = Recording(track="recording", seq=0, voters=(1, 2, 3))
    path.write_bytes(jsonl.lines([header, *story.events()]))
    outcome = validate_recording(open_recording([str(path)]))
    followed = outcome.followed
    assert followed is not None
    assert followed.subject == ""
    turning = next(m for m in followed.moments if m.number == followed.turning_point)
    assert turning.happening == outcome.findings[0].observed
    assert outcome.shown[turning.number - 1].event == outcome.findings[0].events[-1]


def test_moments_and_findings_name_events_that_are_shown(lost: Outcome) -> None:
    assert lost.followed is not None
    events = [shown.event for shown in lost.shown]
    assert all(event in events for finding in lost.findings for event in finding.events)
    times = [shown.time for shown in lost.shown if shown.time is not None]
    assert times == sorted(times)
    told = [events[moment.number - 1].server for moment in lost.followed.moments[1:]]
    assert None not in told


def test_every_event_has_a_name_of_its_own(tmp_path: Path) -> None:
    """Of two logs of a server too; and what is kept is judged like what it was made of."""
    line = "2024-01-01 00:00:00,000 [myid:1] - INFO  [main:QuorumPeer@1] - LEADING\n"
    for name, lines in (("zookeeper.log", 1), ("zookeeper_trace.log", 2)):
        (tmp_path / name).write_text(line * lines, encoding="utf-8")
    whole = open_recording([str(tmp_path)])
    kept = list(whole.export_events())
    assert len({(event.track, event.seq) for event in kept}) == len(kept)
    path = tmp_path / "kept" / "events.jsonl"
    path.parent.mkdir()
    path.write_bytes(jsonl.lines(kept))
    again = open_recording([str(path)])
    assert again.view_count == whole.view_count == 2
    for view in range(2):
        assert list(again.read_events(view))[1:] == list(whole.read_events(view))


def test_a_snapshot_that_outlives_trunc() -> None:
    """ZOOKEEPER-1549, by the log of the server alone."""
    story = legal()
    story.add("s2/log", SyncReceived, mode="trunc", zxid=ONE + 1)
    story.add("s2/log", Loaded, zxid=ONE + 2)
    (finding,) = (f for f in story.outcome().findings if f.property == "P2")
    assert (finding.known_bug, finding.zxid, finding.minimal) == ("ZOOKEEPER-1549", ONE + 2, True)
    story.find("s2/log", Loaded, -1)["zxid"] = ONE + 1
    assert not story.outcome().violates("P2")


def test_a_lock_that_two_hold(tmp_path: Path) -> None:
    """The story is that of the lock, and its lanes are the clients."""
    believes: dict[str, Any] = {"belief": "holds the lock", "of": "/lock", "holds": True}
    claims = [
        Claim(track=f"client/{c}", seq=0, client=c, seen=Hex(zxid), session=Hex(zxid), wall=zxid, **believes)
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
    followed = outcome.followed
    assert followed is not None
    assert (followed.subject, followed.lanes) == ("/lock", ("client a", "client b"))
    turning = next(m for m in followed.moments if m.number == followed.turning_point)
    assert [standing.active for standing in turning.standings] == [True, True]


@pytest.mark.parametrize("wall", [None, 1e300, -1e18])
def test_times_that_no_calendar_has(wall: float | None, tmp_path: Path) -> None:
    story = legal()
    vote(story, "s2/log", 2, 1, 0, 0)
    header = Recording(track="recording", seq=0, voters=(1, 2, 3))
    path = tmp_path / "events.jsonl"
    path.write_bytes(jsonl.lines([header, *(replace(event, wall=wall) for event in story.events())]))
    followed = validate_recording(open_recording([str(path)])).followed
    assert followed is not None
    assert {moment.time for moment in followed.moments} == {""}
