"""The course of a transaction or a lock in sentences."""

from __future__ import annotations

import dataclasses

import pytest

from tests.reports.courses import HELD_TWICE, LOST, leads
from zabcheck.checker.counterexample.lifecycle import Lifecycle, LifecycleEvent, Standing
from zabcheck.reports.text.lifecycle import format_lifecycle


def test_a_loss_is_told_from_the_first_copy_to_the_leader_that_lacks_it() -> None:
    assert format_lifecycle(LOST, 80) == [
        "What became of transaction 2.1",
        "   5  server 2 leads epoch 2",
        "  11  server 2 has 2.1 in memory",
        "  14  server 1 has 2.1 on disk",
        "  16  server 2 has 2.1 on disk; committed",
        "  17  server 2 crashes",
        "  19  server 1 leads epoch 3",
        "  25  server 3 writes epoch 3 to its disk",
        "   ^  here it goes wrong: its epoch is on disk, and the transactions of that",
        "      epoch's beginning are not",
        "  26  server 3 crashes and loses 2.1",
        "  29  server 3 leads epoch 4 without 2.1",
        "  should have been: server 3 writes the transactions first, then the epoch",
    ]


def test_two_who_hold_a_lock_are_named_together() -> None:
    assert format_lifecycle(HELD_TWICE, 80) == [
        "What became of the lock",
        "  3  c1 holds the lock",
        "  5  the session of c1 expires",
        "  ^  here it goes wrong: c1 does not hear of it, and goes on",
        "  7  c2 holds the lock while c1 holds the lock",
    ]


def test_who_loses_what_stands_for_the_lock_still_holds_it() -> None:
    holds = [Standing(role, active=True) for role in ("holds the lock with /lock/1", "holds the lock")]
    moments = (
        LifecycleEvent(1, "c1 begins", (holds[0],)),
        LifecycleEvent(2, "/lock/1 is deleted", (holds[1],)),
    )
    assert (
        format_lifecycle(Lifecycle("", ("c1",), moments), 80)[-1]
        == "  2  /lock/1 is deleted: c1 still holds the lock"
    )


@pytest.mark.parametrize("width", [40, 80, 120])
def test_no_line_is_wider_than_asked_and_no_word_is_lost(width: int) -> None:
    made = format_lifecycle(LOST, width)
    assert max(map(len, made)) <= width
    assert " ".join(" ".join(made).split()) == " ".join(" ".join(format_lifecycle(LOST, 1_000)).split())


def test_a_long_course_keeps_every_loss_commit_and_mistake() -> None:
    told = "\n".join(format_lifecycle(_long(20), 80))
    assert len(told.splitlines()) < 14
    for kept in ("; committed", "^  here it goes wrong", "server 1 loses 1.1"):
        assert kept in told


def _long(changes: int) -> Lifecycle:
    """A transaction that is committed while leaders change, and lost at the end."""
    moments = [LifecycleEvent(0, "", (leads(1), Standing("looks for a leader")))]
    for number in range(1, changes):
        status = "committed" if number > changes // 2 else ""
        moments.append(
            LifecycleEvent(
                number, "", (leads(number, "on disk"), Standing(f"follows in epoch {number}")), status
            )
        )
    moments.append(LifecycleEvent(changes, "", (leads(changes), moments[-1].standings[1]), "committed"))
    return Lifecycle(
        "transaction 1.1", ("s1", "s2"), tuple(moments), turning_point=changes // 3, reason="it may not"
    )


def test_a_recording_is_told_by_the_clock() -> None:
    timed = tuple(dataclasses.replace(m, time=f"19:47:0{m.number}") for m in HELD_TWICE.moments)
    assert (
        format_lifecycle(dataclasses.replace(HELD_TWICE, moments=timed), 80)[1]
        == "  19:47:03  c1 holds the lock"
    )


def test_what_was_there_before_the_first_step_is_said_where_it_matters() -> None:
    begin = dataclasses.replace(
        LOST, moments=(LifecycleEvent(0, "", (leads(2, "on disk"), *LOST.moments[0].standings[1:])),)
    )
    assert format_lifecycle(begin, 80)[1] == "    at first, server 1 leads epoch 2, server 1 has 2.1 on disk"


def test_nothing_from_a_model_controls_the_terminal() -> None:
    hostile = dataclasses.replace(HELD_TWICE, subject="\x1b[31m\nx", reason="\x1b[0m\r", expected="\u202e")
    assert all(line.isprintable() for line in format_lifecycle(hostile, 80))
