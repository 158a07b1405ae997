"""Relates a stored result, which an earlier release may have written, to today's model."""

import re
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck import __version__
from zabcheck.checker.dsl.scope import read_choices
from zabcheck.checker.result import FieldChange
from zabcheck.former_names import (
    StoredStep,
    find_earlier_revision,
    translate_field,
    translate_property,
    translate_query,
    translate_step,
    translate_variants,
)
from zabcheck.traces.step_matching.recorder import is_builtin

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.result import Step
    from zabcheck.reports.result_reader import StoredResult, StoredTrace


def translate_result(stored: StoredResult, model: Model[Any]) -> None:
    """Give ``stored`` today's names of the options, variants, properties, steps and fields of ``model``."""

    def rename(name: str) -> str:
        return translate_property(name, model.properties)

    def translate_scope(scope: dict[str, Any], variants: tuple[str, ...] = ()) -> dict[str, Any]:
        if model.name == "restart" and is_builtin(model):
            scope = _drop_combined_choice(scope)
        return translate_query(scope, variants, read_choices(model.scope), model.variants)[0]

    stored.scope = translate_scope(stored.scope, stored.variants)
    stored.original_scope = stored.original_scope and translate_scope(stored.original_scope, stored.variants)
    stored.chosen = stored.chosen and translate_scope(stored.chosen)
    stored.variants = translate_variants(stored.variants, model.variants)
    for divergence in stored.differences:
        divergence.scope = translate_scope(divergence.scope)
        _translate_trace(divergence.trace, divergence.scope, model)
    for trace in filter(None, (stored.counterexample, stored.witness)):
        trace.property = rename(trace.property)
        _translate_trace(trace, stored.scope, model)
    stored.properties = {
        rename(name): verdict
        for name, verdict in stored.properties.items()
        if name not in stored.property_aliases
    }
    stored.property_details = {rename(name): details for name, details in stored.property_details.items()}
    stored.selected = stored.selected and tuple(map(rename, stored.selected))


def _drop_combined_choice(scope: dict[str, Any]) -> dict[str, Any]:
    """Return the scope without a choice such as ``3+1``. The trace is that of a start without the choice's steps."""
    is_combined = re.search(r"\+\d+(@\d+)?$", str(scope.get("keep")))
    return {name: value for name, value in scope.items() if name != "keep"} if is_combined else scope


def _translate_trace(trace: StoredTrace, scope: dict[str, Any], model: Model[Any]) -> None:
    def translate_change(change: FieldChange) -> FieldChange:
        label, before = translate_field(change.field, change.before, model.transitions)
        return FieldChange(label, before, translate_field(change.field, change.after, model.transitions)[1])

    def translate(step: Step) -> Step:
        current = translate_step(
            StoredStep(step.transition, step.arguments, step.choices), scope, model.transitions
        )
        return replace(step, **current._asdict(), changes=tuple(map(translate_change, step.changes)))

    trace.initial = dict(translate_field(*field, model.transitions) for field in trace.initial.items())
    trace.steps = tuple(map(translate, trace.steps))


def predates_model(stored: StoredResult, model: Model[Any]) -> bool:
    """Return whether an upgrade of zabcheck, and not an edit, may have changed ``model`` since the result.

    Call this before `translate_result`, which removes the revision.
    """
    is_other_release = stored.zabcheck_version != __version__ and is_builtin(model)
    return is_other_release or bool(find_earlier_revision(stored.scope, read_choices(model.scope)))
