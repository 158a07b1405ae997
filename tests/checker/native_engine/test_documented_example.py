"""The numbers in the worked example of docs/development/engine.md are those of a real search."""

import re
from pathlib import Path

import pytest

from tests.checker.agreement import native, needs_core
from zabcheck.checker import Options
from zabcheck.checker.exploration.problem import Problem
from zabcheck.model_loader import load_model

pytestmark = needs_core

PAGE = (Path(__file__).parents[3] / "docs/development/engine.md").read_text(encoding="utf-8")


@pytest.fixture
def model(tmp_path):
    (source,) = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
    (tmp_path / "pipeline.py").write_text(source, encoding="utf-8")
    return load_model(tmp_path / "pipeline.py")


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "states", "evaluations"), [(2, 10, 21), (50, 23_426, 4_029)])
def test_state_and_evaluation_counts_match_the_page(model, limit, states, evaluations):
    result = native(model, model.scope(limit))
    assert (result.distinct_states, result.evaluations) == (states, evaluations)
    assert f"{states:,} states" in PAGE
    assert f"{evaluations:,} evaluations" in PAGE


def test_rows_and_visited_set_key_match_the_page(model):
    from zabcheck.checker.native_engine.bfs import NativeSearch  # noqa: PLC0415 - needs the compiled core

    search = NativeSearch(Problem(model, model.scope(), Options(cache=False, workers=1)))
    search.run()
    ids = memoryview(search.core.dump()[0][0]).cast("I")
    assert ", ".join(map(str, zip(ids[::2], ids[1::2], strict=True))) in PAGE
    high, low = divmod(search.builder.fingerprint((1, 0, 1, 0)), 2**64)
    assert f"{high:016x} {low:016x}" in PAGE
    bucket = 37_911
    assert search.core.visited_memory().cast("Q")[2 * bucket : 2 * bucket + 2].tolist() == [low, high]
