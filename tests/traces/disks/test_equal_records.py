"""Both commands accept a record without its digest, and no other difference."""

from struct import pack

import pytest

from tests.traces.restart.ensembles import Server, encode_log, write_ensemble, zxids
from tests.traces.restart.test_search import check
from tests.traces.zookeeper_files import log, payload, record, text
from zabcheck import validate
from zabcheck.formats.disk import native

pytestmark = pytest.mark.slow

DIGEST, OTHER_DIGEST = (pack(">iq", 2, value) for value in (5, 6))
# With the version that follows it, this data has the form of a digest.
LIKE_A_DIGEST = pack(">ii", 2, 0)


def test_a_follower_without_digests_is_sound(recorded):
    assert validate(recorded / "no-digest").status == "healthy"
    assert check(recorded / "no-digest", release="3.9.5").verdict == "holds"


def test_restart_compares_each_copy_of_a_repeated_zxid(tmp_path):
    history = zxids(1, 5)
    repeating = Server(history, 1, files={"log.100000004": encode_log(history[3:], cxid=9)})
    doubts = check(write_ensemble(tmp_path, [Server(history, 1), repeating])).restart.limitations
    assert [doubt.detail for doubt in doubts] == ["transaction 0x100000004"]


@pytest.mark.parametrize("is_native", [True, False])
@pytest.mark.parametrize(
    ("one", "other", "are_equal"),
    [
        ((b"a", DIGEST), (b"a", b""), True),
        ((LIKE_A_DIGEST, b""), (LIKE_A_DIGEST, DIGEST), True),
        ((b"a", DIGEST), (b"b", b""), False),
        ((b"a", DIGEST), (b"a", OTHER_DIGEST), False),
        ((b"a", DIGEST), (b"a" * 13, DIGEST), False),
        ((b"a", b""), (b"a" * 13, b""), False),
        ((LIKE_A_DIGEST, b""), (pack(">ii", 2, 1), b""), False),
    ],
    ids=["omitted", "twice", "other data", "other digest", "longer", "longer without", "in the data"],
)
def test_only_the_presence_of_a_digest_may_differ(one, other, are_equal, is_native, tmp_path, monkeypatch):
    def make_server(data, digest):
        body, history = text("/zookeeper") + text(data) + pack(">i", 1), zxids(1, 5)
        content = log(*(record(payload(zxid, 5, body, digest=digest)) for zxid in history))
        return Server(history, 1, files={"log.100000001": content})

    monkeypatch.setattr(native, "IS_AVAILABLE", is_native and native.IS_AVAILABLE)
    write_ensemble(tmp_path, [make_server(*one), make_server(*other)])
    assert validate(tmp_path).violates("SameZxid") != are_equal
    assert (
        any(doubt.detail == "transaction 0x100000001" for doubt in check(tmp_path).restart.limitations)
        != are_equal
    )
