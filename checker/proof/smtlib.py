"""Exports obligations as SMT-LIB scripts for other solvers. An obligation is proved if its script is ``unsat``."""

import re
from typing import TYPE_CHECKING

import z3

from zabcheck.format_versions import EXPORT

if TYPE_CHECKING:
    from zabcheck.checker.proof.obligations import Obligation
    from zabcheck.checker.proof.solver import Z3Encoder


def format_script(encoder: Z3Encoder, obligation: Obligation) -> str:
    """Return an SMT-LIB 2.6 script that asserts the negation of an obligation."""
    solver = z3.Solver(ctx=encoder.context)
    solver.add(encoder.build_query(obligation))
    text = re.sub(r"\(set-info :status .*\)\n|^; .*\n", "", solver.to_smt2(), flags=re.MULTILINE)
    heading = f"; {obligation.name}: {obligation.claim.sentence or 'an assertion'}\n"
    return f"{heading}; unsat means proved\n; {EXPORT.comment}\n(set-logic UF)\n{text}"


def make_file_name(number: int, obligation: Obligation) -> str:
    """Return a file name for an obligation's script that sorts in the order of the proof."""
    return f"{number:04}-{obligation.stage.replace(' ', '-')}-{obligation.claim.name}.smt2"
