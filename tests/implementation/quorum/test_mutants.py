"""Breaking one of the model's functions breaks a running ensemble, and the validator detects it in the recording."""

from __future__ import annotations

import asyncio
import gc
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest

from tests.implementation.group import PeerGroup, ensemble
from tests.implementation.quorum.test_peers import validated
from zabcheck.model.zookeeper.protocol import commit, election, leader, learner, threads
from zabcheck.model.zookeeper.protocol.synchronization import Plan
from zabcheck.model.zookeeper.state.messages import Ack, Diff, Proposal
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.model.zookeeper.transitions.replication import PACKET_HANDLERS

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zabcheck.model.zookeeper.state.server import Outbox, Server

pytestmark = pytest.mark.servers

ORIGINAL_IS_BETTER_VOTE, ORIGINAL_PROPOSE = election.is_better_vote, leader.propose
ORIGINAL_ESTABLISH = leader.establish_epoch


@dataclass(frozen=True)
class Mutant:
    """A replacement for one function of the model."""

    name: str
    # At least one of these must be violated.
    properties: frozenset[str]
    # (module, function name, replacement).
    replaced: tuple[Any, str, object]
    voters: int = 3
    # The servers to start; all if empty.
    started: tuple[int, ...] = ()

    def __str__(self) -> str:
        return self.name


def _skip_zxid(me: Server, value: Any, out: Outbox) -> None:
    """Skip one zxid."""
    if me.last_proposed.counter == 3:
        me.last_proposed = type(me.last_proposed)(me.last_proposed.epoch, 4)
    ORIGINAL_PROPOSE(me, value, out)


def _commit_at_once(me: Server, sid: int, zxid: Any, out: Outbox) -> None:
    """Commit on the first acknowledgement, without a quorum."""
    if (proposal := me.outstanding.find(zxid)) is not None:
        commit.commit_proposal(me, proposal, out)


def _establish_alone(me: Server, out: Outbox) -> None:
    me.supporting = frozenset({me.sid})
    ORIGINAL_ESTABLISH(me, out)


def _acknowledge_only(me: Server, leader_: int, packet: Proposal, out: Outbox) -> None:
    """Acknowledge a proposal without logging it."""
    if me.phase is Phase.BROADCAST:
        me.pending.add(packet.txn)
        out.send(leader_, Ack(packet.txn.zxid))
    else:
        me.not_logged.add(packet.txn)


@pytest.fixture(autouse=True)
def _collect_garbage() -> Iterator[None]:
    yield
    gc.collect()


MUTANTS = [
    Mutant(
        "the worst vote wins",
        frozenset({"VoteOrder"}),
        (
            election,
            "is_better_vote",
            lambda scope, new, current, *by: ORIGINAL_IS_BETTER_VOTE(scope, current, new, *by),
        ),
    ),
    Mutant(
        "one vote is a quorum of votes",
        frozenset({"DecisionSupport", "VoteOrder"}),
        (election, "has_quorum", lambda me, votes: True),
        voters=5,
        started=(1, 2),
    ),
    Mutant(
        "every learner gets an empty DIFF",
        frozenset({"SyncDecision"}),
        (leader, "plan_sync", lambda me, peer: Plan((Diff(peer),), peer)),
    ),
    Mutant("a proposal skips a zxid", frozenset({"ProposalOrder"}), (leader, "propose", _skip_zxid)),
    Mutant(
        "the leader commits without a quorum",
        frozenset({"CommitSupport"}),
        (threads, "process_ack", _commit_at_once),
    ),
    Mutant(
        "an epoch that only its leader supports",
        frozenset({"ActivationSupport"}),
        (leader, "establish_epoch", _establish_alone),
    ),
    Mutant(
        "a proposal is acknowledged and not logged",
        frozenset({"SameZxid", "LogContiguity", "VoteTruth", "AckDurability", "TotalOrder", "P1s"}),
        (learner, "on_proposal", _acknowledge_only),
    ),
    Mutant(
        "the current epoch is not written",
        frozenset({"EpochFiles", "EpochsMonotone"}),
        (learner, "_write_current_epoch", lambda me, out: None),
    ),
    Mutant(
        "the wrong transaction is logged",
        frozenset({"SameZxid"}),
        (learner, "log_request", lambda me, txn: threads.log_request(me, _change_time(txn))),
    ),
]


def _change_time(txn: Any) -> Any:
    """Return a transaction with the same zxid and a different time."""
    entry = txn.value
    return type(txn)(txn.zxid, type(entry)(entry.session, entry.cxid, entry.time + 1, entry.type, entry.body))


async def run_scenario(folder: Path, voters: int, started: tuple[int, ...] = ()) -> None:
    """Elect a leader, write, stop the leader, write, restart it and write again."""
    group = PeerGroup(folder, ensemble(voters))

    def is_applied():
        return all(b"/n%d" % group.cxid in group.machine(sid).nodes for sid in group.tasks)

    group.start(*started)
    try:
        with suppress(TimeoutError):
            old = await group.wait_for_leader(2 if started else 6)
            for sid in group.tasks:
                group.write(sid, 10)
            await group.wait_until(
                lambda: any(len(group.machine(s).nodes) >= 10 * voters for s in group.tasks), 3
            )
            await group.stop(old)
            new = await group.wait_for_leader(6)
            group.write(new, 5)
            with suppress(TimeoutError):  # a mutant may never commit
                await group.wait_until(is_applied, 3)
            group.start(old)
            await group.wait_for_leader(4)
            group.write(new, 5)
            await group.wait_until(is_applied, 3)
    finally:
        await group.stop()


@pytest.mark.long_cases(
    "one vote is a quorum of votes", "every learner gets an empty DIFF", "a proposal skips a zxid"
)
@pytest.mark.parametrize("mutant", MUTANTS, ids=str)
def test_validation_fails_when_a_function_is_broken(mutant: Mutant, tmp_path: Path) -> None:
    with pytest.MonkeyPatch.context() as patch:
        module, name, broken = mutant.replaced
        original = getattr(module, name)
        tables: tuple[dict[Any, Any], ...] = (learner.SYNC_STEP_HANDLERS, PACKET_HANDLERS)
        for table in tables:
            for key, function in tuple(table.items()):
                if function is original:
                    patch.setitem(table, key, broken)
        patch.setattr(module, name, broken)
        asyncio.run(run_scenario(tmp_path, mutant.voters, mutant.started))
    outcome = validated(tmp_path)
    violated = {result.property.name for result in outcome.properties if result.verdict == "violated"}
    assert violated & mutant.properties, (outcome.verdict, outcome.reason, violated)


def test_unmodified_servers_conform(tmp_path: Path) -> None:
    asyncio.run(run_scenario(tmp_path, 3))
    outcome = validated(tmp_path)
    assert outcome.verdict == "conforms", [outcome.reason, *map(str, outcome.findings)]
