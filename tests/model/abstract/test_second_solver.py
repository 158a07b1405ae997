"""cvc5 answers the same obligations from their SMT-LIB; it refutes none, and confirms most."""

from __future__ import annotations

from collections import Counter

import pytest

from zabcheck.checker.proof.obligations import generate_obligations
from zabcheck.checker.proof.smtlib import format_script
from zabcheck.checker.proof.solver import Z3Encoder
from zabcheck.model.abstract import MUTANTS, THEORY

pytestmark = pytest.mark.slow
EFFORT = "100000"
"""The most that cvc5 may spend on an obligation, in units that do not depend on the machine."""


def answer(text: str) -> str:
    import cvc5  # noqa: PLC0415 - only where the long tests are

    solver = cvc5.Solver()
    solver.setOption("rlimit-per", EFFORT)
    parser = cvc5.InputParser(solver)
    parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, text, "obligation")
    symbols, said = parser.getSymbolManager(), ""
    while not (command := parser.nextCommand()).isNull():
        said += command.invoke(solver, symbols) or ""
    return said.strip()


def test_cvc5_confirms_what_it_can(capsys: pytest.CaptureFixture[str]) -> None:
    language = Z3Encoder(THEORY)
    answers = Counter(
        answer(format_script(language, obligation)) for obligation in generate_obligations(THEORY)
    )
    with capsys.disabled():
        print(f"\ncvc5 confirms {answers['unsat']} of {answers.total()} obligations")  # noqa: T201 - the count is wanted
    assert answers["sat"] == 0
    assert answers["unsat"] > 0.9 * answers.total()


def test_cvc5_does_not_confirm_a_mutant() -> None:
    theory = MUTANTS["truncated-still-counts"].apply(THEORY)
    language = Z3Encoder(theory)
    (wrong,) = (o for o in generate_obligations(theory) if o.name == "truncate/acked-kept")
    assert answer(format_script(language, wrong)) != "unsat"
    (right,) = (o for o in generate_obligations(theory) if o.name == "crash/acked-kept")
    assert answer(format_script(language, right)) == "unsat"
