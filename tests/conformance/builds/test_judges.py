"""The judges' decisions, on observations that are given instead of made."""

from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest

from zabcheck.conformance.builds.ensemble import Read
from zabcheck.conformance.builds.inspection import Inspection
from zabcheck.conformance.builds.judges import JUDGES
from zabcheck.conformance.builds.result import Evidence, EvidenceKind, Outcome, combine_outcomes
from zabcheck.implementation.errors import ServerError

WRITE = "/write-1"
HAS, LACKS = frozenset({WRITE}), frozenset()
REPRODUCED, NOT_REPRODUCED, UNDECIDED = Outcome
EPOCH_ERROR = "java.io.IOException: The current epoch, 2, is older than the last zxid, 12884901889\n"
ACK_ERROR = (
    "ERROR - NEWLEADER ACK from sid: 1 is from a different epoch - current 0x300000000 received 0x200000001"
)
EXCEPTION = (
    "java.lang.NullPointerException: pif is null\n\tat org.apache.zookeeper.server.quorum.{}(X.java:1)\n"
)


@dataclass
class Observed:
    """Stands in for `Inspection`. The tuples list servers 1, 2 and 3."""

    holders: tuple = (1, 2, 3)
    on_disk: tuple = (1, 2, 3)
    serving: tuple = (1, 2, 3)
    acknowledged: frozenset = HAS
    reads: list = field(default_factory=list)
    log_of_3: str = ""
    sids = (1, 2, 3)
    require_all_serving = Inspection.require_all_serving

    def __post_init__(self):
        self.clients = SimpleNamespace(written=[WRITE], acknowledged=self.acknowledged, reads=self.reads)
        self.ensemble = SimpleNamespace(servers=self.serving)

    def recover(self):
        return self.serving

    def get_roles(self):
        return dict.fromkeys(self.serving, "follower")

    def list_znodes(self, sid):
        return HAS if sid in self.holders else LACKS

    def list_stored_znodes(self, sid):
        return HAS if sid in self.on_disk else LACKS

    def read_log(self, sid):
        return self.log_of_3 if sid == 3 else ""


def decide(judge, observed):
    try:
        judgement = JUDGES[judge](observed)
    except ServerError:
        return UNDECIDED
    assert judgement.evidence
    return judgement.outcome


@pytest.mark.parametrize(
    ("judge", "observed", "expected"),
    [
        ("lost-write", Observed(holders=()), REPRODUCED),
        ("lost-write", Observed(holders=(3,)), REPRODUCED),
        ("lost-write", Observed(holders=(), serving=(1, 2)), REPRODUCED),
        ("lost-write", Observed(holders=(), acknowledged=LACKS, reads=[Read(3, HAS, LACKS)]), REPRODUCED),
        (
            "lost-write",
            Observed(holders=(), acknowledged=LACKS, reads=[Read(3, None, LACKS)]),
            UNDECIDED,
        ),
        ("lost-write", Observed(holders=(), acknowledged=LACKS), NOT_REPRODUCED),
        ("lost-write", Observed(), NOT_REPRODUCED),
        ("lost-write", Observed(serving=(1, 2)), UNDECIDED),
        ("divergence", Observed(holders=(3,)), REPRODUCED),
        ("divergence", Observed(holders=()), NOT_REPRODUCED),
        ("divergence", Observed(holders=(3,), serving=(1, 2)), UNDECIDED),
        ("disk-mismatch", Observed(on_disk=(1, 2)), REPRODUCED),
        ("disk-mismatch", Observed(holders=(), on_disk=(1,)), REPRODUCED),
        ("disk-mismatch", Observed(), NOT_REPRODUCED),
        ("stale-read", Observed(reads=[Read(1, LACKS, HAS)]), REPRODUCED),
        ("stale-read", Observed(reads=[Read(1, HAS, HAS)]), NOT_REPRODUCED),
        ("stale-read", Observed(reads=[Read(1, None, HAS)]), NOT_REPRODUCED),
        ("stale-read", Observed(reads=[Read(1, LACKS, LACKS)]), UNDECIDED),
        ("unexpected-ack", Observed(log_of_3=ACK_ERROR), REPRODUCED),
        ("unexpected-ack", Observed(), NOT_REPRODUCED),
        ("unexpected-ack", Observed(serving=(1, 2)), UNDECIDED),
        ("sync-exception", Observed(log_of_3=EXCEPTION.format("Learner.syncWithLeader")), REPRODUCED),
        ("sync-exception", Observed(log_of_3=EXCEPTION.format("Learner.writePacket")), NOT_REPRODUCED),
        ("epoch-behind-zxid", Observed(serving=(1, 2), log_of_3=EPOCH_ERROR), REPRODUCED),
        ("epoch-behind-zxid", Observed(log_of_3=EPOCH_ERROR), NOT_REPRODUCED),
        ("epoch-behind-zxid", Observed(serving=(1, 2), log_of_3="Address already in use"), UNDECIDED),
    ],
)
def test_outcome_follows_from_the_observations(judge, observed, expected):
    assert decide(judge, observed) is expected


def test_evidence_names_the_reply_and_the_servers():
    assert JUDGES["lost-write"](Observed(holders=(3,))).evidence == (
        Evidence(EvidenceKind.WRITE_ACKNOWLEDGED, (), WRITE),
        Evidence(EvidenceKind.ZNODE_PRESENT, (3,), WRITE),
        Evidence(EvidenceKind.ZNODE_MISSING, (1, 2), WRITE),
    )


@pytest.mark.parametrize(
    ("variants", "expected"),
    [
        ([UNDECIDED, REPRODUCED, NOT_REPRODUCED], REPRODUCED),
        ([NOT_REPRODUCED, UNDECIDED], UNDECIDED),
        ([NOT_REPRODUCED, NOT_REPRODUCED], NOT_REPRODUCED),
        ([], UNDECIDED),
    ],
)
def test_bug_is_not_reproduced_only_if_no_variant_is(variants, expected):
    assert combine_outcomes(variants) is expected
