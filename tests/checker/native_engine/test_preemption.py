"""A search that is preempted at any line is saved, and resumes to the result of an uninterrupted search.

A trace function stands in for the watchdog's timer, so no clock is involved.
"""

# ruff: noqa: SLF001 - the watchdog has no public way to be triggered at an exact point
import math
import random
import sys
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import count, product

import pytest

from tests.checker.agreement import facts, needs_core
from tests.checker.native_engine.growing_model import force_layout_changes, ledger
from zabcheck.checker import Limits, Model, Options, check, require
from zabcheck.checker.diagnostics import INTERRUPTED, NoteKind
from zabcheck.checker.dsl.primitives import get_step_context, set_step_context
from zabcheck.checker.exploration import watchdog

pytestmark = needs_core

ENGINE = "zabcheck.checker.native_engine"
WRITTEN, NOT_WRITTEN = NoteKind.CHECKPOINT_WRITTEN, NoteKind.CHECKPOINT_NOT_WRITTEN


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class Pair:
    x: int = 0
    y: int = 0


def make_grid(on_step=lambda _: None):
    """Return a model whose invariant fails at level 5 of 9."""
    model = Model("grid", "Two counters.", Scope)
    model.initial(lambda _: Pair())

    @model.transition(over=lambda _: ("x", "y"))
    def step(s, name):
        require(getattr(s, name) < 4)
        setattr(s, name, getattr(s, name) + 1)
        on_step(s)

    @model.invariant()
    def off_centre(s):
        return (s.x, s.y) != (2, 2)

    return model


@pytest.fixture(autouse=True)
def _without_clocks(monkeypatch, without_preemption):
    force_layout_changes(monkeypatch)
    monkeypatch.setattr("zabcheck.checker.run.has_user_code", lambda _: False)  # the cross-check is timed
    monkeypatch.setattr(f"{ENGINE}.table_builder.ALWAYS_RECHECK_COUNT", 3)
    monkeypatch.setattr(f"{ENGINE}.bfs.gc.collect", lambda: 0)
    monkeypatch.setattr("zabcheck.atomic_write.sync_durably", lambda _: None)


def preempt():
    watchdog._current.watchdog.region.reason = INTERRUPTED
    raise watchdog._Preempted


def list_notes(result):
    return [note.kind for note in result.search_notes if note.kind.name.startswith("CHECKPOINT")]


def run_preempted(model, options, files, target=math.inf):
    """Preempt a check at line number ``target`` of those that it runs in ``files``.

    Return the result, and for each line whether the search had a state by then.
    """
    lines, has_states = [], False

    def on_line(frame, event, _):
        nonlocal has_states
        current = watchdog._current.watchdog
        has_states |= frame.f_code.co_name in ("_explore_levels", "resolve_misses")
        if event == "line" and current and current.region:
            lines.append(has_states)
            if len(lines) > target:
                preempt()
        return on_line

    def on_call(frame, *_):
        # An exception in a generator that is being finalized would be discarded.
        is_traced = frame.f_code.co_filename.endswith(files) and frame.f_code.co_name != "<genexpr>"
        return on_line if is_traced else None

    previous = sys.gettrace()
    sys.settrace(on_call)
    try:
        return check(model, None, options, engine="native"), lines
    finally:
        sys.settrace(previous)


DRIVER = ("native_engine/bfs.py", "native_engine/session.py")
TABLES = (*DRIVER, "table_builder.py", "symmetry_check.py", "read_tracking.py", "growing_model.py")
FILES = {"driver": DRIVER, "tables": TABLES}
CASES = {
    "layout changes": (ledger, Options(witness="audited")),
    "symmetry": (ledger, Options(symmetry=True)),
    "exact store, two workers": (ledger, Options(store="exact", workers=2)),
    "violation": (make_grid(), Options()),
    "all violations": (make_grid(), Options(all_violations=True)),
}
LARGE_SAMPLES = [
    ("layout changes", "new", "driver"),
    ("layout changes", "resumed", "tables"),
    ("symmetry", "new", "tables"),
    ("exact store, two workers", "new", "driver"),
    ("violation", "resumed", "driver"),
    ("all violations", "new", "tables"),
]


