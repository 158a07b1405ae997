"""Recordings of every kind, with a marker in each name and each free-text position."""

from __future__ import annotations

import io
import json
import tarfile
import zipfile
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tests.traces import outages
from tests.traces.layouts import entries, relaid
from tests.traces.markers import MARKER_FORMS
from tests.traces.replica_files import Leader

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

LOST_WRITE = Path(__file__).parents[2] / "src/zabcheck/recordings/lost-write.zip"
LOG_LINE = "2026-01-01 00:00:00,000 - INFO  [main:FastLeaderElection@1] - New election. My id = {}, proposed zxid=0x0\n"
# Messages that the parser quotes or takes an address from. ``{0}`` is user text, and ``{1}`` is a host name.
MESSAGES = (
    ("QuorumCnxManager", "Cannot open channel to 2 at election address {1}/10.9.8.7:3888"),
    ("QuorumCnxManager", "Exception while listening to address {1}/<unresolved>:3888"),
    ("QuorumCnxManager", "We got a connection request from a server with our own ID {0}"),
    ("QuorumPeer", "Failed to resolve address: {1}"),
    ("FileTxnSnapLog", "Snapshotting: 0x1 to {0}"),
    ("FileSnap", "invalid snapshot {0}"),
    ("DataTree", "First digest mismatch on txn: {0}"),
    ("FileTxnLog", "fsync-ing the write ahead log in {0} took 2000ms"),
    ("ZooKeeperServer", "Client {1} failed to SASL authenticate: {0}"),
    ("QuorumPeer", "LEADING"),
    ("Leader", "Shutdown called. For the reason {0}"),
    ("PrepRequestProcessor", "{0}"),
    ("QuorumPeer", "Unable to load database on disk"),
)


def write_files(folder: Path, files: Mapping[str, str | bytes]) -> None:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content.encode() if isinstance(content, str) else content)


def format_lines(objects: Iterable[dict[str, Any]]) -> str:
    return "".join(f"{json.dumps(item)}\n" for item in objects)


def format_log(marker: str, forms: Iterable[str] = MARKER_FORMS) -> str:
    log = outages.ServerLog(1)
    for form in forms:
        text = form.format(marker).replace("\n", " ")
        log.start()
        log.second += 1
        for name, message in MESSAGES:
            log.say(
                name,
                message.format(text, marker.split(maxsplit=1)[0]),
                f"java.io.IOException: {text}",
                thread=marker,
            )
            log.lines[-2] = log.lines[-2].replace("INFO ", "ERROR")
    return "".join(log.lines)


def write_logs(folder: Path, marker: str) -> None:
    config = "".join(f"server.{sid}={marker.split(maxsplit=1)[0]}{sid}:2888:3888\n" for sid in (1, 2, 3))
    rotated = f"{marker}/{marker}.log"
    files = {rotated: format_log(marker), f"{rotated}.3": LOG_LINE.format(1), f"{marker}.cfg": config}
    write_files(folder, files | {f"{marker}/log.{marker}": marker, marker + "2": marker})


def write_collected_logs(folder: Path, marker: str) -> None:
    """Two pods share an id, and the third server logs JSON."""
    log = list(entries(format_log(marker, MARKER_FORMS[:2])))
    name = marker.split(maxsplit=1)[0]
    lines = [f"[pod/{name}-{pod}/zk] {line}" for pod in (0, 1) for line in relaid(log[pod:], "upstream")]
    other = "\n".join(relaid(log, "ECS")).replace("My id = 1", "My id = 3").replace("myid=1", "myid=3")
    write_files(folder, {f"{marker}.txt": "\n".join(lines) + "\n", f"{marker}/{marker}.json": other + "\n"})


def write_archive(folder: Path, marker: str) -> None:
    """A lost write with logs, disks, a history and a capture, in a zip file."""
    folder.mkdir(parents=True)
    with zipfile.ZipFile(LOST_WRITE) as source, zipfile.ZipFile(folder / f"{marker}.zip", "w") as target:
        for name in source.namelist():
            content = source.read(name)
            if name.endswith(".jsonl"):
                content = content.replace(b'"c1"', json.dumps(marker).encode())
            for word in ("lost-write", "client-ops", "peer-traffic", "zookeeper"):
                name = name.replace(word, marker)  # noqa: PLW2901
            target.writestr(name, content)


def write_disks(folder: Path, marker: str) -> None:
    """Diverged disks, a copy, damaged files and saved ``srvr`` output."""
    leader, paths = Leader(), (f"/{marker}", f"/{marker}-2", f"/{marker}/{marker}")
    zxids = [leader.commit(leader.create(path, marker.encode())) for path in paths]
    for name in ("s2", "s3", f"{marker}/{marker}/s3"):
        leader.write_snapshot(folder / name, 0)
        leader.write_log(folder / name, zxids)
    tree = {path: node for path, node in leader.trees[zxids[1]].items() if path != paths[0]}
    leader.write_snapshot(folder / "s1", zxids[1], tree)
    leader.write_log(folder / "s1", zxids[1:])
    report = (
        f"Zookeeper version: 3.8.0-{marker}\nClients:\n /{marker}:1[0]\n\nZxid: 0x100000003\nMode: leader\n"
    )
    damaged = {
        f"{marker}/s2/version-2/{name}": f"{marker}x" for name in ("currentEpoch", "log.1", f"log.{marker}x")
    }
    write_files(
        folder, {f"s3/{marker}.txt": report, "s2/mntr": f"zk_version\t{marker}\nzk_server_state\tfollower\n"}
    )
    write_files(folder, damaged)


