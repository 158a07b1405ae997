"""The explorer's JSON API for stepping through a model.

The server keeps no position. Each request identifies a state by ``root``, the index of an initial state, and ``path``,
the names of the steps from there.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.diagnostics import StopCause
from zabcheck.checker.dsl.scope import format_flags, list_options
from zabcheck.checker.errors import UsageError
from zabcheck.checker.stepping.stepper import SAFETY_KINDS
from zabcheck.explorer.endpoints import Endpoints, require_int
from zabcheck.explorer.source_watch import SourceWatch
from zabcheck.reports import json_keys
from zabcheck.reports.diagram.ensemble_svg import EnsemblePicture
from zabcheck.reports.diagram.from_trace import build_trace_diagram
from zabcheck.reports.diagram.notation import explain_notation
from zabcheck.reports.diagram.svg import render_lane_header_svg, render_sequence_svg
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.sanitize import sanitize_line

if TYPE_CHECKING:
    from zabcheck.checker.result import FieldChange, PropertyLabels
    from zabcheck.checker.stepping.explorer import Explorer, PathSearchResult
    from zabcheck.checker.stepping.stepper import PropertyStatus
    from zabcheck.explorer.endpoints import Handler

# Limits per request.
_MAX_RANDOM_STEPS = 1_000
_MAX_PATH_LENGTH = 100_000
_MAX_DIAGRAM_STEPS = 1_000
_MAX_DESCRIBED_ROOTS = 1_000


@dataclass(frozen=True)
class OpenedTrace:
    """The trace at which the page opens, and what is known about it."""

    path: tuple[str, ...] = ()
    summary: dict[str, Any] | None = None
    kind: str = "trace"  # what the page calls it, such as "counterexample"
    captions: Sequence[str] = ()  # of a walkthrough: the explanation of each state
    cycle_from: int | None = None  # of a liveness counterexample: the number of steps before its cycle
    is_doubted: bool = False  # whether the summary says that the model does not confirm a stored result


class ModelEndpoints(Endpoints):
    """The endpoints of the model page: inspect a state, draw a trace, walk randomly, and search."""

    page = "model"

    def __init__(
        self,
        explorer: Explorer,
        title: str,
        trace: OpenedTrace | None = None,
        root: int = 0,
        seconds: float = 10.0,
        *,
        target: str = "",
        bounded: Explorer | None = None,
        sources: SourceWatch | None = None,
    ) -> None:
        """Create the endpoints.

        Args:
            explorer: the model and its scope.
            title: the query.
            trace: the trace to open.
            root: the index of that trace's initial state.
            seconds: the timeout of a search.
            target: the property that the page first offers to search for.
            bounded: the model with smaller bounds, in which a search runs first.
            sources: the files as they were when the model was loaded; by default, as they are now.
        """
        super().__init__(
            about=self._describe_model,
            place=self._describe_state,
            diagram=self._render_diagram,
            wander=self._walk_randomly,
            idle=self._run_until_idle,
            seek=self._search_for_property,
        )
        self._explorer = explorer
        self._title = title
        self._trace, self._root = trace or OpenedTrace(), root
        self._search_seconds = seconds
        self._target = target
        self._bounded = bounded
        self._sources = sources or SourceWatch()

    def _run(self, handler: Handler, request: dict[str, Any]) -> dict[str, Any]:
        """Answer only while the files are those of the loaded model. They may change during a search too."""
        self._sources.require_unchanged()
        try:
            with self._sources.record():
                return handler(request)
        finally:
            self._sources.require_unchanged()

    def _describe_model(self, _: dict[str, Any]) -> dict[str, Any]:
        """Return the model's bounds, transitions and properties, and the trace to open first."""
        model, stepper, trace = self._explorer.model, self._explorer.stepper, self._trace
        bounds = _list_bounds(self._explorer)
        searched = _list_bounds(self._bounded) if self._bounded else bounds
        return {
            "model": model.name,
            "title": self._title,
            "sentence": model.sentence,
            "bounds": bounds,
            "search_bounds": [flag for flag in searched if flag not in bounds],
            "limits": {"random": _MAX_RANDOM_STEPS, "diagram": _MAX_DIAGRAM_STEPS},
            "roots": len(stepper.initial),
            "root_labels": list(map(sanitize_line, self._explorer.describe_roots(_MAX_DESCRIBED_ROOTS))),
            "start": {"root": self._root, "position": 0, "path": list(trace.path)},
            "story": trace.summary,
            "kind": trace.kind,
            "doubted": trace.is_doubted,
            "cycle_from": trace.cycle_from,
            "captions": list(map(sanitize_line, trace.captions)),
            "target": model.property_name(self._target),
            "transitions": {
                transition.name: transition.sentence for transition in model.transitions.values()
            },
            "properties": {
                prop.name: {
                    "label": model.glossary.labels[prop.name],
                    "kind": prop.kind.value,
                    "sentence": prop.sentence,
                    "demand": prop.kind in SAFETY_KINDS,
                }
                for prop in stepper.evaluator.selection.checked
            },
        }

    def _describe_state(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the state at the end of the requested path, with its enabled steps and property values."""
        state = self._explorer.describe_state(*_parse_path(request))
        labels = self._explorer.model.glossary.labels
        return {
            "taken": list(state.taken),
            "stopped": state.stopped,
            "story": sanitize_line(state.story),
            "ensemble": state.view and EnsemblePicture([state.view], state.controls).render(state.view),
            "fields": [[sanitize_line(field), sanitize_line(value)] for field, value in state.fields],
            "notation": explain_notation(state.fields),
            "changed": _serialize_changes(state.changed),
            "enabled": [
                {
                    "name": step.name,
                    "label": sanitize_line(step.label),
                    "transition": step.transition,
                    "story": sanitize_line(step.story),
                    "changes": _serialize_changes(step.changes),
                }
                for step in state.enabled
            ],
            "properties": [_serialize_evaluation(status, labels) for status in state.statuses],
            "errors": list(map(sanitize_line, state.errors)),
        }

    def _render_diagram(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the sequence diagram of the requested path, and its lane header as SVG, and the data for watches."""
        root, path = _parse_path(request)
        if len(path) > _MAX_DIAGRAM_STEPS:
            raise UsageError(f"cannot draw a trace of more than {_MAX_DIAGRAM_STEPS:,} steps")
        trace = self._explorer.build_trace(root, path)
        if (root, tuple(path)) == (self._root, self._trace.path):
            trace = replace(trace, cycle_from=self._trace.cycle_from)
        diagram = build_trace_diagram(trace, conclusion="trace")
        return {
            "picture": render_sequence_svg(diagram, standalone=False, style=False),
            "heads": render_lane_header_svg(diagram),
            "stories": [row.description for row in diagram.rows],
            "initial": diagram.initial,
            "rows": [
                {"changes": [{"field": change.field, "after": change.after} for change in row.changes]}
                for row in diagram.rows
            ],
        }

    def _walk_randomly(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the names of random steps that extend the requested path."""
        steps, seed = require_int(request, "steps", _MAX_RANDOM_STEPS), require_int(request, "seed", 2**63)
        return {"steps": list(self._explorer.walk_randomly(*_parse_path(request), steps, seed))}

    def _run_until_idle(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the names of the steps that the servers take by themselves after the requested path."""
        return {"steps": list(self._explorer.run_until_idle(*_parse_path(request)))}

    def _search_for_property(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return a shortest extension of the path that violates or reaches a property, or why none was found."""
        name = request.get("property")
        if not isinstance(name, str):
            raise UsageError("'property' must be a property name")
        root, path = _parse_path(request)
        query, bounded = (root, path, name, self._search_seconds, self.is_cancelled), self._bounded
        results = []
        # Every further fault that the bounds allow multiplies the states of a search.
        if bounded and bounded.can_follow(root, path):
            results.append(result := bounded.find_shortest_path(*query))
            if result.steps is None:
                is_final = result.has_raised or self.is_cancelled()
            else:
                is_final = self._explorer.can_follow(root, [*path, *result.steps])
            if is_final:
                return _serialize_search(results)
        return _serialize_search([*results, self._explorer.find_shortest_path(*query)])


def _serialize_search(results: Sequence[PathSearchResult]) -> dict[str, Any]:
    """Return the response to the last of the searches, which have increasing bounds."""
    last = results[-1]
    warning = {"assumptions": [str(last.copy_warning)]} if last.copy_warning else {}
    if last.steps is not None:
        return {"steps": list(last.steps), "reason": sanitize_line(last.reason)} | warning
    failed = [each for each in results if each.steps is None]
    reason = "; with more writes and faults: ".join(each.reason for each in failed)
    if any(each.stop_cause is StopCause.TIME_LIMIT for each in failed):
        reason += ". To search longer, restart the explorer with a higher --max-seconds"
    return {"steps": None, "reason": sanitize_line(reason)} | warning


def _list_bounds(explorer: Explorer) -> dict[str, str]:
    """Return the explanation of each option of the explorer's scope, by its flag and value."""
    scope = explorer.stepper.evaluator.scope
    return {
        sanitize_line(format_flags({option.name: getattr(scope, option.name)})): option.metadata["help"]
        for option in list_options(type(scope))
    }


def _parse_path(request: dict[str, Any]) -> tuple[int, list[str]]:
    """Validate and return the request's initial state index and step names."""
    path = request.get("path")
    if (
        not isinstance(path, list)
        or len(path) > _MAX_PATH_LENGTH
        or not all(isinstance(name, str) for name in path)
    ):
        raise UsageError(f"'path' must be a list of at most {_MAX_PATH_LENGTH:,} step names")
    return require_int(request, "root", 2**31), path


def _serialize_changes(changes: Iterable[FieldChange]) -> list[dict[str, str]]:
    return [
        {name: sanitize_line(value) for name, value in serialize(change, json_keys.CHANGE).items()}
        for change in changes
    ]


def _serialize_evaluation(status: PropertyStatus, labels: PropertyLabels) -> dict[str, Any]:
    said = labels[status.prop.name] + str(status).removeprefix(status.prop.name)
    return {
        "name": status.prop.name,
        "holds": status.holds,
        "violated": status.violated,
        "error": sanitize_line(status.error),
        "said": sanitize_line(said) if status.violated or status.clause else "",
    }
