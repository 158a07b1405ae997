"""The abstraction rejects traces with many unfinished operations, and never a line that some run matches."""

from __future__ import annotations

import json
import os
from collections import Counter
from dataclasses import dataclass, field
from itertools import chain, islice
from random import Random

import pytest

import zabcheck
from zabcheck.checker import Limits, Model, choose, ignored, require, require_bound
from zabcheck.traces.step_matching import abstraction, log_validation
from zabcheck.traces.step_matching.search import DovetailingSearch

pytestmark = pytest.mark.slow

FIRST_SEED = int(os.environ.get("ZABCHECK_SEED", "0"))
CLIENTS = 16


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class Request:
    value: int | None  # `None` for a read
    attempts: int = 0


@ignored("invocations")
@dataclass
class State:
    value: int = 0
    pending: dict = field(default_factory=dict)
    replies: dict = field(default_factory=dict)
    invocations: int = 0

    @property
    def later_clients(self):
        return islice(chain(self.pending), 1, None)


def perform(s, client):
    request = s.pending.pop(client)
    if request.value is not None:
        s.value = request.value
    s.replies[client] = s.value


def by_choice(s):
    perform(s, choose(sorted(s.pending)))


def by_item(s):
    client, _ = choose(list(s.pending.items()))
    perform(s, client)


def by_domain(s):
    client = choose(range(CLIENTS))
    require(client in s.pending)
    perform(s, client)


def on_second_attempt(s):
    client = choose(s.pending)
    s.pending[client].attempts += 1
    if s.pending[client].attempts == 2:
        perform(s, client)


def in_pairs(s):
    first, second = choose(s.pending), choose(s.pending)
    if first == second:
        perform(s, first)
    else:
        s.value = ((s.pending[first].value or 0) + (s.pending[second].value or 0)) % 5


def by_size(s):
    perform(s, choose(s.pending))
    if len(s.pending) == 2:
        s.value = 4


def by_slice(s):
    perform(s, choose(sorted(s.pending)[1:] or s.pending))


def by_property(s):
    perform(s, choose(s.later_clients))


def oldest_first(s):
    require(s.pending)
    perform(s, next(iter(s.pending)))


def after_replacement(s):
    s.pending = dict(s.pending)
    by_choice(s)


def within_bound(s):
    client = choose(s.pending)
    require_bound(client > 0)
    perform(s, client)


PER_KEY = [by_choice, by_item, by_domain, on_second_attempt, in_pairs]
WHOLE_DICT = [by_size, by_slice, by_property, oldest_first, after_replacement]


def build_register(step):
    model = Model("register", "a register whose operations take effect in unlogged steps", Scope)
    model.initial(lambda _: State())
    model.transition(name="take_effect")(step)

    @model.transition()
    def invoke(s, client, value):
        require(client not in s.pending and client not in s.replies)
        s.pending[client] = Request(value)
        s.invocations += 1

    @model.transition()
    def reply(s, client, value):
        require(s.replies.pop(client, None) == value)

    return model


def call(action, *arguments, **keys):
    return {"action": action, "args": arguments, **keys}


def complete(client, written, seen):
    return [call("invoke", client, written), call("reply", client, seen)]


@pytest.fixture
def validate(tmp_path):
    def run(step, *files, **options):
        paths = [tmp_path / f"{number}.jsonl" for number in range(len(files))]
        for path, lines in zip(paths, files, strict=True):
            path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        return zabcheck.validate(
            paths, model=build_register(step), unlogged="take_effect", logged="all", **options
        )

    return run


def build_stale_read(seen):
    """All clients but one start a write of 1 or 2. The last writes 3, then 0, and reads ``seen``."""
    last = CLIENTS - 1
    lines = [call("invoke", client, 1 + client % 2) for client in range(last)]
    return [*lines, *complete(last, 3, 3), *complete(last, 0, 0), *complete(last, None, seen)]


@pytest.mark.parametrize(
    "step",
    [
        by_choice,
        pytest.param(by_item, marks=pytest.mark.long),
        pytest.param(by_domain, marks=pytest.mark.long),
    ],
)
def test_rejects_an_overwritten_value_among_unfinished_writes(validate, step):
    lines = build_stale_read(3)
    outcome = validate(step, lines, limits=Limits(states=2000))
    assert outcome.verdict == "violates"
    assert outcome.match.matched_steps == len(lines) - 1


