"""Judges `CommittedSurvives` at each leader change of a replayed run, from only the lines that an INFO log would have.

The event files show each commit, so the validator needs no votes for them. Here it sees Apache's lines instead, also
with the beginnings of the logs cut off. The model's own record of the commits says which leader changes lost one.

Usage: python -m tests.traces.oracle.info_logs [--first-seed N] [--runs N]
"""

from __future__ import annotations

import argparse
import json
import shutil
import sys
from collections import Counter
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from tests.traces.oracle.runs import CORRECT_SCOPES, FAULTS, make_correct_run, make_violating_run
from tests.traces.outages import ServerLog
from zabcheck import validate
from zabcheck.conformance.in_process.replay import replay_in_process

LOSING_FAULTS = [fault for fault in FAULTS if fault.guarantee == "P1s"]
SYNC_TEXTS = {
    "diff": "Getting a diff from the leader",
    "snap": "Getting a snapshot from leader",
    "trunc": "Truncating log to get in sync with the leader",
}
RANDOM_VIEWS = 4


def describe(event):
    """Return the class and the message of the line that Apache's server logs for an event, if there is one."""
    match event["kind"]:
        case "started":
            return "QuorumPeerMain", "Starting quorum peer, myid={server}"
        case "loaded":
            return "ZKDatabase", "Snapshot loaded in 5 ms, highest zxid is {zxid}, digest is 1"
        case "looking":
            return "QuorumPeer", "LOOKING"
        case "election_began":
            return "FastLeaderElection", "New election. My id = {server}, proposed zxid={zxid}"
        case "notified":
            return "FastLeaderElection", (
                f"Notification: my state:{event['my_state'].upper()}; n.sid:{{sender}}, "
                f"n.state:{event['state'].upper()}, n.leader:{{leader}}, n.round:{{round}}, n.peerEpoch:{{epoch}}, "
                "n.zxid:{zxid}, message format version:0x2, n.config version:0x0"
            )
        case "role_taken":
            return "QuorumPeer", event["role"].upper()
        case "phase_entered":
            return "QuorumPeer", "Peer state changed: {role} - {phase}"
        case "learner_came":
            return "LearnerHandler", "Follower sid: {learner} : info : x"
        case "sync_inputs":
            return "LearnerHandler", (
                "Synchronizing with Learner sid: {learner} maxCommittedLog={max_committed} "
                "minCommittedLog={min_committed} lastProcessedZxid={last_processed} peerLastZxid={peer_last}"
            )
        case "sync_received":
            return "Learner", f"{SYNC_TEXTS[event['mode']]} {{zxid}}"
        case "newleader_received":
            return "Learner", "Learner received NEWLEADER message"
        case "uptodate_received":
            return "Learner", "Learner received UPTODATE message"
        case "activated":
            return "Leader", (
                "Have quorum of supporters, sids: [{supporters}]; starting up and setting last processed zxid: "
                f"{int(event['epoch'], 16) << 32:#x}"
            )
    return None


def convert_events(home, sid):
    """Replace a server's event files by the lines of its INFO log, and return those."""
    log, folder = ServerLog(sid), home / "data/recording"
    for file in sorted(folder.iterdir()):
        for event in map(json.loads, file.read_text().splitlines()):
            if event["track"] == f"s{sid}/log" and (line := describe(event)):
                log.second = int(event["wall"] * 1e5)
                thread = f"LearnerHandler-/10.0.0.{event['learner']}:5" if "learner" in event else "main"
                log.say(line[0], line[1].format(**event), thread=thread)
    shutil.rmtree(folder)
    return log.lines


def list_losing_epochs(run):
    """Return the epochs whose leaders were the first to start without some committed transaction."""
    first_lacking = {}
    for state in run.states:
        ghosts = run.evaluator.load_proxy(state).ghosts
        for txn in ghosts.committed.value:
            if txn.zxid.epoch < ghosts.established_epoch and txn not in ghosts.initial_history:
                first_lacking.setdefault(txn, ghosts.established_epoch)
    return set(first_lacking.values())


def list_cuts(logs, random):
    """Yield the first line of each log: of all lines, of each start or election of one server, and drawn ones."""
    starts = {
        sid: [index for index, line in enumerate(lines) if line.endswith(("LOOKING\n", f"myid={sid}\n"))]
        for sid, lines in logs.items()
    }
    yield {}
    yield from ({sid: index} for sid in logs for index in starts[sid] if index)
    for _ in range(RANDOM_VIEWS):
        yield {sid: random.choice(starts[sid]) for sid in logs}
        yield {sid: random.randrange(len(lines)) for sid, lines in logs.items() if random.random() < 0.5}


def list_changes(run, folder, *, has_cuts):
    """Yield each cut of the run's logs, with a leader change that the validator then lists."""
    recording, scope = folder / "recording", run.evaluator.scope
    assert replay_in_process(run.evaluator, run.path, run.states, recording).agrees
    for file in recording.glob("*.jsonl"):
        file.unlink()
    logs = {sid: convert_events(recording / f"s{sid}", sid) for sid in scope.sids}
    roles = {sid: "participant" if sid in scope.voters else "observer" for sid in scope.sids}
    servers = (f"server.{sid}=10.0.0.{sid}:2888:3888:{role}\n" for sid, role in roles.items())
    (recording / "zoo.cfg").write_text("".join(servers))
    for cut in list_cuts(logs, Random(len(run.path))) if has_cuts else [{}]:
        for sid, lines in logs.items():
            (recording / f"s{sid}/zookeeper.log").write_text("".join(lines[cut.get(sid, 0) :]))
        yield from ((cut, change) for change in validate(recording).leader_changes)


def judge(run, folder, counts):
    """Return the wrong verdicts on a run, and count the verdicts. Only the logs of a run with a loss are cut."""
    losing, wrong = list_losing_epochs(run), []
    for cut, change in list_changes(run, folder, has_cuts=bool(losing)):
        verdict, has_lost = change.verdicts["P1s"].verdict, change.epoch in losing
        if has_lost or not run.violated:
            kind = "with a loss" if has_lost else "with an omission" if change.omits_proposal else "other"
            counts[kind, verdict] += 1
            if verdict == ("holds" if has_lost else "violated"):
                wrong.append(f"{verdict} at epoch {change.epoch}, with the logs from the lines {cut}")
    return wrong


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--runs", type=int, default=10, help="runs per bug, mutant and correct scope")
    options, counts, failures = parser.parse_args(), Counter(), 0
    for seed in range(options.first_seed, options.first_seed + options.runs):
        for source in (*LOSING_FAULTS, *CORRECT_SCOPES):
            run = (make_correct_run if source in CORRECT_SCOPES else make_violating_run)(source, seed)
            with TemporaryDirectory() as folder:
                wrong = judge(run, Path(folder), counts)
            if wrong:
                failures += 1
                print(f"{source}, seed {seed}: {wrong[0]}", flush=True)  # noqa: T201
    for (kind, verdict), count in sorted(counts.items()):
        print(f"{count} leader changes {kind}: {verdict}")  # noqa: T201
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
