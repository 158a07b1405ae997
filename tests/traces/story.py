"""A builder for recordings made of events, and a legal recording that tests modify."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.traces.diagnosis.shrink import shrink_findings
from zabcheck.traces.event import (
    Activated,
    Applied,
    Base,
    Committed,
    Counted,
    ElectionBegan,
    Epochs,
    Hex,
    Image,
    LearnerCame,
    Loaded,
    Looking,
    NewleaderReceived,
    Notified,
    Operation,
    Proposed,
    Record,
    RoleTaken,
    Snapshot,
    Started,
    SyncInputs,
    SyncReceived,
    SyncSent,
    UptodateReceived,
)
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.results.outcome import Outcome

ONE = 1 << 32
TWO = 2 << 32


class Story:
    """Event fields by track. Sequence numbers are assigned by `events`, so tests can insert and remove freely."""

    def __init__(self) -> None:
        self.tracks: dict[str, list[dict[str, Any]]] = {}

    def add(self, track: str, kind: type[Base], **fields: Any) -> None:
        server = int(track[1]) if track[0] == "s" else None
        fields = {"server": server, **fields}
        for name, value in fields.items():
            if kind.__annotations__.get(name, "").startswith("Hex") and value is not None:
                fields[name] = Hex(value)
        self.tracks.setdefault(track, []).append({"kind": kind, **fields})

    def find(self, track: str, kind: type[Base], number: int = 0) -> dict[str, Any]:
        return [fields for fields in self.tracks[track] if fields["kind"] is kind][number]

    def drop(self, track: str, kind: type[Base], number: int = 0) -> None:
        self.tracks[track].remove(self.find(track, kind, number))

    def events(self) -> Iterator[Base]:
        for track, events in self.tracks.items():
            for seq, fields in enumerate(events):
                rest = {name: value for name, value in fields.items() if name != "kind"}
                yield fields["kind"](track=track, seq=seq, at=f"{track}:{seq}", **rest)

    def outcome(self) -> Outcome:
        validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3}), release="3.8.0"))
        validator.feed(self.events())
        return shrink_findings(validator, validator.build_outcome())


def vote(story: Story, track: str, sender: int, leader: int, zxid: int, epoch: int, **more: Any) -> None:
    fields = {"state": "looking", "round": 1, "my_state": "looking", **more}
    story.add(track, Notified, sender=sender, leader=leader, zxid=zxid, epoch=epoch, **fields)


def add_start(story: Story, sid: int, zxid: int) -> None:
    log = f"s{sid}/log"
    story.add(log, Started, release="3.8.0")
    story.add(log, Loaded, zxid=zxid)
    story.add(log, Looking)
    story.add(log, ElectionBegan, zxid=zxid)


def add_election(story: Story, zxid: int, epoch: int) -> None:
    """Add an election that server 3 wins against server 1, with equal histories."""
    add_start(story, 1, zxid)
    add_start(story, 3, zxid)
    vote(story, "s1/log", 1, 1, zxid, epoch)
    vote(story, "s3/log", 3, 3, zxid, epoch)
    vote(story, "s3/log", 1, 1, zxid, epoch)
    vote(story, "s1/log", 3, 3, zxid, epoch)
    vote(story, "s1/log", 1, 3, zxid, epoch)
    vote(story, "s3/log", 1, 3, zxid, epoch)
    story.add("s1/log", RoleTaken, role="following")
    story.add("s3/log", RoleTaken, role="leading")


def add_sync(story: Story, zxid: int, epoch: int) -> None:
    """Add an empty DIFF from leader 3 to follower 1, and the activation of ``epoch``."""
    story.add("s3/log", LearnerCame, learner=1)
    story.add(
        "s3/log",
        SyncInputs,
        learner=1,
        max_committed=zxid,
        min_committed=zxid,
        last_processed=zxid,
        peer_last=zxid,
    )
    story.add("s3/log", SyncSent, learner=1, mode="diff", zxid=zxid)
    story.add("s1/log", SyncReceived, mode="diff", zxid=zxid)
    story.add("s1/log", NewleaderReceived)
    story.add("s3/log", Activated, epoch=epoch, supporters=(1, 3))
    story.add("s1/log", UptodateReceived)


def add_broadcast(story: Story, zxids: list[int]) -> None:
    for zxid in zxids:
        story.add("s3/log", Proposed, zxid=zxid)
        story.add("s3/log", Counted, zxid=zxid, sender=3)
        story.add("s3/log", Counted, zxid=zxid, sender=1)
        for track in ("s3/log", "s1/log"):
            story.add(track, Committed, zxid=zxid)
            story.add(track, Applied, zxid=zxid, digest=zxid % 1000)


def add_disk(story: Story, sid: int, zxids: list[int], epoch: int) -> None:
    """Add a disk image with an empty snapshot and these records."""
    track = f"s{sid}/disk"
    story.add(track, Image)
    story.add(track, Epochs, accepted=epoch, current=epoch)
    story.add(track, Snapshot, zxid=0)
    for zxid in zxids:
        story.add(track, Record, zxid=zxid, body=zxid * 7, type=5, path="/a", value=None)


def add_operation(story: Story, op: str, **fields: Any) -> None:
    story.add("client/a", Operation, client="a", op=op, server=1, path="/a", **{"ok": True, **fields})


def legal() -> Story:
    """Build two epochs of leader 3 and follower 1, with four transactions and a client. Server 2 starts last."""
    story = Story()
    add_operation(story, "set", zxid=ONE + 1, seen=ONE + 1, value="x")
    add_operation(story, "set", zxid=TWO + 1, seen=TWO + 1, value="y")
    add_operation(story, "get", mzxid=TWO + 1, seen=TWO + 2, value="y")
    add_election(story, 0, 0)
    add_sync(story, 0, 1)
    add_broadcast(story, [ONE + 1, ONE + 2])
    add_election(story, ONE + 2, 1)
    add_sync(story, ONE + 2, 2)
    add_broadcast(story, [TWO + 1, TWO + 2])
    add_start(story, 2, 0)
    vote(story, "s2/log", 3, 3, ONE + 2, 2, state="leading", round=2)
    add_start(story, 1, TWO + 2)
    vote(story, "s1/log", 1, 1, TWO + 2, 2)
    for sid in (1, 2, 3):
        add_disk(story, sid, [ONE + 1, ONE + 2, TWO + 1, TWO + 2], 2)
    return story
