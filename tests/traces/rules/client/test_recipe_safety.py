"""Differential test of the recipe models against the recipe rules, using the client histories of model runs."""

from __future__ import annotations

import json
from itertools import chain, repeat
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck import check
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.conformance.recipes.driver import OPERATION_NAMES
from zabcheck.conformance.recipes.paths import format_path
from zabcheck.model import RECIPES, shipped
from zabcheck.model.recipes.requests import WRITES
from zabcheck.traces.ingest.redaction import Redactor
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.readers import client_history
from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.traces.results.finding import Finding

STEPS = 100
COMMITS = ("decide", "arrive", "reap", "expire")  # transitions that commit a transaction


class Run:
    """A run of a recipe, random after its ``first`` steps, and the history that its clients would have written."""

    def __init__(self, stepper: Stepper, seed: str, first: Iterable[str] = ()) -> None:
        self._stepper = stepper
        self._zxid = 0
        self._unapplied_zxids: dict[str, list[int]] = {}  # by client, on the server that it uses
        self._last_seen_zxids: dict[str, int] = {}
        self.lines: list[dict[str, Any]] = []
        state, random = stepper.initial[0], Random(seed)
        for step in chain(first, repeat("", STEPS)):
            moves = (stepper.take_step(state, step),) if step else stepper.list_successors(state)
            if not moves:
                break
            move = random.choice(moves)
            self._record_step(move.step.instance, state, move.state)
            state = move.state

    def _read_clients(self, state: Any) -> dict[str, dict[str, Any]]:
        view = self._stepper.evaluator.load_proxy(state)
        fields = ("task", "session", "beliefs", "ended")
        return {
            str(c): {name: getattr(client, name) for name in fields}
            | {"unapplied": client.server.value.unapplied}
            for c, client in view.clients.items()
        }

    def _record_step(self, instance: Any, state: Any, after: Any) -> None:
        """Append the history lines that one step produces."""
        old, new = self._read_clients(state), self._read_clients(after)
        self._zxid += instance.name in COMMITS
        actor = str(instance.arguments[0])
        answered = [n for n, change in enumerate(old[actor]["unapplied"]) if change.answer]
        zxid = self._unapplied_zxids[actor][answered[0]] if answered else None
        for c, client in new.items():
            unapplied, previous = self._unapplied_zxids.setdefault(c, []), old[c]["unapplied"]
            if client["session"] != old[c]["session"] or client["ended"]:
                self._unapplied_zxids[c], self._last_seen_zxids[c] = [], self._zxid
            elif instance.name == "lose" and c == actor:
                self._unapplied_zxids[c] = [
                    z for z, change in zip(unapplied, previous, strict=True) if change.matters
                ]
            elif len(client["unapplied"]) > len(previous):
                unapplied.append(self._zxid)
            else:
                applied_count = len(previous) - len(client["unapplied"])
                self._last_seen_zxids[c] = (
                    unapplied[applied_count - 1] if applied_count else self._last_seen_zxids.get(c, 0)
                )
                del unapplied[:applied_count]
        request = old[actor]["task"].request
        if instance.name == "answer":
            self._append_line(
                actor, old, make_write_line(request, old[actor]["unapplied"][answered[0]].answer, zxid)
            )
        elif instance.name == "lose" and isinstance(request, WRITES):
            self._append_line(actor, old, make_write_line(request, None, None))
        elif instance.name == "read":
            self._append_line(actor, old, {"op": "exists", "ok": True})
        for belief, token in sorted(old[actor]["beliefs"] - new[actor]["beliefs"], key=str):
            self._record_claim(actor, new, "unsay", belief, token)
        for belief, token in sorted(new[actor]["beliefs"] - old[actor]["beliefs"], key=str):
            self._record_claim(actor, new, "say", belief, token)

    def _record_claim(self, client_name: str, clients: Any, op: str, belief: Any, token: int) -> None:
        claim = {
            "belief": belief.text,
            "of": format_path(belief.of),
            "promise": belief.promise,
            "shared": belief.shared,
        }
        self._append_line(client_name, clients, {"op": op, "token": token, **claim})

    def _append_line(self, client_name: str, clients: Any, line: dict[str, Any]) -> None:
        session = 16 * int(client_name[1:]) + clients[client_name]["session"].number
        self.lines.append(
            {
                "client": client_name,
                "session": session,
                "hdr_zxid": self._last_seen_zxids.get(client_name, 0),
                **line,
            }
        )

    def findings(self) -> list[Finding]:
        """Return the findings in the run's history."""
        return validate_history(self.lines)


