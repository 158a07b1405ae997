"""A result on the terminal, at several widths, in full."""

from __future__ import annotations

import dataclasses
import io
import re
from textwrap import dedent
from typing import TYPE_CHECKING, Any

import pytest
from rich.text import Text

from zabcheck.checker.counterexample.lifecycle import Lifecycle, LifecycleEvent, Standing
from zabcheck.checker.result import KnownBug, PropertyResult
from zabcheck.reports.commands.check_summary import summarize_check
from zabcheck.reports.commands.check_verbose import show_result
from zabcheck.reports.tty.console import create_console, print_wrapped
from zabcheck.reports.tty.summary import print_summary

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult


def shown(result: CheckResult, width: int = 80, walks: str = "") -> str:
    stream = io.StringIO()
    show_result(create_console(stream, width), result, walks=walks)
    return stream.getvalue()


def briefly(result: CheckResult, width: int = 80, walks: str = "") -> str:
    stream = io.StringIO()
    print_summary(create_console(stream, width), summarize_check(result, walks))
    return stream.getvalue()


def test_holds_in_brief(samples: Any) -> None:
    assert briefly(samples.holds) == dedent("""\
        holds: zab with --servers 3 --max-epochs 2 keeps Agreement and Monotone
          never seen within these bounds: Asleep
          something to know
          1,282,949 states, 3 levels, 1.5 s
        """)


def test_violated_in_brief(samples: Any) -> None:
    """Without anything to follow, the last steps are told, and what is false after them."""
    assert briefly(samples.violated, 100) == dedent("""\
        violated: zab with amnesia and --servers 3 --max-epochs 2 breaks Agreement: Servers that deliver,
          deliver the same.
          1  elect(s1)  s1.role LOOKING → LEADING · voters +{s1}
          2  propose(s1, s2)  s1.delivered +⟨1.1⟩ · channels[s1][s2] +⟨Propose(zxid=1.1, value=0,
             sender=s1), Commit(zxid=1.1)⟩
          3  receive_the_head_of_the_channel_and_handle_it(s1, s2)  s2.role LOOKING → FOLLOWING ·
             s2.delivered +⟨2.1⟩ · channels[s1][s2] -⟨Propose(zxid=1.1, value=0, sender=s1)⟩
          4  stutter  nothing changes
          Agreement is false for one = s1, other = s2 after step 4: s1 has delivered 1.1, which s2 has
            not, and s2 has delivered 2.1
          not decided: 1 other property (--property NAME asks one alone)
          something to know
          1,282,949 states, 3 levels, 1.5 s
        """)


def test_what_became_of_a_transaction_is_the_story(samples: Any) -> None:
    moments = (
        LifecycleEvent(0, "", (Standing("leads epoch 1"),)),
        LifecycleEvent(3, "s1 crashes", (Standing(down=True),)),
    )
    trace = dataclasses.replace(samples.trace, followed=Lifecycle("transaction 2.1", ("s1",), moments))
    bug = KnownBug("ZOOKEEPER-1", "not fixed yet")
    known = dataclasses.replace(
        samples.violated, counterexample=trace, remarks=("the bounds are narrow", str(bug)), known_bugs=(bug,)
    )
    lines = briefly(known).splitlines()
    assert lines[2:5] == [
        "  known bug ZOOKEEPER-1: not fixed yet",
        "  s1 has delivered 1.1, which s2 has not, and s2 has delivered 2.1",
        "What became of transaction 2.1",
    ]
    assert lines.index("  the bounds are narrow") > 4
    assert "elect" not in "\n".join(lines)


def test_the_mistake_is_marked_where_nothing_can_be_followed(samples: Any) -> None:
    course = Lifecycle("", ("s1",), (), turning_point=4, reason="it was late", expected="s1 waits")
    told = dataclasses.replace(
        samples.violated, counterexample=dataclasses.replace(samples.trace, followed=course)
    )
    marked = "  4  stutter  nothing changes\n  ^  here it goes wrong: it was late\n     should have been: s1 waits\n"
    assert marked in briefly(told)
    assert marked in shown(told)


def test_the_fault_in_words(samples: Any) -> None:
    outcome = dataclasses.replace(samples.violated.properties["Agreement"], fault="deliver two histories")
    result = dataclasses.replace(
        samples.violated,
        subject="ZooKeeper 3.8.0",
        properties={"Agreement": outcome},
    )
    assert briefly(result).startswith("violated: ZooKeeper 3.8.0 can deliver two histories (Agreement)\n")


def test_commands_are_never_wrapped(samples: Any) -> None:
    command = "zabcheck check zab --servers 3 --html 'a file.html' " + "--verbose " * 12
    stream = io.StringIO()
    print_summary(
        create_console(stream, 40),
        dataclasses.replace(summarize_check(samples.holds), next_commands=(("more", command),)),
    )
    assert stream.getvalue().endswith(f"  more:  {command}\n")


