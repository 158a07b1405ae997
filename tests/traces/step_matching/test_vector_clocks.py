"""Step logs with vector clocks.

The oracle never sees a clock: it takes happens-before from the simulated messages, and tries every linear extension on
the table of a random machine. Each action accesses a few of several variables, so that the reduction has work to do.
"""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from random import Random

import pytest

import zabcheck
from zabcheck.checker import Model, choose, require
from zabcheck.traces.step_matching import log_validation

ACTIONS, VARIABLES, VALUES = range(12), range(6), range(3)
INITIAL = (0,) * len(VARIABLES)


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    v: dict[int, int]


@pytest.fixture(autouse=True)
def _use_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(name, *lines):
    Path(name).write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return name


class Machine:
    def __init__(self, random):
        self.accesses = [(random.choice(VARIABLES), random.choice(VARIABLES)) for _ in ACTIONS]
        self.table = {
            key: random.sample(VALUES, random.choice((0, 0, 1, 1, 1, 2))) for key in product(ACTIONS, VALUES)
        }
        # A dict that starts empty is one field, whose keys the reduction must tell apart.
        self.initial = random.choice(({}, dict.fromkeys(VARIABLES, 0)))
        self.bad_pair = random.choice((None, None, (1, 2), (2, 2)))

    def build_model(self):
        model = Model("table", "a random machine", Scope)
        model.initial(lambda _: State(dict(self.initial)))
        model.invariant(name="good")(lambda s: (s.v.get(0, 0), s.v.get(1, 0)) != self.bad_pair)

        @model.transition(over=lambda _: ACTIONS)
        def step(s, action):
            source, target = self.accesses[action]
            s.v[target] = choose(self.table[action, s.v.get(source, 0)])

        return model

    def list_successors(self, state, action):
        source, target = self.accesses[action]
        return [(*state[:target], value, *state[target + 1 :]) for value in self.table[action, state[source]]]

    def count_matches(self, lines, pasts, *, is_safe, done=frozenset(), states=(INITIAL,)):
        """Return the length of the longest matching prefix of any linear extension."""
        longest = len(done)
        for number, line in enumerate(lines):
            if number not in done and pasts[number] <= done and longest < len(lines):
                seen = {int(path[2:]): value for path, value in line.get("state", {}).items()}
                after = {
                    new
                    for old in states
                    for new in self.list_successors(old, line["args"][0])
                    if all(new[key] == value for key, value in seen.items())
                    and not (is_safe and new[:2] == self.bad_pair)
                }
                if after:
                    further = self.count_matches(
                        lines, pasts, is_safe=is_safe, done=done | {number}, states=after
                    )
                    longest = max(longest, further)
        return longest


def simulate(machine, random):
    """Return the lines of a random walk, of which some are corrupted or swapped, and the past of each."""
    nodes = range(random.choice((3, 4, 5)))
    state, lines = INITIAL, []
    for _ in range(random.randrange(6, 11)):
        enabled = [(a, new) for a in ACTIONS for new in machine.list_successors(state, a)]
        changing = [step for step in enabled if step[1] != state]
        action, state = random.choice(changing or enabled or [(0, state)])
        target = machine.accesses[action][1]
        key = random.choice((target, random.choice(VARIABLES))) if machine.initial else target
        value = state[key] if random.random() < 0.95 else random.choice(VALUES)
        lines.append(
            {"action": "step", "args": [action]} | random.choice(({}, {"state": {f"v.{key}": value}}))
        )
    for _ in range(random.randrange(3)):
        lines.insert(random.randrange(len(lines)), lines.pop(random.randrange(len(lines))))
    clocks, pasts, latest, rate = [], [], {}, random.choice((0.3, 0.6, 0.9))
    for number, line in enumerate(lines):
        node = line["node"] = random.choice(nodes)
        causes = [latest[node]] if node in latest else []
        causes += [random.randrange(number)] if number and random.random() < rate else []
        pasts.append({earlier for cause in causes for earlier in (cause, *pasts[cause])})
        clock = [max((clocks[cause][n] for cause in causes), default=0) for n in nodes]
        clock[node] += random.choice((1, 1, 3))  # events that are not logged also count
        clocks.append(clock)
        latest[node] = number
    return lines, clocks, pasts


def save_trace(lines, clocks, random):
    form, is_split, has_node = random.randrange(3), random.random() < 0.5, random.random() < 0.5
    files = {}
    for line, clock in random.sample(list(zip(lines, clocks, strict=True)), len(lines)):
        named = {f"n{node}": count for node, count in enumerate(clock) if count}
        logged = line | {
            "vector_clock": (clock, named, json.dumps(named))[form],
            "node": f"n{line['node']}" if has_node else None,
        }
        files.setdefault(line["node"] if is_split else 0, []).append(logged | {"time": random.random()})
    return [save(f"{name}.jsonl", *content) for name, content in files.items()]


