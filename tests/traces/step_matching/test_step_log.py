"""Step logs as services write them, validated against a user's model through the API."""

from __future__ import annotations

import gzip
import itertools
import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

import zabcheck
from zabcheck import Limits, UsageError
from zabcheck.checker import Model, require
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.traces import model_trace
from zabcheck.traces.results.trace_match import ModelTraceOutcome
from zabcheck.traces.step_matching import log_validation, search

MODEL = Path(__file__).with_name("kv_model.py")
ELECT = {"action": "elect", "args": {"server": 1}}
WRITE = {"action": "write", "args": [1, "apple"]}


@pytest.fixture(autouse=True)
def _use_empty_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def save(name: str, *lines: Any) -> str:
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text("".join(f"{x if isinstance(x, str) else json.dumps(x)}\n" for x in lines))
    return name


def validate(paths: Any, model: Any = MODEL, **options: Any) -> ModelTraceOutcome:
    outcome = zabcheck.validate(paths, model=model, **options)
    assert isinstance(outcome, ModelTraceOutcome)
    return outcome


@pytest.mark.slow
@pytest.mark.parametrize(
    ("label", "right", "wrong"),
    [
        ("servers[1].role", "LEADER", "FOLLOWER"),
        ("servers.1.role", "leader", "follower"),
        ("servers.1.role", 1, 0),
        ("servers.1.role", "Role.LEADER", True),
        ("servers", {"1": {"role": "LEADER", "sid": 1}}, {"2": {"role": "LEADER"}}),
        ("servers", [{"voters": [2, 1]}, {}], [{}, {"voters": [2, 1]}]),
        ("servers.1.voters", [2, 1], [1, 1]),
        ("servers.1.voters", {"1": True, "2": {}, "3": False}, {"1": True, "2": False}),
        ("servers.2.voters", None, [1]),
        ("servers.1.log", [{"key": "apple", "version": 1}, ["pear", 1]], [["pear", 1], ["apple", 1]]),
        ("servers.1.log", [{"version": 1}, {}], [{"version": 1}]),
        ("servers.1.log[1].key", "pear", "apple"),
        ("servers.2.log", [], {}),
        ("store", {"pear": 1, "apple": 1.0}, {"pear": 1}),
        ("store", [["apple", "1"], ["pear", 1]], None),
        ("store.apple", 1, True),
        ("store[plum]", None, 0),
        ("tallies", {"1": {"writes": 2}}, {"2": {"writes": 2}}),
        ("tallies[1].writes", 2, 1),
        ("links", [[2, "FOLLOWER"], [1, "LEADER"]], [[2, "FOLLOWER"], [2, "FOLLOWER"]]),
        ("queue", [{"key": "apple"}, {"type": "Entry"}], [{"key": "apple"}, {"type": "Other"}]),
        ("last", {"key": "pear"}, None),
        ("token", "/wA=", "AAA="),
        ("is_ready", True, 1),
    ],
)
def test_matches_json_values(label: str, right: Any, wrong: Any) -> None:
    def observe(value: Any) -> ModelTraceOutcome:
        last = {"action": "write", "args": [1, "pear"], "state": {label: value}}
        return validate(save("t.jsonl", ELECT, WRITE, last))

    assert observe(right).verdict == "conforms"
    rejected = observe(wrong)
    assert (rejected.verdict, rejected.match.next_at, rejected.match.matched_steps) == (
        "violates",
        "t.jsonl:3",
        2,
    )
    assert "was recorded" in rejected.findings[0].guard


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    [{"args": {"server": 2}}, {"args": [2]}, {"args": 2}, {"server": 2}, {"node": 2}, {"node": "2"}],
)
def test_reads_every_form_of_argument(arguments: dict[str, Any]) -> None:
    logger = {"level": "INFO", "msg": "step", "time": "noon", "stats": {"n": float("nan")}, "tags": ["a"]}
    line = {"action": "write", **logger, "key": "pear", "args": {"server": 2}}
    elect = {"action": "elect", **logger, **arguments}
    assert validate(save("t.jsonl", elect, line | {"node": elect.get("node")})).verdict == "conforms"
    assert validate(save("t.jsonl", elect, WRITE)).match.next_at == "t.jsonl:2"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "message", "hint"),
    [
        ({"action": "wirte"}, "has no action 'wirte'", "'write'"),
        ({"action": "Write"}, "has no action 'Write'", "'write'"),
        ({"Action": "write"}, "unknown key 'Action'", "'action'"),
        ({"actoin": "write"}, "unknown key 'actoin'", "'action'"),
        ({"event": "write", "args": {"key": "pear"}}, "no 'action'", "one JSON object"),
        ({"action": 3}, "must be a string", "one JSON object"),
        ({"action": "write", "args": {"sever": 1}}, "no parameter 'sever'", "'server'"),
        ({"action": "write", "sever": 1}, "unknown key 'sever'", "'server'"),
        ({"action": "write", "agrs": {"server": 1}}, "unknown key 'agrs'", "'args'"),
        ({"action": "write", "arguments": [1, "pear"]}, "unknown key 'arguments'", "'args'"),
        ({"action": "write", "args": [1]}, "(server, key)", "every argument"),
        ({"action": "write", "args": [1, "aple"]}, "key = aple", "'apple'"),
        ({"action": "write", "node": 3}, "server = 3", "the model has 1, 2"),
        ({"action": "write", "stat": {"store": {}}}, "unknown key 'stat'", "'state'"),
        ({"action": "write", "state": "up"}, "must be an object", "name each field"),
        ({"action": "write", "state": {"stor": {}}}, "no field 'stor'", "'store'"),
        ({"action": "write", "state": {"servers": {"1": {"rol": 1}}}}, "no field 'servers[1].rol'", "'role'"),
        ({"action": "write", "state": {"servers[3].role": 1}}, "no field 'servers.3'", "1, 2"),
        ({"action": "write", "state": {"servers": 3}}, "cannot be 3", "an object"),
        ({"action": "write", "state": {"servers.1.sid": 2}}, "constant field", ""),
        ({"action": "write", "state": {"last": {"verison": 1}}}, "no field 'verison'", "'version'"),
        ({"action": "write", "state": {"queue": [{"kye": "apple"}]}}, "no field 'kye'", "'key'"),
        ('INFO {"action": "write"}', "invalid JSON", "one JSON object"),
        ('{"action": "wri', "invalid JSON", "killed"),
        ("[1]", "not a JSON object", "one JSON object"),
        pytest.param("[" * 100_000, "nested too deeply", "", id="nested"),
    ],
)
def test_reports_a_mistake_with_its_line(line: Any, message: str, hint: str) -> None:
    with pytest.raises(UsageError) as caught:
        validate(save("t.jsonl", ELECT, "", line))
    assert caught.value.message.startswith("t.jsonl:3: ")
    assert message in caught.value.message
    assert hint in caught.value.hint