def test_the_whole(samples: Any) -> None:
    assert shown(samples.holds) == dedent("""\
        holds: zab with --servers 3 --max-epochs 2 keeps Agreement and Monotone
          note: something to know
          bounds: --servers 3 --max-epochs 2

        Invariants  true in every state
          holds  Agreement  Servers that deliver, deliver the same, whatever else
                            happens.

        Step properties  true of every step
          holds  Monotone  No epoch falls.

        Goals  true in some state
          reached    Elected  level 2: Some server leads.
          unreached  Asleep   Some server sleeps.
          reached in no state of this scope: Asleep

        Undecided
          needs --ghosts 1: P1s

        Transitions  how often each fired
          elect           12  propose  1,234,567  sleep            0
          never fired in this scope: sleep
          sleep: reads servers[s1].log whole in 812 situations; read less

        The search
          1,282,949 distinct states in 3 levels · 2,600,000 generated
          1.5 s · 855 k states/s · 2 workers
          native engine · fingerprint store · 64.0 MiB peak · 21.8 bytes per state
          4,321 evaluations in Python
          probability that two states were taken for one: below 1e-26
          7 terminal states · 0 deadlocks
        """)


def test_the_whole_of_a_violation(samples: Any) -> None:
    """Every change of every step is there, with its evidence."""
    text = shown(samples.violated)
    assert "\nUndecided\n  the search ended with the violation: Monotone, Asleep\n" in text
    assert text.partition("\nCounterexample: ")[2] == dedent("""\
        Agreement  4 steps from an initial state
          1  elect(s1)  s1.role LOOKING → LEADING · voters +{s1}
          2  propose(s1, s2)  s1.delivered +⟨1.1⟩ · channels[s1][s2] +⟨Propose(zxid=1.1,
             value=0, sender=s1), Commit(zxid=1.1)⟩
          3  receive_the_head_of_the_channel_and_handle_it(s1, s2)  s2.role LOOKING →
             FOLLOWING · s2.delivered +⟨2.1⟩ · channels[s1][s2] -⟨Propose(zxid=1.1,
             value=0, sender=s1)⟩
          4  stutter  nothing changes

          Agreement is false for one = s1, other = s2 after step 4: s1 has delivered
          1.1, which s2 has not, and s2 has delivered 2.1
            s1.delivered = ⟨1.1⟩
            s2.delivered = ⟨2.1⟩
        """)


def test_a_step_in_words_has_its_changes_too(samples: Any) -> None:
    first, *others = samples.trace.steps
    steps = (dataclasses.replace(first, story="server 1 is elected"), *others)
    told = dataclasses.replace(
        samples.violated, counterexample=dataclasses.replace(samples.trace, steps=steps)
    )
    assert "\n  1  server 1 is elected\n     elect(s1)  s1.role LOOKING → LEADING" in shown(told)
    assert "\n  1  server 1 is elected\n  2  " in briefly(told)


@pytest.mark.parametrize("width", [40, 60, 80, 100, 120, 200])
@pytest.mark.parametrize("verdict", ["holds", "violated", "incomplete"])
def test_nothing_is_cut_or_wider_than_the_terminal(samples: Any, verdict: str, width: int) -> None:
    for text in (shown(getattr(samples, verdict), width), briefly(getattr(samples, verdict), width)):
        lines = text.splitlines()
        assert max(map(len, lines)) <= width
        assert [line for line in lines if line != line.rstrip() or "…" in line] == []


def test_incomplete(samples: Any) -> None:
    text = shown(samples.incomplete, 120)
    said = "no violation found, but the limit of 10 seconds was reached\n"
    assert text.startswith(f"incomplete: zab with --servers 3 --max-epochs 2: {said}")
    assert briefly(samples.incomplete, 120).splitlines()[0] == text.splitlines()[0]
    assert "Undecided\n  not violated so far: Agreement, Monotone\n  not reached so far: Asleep\n" in text
    assert "never fired so far: sleep" in text


def test_walks_prove_nothing(samples: Any) -> None:
    reason = "10 random walks with 50 steps are not a proof"
    walked = dataclasses.replace(
        samples.incomplete, reason=reason, distinct_states=0, depth=0, generated_states=50
    )
    walks = "seed 7, walks of at most 6 states"
    assert briefly(walked, 80, walks) == dedent("""\
        incomplete: zab with --servers 3 --max-epochs 2: no violation found, but 10
          random walks with 50 steps are not a proof
          something to know
          50 steps, 1.5 s; seed 7, walks of at most 6 states
        """)
    assert "\nThe search\n  50 steps · 1.5 s · 33 steps/s\n" in shown(walked, walks=walks)


