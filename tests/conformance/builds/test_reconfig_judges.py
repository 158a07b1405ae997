"""The decisions of the reconfiguration judges, on ensembles whose behavior is given."""

from types import SimpleNamespace

import pytest

from zabcheck.conformance.builds import reconfig_judges
from zabcheck.conformance.builds.inspection import BARRIER, Inspection
from zabcheck.conformance.builds.result import Outcome
from zabcheck.implementation.errors import ServerError
from zabcheck.model.configuration import Configuration
from zabcheck.model.quorums import Majority
from zabcheck.model.transaction import Zxid

REPRODUCED, NOT_REPRODUCED, UNDECIDED = Outcome
OLD = Configuration(Majority(frozenset({1, 2, 3})), version=Zxid(2, 0))
NEW = Configuration(Majority(frozenset({3})), version=Zxid(2, 1))
ALL = {1: "follower", 2: "follower", 3: "leader"}
WITHOUT_1 = {2: "follower", 3: "leader"}
REFUSAL = "java.lang.RuntimeException: My id 1 not in the peer list"


class FakeInspection:
    """``roles`` has one entry per phase; a restart or the end of a partition starts the next phase."""

    require_all_serving = Inspection.require_all_serving

    def __init__(self, *roles, sids=(1, 2, 3), down=(), new=(), log="", acknowledged=(), can_start=True):
        self.sids = sids
        self.phases, self.new, self.log, self.can_start = list(roles), new, log, can_start
        self.clients = SimpleNamespace(
            written=["/write-1"], acknowledged=acknowledged, create=lambda *_: None
        )
        servers = dict.fromkeys(set(self.sids) - set(down))
        self.ensemble = SimpleNamespace(
            servers=servers,
            scope=SimpleNamespace(voters=self.sids),
            clock=SimpleNamespace(wait_until=lambda condition, _: bool(condition())),
            processes=SimpleNamespace(state=lambda _: SimpleNamespace(epoch=2)),
            remove_exited_servers=lambda: None,
            heal_all=lambda: self.phases.pop(0),
            kill=servers.pop,
        )
        self.release = self.recover = self.settle = lambda: True

    def restart(self, sid):
        self.phases.pop(0)
        self.ensemble.servers.update({sid: None} if self.can_start else {})
        return self.can_start

    def get_roles(self):
        return self.phases[0]

    def list_znodes(self, _sid):
        return {BARRIER}

    def read_log(self, _sid):
        return self.log

    def read_configurations(self, path):
        return (NEW if int(path.parent.name) in self.new else OLD), NEW


@pytest.mark.parametrize(
    ("judge", "inspection", "expected"),
    [
        ("two-leaders", FakeInspection({1: "follower", 2: "leader", 3: "leader"}, new=[3]), REPRODUCED),
        ("two-leaders", FakeInspection({3: "leader"}, ALL, new=[3]), NOT_REPRODUCED),
        ("two-leaders", FakeInspection({3: "leader"}, {}, new=[3]), UNDECIDED),
        ("two-leaders", FakeInspection({3: "leader"}, ALL, new=[3], down=[2]), UNDECIDED),
        ("two-leaders", FakeInspection({}), UNDECIDED),
        (
            "removed-leader",
            FakeInspection({}, {}, down=[1], sids=(1, 3), can_start=False, log=REFUSAL),
            REPRODUCED,
        ),
        (
            "removed-leader",
            FakeInspection({}, {3: "leader"}, down=[1], sids=(1, 3), can_start=False, log=REFUSAL),
            NOT_REPRODUCED,
        ),
        (
            "removed-leader",
            FakeInspection({}, {}, down=[1], sids=(1, 3), can_start=False, log="OutOfMemoryError"),
            UNDECIDED,
        ),
        ("removed-leader", FakeInspection({}, {}, down=[1], sids=(1, 3)), UNDECIDED),
        ("removed-leader", FakeInspection({}, {1: "leader"}, down=[1], sids=(1, 3)), UNDECIDED),
        ("early-activation", FakeInspection(ALL, new=[2]), REPRODUCED),
        ("early-activation", FakeInspection(ALL), NOT_REPRODUCED),
        ("early-activation", FakeInspection(WITHOUT_1), UNDECIDED),
        ("early-activation", FakeInspection(ALL, new=[2, 3]), UNDECIDED),
        ("stale-configuration", FakeInspection(ALL, new=[2, 3]), REPRODUCED),
        ("stale-configuration", FakeInspection(ALL, new=[1, 2, 3]), NOT_REPRODUCED),
        ("stale-configuration", FakeInspection(WITHOUT_1, new=[2, 3]), UNDECIDED),
        ("stale-configuration", FakeInspection(ALL), UNDECIDED),
        ("stalled-writes", FakeInspection({3: "leader"}, new=[3]), REPRODUCED),
        ("stalled-writes", FakeInspection({3: "leader"}, new=[3], acknowledged=["/write-1"]), NOT_REPRODUCED),
        ("stalled-writes", FakeInspection({3: "leader"}), UNDECIDED),
        ("stranded-server", FakeInspection(WITHOUT_1, WITHOUT_1, ALL, down=[1]), REPRODUCED),
        ("stranded-server", FakeInspection(WITHOUT_1, ALL, down=[1]), NOT_REPRODUCED),
        ("stranded-server", FakeInspection(WITHOUT_1, WITHOUT_1, WITHOUT_1, down=[1]), UNDECIDED),
        ("stranded-server", FakeInspection(WITHOUT_1, WITHOUT_1, down=[1], can_start=False), UNDECIDED),
    ],
)
def test_outcome(judge, inspection, expected, monkeypatch, tmp_path):
    inspection.ensemble.aliased_layout = SimpleNamespace(home=lambda sid: tmp_path / str(sid))
    monkeypatch.setattr(reconfig_judges.dynamic_files, "read_configurations", inspection.read_configurations)
    if expected is UNDECIDED:
        with pytest.raises(ServerError):
            reconfig_judges.RECONFIG_JUDGES[judge](inspection)
    else:
        judgement = reconfig_judges.RECONFIG_JUDGES[judge](inspection)
        assert (judgement.outcome, bool(judgement.evidence)) == (expected, True)
