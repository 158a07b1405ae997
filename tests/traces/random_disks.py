"""Generates disks for comparing the native readers with the Python ones, and makes those comparisons.

The transactions need not make sense: the readers must also agree on those that fail.
"""

from __future__ import annotations

import gzip
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from struct import pack
from typing import TYPE_CHECKING
from unittest import mock
from zlib import crc32

import pytest

from tests.traces.replica_files import Leader, compute_digest, encode_multi, encode_snapshot
from tests.traces.zookeeper_files import compress_with_snappy, log, record, sealed, text, vector
from zabcheck.checker import UsageError
from zabcheck.formats import jute
from zabcheck.formats.disk import native, transaction_log
from zabcheck.formats.disk.snapshot import SnapshotReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces import rule_engine, threads
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.event import Record
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.readers.disks.data_dir import read_data_dir
from zabcheck.traces.readers.disks.log_index import index_logs
from zabcheck.traces.readers.disks.record_runs import RunGroup, merge_disks
from zabcheck.traces.readers.disks.replica_tree import AclTable, ReplicaTree
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.rules.disks import disk_consistency
from zabcheck.traces.track import Track
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from random import Random

needs_extension = pytest.mark.skipif(not native.IS_AVAILABLE, reason="the extension was not built")

ZOO_CFG = "".join(f"server.{sid}=zk{sid}:2888:3888\n" for sid in (1, 2, 3))
NAMES = (b"a", b"a", b"b", "é".encode(), "\x80\u0800\ud7ff\uffff".encode(), b"")
SYSTEM_PATHS = (b"/zookeeper", b"/zookeeper/config", b"/zookeeper/quota", b"/zookeeper/", b"/zookeeper_")
# Each is either not absolute, or not the encoding of its decoded form, or has a character that Java cannot write.
UNUSUAL_TEXTS = (None, b"", b"a", b"/\x80", b"/\xc1\xbf", b"/\xc3", b"/\xc3a", b"/\xe0\x9f\xbf", b"/\xed\xa0\x80",
                 b"/\xe1\x80", b"/\xe1\x80\xc0", b"/\xf0\x90\x80", b"/\xbf\xbf", "/😀".encode())  # fmt: skip
INTS = (-1, -1, 0, 1, 2, 3, 4, 2**31 - 1, -(2**31))
LONGS = (0, 1, 5, 2**32 + 20, 2**63 - 1, -(2**63), -1)
SESSIONS = (7, 7, -(2**56) | 5, 0, -(2**63))


class Chaos:
    """Generates well-formed snapshots and transactions. Each part is unusual with the probability ``oddness``."""

    def __init__(self, random: Random, oddness: float = 0.0) -> None:
        self.random, self.pick = random, random.choice
        self.is_odd = lambda: random.random() < oddness

    def path(self, *, may_be_root: bool = False) -> bytes:
        if self.is_odd():
            return text(self.pick((*UNUSUAL_TEXTS, b"/")))
        if self.random.random() < 0.15:
            return text(self.pick(SYSTEM_PATHS + (b"/",) * 4 * may_be_root))
        path = b"".join(b"/" + self.pick(NAMES) for _ in range(self.pick((1, 1, 2, 2, 3))))
        return text(b"/a" if path == b"/" else path)

    def data(self) -> bytes:
        return text(self.pick((None, self.random.randbytes(self.random.randrange(40)), b"\xff" * 70)))

    def acl(self) -> bytes:
        identity = self.pick(UNUSUAL_TEXTS if self.is_odd() else ("anyone", "anyone", "é"))
        entry = pack(">i", self.pick((31, 31, 1))) + text("world") + text(identity)
        return text(None) if self.is_odd() else vector(*[entry] * self.pick((1, 1, 1, 0, 2)))

    def operation(self) -> tuple[int, bytes]:
        kind = self.pick((1, 1, 1, 15, 19, 21, 2, 20, 5, 5, 16, 7, 13, -10, -11, -1))
        number = pack(">i", self.pick(INTS))
        match kind:
            case _ if self.is_odd():
                return self.pick(((99, number), (14, vector()), (kind, b"")))
            case 1 | 15:
                flag = self.pick((b"\0", b"\1", b"\2"))
                return kind, self.path() + self.data() + self.acl() + flag + self.pick((number, number, b""))
            case 19 | 21:
                time_to_live = pack(">q", self.pick(LONGS)) * (kind == 21)
                return kind, self.path() + self.data() + self.acl() + number + time_to_live
            case 2 | 20:
                return kind, self.path()
            case 5 | 16 | 7 | 13:
                middle = {7: self.acl(), 13: b""}.get(kind, self.data())
                return kind, self.path(may_be_root=True) + middle + number
            case -11:
                paths = vector(*(self.path() for _ in range(self.random.randrange(3))))
                return kind, self.pick((b"", paths, paths))
        return kind, number

    def transaction(self, zxid: int) -> bytes:
        is_multi = self.random.random() < 0.2
        operations = [self.operation() for _ in range(self.random.randrange(4) if is_multi else 1)]
        kind, body = encode_multi(operations) if is_multi else operations[0]
        digest = self.pick((b"", pack(">iq", 2, self.pick(LONGS))))
        return pack(">qiQqi", self.pick(SESSIONS), 1, zxid, self.pick(LONGS), kind) + body + digest

    def unsealed_snapshot(self) -> bytes:
        paths = [b""]
        for path in sorted({self.path()[4:] for _ in range(self.random.randrange(30))} - {b"", b"/"}):
            parent = path.rpartition(b"/")[0]
            if (parent in paths and parent != b"/zookeeper/config") or self.is_odd():
                paths += [path] * (1 + self.is_odd())
        nodes = (
            text(path)
            + self.data()
            + pack(">5q", self.pick((-1, 1, 2, 3)), *self.random.choices(LONGS, k=4))
            + pack(">3i", *self.random.choices(INTS, k=3))
            + pack(">2q", self.pick(SESSIONS) if path or self.is_odd() else 0, self.pick(LONGS))
            for path in paths[self.is_odd() :]
        )
        acls = vector(*(pack(">q", self.pick((-1, 1, 2))) + self.acl() for _ in range(3)))
        return b"ZKSN" + pack(">iq", 2, -1) + vector() + acls + b"".join(nodes) + text("/")


