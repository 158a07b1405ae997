"""The histories of a simulated, correct ZooKeeper are linearizable after their conversion to registers."""

from __future__ import annotations

import json
import os
from dataclasses import dataclass
from random import Random

import pytest

import zabcheck

FIRST_SEED = int(os.environ.get("ZABCHECK_SEED", "0"))
PATHS = ("/a", "/a0000000000", "/a0000000001")


@dataclass
class Znode:
    data: str
    owner: str | None = None
    version: int = 0


def perform(tree, line, rng):
    """Apply a request to the znodes in ``tree``, and return the fields of its reply."""
    op, path = line["op"], line["path"]
    if op == "create":
        path = rng.choice(PATHS) if path == PATHS[0] else path  # the create may be sequential
        if path in tree:
            return {"ok": False, "error": "NodeExistsError"}
        tree[path] = Znode(line["value"], line["client"] if line["args"]["ephemeral"] else None)
        return {"ok": True, "path": path}
    if path not in tree:
        return {"ok": False, "error": "NoNodeError"}
    znode = tree[path]
    if op == "delete":
        del tree[path]
        return {"ok": True}
    if op == "set":
        znode.data, znode.version = line["value"], znode.version + 1
    return {"ok": True, "value": znode.data, "version": znode.version}


def simulate(rng, initial):
    """Return a history with lost requests, lost replies and expired sessions."""
    tree, lines = {path: Znode(initial) for path in PATHS if initial}, []
    operations = ("create", "create", "set", "set", "get", *rng.choice(((), ("delete",))))
    for time in range(0, 32, 2):
        client, op = rng.choice("abc"), rng.choice(operations)
        if rng.random() < 0.3:
            tree = {path: znode for path, znode in tree.items() if znode.owner != client}
        line = {"client": client, "op": op, "path": rng.choice(PATHS), "start": time}
        if op in ("create", "set"):
            line["value"] = str(rng.randrange(4))
        if op == "create":
            line["args"] = {"ephemeral": rng.random() < 0.4}
        fate = rng.choice(("lost request", "lost reply", "lost reply", *["answered"] * 5))
        reply = {} if fate == "lost request" else perform(tree, line, rng)
        lines.append(line | (reply | {"end": time + 1} if fate == "answered" else {"ok": None}))
    return lines


@pytest.mark.slow
@pytest.mark.parametrize("initial", [None, "0"])
@pytest.mark.parametrize("seeds", [range(10), pytest.param(range(10, 150), marks=pytest.mark.long)], ids=len)
def test_only_an_invented_value_is_a_violation(tmp_path, initial, seeds):
    def validate(lines):
        path = tmp_path / "client.jsonl"
        path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        outcome = zabcheck.validate(path, complete_history=True, consistency="linearizable", initial=initial)
        return outcome.history.violations

    for seed in seeds:
        lines = simulate(Random(FIRST_SEED + seed), initial)
        assert not validate(lines), lines
        invented = {
            "client": "a",
            "op": "get",
            "path": "/a",
            "value": "9",
            "ok": True,
            "start": 40,
            "end": 41,
        }
        assert validate([*lines, invented]), lines
