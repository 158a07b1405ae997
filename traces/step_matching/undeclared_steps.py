"""Keeps steps that the trace never logs, and that the caller has not declared, from causing a pass.

The absence of an action is ambiguous: the service may not log it, or may fail to take it. A trace therefore conforms
only with the declared actions, and is rejected only if it also fails with the absent ones.
"""

from typing import TYPE_CHECKING

from zabcheck.traces.step_matching.log_outcome import decide_verdict

if TYPE_CHECKING:
    from zabcheck.traces.step_matching.log_validation import LogValidation


def assume_absent_actions(declared: LogValidation) -> LogValidation:
    """Return the validation to report. If only absent actions let the trace match, its `doubt` names them."""
    if declared.is_matched or declared.log.stop or not declared.absent_actions:
        return declared
    validation = declared.reinterpret(assumed_actions=declared.absent_actions)
    validation.run()
    if validation.stop and validation.safe_level < declared.safe_level:  # a limit left no time for it
        declared.stop, declared.violations = validation.stop, []
        return declared
    if decide_verdict(validation) != "conforms":
        return validation
    for name in _list_assumed(validation):
        needed = _list_assumed(validation)
        if name in needed and len(needed) > 1:
            other = validation.repeat(assumed_actions=frozenset(needed) - {name})
            validation = other if other and other.is_matched else validation
    if needed := _list_assumed(validation):
        names, flags = ", ".join(needed), " ".join(f"--unlogged {name}" for name in needed)
        validation.doubt = (
            f"a match needs steps of {names}, which the trace never logs and --unlogged does not declare"
        )
        validation.remedy = (
            f"pass `{flags}` if the service takes these steps without logging them; "
            "for an action that it does log, pass `--logged ACTION` instead"
        )
    else:  # only a limit kept the first search from this run, and no later one may assume more
        validation.interpretation = declared.interpretation
    return validation


def _list_assumed(validation: LogValidation) -> list[str]:
    """Return the undeclared actions that the matching run takes."""
    taken = dict.fromkeys(node.step.instance.name for node in validation.matching_run if node.step)
    return [name for name in taken if name in validation.interpretation.assumed_actions]
