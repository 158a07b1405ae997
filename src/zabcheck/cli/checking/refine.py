"""``zabcheck refine``: whether a model does only what abstract Zab allows, step by step."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.argument_types import whole
from zabcheck.checker.dsl.model import Kind, Model
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import Limits, Options, Problem
from zabcheck.checker.exploration.refinement_mapping import Refines
from zabcheck.checker.run import search
from zabcheck.cli.arguments import Parser, add, again
from zabcheck.cli.checking.search_runner import progress_shown
from zabcheck.cli.exit_status import STATUSES, Status, tell
from zabcheck.cli.options import add_question, add_seconds, question
from zabcheck.cli.report_writer import Delivery, add_detail, add_json, add_pictures

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Sequence

    from zabcheck.checker.exploration.query import Question
    from zabcheck.checker.proof.result import RefinementResult
    from zabcheck.checker.result import Progress

DESCRIPTION = """\
Follow a model step by step with the abstract protocol that `zabcheck prove` proves safe: each step
must be one that the protocol allows, or several, and both must agree afterwards. The invariant and
the guarantees are evaluated in every state of the protocol that is met.

A model of your own is compared with the one that it names in `@model.refines`."""

EPILOG = """\
exit status: 0 every step within the bounds is allowed, 1 a step is not, 2 wrong usage,
             3 not decided: a limit was reached, a single run was followed, or it was interrupted"""


def parser() -> Parser:
    """The options of the command, without those of any scope."""
    made = Parser("refine", DESCRIPTION, EPILOG)
    add_question(made)
    add(made, "--counterexample", "follow a shortest run that violates a property, rather than every run")
    limits = made.add_argument_group("limits (reaching one makes the verdict incomplete)")
    add(limits, "--max-steps N", "steps of the model", type=whole(1))
    add_seconds(limits)
    output = made.add_argument_group("output")
    add_json(output)
    add_pictures(output, "the run that leads to the wrong step")
    add_detail(output)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    model, parsed = parser().for_model(arguments)
    from zabcheck.model.abstract.refinements import REFINEMENTS

    if model.base.name not in REFINEMENTS:
        return _own(model, parsed, arguments)
    asked = question(model, parsed)
    delivery = Delivery(parsed)
    with progress_shown(asked, quiet=parsed.quiet) as listener:
        result = _refine(asked, parsed, listener)
    if result is None:
        tell("zabcheck: no property was seen violated, so there is no run to follow")
        return Status.UNDECIDED
    from zabcheck.reports.commands.refine import brief_of_refinement, refinement_document, show_refinement
    from zabcheck.reports.html import page_of_refinement

    result = replace(result, subject=asked.subject)
    delivery.deliver(
        refinement_document(result),
        lambda console: show_refinement(console, result),
        page=lambda: page_of_refinement(result),
        brief=replace(
            brief_of_refinement(result), open=asked.remarks, next=(("more", again(parsed, "--verbose")),)
        ),
    )
    return STATUSES[result.verdict]


def _own(model: Model[Any], parsed: argparse.Namespace, arguments: Sequence[str]) -> int:
    """Check the refinements that a model declares itself, which are properties like any other."""
    from zabcheck.cli.checking import check

    names = [prop.name for prop in model.properties.values() if isinstance(prop, Refines)]
    if not names:
        raise UsageError(f"model {model.name} refines nothing: name its specification with @model.refines(…)")
    if parsed.counterexample or parsed.max_steps:
        raise UsageError(f"--counterexample and --max-steps are for zab and zookeeper, not for {model.name}")
    return check.run([*arguments, *(word for name in names for word in ("--property", name))])


def _refine(
    asked: Question, parsed: argparse.Namespace, listener: Callable[[Progress], None]
) -> RefinementResult | None:
    """Follow every run, or one that violates a property, if there is one."""
    from zabcheck.checker.proof.refinement import check_refinement, follow_run
    from zabcheck.model.abstract import THEORY
    from zabcheck.model.abstract.refinements import REFINEMENTS

    refinement = REFINEMENTS[asked.model.base.name]
    if not parsed.counterexample:
        limits = Limits(seconds=parsed.max_seconds)
        options = Options((_any_invariant(asked),), limits, on_progress=listener)
        problem = Problem(asked.model, asked.varied, options, asked.variants)
        return check_refinement(problem, THEORY, refinement, parsed.max_steps)
    options = Options(asked.options.properties, liveness=False, on_progress=listener)
    problem = Problem(asked.model, asked.varied, options, asked.variants)
    found = search(problem).found
    violated = [
        found[p.name] for p in problem.selection.checked if p.kind is not Kind.GOAL and p.name in found
    ]
    if not violated:
        return None
    root, path = min(violated, key=lambda one: one.depth).path()
    return follow_run(problem, THEORY, refinement, root, path)


def _any_invariant(asked: Question) -> str:
    """One property, since none means all: they are not what is asked for."""
    properties = asked.model.properties.values()
    return next(p.name for p in properties if p.kind is Kind.INVARIANT and p.applies(asked.scope))
