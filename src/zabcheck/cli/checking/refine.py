"""``zabcheck refine``: check that a model refines abstract Zab, or the specification that the model declares."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from zabcheck.argument_types import IntegerParser
from zabcheck.checker.dsl.model import Model, PropertyKind
from zabcheck.checker.dsl.scope import format_flags, list_main_bounds
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.early_stop import SEARCH_GRACE
from zabcheck.checker.exploration.problem import Limits, Options, Problem
from zabcheck.checker.exploration.refinement_mapping import RefinementProperty
from zabcheck.checker.exploration.watchdog import run_within_limits
from zabcheck.checker.run import run_search
from zabcheck.cli.arguments import CommandParser, add_option, format_command
from zabcheck.cli.checking.search_runner import show_progress
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, ExitStatus, print_stderr, print_warning
from zabcheck.cli.limits import stop_command, with_limits
from zabcheck.cli.options import add_query_options, add_time_limit, build_query
from zabcheck.cli.report_writer import ReportWriter, add_diagram_options, add_json_option, add_verbose_option

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.proof.result import RefinementResult
    from zabcheck.checker.result import Progress

DESCRIPTION = """\
Check that the model 'zab' or 'zookeeper' refines abstract Zab, the protocol
that `zabcheck prove` proves safe. Every model step within the bounds must map
to zero or more abstract steps, and the two resulting states must agree. The
invariant and the safety properties are evaluated in every abstract state.

Any other model is checked against the specification named in its
@model.refines."""

EPILOG = """\
Exit codes: 0 every step within the bounds is allowed, 1 a step is forbidden,
            2 usage error, 3 inconclusive (limit reached, interrupted, or
            --counterexample found no forbidden step)"""


def build_parser() -> CommandParser:
    """Build the parser of ``zabcheck refine``, without the model's scope options."""
    parser = CommandParser("refine", DESCRIPTION, EPILOG)
    add_query_options(parser)
    help_text = "check only a shortest counterexample to the selected properties, instead of every step"
    add_option(parser, "--counterexample", help_text)
    limits = parser.add_argument_group("limits (reaching one makes the result inconclusive)")
    add_option(limits, "--max-steps N", "stop after checking N model steps", type=IntegerParser(1))
    add_time_limit(limits)
    output = parser.add_argument_group("output")
    add_json_option(output)
    add_diagram_options(output, "the trace to the forbidden step")
    add_verbose_option(output)
    return parser


@with_limits
def run(arguments: Sequence[str]) -> int:
    """Check the model's refinement mapping, report the result, and return the exit status."""
    model, args = build_parser().parse_and_load_model(arguments)
    from zabcheck.model.abstract.refinements import REFINEMENTS

    if model.base.name not in REFINEMENTS:
        return _check_declared_refinements(model, args, arguments)
    query = build_query(model, args, is_check=False)
    writer = ReportWriter(args)
    with show_progress(query, quiet=args.quiet) as listener:
        check = partial(_check_against_abstract_zab, query, args, listener)
        result = run_within_limits(check, stop_command, grace=SEARCH_GRACE)
    if result is None:
        reason = "no property is violated, so there is no counterexample to check"
        print_stderr(f"zabcheck: note: {reason}")
        writer.write({"verdict": "undecided", "reason": reason})
        return ExitStatus.UNDECIDED
    from zabcheck.reports.commands.refine import print_refinement, serialize_refinement, summarize_refinement
    from zabcheck.reports.html import build_refinement_page
    from zabcheck.reports.tty.summary import Field, label_warnings

    result = replace(result, subject=query.subject)
    warnings = query.warnings
    if result.verdict == "holds" and model.base.name == "zookeeper":
        from zabcheck.model.zookeeper.bug_attribution import warn_of_release

        warnings += tuple(map(str, warn_of_release(query.varied_scope)))
    bounds = Field("Bounds", format_flags(list_main_bounds(query.varied_scope)))
    writer.write_and_show(
        serialize_refinement(result) | {"warnings": list(warnings)},
        lambda console: print_refinement(console, result),
        page=lambda: build_refinement_page(result),
        brief=replace(
            summarize_refinement(result),
            details=(bounds,) if result.verdict == "holds" else (),
            caveats=(*label_warnings(warnings), *(Field("Note", remark) for remark in query.remarks)),
            warnings=warnings,
            next_commands=(("Details", format_command(args, "--verbose")),),
        ),
    )
    return STATUS_BY_VERDICT[result.verdict]


def _check_declared_refinements(model: Model[Any], args: argparse.Namespace, arguments: Sequence[str]) -> int:
    """Delegate to ``zabcheck check``, selecting the properties that the model declares with ``@model.refines``."""
    from zabcheck.cli.checking import check

    names = [prop.name for prop in model.properties.values() if isinstance(prop, RefinementProperty)]
    if not names:
        raise UsageError(
            f"model '{model.name}' declares no refinement mapping",
            hint="declare one with @model.refines(SPECIFICATION)",
        )
    if args.counterexample or args.max_steps:
        raise UsageError(
            f"model '{model.name}' does not support --counterexample or --max-steps",
            hint="these options apply only to the models 'zab' and 'zookeeper'",
        )
    return check.run([*arguments, *(word for name in names for word in ("--property", name))])


def _check_against_abstract_zab(
    query: Query, args: argparse.Namespace, listener: Callable[[Progress], None]
) -> RefinementResult | None:
    """Check refinement for every step in the scope or, with ``--counterexample``, along a shortest counterexample.

    Returns None if ``--counterexample`` was given and no property is violated.
    """
    from zabcheck.checker.proof.refinement import check_refinement_of_run
    from zabcheck.checks.abstract_refinement import check_every_step
    from zabcheck.model.abstract import THEORY
    from zabcheck.model.abstract.refinements import REFINEMENTS

    limits = Limits(seconds=args.max_seconds)
    if not args.counterexample:
        return check_every_step(
            replace(query, options=Options(limits=limits, on_progress=listener)), args.max_steps
        )
    options = Options(query.options.properties, limits, liveness=False, on_progress=listener)
    problem = Problem(query.model, query.varied_scope, options, query.variants)
    stats = run_search(problem)
    if stats.copy_warning:
        print_warning(str(stats.copy_warning))
    discoveries = stats.hits
    violated = [
        discoveries[p.name]
        for p in problem.selection.checked
        if p.kind is not PropertyKind.GOAL and p.name in discoveries
    ]
    if not violated:
        if stats.stop_reason:
            stop_command(stats.stop_reason, "searching for a counterexample")
        return None
    root, path = min(violated, key=lambda violation: violation.depth).build_path()
    return check_refinement_of_run(problem, THEORY, REFINEMENTS[query.model.base.name], root, path)
