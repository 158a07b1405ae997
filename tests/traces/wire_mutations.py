"""Illegal mutations of the packets in a capture, and legal mutations of how their frames were captured."""

from __future__ import annotations

import struct
from dataclasses import replace
from typing import TYPE_CHECKING

from tests.traces import artefacts, packets
from tests.traces.mutation import mutation

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path
    from random import Random

    from tests.traces.packets import Message


def _mutate_messages(
    folder: Path, random: Random, change: Callable[[list[Message], Random, Path], list[Message] | None]
) -> bool:
    path = packets.capture(folder)
    if path is None:
        return False
    messages = change(packets.messages(path), random, folder)
    if messages is not None:
        packets.write_messages(path, messages)
    return messages is not None


def _find_indexes(messages: list[Message], *types: str) -> list[int]:
    return [n for n, m in enumerate(messages) if m.type in types]


def _shift_zxid(
    find_indexes: Callable[[list[Message]], list[int]], offset: int
) -> Callable[[list[Message], Random, Path], list[Message] | None]:
    """Return a change that adds ``offset`` to the zxid of one of the selected packets."""

    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        number = artefacts.pick(random, find_indexes(messages))
        if number is None:
            return None
        return _replace_at(messages, number, messages[number].with_zxid(messages[number].zxid + offset))

    return change


def _remove_at(messages: list[Message], numbers: set[int]) -> list[Message]:
    return [m for n, m in enumerate(messages) if n not in numbers]


def _replace_at(messages: list[Message], number: int, message: Message) -> list[Message]:
    return [*messages[:number], message, *messages[number + 1 :]]


def _find_follower_connections(messages: list[Message], folder: Path) -> set[int]:
    """Return the numbers of the connections whose learner is a voter."""
    voting = {host for host, votes in artefacts.configured(folder).values() if votes}
    return {m.number for m in messages if m.kind == "packet" and m.learner[0] in voting}


def _group_by_connection(messages: list[Message], type_: str) -> dict[int, list[int]]:
    """Return the indexes of the packets of one type, by connection."""
    indexes: dict[int, list[int]] = {}
    for number in _find_indexes(messages, type_):
        indexes.setdefault(messages[number].number, []).append(number)
    return indexes


def _find_broadcast_triples(messages: list[Message], type_: str) -> list[tuple[int, int, int]]:
    """Return the indexes of each run of three packets with consecutive zxids on a connection, after UPTODATE."""
    uptodate_indexes = {messages[n].number: n for n in _find_indexes(messages, "UPTODATE")}
    triples = []
    for connection, numbers in _group_by_connection(messages, type_).items():
        later = [n for n in numbers if n > uptodate_indexes.get(connection, len(messages))]
        triples += [
            t
            for t in zip(later, later[1:], later[2:], strict=False)
            if messages[t[1]].zxid == messages[t[0]].zxid + 1
            and messages[t[2]].zxid == messages[t[1]].zxid + 1
        ]
    return triples


# Broadcast


