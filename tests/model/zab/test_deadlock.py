"""The allowed terminal states of the `zab` model, and the explanation of a state with work left."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import Options, check
from zabcheck.model import models
from zabcheck.model.zab import Scope, model
from zabcheck.model.zab.properties.deadlock import at_rest
from zabcheck.model.zab.state import NOTHING_COMMITTED, Phase

if TYPE_CHECKING:
    from collections.abc import Callable


def make_quiescent(ensemble: Callable[..., Any], **bounds: int) -> Any:
    """Return two servers that have delivered one transaction and exhausted all bounds."""
    zab = ensemble(2, **({"transactions": 1, "epochs": 1, "timeouts": 0, "restarts": 0} | bounds))
    zab.establish(1, 2)
    zab.do("leader_process_request", 1)
    zab.do("leader_broadcast_propose", 1)
    zab.deliver_all()
    return zab


def explain_unfinished(zab: Any) -> str:
    """Return the reason why the state is not an allowed terminal state."""
    verdict = at_rest(zab.state)
    assert not verdict
    return str(verdict)


def test_quiescent_ensemble_is_not_deadlocked(ensemble: Callable[..., Any]) -> None:
    assert at_rest(make_quiescent(ensemble).state) is True


def test_looking_server_has_work_left(ensemble: Callable[..., Any], golden) -> None:
    golden(explain_unfinished(ensemble(2)))


def test_unconnected_follower_has_work_left(ensemble: Callable[..., Any], golden) -> None:
    zab = ensemble(2)
    zab.lead(1)
    zab.do("follow_leader", 2)
    golden(explain_unfinished(zab))


def test_leader_with_a_quorum_must_reach_broadcast(ensemble: Callable[..., Any], golden) -> None:
    zab = ensemble(2)
    zab.lead(1, 2)
    zab.deliver(1, 2, "Cepoch")
    golden(explain_unfinished(zab))


def test_follower_blocked_by_the_epoch_bound_may_wait(ensemble: Callable[..., Any]) -> None:
    zab = ensemble(2, epochs=0)
    zab.lead(1, 2)
    assert at_rest(zab.state) is True


def test_leader_without_a_quorum_may_wait(ensemble: Callable[..., Any]) -> None:
    zab = ensemble(3)
    for number in (1, 2, 3):
        zab.lead(number)
    assert at_rest(zab.state) is True


def test_follower_must_reach_broadcast(ensemble: Callable[..., Any], golden) -> None:
    zab = make_quiescent(ensemble)
    zab[2].phase = Phase.SYNCHRONIZATION
    golden(explain_unfinished(zab))


def test_follower_must_deliver_all_commits(ensemble: Callable[..., Any], golden) -> None:
    zab = make_quiescent(ensemble)
    zab[2].last_committed = NOTHING_COMMITTED
    golden(explain_unfinished(zab))


def test_leader_must_commit_a_fully_replicated_transaction(ensemble: Callable[..., Any], golden) -> None:
    zab = make_quiescent(ensemble)
    zab[1].last_committed = zab[2].last_committed = NOTHING_COMMITTED
    golden(explain_unfinished(zab))


def test_uncounted_acknowledgement_is_work_left(ensemble: Callable[..., Any], golden) -> None:
    zab = ensemble(2, transactions=1)
    zab.establish(1, 2)
    zab.do("leader_process_request", 1)
    zab[2].history.value = zab[1].history.value
    golden(explain_unfinished(zab))


def test_leader_must_take_requests_up_to_the_bound(ensemble: Callable[..., Any], golden) -> None:
    golden(explain_unfinished(make_quiescent(ensemble, transactions=2)))


def test_one_server_alone_never_broadcasts() -> None:
    result = check(model, Scope(1, 1, 1, 1, 1), Options(properties=("Deadlock",)), engine="interpreted")
    assert (result.verdict, result.terminal_states, result.deadlocks) == ("holds", 1, 0)


@pytest.mark.slow
@pytest.mark.parametrize("variant", ["commitld-forgotten", "never-committed", "acknowledged-before-logged"])
def test_deadlock_counterexample_names_the_unfinished_work(variant: str, golden) -> None:
    options = Options(properties=("Deadlock",))
    result = check(model, Scope(2, 0, 1, 1, 0), options, engine="interpreted", variant=variant)
    assert result.counterexample is not None
    golden(result.counterexample.clause)


def test_model_is_registered() -> None:
    assert models()["zab"] is model
