"""Verdicts on random step logs and event files agree with a brute-force search that shares no code with the validator.

Each model is a random table of a nondeterministic machine. The oracle works on the table, tries every permutation of
the lines, and tracks the set of possible states. For event files, it computes the reachable pairs of a position in each
track and a state.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from dataclasses import dataclass
from itertools import combinations, permutations, product
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

import zabcheck
from zabcheck.checker import Model, choose
from zabcheck.traces.results.trace_match import ModelTraceOutcome
from zabcheck.traces.step_matching import log_validation

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.slow

ACTIONS, NODES, VALUES = ("put", "get", "tick"), (1, 2), range(5)
Line = dict[str, Any]


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    x: int


class Machine:
    def __init__(self, random: Random) -> None:
        self.table = {
            key: random.sample(VALUES, random.choice((0, 0, 1, 1, 2)))
            for key in product(ACTIONS, NODES, VALUES)
        }
        self.initial = random.sample(VALUES, random.choice((1, 2)))
        self.bad_state = random.choice((None, None, *VALUES))
        self.bad_step = tuple(random.sample(VALUES, 2))

    def build_model(self) -> Model[Scope]:
        model = Model("table", "a random machine", Scope)
        model.initial(lambda _: [State(x) for x in self.initial])
        for action in ACTIONS:
            model.transition(name=action, over=lambda _: NODES)(self._make_transition(action))
        model.invariant(name="good_state")(lambda s: s.x != self.bad_state)
        model.step_property(name="good_step")(lambda before, after: (before.x, after.x) != self.bad_step)
        return model

    def _make_transition(self, action: str) -> Any:
        def step(s: State, who: int) -> None:
            s.x = choose(self.table[action, who, s.x])

        return step

    def advance(self, states: set[int], actions: Any, nodes: Any, *, is_safe: bool) -> set[int]:
        steps = {
            (x, y) for action, who, x in product(actions, nodes, states) for y in self.table[action, who, x]
        }
        return {y for x, y in steps if not is_safe or (y != self.bad_state and (x, y) != self.bad_step)}

    def count_matches(self, lines: tuple[Line, ...], unlogged: set[str], *, is_safe: bool) -> int:
        states = {x for x in self.initial if not is_safe or x != self.bad_state}
        for number, line in enumerate(lines):
            for _ in VALUES:
                states |= self.advance(states, unlogged, NODES, is_safe=is_safe)
            nodes = [line["args"]["who"]] if "args" in line else NODES
            states = self.advance(states, [line["action"]], nodes, is_safe=is_safe)
            states = {x for x in states if line.get("state", {"x": x}) == {"x": x}}
            if not states:
                return number
        return len(lines)


def generate_files(machine: Machine, random: Random) -> list[list[Line]]:
    """Log a random walk with some steps, arguments and fields left out, and some lines corrupted."""
    files: list[list[Line]] = [[] for _ in range(random.choice((1, 2, 3)))]
    x, is_timed = random.choice(machine.initial), random.random() < 0.5
    for time in range(5):
        enabled = [(a, who, y) for a, who in product(ACTIONS, NODES) for y in machine.table[a, who, x]]
        if not enabled or random.random() < 0.1:
            enabled = list(product(ACTIONS, NODES, VALUES))
        action, who, x = random.choice(enabled)
        optional = {"args": {"who": who}, "state": {"x": x}}
        line = {"action": action} | {key: value for key, value in optional.items() if random.random() < 0.8}
        if time == 0 or random.random() < 0.85:
            random.choice(files).append(line | ({"time": time + random.randrange(2)} if is_timed else {}))
    return [lines for lines in files if lines]


def list_orders(files: list[list[Line]], skew: int) -> list[tuple[Line, ...]]:
    def precedes(a: tuple[int, int], b: tuple[int, int]) -> bool:
        if a[0] == b[0]:
            return a[1] < b[1]
        first, second = files[a[0]][a[1]], files[b[0]][b[1]]
        return "time" in first and bool(first["time"] + skew < second["time"])

    positions = [(f, n) for f, lines in enumerate(files) for n in range(len(lines))]
    return [
        tuple(files[f][n] for f, n in order)
        for order in permutations(positions)
        if not any(precedes(later, earlier) for i, earlier in enumerate(order) for later in order[i + 1 :])
    ]


def test_agrees_with_brute_force(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    kinds = Counter[str]()
    for seed in range(150):
        random = Random(seed)
        machine = Machine(random)
        files, skew, extra = (
            generate_files(machine, random),
            random.randrange(2),
            random.choice(((), ("tick",))),
        )
        is_strict = random.random() < 0.5
        if seed % 2 and not is_strict:  # the service never logs one action
            kept = ([line for line in lines if line["action"] != files[0][0]["action"]] for lines in files)
            files = [lines for lines in kept if lines] or files
        paths = [tmp_path / f"{number}.jsonl" for number in range(len(files))]
        for path, lines in zip(paths, files, strict=True):
            path.write_text("\n".join(map(json.dumps, lines)))
        absent = set(ACTIONS) - {line["action"] for lines in files for line in lines}
        unlogged, orders = {*extra, *(() if is_strict else absent)}, list_orders(files, skew)
        safe, longest = (
            max(machine.count_matches(order, unlogged, is_safe=is_safe) for order in orders)
            for is_safe in (True, False)
        )
        outcome = zabcheck.validate(
            paths,
            model=machine.build_model(),
            unlogged=extra,
            logged="all" if is_strict else (),
            clock_skew=skew,
        )
        assert isinstance(outcome, ModelTraceOutcome)
        if len(files) > 1 and not unlogged and "time" not in files[0][0]:
            with monkeypatch.context() as patch:
                patch.setattr(log_validation, "STALLED_STATES_BEFORE_REDUCTION", -1)
                reduced = zabcheck.validate(paths, model=machine.build_model(), logged="all")
            assert reduced.verdict == outcome.verdict, seed
            kinds["reduced"] += 1
        total, violated = len(orders[0]), {finding.property for finding in outcome.findings}
        sufficient = [
            assumed
            for size in range(len(unlogged) + 1)
            for assumed in combinations(sorted(unlogged - {*extra}), size)
            if any(machine.count_matches(o, {*extra, *assumed}, is_safe=True) == total for o in orders)
        ]
        expected = "conforms" if () in sufficient else "inconclusive" if sufficient else "violates"
        assert outcome.verdict == expected, seed
        if expected == "inconclusive":
            named = tuple(sorted(re.findall(r"--unlogged (\w+)", outcome.remedy)))
            assert named in sufficient, seed
            assert not any({*other} < {*named} for other in sufficient), seed
            kinds["undeclared"] += 1
        if any(remark.startswith("a run that violates") for remark in outcome.remarks):
            # Only a step of an undeclared action violates the property, which is no evidence against it.
            assert unlogged - {*extra}, seed
            assert (outcome.match.matched_steps, violated) == (safe, {"Refinement"}), seed
            assert safe < longest, seed
            kinds["assumed violation"] += 1
            continue
        assert outcome.match.matched_steps == longest, seed
        assert ("Refinement" in violated) == (longest < total), seed
        is_unsafe = safe < longest or machine.initial == [machine.bad_state]
        assert bool(violated - {"Refinement"}) == is_unsafe, seed
        kinds["conforms" if safe == total else "unsafe" if is_unsafe else "rejected"] += 1
    assert min(kinds[kind] for kind in ("conforms", "unsafe", "rejected")) >= 20
    assert min(kinds["reduced"], kinds["undeclared"]) >= 5
    assert kinds["assumed violation"]


def generate_tracks(machine: Machine, random: Random) -> dict[int, list[Line]]:
    """Record a random walk by actor. A line is a step, perhaps corrupted or without its action, or a gap."""
    tracks: dict[int, list[Line]] = {who: [] for who in NODES}
    x = random.choice(machine.initial)
    for _ in range(7):
        enabled = [(a, who, y) for a, who in product(ACTIONS, NODES) for y in machine.table[a, who, x]]
        if not enabled or random.random() < 0.15:
            enabled = list(product(ACTIONS, NODES, VALUES))
        action, who, x = random.choice(enabled)
        optional = {"transition": action, "seen": {"x": str(x)}}
        line = {"kind": "step"} | {key: value for key, value in optional.items() if random.random() < 0.7}
        if random.random() < 0.1:
            tracks[who][-1:] = [{"kind": "missing", "what": "steps"}]
        else:
            tracks[who].append(line)
    return tracks


def has_matching_run(
    machine: Machine, tracks: dict[int, list[Line]], initial: list[int], *, is_safe: bool
) -> bool:
    reached = [(dict.fromkeys(NODES, 0), x) for x in initial if not is_safe or x != machine.bad_state]
    for done, x in reached:
        for who in (who for who in NODES if done[who] < len(tracks[who])):
            line, advanced = tracks[who][done[who]], done | {who: done[who] + 1}
            actions = [line["transition"]] if "transition" in line else ACTIONS
            values = machine.advance({x}, actions, [who], is_safe=is_safe)
            if line["kind"] == "missing":
                found = [(advanced, x), *((done, y) for y in values)]
            else:
                found = [(advanced, y) for y in values if line.get("seen") in (None, {"x": str(y)})]
            reached += [pair for pair in found if pair not in reached]
    return any(all(done[who] == len(tracks[who]) for who in NODES) for done, _ in reached)


@pytest.mark.long_except("reduced first")
@pytest.mark.parametrize("stalled_states", [-1, 5000], ids=["reduced first", "unreduced first"])
def test_agrees_with_brute_force_on_event_files(stalled_states, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(log_validation, "STALLED_STATES_BEFORE_REDUCTION", stalled_states)
    kinds, path = Counter[tuple[str, bool]](), tmp_path / "events.jsonl"
    for seed in range(200):
        random = Random(seed)
        machine = Machine(random)
        tracks = generate_tracks(machine, random)
        events = [
            line | {"track": f"s{who}/steps", "seq": seq}
            for who, lines in tracks.items()
            for seq, line in enumerate(lines)
            if line != {"kind": "step"} or seq == len(lines) - 1  # otherwise the sequence number is skipped
        ]
        random.shuffle(events)
        header, initial = {"kind": "recording", "track": "recording", "seq": 0}, machine.initial
        if random.random() < 0.5:
            initial = [random.choice(initial)]
            header["initial"] = {"x": str(initial[0])}
        path.write_text("\n".join(map(json.dumps, [header, *events])))
        outcome = zabcheck.validate(path, model=machine.build_model())
        is_safe, is_matched = (
            has_matching_run(machine, tracks, initial, is_safe=each) for each in (True, False)
        )
        assert outcome.verdict == ("conforms" if is_safe else "violates"), seed
        assert outcome.violates("Refinement") == (not is_matched), seed
        kind = "conforms" if is_safe else "unsafe" if is_matched else "rejected"
        kinds[kind, any(event["kind"] == "missing" for event in events)] += 1
    assert len(kinds) == 6
    assert min(kinds.values()) >= 5
