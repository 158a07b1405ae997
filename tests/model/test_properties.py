"""The catalogue of properties: one name, one sentence, and old names that still find them."""

from __future__ import annotations

import ast
import inspect
from typing import Any

import pytest

from tests.traces.story import legal
from zabcheck.checker import Options, check
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.model import models, properties
from zabcheck.model.properties import MODEL_GLOSSARY, PROPERTIES, RECORDING_GLOSSARY
from zabcheck.traces.step_matching.adapter import REFINEMENT_PROPERTY

OF_ALL_MODELS: list[Any] = [prop for model in models().values() for prop in model.properties.values()]
RECORDED: list[Any] = [REFINEMENT_PROPERTY, *(judged.property for judged in legal().outcome().properties)]


def test_the_catalogue_has_every_property_once_and_no_other() -> None:
    source = ast.parse(inspect.getsource(properties))
    names = [key.value for key in next(node for node in ast.walk(source) if isinstance(node, ast.Dict)).keys]
    assert sorted(names) == sorted({prop.name for prop in (*OF_ALL_MODELS, *RECORDED)})
    assert sorted(names) == sorted(PROPERTIES)


def test_a_property_says_the_same_wherever_it_is_judged() -> None:
    said = {(prop.name, prop.sentence) for prop in (*OF_ALL_MODELS, *RECORDED)}
    assert said == {(name, entry.sentence) for name, entry in PROPERTIES.items()}


def test_no_sentence_is_written_twice() -> None:
    sentences = [entry.sentence for entry in PROPERTIES.values()]
    assert len(set(sentences)) == len(sentences)
    assert [each for each in sentences if not each.endswith(".")] == []


def test_what_goes_wrong_is_said_of_every_property_that_a_model_can_violate() -> None:
    violable = {prop.name for prop in OF_ALL_MODELS if prop.kind is not PropertyKind.GOAL}
    assert [name for name in sorted(violable) if not PROPERTIES[name].fault] == []
    assert [entry.fault for entry in PROPERTIES.values() if entry.fault.endswith(".")] == []


@pytest.mark.parametrize("old", MODEL_GLOSSARY.former)
def test_an_old_name_finds_its_property(old: str) -> None:
    finding = [
        model
        for model in models().values()
        if old not in model.properties and model.property_name(old) in model.properties
    ]
    assert finding
    assert {model.property_name(old) for model in finding} == {MODEL_GLOSSARY.former[old]}


def test_the_old_names_of_recordings() -> None:
    names = {prop.name for prop in RECORDED}
    assert set(RECORDING_GLOSSARY.former.values()) <= names
    assert not RECORDING_GLOSSARY.former.keys() & names


def test_an_old_name_works_for_all_who_ask() -> None:
    zab = models()["zab"]
    result = check(zab, {"servers": 2, "timeouts": 0, "epochs": 1}, Options(properties=("EpochOrder",)))
    assert list(result.properties) == ["EpochFiles"]
    assert result.properties["LogEpoch"].verdict == "holds"
    walk = Stepper(zab, zab.scope())
    assert not walk.get_status(walk.initial[0], "EpochOrder").violated
    with pytest.raises(KeyError):
        result.properties["EpochOrders"]


def test_a_former_name_does_not_hide_a_current_property():
    resolved = [models()[name].property_name("CommittedLogDurability") for name in ("zab", "zookeeper")]
    assert resolved == ["CommittedLogKept", "CommittedLogDurability"]
