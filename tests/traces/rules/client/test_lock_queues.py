"""Clients that stand in line twice, by transaction logs: runs of the lock's model, and files as servers write them."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from tests.traces.zookeeper_files import log, payload, record
from zabcheck import check, validate
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.cli.main import main
from zabcheck.conformance.recipes.paths import format_path
from zabcheck.formats.transactions import CreateTxn, DeleteTxn, MultiTxn, TxnBody, encode_body
from zabcheck.model import shipped
from zabcheck.traces.event import Lock, Record
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from zabcheck.traces.results.finding import Finding

STEPS = 60
CLOSE = -11


def findings(walk: Stepper, seed: int, first: Iterable[str] = ()) -> list[Finding]:
    """The story that the log of a run tells, random after its first steps."""
    state, chance, track = walk.initial[0], Random(seed), Track("s1/disk", 1)
    events: list[Any] = [Lock(track="given", seq=0, path="/lock")]
    steps = [*first]
    for zxid in range(1, STEPS):
        moves = (walk.take_step(state, steps.pop(0)),) if steps else walk.list_successors(state)
        if not moves:
            break
        move = chance.choice(moves)
        old, new = (walk.evaluator.load_proxy(one).leader.value.nodes for one in (state, move.state))
        state = move.state
        for node in (new | old) - (new & old):
            session = int(str(node.owner)[1:].replace(".", "0"))
            changed = {"made" if node in new else "gone": (format_path(node.path),)}
            events.append(
                track.create_event(Record, "", zxid=zxid, body=zxid, type=1, session=session, **changed)
            )
    validator = Validator(build_recorded_ensemble(frozenset({1})))
    validator.feed(events)
    return [finding for finding in validator.build_outcome().findings if finding.property == "NobodyTwice"]


def test_the_right_lock_is_believed() -> None:
    model = shipped("lock")
    walk = Stepper(model, model.scope(clients=3, losses=2, expiries=1))
    assert [found for seed in range(20) for found in findings(walk, seed) if not found.doubt] == []


@pytest.mark.parametrize("flaw", ["creates-again", "finds-without-sync"])
def test_a_client_that_waits_for_itself_is_found(flaw: str) -> None:
    run = check("lock", variant=flaw).counterexample
    assert run is not None
    model = shipped("lock")
    walk = Stepper(model, model.scope(clients=2, losses=1, expiries=0), variants=[flaw])
    assert [f.doubt for f in findings(walk, 1, [step.name for step in run.steps])] == [None]


def node(number: int, name: str = "a-lock-") -> CreateTxn:
    return CreateTxn(f"/app/lock/{name}{number:010d}", b"", (), ephemeral=True)


def several(*parts: TxnBody) -> MultiTxn:
    return MultiTxn(tuple((KINDS[type(part)], part) for part in parts))


KINDS = {CreateTxn: 1, DeleteTxn: 2, MultiTxn: 14}


@pytest.mark.parametrize(
    ("bodies", "status"),
    [
        ([node(0), node(1)], 1),
        ([several(node(0)), several(node(1), DeleteTxn("/app/x"))], 1),
        ([node(0), DeleteTxn(node(0).path), node(1)], 0),
        ([node(0), several(DeleteTxn(node(0).path)), node(1)], 0),
        ([node(0), node(1, "b-lock-")], 0),
        ([CreateTxn("/app/other/a-0000000000", b"", ())], 3),
    ],
)
def test_logs_of_a_server(tmp_path: Path, bodies: list[TxnBody], status: int) -> None:
    folder = tmp_path / "s1" / "version-2"
    folder.mkdir(parents=True)
    records = [
        record(payload(zxid, KINDS[type(body)], encode_body(KINDS[type(body)], body)))
        for zxid, body in enumerate(bodies, 0x100000001)
    ]
    (folder / "log.100000001").write_bytes(log(*records))
    assert main(["validate", str(tmp_path), "--recipe", "lock=/app/lock/", "--quiet"]) == status
    verdict = {0: "conforms", 1: "violates", 3: "inconclusive"}[status]
    assert validate(tmp_path, locks=["/app/lock"]).verdict == verdict
    assert validate(tmp_path).verdict == "conforms"


@pytest.mark.parametrize("recipe", ["queue=/x", "lock=x", "/lock"])
def test_a_recipe_that_logs_do_not_tell_of(capsys: pytest.CaptureFixture[str], recipe: str) -> None:
    assert main(["validate", ".", "--recipe", recipe]) == 2
    assert capsys.readouterr().err == (
        f"zabcheck: --recipe {recipe}: logs tell of locks alone, as in --recipe lock=/path\n"
    )
