"""The explorer's JSON API for stepping through a model.

The server keeps no position. Each request identifies a state by ``root``, the index of an initial state, and ``path``,
the names of the steps from there.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.stepping.stepper import SAFETY_KINDS
from zabcheck.explorer.endpoints import Endpoints, require_int
from zabcheck.reports import json_keys
from zabcheck.reports.diagram.ensemble_svg import EnsemblePicture
from zabcheck.reports.diagram.from_trace import build_trace_diagram
from zabcheck.reports.diagram.notation import explain_notation
from zabcheck.reports.diagram.svg import render_lane_header_svg, render_sequence_svg
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.sanitize import sanitize_line

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from zabcheck.checker.result import FieldChange, PropertyLabels
    from zabcheck.checker.stepping.explorer import Explorer, PathSearchResult
    from zabcheck.checker.stepping.stepper import PropertyStatus

# Limits per request.
_MAX_RANDOM_STEPS = 1_000
_MAX_PATH_LENGTH = 100_000
_MAX_DIAGRAM_STEPS = 1_000


class ModelEndpoints(Endpoints):
    """The endpoints of the model page: inspect a state, draw a trace, walk randomly, and search."""

    page = "model"

    def __init__(
        self,
        explorer: Explorer,
        title: str,
        start: tuple[str, ...] = (),
        root: int = 0,
        seconds: float = 10.0,
        story: dict[str, Any] | None = None,
        *,
        captions: Sequence[str] = (),
        bounded: Explorer | None = None,
    ) -> None:
        """Create the endpoints.

        Args:
            explorer: the model and its scope.
            title: the query.
            start: the steps of the trace to open.
            root: the index of that trace's initial state.
            seconds: the timeout of a search.
            story: the summary of that trace.
            captions: the explanation of each state of that trace, if it is a walkthrough.
            bounded: the model with smaller bounds, in which a search runs first.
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
        self._start = {"root": root, "position": 0, "path": list(start)}
        self._search_seconds = seconds
        self._summary = story
        self._captions = captions
        self._bounded = bounded

    def _describe_model(self, _: dict[str, Any]) -> dict[str, Any]:
        """Return the model's transitions and properties, and the trace to open first."""
        model, stepper = self._explorer.model, self._explorer.stepper
        return {
            "model": model.name,
            "title": self._title,
            "sentence": model.sentence,
            "roots": len(stepper.initial),
            "start": self._start,
            "story": self._summary,
            "captions": list(map(sanitize_line, self._captions)),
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
        }

    def _render_diagram(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the sequence diagram of the requested path, and its lane header, as SVG."""
        root, path = _parse_path(request)
        if len(path) > _MAX_DIAGRAM_STEPS:
            raise UsageError(f"cannot draw a trace of more than {_MAX_DIAGRAM_STEPS:,} steps")
        diagram = build_trace_diagram(self._explorer.build_trace(root, path), conclusion="trace")
        return {
            "picture": render_sequence_svg(diagram, standalone=False, style=False),
            "heads": render_lane_header_svg(diagram),
            "stories": [row.description for row in diagram.rows],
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
        query, bounded = (root, path, name, self._search_seconds, self.closing.is_set), self._bounded
        context = ""
        # Every further fault that the bounds allow multiplies the states of a search.
        if bounded and bounded.can_follow(root, path):
            result = bounded.find_shortest_path(*query)
            if result.steps is None:
                context = f"{result.reason}; with more writes and faults: "
            elif self._explorer.can_follow(root, [*path, *result.steps]):
                return _serialize_search(result)
        return _serialize_search(self._explorer.find_shortest_path(*query), context)


def _serialize_search(result: PathSearchResult, context: str = "") -> dict[str, Any]:
    """Return the response to a search. ``context`` precedes the reason why it found no path."""
    warning = {"assumptions": [str(result.copy_warning)]} if result.copy_warning else {}
    if result.steps is None:
        return {"steps": None, "reason": context + result.reason} | warning
    return {"steps": list(result.steps), "reason": ""} | warning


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
        "said": sanitize_line(said) if status.violated or status.clause else "",
    }
