"""The questions about a model: a place in it, the steps from there, and the runs that lead to a state."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.stepping.stepper import SAFETY_KINDS
from zabcheck.explorer.endpoints import Endpoints, require_int
from zabcheck.reports import json_keys
from zabcheck.reports.diagram.from_trace import build_trace_diagram
from zabcheck.reports.diagram.svg import render_lane_header_svg, render_sequence_svg
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.sanitize import sanitize_line

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.result import FieldChange
    from zabcheck.checker.stepping.explorer import Explorer
    from zabcheck.checker.stepping.stepper import PropertyStatus

_MAX_RANDOM_STEPS = 1_000
"""Random steps that are taken for one question."""
_MAX_PATH_LENGTH = 100_000
_MAX_DIAGRAM_STEPS = 1_000


class ModelEndpoints(Endpoints):
    """Answers to the questions about one model."""

    page = "model"

    def __init__(
        self,
        explorer: Explorer,
        title: str,
        start: tuple[str, ...] = (),
        root: int = 0,
        seconds: float = 10.0,
        story: dict[str, Any] | None = None,
    ) -> None:
        super().__init__(
            about=self._describe_model,
            place=self._describe_state,
            diagram=self._render_diagram,
            wander=self._walk_randomly,
            seek=self._search_for_property,
        )
        self._explorer = explorer
        self._title = title
        self._start = {"root": root, "position": 0, "path": list(start)}
        self._search_seconds = seconds
        self._summary = story

    def _describe_model(self, _: dict[str, Any]) -> dict[str, Any]:
        model, walk = self._explorer.model, self._explorer.stepper
        return {
            "model": model.name,
            "title": self._title,
            "sentence": model.sentence,
            "roots": len(walk.initial),
            "start": self._start,
            "story": self._summary,
            "transitions": {t.name: t.sentence for t in model.transitions.values()},
            "properties": {
                p.name: {"kind": p.kind.value, "sentence": p.sentence, "demand": p.kind in SAFETY_KINDS}
                for p in walk.evaluator.selection.checked
            },
        }

    def _describe_state(self, given: dict[str, Any]) -> dict[str, Any]:
        place = self._explorer.describe_state(*_parse_path(given))
        return {
            "taken": list(place.taken),
            "stopped": place.stopped,
            "fields": [[sanitize_line(field), sanitize_line(value)] for field, value in place.fields],
            "changed": _serialize_changes(place.changed),
            "enabled": [
                {
                    "name": step.name,
                    "transition": step.transition,
                    "changes": _serialize_changes(step.changes),
                }
                for step in place.enabled
            ],
            "properties": [_serialize_evaluation(judgement) for judgement in place.statuses],
        }

    def _render_diagram(self, given: dict[str, Any]) -> dict[str, Any]:
        """The picture of the run to a place, and the titles of its lanes, as SVG."""
        root, path = _parse_path(given)
        if len(path) > _MAX_DIAGRAM_STEPS:
            raise UsageError(f"a run of more than {_MAX_DIAGRAM_STEPS:,} steps is not drawn")
        diagram = build_trace_diagram(self._explorer.build_trace(root, path), conclusion="a run")
        return {
            "picture": render_sequence_svg(diagram, standalone=False, style=False),
            "heads": render_lane_header_svg(diagram),
        }

    def _walk_randomly(self, given: dict[str, Any]) -> dict[str, Any]:
        steps, seed = require_int(given, "steps", _MAX_RANDOM_STEPS), require_int(given, "seed", 2**63)
        return {"steps": list(self._explorer.walk_randomly(*_parse_path(given), steps, seed))}

    def _search_for_property(self, given: dict[str, Any]) -> dict[str, Any]:
        name = given.get("property")
        if not isinstance(name, str):
            raise UsageError("property must be the name of one")
        sought = self._explorer.find_shortest_path(
            *_parse_path(given), name, self._search_seconds, self.closing.is_set
        )
        return {"steps": None if sought.steps is None else list(sought.steps), "reason": sought.reason}


def _parse_path(given: dict[str, Any]) -> tuple[int, list[str]]:
    """The place that a question is about."""
    path = given.get("path")
    if (
        not isinstance(path, list)
        or len(path) > _MAX_PATH_LENGTH
        or not all(isinstance(s, str) for s in path)
    ):
        raise UsageError("path must be a list of the names of steps")
    return require_int(given, "root", 2**31), path


def _serialize_changes(changes: Iterable[FieldChange]) -> list[dict[str, str]]:
    return [
        {name: sanitize_line(value) for name, value in serialize(change, json_keys.CHANGE).items()}
        for change in changes
    ]


def _serialize_evaluation(judgement: PropertyStatus) -> dict[str, Any]:
    return {
        "name": judgement.prop.name,
        "holds": judgement.holds,
        "violated": judgement.violated,
        "said": sanitize_line(str(judgement)) if judgement.violated or judgement.clause else "",
    }
