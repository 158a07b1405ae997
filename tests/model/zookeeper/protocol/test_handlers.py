"""The protocol handlers keep independent servers consistent across a leader's crash and return.

Breaking any one protocol decision makes the same run fail, which shows that the run depends on the handlers.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from tests.model.zookeeper.peers import Network, Peer, Timeout, Write
from zabcheck.model.quorums import Majority
from zabcheck.model.zookeeper import Scope
from zabcheck.model.zookeeper.catalog.switches import Sync, VoteOrder
from zabcheck.model.zookeeper.protocol import election, leader, threads
from zabcheck.model.zookeeper.protocol.synchronization import Plan
from zabcheck.model.zookeeper.state.events import EpochEstablished, EpochLed, TxnCommitted, TxnProposed
from zabcheck.model.zookeeper.state.log import History
from zabcheck.model.zookeeper.state.messages import Diff, Snap, Trunc

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.state.server import Outbox, Server

pytestmark = pytest.mark.slow

SEEDS = range(24)
MANY_SEEDS = range(150)  # enough for rare events, such as a TRUNC
MAX_STEPS = 2_000  # twice the length of the longest run


class Ensemble:
    """A set of peers, and the operations that a test performs on them."""

    def __init__(self, scope: Scope, seed: int, timeout_rate: float) -> None:
        self.random = Random(seed)
        self.timeout_rate = timeout_rate
        self.network = Network(self.random)
        self.peers = {sid: Peer(scope, sid, self.network) for sid in scope.sids}
        self.leader = 0
        self.written = 0

    async def run_until_stable(self) -> None:
        """Advance time until one server leads, all running servers follow it, and all are idle."""
        while True:
            running = [peer.me for peer in self.peers.values() if peer.is_running]
            while not all(peer.is_idle for peer in self.peers.values()):
                await asyncio.sleep(0)
                assert self.network.steps < MAX_STEPS, STUCK
                if self.random.random() < self.timeout_rate:
                    self.network.put(self.random.choice(running).sid, Timeout())
            leaders = [me.sid for me in running if me.is_leading]
            if len(leaders) == 1 and all(peer.is_serving for peer in self.peers.values() if peer.is_running):
                self.leader = leaders[0]
                return
            for me in running:
                self.network.put(me.sid, Timeout())

    def write(self, count: int) -> None:
        """Send ``count`` client writes to the leader."""
        for _ in range(count):
            self.written += 1
            self.network.put(self.leader, Write(self.written))

    async def crash_busy_leader(self) -> int:
        """Crash the leader shortly after sending it writes, and return its id."""
        self.write(4)
        for _ in range(self.random.randrange(2, 50)):
            await asyncio.sleep(0)
        old = self.leader
        self.peers[old].crash()
        return old

    @property
    def events(self) -> list[Any]:
        """The events that all servers have reported."""
        return [event for peer in self.peers.values() for event in peer.events]

    def committed(self) -> set[Txn]:
        """Return the transactions that a leader committed, and so may have acknowledged to a client."""
        return {event.txn for event in self.events if isinstance(event, TxnCommitted)}


async def lose_leader_and_return(ensemble: Ensemble) -> None:
    """Elect and write, crash the busy leader, elect another and write, then restart the old leader."""
    for peer in ensemble.peers.values():
        peer.start()
    await ensemble.run_until_stable()
    ensemble.write(3)
    await ensemble.run_until_stable()
    assert len(ensemble.committed()) == 3, "writes to a leader that serves are committed"
    old = await ensemble.crash_busy_leader()
    await ensemble.run_until_stable()
    assert ensemble.leader != old
    ensemble.write(ensemble.random.choice((0, 2)))
    await ensemble.run_until_stable()
    ensemble.peers[old].restart()
    await ensemble.run_until_stable()
    ensemble.write(2)
    await ensemble.run_until_stable()


def run_scenario(scope: Scope, seed: int, timeout_rate: float = 0.0) -> Ensemble:
    """Run the scenario for one seed and check the result. ``timeout_rate`` is the chance of a spurious timeout."""
    ensemble = Ensemble(scope, seed, timeout_rate)
    asyncio.run(lose_leader_and_return(ensemble))
    events, servers = ensemble.events, [peer.me for peer in ensemble.peers.values()]
    led = [event.epoch for event in events if isinstance(event, EpochLed)]
    assert len(led) == len(set(led)), "two leaders of one epoch"
    txns = {event.txn for event in events if isinstance(event, TxnProposed)}
    assert len({txn.zxid for txn in txns}) == len(txns), "two transactions with one zxid"
    logs = {log for me in servers for log in (me.tree.log, me.disk.log)}
    assert len(logs) == 1, DIVERGED
    assert ensemble.committed() <= set(logs.pop()), LOST
    return ensemble


def make_unbounded_scope(servers: int, **changed: Any) -> Scope:
    """Return bounds that no run reaches, with a committedLog so small that some learner needs a SNAP."""
    return Scope(
        servers,
        epochs=10_000,
        rounds=10_000,
        election="fine",
        window=4,
        release="fixed",
        changed=tuple(changed.items()),
    )


@pytest.mark.parametrize("timeout_rate", [0.0, 0.03])
@pytest.mark.parametrize("servers", [3, 5])
@pytest.mark.parametrize("seed", SEEDS)
def test_servers_agree_after_a_leader_is_lost_and_returns(
    seed: int, servers: int, timeout_rate: float
) -> None:
    ensemble = run_scenario(make_unbounded_scope(servers), seed, timeout_rate)
    assert len(ensemble.committed()) >= 3 + 2
    assert len([event for event in ensemble.events if isinstance(event, EpochEstablished)]) >= 2


def test_runs_are_deterministic() -> None:
    assert run_scenario(make_unbounded_scope(5), 1).events == run_scenario(make_unbounded_scope(5), 1).events


def test_diff_trunc_and_snap_all_occur() -> None:
    missing = {Diff, Trunc, Snap}
    for seed in MANY_SEEDS:
        for peer in run_scenario(make_unbounded_scope(3), seed).peers.values():
            missing.difference_update(peer.sent)
        if not missing:
            break
    assert not missing


@dataclass(frozen=True)
class Mutant:
    """A broken protocol decision, injected through switches or by replacing a function."""

    name: str
    failure: str  # part of the expected assertion message
    switches: dict[str, object] = field(default_factory=dict)
    replaced: tuple[Any, str, object] | None = None  # arguments of monkeypatch.setattr

    def __str__(self) -> str:
        return self.name


def _reuse_epoch(me: Server, sid: int, accepted: int, out: Outbox) -> None:
    RECORD_ACCEPTED_EPOCH(me, sid, accepted - 1, out)


def _reuse_zxid(me: Server, value: int, out: Outbox) -> None:
    last = me.last_proposed
    PROPOSE(me, value, out)
    me.last_proposed = last


def _drop_next(me: Server, out: Outbox) -> None:
    me.to_apply.remove_first()


IS_BETTER_VOTE, RECORD_ACCEPTED_EPOCH, PROPOSE = (
    election.is_better_vote,
    leader.record_accepted_epoch,
    leader.propose,
)
LOST = "a committed transaction is lost"
DIVERGED = "trees or disks differ"
STUCK = "no progress"
MUTANTS = [
    Mutant(
        "the worst vote wins",
        STUCK,
        replaced=(
            election,
            "is_better_vote",
            lambda scope, new, current, *by: IS_BETTER_VOTE(scope, current, new, *by),
        ),
    ),
    Mutant(
        "votes compare by sid only, without a recency check",
        LOST,
        {"vote_order": VoteOrder.SID, "checks_recency": False},
    ),
    Mutant("every server is a quorum", LOST, replaced=(Majority, "contains_quorum", lambda *_: True)),
    Mutant("no reply counts", STUCK, replaced=(leader, "counts_toward_quorum", lambda *_: False)),
    Mutant("no new epoch", STUCK, replaced=(leader, "record_accepted_epoch", _reuse_epoch)),
    Mutant(
        "every learner gets an empty DIFF",
        DIVERGED,
        replaced=(leader, "plan_sync", lambda _, peer: Plan((Diff(peer),), peer)),
    ),
    Mutant("TRUNC does not truncate", DIVERGED, replaced=(History, "truncate", lambda *_, **__: None)),
    Mutant(
        "NEWLEADER is not acknowledged",
        STUCK,
        {"newleader": (Sync.SNAPSHOT, Sync.LOG_COMMITTED, Sync.EPOCH)},
    ),
    Mutant("a zxid is used twice", "ProposalConsistent", replaced=(leader, "propose", _reuse_zxid)),
    Mutant("the log thread does not write", DIVERGED, {"logs_before_ack": False}),
    Mutant("the commit thread does not apply", DIVERGED, replaced=(threads, "apply_next", _drop_next)),
]


@pytest.mark.parametrize("mutant", MUTANTS, ids=str)
def test_the_run_fails_when_a_decision_is_broken(mutant: Mutant, monkeypatch: pytest.MonkeyPatch) -> None:
    if mutant.replaced:
        monkeypatch.setattr(*mutant.replaced)
    failures = (
        get_failure(make_unbounded_scope(servers, **mutant.switches), seed)
        for seed in MANY_SEEDS
        for servers in (3, 5)
    )
    assert any(mutant.failure in message for message in failures)


def get_failure(scope: Scope, seed: int) -> str:
    """Return the assertion message of the run for ``seed``, or an empty string if it passes."""
    try:
        run_scenario(scope, seed)
    except AssertionError as error:
        return str(error)
    return ""
