"""Writes stopped ensembles from lists of zxids, and generates them together with their acknowledged writes."""

from copy import deepcopy
from dataclasses import dataclass, field
from itertools import groupby
from struct import pack

from tests.traces.zookeeper_files import log, payload, record, snapshot, text

SYSTEM_PATHS = ("", "/zookeeper", "/zookeeper/quota", "/zookeeper/config")
SNAPSHOT = snapshot(
    *(text(path) + text(b"") + pack(">q", -1) + bytes(60) for path in SYSTEM_PATHS), digest_zxid=None
)


def zxids(epoch, last, first=1):
    return [epoch << 32 | counter for counter in range(first, last + 1)]


def encode_log(numbers, cxid=3):
    """Return a log of failed requests, which leave the tree unchanged."""
    return log(*(record(payload(zxid, -1, pack(">i", -101), digest=b"", cxid=cxid)) for zxid in numbers))


@dataclass
class Server:
    """A disk. ``history`` is what the server has, and ``logged`` the part of it in its log."""

    history: list = field(default_factory=list)
    epoch: int = 0
    snapshot_zxid: int = 0
    logged: list | None = None
    accepted: int = 0
    files: dict = field(default_factory=dict)  # override the others; None deletes

    def encode(self):
        if not (self.history or self.epoch):
            return self.files
        logged = self.history if self.logged is None else self.logged
        logs = (list(group) for _, group in groupby(logged, lambda zxid: zxid >> 32))
        return {
            "acceptedEpoch": b"%d" % max(self.accepted, self.epoch),
            "currentEpoch": b"%d" % self.epoch,
            "snapshot.0": SNAPSHOT,
            f"snapshot.{self.snapshot_zxid:x}": SNAPSHOT,
            **{f"log.{each[0]:x}": encode_log(each) for each in logs},
        } | self.files


def format_config(sids, observers=(), extra=""):
    lines = (f"server.{n}=zk{n}:2888:3888{':observer' * (n in observers)}\n" for n in sids)
    return f"dataDir=/data\n{''.join(lines)}{extra}"


def write_ensemble(folder, servers, config=None):
    """Write a folder for each server, given as a list or by id. ``None`` stands for a missing directory."""
    servers = servers if isinstance(servers, dict) else dict(enumerate(servers, 1))
    for sid, server in servers.items():
        if server is not None:
            (home := folder / f"s{sid}/version-2").mkdir(parents=True)
            home.with_name("myid").write_text(str(sid))
            home.with_name("zoo.cfg").write_text(format_config(servers) if config is None else config)
            for name, content in server.encode().items():
                if content is not None:
                    (home / name).write_bytes(content)
    return folder


def elect(servers, quorum):
    return max(quorum, key=lambda sid: (servers[sid].epoch, servers[sid].history[-1:], sid))


def generate(random, size):
    """Return servers after a few epochs and some lost disks, the acknowledged zxids, and whether a disk was lost."""
    servers, acknowledged, backups = {sid: Server() for sid in range(1, size + 1)}, set(), []
    for epoch in range(1, random.randint(2, 4)):
        backups.append(deepcopy(servers))
        members = random.sample(sorted(servers), random.randint(size // 2 + 1, size))
        history = list(servers[leader := elect(servers, members)].history)
        for sid in members:
            servers[sid].history, servers[sid].epoch = list(history), epoch
        acknowledged.update(history)
        for zxid in zxids(epoch, random.randint(1, 5)):
            if random.random() < 0.3 and len(members) > 1:
                members.remove(random.choice([sid for sid in members if sid != leader]))
            for sid in members:
                servers[sid].history.append(zxid)
            if 2 * len(members) > size:
                acknowledged.add(zxid)
                if random.random() < 0.2:
                    servers[random.choice(members)].snapshot_zxid = zxid
    lost = random.sample(sorted(servers), random.randint(0, size - 1))
    lost = [sid for sid in lost if sid != leader or any(servers[n].history for n in servers if n not in lost)]
    for sid in lost:
        older = random.choice(backups)[sid]
        servers[sid] = older if older.epoch < servers[sid].epoch else Server()
    return servers, acknowledged, bool(lost)
