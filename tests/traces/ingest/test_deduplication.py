"""Events are not duplicated when a folder holds two sources for the same track."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING

import pytest

from tests.traces.mutations import unpacked
from tests.traces.story import Story, legal, vote
from zabcheck.traces import jsonl
from zabcheck.traces.event import Recording
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from pathlib import Path

    from zabcheck.traces.event import Base
    from zabcheck.traces.results.outcome import Outcome


@pytest.fixture(scope="module")
def recorded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return next(f for f in unpacked(tmp_path_factory.mktemp("recordings")) if f.name == "zxid-rollover")


def validate(folder: Path) -> Outcome:
    recording = open_recording([str(folder)])
    validator = Validator(recording.members, list(recording.notes))
    validator.feed(recording.read_events())
    return validator.build_outcome()


def write_events(path: Path, events: Iterable[Base]) -> None:
    path.parent.mkdir(exist_ok=True)
    with path.open("wb") as stream:
        jsonl.write(events, stream)


def with_header(story: Story) -> list[Base]:
    """Return the scenario's events, preceded by a header."""
    return [Recording(track="recording", seq=0, voters=(1, 2, 3)), *story.events()]


@pytest.mark.slow
@pytest.mark.parametrize(
    "is_stored",
    [
        lambda track: True,
        lambda track: track == "s2/log",
        lambda track: track.endswith("/disk"),
        lambda track: track.startswith(("wire", "client")),
    ],
    ids=["everything", "a log", "the disks", "captures and clients"],
)
def test_event_file_supersedes_raw_files(
    is_stored: Callable[[str], bool], recorded: Path, tmp_path: Path, golden
) -> None:
    folder = tmp_path / "both"
    shutil.copytree(recorded, folder)
    recording = open_recording([str(recorded)])
    write_events(
        folder / "stored.jsonl", (event for event in recording.read_events() if is_stored(event.track))
    )
    outcome = validate(folder)
    assert (outcome.verdict, outcome.findings) == ("conforms", ()), outcome.reason
    golden(min(note for note in outcome.notes if "stored.jsonl" in note))


@pytest.mark.slow
def test_skipped_log_marks_server_as_incomplete(recorded: Path, tmp_path: Path) -> None:
    folder = tmp_path / "half"
    shutil.copytree(recorded, folder)
    events = [e for e in open_recording([str(recorded)]).read_events() if e.track == "s3/log"]
    write_events(folder / "half.jsonl", events[: len(events) // 2])
    assert validate(folder).verdict != "violates"


def test_duplicate_event_file_does_not_change_verdict(tmp_path: Path) -> None:
    for name in ("one", "two"):
        write_events(tmp_path / name / "events.jsonl", with_header(legal()))
    assert (outcome := validate(tmp_path)).verdict == "conforms", outcome.reason
    violating = legal()
    vote(violating, "s2/log", 2, 1, 0, 0)
    for name in ("one", "two"):
        write_events(tmp_path / name / "events.jsonl", with_header(violating))
    assert validate(tmp_path).verdict == "violates"


def test_consecutive_event_files_are_concatenated(tmp_path: Path) -> None:
    events = with_header(legal())
    write_events(tmp_path / "r" / "events-1.jsonl", events[:9])
    write_events(tmp_path / "r" / "events-2.jsonl", events[9:])
    recording = open_recording([str(tmp_path)])
    assert list(recording.read_events()) == events
