"""On an interpreter whose frames cannot be read, a check of kazoo code warns before it searches."""

import pytest

from zabcheck.cli.checking import search_runner

WARNING = "zabcheck: warning: state merging is off"


@pytest.mark.usefixtures("in_tmp_path")
@pytest.mark.parametrize(
    ("model", "is_readable", "warns"),
    [("client.py", False, True), ("client.py", True, False), ("two-phase-commit", False, False)],
)
def test_warns_before_a_search_without_state_merging(
    zabcheck, tmp_path, monkeypatch, capsys, model, is_readable, warns
):
    (tmp_path / "client.py").write_text("def work(client, me):\n    client.exists('/')\n", encoding="utf-8")
    monkeypatch.setattr("zabcheck.testing.kazoo.frame_stack.CAN_READ_FRAMES", is_readable)
    search_runner.warn_if_merging_is_off.cache_clear()
    printed = []

    def interrupt_search(*_):
        printed.append(capsys.readouterr().err)
        raise KeyboardInterrupt

    monkeypatch.setattr("zabcheck.checks.search.run_and_explain", interrupt_search)
    zabcheck("check", model, "--quiet")
    assert [WARNING in text for text in printed] == [warns]
