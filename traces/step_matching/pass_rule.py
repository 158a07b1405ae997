"""Decides whether the result of matching a trace is a verdict. Any doubt that is found makes it inconclusive."""

from typing import TYPE_CHECKING

from zabcheck.checker.evaluation.assertion_log import explain_discarded
from zabcheck.traces.step_matching.ambiguity import resolve_ambiguities
from zabcheck.traces.step_matching.binding import OutsideDomainError
from zabcheck.traces.step_matching.default_options import blame_defaults, name_limiting_options
from zabcheck.traces.step_matching.log_outcome import decide_verdict
from zabcheck.traces.step_matching.log_validation import Interpretation, LogValidation
from zabcheck.traces.step_matching.undeclared_steps import assume_absent_actions

if TYPE_CHECKING:
    from zabcheck.checker.dsl.report_data import CopyWarning
    from zabcheck.checker.exploration.query import Query
    from zabcheck.traces.log_entry import MatchOptions, StepLog
    from zabcheck.traces.step_matching.search import Poll


def judge_log(query: Query, log: StepLog, options: MatchOptions, poll: Poll) -> LogValidation:
    """Validate a trace, and return the validation to report."""
    declared = LogValidation(query, log, options, poll, Interpretation())
    try:
        declared.run()
    except OutsideDomainError as error:
        raise name_limiting_options(declared, error) from None
    validation = assume_absent_actions(declared)
    if validation.stop and not declared.stop:  # the absent actions decide nothing, but an option may
        return declared if blame_defaults(declared) else validation
    if validation.doubt and (flags := blame_defaults(declared)):  # either may explain the trace
        validation.doubt += f", or another value of {flags}"
        validation.remedy += f". Alternatively, {declared.remedy}"
    blame_defaults(validation)
    validation = resolve_ambiguities(validation)
    if decide_verdict(validation) == "conforms":
        _doubt_discarded_assertions(validation)
    return validation


def doubt_copying(validation: LogValidation, warning: CopyWarning) -> None:
    """Withdraw a pass that may depend on a shared object."""
    if decide_verdict(validation) == "conforms":
        validation.doubt = f"a shared object may change the verdict ({warning.where}: {warning.problem})"
        validation.remedy = warning.remedy


def _doubt_discarded_assertions(validation: LogValidation) -> None:
    """Withdraw a pass if a step of the run, with other choices or omitted arguments, fails before a false guard."""
    evaluator = validation.matcher.evaluator
    discarded = evaluator.assertion_log.discarded
    discarded.clear()  # those of the search include states that the run does not have
    for node in validation.matching_run if evaluator.selection.assertions else ():
        if not (node.parent and node.step) or (node.logged and node.logged.entry.choices is not None):
            continue
        candidates = node.logged.candidates if node.logged else [node.step.instance]
        instances = [each for each in candidates if each.name == node.step.instance.name]
        if len(instances) > 1 or node.step.choices:
            state = validation.matcher.memoized.decode_state(node.parent.ids)
            for instance in instances:
                list(evaluator.successors(state, instance))
    if reason := next(explain_discarded(discarded), None):
        validation.doubt, validation.remedy = str(reason), reason.remedy