def test_accepts_the_value_of_an_unfinished_write(validate):
    assert validate(by_choice, build_stale_read(2), limits=Limits(states=2000)).verdict == "conforms"


@pytest.mark.parametrize("step", [by_size, within_bound])
def test_proves_nothing_about_a_step_that_it_cannot_represent(validate, step):
    assert validate(step, build_stale_read(3), limits=Limits(states=1000)).verdict == "inconclusive"


def spin(s):
    client = choose(s.pending)
    while client in s.replies:  # only the abstraction has a pending request that is answered
        pass
    perform(s, client)


def append_digit(s):
    s.value = 10 * s.value + s.pending.pop(choose(s.pending)).value


@pytest.mark.parametrize("step", [spin, append_digit])
def test_gives_up_if_only_the_abstraction_does_not_end(validate, monkeypatch, step):
    monkeypatch.setattr(log_validation, "STALLED_STATES_BEFORE_REDUCTION", 1)
    monkeypatch.setattr(log_validation, "ABSTRACT_STEPS_PER_STATE", 10**9)
    monkeypatch.setattr(abstraction, "MAX_EXPANSION_SECONDS", 0.1)
    lines = [call("invoke", 0, 1), call("invoke", 1, 2), call("invoke", 2, 3), call("invoke", 3, 4)]
    lines += [{"state": {"pending": {}}}]
    assert validate(step, lines).verdict == "conforms"


def generate_files(rng):
    """Return the files of a small trace, in which about half of the clients never get their last reply."""
    files, values = [[] for _ in range(rng.choice((1, 1, 2)))], [0]
    for client in range(rng.randint(3, 4)):
        lines = rng.choice(files)
        for _ in range(rng.randint(1, 2)):
            written = rng.choice((None, 1, 2, 3))
            values += [written] * bool(written)
            lines.append(call("invoke", client, written))
            if rng.random() < 0.4:
                break
            seen = written or rng.choice((*values, values[-1], 4))
            observed = rng.choice(({}, {}, {}, {"value": rng.choice(values)}, {"replies": {}}))
            lines.append(call("reply", client, seen, state=observed))
    files[0] += complete(9, None, rng.randrange(5))
    return [lines for lines in files if lines]


# The last line of each trace needs several steps on a summarized key, the number of such keys, or their items.
RARE_TRACES = [
    [call("invoke", 0, 3), call("invoke", 1, None, state={"value": 3})],
    [*(call("invoke", client, 1) for client in range(3)), call("invoke", 3, None, state={"value": 4})],
    [call("invoke", 0, 1), call("invoke", 1, 2), call("invoke", 2, None, state={"value": 2})],
    [call("invoke", 0, 3), call("invoke", 1, 2, state={"pending": {"0": {"value": 3}, "1": {"value": 2}}})],
]


@pytest.mark.long_except("2-by_choice", "2-by_item", "2-in_pairs", "2-by_size", "2-by_slice", "2-by_property")
@pytest.mark.parametrize("step", PER_KEY + WHOLE_DICT)
@pytest.mark.parametrize("seeds", [range(2), range(2, 12)], ids=len)
def test_blocks_no_line_that_the_exhaustive_search_matches(validate, monkeypatch, step, seeds):
    counts = Counter()

    def compare(validation, search):
        validation._run_search(search)  # noqa: SLF001
        assert search.stop is None
        last = search.furthest[0]
        for node in {sum(node.cut): node for node in last.list_run()}.values():
            if node.cut == validation.order.final_cut:
                continue
            stalled = DovetailingSearch(validation.matcher, validation.order, None, lambda _: None)
            stalled.furthest, stalled.states = [node], 10_000
            is_blocked = validation._is_blocked_in_abstraction(stalled)  # noqa: SLF001
            assert not is_blocked or sum(node.cut) == search.level, files
            counts[is_blocked] += 1

    monkeypatch.setattr(log_validation.LogValidation, "_run_with_abstraction", compare)
    generated = (generate_files(Random(FIRST_SEED + seed)) for seed in seeds)
    for files in (*([lines] for lines in RARE_TRACES), *generated):
        validate(step, *files)
    assert counts[False]
    assert counts[True] or step in WHOLE_DICT or len(seeds) < 10
