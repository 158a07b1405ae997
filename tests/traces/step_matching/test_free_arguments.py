"""Actions whose arguments have no domain, and are taken from the trace."""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path
from random import Random

import pytest

import zabcheck
from zabcheck import UsageError
from zabcheck.checker import ContractError, Id, Model, SetOf, require
from zabcheck.checker.dsl import dict_of
from zabcheck.traces.step_matching import large_sets, log_validation


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class Usage:
    writes: int = 0


@dataclass
class State:
    data: dict = field(default_factory=dict)
    usage: dict = field(default_factory=dict)
    locked: SetOf = field(default_factory=SetOf)


def build_store():
    model = Model("store", "a key-value store", Scope)
    model.initial(lambda _: State())
    unlocked = model.assertion("unlocked", "A locked key is not written.")

    @model.transition(over=lambda _: (1, 2))
    def put(s, server, key, value):
        unlocked.check(key not in s.locked)
        s.data[key] = value
        s.usage.setdefault(key, Usage()).writes += server

    @model.transition()
    def get(s, key, value):
        require(s.data.get(key) == value)

    @model.transition()
    def delete(s, key):
        require(key in s.data)
        del s.data[key]

    @model.transition()
    def toggle(s, key):
        (s.locked.discard if key in s.locked else s.locked.add)(key)

    @model.transition()
    def count(s, keys, locks):
        require(len(s.data) == keys and len(s.locked) == locks == sum(1 for _ in s.locked))

    @model.transition()
    def lock_all(s):
        s.locked = set(s.data)

    return model


@pytest.fixture(autouse=True)
def _use_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def validate(*lines, model=None, logged="all"):
    Path("t.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return zabcheck.validate("t.jsonl", model=model or build_store(), logged=logged)


def nest(depth):
    return {"a": nest(depth - 1)} if depth else 0


def call(action, *arguments, **keys):
    return {"action": action, "args": arguments, **keys}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "same", "other"),
    [
        ("é\n\ud800[b]", "é\n\ud800[b]", "e"),
        ("", "", None),
        ("1", "1", 1),
        (2**200, 2**200, 2**200 + 1),
        (2, 2.0, 2.5),
        (0.1, 0.1, 0.2),
        ([1, [2]], [1, [2]], [[2], 1]),
        ({"a": [{"b": 1.5}], "c": None}, {"c": None, "a": [{"b": 1.5}]}, {"a": [{"b": 1.5}]}),
        ({}, {}, []),
        (nest(64), nest(64), nest(63)),
    ],
    ids=range(10),
)
def test_takes_any_json_value(value, same, other):
    put = call("put", 1, value, value, state={"data": [[same, same]]})
    assert validate(put, call("get", same, same)).verdict == "conforms"
    outcome = validate(put, call("get", same, other))
    assert (outcome.verdict, outcome.match.next_at) == ("violates", "t.jsonl:2")


def test_enumerates_an_omitted_argument_that_has_a_domain():
    put = {"action": "put", "key": "k", "value": 0, "state": {"usage.k.writes": 2}}
    assert validate(put).match.last_steps[0].step == "put(server=2, key=k, value=0)"
    assert validate(put | {"node": 1}).verdict == "violates"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "message"),
    [
        ({"action": "get", "args": {"key": "k"}}, "omits the argument 'value' of 'get'"),
        ({"action": "delete", "node": "host"}, "omits the argument 'key'"),
        ({"action": "get", "args": {"key": "k", "valeu": 1}}, "no parameter 'valeu'"),
        (call("put", "k", 1), "parameters (server, key, value)"),
        (call("put", 3, "k", 1), "no instance with server = 3"),
        (call("delete", float("nan")), "not a finite number"),
        (call("delete", nest(65)), "nested more than 64 levels"),
    ],
)
def test_reports_a_faulty_argument_with_its_line(line, message):
    with pytest.raises(UsageError) as caught:
        validate(call("lock_all"), line)
    assert caught.value.message.startswith("t.jsonl:2: ")
    assert message in caught.value.message


@pytest.mark.slow
def test_an_unlogged_action_without_a_domain_makes_a_rejection_inconclusive():
    put = call("put", 1, "k", 1)
    outcome = validate(put, logged=())
    assert (outcome.verdict, outcome.remarks) == ("conforms", ())
    for lines in ([put, call("get", "k", None)], [call("toggle", "k"), put]):
        outcome = validate(*lines, logged="lock_all")
        assert (outcome.verdict, outcome.match.next_at) == ("inconclusive", "t.jsonl:2")
        assert "cannot be inferred" in outcome.reason
        assert any("`--logged " in remark for remark in outcome.remarks)
        assert validate(*lines).verdict == "violates"


