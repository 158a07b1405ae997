"""``zabcheck prove``: prove abstract Zab safe for any number of servers, epochs and transactions."""

import io
import sys
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.argument_types import IntegerParser, parse_seconds
from zabcheck.checker.suggestions import require_known
from zabcheck.cli.arguments import CommandParser, add_option, format_command
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, ExitStatus, redraw_status_line
from zabcheck.cli.output import open_empty_folder, open_stdout, print_lines
from zabcheck.cli.report_writer import ReportWriter, add_json_option, add_verbose_option
from zabcheck.cli.signals import InterruptHandler
from zabcheck.model.properties import GUARANTEE_LABELS

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.proof.result import ObligationResult
    from zabcheck.checker.proof.theory import Mutant, Theory

DESCRIPTION = """\
Prove abstract Zab safe for any number of servers, quorums, epochs and
transactions. z3 checks that an invariant holds initially, is preserved by
every transition, and implies the safety properties. Each such condition is one
proof obligation. The proof covers an abstract protocol, not ZooKeeper's Java
code."""

EPILOG = """\
Exit codes: 0 all selected obligations are proved, 1 an obligation is refuted,
            2 usage error, 3 inconclusive (z3 gave up or was interrupted)"""


def build_parser() -> CommandParser:
    parser = CommandParser("prove", DESCRIPTION, EPILOG)
    help_text = (
        "check only this STAGE (a transition, initial-state or safety), CLAIM or STAGE/CLAIM; repeatable. "
        "A subset does not prove the theorem"
    )
    add_option(parser, "--obligation NAME...", help_text)
    add_option(parser, "--mutant NAME", "inject a bug into the protocol, to see the proof fail")
    add_option(parser, "--mutants", "list the mutants and exit")
    add_option(
        parser,
        "--servers N",
        "consider only ensembles of at most N servers (default: any number)",
        type=IntegerParser(1, 9),
    )
    help_text = "wall-clock limit per obligation; replaces the default budget, which is independent of load"
    add_option(parser, "--obligation-seconds S", help_text, type=parse_seconds)
    help_text = "z3's random seed for the first attempt; each retry adds one (default 0)"
    add_option(parser, "--seed S", help_text, type=IntegerParser(0, 2**31), default=0)
    help_text = "write the obligations as SMT-LIB files to a new or empty directory instead of proving them"
    add_option(parser, "--smtlib DIR", help_text)
    add_json_option(parser)
    add_verbose_option(parser)
    return parser


def run(arguments: Sequence[str]) -> int:
    """List the mutants, export the proof obligations, or prove them, and return the exit status."""
    args = build_parser().parse(arguments)
    from zabcheck.model.abstract import MUTANTS, THEORY

    writer = ReportWriter(args)
    if args.mutants:
        _list_mutants(tuple(MUTANTS.values()), writer)
        return ExitStatus.HOLDS
    mutant: Mutant | None = None
    if args.mutant is not None:
        require_known(args.mutant, MUTANTS, "mutant", "abstract Zab")
        mutant = MUTANTS[args.mutant]
    theory = mutant.apply(THEORY) if mutant else THEORY
    if args.smtlib is not None:
        return _export_smtlib(theory, tuple(args.obligation), args.smtlib, writer)
    return _prove(args, theory, mutant, writer)


def _list_mutants(mutants: Sequence[Mutant], writer: ReportWriter) -> None:
    from zabcheck.cli.listings import show_entries

    entries = [
        (
            mutant.name,
            f"violates {GUARANTEE_LABELS[mutant.refutes]}"
            if mutant.refutes
            else "harmless (the proof still holds)",
            (mutant.sentence, mutant.source),
        )
        for mutant in mutants
    ]
    records = [
        {"name": mutant.name, "sentence": mutant.sentence, "source": mutant.source, "refutes": mutant.refutes}
        for mutant in mutants
    ]
    names = [mutant.name for mutant in mutants]
    writer.write_and_show(records, lambda console: show_entries(console, entries), names=names)


def _prove(
    args: argparse.Namespace, theory: Theory, mutant: Mutant | None, writer: ReportWriter
) -> ExitStatus:
    """Discharge the selected obligations with z3, replay the mutant's scenario if it has one, and report."""
    from zabcheck.checker.proof.finite_model import replay_until_violation
    from zabcheck.checker.proof.prover import SolverLimits, prove
    from zabcheck.model.abstract import individuals, start_of
    from zabcheck.reports.commands.prove import StagePrinter, print_proof, serialize_proof, summarize_proof
    from zabcheck.reports.tty.console import create_console

    limits = SolverLimits(args.obligation_seconds, args.seed, args.servers)
    with InterruptHandler(quiet=args.quiet) as interrupts:
        stages = StagePrinter(create_console(sys.stdout or io.StringIO()))

        def listener(obligation: ObligationResult) -> None:
            if writer.prints_text and args.verbose:
                with open_stdout():
                    stages.add(obligation)
            elif not args.quiet:
                redraw_status_line(f"{obligation.stage}: {obligation.claim}")

        result = prove(
            theory, tuple(args.obligation), limits, interrupts.wrap_listener(listener), individuals
        )
        redraw_status_line("")
        with open_stdout():
            stages.flush()
    if mutant:
        replay = (
            replay_until_violation(theory, start_of(theory, mutant), mutant.script) if mutant.script else None
        )
        result = replace(result, mutant=mutant.name, mutant_sentence=mutant.sentence, replay=replay)
    writer.write_and_show(
        serialize_proof(result),
        lambda console: print_proof(console, result),
        brief=replace(
            summarize_proof(result), next_commands=(("Details", format_command(args, "--verbose")),)
        ),
    )
    return STATUS_BY_VERDICT[result.verdict]


def _export_smtlib(
    theory: Theory, names: tuple[str, ...], directory: str, writer: ReportWriter
) -> ExitStatus:
    """Write one SMT-LIB file per selected obligation into ``directory``, which must be new or empty."""
    from zabcheck.checker.proof.prover import select_obligations
    from zabcheck.checker.proof.smtlib import format_script, make_file_name
    from zabcheck.checker.proof.solver import Z3Encoder

    obligations = select_obligations(theory, names)
    language = Z3Encoder(theory)
    scripts = {
        make_file_name(number, obligation): format_script(language, obligation)
        for number, obligation in enumerate(obligations, 1)
    }
    with open_empty_folder(directory, "--smtlib") as folder:
        for file, text in scripts.items():
            (folder / file).write_text(text, encoding="utf-8")
    total = len(select_obligations(theory, ()))
    description = (
        f"{len(obligations):,} of {total:,} obligations (a subset)"
        if len(obligations) < total
        else f"{total:,} obligations"
    )
    writer.write_json({"directory": directory, "files": list(scripts)})
    if writer.prints_text:
        print_lines([f"wrote {description} to {folder}; 'unsat' from a solver proves an obligation"])
    return ExitStatus.HOLDS
