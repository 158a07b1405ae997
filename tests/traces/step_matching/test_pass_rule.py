"""A verdict on a step log must not rest on an invented step, an ignored key or a default budget."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, field
from pathlib import Path

import pytest

import zabcheck
from zabcheck import UsageError
from zabcheck.checker import Model, choose, option, require, require_bound
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.cli.main import main
from zabcheck.testing.recording_fixture import RecordingFixture
from zabcheck.traces.step_matching import default_options

DOOR = """
from dataclasses import dataclass, field
from zabcheck.checker import Model, option, require

@dataclass(frozen=True)
class Scope:
    visits: int = option(2, "number of visits")

@dataclass
class Guest:
    has_badge: bool = False

@dataclass
class State:
    scope: Scope
    guests: dict
    inside: frozenset = frozenset()
    level: int = 0
    is_alarmed: bool = False

model = Model("door", "a room for one guest", Scope)
model.initial(lambda scope: State(scope, {1: Guest(), 2: Guest()}))
model.invariant(name="quiet")(lambda s: not s.is_alarmed)
guests = lambda scope: (1, 2)

@model.transition(fault=True)
def evacuate(s):
    s.inside = frozenset()

@model.transition(fault=True)
def alarm(s):
    s.is_alarmed = True

@model.transition(over=guests)
def register(s, guest):
    s.guests[guest].has_badge = True

@model.transition(over=guests)
def enter(s, guest):
    require(s.guests[guest].has_badge and not s.inside and s.level < s.scope.visits)
    s.inside, s.level = frozenset({guest}), s.level + 1

@model.transition(over=guests)
def leave(s, guest):
    require(guest in s.inside)
    s.inside = frozenset()