def validate_history(lines: Iterable[dict[str, Any]]) -> list[Finding]:
    """Return the findings in a client history, after checking that redaction does not change them."""
    written = [json.dumps(line).encode() for line in lines]
    plain, redacted = (
        Validator(build_recorded_ensemble(frozenset())),
        Validator(build_recorded_ensemble(frozenset())),
    )
    plain.feed(client_history.read_client_history(written, "run"))
    redacted.feed(Redactor().redact_events(client_history.read_client_history(written, "run")))
    findings, redacted_findings = plain.build_outcome().findings, redacted.build_outcome().findings
    assert [(f.property, [e.seq for e in f.events]) for f in findings] == [
        (f.property, [e.seq for e in f.events]) for f in redacted_findings
    ]
    return list(findings)


def make_write_line(request: Any, answer: Any, zxid: int | None) -> dict[str, Any]:
    """Return the history line for a write. ``answer`` is ``None`` if the reply was lost."""
    ok = None if answer is None else not answer.error
    line = {"op": OPERATION_NAMES[type(request)], "ok": ok}
    if hasattr(request, "path"):
        line["path"] = format_path(answer.value if ok and line["op"] == "create" else request.path)
    return line | ({"zxid": zxid} if ok and line["op"] != "sync" else {})


@pytest.mark.slow
@pytest.mark.parametrize("name", RECIPES)
def test_correct_recipe_has_no_findings(name: str) -> None:
    model = shipped(name)
    stepper = Stepper(model, model.scope(clients=3, losses=2, expiries=1))
    for seed in range(3):
        assert Run(stepper, f"{name} {seed}").findings() == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "flaw"),
    [
        ("lock", "orders-by-name"),
        ("queue", "orders-by-name"),
        ("barrier", "any-event-opens"),
        ("naming", "tidies-up"),
        ("collectors", "as-taught"),
    ],
)
def test_detects_counterexample_of_flawed_recipe(name: str, flaw: str) -> None:
    result = check(name, variant=flaw)
    run = result.counterexample
    assert run is not None
    model = shipped(name)
    stepper = Stepper(
        model, model.scope(**{k: v for k, v in result.scope.items() if k != "flaws"}), variants=[flaw]
    )
    findings = Run(stepper, name, [step.name for step in run.steps]).findings()
    assert {finding.property for finding in findings} == {run.property}


@pytest.mark.parametrize(("first", "finding_count"), [(None, 0), (True, 0), (False, 1)])
def test_create_without_reply_may_count_as_barrier_registration(first: Any, finding_count: int) -> None:
    """A client whose first create got no reply may have been registered before it registered again."""

    def line(client_name: str, session: int, seen: int, op: str, **more: Any) -> dict[str, Any]:
        return {"client": client_name, "session": session, "hdr_zxid": seen, "op": op, **more}

    belief = {"belief": "has passed", "of": "/barrier", "promise": "NobodyPassesEarly"}
    lines = [
        line("a", 1, 1, "create", path="/barrier/a", ok=first, **({"zxid": 1} if first else {})),
        line("b", 2, 2, "create", path="/barrier/b", ok=True, zxid=2),
        line("b", 2, 2, "say", **belief),
        line("a", 3, 4, "create", path="/barrier/a", ok=True, zxid=4),
        line("a", 3, 4, "say", **belief),
    ]
    assert len(validate_history(lines)) == finding_count