def test_an_unnamed_step_may_be_an_action_without_a_domain():
    states = [{"locked": {"#set": keys}} for keys in ([], ["k"])]
    assert validate({"#meta": {}, "states": states}).verdict == "inconclusive"
    states[1] |= {"mbt::actionTaken": "toggle", "mbt::nondetPicks": {"key": {"tag": "Some", "value": "k"}}}
    assert validate({"#meta": {}, "states": states}).verdict == "conforms"


def test_a_search_asks_for_a_domain():
    with pytest.raises(ContractError, match="transition 'put' has no domain for 'key', 'value'"):
        zabcheck.check(build_store())


class Role(Enum):
    LEADER = 1


@dataclass(frozen=True)
class Vote:
    term: int
    voters: frozenset[Id]


@pytest.mark.slow
def test_converts_arguments_to_their_annotations():
    model = Model("typed", "typed arguments", Scope)
    model.initial(lambda _: Usage())

    @model.transition()
    def elect(s: Unknown, role: Role, vote: Vote, extra: Unknown):  # noqa: F821
        require(role is Role.LEADER and vote == Vote(7, frozenset({Id("a")})) and extra["b"] == (1.5,))

    vote, extra = {"term": "7", "voters": ["a"]}, {"b": [1.5]}
    assert validate(call("elect", "leader", vote, extra), model=model).verdict == "conforms"
    assert validate(call("elect", 1, vote | {"term": 8}, extra), model=model).verdict == "violates"
    for role, wrong in (("KING", vote), (1, vote | {"term": "x"}), (1, vote | {"trem": 1})):
        with pytest.raises(UsageError, match=r"t.jsonl:1: the argument '(role|vote)' of 'elect' is invalid"):
            validate(call("elect", role, wrong, extra), model=model)


def compare_with_plain_objects(seed):
    """Log random operations on a dict and a set, with at most one wrong result."""
    random, data, locked, lines = Random(seed), {}, set(), []
    # The last keys have the same hash.
    keys = [*range(-3, 9), *(f"k{n}" for n in range(9)), *(n * (2**61 - 1) for n in range(1, 5))]
    wrong_at = random.choice((None, random.randrange(60)))
    for number in range(60):
        key, error = random.choice(keys), int(number == wrong_at)
        action = random.choice(
            ("get", "count", "item", "all") + ("put", "put", "delete", "toggle") * 2 * (not error)
        )
        if action == "put" and key not in locked:
            data[key] = number
            lines.append(call("put", 1, key, number))
        elif action == "delete" and key in data:
            del data[key]
            lines.append(call("delete", key))
        elif action == "toggle" and random.random() < 0.1:
            locked = set(data)
            lines.append(call("lock_all"))
        elif action == "toggle":
            locked ^= {key}
            lines.append(call("toggle", key))
        elif action == "count":
            lines.append(call("count", len(data) + error, len(locked)))
        elif action == "item":
            lines.append({"state": {f"data.{key}": -1 if error else data.get(key)}})
        elif action == "all":
            lines.append({"state": {"data": dict(data), "locked": [*locked, *["other"] * error]}})
        else:
            lines.append(call("get", key, -1 if error else data.get(key)))
    outcome = validate(*lines)
    expected = ("conforms", "") if wrong_at is None else ("violates", f"t.jsonl:{wrong_at + 1}")
    assert (outcome.verdict, outcome.match.next_at) == expected, seed
    return outcome.verdict


@pytest.mark.slow
def test_agrees_with_plain_objects(monkeypatch):
    monkeypatch.setattr(large_sets, "MAX_LEAF_SIZE", 2)
    assert min(Counter(map(compare_with_plain_objects, range(30))).values()) >= 10


@pytest.mark.slow
def test_steps_on_different_keys_are_independent(monkeypatch):
    monkeypatch.setattr(log_validation, "STALLED_STATES_BEFORE_REDUCTION", 100)
    lines = [
        call("toggle", f"{n}/{i}", node=f"n{n}", clock={f"n{n}": i}) for n in range(5) for i in range(20)
    ]
    outcome = validate(*lines, call("get", "k", 1, node="n0", clock={"n0": 20}))
    assert (outcome.verdict, outcome.match.next_at) == ("violates", "t.jsonl:101")
    assert outcome.match.states < 2000  # of 21**5 cuts


@pytest.mark.slow
def test_a_step_on_one_key_does_not_visit_the_others(monkeypatch):
    def call_operation(self, function, value, *rest):
        sizes.append(len(value) if function in dict_of.DictOf.by_member else 0)
        return original(self, function, value, *rest)

    sizes, original = [], large_sets.StateSchema.call_operation
    monkeypatch.setattr(large_sets.StateSchema, "call_operation", call_operation)
    puts = [call("put", 1, f"k{n}", n) for n in range(300)]
    assert validate(*puts, call("get", "k7", 7)).verdict == "conforms"
    assert max(sizes) == large_sets.MAX_LEAF_SIZE
