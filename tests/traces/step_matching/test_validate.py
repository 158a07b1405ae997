"""Step matching accepts recorded runs of a model and never accepts impossible ones."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass
from random import Random
from typing import Any

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from zabcheck.checker import Limits, Model, UsageError, choose, require
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.model.zab import Scope as ZabScope
from zabcheck.model.zab import model as zab
from zabcheck.model.zookeeper import Scope, model
from zabcheck.traces import jsonl
from zabcheck.traces.event import Activated, Hex, Missing, Recording, Step
from zabcheck.traces.step_matching.recorder import StepRecorder, get_step_track, hide_steps, record_walk
from zabcheck.traces.step_matching.validate import StepOutcome, validate_steps

FAULTS: dict[str, Any] = {"crashes": 2, "partitions": 1, "transactions": 2, "epochs": 5}
SCOPES: dict[str, tuple[Model[Any], Any]] = {
    "fine": (model, Scope(**FAULTS)),
    "coarse": (model, Scope(grain="coarse", **FAULTS)),
    "election": (model, Scope(grain="coarse", election="fine", rounds=4, **FAULTS)),
    "observers": (model, Scope(observers=1, discovery="coarse", **FAULTS)),
    "zab": (zab, ZabScope(timeouts=2, transactions=2, epochs=3, restarts=1)),
}
# Enough for almost every valid walk. The rest would be slow and are allowed to be inconclusive.
QUICK = Limits(states=4_000, seconds=None)


def is_server_field(label: str) -> bool:
    return label.startswith("servers")


def shuffled(events: list[Step], random: Random) -> list[Step]:
    """Shuffle the events. Only sequence numbers define the order within a track."""
    return random.sample(events, len(events))


def match_steps(name: str, events: list[Step], **options: Any) -> StepOutcome:
    return validate_steps(*SCOPES[name], events, QUICK, properties=False, **options)


# Valid recordings


@pytest.mark.slow
@pytest.mark.parametrize("name", SCOPES)
def test_accepts_random_walks(name: str) -> None:
    random = Random(1)
    verdicts = Counter(
        match_steps(name, shuffled(record_walk(*SCOPES[name], seed, 60), random)).verdict for seed in range(6)
    )
    assert verdicts["rejected"] == 0
    assert verdicts["inconclusive"] <= 1


@pytest.mark.slow
@given(name=st.sampled_from(sorted(SCOPES)), seed=st.integers(0, 10**6), data=st.data())
@settings(max_examples=15)
def test_never_rejects_walks_with_hidden_steps(name: str, seed: int, data: st.DataObject) -> None:
    walk = record_walk(*SCOPES[name], seed, 40, is_server_field if seed % 2 else lambda _: False)
    missing = data.draw(st.sets(st.integers(0, len(walk) - 1), max_size=len(walk) // 3))
    outcome = match_steps(name, hide_steps(walk, missing))
    assert outcome.verdict in ("conforms", "inconclusive"), outcome.reason
    if outcome.verdict == "conforms":
        assert sum(outcome.tracks.values()) == len(walk) == len(outcome.path)


@pytest.mark.slow
@pytest.mark.parametrize("name", SCOPES)
def test_hiding_a_tenth_of_the_steps_is_rarely_inconclusive(name: str) -> None:
    verdicts: Counter[str] = Counter()
    for seed in range(6):
        walk = record_walk(*SCOPES[name], seed, 40, is_server_field)
        random = Random(seed)
        missing = {n for n in range(len(walk)) if random.random() < 0.1}
        verdicts[match_steps(name, hide_steps(walk, missing)).verdict] += 1
    assert verdicts["rejected"] == 0
    assert verdicts["inconclusive"] <= 1


def test_found_run_matches_recorded_transitions() -> None:
    walk = record_walk(*SCOPES["fine"], 5, 40)
    outcome = match_steps("fine", hide_steps(walk, {3, 9, 20}))
    assert outcome.verdict == "conforms"
    for track in outcome.tracks:
        taken = [t.instance for t in outcome.path if get_step_track(model, t.instance) == track]
        for event in walk:
            if event.track == track and walk.index(event) not in {3, 9, 20}:
                assert taken[event.seq].name == event.transition


def test_accepts_walk_after_json_round_trip() -> None:
    walk = record_walk(*SCOPES["zab"], 3, 20, is_server_field)
    written = b"".join(map(jsonl.line, walk))
    read = [msgspec.json.decode(line, type=Step) for line in written.splitlines()]
    assert match_steps("zab", read).verdict == "conforms"


def test_header_bounds_override_scope() -> None:
    wide = Scope(crashes=3, partitions=2, transactions=4, epochs=8)
    walk = record_walk(model, wide, 2, 60)
    narrow = Scope(crashes=0)
    assert validate_steps(model, narrow, walk, QUICK).verdict == "rejected"
    head = StepRecorder(model).build_header(wide)
    assert validate_steps(model, narrow, [head, *walk], QUICK, properties=False).verdict == "conforms"


def test_accepts_unbounded_gap_at_end_of_track() -> None:
    walk = record_walk(*SCOPES["coarse"], 4, 30)
    last = [event for event in walk if event.track == "s1/steps"][-3:]
    kept = [event for event in walk if event not in last]
    open_end = Missing(track="s1/steps", seq=last[0].seq, what="the rest")
    outcome = validate_steps(*SCOPES["coarse"], [*kept, open_end], QUICK, properties=False)
    assert outcome.verdict == "conforms"


# Impossible recordings


def make_step(instance_name: str, track: str, seq: int, **arguments: str) -> Step:
    return Step(track=track, seq=seq, transition=instance_name, arguments=arguments)


def count_steps(walk: list[Step], track: str) -> int:
    return sum(event.track == track for event in walk)


@pytest.mark.slow
@given(seed=st.integers(0, 10**6), share=st.sampled_from([0.0, 0.1]))
@settings(max_examples=15)
def test_never_accepts_transactions_beyond_the_bound(seed: int, share: float) -> None:
    # The model counts client writes, so no run proposes more than the bound.
    walk = record_walk(*SCOPES["coarse"], seed, 40)
    random = Random(seed)
    events = hide_steps(walk, {n for n in range(len(walk)) if random.random() < share})
    end = count_steps(walk, "s2/steps")
    for n in range(3):
        events.append(make_step("leader_process_request", "s2/steps", end + n, leader="2"))
    assert match_steps("coarse", events).verdict in ("rejected", "inconclusive")


@pytest.mark.slow
@given(seed=st.integers(0, 10**6), share=st.sampled_from([0.0, 0.1]))
@settings(max_examples=15)
def test_never_accepts_unreachable_field_value(seed: int, share: float) -> None:
    walk = record_walk(*SCOPES["coarse"], seed, 40)
    random = Random(seed)
    wrong = random.randrange(len(walk))
    walk[wrong] = msgspec.structs.replace(walk[wrong], seen={"servers[1].current_epoch": "77"})
    events = hide_steps(walk, {n for n in range(len(walk)) if n != wrong and random.random() < share})
    assert match_steps("coarse", events).verdict in ("rejected", "inconclusive")


def test_rejects_notification_that_was_never_sent() -> None:
    # The observer (server 4) cannot receive two notifications from server 1 here.
    scope = Scope(election="fine", observers=1, crashes=0)
    first = make_step("process_notification", "s4/steps", 0, receiver="4", sender="1")
    twice = make_step("process_notification", "s4/steps", 1, receiver="4", sender="1")
    outcome = validate_steps(model, scope, [first, twice], QUICK)
    assert outcome.verdict == "rejected"


ELECTED = make_step("elect", "s3/steps", 0, leader="3", supporters="⟨1, 2, 3⟩")


@pytest.mark.parametrize(
    ("event", "guard"),
    [
        (make_step("learner_process_commit", "s1/steps", 0, learner="1", leader="3"), ".take(kind)"),
        (make_step("leader_process_ack", "s3/steps", 1, leader="3", learner="1"), ".take(Ack)"),
        (make_step("leader_process_request", "s3/steps", 1, leader="3"), "Phase.BROADCAST"),
        (make_step("elect", "s3/steps", 1, leader="3", supporters="⟨1, 2, 3⟩"), "Role.LOOKING"),
        (make_step("heal", "environment/steps", 0, one="1", other="2"), "state.apart[one, other]"),
        (make_step("restart", "s1/steps", 0, server="1"), "Role.DOWN"),
    ],
)
def test_rejects_disabled_step_and_names_its_guard(event: Step, guard: str) -> None:
    outcome = validate_steps(*SCOPES["fine"], [ELECTED, event], QUICK)
    assert outcome.verdict == "rejected"
    assert outcome.rejection is not None
    blocked = outcome.rejection.blocked[0]
    assert blocked.event == event
    assert not blocked.enabled_elsewhere
    assert blocked.candidates[0].guard is not None
    assert guard in blocked.candidates[0].guard.source


def test_rejects_misordered_steps_within_a_track() -> None:
    walk = [
        ELECTED,
        make_step("connect", "s1/steps", 1, learner="1", leader="3"),
        make_step("learner_process_leaderinfo", "s1/steps", 0, learner="1", leader="3"),
        make_step("leader_process_followerinfo", "s3/steps", 1, leader="3", learner="1"),
    ]
    assert validate_steps(*SCOPES["fine"], walk, QUICK).verdict == "rejected"
    walk[1], walk[2] = (msgspec.structs.replace(event, seq=1 - event.seq) for event in walk[1:3])
    assert validate_steps(*SCOPES["fine"], walk, QUICK).verdict == "conforms"


def test_rejection_explains_cut_and_mismatches(golden) -> None:
    walk = [
        ELECTED,
        msgspec.structs.replace(
            make_step("connect", "s1/steps", 0, learner="1", leader="3"),
            seen={"servers[1].connected": "False"},
            at="server-1.jsonl, line 7",
        ),
        make_step("leader_process_ack", "s3/steps", 1, leader="3", learner="2"),
    ]
    outcome = validate_steps(*SCOPES["fine"], walk, QUICK)
    assert outcome.rejection is not None
    text = "\n".join(outcome.rejection.format_lines())
    golden(re.sub(r"\.py:\d+", ".py:N", text))


def test_step_with_different_effect_is_reported_first(golden) -> None:
    dropped = make_step("connect", "s2/steps", 0, learner="2", leader="3")
    walk = [
        ELECTED,
        make_step("learner_process_leaderinfo", "s1/steps", 0, learner="1", leader="3"),
        msgspec.structs.replace(dropped, seen={"servers[2].connected": "False"}),
    ]
    outcome = validate_steps(*SCOPES["fine"], walk, QUICK)
    assert outcome.rejection is not None
    assert outcome.rejection.blocked[0].event == walk[2]
    golden(outcome.reason)


# Partial-order reduction


@pytest.mark.slow
@given(name=st.sampled_from(sorted(SCOPES)), seed=st.integers(0, 10**6), data=st.data())
@settings(max_examples=25)
def test_reduction_preserves_verdict(name: str, seed: int, data: st.DataObject) -> None:
    walk = record_walk(*SCOPES[name], seed, 12, is_server_field if seed % 3 == 0 else lambda _: False)
    events = mutate_walk(walk, data)
    full = match_steps(name, events, reduced=False)
    reduced = match_steps(name, events)
    assert full.verdict in ("conforms", "rejected", "inconclusive")
    if "inconclusive" not in (full.verdict, reduced.verdict):
        assert reduced.verdict == full.verdict


def mutate_walk(walk: list[Step], data: st.DataObject) -> list[Step]:
    """Return the walk with some steps swapped, a track truncated, or steps hidden."""
    indexes = st.integers(0, len(walk) - 1)
    events = list(walk)
    for _ in range(data.draw(st.integers(0, 2))):
        one, other = data.draw(indexes), data.draw(indexes)
        a, b = events[one], events[other]
        if a.track == b.track:
            events[one] = msgspec.structs.replace(a, seq=b.seq)
            events[other] = msgspec.structs.replace(b, seq=a.seq)
    if data.draw(st.booleans()):
        first_dropped = events[data.draw(indexes)]
        events = [e for e in events if e.track != first_dropped.track or e.seq < first_dropped.seq] or events
    hidden = data.draw(st.sets(st.integers(0, len(events) - 1), max_size=2))
    return hide_steps(sorted(events, key=lambda event: event.seq), hidden)


def test_reduction_explores_one_interleaving_of_independent_steps() -> None:
    @dataclass(frozen=True)
    class Size:
        servers: int = 3

    @dataclass
    class Counters:
        counts: dict[int, int]

    counting = Model("counting", "servers that count, each by itself", Size)

    @counting.initial
    def initial(scope: Size) -> Counters:
        return Counters(dict.fromkeys(range(scope.servers), 0))

    @counting.transition(over=lambda scope: range(scope.servers))
    def count(state: Counters, server: int) -> None:
        state.counts[server] += 1

    @counting.transition(over=lambda scope: range(scope.servers))
    def stop(state: Counters, server: int) -> None:
        require(state.counts[server] > 100)

    events = [make_step("count", f"s{s}/steps", n, server=str(s)) for s in range(3) for n in range(20)]
    events.append(make_step("stop", "s2/steps", 20, server="2"))
    reduced = validate_steps(counting, Size(), events)
    assert reduced.verdict == "rejected"
    assert reduced.states == 61
    full = validate_steps(counting, Size(), events, reduced=False)
    assert full.verdict == "rejected"
    assert full.states == 21**3


# Properties


@dataclass(frozen=True)
class EmptyScope:
    """An empty scope."""


@dataclass
class Lamps:
    on: dict[int, bool]
    dim: bool = False


def lamps() -> Model[EmptyScope]:
    lamp_model = Model("lamps", "two lamps, of which only one may be on", EmptyScope)
    never_dim = lamp_model.assertion("NeverDim", "a lamp is not switched on dim")

    @lamp_model.initial
    def initial(scope: EmptyScope) -> Lamps:
        return Lamps({1: False, 2: False})

    @lamp_model.transition(over=lambda _: (1, 2))
    def switch(state: Lamps, lamp: int) -> None:
        state.on[lamp] = not state.on[lamp]

    @lamp_model.transition(over=lambda _: (1, 2))
    def glow(state: Lamps, lamp: int) -> None:
        state.dim = choose((False, True))
        never_dim.check(not state.dim)

    @lamp_model.invariant()
    def one(state: Lamps) -> bool:
        return not (state.on[1] and state.on[2])

    return lamp_model


def make_switch_step(lamp: int, seq: int) -> Step:
    return make_step("switch", f"s{lamp}/steps", seq, lamp=str(lamp))


def test_violates_if_every_matching_run_violates() -> None:
    outcome = validate_steps(lamps(), EmptyScope(), [make_switch_step(1, 0), make_switch_step(2, 0)])
    assert outcome.verdict == "violates"
    assert outcome.properties == {"one": "after step 2, switch(2)"}


def test_inconclusive_if_only_some_matching_runs_violate(golden) -> None:
    events = [make_switch_step(1, 0), make_switch_step(1, 1), make_switch_step(2, 0), make_switch_step(2, 1)]
    outcome = validate_steps(lamps(), EmptyScope(), events)
    assert outcome.verdict == "inconclusive"
    assert list(outcome.properties) == ["one"]
    golden(outcome.reason)


def test_assertion_depends_on_recorded_choices() -> None:
    glowing = [make_step("glow", "s1/steps", 0, lamp="1"), make_step("glow", "s1/steps", 1, lamp="1")]
    assert validate_steps(lamps(), EmptyScope(), glowing).verdict == "conforms"
    glowing[0] = msgspec.structs.replace(glowing[0], choices=(1,))
    outcome = validate_steps(lamps(), EmptyScope(), glowing)
    assert (outcome.verdict, list(outcome.properties)) == ("violates", ["NeverDim"])


# Limits and malformed recordings


def test_reaching_state_limit_is_inconclusive(golden) -> None:
    walk = record_walk(*SCOPES["fine"], 1, 40)
    outcome = validate_steps(*SCOPES["fine"], walk, Limits(states=10))
    assert outcome.verdict == "inconclusive"
    golden(outcome.reason)
    forbidden = [ELECTED, make_step("restart", "s1/steps", 0, server="1")]
    assert validate_steps(*SCOPES["fine"], forbidden, Limits(states=1)).verdict == "inconclusive"


@pytest.mark.parametrize(
    "events",
    [
        pytest.param([], id="no steps"),
        pytest.param([make_step("elect", "s9/steps", 0)], id="unknown track"),
        pytest.param([make_step("fly", "s1/steps", 0)], id="unknown transition"),
        pytest.param([make_step("crash", "s1/steps", 0, who="1")], id="unknown parameter"),
        pytest.param([ELECTED, ELECTED], id="duplicate seq"),
        pytest.param([msgspec.structs.replace(ELECTED, seen={"mood": "good"})], id="unknown field"),
        pytest.param([Recording(track="recording", seq=0, bounds={"mood": 1}), ELECTED], id="unknown option"),
        pytest.param([Activated(track="s1/steps", seq=0, epoch=Hex(1))], id="not a step"),
    ],
)
def test_malformed_recording_raises_usage_error(events: list[Any], golden) -> None:
    with pytest.raises(UsageError) as error:
        validate_steps(*SCOPES["fine"], events)
    golden(error.value)


def test_rejects_arguments_outside_scope(golden) -> None:
    outcome = validate_steps(*SCOPES["fine"], [make_step("connect", "s1/steps", 0, learner="1", leader="9")])
    assert outcome.verdict == "rejected"
    assert outcome.rejection is not None
    assert not outcome.rejection.blocked[0].candidates
    golden("\n".join(outcome.rejection.format_lines()))


# Memoization


@pytest.mark.slow
@pytest.mark.parametrize("name", SCOPES)
def test_memoized_evaluator_agrees_with_direct_evaluation(name: str) -> None:
    declared, scope = SCOPES[name]
    evaluator = Evaluator(declared, scope, build_selection(declared, scope))
    bare = Evaluator(declared, scope, build_selection(declared, scope, ("Deadlock",)))
    memoized, random = MemoizedEvaluator(bare), Random(7)
    for _ in range(6):
        state = bare.initial[0]
        for _ in range(25):
            ids = memoized.intern_state(state)
            successors = []
            for instance in bare.selection.transitions:
                expected = list(bare.successors(state, instance))
                got = memoized.get_effects(instance, ids).branches
                assert [
                    (branch.choices, memoized.decode_state(memoized.apply_branch(ids, branch)))
                    for branch in got
                ] == expected
                successors += expected
            for prop, instance in evaluator.selection.predicates:
                assert bool(memoized.evaluate(prop, instance, ids)) == bool(
                    evaluator.evaluate(state, prop, instance)
                )
            if not successors:
                break
            state = random.choice(successors)[1]
