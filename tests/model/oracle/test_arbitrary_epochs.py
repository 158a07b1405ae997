"""The properties of `zookeeper` follow their sentences for events that no cataloged fault produces.

Epochs are established in any order, also twice, with any earlier proposals. Two leaders of one epoch give equal zxids
to different values, and a counter can roll over into the next epoch.
"""

from random import Random

import pytest

from tests.model.oracle.sentences import (
    STATEMENTS,
    Commit,
    Delivery,
    Establishment,
    History,
    Proposal,
    find_counterexample,
)
from zabcheck.checker.dsl.primitives import try_step
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.ensemble import initial
from zabcheck.model.zookeeper.state.events import EpochEstablished, TxnCommitted, TxnProposed
from zabcheck.model.zookeeper.state.log import Stored, make_log
from zabcheck.model.zookeeper.state.server import Phase


def draw_events(random, history):
    """Add events to ``history``, and yield each with the epoch and the deliveries of its leader."""
    terms = []
    for step in range(14):
        if not terms or random.random() < 0.4:
            epoch, share = random.randint(1, 2 + len(terms)), random.choice((0.5, 1))
            earlier = [each.txn for each in history.proposals if each.epoch < epoch]
            delivered = [txn for txn in earlier if random.random() < share]
            terms.append((epoch, delivered, []))
            history.establishments.append(Establishment(step, epoch, tuple(delivered)))
            event = EpochEstablished(1, epoch, make_log(*delivered))
        else:
            leader = random.randrange(len(terms))
            epoch, delivered, proposed = terms[leader]
            if (pending := [txn for txn in proposed if txn not in delivered]) and random.random() < 0.5:
                delivered.append(pending[0])
                history.commits.append(Commit(step, epoch, pending[0]))
                event = TxnCommitted(1, epoch, pending[0])
            else:
                last = proposed[-1].zxid if proposed else Zxid(epoch, 0)
                rolls_over = random.random() < 0.2
                zxid = Zxid(last.epoch + 1, 0) if rolls_over else Zxid(last.epoch, last.counter + 1)
                proposed.append(Txn(zxid, step))
                history.proposals.append(Proposal(step, leader, epoch, proposed[-1], tuple(delivered)))
                event = TxnProposed(1, proposed[-1])
        history.deliveries.append(Delivery(step, 1, epoch, tuple(delivered)))
        yield event, epoch, make_log(*delivered)


def list_refuted(scope, seed):
    """Let server 1 act as each leader in turn, and return the properties that hold while their sentence is false."""
    state, history, refuted = initial(scope), History(), []
    me, holding = (
        state.servers[1],
        {name: list(model.properties[name].instantiate(scope)) for name in STATEMENTS},
    )
    for event, epoch, delivered in draw_events(Random(seed), history):
        me.phase, me.epoch, me.tree.value = Phase.BROADCAST, epoch, Stored(delivered, delivered.zxid)
        assert try_step(type(state).act, state, 1, lambda _, out, event=event: out.observe(event))
        for name, instances in list(holding.items()):
            if not all(each.function(state, *each.arguments) for each in instances):
                del holding[name]
            elif find_counterexample(name, history):
                refuted.append(name)
    return refuted


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [400, pytest.param(10_000, marks=pytest.mark.long)])
def test_no_property_holds_while_its_sentence_is_false(seeds):
    scope = Scope(servers=1, history=0, release="fixed")
    assert {seed: names for seed in range(seeds) if (names := list_refuted(scope, seed))} == {}


@pytest.mark.slow
def test_the_events_refute_all_but_integrity_if_the_properties_forget_the_history(forget_history):
    forget_history()
    scope = Scope(servers=1, history=0, release="fixed")
    assert {name for seed in range(150) for name in list_refuted(scope, seed)} == STATEMENTS.keys() - {
        "Integrity"
    }
