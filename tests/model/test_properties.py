"""The property catalog: each property has one name and one description, and former names still resolve."""

from __future__ import annotations

import ast
import inspect
from typing import Any

import pytest

from tests.traces.story import legal
from zabcheck.checker import Options, check
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.model import COMPONENTS, models, properties, shipped
from zabcheck.model.properties import PROPERTIES
from zabcheck.traces.linearizability.outcome import PROPERTY_BY_CONSISTENCY
from zabcheck.traces.step_matching.log_outcome import REFINEMENT_PROPERTY

MODELS = [*models().values(), *map(shipped, COMPONENTS)]
MODEL_PROPERTIES: list[Any] = [prop for model in MODELS for prop in model.properties.values()]
RECORDING_PROPERTIES: list[Any] = [
    REFINEMENT_PROPERTY,
    *PROPERTY_BY_CONSISTENCY.values(),
    *(result.property for result in legal().outcome().properties),
]


def test_catalog_lists_each_used_property_exactly_once() -> None:
    source = ast.parse(inspect.getsource(properties))
    (table,) = (
        node.value
        for node in source.body
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "PROPERTIES"
    )
    names = [key.value for key in table.keys]
    assert sorted(names) == sorted({prop.name for prop in (*MODEL_PROPERTIES, *RECORDING_PROPERTIES)})
    assert sorted(names) == sorted(PROPERTIES)


def test_models_and_recordings_share_property_descriptions() -> None:
    descriptions = {(prop.name, prop.sentence) for prop in (*MODEL_PROPERTIES, *RECORDING_PROPERTIES)}
    assert descriptions == {(name, entry.sentence) for name, entry in PROPERTIES.items()}


def test_descriptions_are_unique_sentences() -> None:
    sentences = [entry.sentence for entry in PROPERTIES.values()]
    assert len(set(sentences)) == len(sentences)
    assert [sentence for sentence in sentences if not sentence.endswith(".")] == []


def test_every_violable_property_states_its_consequence() -> None:
    violable = {prop.name for prop in MODEL_PROPERTIES if prop.kind is not PropertyKind.GOAL}
    assert [name for name in sorted(violable) if not PROPERTIES[name].fault] == []
    assert [entry.fault for entry in PROPERTIES.values() if entry.fault.endswith(".")] == []


@pytest.mark.slow
def test_label_works_in_options_results_and_stepper() -> None:
    zab, options = models()["zab"], Options(properties=("CommittedSurvives",))
    result = check(zab, {"servers": 2, "timeouts": 0, "epochs": 1}, options)
    assert result.selected == ("P1s",)
    assert result.properties["CommittedSurvives"] is result.properties["P1s"]
    stepper = Stepper(zab, zab.scope())
    assert not stepper.get_status(stepper.initial[0], "CommittedSurvives").violated
    with pytest.raises(KeyError):
        result.properties["CommittedSurvive"]
