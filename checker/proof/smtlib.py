"""Obligations as SMT-LIB, for any other solver: each is proved where the answer is ``unsat``."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import z3

from zabcheck.format_versions import EXPORT

if TYPE_CHECKING:
    from zabcheck.checker.proof.obligations import Obligation
    from zabcheck.checker.proof.solver import Z3Encoder


def format_script(language: Z3Encoder, obligation: Obligation) -> str:
    """The negation of an obligation as a script of SMT-LIB 2.6."""
    solver = z3.Solver(ctx=language.context)
    solver.add(language.build_query(obligation))
    text = re.sub(r"\(set-info :status .*\)\n|^; .*\n", "", solver.to_smt2(), flags=re.MULTILINE)
    sentence = f"; {obligation.name}: {obligation.claim.sentence or 'an assertion'}\n"
    return f"{sentence}; unsat means proved\n; {EXPORT.comment}\n(set-logic UF)\n{text}"


def make_file_name(number: int, obligation: Obligation) -> str:
    """A name under which scripts are listed in the order of the proof."""
    return f"{number:04}-{obligation.stage.replace(' ', '-')}-{obligation.claim.name}.smt2"