def test_exact_store_and_symmetry(samples: Any) -> None:
    text = shown(
        dataclasses.replace(samples.holds, store="exact", collision_bound=0.0, symmetric_states=7_000_000)
    )
    assert "probability" not in text
    assert "1,282,949 orbits in 3 levels, standing for 7,000,000 distinct states\n" in text


def test_goal_that_was_asked_for_and_not_reached(samples: Any) -> None:
    goals = {"Asleep": PropertyResult("unreached", "goal", "Some server sleeps.")}
    result = dataclasses.replace(samples.holds, verdict="violated", properties=goals)
    assert briefly(result).startswith("violated: zab with --servers 3 --max-epochs 2 never reaches Asleep\n")
    assert "Transitions" in shown(result)


def test_nothing_reaches_the_terminal_that_controls_it(samples: Any) -> None:
    hostile = "\x1b[2J\x1b]0;x\x07\u202e\x9b31m"
    steps = (dataclasses.replace(samples.trace.steps[0], transition=hostile, arguments={hostile: hostile}),)
    trace = dataclasses.replace(samples.trace, clause=hostile, evidence=((hostile, hostile),), steps=steps)
    text = shown(dataclasses.replace(samples.violated, model=hostile, counterexample=trace, notes=(hostile,)))
    assert not set("\x1b\x07\u202e\x9b") & set(text)
    assert "␛[2J␛]0;x␇" in text


def test_witness(samples: Any) -> None:
    witness = dataclasses.replace(samples.holds, witness=samples.trace)
    text = shown(witness)
    assert "Witness: Agreement  4 steps from an initial state\n" in text
    assert "Agreement is reached for one = s1, other = s2 after step 4" in text


def living(samples: Any, kind: str, **ending: int) -> str:
    trace = dataclasses.replace(samples.trace, evidence=(), arguments={}, clause="", **ending)
    outcome = dataclasses.replace(samples.violated.properties["Agreement"], kind=kind)
    properties = {**samples.violated.properties, "Agreement": outcome}
    return shown(dataclasses.replace(samples.violated, counterexample=trace, properties=properties))


def test_a_run_that_goes_on_for_ever(samples: Any) -> None:
    text = living(samples, "eventually", since=1, cycle_from=2)
    assert re.search(r"^  2  (?:.*\n)+?  then for ever:\n  3  ", text, re.MULTILINE)
    assert "\n  Agreement stays false for ever after step 1: Servers that" in text
    assert "\nLiveness  becomes true on every fair run without faults\n  violated  Agreement" in text


def test_a_run_that_may_stop(samples: Any) -> None:
    text = living(samples, "eventually", since=0, cycle_from=4)
    assert re.search(
        r"^  4  (?:.*\n)+?  then nothing more has to happen\n\n  Agreement stays", text, re.MULTILINE
    )
    assert "\n  Agreement stays false for ever from the initial state on: Servers that" in text


def test_a_state_without_return(samples: Any) -> None:
    text = living(samples, "recovery", since=4)
    assert "\n  Agreement cannot become true without faults after step 4: Servers that" in text


def test_violation_in_an_initial_state(samples: Any) -> None:
    short = dataclasses.replace(samples.trace, steps=(), evidence=(), arguments={}, clause="")
    text = shown(dataclasses.replace(samples.violated, counterexample=short))
    assert "Agreement is false in the initial state: Servers that deliver, deliver the" in text


def test_all_evidence_is_shown(samples: Any) -> None:
    much = dataclasses.replace(samples.trace, evidence=tuple((f"field{i}", "x" * 200) for i in range(20)))
    text = shown(dataclasses.replace(samples.violated, counterexample=much))
    assert text.count("x") >= 20 * 200
    assert max(map(len, text.splitlines())) == 80


def test_colour_only_on_a_terminal_that_wants_it(samples: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    class Terminal(io.StringIO):
        def isatty(self) -> bool:
            return True

    def written() -> str:
        stream = Terminal()
        show_result(create_console(stream, 80), samples.holds)
        return stream.getvalue()

    for name in ("NO_COLOR", "FORCE_COLOR", "TTY_COMPATIBLE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("TERM", "xterm-256color")
    assert "\x1b[32mholds" in written()
    monkeypatch.setenv("NO_COLOR", "1")
    assert "\x1b[3" not in written()
    assert "\x1b[9" not in written()


@pytest.mark.parametrize("columns", ["0", "1", "7"])
def test_no_terminal_is_too_narrow_to_say_it(monkeypatch: pytest.MonkeyPatch, columns: str) -> None:
    monkeypatch.setenv("COLUMNS", columns)
    stream = io.StringIO()
    print_wrapped(create_console(stream), Text("a committed transaction is lost"))
    assert " ".join(stream.getvalue().split()) == "a committed transaction is lost"
