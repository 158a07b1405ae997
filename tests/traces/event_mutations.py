"""Illegal and legal mutations of a recording after its conversion to zabcheck's JSON Lines events."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING, Any

from msgspec import structs

from tests.traces import artefacts
from tests.traces.mutation import mutation
from zabcheck.traces import jsonl
from zabcheck.traces.ingest.opening import open_recording

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path
    from random import Random

Event = dict[str, Any]


def convert_to_events(folder: Path) -> None:
    """Replace the files of a recording with the events of its most detailed view."""
    recording = open_recording([str(folder)])
    header = structs.replace(recording.build_header(), made_by=None)  # an export could not be edited
    events = [header, *recording.read_events(recording.view_count - 1)]
    for path in list(folder.iterdir()):
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
    with (folder / "events.jsonl").open("wb") as stream:
        jsonl.write(events, stream)


def _mutate_events(
    folder: Path, change: Callable[[list[Event]], list[Event] | None], *, renumber: bool = True
) -> bool:
    convert_to_events(folder)
    events = change(artefacts.events(folder))
    if events is not None:
        artefacts.write_events(folder, events, renumber=renumber)
    return events is not None


def _filter_kind(events: list[Event], kind: str) -> list[Event]:
    return [event for event in events if event["kind"] == kind]


def _find_consecutive_triples(events: list[Event], kind: str) -> list[tuple[Event, Event, Event]]:
    """Return each run of three events of one kind on one track that have consecutive zxids."""
    by_track: dict[str, list[Event]] = {}
    for event in _filter_kind(events, kind):
        by_track.setdefault(event["track"], []).append(event)
    return [
        triple
        for track_events in by_track.values()
        for triple in zip(track_events, track_events[1:], track_events[2:], strict=False)
        if int(triple[1]["zxid"], 16) == int(triple[0]["zxid"], 16) + 1 == int(triple[2]["zxid"], 16) - 1
    ]


def _find_leader_commits(events: list[Event]) -> list[Event]:
    """Return the commits for which the same track also has counted ACKs."""
    counted = {(event["track"], event["zxid"]) for event in _filter_kind(events, "counted")}
    return [
        event for event in _filter_kind(events, "committed") if (event["track"], event["zxid"]) in counted
    ]


@mutation("event", "A commit needs ACKs from a quorum, but this leader counted at most its own.")
def acknowledgements_not_counted(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event] | None:
        commit = artefacts.pick(random, _find_leader_commits(events))
        if commit is None:
            return None
        key = commit["track"], commit["zxid"]
        return [
            event
            for event in events
            if not (
                event["kind"] == "counted"
                and (event["track"], event["zxid"]) == key
                and event.get("sender") != commit.get("server")
            )
        ]

    return _mutate_events(folder, change)


@mutation("event", "ACKs from a non-voter do not form a quorum.")
def acknowledgements_of_strangers(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event] | None:
        commit = artefacts.pick(random, _find_leader_commits(events))
        if commit is None:
            return None
        for event in _filter_kind(events, "counted"):
            if (event["track"], event["zxid"]) == (commit["track"], commit["zxid"]) and event.get(
                "sender"
            ) != commit.get("server"):
                event["sender"] = 77
        return events

    return _mutate_events(folder, change)


@mutation("event", "Transactions are committed in the order of their zxids.")
def commits_turned(folder: Path, random: Random) -> bool:
    return _swap_zxids(folder, random, "committed")


@mutation("event", "A leader proposes in the order of its counter.")
def proposals_turned(folder: Path, random: Random) -> bool:
    return _swap_zxids(folder, random, "proposed")


def _swap_zxids(folder: Path, random: Random, kind: str) -> bool:
    def change(events: list[Event]) -> list[Event] | None:
        triple = artefacts.pick(random, _find_consecutive_triples(events, kind))
        if triple is None:
            return None
        triple[0]["zxid"], triple[1]["zxid"] = triple[1]["zxid"], triple[0]["zxid"]
        return events

    return _mutate_events(folder, change)


@mutation("event", "Commits do not skip a transaction.")
def commit_skipped(folder: Path, random: Random) -> bool:
    return _drop_middle_event(folder, random, "committed")


@mutation("event", "A leader increments its counter by one.")
def proposal_skipped(folder: Path, random: Random) -> bool:
    return _drop_middle_event(folder, random, "proposed")


def _drop_middle_event(folder: Path, random: Random, kind: str) -> bool:
    def change(events: list[Event]) -> list[Event] | None:
        triple = artefacts.pick(random, _find_consecutive_triples(events, kind))
        return None if triple is None else [event for event in events if event is not triple[1]]

    return _mutate_events(folder, change)


@mutation("event", "A leader only commits its proposals.")
def commit_of_what_was_not_proposed(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event] | None:
        commit = artefacts.pick(random, _find_leader_commits(events))
        if commit is None:
            return None
        commit["zxid"] = hex(int(commit["zxid"], 16) + 500)
        return events

    return _mutate_events(folder, change)


@mutation("event", "The same transactions produce the same data tree on every server.")
def tree_changed(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event] | None:
        applied = [event for event in _filter_kind(events, "applied") if event.get("digest") is not None]
        servers: dict[str, set[int]] = {}
        for event in applied:
            servers.setdefault(event["zxid"], set()).add(event["server"])
        event = artefacts.pick(random, [event for event in applied if len(servers[event["zxid"]]) > 1])
        if event is None:
            return None
        event["digest"] += 1
        return events

    return _mutate_events(folder, change)


@mutation("event", "A server applies transactions in the order of their zxids.")
def applied_in_another_order(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event] | None:
        triple = artefacts.pick(random, _find_consecutive_triples(events, "applied"))
        if triple is None:
            return None
        one, two = triple[:2]
        for name in ("zxid", "digest"):
            one[name], two[name] = two.get(name), one.get(name)
        return [
            {k: v for k, v in event.items() if v is not None} if event is one or event is two else event
            for event in events
        ]

    return _mutate_events(folder, change)


@mutation("event", "A zxid has the same bytes on every server.")
def body_of_a_record_changed(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event] | None:
        records = _filter_kind(events, "record")
        count: dict[str, int] = {}
        for event in records:
            count[event["zxid"]] = count.get(event["zxid"], 0) + 1
        event = artefacts.pick(random, [event for event in records if count[event["zxid"]] > 1])
        if event is None:
            return None
        event["body"] = hex(int(event["body"], 16) + (1 << 32))
        return events

    return _mutate_events(folder, change)


@mutation("event", "A server's epoch never decreases.")
def epoch_set_back(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event] | None:
        activated = artefacts.pick(
            random, [event for event in _filter_kind(events, "activated") if int(event["epoch"], 16) > 1]
        )
        if activated is None:
            return None
        index = events.index(activated)
        lower = {
            "kind": "epoch_set",
            "track": activated["track"],
            "server": activated["server"],
            "epoch": "0x1",
        }
        return [*events[: index + 1], lower, *events[index + 1 :]]

    return _mutate_events(folder, change)


# Legal mutations


@mutation("event", "Converting a recording to events preserves it.", legal=True)
def kept_as_events(folder: Path, random: Random) -> bool:
    return _mutate_events(folder, lambda events: events)


@mutation("event", "Tracks are not ordered relative to each other, except those of one capture.", legal=True)
def track_after_track(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event]:
        group_by_track = {
            event["track"]: "wire" if event["track"].startswith("wire") else event["track"]
            for event in events
        }
        groups = sorted(set(group_by_track.values()) - {"recording"})
        random.shuffle(groups)
        groups.insert(0, "recording")
        return sorted(events, key=lambda event: groups.index(group_by_track[event["track"]]))

    return _mutate_events(folder, change)


@mutation("event", "Timestamps are optional and do not order events.", legal=True)
def events_without_clocks(folder: Path, random: Random) -> bool:
    return _mutate_events(
        folder,
        lambda events: [{k: v for k, v in event.items() if k not in ("wall", "at")} for event in events],
    )


@mutation("event", "Lost events appear as a gap in a track's sequence numbers.", legal=True, loses=True)
def events_lost(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event]:
        lost = {id(event) for event in random.sample(events[1:], 3)}
        return [event for event in events if id(event) not in lost]

    return _mutate_events(folder, change, renumber=False)


@mutation("event", "The recorder was attached late.", legal=True, loses=True)
def tracks_begin_later(folder: Path, random: Random) -> bool:
    def change(events: list[Event]) -> list[Event]:
        logs = sorted({event["track"] for event in events if event["track"].endswith("/log")})
        chosen = random.choice(logs)
        first = random.randrange(1, sum(event["track"] == chosen for event in events))
        return [event for event in events if event["track"] != chosen or event["seq"] >= first]

    return _mutate_events(folder, change, renumber=False)