"""


@pytest.fixture(autouse=True)
def _write_model(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("door.py").write_text(DOOR)


def call(action, *arguments, **keys):
    return {"action": action, "args": arguments, **keys}


def save(*files):
    Path("logs").mkdir(exist_ok=True)
    for number, lines in enumerate(files):
        Path(f"logs/{number}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return "logs"


def validate(*files, model="door.py", **options):
    return zabcheck.validate(save(*files), model=model, **options)


def validate_registered(*files, **options):
    return validate(*files, unlogged="register", logged="all", scope={"visits": 9}, **options)


# Undeclared steps


@pytest.mark.slow
def test_names_the_actions_that_a_match_needs():
    lines = [call("enter", 1), call("enter", 2)]
    outcome = validate(lines)
    assert (outcome.verdict, outcome.holds("quiet")) == ("inconclusive", False)
    assert "`--unlogged register --unlogged leave`" in outcome.remedy
    assert "`--unlogged leave`" in validate(lines, unlogged="register").remedy
    assert "`--unlogged evacuate`" in validate(lines, unlogged="register", logged="leave").remedy
    assert validate(lines, unlogged=["register", "leave"]).verdict == "conforms"
    assert validate(lines, unlogged="register", logged=["leave", "evacuate"]).verdict == "violates"


def test_a_shorter_run_with_undeclared_steps_does_not_prevent_a_pass():
    model = build_counter(lambda s: None)
    model.transition(name="leap")(lambda s: setattr(s, "count", 5))
    outcome = validate([{"state": {"count": 5}}], model=model, unlogged="add")
    assert (outcome.verdict, outcome.match.inferred_steps) == ("conforms", {"add": 5})


def test_an_undeclared_step_violates_no_property():
    lines = [call("register", 1, state={"is_alarmed": True})]
    outcome = validate(lines)
    assert (outcome.violates("Refinement"), outcome.violates("quiet")) == (True, False)
    assert validate(lines, unlogged="alarm").violates("quiet")


# Fields outside "state"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "right", "wrong"),
    [
        ("inside", [1], [1, 2]),
        ("isAlarmed", False, True),
        ("guests[1].has_badge", True, False),
        ("has_badge", True, False),
        ("state.inside", [1], []),
        ("after.guests[1].has_badge", True, False),
        ("log.level", "INFO", 2),
        ("level", 1, 2),
        ("level", "INFO", "7"),
    ],
)
def test_only_a_contradicting_field_outside_state_prevents_a_pass(key, right, wrong):
    outcome = validate_registered([call("enter", 1, **{key: right})])
    assert (outcome.verdict, outcome.remarks) == ("conforms", ())
    outcome = validate_registered([call("enter", 1, **{key: wrong})])
    assert (outcome.verdict, outcome.match.next_at) == ("inconclusive", "logs/0.jsonl:1")
    assert f"'{key}'" in outcome.reason


@pytest.mark.slow
@pytest.mark.parametrize("state", [{}, {"level": 1}])
@pytest.mark.parametrize(
    ("path", "wrap"),
    [
        ("after.inside", lambda value: {"after": {"inside": value}}),
        ("context.inside", lambda value: {"context": {"inside": value, "host": "a"}}),
        ("a.b.inside", lambda value: {"a": {"pid": 7, "b": {"inside": value}}}),
    ],
)
def test_compares_a_field_inside_another_object(path, wrap, state):
    assert validate_registered([call("enter", 1, state=state, **wrap([1]))]).verdict == "conforms"
    outcome = validate_registered([call("enter", 1, state=state, **wrap([2]))])
    assert outcome.verdict == "inconclusive"
    assert f"'{path}'" in outcome.reason


@pytest.mark.parametrize(("inside", "verdict"), [([1], "conforms"), ([], "inconclusive")])
def test_compares_a_field_in_a_line_without_an_action(inside, verdict):
    assert validate_registered([call("enter", 1), {"inside": inside}, call("leave", 1)]).verdict == verdict


def test_a_field_outside_state_does_not_hide_a_violation():
    assert validate_registered([call("enter", 1, inside=[]), call("enter", 2)]).verdict == "violates"


# Times under other keys


def visit(guest, key, *times, **keys):
    return [call(a, guest, **{key: time}, **keys) for a, time in zip(("enter", "leave"), times, strict=True)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "convert"),
    [
        ("timestamp", int),
        ("t", float),
        ("@timestamp", "2026-01-31T12:00:0{}Z".format),
        ("written", "2026-01-31 12:00:0{}".format),
        ("wall_ms", str),
        ("position", int),
        ("meta", lambda n: {"ts": n}),
    ],
)
def test_a_time_under_another_key_matters_if_it_changes_the_verdict(key, convert):
    def validate_visits(*times):
        times = list(map(convert, times))
        return validate_registered(visit(1, key, *times[:2]), visit(2, key, *times[2:]))

    outcome = validate_visits(3, 4, 1, 2)
    assert (outcome.verdict, outcome.not_covered) == ("conforms", ())
    outcome = validate_visits(1, 4, 2, 3)
    assert outcome.verdict == "inconclusive"
    assert f"'{key}" in outcome.reason
    assert "'time'" in outcome.remedy


@pytest.mark.parametrize(
    ("first", "second", "verdict"),
    [
        (visit(1, "time", 1, 4), visit(2, "ts", 2, 3), "inconclusive"),
        (visit(1, "date", 1, 4), visit(2, "ts", 2, 3), "inconclusive"),
        (visit(1, "at", "12:00:01", "12:00:04"), visit(2, "at", "12:00:02", "12:00:03"), "inconclusive"),
        (visit(1, "time", 1, 2, ts=9), visit(2, "time", 3, 4, ts=0), "conforms"),
        (visit(1, "elapsed_ms", 1, 4), visit(2, "elapsed_ms", 3, 2), "conforms"),
    ],
)
def test_files_with_different_keys(first, second, verdict):
    assert validate_registered(first, second).verdict == verdict


@pytest.mark.parametrize(
    ("times", "is_nested", "verdict"),
    [
        ((1, 2, 3, 4), False, "conforms"),
        ((1, 4, 2, 3), False, "inconclusive"),
        ((1, 2, 3, 4), True, "inconclusive"),
        ((1, 4, 2, 3), True, "violates"),
        (("12:00:01", "12:00:04", "12:00:02", "12:00:03"), True, "violates"),
    ],
)
def test_a_time_under_another_key_may_reorder_the_nodes_of_one_file(times, is_nested, verdict):
    first, second = visit(1, "ts", *times[:2], node=1), visit(2, "ts", *times[2:], node=2)
    lines = [first[0], *second, first[1]] if is_nested else first + second
    assert validate_registered(lines).verdict == verdict


@pytest.mark.slow
@pytest.mark.parametrize("key", ["ts", "logged_at"])
@pytest.mark.parametrize(
    "convert", [lambda n: [7, n], lambda n: {"hi": 7, "lo": n}, "{}ms".format, "3:0{}".format]
)
def test_an_unreadable_time_prevents_a_pass_if_it_can_change_the_order(key, convert):
    def validate_visits(*times, is_one_file):
        times = list(map(convert, times))
        first, second = visit(1, key, *times[:2], node=1), visit(2, key, *times[2:], node=2)
        return validate_registered(*([first + second] if is_one_file else [first, second]))

    assert validate_visits(1, 2, 3, 4, is_one_file=True).verdict == "conforms"
    for is_one_file in (True, False):
        outcome = validate_visits(1, 4, 2, 3, is_one_file=is_one_file)
        assert outcome.verdict == "inconclusive"
        assert f"'{key}'" in outcome.reason


def test_a_word_is_no_time():
    assert validate_registered(visit(1, "t", "in", "out"), visit(2, "t", "in", "out")).verdict == "conforms"


# Default budgets


@dataclass(frozen=True)
class Scope:
    budget: int = option(2, "the largest count")
    other: int = option(2, "a second limit")


@dataclass
class Counter:
    scope: Scope
    left: int
    count: int = 0
    seen: int = 0


def build_counter(guard):
    model = Model("counter", "a counter", Scope)
    model.initial(lambda scope: Counter(scope, scope.budget))

    @model.transition()
    def add(s):
        guard(s)
        s.count += 1

    @model.transition()
    def look(s):
        require(s.seen < s.count)
        s.seen = s.count

    return model


def with_alias(s):
    limit = s.scope.budget
    require(s.count + 1 <= limit)


def count_down(s):
    require(s.left)
    s.left -= 1


GUARDS = {
    "reversed": lambda s: require(s.scope.budget > s.count),
    "unequal": lambda s: require(s.count != s.scope.budget),
    "range": lambda s: require(s.count in range(s.scope.budget)),
    "choice": lambda s: choose(range(s.count, s.scope.budget)[:1]),
    "bound": lambda s: require_bound(s.count < s.scope.budget),
    "alias": with_alias,
    "countdown": count_down,
}


def read_suggestion(outcome):
    return {name: int(value) for name, value in re.findall(r"--(\w+) (\d+)", outcome.remedy)}


@pytest.mark.slow
@pytest.mark.parametrize("is_inferred", [False, True])
@pytest.mark.parametrize("guard", GUARDS)
def test_a_default_budget_causes_no_violation(guard, is_inferred):
    def validate_count(**scope):
        lines = [call("add")] * (0 if is_inferred else 12) + [call("look", state={"count": 12})]
        unlogged = "add" if is_inferred else ()
        return validate(lines, model=build_counter(GUARDS[guard]), scope=scope, unlogged=unlogged)

    outcome = validate_count()
    assert (outcome.verdict, outcome.violates("Refinement")) == ("inconclusive", False)
    assert re.findall(r"--\w+", outcome.reason) == ["--budget"]
    assert validate_count(**read_suggestion(outcome)).verdict == "conforms"
    assert validate_count(budget=2).verdict == ("inconclusive" if guard == "bound" else "violates")


def test_names_two_budgets_that_refuse_one_step():
    model = build_counter(lambda s: require(s.count < min(s.scope.budget, s.scope.other)))
    assert read_suggestion(validate([call("add")] * 3, model=model)) == {"budget": 3, "other": 3}
    assert validate([call("add")] * 3, model=model, scope={"other": 2}).verdict == "violates"


def test_names_an_option_that_a_guard_demands_at_least():
    model = build_counter(lambda s: None)
    model.transition(name="commit")(lambda s: require(s.count >= s.scope.other))
    assert read_suggestion(validate([call("add"), call("commit")], model=model)) == {"other": 1}


@dataclass(frozen=True)
class Cluster:
    voters: int = option(7, "number of voters", minimum=1)
    batch: int = option(2, "size of a batch")
    mode: str = option("strict", "admission", choices=("strict", "lax", "open"))
    is_broken: bool = False

    @property
    def quorum(self):
        return self.voters // 2 + 1


def validate_commit(guard, count, *more, **scope):
    """Validate ``count`` steps that are always enabled, and then one with ``guard``."""
    model = Model("cluster", "a cluster", Cluster)
    model.initial(lambda scope: Counter(scope, scope.quorum))
    model.transition(name="add")(lambda s: setattr(s, "count", s.count + 1))
    model.transition(name="commit")(lambda s: require(guard(s)))
    return validate([call("add")] * count + [call("commit"), *more], model=model, scope=scope)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("guard", "count", "values"),
    [
        (lambda s: s.count >= s.scope.quorum, 2, {"voters": 3}),
        (lambda s: s.count >= s.left, 2, {"voters": 3}),
        (lambda s: s.count == s.scope.batch, 150, {"batch": 150}),
        (lambda s: s.count == 3 * s.scope.batch, 51, {"batch": 17}),
        (lambda s: s.scope.mode == "open", 1, {"mode": "open"}),
        (lambda s: s.count == s.scope.batch and s.count == s.scope.voters, 12, {"batch": 12, "voters": 12}),
    ],
    ids=["majority", "copied", "equal", "multiple", "choice", "two"],
)
def test_names_an_option_that_a_guard_compares_with(guard, count, values):
    outcome = validate_commit(guard, count)
    assert outcome.verdict == "inconclusive"
    assert f"the trace matches with `{format_flags(values)}`" in outcome.remedy
    assert validate_commit(guard, count, **values).verdict == "conforms"
    assert validate_commit(guard, count, voters=7, batch=2, mode="strict").verdict == "violates"


def test_names_the_option_of_a_guard_although_no_value_matches_more():
    outcome = validate_commit(lambda s: s.count == s.scope.batch, 2, call("add"), call("commit"))
    assert outcome.verdict == "inconclusive"
    assert "that step is enabled with `--batch 3`" in outcome.remedy


@pytest.mark.parametrize(
    "guard", [lambda s: s.scope.is_broken, lambda s: s.count == s.scope.batch and s.seen > 0]
)
def test_a_guard_that_no_option_satisfies_excuses_nothing(guard):
    assert validate_commit(guard, 1).verdict == "violates"


def test_names_both_an_option_and_an_action_that_explain_the_trace():
    model = build_counter(with_alias)
    model.transition(name="reset")(lambda s: setattr(s, "count", 0))
    outcome = validate([call("add")] * 3, model=model)
    assert all(part in outcome.reason for part in ("reset", "--unlogged", "--budget"))
    assert validate([call("add")] * 3, model=model, scope=read_suggestion(outcome)).verdict == "conforms"


def test_a_fault_is_rejected_beside_a_budget():
    model = build_counter(lambda s: require(s.count < s.scope.budget and s.seen == 0))
    assert validate([call("add"), call("add"), call("look"), call("add")], model=model).verdict == "violates"
    lines = [*[call("add")] * 3, call("look"), call("look")]
    outcome = validate(lines, model=model)
    assert outcome.verdict == "inconclusive"
    assert validate(lines, model=model, scope=read_suggestion(outcome)).verdict == "violates"


def test_an_option_of_an_effect_or_a_property_excuses_nothing():
    model = build_counter(lambda s: setattr(s, "seen", min(s.scope.budget, 3)))
    model.invariant(name="small")(lambda s: s.count <= s.scope.other)
    assert validate([call("add", state={"seen": 3})], model=model).verdict == "violates"
    assert validate([call("add")] * 3, model=model).violates("small")


@pytest.mark.parametrize(
    ("scope", "assumed"),
    [({}, ["--voters 7 --batch 2 --mode strict"]), ({"batch": 2, "mode": "lax"}, ["--voters 7"])],
)
def test_a_violation_names_the_defaults_that_it_assumes(scope, assumed):
    def validate_quorum(**values):
        outcome = validate_commit(lambda s: s.count == s.left, 23, **values)
        return outcome.verdict, re.findall(r"`(--.*?)`", " ".join(outcome.remarks))

    assert validate_quorum(**scope) == ("violates", assumed)  # no trial has 44 or 45 voters
    assert validate_quorum(voters=45) == ("conforms", [])
    assert validate_quorum(voters=7, batch=2, mode="strict") == ("violates", [])


def test_names_the_option_that_limits_a_domain():
    model = build_counter(lambda s: require(False))
    model.transition(name="put", over=lambda scope: range(scope.budget))(lambda s, n: setattr(s, "count", n))
    lines = [{"action": "put", "state": {"count": 4}}]
    assert (
        validate(lines, model=model, scope=read_suggestion(validate(lines, model=model))).verdict
        == "conforms"
    )
    with pytest.raises(UsageError) as caught:
        validate([call("put", 4)], model=model)
    assert re.findall(r"--\w+", caught.value.hint) == ["--budget"]


def test_a_limit_during_the_trials_is_inconclusive(monkeypatch):
    def stop(*_, **__):
        raise StopSearch("time is up")

    monkeypatch.setattr(default_options, "run_within_limits", stop)
    outcome = validate([call("add")] * 3, model=build_counter(with_alias))
    assert (outcome.verdict, outcome.reason) == ("inconclusive", "time is up")


# The rule for all checks


def test_an_assertion_before_a_false_guard_prevents_a_pass_of_that_step():
    def choose_message(s):
        is_stale = choose((False, True))
        is_fresh.check(not is_stale)
        require(not is_stale)

    model = build_counter(choose_message)
    is_fresh = model.assertion("fresh", "No stale message is handled.")
    model.transition(name="wait")(lambda s: None)
    outcome = validate([call("add")], model=model)
    assert (outcome.verdict, outcome.remedy) == ("inconclusive", "in add, move the guard above the assertion")
    assert validate([call("wait")], model=model).verdict == "conforms"


@dataclass
class Pair:
    a: Counter
    b: Counter = field(default_factory=lambda: Counter(None, 0))


def test_a_shared_object_prevents_a_pass():
    model = Model("pair", "two records", Scope)
    model.initial(lambda _: Pair(Counter(None, 0)))
    model.transition(name="share")(lambda s: setattr(s, "b", s.a))
    model.transition(name="write")(lambda s: setattr(s.a, "count", 1))
    model.invariant(name="untouched")(lambda s: s.b.count == 0)
    outcome = validate([call("share"), call("write")], model=model)
    assert (outcome.verdict, outcome.remedy) == ("inconclusive", outcome.copy_warning.remedy)
    assert validate([call("write"), call("share")], model=model).violates("untouched")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lines", "remedy"),
    [
        ([call("enter", 1)], "--unlogged register"),
        ([call("register", 1), *[call("enter", 1), call("leave", 1)] * 3], "--visits 3"),
    ],
    ids=["action", "option"],
)
def test_every_front_end_gives_the_remedy(lines, remedy, capsys):
    def read_screen():
        return " ".join(capsys.readouterr().out.split())

    command = ["validate", save(lines), "--model", "door.py"]
    assert main([*command, "--json", "result.json"]) == 3
    assert remedy in read_screen()
    assert remedy in json.loads(Path("result.json").read_bytes())["remedy"]
    assert main([*command, *remedy.split()]) == 0
    read_screen()

    gate = '[[validate]]\nrecordings = "logs"\nmodel = "door.py"\nexpect = "conforms"\n'
    Path("zabcheck.toml").write_text(gate)
    assert main(["gate"]) == 3
    assert remedy in read_screen()

    with pytest.raises(pytest.fail.Exception) as caught:
        RecordingFixture(Path("logs"), {"model": "door.py"}).conforms()
    assert remedy in " ".join(str(caught.value).split())
