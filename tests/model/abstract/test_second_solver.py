"""cvc5, given the same obligations as SMT-LIB, refutes none and confirms most."""

from __future__ import annotations

from collections import Counter

import pytest

from zabcheck.checker.proof.obligations import generate_obligations
from zabcheck.checker.proof.smtlib import format_script
from zabcheck.checker.proof.solver import Z3Encoder
from zabcheck.model.abstract import MUTANTS, THEORY

pytestmark = pytest.mark.slow


RESOURCE_LIMIT = "100000"  # per obligation, in cvc5's machine-independent units


def solve_with_cvc5(text: str) -> str:
    import cvc5  # noqa: PLC0415 - the quick tests run without cvc5

    solver = cvc5.Solver(cvc5.TermManager())
    solver.setOption("rlimit-per", RESOURCE_LIMIT)
    parser = cvc5.InputParser(solver)
    parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, text, "obligation")
    symbols, output = parser.getSymbolManager(), ""
    while not (command := parser.nextCommand()).isNull():
        output += command.invoke(solver, symbols) or ""
    return output.strip()


@pytest.mark.long_cases("all")
@pytest.mark.parametrize("stride", [13, 1], ids=["sample", "all"])
def test_cvc5_refutes_no_obligation_and_confirms_over_90_percent(
    stride: int, capsys: pytest.CaptureFixture[str]
) -> None:
    encoder = Z3Encoder(THEORY)
    obligations = list(generate_obligations(THEORY))[::stride]
    answers = Counter(solve_with_cvc5(format_script(encoder, obligation)) for obligation in obligations)
    with capsys.disabled():
        print(f"\ncvc5 confirms {answers['unsat']} of {answers.total()} obligations")  # noqa: T201 - the count is wanted
    assert answers["sat"] == 0
    assert answers["unsat"] > 0.9 * answers.total()


def test_cvc5_does_not_confirm_a_mutant() -> None:
    theory = MUTANTS["truncated-still-counts"].apply(THEORY)
    encoder = Z3Encoder(theory)
    (wrong,) = (o for o in generate_obligations(theory) if o.name == "truncate/acked-kept")
    assert solve_with_cvc5(format_script(encoder, wrong)) != "unsat"
    (right,) = (o for o in generate_obligations(theory) if o.name == "crash/acked-kept")
    assert solve_with_cvc5(format_script(encoder, right)) == "unsat"