@pytest.mark.slow
@pytest.mark.long_except(
    "layout changes-new-driver-3",
    "layout changes-new-tables-3",
    "symmetry-new-tables-3",
    "exact store, two workers-new-tables-3",
    "violation-new-tables-3",
    "all violations-new-driver-3",
    "all violations-new-tables-3",
)
@pytest.mark.parametrize(
    ("case", "origin", "traced", "samples"),
    [
        *product(CASES, ("new", "resumed"), FILES, [3]),
        *((*row, 30) for row in LARGE_SAMPLES),
    ],
)
def test_preempted_search_resumes_to_the_same_result(tmp_path, case, origin, traced, samples):
    model, options = CASES[case]
    files, is_resumed = FILES[traced], origin == "resumed"
    path, start = tmp_path / "search", tmp_path / "start"
    whole = check(model, None, options, engine="native")
    if is_resumed:
        check(model, None, replace(options, checkpoint=start, limits=Limits(depth=3)))
    saving = replace(options, checkpoint=path, resume=start if is_resumed else None)
    _, lines = run_preempted(model, saving, files)
    for target in random.Random(case).sample(range(len(lines)), samples):
        path.unlink(missing_ok=True)
        result, seen = run_preempted(model, saving, files, target)
        assert get_step_context() is None, target
        assert result.verdict == "incomplete" or facts(result) == facts(whole), target
        notes = list_notes(result)
        assert (WRITTEN in notes) == path.exists() == (NOT_WRITTEN not in notes), target
        assert path.exists() or not seen[-1], target
        if path.exists():
            resumed = check(model, None, replace(options, resume=path))
            assert list_notes(resumed) == [NoteKind.CHECKPOINT_RESUMED], target
            assert facts(resumed) == facts(whole), target


def test_assertions_fail_outside_a_search_that_was_preempted_before_its_cleanup(monkeypatch):
    def install_and_preempt(context):
        set_step_context(context)
        preempt()

    monkeypatch.setattr(f"{ENGINE}.table_builder.set_step_context", install_and_preempt)
    model = make_grid()
    safe = model.assertion("Safe", "It is safe.")
    assert check(model, engine="native").verdict == "incomplete"
    with pytest.raises(AssertionError, match="Safe"):
        safe.check(condition=False)


def swallow_preemption(s):
    with suppress(BaseException):
        preempt()
    s.x = s.y = 0


def fail_in_cleanup(_):
    try:
        preempt()
    finally:
        raise ValueError


@pytest.mark.slow
@pytest.mark.parametrize(
    "stop",
    [
        pytest.param(lambda _: preempt(), marks=pytest.mark.long),
        swallow_preemption,
        pytest.param(fail_in_cleanup, marks=pytest.mark.long),
    ],
)
def test_saves_the_search_whichever_step_is_preempted(tmp_path, stop):
    path, remaining = tmp_path / "search", math.inf

    def on_step(s):
        nonlocal remaining
        remaining -= 1
        if remaining == -1:
            stop(s)

    model, saved_states = make_grid(on_step), []
    whole = check(model, None, Options(), engine="native")
    for target in count():
        remaining = target
        result = check(model, None, Options(checkpoint=path))
        if not path.exists():
            assert list_notes(result) == [NOT_WRITTEN]
            continue
        if result.distinct_states == whole.distinct_states:
            break
        resumed = check(model, None, Options(resume=path))
        assert facts(resumed) == facts(whole)
        assert [(note.kind, note.states) for note in resumed.search_notes] == [
            (NoteKind.CHECKPOINT_RESUMED, result.distinct_states)
        ]
        saved_states.append(result.distinct_states)
    assert len(set(saved_states)) > 2


@pytest.mark.slow
def test_keyboard_interrupt_saves_the_search_and_propagates(tmp_path):
    def interrupt(s):
        if s.x == 3:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        check(make_grid(interrupt), None, Options(checkpoint=tmp_path / "search"))
    resumed = check(make_grid(), None, Options(resume=tmp_path / "search"))
    assert list_notes(resumed) == [NoteKind.CHECKPOINT_RESUMED]
    assert facts(resumed) == facts(check(make_grid(), None, engine="native"))


@pytest.mark.slow
def test_saves_a_finished_search_whose_cross_check_is_preempted(tmp_path, monkeypatch):
    options = Options(properties=("audits_grow",))
    whole = check(ledger, None, options, engine="native")
    with monkeypatch.context() as patch:
        patch.setattr("zabcheck.checker.run.has_user_code", lambda _: True)
        patch.setattr("zabcheck.checker.run.cross_check", lambda *_: preempt())
        result = check(ledger, None, replace(options, checkpoint=tmp_path / "search"))
    assert (result.verdict, list_notes(result)) == ("incomplete", [WRITTEN])
    assert facts(check(ledger, None, replace(options, resume=tmp_path / "search"))) == facts(whole)


def test_says_so_if_memory_does_not_suffice_to_save(tmp_path, monkeypatch):
    def fail(*_):
        raise MemoryError

    monkeypatch.setattr(f"{ENGINE}.bfs.save_search", fail)
    result = check(ledger, None, Options(checkpoint=tmp_path / "search", limits=Limits(depth=3)))
    assert (result.depth, list_notes(result)) == (3, [NOT_WRITTEN])