@pytest.mark.parametrize(
    "lines",
    [(), ("", " "), ({"msg": "started"}, {"state": "up"}), ({"state": {}},), ({"vars": [], "states": []},)],
)
def test_a_trace_without_steps_is_an_error(lines: tuple[Any, ...]) -> None:
    with pytest.raises(UsageError, match=r"no steps|no line"):
        validate(save("t.jsonl", *lines))


@pytest.mark.slow
def test_the_initial_state_alone_is_inconclusive() -> None:
    assert validate(save("t.jsonl", {"state": {"is_ready": False}})).status == "inconclusive"


@pytest.mark.slow
def test_reads_files_as_they_are_saved() -> None:
    text = f'\ufeff{json.dumps(ELECT)}\r\n\r\n{{"msg": "hello"}}\r\n{json.dumps(ELECT)}'
    Path("t.jsonl.gz").write_bytes(gzip.compress(text.encode()))
    outcome = validate(["t.jsonl.gz", "./t.jsonl.gz"])
    assert (outcome.match.total_steps, outcome.match.next_at) == (2, "t.jsonl.gz:4")
    assert "lines without an action were skipped: 1" in outcome.remarks


@pytest.mark.slow
def test_infers_only_actions_that_may_be_unlogged() -> None:
    assert validate(save("t.jsonl", WRITE)).match.inferred_steps == {"elect": 1}
    assert validate("t.jsonl", logged="elect").verdict == "violates"
    save("t.jsonl", ELECT, WRITE | {"state": {"store.apple": 2}})
    assert "`--unlogged write`" in validate("t.jsonl").remarks[0]
    assert validate("t.jsonl", unlogged="all").match.inferred_steps == {"write": 1}
    with pytest.raises(UsageError, match="no action 'elct'"):
        validate("t.jsonl", unlogged=["elct"])


def test_checks_invariants_and_assertions() -> None:
    outcome = validate(save("t.jsonl", ELECT, WRITE, WRITE, WRITE, ELECT | {"args": [2]}), variant="careless")
    assert [(finding.property, finding.events[-1].at) for finding in outcome.findings] == [
        ("versions_fit", "t.jsonl:4"),
        ("one_leader", "t.jsonl:5"),
    ]


