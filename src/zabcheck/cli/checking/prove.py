"""``zabcheck prove``: the safety of abstract Zab, for any number of servers, epochs and transactions."""

from __future__ import annotations

import sys
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.argument_types import seconds, whole
from zabcheck.checker.suggestions import require_known
from zabcheck.cli.arguments import Parser, add, again
from zabcheck.cli.exit_status import STATUSES, Status, redraw
from zabcheck.cli.output import empty_folder, printing
from zabcheck.cli.report_writer import Delivery, add_detail, add_json
from zabcheck.cli.signals import Interruption

if TYPE_CHECKING:
    import argparse
    from collections.abc import Iterable, Sequence

    from zabcheck.checker.proof.result import Judged
    from zabcheck.checker.proof.theory import Mutant, Theory

DESCRIPTION = """\
Have z3 prove that an invariant of abstract Zab holds initially, is kept by every transition, and
implies the guarantees, without bounds on servers, quorums, epochs or transactions."""

EPILOG = """\
exit status: 0 all that was asked for is proved, 1 something is refuted, 2 wrong usage,
             3 something is unknown: z3 gave up or was interrupted"""


def parser() -> Parser:
    """The options of the command."""
    made = Parser("prove", DESCRIPTION, EPILOG)
    add(made, "--obligation NAME...", "check only a subset: a stage, a claim, or stage/claim")
    add(made, "--mutant NAME", "put a mistake into the protocol (--mutants lists them)")
    add(made, "--mutants", "list the mistakes there are, and prove nothing")
    add(made, "--servers N", "only ensembles of at most N servers; by default any number", type=whole(1, 9))
    text = "wall-clock limit per obligation; replaces the default budget, which is independent of load"
    add(made, "--obligation-seconds S", text, type=seconds)
    add(made, "--seed S", "the first seed of z3 (0)", type=whole(0, 2**31), default=0)
    add(made, "--smtlib DIR", "write each obligation as SMT-LIB into this new or empty folder; prove nothing")
    add_json(made)
    add_detail(made)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = parser().read(arguments)
    from zabcheck.model.abstract import MUTANTS, THEORY

    if parsed.mutants:
        _list_mutants(MUTANTS.values())
        return Status.HOLDS
    mutant: Mutant | None = None
    if parsed.mutant is not None:
        require_known(parsed.mutant, MUTANTS, "mutant", "abstract Zab")
        mutant = MUTANTS[parsed.mutant]
    theory = mutant.apply(THEORY) if mutant else THEORY
    if parsed.smtlib is not None:
        return _export(theory, tuple(parsed.obligation), parsed.smtlib)
    return _prove(parsed, theory, mutant)


def _list_mutants(mutants: Iterable[Mutant]) -> None:
    from zabcheck.cli.listings import show_entries
    from zabcheck.reports.tty.console import console_for

    with printing() as stream:
        show_entries(
            console_for(stream),
            [
                (m.name, f"violates {m.refutes}" if m.refutes else "harmless: proved", (m.sentence, m.source))
                for m in mutants
            ],
        )


def _prove(parsed: argparse.Namespace, theory: Theory, mutant: Mutant | None) -> Status:
    delivery = Delivery(parsed)
    from zabcheck.checker.proof.finite_model import replayed
    from zabcheck.checker.proof.prover import Effort, prove
    from zabcheck.model.abstract import individuals, start_of
    from zabcheck.reports.commands.prove import Stages, brief_of_proof, proof_document, show_proof
    from zabcheck.reports.tty.console import console_for

    effort = Effort(parsed.obligation_seconds, parsed.seed, parsed.servers)
    with Interruption(quiet=parsed.quiet) as interruption:
        stages = Stages(console_for(sys.stdout))

        def listener(judged: Judged) -> None:
            if delivery.is_text and parsed.verbose:
                with printing():
                    stages.add(judged)
            elif not parsed.quiet:
                redraw(f"{judged.stage}: {judged.claim}")

        result = prove(
            theory, tuple(parsed.obligation), effort, interruption.listening(listener), individuals
        )
        redraw("")
        with printing():
            stages.finish()
    if mutant:
        replay = replayed(theory, start_of(theory, mutant), mutant.script) if mutant.script else None
        result = replace(result, mutant=mutant.name, mutant_sentence=mutant.sentence, replay=replay)
    delivery.deliver(
        proof_document(result),
        lambda console: show_proof(console, result),
        brief=replace(brief_of_proof(result), next=(("each step", again(parsed, "--verbose")),)),
    )
    return STATUSES[result.verdict]


def _export(theory: Theory, names: tuple[str, ...], name: str) -> Status:
    """Write obligations as SMT-LIB into a folder."""
    from zabcheck.checker.proof.prover import chosen
    from zabcheck.checker.proof.smtlib import file_name, script
    from zabcheck.checker.proof.solver import Language

    todo = chosen(theory, names)
    language = Language(theory)
    scripts = {file_name(n, obligation): script(language, obligation) for n, obligation in enumerate(todo, 1)}
    with empty_folder(name, "--smtlib") as folder:
        for file, text in scripts.items():
            (folder / file).write_text(text, encoding="utf-8")
    total = len(chosen(theory, ()))
    written = (
        f"{len(todo):,} of {total:,} obligations (a subset)"
        if len(todo) < total
        else f"{total:,} obligations"
    )
    with printing() as stream:
        stream.write(f"{written} in {folder}; each is proved if a solver answers unsat\n")
    return Status.HOLDS
