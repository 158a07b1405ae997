"""The text rendering of a transaction's or lock's lifecycle."""

from __future__ import annotations

import dataclasses

import msgspec
import pytest

from tests.reports.courses import HELD_TWICE, LOST, leads
from zabcheck.checker.result import Lifecycle, LifecycleEvent, Standing, Step
from zabcheck.reports.json_keys import LIFECYCLE, serialize
from zabcheck.reports.result_reader import StoredTrace
from zabcheck.reports.text.lifecycle import format_lifecycle, format_subject
from zabcheck.reports.text.trace_table import format_trace_table


def test_formats_lost_transaction(golden) -> None:
    golden("\n".join(format_lifecycle(LOST, 80)))


@pytest.mark.parametrize(
    ("last", "row"),
    [
        ("server 1 restarts", "after 1 other step, server 1 restarts"),
        ("server 1 votes", "server 1 restarts; after 1 other step, server 1 votes"),
    ],
)
def test_a_range_of_minor_steps_is_a_sentence(last: str, row: str) -> None:
    steps = [Step("step", {}, (), story=story) for story in ("something happens", last)]
    events = (LifecycleEvent(0, "", (Standing("", down=True),)), LifecycleEvent(2, last, (Standing(""),)))
    lines = format_trace_table(steps, Lifecycle("lock", ("1",), events), 100, "Counterexample")
    assert lines[-1].strip(" -") == f"1-2  {row}"


def test_names_both_lock_holders(golden) -> None:
    golden("\n".join(format_lifecycle(HELD_TWICE, 80)))


def test_client_still_holds_lock_after_its_znode_is_deleted(golden) -> None:
    holds = [Standing(role, active=True) for role in ("holds the lock with /lock/1", "holds the lock")]
    events = (
        LifecycleEvent(1, "c1 begins", (holds[0],)),
        LifecycleEvent(2, "/lock/1 is deleted", (holds[1],)),
    )
    golden(format_lifecycle(Lifecycle("", ("c1",), events), 80)[-1])


@pytest.mark.parametrize("width", [40, 80, 120])
def test_wraps_to_width_without_losing_words(width: int) -> None:
    lines = format_lifecycle(LOST, width)
    assert max(map(len, lines)) <= width
    assert " ".join(" ".join(lines).split()) == " ".join(" ".join(format_lifecycle(LOST, 1_000)).split())


def test_long_lifecycle_keeps_commit_loss_and_root_cause(golden) -> None:
    text = "\n".join(format_lifecycle(build_long_lifecycle(20), 80))
    assert len(text.splitlines()) < 14
    golden(text)


def build_long_lifecycle(changes: int) -> Lifecycle:
    """Build the lifecycle of a transaction that is committed during many leader changes and finally lost."""
    events = [LifecycleEvent(0, "", (leads(1), Standing("looks for a leader")))]
    for number in range(1, changes):
        status = "committed" if number > changes // 2 else ""
        events.append(
            LifecycleEvent(
                number, "", (leads(number, "on disk"), Standing(f"follows in epoch {number}")), status
            )
        )
    events.append(LifecycleEvent(changes, "", (leads(changes), events[-1].standings[1]), "committed"))
    return Lifecycle(
        "transaction 1.1",
        ("s1", "s2"),
        tuple(events),
        turning_point=changes // 3,
        reason="it may not",
        subject_name="1.1",
    )


def test_shows_times_for_recordings(golden) -> None:
    timed = tuple(dataclasses.replace(m, time=f"19:47:0{m.number}") for m in HELD_TWICE.moments)
    golden(format_lifecycle(dataclasses.replace(HELD_TWICE, moments=timed), 80)[1])


def test_describes_initial_leader_and_copies(golden) -> None:
    lifecycle = dataclasses.replace(
        LOST, moments=(LifecycleEvent(0, "", (leads(2, "on disk"), *LOST.moments[0].standings[1:])),)
    )
    golden(format_lifecycle(lifecycle, 80)[1])


@pytest.mark.parametrize(
    ("standing", "count", "sentence"),
    [
        (Standing("holds the lock", active=True), 2, "server 1 holds the lock (as does server 2)"),
        (Standing("holds the lock", active=True), 3, "server 1 holds the lock (as do servers 2 and 3)"),
        (Standing("is elected", active=True), 2, "server 1 is elected (as is server 2)"),
        (Standing("is elected", active=True), 3, "server 1 is elected (as are servers 2 and 3)"),
    ],
)
def test_verb_agrees_with_the_other_actors(standing: Standing, count: int, sentence: str) -> None:
    lifecycle = Lifecycle("", ("s1", "s2", "s3")[:count], (LifecycleEvent(0, "", (standing,) * count),))
    assert format_lifecycle(lifecycle, 80)[1].endswith(f"initially, {sentence}")


def test_faulty_first_step_is_not_called_initial() -> None:
    events = (LifecycleEvent(0, "server 1 votes twice", (Standing(),)),)
    assert (
        format_lifecycle(Lifecycle("", ("s1",), events, turning_point=0, is_recorded=True), 80)[1].strip()
        == "server 1 votes twice"
    )


def test_escapes_control_characters() -> None:
    hostile = dataclasses.replace(HELD_TWICE, subject="\x1b[31m\nx", reason="\x1b[0m\r", expected="\u202e")
    assert all(line.isprintable() for line in format_lifecycle(hostile, 80))


@pytest.mark.parametrize(
    ("subject", "name", "expected"),
    [
        ("transaction 2.1", "2.1", "2.1"),
        ("item box", "box", "item box"),
        ("/lock", "/lock", "/lock"),
        ("", "", ""),
    ],
)
def test_only_transactions_are_named_without_their_kind(subject: str, name: str, expected: str) -> None:
    lifecycle = Lifecycle(subject, (), (), subject_name=name)
    assert format_subject(lifecycle) == expected
    document = {"property": "", "arguments": {}, "clause": "", "evidence": {}, "initial": {}, "steps": ()}
    stored = msgspec.convert(document | {"followed": serialize(lifecycle, LIFECYCLE)}, StoredTrace)
    assert format_subject(stored.to_trace().followed) == expected


@pytest.mark.parametrize(
    ("step", "suffix"),
    [
        ("server 1 crashes and loses 1.1", ""),
        ("server 1 receives TRUNC 0.0 and removes 0.9, 1.0 and 1.1 from disk", ""),
        ("server 1 crashes and loses 1.10", ", and loses 1.1"),
        ("server 1 loses its connection", " and loses 1.1"),
    ],
)
def test_a_loss_is_stated_once(step: str, suffix: str) -> None:
    events = (
        LifecycleEvent(0, "", (Standing("follows", place="in memory"),), "committed"),
        LifecycleEvent(1, step, (Standing("follows"),), "committed"),
    )
    lifecycle = Lifecycle("transaction 1.1", ("s1",), events, subject_name="1.1")
    assert format_lifecycle(lifecycle, 200)[-1].endswith(f"1  {step}{suffix}")
