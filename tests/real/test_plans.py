"""The oracle of recovery plans: its scoring, and one set on real servers."""

from __future__ import annotations

import pytest

from tests.real.plans.__main__ import main
from tests.real.plans.score import select_named
from tests.real.test_diagnosis import installed_release  # noqa: F401 - a fixture


@pytest.mark.parametrize(("after", "named"), [(None, {"/a"}), ("0x2", {"/a", "/c"})])
def test_a_plan_names_a_write_by_its_path_or_by_a_bound(after, named) -> None:
    assert select_named({"/a": 1, "/b": 2, "/c": 3}, {"paths": ["/a"], "after": after}) == named


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.usefixtures("installed_release")
def test_a_plan_restores_servers_with_wrong_epoch_files(tmp_path, capsys) -> None:
    assert main(["record", str(tmp_path), "--first-seed", "7", "--sets", "1"]) == 0
    assert main(["score", str(tmp_path)]) == 0, capsys.readouterr().out
    assert "move files" in capsys.readouterr().out
