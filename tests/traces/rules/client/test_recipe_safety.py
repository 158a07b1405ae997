"""The differential test of beliefs: runs of the recipes, judged by the histories that their clients would write."""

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
COMMITS = ("decide", "arrive", "reap", "expire")
"""Steps that put a transaction into the order of all."""


class Run:
    """A run of a recipe, random after its ``first`` steps, and the history that its clients would have written."""

    def __init__(self, walk: Stepper, seed: str, first: Iterable[str] = ()) -> None:
        self._walk = walk
        self._zxid = 0
        self._behind: dict[str, list[int]] = {}
        """by client, the zxids that its server has not applied"""
        self._seen: dict[str, int] = {}
        self.lines: list[dict[str, Any]] = []
        state, chance = walk.initial[0], Random(seed)
        for step in chain(first, repeat("", STEPS)):
            moves = (walk.take_step(state, step),) if step else walk.list_successors(state)
            if not moves:
                break
            move = chance.choice(moves)
            self._tell(move.step.instance, state, move.state)
            state = move.state

    def _clients(self, state: Any) -> dict[str, dict[str, Any]]:
        view = self._walk.evaluator.load_proxy(state)
        fields = ("task", "session", "beliefs", "ended")
        return {
            str(c): {name: getattr(client, name) for name in fields} | {"behind": client.server.value.behind}
            for c, client in view.clients.items()
        }

    def _tell(self, instance: Any, state: Any, after: Any) -> None:
        """Note what a step shows to clients."""
        old, new = self._clients(state), self._clients(after)
        self._zxid += instance.name in COMMITS
        actor = str(instance.arguments[0])
        answered = [n for n, change in enumerate(old[actor]["behind"]) if change.answer]
        zxid = self._behind[actor][answered[0]] if answered else None
        for c, client in new.items():
            behind, was = self._behind.setdefault(c, []), old[c]["behind"]
            if client["session"] != old[c]["session"] or client["ended"]:
                self._behind[c], self._seen[c] = [], self._zxid
            elif instance.name == "lose" and c == actor:
                self._behind[c] = [z for z, change in zip(behind, was, strict=True) if change.matters]
            elif len(client["behind"]) > len(was):
                behind.append(self._zxid)
            else:
                gone = len(was) - len(client["behind"])
                self._seen[c] = behind[gone - 1] if gone else self._seen.get(c, 0)
                del behind[:gone]
        request = old[actor]["task"].request
        if instance.name == "answer":
            self._note(actor, old, operation(request, old[actor]["behind"][answered[0]].answer, zxid))
        elif instance.name == "lose" and isinstance(request, WRITES):
            self._note(actor, old, operation(request, None, None))
        elif instance.name == "read":
            self._note(actor, old, {"op": "exists", "ok": True})
        for belief, token in sorted(old[actor]["beliefs"] - new[actor]["beliefs"], key=str):
            self._say(actor, new, "unsay", belief, token)
        for belief, token in sorted(new[actor]["beliefs"] - old[actor]["beliefs"], key=str):
            self._say(actor, new, "say", belief, token)

    def _say(self, who: str, clients: Any, op: str, belief: Any, token: int) -> None:
        told = {
            "belief": belief.text,
            "of": format_path(belief.of),
            "promise": belief.promise,
            "shared": belief.shared,
        }
        self._note(who, clients, {"op": op, "token": token, **told})

    def _note(self, who: str, clients: Any, line: dict[str, Any]) -> None:
        session = 16 * int(who[1:]) + clients[who]["session"].number
        self.lines.append({"client": who, "session": session, "hdr_zxid": self._seen.get(who, 0), **line})

    def findings(self) -> list[Finding]:
        """The findings of the rules in the history."""
        return findings(self.lines)


def findings(lines: Iterable[dict[str, Any]]) -> list[Finding]:
    """The findings of the rules in a history, also if it is redacted."""
    written = [json.dumps(line).encode() for line in lines]
    plain, redacted = (
        Validator(build_recorded_ensemble(frozenset())),
        Validator(build_recorded_ensemble(frozenset())),
    )
    plain.feed(client_history.read_client_history(written, "run"))
    redacted.feed(Redactor().redact_events(client_history.read_client_history(written, "run")))
    found, same = plain.build_outcome().findings, redacted.build_outcome().findings
    assert [(f.property, [e.seq for e in f.events]) for f in found] == [
        (f.property, [e.seq for e in f.events]) for f in same
    ]
    return list(found)


def operation(request: Any, answer: Any, zxid: int | None) -> dict[str, Any]:
    """A write in a history; ``answer`` is ``None`` if it was lost."""
    ok = None if answer is None else not answer.error
    line = {"op": OPERATION_NAMES[type(request)], "ok": ok}
    if hasattr(request, "path"):
        line["path"] = format_path(answer.value if ok and line["op"] == "create" else request.path)
    return line | ({"zxid": zxid} if ok and line["op"] != "sync" else {})


@pytest.mark.parametrize("name", RECIPES)
def test_clients_that_keep_their_promises_are_believed(name: str) -> None:
    model = shipped(name)
    walk = Stepper(model, model.scope(clients=3, losses=2, expiries=1))
    for seed in range(3):
        assert Run(walk, f"{name} {seed}").findings() == []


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
def test_a_broken_promise_is_found(name: str, flaw: str) -> None:
    result = check(name, variant=flaw)
    run = result.counterexample
    assert run is not None
    model = shipped(name)
    walk = Stepper(
        model, model.scope(**{k: v for k, v in result.scope.items() if k != "flaws"}), variants=[flaw]
    )
    found = Run(walk, name, [step.name for step in run.steps]).findings()
    assert {finding.property for finding in found} == {run.property}


@pytest.mark.parametrize(("first", "found"), [(None, 0), (True, 0), (False, 1)])
def test_who_may_have_registered_is_not_missed(first: Any, found: int) -> None:
    """A client that registers again after its session has ended was perhaps there before, if the answer was lost."""

    def line(who: str, session: int, seen: int, op: str, **more: Any) -> dict[str, Any]:
        return {"client": who, "session": session, "hdr_zxid": seen, "op": op, **more}

    belief = {"belief": "has passed", "of": "/barrier", "promise": "NobodyPassesEarly"}
    lines = [
        line("a", 1, 1, "create", path="/barrier/a", ok=first, **({"zxid": 1} if first else {})),
        line("b", 2, 2, "create", path="/barrier/b", ok=True, zxid=2),
        line("b", 2, 2, "say", **belief),
        line("a", 3, 4, "create", path="/barrier/a", ok=True, zxid=4),
        line("a", 3, 4, "say", **belief),
    ]
    assert len(findings(lines)) == found