def compare_with_oracle(seed):
    random = Random(seed)
    machine = Machine(random)
    lines, clocks, pasts = simulate(machine, random)
    safe, longest = (machine.count_matches(lines, pasts, is_safe=each) for each in (True, False))
    outcome = zabcheck.validate(save_trace(lines, clocks, random), model=machine.build_model())
    assert outcome.verdict == ("conforms" if safe == len(lines) else "violates"), seed
    assert outcome.match.matched_steps == longest, seed
    assert outcome.violates("Refinement") == (longest < len(lines)), seed
    if safe == len(lines):
        in_sequence = [set(range(number)) for number in range(len(lines))]
        return "in order" if machine.count_matches(lines, in_sequence, is_safe=True) == safe else "reordered"
    without_clocks = [
        {n for n in past if lines[n]["node"] == line["node"]} for line, past in zip(lines, pasts, strict=True)
    ]
    return (
        "clocks reject"
        if machine.count_matches(lines, without_clocks, is_safe=True) == len(lines)
        else "rejected"
    )


@pytest.mark.slow
@pytest.mark.long_except("reduced first")
@pytest.mark.parametrize("stalled_states", [-1, 5000], ids=["reduced first", "unreduced first"])
def test_agrees_with_all_linear_extensions(stalled_states, monkeypatch):
    monkeypatch.setattr(log_validation, "STALLED_STATES_BEFORE_REDUCTION", stalled_states)
    kinds = Counter(map(compare_with_oracle, range(100, 250)))
    assert len(kinds) == 4
    assert min(kinds.values()) >= 5


@dataclass
class Turn:
    number: int = 0


def validate(*lines):
    """Validate lines against a model in which the steps with `turn` 0, 1, ... must come in this order."""
    model = Model("turns", "turns", Scope)
    model.initial(lambda _: Turn())

    @model.transition()
    def take(s, turn):
        require(s.number == turn)
        s.number += 1

    @model.transition(over=lambda _: [((0, 1),), ((1, 0),)])
    def read(s, clock):
        require(clock[0] == s.number)

    return zabcheck.validate(save("t.jsonl", *lines), model=model, logged="all")


def take(turn, **keys):
    return {"action": "take", "args": [turn], **keys}


@pytest.mark.parametrize(
    ("clock", "message"),
    [
        (None, "has no 'vector_clock'"),
        (7, "invalid vector clock 7"),
        ("soon", "invalid vector clock soon"),
        ({"a": -1}, "invalid vector clock"),
        ({"a": 1.5}, "invalid vector clock"),
        ({"a": True}, "invalid vector clock"),
        ({"a": [2]}, "invalid vector clock"),
        ([2, 0], "different form"),
        ({"b": 2}, "concurrent with that of t.jsonl:2, although both lines are of node a"),
    ],
)
def test_a_log_with_a_faulty_clock_keeps_its_order_and_gets_a_note(clock, message):
    outcome = validate(
        take(0, node="b", vector_clock={"b": 1}),
        take(1, node="a", vector_clock={"a": 1}),
        take(2, node="a", vector_clock=clock),
    )
    (remark,) = outcome.remarks
    assert outcome.verdict == "conforms"
    assert remark.startswith("'vector_clock' was not used as a vector clock: t.jsonl:3: ")
    assert message in remark


def test_equal_clocks_keep_the_order_of_one_node():
    assert validate(take(1, vector_clock=[1]), take(0, vector_clock=["1", 0])).verdict == "violates"
    assert (
        validate(take(1, node=1, vector_clock=[1]), take(0, node=2, vector_clock=[1])).verdict == "conforms"
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second", "has_remark"),
    [
        (2, 1, False),
        ("12:00:01", "12:00:00", False),
        ({"wall": 5, "logical": 1}, {"wall": 7, "logical": 0}, True),
        ({"zone": "UTC"}, {"zone": "UTC"}, False),
        ([2], None, True),
    ],
)
def test_another_kind_of_clock_keeps_the_order_of_the_file(first, second, has_remark):
    mismatch = validate(take(1, clock=first), take(0, clock=second))
    assert mismatch.verdict == ("inconclusive" if has_remark else "violates")
    outcome = validate(take(0, clock=first), take(1, clock=second))
    assert outcome.verdict == "conforms"
    assert any("not used as a vector clock: t.jsonl:" in remark for remark in outcome.remarks) == has_remark


@pytest.mark.parametrize(("first", "second"), [({"a": 1}, {"b": 1}), ({"n1": 1}, {"n7": 1}), ([1], [0, 1])])
def test_a_clock_that_counts_nodes_needs_no_key_node(first, second):
    host = "a" if "a" in first else None
    assert validate(take(1, clock=first, host=host), take(0, clock=second)).verdict == "conforms"


def test_an_argument_named_clock_orders_nothing():
    assert validate(take(0, clock=[2, 2]), {"action": "read", "clock": [1, 0]}).verdict == "conforms"


@pytest.mark.parametrize("key", ["vclock", "vector_clock"])
def test_a_version_or_a_restart_does_not_reorder_the_lines_of_a_node(key):
    def validate_turns(*turns):
        return validate(
            *(take(turn, node="a", **{key: {"a": n % 2 + 1}}) for n, turn in enumerate(turns))
        ).verdict

    assert (validate_turns(0, 1, 2), validate_turns(0, 2, 1)) == ("conforms", "inconclusive")


def test_a_hybrid_clock_does_not_make_nodes_concurrent():
    first, second = {"wall": 5, "logical": 1}, {"wall": 7, "logical": 0}
    outcome = validate(take(1, node="a", clock=first), take(0, node="b", clock=second))
    assert (outcome.verdict, outcome.match.next_at) == ("inconclusive", "t.jsonl:1")