def generate_disks(random: Random) -> dict[str, bytes]:
    """Return the files of three servers that share a history of two epochs, and deviate from it in random ways."""
    leader, chaos = Leader(has_digests=random.random() < 0.8), Chaos(random, 0.02)
    history, tail = leader.write_randomly(random, 70), leader.write_randomly(random, 12)
    leader.start_epoch(history[-1])
    history += leader.write_randomly(random, 70)
    if random.random() < 0.2:
        zxid = random.choice(history)
        config = text("/zookeeper/config") + text(f"{ZOO_CFG}version={zxid:x}") + pack(">i", -1)
        leader.records[zxid] = record(pack(">qiqqi", 1, 1, zxid, zxid, 16) + config)
    files = {"zoo.cfg": ZOO_CFG.encode()}
    for sid in (1, 2, 3):
        zxids = sorted(history + tail * (random.random() < 0.2))
        for _ in range(random.choice((0, 0, 1, 2))):
            start, other = random.randrange(len(zxids) + 1), random.randrange(len(zxids) + 1)
            match random.choice(("lag", "purge", "gap", "repeat", "repeat")):
                case "lag":
                    del zxids[start + 1 :]
                case "purge":
                    del zxids[: start // 2]
                case "gap":
                    del zxids[start + 1 : start + random.randint(2, 20)]
                case "repeat":
                    zxids[start:start] = zxids[other : other + random.randint(1, 30)]
        records = [leader.records[zxid] for zxid in zxids]
        for index in random.choices(range(len(zxids)), k=random.choice((0, 0, 0, 1, 3))):
            records[index] = record(chaos.transaction(zxids[index]))
        starts = [0, *sorted(random.sample(range(len(zxids)), min(len(zxids), random.randrange(3))))]
        own = {"currentEpoch": b"2", "acceptedEpoch": b"2"}
        for start, stop in zip(starts, [*starts[1:], len(zxids)], strict=True):
            own[f"log.{zxids[start]:x}"] = log(*records[start:stop])
            window = (
                [zxid for zxid in history if zxid >= zxids[start]][: random.randint(1, 20)] if start else [0]
            )
            tree = leader.copy_fuzzily(random, window)
            if random.random() < 0.15:
                path = random.choice(list(tree))
                tree[path] = replace(tree[path], **random.choice(({"data": b"other"}, {"permissions": 3})))
            digest = (window[-1], compute_digest(leader.trees[window[-1]])) if leader.has_digests else None
            content = (
                encode_snapshot(tree, digest) if random.random() < 0.95 else sealed(chaos.unsealed_snapshot())
            )
            suffix, compress = random.choice(
                [("", bytes)] * 4 + [(".gz", gzip.compress), (".snappy", compress_with_snappy)]
            )
            own[f"snapshot.{window[0]:x}{suffix}"] = compress(content)
        if random.random() < 0.15:
            name = random.choice(list(own))
            content, at = own[name], random.randrange(len(own[name]))
            own[name] = content[:at] + random.choice(
                (b"", b"\x55" + content[at + 1 :], bytes(20) + content[at:])
            )
        files |= {f"s{sid}/myid": b"%d" % sid} | {
            f"s{sid}/version-2/{name}": data for name, data in own.items()
        }
    return files


@contextmanager
def shrink_limits(random: Random):
    """Make small inputs cross the boundaries of buffers, caches and batches, and use threads."""
    chunk_size = random.choice((64, 1000, 5000, 2**20))
    with ExitStack() as patches:
        for module, name, value in (
            (jute, "CHUNK_SIZE", chunk_size),
            (transaction_log, "CHUNK_SIZE", chunk_size),
            (disk_consistency, "MAX_CACHED_RECORDS", random.choice((10, 40, 1000))),
            (rule_engine, "MIN_RUN_LENGTH", random.choice((2, 8))),
            (threads, "MIN_PARALLEL_SIZE", random.choice((0, 2**20))),
        ):
            patches.enter_context(mock.patch.object(module, name, value))
        yield


def without_extension():
    return mock.patch.object(native, "IS_AVAILABLE", new=False)


def _sum_digests(tree) -> int:
    tree.pack()
    return sum(
        crc32(node[:16] + node[52:60] + node[16:52], int.from_bytes(node[60:64]))
        for path, node in tree.packed.items()
        if not path.startswith("/zookeeper/")
    )


def count_replayed_steps(snapshot: bytes | None, transactions: list[bytes]) -> int:
    """Load and replay until the input is unreadable. The tree's digest must follow the changes of its znodes."""
    tree, count = ReplicaTree(AclTable()), 0
    with suppress(UnreadableError):
        if snapshot is not None:
            tree.load(SnapshotReader(source_from_bytes("snapshot.1", snapshot)), {}, lambda _: None)
        excess = tree.digest - _sum_digests(tree)  # from paths that the snapshot repeats
        for payload in transactions:
            tree.replay(payload)
            assert tree.digest - _sum_digests(tree) == excess
            count += 1
    return count


def _expand_groups(events):
    return [each for event in events for each in (event.expand() if type(event) is RunGroup else [event])]


def assert_files_agree(files: dict[str, bytes]) -> None:
    """Compare the events and the index of one data directory."""
    sources = [source_from_bytes(name, content) for name, content in files.items()]

    def read():
        events = merge_disks([read_data_dir(sources, Track("s1/disk", 1), has_runs=True)])
        return repr(_expand_groups(events)), index_logs(sources, lambda _: None)

    with without_extension():
        expected = read()
    assert read() == expected


def _merge_by_sorting(tracks):
    keyed = []
    for track in tracks:
        highest = 0
        for event in track:
            highest = max(highest, event.zxid if isinstance(event, Record) else 0)
            keyed.append((highest, event))
    return [event for _, event in sorted(keyed, key=lambda pair: pair[0])]


def _observe_recording(path):
    try:
        recording = open_recording([str(path)])
        outcome = replace(validate_recording(recording), seconds=0)
        events = list(recording.read_events(has_runs=True))
    except UsageError as error:
        return {"error": str(error)}
    validator = Validator(recording.members)
    validator.feed(events)
    events, disk_events = _expand_groups(events), _merge_by_sorting(recording.read_disks())
    assert events[len(events) - len(disk_events) :] == disk_events
    timeline = Timeline.from_recording(recording)
    rule = next(rule for rule in validator.rules if isinstance(rule, disk_consistency.DiskConsistencyRule))
    return {
        "outcome": outcome,
        "events": repr(events),
        "histories": repr(rule.get_final_histories()),
        "tails": [
            disk.list_tail(0, last.zxid)
            for disk in rule.get_final_histories().values()
            for _, last in disk.contiguous_ranges
        ],
        "timeline": (timeline.happens_before.utc_offset, list(timeline)),
        "last events": validator.context.gaps.last_events,
    }


def assert_recordings_agree(path):
    """Validate a recording with and without the extension, and return the outcome, unless both fail."""
    with without_extension():
        expected = _observe_recording(path)
    assert _observe_recording(path) == expected
    return expected.get("outcome")