def test_a_bound_of_the_model_is_inconclusive() -> None:
    outcome = validate(save("t.jsonl", ELECT, WRITE, WRITE), scope={"release": 1})
    assert (outcome.status, outcome.match.next_at) == ("inconclusive", "t.jsonl:3")
    assert not outcome.violates("Refinement")


@dataclass(frozen=True)
class NoScope:
    pass


@dataclass
class Clock:
    now: int = 0
    seen: int = 0


def build_clock() -> Model[NoScope]:
    """Return a model whose unlogged step leads to infinitely many states."""
    model = Model("clock", "a clock", NoScope)
    model.initial(lambda _: Clock())
    model.constraint(lambda s: s.now < 3)

    @model.transition()
    def tick(s: Clock) -> None:
        s.now += 1

    @model.transition()
    def look(s: Clock) -> None:
        require(s.now >= s.seen)
        s.seen = s.now

    return model


@pytest.mark.slow
def test_searches_an_infinite_gap_fairly(monkeypatch: pytest.MonkeyPatch) -> None:
    # The second line matches only if the search returns to the gap before the first.
    save("t.jsonl", {"action": "look"}, {"state": {"seen": 7, "now": 40}})
    assert validate("t.jsonl", build_clock()).match.inferred_steps == {"tick": 40}
    monkeypatch.setattr(search, "MAX_STALLED_STATES", 500)
    save("t.jsonl", {"action": "look", "state": {"now": 5}}, {"action": "look", "state": {"now": 4}})
    for limits in (None, Limits(states=100)):
        outcome = validate("t.jsonl", build_clock(), limits=limits)
        assert (outcome.verdict, outcome.match.next_at) == ("inconclusive", "t.jsonl:2")
    assert validate("t.jsonl", build_clock(), logged="all").verdict == "violates"


@pytest.mark.slow
def test_a_search_without_progress_ends_unless_it_has_a_state_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(model_trace, "process_time", itertools.count(step=25).__next__)
    save("t.jsonl", {"action": "look", "state": {"now": 1000}})
    assert validate("t.jsonl", build_clock()).reason == "60 s passed without a further match"
    assert (
        validate("t.jsonl", build_clock(), limits=Limits(states=5000), unlogged="tick").verdict == "conforms"
    )


def test_a_violation_that_may_be_avoidable_is_inconclusive() -> None:
    model = build_clock()
    model.invariant(name="never_sees_two")(lambda s: s.seen != 2)
    save("t.jsonl", {"action": "look", "state": {"seen": 2}})
    outcome = validate("t.jsonl", model, limits=Limits(states=50))
    assert outcome.verdict == "inconclusive"
    assert "never_sees_two" in outcome.remarks[0]


@pytest.mark.slow
def test_a_fully_logged_trace_takes_one_state_per_step() -> None:
    lines = [{"action": "tick", "state": {"now": now}} for now in range(1, 2001)]
    outcome = validate(save("t.jsonl", *lines), build_clock())
    assert (outcome.verdict, outcome.match.states) == ("conforms", 2001)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("earlier", "later"),
    [
        (1.5, "2"),
        ("2026-01-31 12:00:00,123", "2026-01-31T12:00:01Z[UTC]"),
        (1_700_000_000_000_000_000, 1_700_000_000_000_000_001),
        ("2026-01-31T12:00:00.1234561Z", "2026-01-31T12:00:00.123456789Z"),
        ("2026-01-31T13:00:00.123456789+01:00", "2026-01-31T12:00:01Z"),
    ],
)
def test_merges_nodes_by_time(earlier: Any, later: Any) -> None:
    first, second = ELECT | {"node": "a"}, WRITE | {"node": "b"}
    save("logs/a.jsonl", first | {"time": later})
    save("logs/b.txt", second | {"time": earlier})
    save("logs/README", "notes")
    assert validate("logs").match.next_at == "logs/b.txt:1"
    assert validate("./logs/", clock_skew=1).verdict == "conforms"
    assert (
        validate(save("all.jsonl", second | {"time": later}, first | {"time": earlier})).verdict == "conforms"
    )
    assert validate(save("all.jsonl", second, first)).verdict == "violates"
    assert validate([save("b.jsonl", second), save("a.jsonl", first)]).verdict == "conforms"


@dataclass
class Counters:
    counts: dict[int, int]


def save_counters() -> Model[NoScope]:
    """Save the logs of four independent counters, one of which skips a value, and return their model."""
    model = Model("counters", "independent counters", NoScope)
    model.initial(lambda _: Counters(dict.fromkeys(range(4), 0)))

    @model.transition(over=lambda _: range(4))
    def count(s: Counters, owner: int) -> None:
        s.counts[owner] += 1

    for node in range(4):
        values = [value for value in range(1, 60) if (node, value) != (2, 30)]
        save(
            f"logs/{node}.jsonl",
            *({"action": "count", "node": node, "state": {f"counts.{node}": value}} for value in values),
        )
    return model


