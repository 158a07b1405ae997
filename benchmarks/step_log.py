"""Measures the CPU time of `zabcheck validate --model` on step logs of growing length.

    .venv/bin/python benchmarks/step_log.py --steps 100000

A lock service with fencing tokens is logged in four ways. Its states never repeat, so no step is a cache hit.
"""

from __future__ import annotations

import argparse
import json
import time
from dataclasses import dataclass
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import zabcheck
from zabcheck.checker import Model, option, require

if TYPE_CHECKING:
    from collections.abc import Iterator

CLIENTS = range(1, 6)


@dataclass(frozen=True)
class Scope:
    """The size of the service."""

    clients: int = option(len(CLIENTS), "number of clients")


@dataclass
class State:
    """The lock and its queue."""

    waiting: frozenset[int] = frozenset()
    holder: int | None = None
    token: int = 0


model = Model("fenced-lock", "a lock with fencing tokens", Scope)
model.initial(lambda _: State())


@model.transition(over=lambda _: CLIENTS)
def request(s: State, client: int) -> None:
    require(client not in s.waiting and client != s.holder)
    s.waiting |= {client}


@model.transition(over=lambda _: CLIENTS)
def grant(s: State, client: int) -> None:
    require(client in s.waiting and s.holder is None)
    s.waiting, s.holder, s.token = s.waiting - {client}, client, s.token + 1


@model.transition(over=lambda _: CLIENTS)
def release(s: State, client: int) -> None:
    require(s.holder == client)
    s.holder = None


@model.invariant()
def holder_does_not_wait(s: State) -> bool:
    return s.holder not in s.waiting


@model.step_property()
def token_grows(before: State, after: State) -> bool:
    return after.token >= before.token


def generate_lines(steps: int) -> Iterator[dict[str, Any]]:
    random, waiting, holder, token = Random(0), set[int](), None, 0
    for number in range(steps):
        client = random.choice([c for c in CLIENTS if holder is None or c not in waiting])
        if client == holder:
            action, holder = "release", None
        elif client in waiting:
            action, holder, token = "grant", client, token + 1
            waiting.remove(client)
        else:
            action = "request"
            waiting.add(client)
        state = {"waiting": list(waiting), "holder": holder, "token": token}
        yield {"time": number, "node": client, "action": action, "args": {"client": client}, "state": state}


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--steps", type=int, default=40_000, help="steps of the longest log")
    longest = parser.parse_args().steps
    for steps in (longest // 4, longest // 2, longest):
        lines = list(generate_lines(steps))
        cases = {
            "fully logged": ("conforms", [lines]),
            "last line wrong": ("violates", [[*lines[:-1], lines[-1] | {"state": {"token": -1}}]]),
            "one file per node": ("conforms", [[x for x in lines if x["node"] == c] for c in CLIENTS]),
            "releases inferred": ("conforms", [[x for x in lines if x["action"] != "release"]]),
        }
        for name, (expected, files) in cases.items():
            with TemporaryDirectory() as directory:
                for number, content in enumerate(files):
                    Path(directory, f"{number}.jsonl").write_text("\n".join(map(json.dumps, content)))
                unlogged = ["release"] if name == "releases inferred" else []
                started = time.process_time()
                verdict = zabcheck.validate(directory, model=model, unlogged=unlogged).verdict
                seconds = time.process_time() - started
            if verdict != expected:
                raise SystemExit(f"{name}: expected {expected}, got {verdict}")
            print(
                f"{name:18} {steps:9,} steps {seconds:6.1f} CPU s {seconds / steps * 1e6:5.0f} µs/step",
                flush=True,
            )


if __name__ == "__main__":
    main()