def write_unusable_files(folder: Path, marker: str) -> None:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        member = tarfile.TarInfo(f"{marker}/{marker}.log.gz")
        member.size = 600
        archive.addfile(member, io.BytesIO(marker.encode().ljust(600)))
    servers = "server.1=a:1:2\nserver.2=b:1:2\n"
    configs = (
        *(f"server.1={marker}\n", f"server.{marker}x=a:1:2\n", f"server.1=a:{marker}:2\n"),
        f"server.1=a:1:2:{marker}\n",
        *(f"{servers}{key}={marker}\n" for key in ("dynamicConfigFile", "standaloneEnabled", "group.1", "peerType")),
    )  # fmt: skip
    write_files(folder, {f"{marker}{number}/zoo.cfg": config for number, config in enumerate(configs)})
    write_files(folder, {f"{marker}.{suffix}": marker for suffix in ("tar.gz", "zip", "pcap", "log.gz")})
    write_files(folder, {f"{marker}/s{sid}/z.log": LOG_LINE.format(sid) for sid in (1, 2)})
    write_files(
        folder,
        {
            f"{marker}.tar": buffer.getvalue()[:2200],
            f"{marker}, {marker}: x/version-2/currentEpoch": "1",
            f"{marker} (x)/myid": f"{marker}x",
            f"{marker}/zoo.cfg.dynamic.100000000": f"server.1={marker}\n{marker}={marker}\n",
        },
    )


def write_history(folder: Path, marker: str) -> None:
    lines = []
    for number, client in enumerate((marker, f"{marker}/2")):
        common = {"client": client, "session": number + 1, "hdr_zxid": "0x100000002", marker: marker}
        lines += [
            common | {"op": "state", "state": marker},
            common | {"op": marker, "ok": False, "error": marker, "args": {"path": marker, "value": marker}},
            common | {"op": "get", "ok": True, "path": f"/{marker}", "value": client, "mzxid": 1},
            common | {"op": "say", "belief": marker, "of": f"/{marker}/{marker}"},
        ]
    write_files(folder, {f"{marker}.jsonl": format_lines(lines)})


def write_events(folder: Path, marker: str) -> None:
    header = {
        "kind": "recording",
        "track": "recording",
        "voters": [1, 2, 3],
        "release": marker,
        "made_by": marker,
    }
    events = [
        {"kind": "started", "release": marker},
        {"kind": "missing", "what": marker},
        {"kind": "unrecognised", "what": marker},
        {"kind": "alarm", "what": "failed check", "text": marker},
        {"kind": "sent", "connection": marker, "type": marker},
        {"kind": "refused", "reason": marker},
    ]
    lines = [header | {"seq": 0}] + [
        event | {"track": track, "seq": seq, "server": 1, "at": f"{marker}:{marker}"}
        for track in ("s1/log", f"{marker}/{marker}")
        for seq, event in enumerate(events)
    ]
    write_files(folder, {f"{marker}{copy}.jsonl": format_lines(lines) for copy in ("", "-copy")})


def write_steps(folder: Path, marker: str) -> None:
    header = {"kind": "recording", "track": "recording", "seq": 0, "model": "zab", "made_by": marker}
    step = {"kind": "step", "track": "s1/steps", "seq": 0, "at": marker, "transition": marker}
    write_files(folder, {f"{marker}.jsonl": format_lines([header, step])})


def write_itf_trace(folder: Path, marker: str) -> None:
    state = {"action": marker, marker: {"#set": [marker]}, "mbt::nondetPicks": {marker: marker}}
    trace = {"#meta": {"format": "ITF", "source": marker}, "vars": [marker], "states": [state, state]}
    write_files(folder, {f"{marker}.itf.json": json.dumps(trace), "z.log": LOG_LINE.format(1)})


def write_invalid_history(folder: Path, marker: str) -> None:
    line = {"client": marker, "op": "get", "zxid": marker * 3}
    write_files(folder, {f"{marker}.jsonl": format_lines([line])})


def write_invalid_events(folder: Path, marker: str) -> None:
    line = {"kind": "looking", "track": "s1/log", "seq": 0, marker: marker}
    write_files(folder, {f"{marker}.jsonl": format_lines([line])})


def write_no_evidence(folder: Path, marker: str) -> None:
    write_files(folder, {marker: marker, f"{marker}.txt": marker})


WRITERS = {
    writer.__name__.removeprefix("write_"): writer
    for writer in (
        *(write_logs, write_collected_logs, write_archive, write_disks, write_unusable_files, write_history),
        *(
            write_events,
            write_steps,
            write_itf_trace,
            write_invalid_history,
            write_invalid_events,
            write_no_evidence,
        ),
    )
}
