"""Random walks warn of each option that only a search uses, and are the same without it."""

from pathlib import Path

import pytest

from tests.model.votes import model
from zabcheck.checker import Limits, Options, Simulation, simulate
from zabcheck.checker.result import RemarkKind


def list_warnings(result):
    return [str(remark) for remark in result.typed_remarks if remark.kind is RemarkKind.WARNING]


@pytest.mark.parametrize("engine", [None, "interpreted", "native"])
@pytest.mark.parametrize(
    ("flags", "options"),
    [
        ([], Options()),
        (["--checkpoint"], Options(checkpoint=Path("saved"))),
        (["--resume"], Options(resume=Path("missing"))),
        (["--store", "--symmetry"], Options(symmetry=True, store="exact")),
        (["--max-depth", "--max-states"], Options(limits=Limits(depth=1, states=1))),
    ],
)
def test_an_unused_option_gets_a_warning(flags, options, engine, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    plain = simulate(model, None, Simulation(walks=3))
    result = simulate(model, None, Simulation(walks=3), options, engine=engine)
    expected = [f"{flag} has no effect on random walks" for flag in flags + ["--engine"] * bool(engine)]
    assert list_warnings(result) == list_warnings(plain) + expected
    assert (result.walks, result.reason, result.notes) == (plain.walks, plain.reason, plain.notes)
    assert not Path("saved").exists()