@pytest.mark.slow
def test_rejects_untimed_files_without_trying_every_interleaving() -> None:
    outcome = validate("logs", save_counters())
    assert (outcome.verdict, outcome.match.next_at) == ("violates", "logs/2.jsonl:30")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("level", "has_invariant", "matched", "findings"),
    [(206, False, 206, 1), (100, False, 100, 0), (206, True, 205, 1)],
)
def test_a_limit_reports_the_furthest_match_of_any_search(
    level, has_invariant, matched, findings, monkeypatch
):
    def stop_reduced_search(self) -> None:
        has_expired.extend([True] * (self.level >= level))
        if has_expired:
            raise StopSearch("time is up")
        check_limits(self)

    has_expired, check_limits, model = [], vars(search.TraceSearch)["_check_limits"], save_counters()
    if has_invariant:
        model.invariant(name="small")(lambda s: sum(s.counts.values()) < 206)
    monkeypatch.setattr(log_validation, "STALLED_STATES_BEFORE_REDUCTION", -1)
    monkeypatch.setattr(search.TraceSearch, "_check_limits", stop_reduced_search)
    outcome = validate("logs", model)
    assert (outcome.verdict, outcome.reason, outcome.match.matched_steps) == (
        "inconclusive",
        "time is up",
        matched,
    )
    assert len(outcome.findings) == findings
    assert any("violates small" in remark for remark in outcome.remarks) == has_invariant
    if findings and not has_invariant:
        assert outcome.match.next_at == "logs/2.jsonl:30"
        assert "sets counts[2] = 30, but 31 was recorded" in outcome.findings[0].guard


def test_explains_a_guard_in_the_state_that_satisfies_most_of_it() -> None:
    model = Model("stale", "a stale read", NoScope)
    model.initial(lambda _: Clock())
    model.transition(name="start")(lambda s: setattr(s, "now", 1))
    model.transition(name="finish")(lambda s: require(s.now and s.seen))
    assert "now = 1, seen = 0" in validate(save("t.jsonl", {"action": "finish"}), model).findings[0].guard


def test_a_limit_does_not_blame_a_line_that_matches() -> None:
    outcome = validate(save("t.jsonl", *[{"action": "tick"}] * 20), build_clock(), limits=Limits(states=10))
    assert (outcome.verdict, outcome.match.next_at, outcome.findings) == ("inconclusive", "t.jsonl:11", ())


@pytest.mark.slow
def test_reads_a_quint_trace() -> None:
    def build_state(role: str, **fields: Any) -> dict[str, Any]:
        servers = {"#map": [[{"#bigint": "2"}, {"role": {"tag": role, "value": {"#tup": []}}}]]}
        return {"#meta": {"index": 0}, "servers": servers, **fields}

    def validate_states(*states: Any) -> ModelTraceOutcome:
        return validate(save("t.itf.json", json.dumps({"#meta": {}, "states": states}, indent=1)))

    picks = {
        "server": {"tag": "Some", "value": {"#bigint": "2"}},
        "key": {"tag": "None", "value": {"#tup": []}},
    }
    elected = build_state("Leader", **{"mbt::actionTaken": "elect", "mbt::nondetPicks": picks})
    store = {"#map": [["pear", {"#bigint": "1"}]]}
    last = {"tag": "Some", "value": {"key": "pear"}}
    written = build_state(
        "Leader", store=store, last=last, links={"#set": [{"#tup": [1, 0]}, {"#tup": [2, 1]}]}
    )
    assert validate_states(build_state("Follower"), elected, written, written).verdict == "conforms"
    assert validate_states(build_state("Follower"), written).match.next_at == "t.itf.json, state 1"
    assert validate_states(elected).match.next_at == "t.itf.json, state 0"


@pytest.mark.parametrize("options", [{"model": MODEL, "redact": True}, {"variant": "careless"}])
def test_refuses_arguments_of_the_other_kind_of_input(options: dict[str, Any]) -> None:
    with pytest.raises(UsageError, match="'model'"):
        zabcheck.validate(save("t.jsonl", ELECT), **options)


def test_names_a_string_that_is_cut_off() -> None:
    with pytest.raises(UsageError) as caught:
        validate(save("t.jsonl", ELECT, '{"action": "wri'))
    assert caught.value.message.endswith("column 12: Unterminated string")
