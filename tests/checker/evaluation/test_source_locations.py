"""Every transition, property and assertion records the source line of its declaration."""

from __future__ import annotations

from pathlib import Path

import pytest

from zabcheck.checker import Model
from zabcheck.checker.dsl import primitives
from zabcheck.model import models


def read_line(where: str) -> str:
    file, _, line = where.rpartition(":")
    return Path(file).read_text(encoding="utf-8").splitlines()[int(line) - 1]


@pytest.mark.parametrize("model", models().values(), ids=str)
def test_declarations_of_shipped_models_point_into_the_model(model: Model[object]) -> None:
    for declared in (*model.transitions.values(), *model.properties.values()):
        assert Path(primitives.__file__).name not in declared.where, declared.name
        assert read_line(declared.where).strip(), declared.name


def test_assertion_is_located_at_its_declaration() -> None:
    model: Model[object] = Model("m", "a model", object)
    model.assertion("Never", "never")
    assert read_line(model.properties["Never"].where).strip() == 'model.assertion("Never", "never")'
