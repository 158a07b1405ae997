"""A smoke test of each report in Firefox. `tests/explorer` has those of the explorer."""

import shutil

import pytest

from tests.stored_recordings import ROOT
from zabcheck.cli.main import main

pytestmark = pytest.mark.slow


def assert_copies(firefox):
    firefox.click(".command .copy")
    firefox.wait_for("document.querySelector('.command .copy').textContent !== 'Copy'")
    assert firefox.evaluate("getSelection().toString()") == firefox.evaluate(
        "document.querySelector('.command pre').textContent"
    )


def test_the_report_of_a_search_steps_through_its_trace(firefox, tmp_path):
    model, report = ROOT / "tests/model/two_phase_commit.py", tmp_path / "report.html"
    assert main(["check", str(model), "--variant", "hasty", "--no-cache", "--html", str(report)]) == 1
    firefox.open(report.as_uri())
    firefox.click(".steps .step[data-row='1']")
    firefox.wait_for("document.querySelector('.step[data-row=\"1\"]').hasAttribute('aria-current')")
    assert "consistent" in firefox.evaluate("document.querySelector('h1').textContent")
    assert firefox.errors == []


def test_the_index_of_a_gate_and_its_report_copy_a_command(firefox, tmp_path):
    shutil.unpack_archive(ROOT / "src/zabcheck/recordings/lost-volume.zip", tmp_path)
    gate = tmp_path / "zabcheck.toml"
    gate.write_text('[[validate]]\nrecordings = ["lost-volume"]\nexpect = "healthy"\n')
    assert main(["gate", str(gate), "--no-cache", "--quiet"]) == 1
    firefox.open((tmp_path / "zabcheck-evidence/index.html").as_uri())
    assert_copies(firefox)
    firefox.open(firefox.evaluate("document.querySelector('section a').href"))
    assert firefox.evaluate("document.querySelector('.verdict').textContent") == "outage"
    assert_copies(firefox)
    assert firefox.errors == []
