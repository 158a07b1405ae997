"""A search that is interrupted and resumed gives the same result as an uninterrupted one."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from itertools import cycle
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker import protocols
from tests.checker.agreement import (
    CONFIGURATIONS,
    STORES,
    TWO_PHASE_COMMIT,
    facts,
    native,
    needs_core,
)
from zabcheck.checker import CheckpointError, Limits, Model, Options, UsageError, check, option, require
from zabcheck.checker.diagnostics import INTERRUPTED, NoteKind, SearchNote
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.model import models

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker import CheckResult
    from zabcheck.checker.result import Progress

pytestmark = needs_core


@dataclass(frozen=True)
class Scope:
    maximum: int = option(5, "the largest value of each number")
    step: int = option(99, "a step to this sum violates the step property")
    sum: int = option(99, "a state with this sum violates the invariant")


@dataclass
class Numbers:
    scope: Scope
    a: int = 0
    b: int = 0
    c: int = 0
    d: int = 0

    @property
    def sum(self) -> int:
        return self.a + self.b + self.c + self.d


numbers = Model("numbers", "four numbers that grow", Scope)


@numbers.initial
def zeros(scope: Scope) -> Numbers:
    return Numbers(scope)


@numbers.transition(over=lambda _: "abcd")
def grow(s: Numbers, name: str) -> None:
    value = getattr(s, name)
    require(value < s.scope.maximum)
    setattr(s, name, value + 1)


@numbers.transition()
def start_again(s: Numbers) -> None:
    require(s.sum % 7 == 5)
    s.a = s.b = s.c = s.d = 0


@numbers.goal()
def ten(s: Numbers) -> bool:
    """Reached by 146 states of one level; the reported one must not depend on interruptions."""
    return s.sum == 10


@numbers.invariant()
def sums(s: Numbers) -> bool:
    return s.sum != s.scope.sum


@numbers.step_property()
def steps(before: Numbers, after: Numbers) -> bool:
    return after.sum != after.scope.step or before.sum == after.sum


@numbers.final
def full(s: Numbers) -> bool:
    return s.sum != 4 * s.scope.maximum


def make_stopping_listener(report: int) -> Any:
    """Return a progress listener that stops the search on its ``report``-th call."""
    remaining = [report]

    def listen(progress: Progress) -> None:
        remaining[0] -= 1
        if not remaining[0]:
            raise StopSearch

    return listen


@cache
def run_uninterrupted() -> CheckResult:
    """Return the result of a complete search of ``numbers``."""
    return native(numbers, Scope(), witness="ten")


def run_with_interruptions(
    path: Path, limits: list[Limits], model: Model[Any], scope: Any, **options: Any
) -> CheckResult:
    """Run to each limit in turn, resuming from the previous checkpoint, and then to the end."""
    native(model, scope, checkpoint=path, limits=limits[0], **options)
    for limit in limits[1:]:
        result = native(model, scope, checkpoint=path, resume=path, limits=limit, **options)
        assert result.stop_reason
    result = native(model, scope, resume=path, witness="ten", **options)
    assert result.notes[0].startswith("resumed")
    return result


@pytest.mark.slow
@pytest.mark.parametrize(
    ("states", "workers", "store"),
    [(states, *CONFIGURATIONS[n % 4]) for n, states in enumerate([1, 200, 580, 650, 715, 1_294])],
)
def test_resumes_after_a_state_limit(tmp_path: Path, workers: int, store: str, states: int) -> None:
    whole = run_uninterrupted()
    assert (whole.verdict, whole.distinct_states, whole.deadlocks) == ("violated", 1_296, 1)
    limits = [Limits(states=states)]
    again = run_with_interruptions(
        tmp_path / "checkpoint", limits, numbers, Scope(), workers=workers, store=store
    )
    assert facts(again) == facts(whole)


@pytest.mark.slow
@pytest.mark.parametrize(("depth", "store"), list(zip([1, 2, 10, 11, 12, 20, 21], cycle(STORES))))
def test_resumes_after_a_depth_limit(tmp_path: Path, store: str, depth: int) -> None:
    whole = run_uninterrupted()
    again = run_with_interruptions(
        tmp_path / "checkpoint", [Limits(depth=depth)], numbers, Scope(), store=store
    )
    assert facts(again) == facts(whole)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["zab", "zookeeper"])
def test_resumes_a_shipped_model(tmp_path: Path, name: str) -> None:
    model = models()[name]
    scope = model.scope(servers=2, transactions=1, epochs=2)
    whole, path = native(model, scope), tmp_path / "checkpoint"
    part = native(model, scope, checkpoint=path, limits=Limits(depth=6))
    assert part.distinct_states < whole.distinct_states
    assert facts(native(model, scope, resume=path)) == facts(whole)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("workers", "store"), [pytest.param(1, "fingerprint", marks=pytest.mark.long), (2, "exact")]
)
def test_resumes_after_repeated_interruptions(tmp_path: Path, workers: int, store: str) -> None:
    whole = run_uninterrupted()
    limits = [Limits(states=states) for states in range(100, 1_290, 290)]
    again = run_with_interruptions(
        tmp_path / "checkpoint", limits, numbers, Scope(), workers=workers, store=store
    )
    assert facts(again) == facts(whole)


@pytest.mark.slow
@pytest.mark.long_except("exact-Scope(maximum=5, step=99, sum=11)")
@pytest.mark.parametrize("scope", [Scope(step=11), Scope(sum=11), Scope(step=10, sum=10)], ids=str)
@pytest.mark.parametrize("store", STORES)
def test_resumed_search_reports_the_same_counterexample(tmp_path: Path, scope: Scope, store: str) -> None:
    whole = native(numbers, scope, witness="ten", store=store)
    assert whole.verdict == "violated"
    for states in range(550, whole.distinct_states, 120):
        again = run_with_interruptions(
            tmp_path / "checkpoint", [Limits(states=states)], numbers, scope, store=store
        )
        assert facts(again) == facts(whole), states


@pytest.mark.slow
@pytest.mark.parametrize(
    ("workers", "store", "stride"),
    [(1, "exact", 41), pytest.param(2, "fingerprint", 79, marks=pytest.mark.long)],
)
def test_resumes_after_a_stop_by_the_progress_listener(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, workers: int, store: str, stride: int
) -> None:
    """The stop can fall between any two evaluations: within a step, or within a level that reached a goal."""
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    scope, path = TWO_PHASE_COMMIT.scope(rms=3), tmp_path / "checkpoint"
    whole = native(TWO_PHASE_COMMIT, scope, witness="all_committed")
    stops = 0
    for report in range(1, 10_000, stride):
        path.unlink(missing_ok=True)
        listener = make_stopping_listener(report)
        options: dict[str, Any] = {"workers": workers, "store": store}
        first = native(TWO_PHASE_COMMIT, scope, checkpoint=path, on_progress=listener, **options)
        if first.verdict == "holds":
            break
        assert (first.verdict, first.stop_reason) == ("incomplete", INTERRUPTED)
        if not first.distinct_states:  # stopped before the search began
            continue
        assert first.search_notes == (SearchNote(NoteKind.CHECKPOINT_WRITTEN, path=str(path)),)
        again = native(TWO_PHASE_COMMIT, scope, resume=path, witness="all_committed", **options)
        assert facts(again) == facts(whole), report
        stops += 1
    assert stops > 5


@pytest.mark.slow
def test_resumes_with_symmetry(tmp_path: Path) -> None:
    scope, path = TWO_PHASE_COMMIT.scope(rms=5), tmp_path / "checkpoint"
    whole = native(TWO_PHASE_COMMIT, scope, symmetry=True)
    native(TWO_PHASE_COMMIT, scope, symmetry=True, checkpoint=path, limits=Limits(states=100))
    again = native(TWO_PHASE_COMMIT, scope, symmetry=True, resume=path)
    assert facts(again) == facts(whole)
    assert again.symmetric_states == whole.symmetric_states == 8_832


@pytest.mark.slow
@pytest.mark.long_except("exact")
@pytest.mark.parametrize("store", STORES)
def test_resumes_within_a_level_shared_between_workers(tmp_path: Path, store: str) -> None:
    scope, path = protocols.Scope(6), tmp_path / "checkpoint"
    whole = native(protocols.odometer, scope, workers=2, store=store, variant="endless")
    options: dict[str, Any] = {"workers": 2, "store": store, "variant": "endless"}
    native(protocols.odometer, scope, checkpoint=path, limits=Limits(states=300_000), **options)
    assert facts(native(protocols.odometer, scope, resume=path, **options)) == facts(whole)


@pytest.mark.slow
def test_resumes_with_a_different_worker_count(tmp_path: Path) -> None:
    path = tmp_path / "checkpoint"
    native(numbers, Scope(), workers=1, checkpoint=path, limits=Limits(states=650))
    assert facts(native(numbers, Scope(), workers=2, resume=path)) == facts(native(numbers, Scope()))


def test_a_finished_search_leaves_no_checkpoint(tmp_path: Path) -> None:
    path = tmp_path / "checkpoint"
    assert native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), checkpoint=path).notes == ()
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_resumed_search_repeats_no_evaluation(tmp_path: Path) -> None:
    path = tmp_path / "checkpoint"
    whole = native(numbers, Scope())
    native(numbers, Scope(), checkpoint=path, limits=Limits(states=1_200))
    again = native(numbers, Scope(), resume=path)
    assert again.evaluations == whole.evaluations  # the count covers both runs


def test_the_interpreted_engine_has_no_checkpoints(tmp_path: Path, golden) -> None:
    for options in (Options(checkpoint=tmp_path / "x"), Options(resume=tmp_path / "x")):
        with pytest.raises(UsageError) as raised:
            check(numbers, Scope(), options, engine="interpreted")
        golden(raised.value)


# Invalid checkpoint files.


@pytest.fixture(scope="module")
def valid_checkpoint(tmp_path_factory: pytest.TempPathFactory) -> bytes:
    path = tmp_path_factory.mktemp("good") / "checkpoint"
    native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(), checkpoint=path, limits=Limits(depth=5))
    return path.read_bytes()


def resume_error(path: Path, model: Model[Any] = TWO_PHASE_COMMIT, scope: Any = None, **options: Any) -> str:
    """Return the one-line error with which resuming from ``path`` fails."""
    with pytest.raises(CheckpointError) as error:
        native(model, scope or model.scope(), resume=path, **options)
    message = str(error.value)
    assert "\n" not in message
    assert str(path) in message
    return message


def sample_offsets(first: int, file: bytes, step: int) -> list[int]:
    """Return offsets ``step`` apart, keeping only one in 200 of those in all-zero regions."""
    offsets = range(first, len(file), step)
    return [at for number, at in enumerate(offsets) if any(file[at : at + step]) or number % 200 == 0]


@pytest.mark.slow
def test_flipped_bit_is_detected_at_any_offset(tmp_path: Path, valid_checkpoint: bytes, golden) -> None:
    path, messages = tmp_path / "checkpoint", set()
    for offset in [
        0,
        5,
        22,
        23,
        29,
        30,
        31,
        *sample_offsets(40, valid_checkpoint, 397),
        len(valid_checkpoint) - 32,
        len(valid_checkpoint) - 1,
    ]:
        path.write_bytes(
            valid_checkpoint[:offset]
            + bytes([valid_checkpoint[offset] ^ 0x40])
            + valid_checkpoint[offset + 1 :]
        )
        messages.add(resume_error(path))
    golden("\n".join(sorted(messages)))


@pytest.mark.slow
def test_truncation_is_detected_at_any_offset(tmp_path: Path, valid_checkpoint: bytes, golden) -> None:
    path, messages = tmp_path / "checkpoint", set()
    for size in [
        0,
        1,
        21,
        22,
        29,
        30,
        31,
        62,
        63,
        *sample_offsets(70, valid_checkpoint, 809),
        len(valid_checkpoint) - 33,
        len(valid_checkpoint) - 1,
    ]:
        path.write_bytes(valid_checkpoint[:size])
        messages.add(resume_error(path))
    golden("\n".join(sorted(messages)))


@pytest.mark.slow
def test_appended_bytes_are_detected(tmp_path: Path, valid_checkpoint: bytes, golden) -> None:
    path = tmp_path / "checkpoint"
    path.write_bytes(valid_checkpoint + b"\0")
    golden(resume_error(path))


def test_rejects_a_file_that_is_not_a_checkpoint(tmp_path: Path, golden) -> None:
    path = tmp_path / "checkpoint"
    path.write_text("dear diary\n" * 100, encoding="utf-8")
    golden(resume_error(path))


def test_reports_a_missing_checkpoint(tmp_path: Path, golden) -> None:
    path = tmp_path / "checkpoint"
    golden(resume_error(path))


def test_reports_a_directory_in_place_of_a_checkpoint(tmp_path: Path, golden) -> None:
    golden(resume_error(tmp_path))


OTHER_QUERIES: dict[str, dict[str, Any]] = {
    "scope": {"scope": TWO_PHASE_COMMIT.scope(rms=4)},
    "variant": {"variant": "hasty"},
    "model": {"model": numbers},
    "properties": {"properties": ("consistent",)},
    "store": {"store": "exact"},
    "symmetry": {"symmetry": True},
}


@pytest.mark.slow
@pytest.mark.parametrize("difference", OTHER_QUERIES)
def test_rejects_a_checkpoint_of_another_query(
    tmp_path: Path, valid_checkpoint: bytes, difference: str, golden
) -> None:
    path = tmp_path / "checkpoint"
    path.write_bytes(valid_checkpoint)
    golden(resume_error(path, **OTHER_QUERIES[difference]))


def test_a_newer_format_asks_for_an_upgrade(tmp_path, valid_checkpoint, golden):
    path = tmp_path / "checkpoint"
    path.write_bytes(valid_checkpoint.replace(b"checkpoint 6", b"checkpoint 7", 1))
    golden(resume_error(path))


def test_a_checkpoint_never_replaces_another_kind_of_file(tmp_path, golden):
    path = tmp_path / "zoo.cfg"
    path.write_bytes(b"tickTime=2000\n")
    with pytest.raises(CheckpointError) as error:
        native(numbers, Scope(), checkpoint=path, limits=Limits(depth=3))
    golden(error.value)
    assert path.read_bytes() == b"tickTime=2000\n"


@pytest.mark.parametrize("where", ["missing/checkpoint", "file/checkpoint"])
def test_reports_an_unwritable_checkpoint_and_leaves_no_file(tmp_path: Path, where: str, golden) -> None:
    (tmp_path / "file").write_text("in the way", encoding="utf-8")
    path = tmp_path / where
    with pytest.raises(CheckpointError) as error:
        native(numbers, Scope(), checkpoint=path, limits=Limits(depth=3))
    golden(error.value)
    assert sorted(p.name for p in tmp_path.rglob("*")) == ["file"]


def test_an_old_checkpoint_stays_when_the_new_one_cannot_be_written(tmp_path: Path, golden) -> None:
    """The new checkpoint is written to a temporary file, which is removed if the rename fails."""
    path = tmp_path / "checkpoint"
    path.mkdir()
    with pytest.raises(CheckpointError) as error:
        native(numbers, Scope(), checkpoint=path, limits=Limits(depth=3))
    golden(error.value)
    assert [p.name for p in tmp_path.iterdir()] == ["checkpoint"]
