"""Duplicate lock nodes in transaction logs, from runs of the lock model and from files in ZooKeeper's format."""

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
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from zabcheck.traces.results.finding import Finding

STEPS = 60
CLOSE = -11


def validate_run(stepper: Stepper, seed: int, first: Iterable[str] = ()) -> list[Finding]:
    """Return the NobodyTwice findings in the transaction log of a run that is random after its ``first`` steps."""
    state, random, track = stepper.initial[0], Random(seed), Track("s1/disk", 1)
    events: list[Any] = [Lock(track="given", seq=0, path="/lock")]
    steps = [*first]
    for zxid in range(1, STEPS):
        moves = (stepper.take_step(state, steps.pop(0)),) if steps else stepper.list_successors(state)
        if not moves:
            break
        move = random.choice(moves)
        old, new = (stepper.evaluator.load_proxy(one).leader.value.nodes for one in (state, move.state))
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


@pytest.mark.slow
def test_correct_lock_has_no_duplicate_nodes() -> None:
    model = shipped("lock")
    stepper = Stepper(model, model.scope(clients=3, losses=2, expiries=1))
    assert [
        finding for seed in range(20) for finding in validate_run(stepper, seed) if not finding.doubt
    ] == []


@pytest.mark.slow
@pytest.mark.parametrize("flaw", ["creates-again", "finds-without-sync"])
def test_detects_client_that_waits_for_itself(flaw: str) -> None:
    run = check("lock", variant=flaw).counterexample
    assert run is not None
    model = shipped("lock")
    stepper = Stepper(model, model.scope(clients=2, losses=1, expiries=0), variants=[flaw])
    (finding,) = validate_run(stepper, 1, [step.name for step in run.steps])
    assert (finding.kind, finding.doubt_reason) == (FindingKind.DUPLICATE_LOCK_NODE, None)


def node(number: int, name: str = "a-lock-") -> CreateTxn:
    return CreateTxn(f"/app/lock/{name}{number:010d}", b"", (), ephemeral=True)


def make_multi(*parts: TxnBody) -> MultiTxn:
    return MultiTxn(tuple((OPCODES[type(part)], part) for part in parts))


OPCODES = {CreateTxn: 1, DeleteTxn: 2, MultiTxn: 14}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bodies", "status"),
    [
        ([node(0), node(1)], 1),
        ([make_multi(node(0)), make_multi(node(1), DeleteTxn("/app/x"))], 1),
        ([node(0), DeleteTxn(node(0).path), node(1)], 0),
        ([node(0), make_multi(DeleteTxn(node(0).path)), node(1)], 0),
        ([node(0), node(1, "b-lock-")], 0),
        ([CreateTxn("/app/other/a-0000000000", b"", ())], 3),
    ],
)
def test_validates_lock_queue_in_transaction_log(tmp_path: Path, bodies: list[TxnBody], status: int) -> None:
    folder = tmp_path / "s1" / "version-2"
    folder.mkdir(parents=True)
    records = [
        record(payload(zxid, OPCODES[type(body)], encode_body(OPCODES[type(body)], body)))
        for zxid, body in enumerate(bodies, 0x100000001)
    ]
    (folder / "log.100000001").write_bytes(log(*records))
    assert main(["validate", str(tmp_path), "--recipe", "lock=/app/lock/", "--quiet"]) == status
    verdict = {0: "conforms", 1: "violates", 3: "inconclusive"}[status]
    assert validate(tmp_path, locks=["/app/lock"]).verdict == verdict
    assert validate(tmp_path).verdict == "conforms"


@pytest.mark.parametrize("recipe", ["queue=/x", "lock=x", "/lock"])
def test_rejects_unsupported_recipe_option(capsys: pytest.CaptureFixture[str], recipe: str, golden) -> None:
    assert main(["validate", ".", "--recipe", recipe]) == 2
    golden(capsys.readouterr().err)


def test_undecided_duplicate_is_not_counted_as_a_pass() -> None:
    """Duplicates are only decided at the end of a recording, which an unfinished validation never reaches."""
    track = Track("s1/disk", 1)
    records = [
        track.create_event(Record, "", zxid=zxid, body=zxid, type=1, session=7, made=(node(zxid).path,))
        for zxid in (1, 2)
    ]
    validator = Validator(build_recorded_ensemble(frozenset({1})))
    validator.feed([Lock(track="given", seq=0, path="/app/lock"), *records])
    assert validator.context.get_check_count("NobodyTwice") == 1
    assert validator.build_outcome().violates("NobodyTwice")
    assert validator.context.get_check_count("NobodyTwice") == 2