@mutation("wire", "A leader alone is not a quorum, and all ACKs arrive after the commit.")
def commit_before_the_acknowledgements(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        options = []
        for number in _find_indexes(messages, "COMMIT"):
            commit = messages[number]
            proposal = next(
                (
                    n
                    for n in range(number, -1, -1)
                    if messages[n].type == "PROPOSAL"
                    and messages[n].number == commit.number
                    and messages[n].zxid == commit.zxid
                ),
                None,
            )
            between = [] if proposal is None else messages[proposal:number]
            acks = [m for m in between if m.type == "ACK" and m.zxid == commit.zxid]
            others = [m for m in between if m.number == commit.number and m.type == "COMMIT"]
            first = not any(m.type == "COMMIT" and m.zxid == commit.zxid for m in messages[:number])
            if proposal is not None and acks and not others and first:
                early = [m for m in messages[:proposal] if m.type == "ACK" and m.zxid == commit.zxid]
                if not early:
                    options.append((number, proposal))
        option = artefacts.pick(random, options)
        if option is None:
            return None
        number, proposal = option
        moved = replace(messages[number], time=messages[proposal].time)
        return [*messages[: proposal + 1], moved, *messages[proposal + 1 : number], *messages[number + 1 :]]

    return _mutate_messages(folder, random, change)


@mutation("wire", "The proposal is committed although only the leader can have logged it.")
def acknowledgements_removed(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        triple = artefacts.pick(random, _find_broadcast_triples(messages, "COMMIT"))
        if triple is None:
            return None
        zxid = messages[triple[0]].zxid
        return _remove_at(messages, {n for n in _find_indexes(messages, "ACK") if messages[n].zxid == zxid})

    return _mutate_messages(folder, random, change)


@mutation("wire", "A quorum must acknowledge this very proposal; an ACK of a later one is not enough.")
def acknowledgement_of_the_next_instead(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        triple = artefacts.pick(random, _find_broadcast_triples(messages, "COMMIT"))
        if triple is None:
            return None
        zxid = messages[triple[0]].zxid
        return [m.with_zxid(zxid + 1) if m.type == "ACK" and m.zxid == zxid else m for m in messages]

    return _mutate_messages(folder, random, change)


@mutation("wire", "Observers' ACKs do not count, and no follower acknowledges.")
def acknowledged_by_observers_only(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        voters = _find_follower_connections(messages, folder)
        observers = {m.number for m in messages if m.type == "OBSERVERINFO"}
        triples = [t for t in _find_broadcast_triples(messages, "COMMIT") if messages[t[0]].number in voters]
        informed = {
            messages[n].zxid: n for n in _find_indexes(messages, "INFORM") if messages[n].number in observers
        }
        triple = artefacts.pick(random, [t for t in triples if messages[t[0]].zxid in informed])
        if triple is None:
            return None
        zxid = messages[triple[0]].zxid
        observer = messages[informed[zxid]]
        changed = []
        for message in messages:
            if message.type == "ACK" and message.zxid == zxid and message.number in voters:
                continue
            changed.append(message)
            if message is observer:
                ack = struct.pack(">iqii", 3, zxid, -1, 0)
                changed.append(replace(observer, source=observer.target, target=observer.source, data=ack))
        return changed

    return _mutate_messages(folder, random, change)


@mutation("wire", "A synchronized follower receives every proposal of the epoch, in order.")
def proposal_left_out(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        triple = artefacts.pick(random, _find_broadcast_triples(messages, "PROPOSAL"))
        return None if triple is None else _remove_at(messages, {triple[1]})

    return _mutate_messages(folder, random, change)


@mutation("wire", "Proposals come in the order of their zxids.")
def proposals_exchanged(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        triple = artefacts.pick(random, _find_broadcast_triples(messages, "PROPOSAL"))
        if triple is None:
            return None
        one, two = messages[triple[0]], messages[triple[1]]
        return _replace_at(
            _replace_at(messages, triple[0], replace(one, data=two.data)),
            triple[1],
            replace(two, data=one.data),
        )

    return _mutate_messages(folder, random, change)


@mutation("wire", "Commits come in the order of the proposals.")
def commits_exchanged(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        triple = artefacts.pick(random, _find_broadcast_triples(messages, "COMMIT"))
        if triple is None:
            return None
        one, two = messages[triple[0]], messages[triple[1]]
        return _replace_at(
            _replace_at(messages, triple[0], replace(one, data=two.data)),
            triple[1],
            replace(two, data=one.data),
        )

    return _mutate_messages(folder, random, change)


@mutation("wire", "The oldest outstanding proposal is committed first.")
def commit_left_out(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        triple = artefacts.pick(random, _find_broadcast_triples(messages, "COMMIT"))
        return None if triple is None else _remove_at(messages, {triple[1]})

    return _mutate_messages(folder, random, change)


@mutation("wire", "Only proposals are committed.")
def commit_of_what_was_never_proposed(folder: Path, random: Random) -> bool:
    return _mutate_messages(
        folder, random, _shift_zxid(lambda messages: _find_indexes(messages, "COMMIT"), 1000)
    )


@mutation("wire", "A follower only acknowledges proposals that it received.")
def acknowledgement_of_what_was_never_sent(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        options = [n for n in _find_indexes(messages, "ACK") if messages[n].zxid & artefacts.COUNTER]
        number = artefacts.pick(random, options)
        return (
            None
            if number is None
            else _replace_at(messages, number, messages[number].with_zxid(messages[number].zxid + 1000))
        )

    return _mutate_messages(folder, random, change)


def _flip_value_bit(message: Message) -> Message | None:
    """Return the proposal with one bit of the znode's data flipped, or ``None`` if it has no data."""
    payload = message.payload()
    span = artefacts.value_span(payload)
    if span is None:
        return None
    at = span[0]
    return message.with_payload(payload[:at] + bytes([payload[at] ^ 1]) + payload[at + 1 :])


@mutation("wire", "All followers receive the same transaction for a zxid.")
def proposal_changed_for_one(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        proposed_zxids = [messages[n].zxid for n in _find_indexes(messages, "PROPOSAL")]
        options = [
            n
            for n in _find_indexes(messages, "PROPOSAL")
            if proposed_zxids.count(messages[n].zxid) > 1 and _flip_value_bit(messages[n])
        ]
        number = artefacts.pick(random, options)
        changed = None if number is None else _flip_value_bit(messages[number])
        return None if changed is None else _replace_at(messages, number, changed)

    return _mutate_messages(folder, random, change)


@mutation("wire", "The logs contain the proposed bytes, but none has this data.")
def proposal_changed_for_all(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        logged = artefacts.all_zxids(folder)
        options = [
            n
            for n in _find_indexes(messages, "PROPOSAL")
            if messages[n].zxid in logged and _flip_value_bit(messages[n])
        ]
        number = artefacts.pick(random, options)
        if number is None:
            return None
        zxid = messages[number].zxid
        return [
            (_flip_value_bit(m) or m) if m.type in ("PROPOSAL", "INFORM") and m.zxid == zxid else m
            for m in messages
        ]

    return _mutate_messages(folder, random, change)


@mutation("wire", "A leader proposes in its own epoch only.")
def proposal_of_another_epoch(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        triple = artefacts.pick(random, _find_broadcast_triples(messages, "PROPOSAL"))
        if triple is None:
            return None
        message = messages[triple[2]]
        zxid = message.zxid + (1 << 32)
        return _replace_at(
            messages,
            triple[2],
            message.with_zxid(zxid).with_payload(artefacts.with_zxid(message.payload(), zxid)),
        )

    return _mutate_messages(folder, random, change)


# Discovery and synchronization


@mutation("wire", "NEWLEADER carries the epoch that LEADERINFO offered.")
def leaderinfo_of_another_epoch(folder: Path, random: Random) -> bool:
    return _mutate_messages(
        folder, random, _shift_zxid(lambda messages: _find_indexes(messages, "LEADERINFO"), (1 << 32))
    )


@mutation("wire", "NEWLEADER and its ACK carry the epoch that LEADERINFO offered.")
def newleader_of_another_epoch(folder: Path, random: Random) -> bool:
    return _mutate_messages(
        folder, random, _shift_zxid(lambda messages: _find_indexes(messages, "NEWLEADER"), (1 << 32))
    )


@mutation("wire", "A learner that has accepted a later epoch does not acknowledge an earlier one.")
def followerinfo_of_a_later_epoch(folder: Path, random: Random) -> bool:
    return _mutate_messages(
        folder,
        random,
        _shift_zxid(lambda messages: _find_indexes(messages, "FOLLOWERINFO", "OBSERVERINFO"), (9 << 32)),
    )


@mutation("wire", "A DIFF is for a learner that is behind, but this one is ahead of its end.")
def diff_for_a_learner_that_is_ahead(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        diffs = {messages[n].number: messages[n].zxid for n in _find_indexes(messages, "DIFF")}
        number = artefacts.pick(
            random, [n for n in _find_indexes(messages, "ACKEPOCH") if messages[n].number in diffs]
        )
        if number is None:
            return None
        return _replace_at(messages, number, messages[number].with_zxid(diffs[messages[number].number] + 5))

    return _mutate_messages(folder, random, change)


@mutation("wire", "A leader only serves after a quorum has acknowledged NEWLEADER.")
def newleader_acknowledged_by_nobody(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        zxid = artefacts.pick(
            random, sorted({messages[n].zxid for n in _find_indexes(messages, "NEWLEADER")})
        )
        if zxid is None:
            return None
        return _remove_at(messages, {n for n in _find_indexes(messages, "ACK") if messages[n].zxid == zxid})

    return _mutate_messages(folder, random, change)


@mutation("wire", "A leader only sends UPTODATE after the learner has acknowledged NEWLEADER.")
def uptodate_before_newleader(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        number = artefacts.pick(random, _find_indexes(messages, "UPTODATE"))
        if number is None:
            return None
        before = next(
            n
            for n in range(number, -1, -1)
            if messages[n].type == "NEWLEADER" and messages[n].number == messages[number].number
        )
        return [*messages[:before], messages[number], *messages[before:number], *messages[number + 1 :]]

    return _mutate_messages(folder, random, change)


@mutation("wire", "A DIFF delivers all transactions up to its announced zxid.")
def diff_that_brings_less(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        options = []
        for number in _find_indexes(messages, "DIFF"):
            connection = messages[number].number
            until = next(
                (
                    n
                    for n in _find_indexes(messages, "NEWLEADER")
                    if n > number and messages[n].number == connection
                ),
                number,
            )
            diff_indexes = {
                n
                for n in range(number, until)
                if messages[n].number == connection and messages[n].type in ("PROPOSAL", "COMMIT")
            }
            if diff_indexes:
                zxid = max(messages[n].zxid for n in diff_indexes)
                options.append({n for n in diff_indexes if messages[n].zxid == zxid})
        option = artefacts.pick(random, options)
        return None if option is None else _remove_at(messages, option)

    return _mutate_messages(folder, random, change)


@mutation(
    "wire",
    "Votes arrive unchanged, and the sender's log has no such vote.",
    missed="the last vote on a connection may come after the end of the sender's log",
)
def vote_that_was_never_sent(folder: Path, random: Random) -> bool:
    def change(messages: list[Message], random: Random, folder: Path) -> list[Message] | None:
        options = [n for n, m in enumerate(messages) if m.kind == "vote" and _is_looking(m)]
        number = artefacts.pick(random, options)
        if number is None:
            return None
        data = messages[number].data
        at = 12  # skip the state and the leader
        zxid = int(struct.unpack_from(">q", data, at)[0]) + (5 << 32) + 7
        return _replace_at(
            messages,
            number,
            replace(messages[number], data=data[:at] + struct.pack(">q", zxid) + data[at + 8 :]),
        )

    return _mutate_messages(folder, random, change)


def _is_looking(message: Message) -> bool:
    """Return whether a message is exactly one LOOKING notification, without its length prefix."""
    data = message.data
    if len(data) < 44:
        return False
    state, version, length = (struct.unpack_from(">i", data, at)[0] for at in (0, 36, 40))
    return bool(state == 0 and version == 2 and len(data) == 44 + length)


# Legal mutations


@mutation("wire", "Nothing was captured.", legal=True, loses=True)
def capture_removed(folder: Path, random: Random) -> bool:
    path = packets.capture(folder)
    if path:
        path.unlink()
    return path is not None


@mutation("wire", "TCP preserves bytes but not message boundaries.", legal=True)
def segments_cut_elsewhere(folder: Path, random: Random) -> bool:
    path = packets.capture(folder)
    if path:
        packets.write_messages(path, packets.messages(path), random)
    return path is not None


@mutation("wire", "TCP retransmits segments that are not acknowledged in time.", legal=True)
def segments_sent_again(folder: Path, random: Random) -> bool:
    return _mutate_frames(
        folder, lambda frames: [f for frame in frames for f in [frame] * random.choice((1, 1, 1, 2))]
    )


@mutation("wire", "The network may reorder frames.", legal=True)
def segments_out_of_order(folder: Path, random: Random) -> bool:
    def change(frames: list[packets.Frame]) -> list[packets.Frame]:
        reordered = list(frames)
        for number in range(len(reordered) - 1):
            one, two = reordered[number], reordered[number + 1]
            if (
                (one.source, one.target) == (two.source, two.target)
                and one.data
                and two.data
                and random.random() < 0.3
            ):
                reordered[number], reordered[number + 1] = two, one
        return reordered

    return _mutate_frames(folder, change)


@mutation("wire", "The capture started late.", legal=True, loses=True)
def capture_cut_at_the_beginning(folder: Path, random: Random) -> bool:
    return _mutate_frames(folder, lambda frames: frames[random.randrange(1, len(frames)) :])


@mutation("wire", "The capture stopped early.", legal=True, loses=True)
def capture_cut_at_the_end(folder: Path, random: Random) -> bool:
    path = packets.capture(folder)
    if path:
        data = path.read_bytes()
        path.write_bytes(data[: random.randrange(len(data) // 8, len(data))])
    return path is not None


@mutation("wire", "A busy machine does not capture every frame.", legal=True, loses=True)
def frames_not_captured(folder: Path, random: Random) -> bool:
    rate = random.choice((0.001, 0.01, 0.1))
    return _mutate_frames(folder, lambda frames: [f for f in frames if random.random() > rate])


@mutation("wire", "Only the frames at one server were captured.", legal=True, loses=True)
def captured_at_one_server(folder: Path, random: Random) -> bool:
    host = random.choice([host for host, _ in artefacts.configured(folder).values()])
    return _mutate_frames(folder, lambda frames: [f for f in frames if host in (f.source[0], f.target[0])])


@mutation("wire", "Other programs use the same network.", legal=True)
def other_traffic(folder: Path, random: Random) -> bool:
    path = packets.capture(folder)
    if path is None:
        return False
    messages = packets.messages(path)
    ends = ("127.0.0.11", 40000), ("127.0.0.12", 80)
    time = messages[0].time
    http_exchange = [
        packets.Message(time, *ends, 9999, "begin"),
        packets.Message(time, *ends, 9999, "vote", b"GET / HTTP/1.1\r\nHost: example\r\n\r\n"),
        packets.Message(time, ends[1], ends[0], 9999, "vote", b"HTTP/1.1 200 OK\r\n\r\n"),
        packets.Message(time, *ends, 9999, "end"),
    ]
    packets.write_messages(path, [*http_exchange, *messages])
    return True


@mutation("wire", "Timestamps do not order events.", legal=True)
def clock_of_the_capture_shifted(folder: Path, random: Random) -> bool:
    offset = random.randrange(1000, 100_000)
    return _mutate_frames(
        folder, lambda frames: [replace(f, time=(f.time[0] + offset, f.time[1])) for f in frames]
    )


def _mutate_frames(folder: Path, change: Callable[[list[packets.Frame]], list[packets.Frame]]) -> bool:
    path = packets.capture(folder)
    if path is None:
        return False
    header, frames = packets.frames(path)
    packets.write_frames(path, header, change(frames))
    return True
