"""Illegal mutations of server logs: a line is changed, removed or added so that it contradicts other evidence."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from tests.traces import artefacts
from tests.traces.mutation import mutation

if TYPE_CHECKING:
    from pathlib import Path
    from random import Random

COUNTER = artefacts.COUNTER
UNKNOWN_SID = 77
LAST_VOTE = "the sender's last vote on a track may come after the end of the sender's log"


# Activations


@mutation("log", "One server is not a quorum of three or five.")
def activation_without_quorum(folder: Path, random: Random) -> bool:
    line_match = artefacts.pick(random, artefacts.places(folder, artefacts.ACTIVATED))
    if line_match:
        artefacts.set_group(folder, line_match, "sids", str(line_match.sid))
    return line_match is not None


@mutation("log", "Observers' ACKs do not count, and the leader alone is not a quorum.")
def activation_with_observers(folder: Path, random: Random) -> bool:
    observers = [sid for sid, (_, votes) in artefacts.configured(folder).items() if not votes]
    line_match = artefacts.pick(random, artefacts.places(folder, artefacts.ACTIVATED) if observers else [])
    if line_match:
        artefacts.set_group(folder, line_match, "sids", ", ".join(map(str, (line_match.sid, *observers))))
    return line_match is not None


@mutation("log", "Two leaders cannot activate one epoch, because their quorums would intersect.")
def activation_repeated_by_another(folder: Path, random: Random) -> bool:
    matches = artefacts.places(folder, artefacts.ACTIVATED)
    pairs = [(p, q) for p in matches for q in matches if p.sid != q.sid and p.hex("zxid") < q.hex("zxid")]
    pair = artefacts.pick(random, pairs)
    if pair:
        artefacts.set_group(folder, pair[1], "zxid", pair[0]["zxid"])
    return pair is not None


@mutation(
    "log", "The epoch has records and later epochs follow, but a leader only proposes after activation."
)
def activation_removed(folder: Path, random: Random) -> bool:
    matches = artefacts.places(folder, artefacts.ACTIVATED)
    epochs = {zxid >> 32 for zxid in artefacts.all_zxids(folder)}
    last = max((p.hex("zxid") for p in matches), default=0)
    line_match = artefacts.pick(
        random, [p for p in matches if p.hex("zxid") >> 32 in epochs and p.hex("zxid") < last]
    )
    if line_match:
        lines = artefacts.lines(folder, line_match.sid)
        del lines[line_match.number]
        artefacts.write_lines(folder, line_match.sid, lines)
    return line_match is not None


@mutation("log", "A leader logs each learner that connects, and only counts connected learners.")
def supporter_never_came(folder: Path, random: Random) -> bool:
    line_match = artefacts.pick(random, artefacts.places(folder, artefacts.ACTIVATED))
    if line_match is None:
        return False
    supporter = random.choice(
        [sid for sid in map(int, line_match["sids"].split(",")) if sid != line_match.sid]
    )
    lines = artefacts.lines(folder, line_match.sid)
    role_start = max(n for n in range(line_match.number) if re.search(artefacts.TAKEN, lines[n]))
    followerinfo = re.compile(rf"Follower sid: {supporter} : info")
    kept = [
        t for n, t in enumerate(lines) if not (role_start < n < line_match.number and followerinfo.search(t))
    ]
    artefacts.write_lines(folder, line_match.sid, kept)
    return True


@mutation(
    "log",
    "A server that acknowledges NEWLEADER logs that it received it.",
)
def supporter_never_got_newleader(folder: Path, random: Random) -> bool:
    line_match = artefacts.pick(random, artefacts.places(folder, artefacts.ACTIVATED))
    if line_match is None:
        return False
    supporter = random.choice(
        [sid for sid in map(int, line_match["sids"].split(",")) if sid != line_match.sid]
    )
    lines = artefacts.lines(folder, supporter)
    kept = [t for t in lines if "Learner received NEWLEADER message" not in t]
    artefacts.write_lines(folder, supporter, kept)
    return len(kept) < len(lines)


# Votes


def _find_elections_with_own_vote(
    folder: Path, *, after_start: bool | None = None
) -> list[artefacts.Election]:
    return [
        election
        for election in artefacts.elections(folder)
        if election.own and (after_start is None or election.first_of_life == after_start)
    ]


@mutation("log", "The first vote after a start carries the zxid that the server logged when loading.")
def own_vote_with_more_than_loaded(folder: Path, random: Random) -> bool:
    election = artefacts.pick(random, _find_elections_with_own_vote(folder, after_start=True))
    if election:
        vote = election.own[0]
        artefacts.set_group(folder, vote, "zxid", f"{vote.hex('zxid') + 3:x}")
    return election is not None


@mutation("log", "The first election starts with the zxid that was loaded from disk.")
def loaded_less_than_proposed(folder: Path, random: Random) -> bool:
    elections = [
        election
        for election in _find_elections_with_own_vote(folder, after_start=True)
        if election.began.hex("zxid") & COUNTER > 1
    ]
    election = artefacts.pick(random, elections)
    if election is None:
        return False
    loads = [
        p
        for p in artefacts.places(folder, artefacts.LOADED)
        if p.sid == election.sid and p.number < election.began.number
    ]
    artefacts.set_group(folder, loads[-1], "zxid", f"{loads[-1].hex('zxid') - 1:x}")
    return True


@mutation("log", "A server always proposes itself first.")
def first_vote_for_another(folder: Path, random: Random) -> bool:
    election = artefacts.pick(random, _find_elections_with_own_vote(folder))
    if election:
        others = [sid for sid in artefacts.voters(folder) if sid != election.sid]
        artefacts.set_group(folder, election.own[0], "leader", str(random.choice(others)))
    return election is not None


@mutation("log", "A server only adopts votes that it received, and no server has this sid.")
def own_vote_for_nobody(folder: Path, random: Random) -> bool:
    election = artefacts.pick(
        random, [election for election in _find_elections_with_own_vote(folder) if len(election.own) > 1]
    )
    if election:
        artefacts.set_group(folder, random.choice(election.own[1:]), "leader", str(UNKNOWN_SID))
    return election is not None


@mutation("log", "Votes only improve within a round, and a server's own votes arrive in order.")
def own_vote_gets_worse(folder: Path, random: Random) -> bool:
    options = [
        election
        for election in _find_elections_with_own_vote(folder)
        if len(election.own) > 1
        and election.own[0]["leader"] != election.own[-1]["leader"]
        and election.own[0]["round"] == election.own[-1]["round"]
    ]
    election = artefacts.pick(random, options)
    if election:
        lines = artefacts.lines(folder, election.sid)
        last, stamp = election.own[-1].number, len("2026-01-01 00:00:00,000")
        # With its original timestamp, the line would be discarded as a repeat.
        lines.insert(last + 1, lines[last][:stamp] + lines[election.own[0].number][stamp:])
        artefacts.write_lines(folder, election.sid, lines)
    return election is not None


@mutation("log", "A round is the previous one plus 1, or that of a received notification.")
def own_votes_of_a_later_round(folder: Path, random: Random) -> bool:
    election = artefacts.pick(
        random, [election for election in _find_elections_with_own_vote(folder) if election.taken]
    )
    if election is None:
        return False
    lines = artefacts.lines(folder, election.sid)
    for vote in election.own:
        start, end = vote.match.span("round")
        lines[vote.number] = (
            lines[vote.number][:start] + f"{vote.hex('round') + 9:x}" + lines[vote.number][end:]
        )
    artefacts.write_lines(folder, election.sid, lines)
    return True


@mutation("log", "The epoch on disk never decreases, and the server already used a later one.")
def own_vote_of_an_earlier_epoch(folder: Path, random: Random) -> bool:
    highest: dict[int, int] = {}
    options = []
    for election in _find_elections_with_own_vote(folder):
        vote = election.own[0]
        if highest.get(election.sid, 0):
            options.append(election)
        highest[election.sid] = max(highest.get(election.sid, 0), vote.hex("epoch"))
    election = artefacts.pick(random, options)
    if election:
        artefacts.set_group(folder, election.own[0], "epoch", "0")
    return election is not None


@mutation("log", "A supporter has persisted the epoch, and votes with it from then on.")
def supporter_votes_with_the_epoch_before(folder: Path, random: Random) -> bool:
    epochs: dict[int, set[int]] = {}
    for line_match in artefacts.places(folder, artefacts.ACTIVATED):
        for sid in map(int, line_match["sids"].split(",")):
            epochs.setdefault(sid, set()).add(line_match.hex("zxid") >> 32)
    options = [
        election
        for election in _find_elections_with_own_vote(folder)
        if election.own[0].hex("epoch") in epochs.get(election.sid, ())
    ]
    election = artefacts.pick(random, options)
    if election:
        lines = artefacts.lines(folder, election.sid)
        for vote in election.own:
            if int(vote["leader"]) == election.sid:
                start, end = vote.match.span("epoch")
                lower = f"{vote.hex('epoch') - 1:x}"
                lines[vote.number] = lines[vote.number][:start] + lower + lines[vote.number][end:]
        artefacts.write_lines(folder, election.sid, lines)
    return election is not None


@mutation("log", "A supporter has the epoch's initial history on disk, so it cannot restart with less.")
def supporter_returns_with_less(folder: Path, random: Random) -> bool:
    options = []
    for election in _find_elections_with_own_vote(folder, after_start=True):
        for epoch, sids, history in _list_activations(folder):
            vote = election.own[0]
            if election.sid in sids and epoch <= vote.hex("epoch") and history & COUNTER > 1:
                options.append((election, history))
    option = artefacts.pick(random, options)
    if option is None:
        return False
    election, history = option
    loads = [
        p
        for p in artefacts.places(folder, artefacts.LOADED)
        if p.sid == election.sid and p.number < election.began.number
    ]
    lines = artefacts.lines(folder, election.sid)
    own = [v for v in election.own if int(v["leader"]) == election.sid]
    for line_match in (loads[-1], election.began, *own):
        start, end = line_match.match.span("zxid")
        lines[line_match.number] = (
            lines[line_match.number][:start] + f"{history - 1:x}" + lines[line_match.number][end:]
        )
    artefacts.write_lines(folder, election.sid, lines)
    return True


def _list_activations(folder: Path) -> list[tuple[int, set[int], int]]:
    """Return the epoch, the supporters and the last zxid of the initial history for each activation."""
    matches = []
    inputs = artefacts.places(folder, artefacts.INPUTS)
    taken = artefacts.places(folder, artefacts.TAKEN)
    for line_match in artefacts.places(folder, artefacts.ACTIVATED):
        role_start = max(
            (t.number for t in taken if t.sid == line_match.sid and t.number < line_match.number), default=0
        )
        first = next(
            (i for i in inputs if i.sid == line_match.sid and role_start < i.number < line_match.number), None
        )
        if first:
            sids = set(map(int, line_match["sids"].split(",")))
            matches.append((line_match.hex("zxid") >> 32, sids, first.hex("last")))
    return matches


@mutation("log", "No candidate has a quorum without a vote from another server.")
def decision_without_votes(folder: Path, random: Random) -> bool:
    election = artefacts.pick(
        random,
        [election for election in _find_elections_with_own_vote(folder) if election.taken and election.heard],
    )
    if election is None or election.taken is None:
        return False
    lines = artefacts.lines(folder, election.sid)
    before = [
        n
        for n in range(election.began.number)
        if re.search(f"{artefacts.STARTED}|{artefacts.TAKEN}", lines[n])
    ]
    role_start, ended = max(before, default=0), election.taken.number
    kept = []
    for number, line in enumerate(lines):
        note = re.search(artefacts.NOTE, line) if role_start < number < ended else None
        if note is None or int(note["sender"]) == election.sid:
            kept.append(line)
    artefacts.write_lines(folder, election.sid, kept)
    return True


@mutation("log", "A server only leads if a quorum votes for it, but it voted for another server itself.")
def follower_leads(folder: Path, random: Random) -> bool:
    options = [
        election
        for election in _find_elections_with_own_vote(folder)
        if election.taken
        and election.taken["role"] == "following"
        and int(election.own[-1]["leader"]) != election.sid
    ]
    election = artefacts.pick(random, options)
    if election and election.taken:
        lines = artefacts.lines(folder, election.sid)
        number = election.taken.number
        for n in range(number, min(number + 4, len(lines))):
            lines[n] = re.sub(r"following$", "leading", re.sub(r"- FOLLOWING$", "- LEADING", lines[n]))
        artefacts.write_lines(folder, election.sid, lines)
    return election is not None


@mutation(
    "log",
    "Notifications arrive unchanged, and the sender's own copy has another zxid.",
    missed=LAST_VOTE,
)
def received_vote_with_another_zxid(folder: Path, random: Random) -> bool:
    votes = [v for election in artefacts.elections(folder) for v in election.heard if v["state"] == "LOOKING"]
    vote = artefacts.pick(random, votes)
    if vote:
        artefacts.set_group(folder, vote, "zxid", f"{vote.hex('zxid') + (9 << 32) + 1:x}")
    return vote is not None


@mutation(
    "log",
    "Notifications arrive unchanged, and the sender never cast this vote in this round.",
    missed=LAST_VOTE,
)
def received_vote_for_another(folder: Path, random: Random) -> bool:
    sent = {
        (v.sid, v["leader"], v["round"]) for election in artefacts.elections(folder) for v in election.own
    }
    options = [
        (v, str(sid))
        for election in artefacts.elections(folder)
        for v in election.heard
        for sid in artefacts.voters(folder)
        if v["state"] == "LOOKING" and (int(v["sender"]), str(sid), v["round"]) not in sent
    ]
    option = artefacts.pick(random, options)
    if option:
        artefacts.set_group(folder, option[0], "leader", option[1])
    return option is not None


# Synchronization


@mutation("log", "A DIFF ends at the end of the leader's committed log or database.")
def diff_ends_elsewhere(folder: Path, random: Random) -> bool:
    line_match = artefacts.pick(random, artefacts.places(folder, artefacts.DIFF))
    if line_match:
        artefacts.set_group(folder, line_match, "zxid", f"{line_match.hex('zxid') + 7:x}")
    return line_match is not None


@mutation("log", "A learner that has the leader's last zxid gets an empty DIFF, never a SNAP.")
def snap_for_a_learner_in_step(folder: Path, random: Random) -> bool:
    inputs = {
        (p.sid, p["learner"]) for p in artefacts.places(folder, artefacts.INPUTS) if p["last"] == p["peer"]
    }
    diffs = [p for p in artefacts.places(folder, artefacts.DIFF) if (p.sid, p["learner"]) in inputs]
    line_match = artefacts.pick(random, [p for p in diffs if "  for peer" not in p.match[0]])
    if line_match:
        value = line_match["zxid"]
        lines = (
            f"Sending snapshot last zxid of peer is 0x{value}, zxid of leader is 0x{value}, "
            f"send zxid of db as 0x{value}, 1 concurrent snapshot sync, snapshot sync was exempt from throttle"
        )
        artefacts.edit_line(folder, line_match, lambda line: line[: line_match.match.start()] + lines)
    return line_match is not None


@mutation("log", "A learner only receives packets that a leader sent, and none sent this zxid.")
def diff_arrives_with_another_zxid(folder: Path, random: Random) -> bool:
    line_match = artefacts.pick(
        random, artefacts.places(folder, r"Getting a diff from the leader 0x(?P<zxid>[0-9a-f]+)")
    )
    if line_match:
        artefacts.set_group(folder, line_match, "zxid", f"{line_match.hex('zxid') + 5:x}")
    return line_match is not None


@mutation("log", "A learner only receives packets that a leader sent, and the leader sent a DIFF.")
def diff_arrives_as_snapshot(folder: Path, random: Random) -> bool:
    line_match = artefacts.pick(random, artefacts.places(folder, r"(?P<what>Getting a diff from the) leader"))
    if line_match:
        artefacts.set_group(folder, line_match, "what", "Getting a snapshot from")
    return line_match is not None


@mutation("log", "A leader truncates a learner's log to its own last committed zxid.")
def trunc_arrives_with_another_zxid(folder: Path, random: Random) -> bool:
    matches = artefacts.places(folder, r"Truncating log to get in sync with the leader 0x(?P<zxid>[0-9a-f]+)")
    line_match = artefacts.pick(random, matches)
    if line_match:
        artefacts.set_group(folder, line_match, "zxid", f"{line_match.hex('zxid') - 3:x}")
    return line_match is not None


@mutation("log", "A learner reports the zxid that it voted with, and it never had this one.")
def peer_last_changed(folder: Path, random: Random) -> bool:
    election_zxids = {(election.sid, election.began.hex("zxid")) for election in artefacts.elections(folder)}
    options = [
        p
        for p in artefacts.places(folder, artefacts.INPUTS)
        if int(p["learner"]) in artefacts.voters(folder)
        and (int(p["learner"]), p.hex("peer") + 3) not in election_zxids
    ]
    line_match = artefacts.pick(random, options)
    if line_match:
        artefacts.set_group(folder, line_match, "peer", f"{line_match.hex('peer') + 3:x}")
    return line_match is not None


@mutation("log", "A leader starts from the history with which it was elected.")
def leader_begins_with_less(folder: Path, random: Random) -> bool:
    first_inputs = []
    for line_match in artefacts.places(folder, artefacts.TAKEN):
        if line_match["role"] == "leading":
            later = [
                i
                for i in artefacts.places(folder, artefacts.INPUTS)
                if i.sid == line_match.sid and i.number > line_match.number
            ]
            if later and later[0].hex("last") & COUNTER > 1:
                first_inputs.append(later[0])
    line_match = artefacts.pick(random, first_inputs)
    if line_match:
        artefacts.set_group(folder, line_match, "last", f"{line_match.hex('last') - 1:x}")
    return line_match is not None
