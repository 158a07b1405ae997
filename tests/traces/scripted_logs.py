"""Writes the INFO logs of a scripted run, with the votes and synchronizations that agree with its state."""

from tests.traces.outages import ServerLog, save
from tests.traces.zookeeper_files import log_of, snapshot
from zabcheck import validate

ONE, TWO = 1 << 32, 2 << 32


class Ensemble:
    """The logs and states of all servers. Each step takes ten seconds."""

    def __init__(self, size=3):
        self.logs = {sid: ServerLog(sid) for sid in range(1, size + 1)}
        self.state = dict.fromkeys(self.logs, (0, 0))  # by server: its epoch and last zxid
        self.settings = ""  # further lines of zoo.cfg

    def step(self):
        for log in self.logs.values():
            log.second += 10

    def start(self, *sids, zxid=None, epoch=None, is_wiped=False):
        self.step()
        for sid in sids:
            old_epoch, old_zxid = (0, 0) if is_wiped else self.state[sid]
            self.state[sid] = old_epoch if epoch is None else epoch, old_zxid if zxid is None else zxid
            self.logs[sid].start(self.state[sid][1], 0 if is_wiped else None)
            self._vote(sid, sid)

    def look(self, *sids):
        self.step()
        for sid in sids:
            self.logs[sid].look(self.state[sid][1])
            self._vote(sid, sid)

    def _vote(self, sid, leader, *senders):
        epoch, zxid = self.state[leader]
        self.logs[sid].vote(leader, *senders, zxid=zxid, epoch=epoch)

    def elect(self, leader, epoch, *followers, completes=True):
        """Synchronize the followers by DIFF, or by TRUNC if they have more."""
        log, zxid = self.logs[leader], self.state[leader][1]
        for sid in followers:
            self._vote(sid, leader, leader, sid, *(set(followers) - {sid}))
        if followers:
            self._vote(leader, leader, *followers)
        log.say("QuorumPeer", "LEADING")
        for sid in followers:
            had, thread = self.state[sid][1], f"LearnerHandler-/10.0.0.{sid}:5"
            inputs = (
                f"maxCommittedLog={zxid:#x} minCommittedLog={min(had, zxid):#x} lastProcessedZxid={zxid:#x}"
            )
            log.say("LearnerHandler", f"Follower sid: {sid} : info : x", thread=thread)
            text = f"Synchronizing with Learner sid: {sid} {inputs} peerLastZxid={had:#x}"
            log.say("LearnerHandler", text, thread=thread)
            sync = "Truncating log to get in sync with" if had > zxid else "Getting a diff from"
            self.logs[sid].say("QuorumPeer", "FOLLOWING")
            self.logs[sid].say("Learner", f"{sync} the leader {zxid:#x}")
            self.logs[sid].say("Learner", "Learner received NEWLEADER message")
            self.state[sid] = (epoch if completes else self.state[sid][0], zxid)
            if completes:
                self.logs[sid].say("Learner", "Learner received UPTODATE message")
        if completes:
            self.state[leader] = epoch, zxid
            quorum = ",".join(
                map(str, sorted([leader, *followers[: len(followers) // 2 + len(followers) % 2]]))
            )
            zxid_text = f"starting up and setting last processed zxid: {epoch << 32:#x}"
            log.say("Leader", f"Have quorum of supporters, sids: [[{quorum}]]; {zxid_text}")

    def write(self, last, leader, *followers, opens_files=True):
        for sid in (leader, *followers):
            epoch, zxid = self.state[sid]
            if zxid >> 32 < epoch:
                if sid != leader:
                    self.logs[sid].say("Follower", f"Got zxid {(epoch << 32) + 1:#x} expected 0x1")
                if opens_files:
                    self.logs[sid].say("FileTxnLog", f"Creating new log file: log.{(epoch << 32) + 1:x}")
            self.state[sid] = epoch, last

    def snapshot(self, sid):
        zxid = self.state[sid][1]
        self.logs[sid].say("FileTxnSnapLog", f"Snapshotting: {zxid:#x} to /data/version-2/snapshot.{zxid:x}")

    def disconnect(self, leader, *sids):
        self.step()
        for sid in sids:
            address = f"/10.0.0.{sid}:5"
            thread = f"LearnerHandler-{address}"
            self.logs[leader].say("LearnerHandler", f"******* GOODBYE {address} ********", thread=thread)

    def validate(self, tmp_path, disks=None, voters=None):
        folder = save(self.logs, tmp_path / "r")
        lines = (f"server.{sid}=10.0.0.{sid}:2888:3888\n" for sid in voters or self.logs)
        (folder / "zoo.cfg").write_text(self.settings + "".join(lines))
        for sid, zxids in (disks or {}).items():
            disk = folder / f"s{sid}/version-2"
            disk.mkdir()
            (disk / "snapshot.0").write_bytes(snapshot(digest_zxid=None))
            (disk / f"log.{zxids[0]:x}").write_bytes(log_of(*zxids))
        return validate(folder)


def serve(size=3):
    """Return an ensemble in which the last server leads epoch 1, and all have five transactions."""
    ensemble = Ensemble(size)
    ensemble.start(*ensemble.logs)
    ensemble.elect(size, 1, *range(1, size))
    ensemble.write(ONE + 5, size, *range(1, size))
    return ensemble


def restore_repeatedly(times):
    """Return an ensemble that loses epoch 2 several times, to the same backup of epoch 1."""
    ensemble = serve()
    for _ in range(times + 1):
        ensemble.start(1, 2, 3, zxid=ONE + 5, epoch=1)
        ensemble.elect(3, 2, 1, 2)
        ensemble.write(TWO + 7, 3, 1, 2)
        ensemble.snapshot(3)
    return ensemble
