"""A reply that lacks an acknowledged write is a finding, which only a complete record of the transactions proves."""

import json

import pytest

from zabcheck.traces.event import Hex, Record
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.ingest.redaction import Redactor
from zabcheck.traces.results.details.doubts import UnrecordedDelete
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.results.status import Status
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.validate import validate_recording

ONE = 1 << 32


def write(op, zxid, client="a", ok=True, **args):  # noqa: FBT002 - a field of the history
    numbers = {"zxid": ONE + zxid, "hdr_zxid": ONE + zxid} if zxid else {}
    return {
        "client": client,
        "session": ord(client),
        "op": op,
        "args": {"path": "/k", **args},
        "ok": ok,
        **numbers,
    }


def miss(seen, client="a", op="get", error="NoNodeError"):
    return write(op, None, client, ok=False) | {"error": error, "hdr_zxid": seen and ONE + seen}


def read(mzxid, seen, client="b"):
    return write("get", None, client) | {"mzxid": ONE + mzxid, "hdr_zxid": ONE + seen}


CREATE = write("create", 2)
HISTORIES = {
    "own znode is missing": ([CREATE, miss(9)], Status.INCONCLUSIVE),
    "in a later epoch": ([CREATE, miss(ONE + 2)], Status.INCONCLUSIVE),
    "another client misses it": ([miss(9, "b"), CREATE], Status.INCONCLUSIVE),
    "a set misses it": ([CREATE, miss(9, op="set", error="KeeperErrorCode = NoNode")], Status.INCONCLUSIVE),
    "without zxids": ([write("create", None), miss(None)], Status.INCONCLUSIVE),
    "it was read before": ([read(2, 3), miss(9, "b")], Status.INCONCLUSIVE),
    "created again": ([CREATE, write("delete", 3), write("create", 5), miss(9)], Status.INCONCLUSIVE),
    "the delete is later": ([CREATE, miss(5), write("delete", 7, "b")], Status.INCONCLUSIVE),
    "own ephemeral znode": ([write("create", 2, ephemeral=True), miss(9)], Status.INCONCLUSIVE),
    "no transaction in between": ([CREATE, miss(2)], Status.VIOLATION),
    "only another create in between": ([CREATE, write("create", 3, path="/j"), miss(3)], Status.VIOLATION),
    "stale read": ([CREATE, write("set", 4), read(2, 5)], Status.VIOLATION),
    "read after a delete": ([CREATE, write("delete", 4), read(2, 5)], Status.VIOLATION),
    "lagging read": ([CREATE, write("set", 4), read(2, 3)], Status.HEALTHY),
    "lagging NoNode": ([CREATE, miss(1, "b")], Status.HEALTHY),
    "deleted": ([CREATE, miss(9), write("delete", 5, "b")], Status.HEALTHY),
    "possibly deleted": ([CREATE, write("delete", None, "b", ok=None), miss(9)], Status.HEALTHY),
    "deleted by a multi": (
        [CREATE, write("multi", 5, path=None, ops=[["delete", "/k"]]), miss(9)],
        Status.HEALTHY,
    ),
    "another's ephemeral znode": ([write("create", 2, ephemeral=True), miss(9, "b")], Status.HEALTHY),
}


def open_history(history, folder, redactor=None):
    (folder / "history.jsonl").write_text("".join(json.dumps(entry) + "\n" for entry in history))
    return open_recording([str(folder)], redaction=redactor)


@pytest.mark.parametrize("name", HISTORIES)
def test_status_of_a_history_alone(name, tmp_path):
    history, status = HISTORIES[name]
    outcome = validate_recording(open_history(history, tmp_path))
    assert outcome.status is status
    assert [finding.kind for finding in outcome.findings] == [FindingKind.WRITE_NOT_OBSERVED] * (
        status is not Status.HEALTHY
    )


@pytest.mark.parametrize("name", ["own znode is missing", "a set misses it", "deleted by a multi"])
def test_redaction_keeps_the_status(name, tmp_path):
    history, status = HISTORIES[name]
    assert validate_recording(open_history(history, tmp_path, Redactor())).status is status


@pytest.mark.parametrize(
    ("gone_by_zxid", "doubts"),
    [({3: (), 4: ("/k",)}, []), ({3: (), 4: ("/j",)}, [None]), ({3: ()}, [UnrecordedDelete("/k")])],
)
def test_transaction_log_decides(gone_by_zxid, doubts, tmp_path):
    recording = open_history([CREATE, miss(4)], tmp_path)
    validator = Validator(recording.members)
    validator.feed(recording.read_events())
    validator.feed(
        Record(track="s1/disk", seq=seq, server=1, zxid=Hex(ONE + zxid), body=Hex(zxid), type=2, gone=gone)
        for seq, (zxid, gone) in enumerate(gone_by_zxid.items())
    )
    assert [finding.doubt_reason for finding in validator.build_outcome().findings] == doubts
