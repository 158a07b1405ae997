"""A result of release 0.7.0 whose plan has choices with steps and inferred losses."""

import json
import lzma
from pathlib import Path

import pytest

from tests.compatibility.command_surface import run_json
from tests.traces.restart.conftest import unpack

RESULT = Path(__file__).parent / "data" / "697722a9-restart.json.xz"


@pytest.mark.slow
@pytest.mark.parametrize("keep", ["1", "1+2"])
def test_a_result_with_a_choice_replays(keep):
    unpack("recoveries.tar.xz", Path())
    stored = json.loads(lzma.decompress(RESULT.read_bytes()))
    assert "served_last" in stored["plan"]["choices"][0]
    stored["scope"]["keep"] = stored["chosen"]["keep"] = keep
    Path("result.json").write_text(json.dumps(stored))
    status, result = run_json("replay result.json")
    assert (status, result["taken"], result["search"]) == (1, len(stored["counterexample"]["steps"]), None)
