"""The explorer's claims about stored results and edited models, in a browser."""

import importlib
import shutil
from pathlib import Path

import pytest

from tests.explorer.conftest import serve, wait_for_position, wait_for_status
from tests.explorer.test_page import open_explorer
from tests.model import two_phase_commit
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.cli.main import main
from zabcheck.explorer.source_watch import SourceWatch, StaleSourceError

HASTY_GUARD = " or (s.scope.hasty and prepared)"
COUNTER = """
from dataclasses import dataclass
from zabcheck.checker import Model, require

@dataclass(frozen=True)
class Scope:
    pass

@dataclass
class State:
    n: int = 0

model = Model("counter", "A counter.", Scope)
model.initial(lambda _: State())

@model.transition()
def tick(s):
    "Count."
    s.n = s.n + 1 if s.n < 3 else 1
"""
EVENTUALLY = "@model.eventually()\ndef large(s):\n    'Large.'\n    return s.n > 5\n"
RECOVERABLE = "@model.recoverable()\ndef zero(s):\n    'Zero.'\n    return s.n == 0\n"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def tpc():
    return Path(shutil.copy(two_phase_commit.__file__, "tpc.py"))


def edit(file, old, new):
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


def check(*arguments):
    return main(["check", *arguments, "--json", "r.json", "--quiet", "--no-cache"])


def explore_result(file):
    return serve(load_endpoints(["r.json", "--model", str(file)])[0])


def test_an_edited_model_shows_no_results_until_the_edit_is_undone(page, tpc):
    original = tpc.read_text()
    with serve(load_endpoints(["tpc.py", "--variant", "hasty"])[0]) as server:
        tab = open_explorer(page, server)
        tpc.write_text(original)  # saving without a change is no edit
        tab.click("#seek")
        wait_for_status(tab, "Violated: consistent")
        tab.wait_for_selector("#run .row[data-row='5']")  # the page's last request
        edit(tpc, HASTY_GUARD, "")
        for act in (lambda: tab.click("#seek"), tab.reload):
            act()
            wait_for_status(tab, "tpc.py has changed since the explorer loaded it. Restart")
            assert "consistent" not in tab.inner_text("body")
        tpc.write_text(original)
        tab.evaluate("dispatchEvent(new Event('focus'))")
        wait_for_position(tab, "step 5 of 5")
    assert all("409" in complaint for complaint in page.complaints)
    page.complaints.clear()


def test_an_edit_that_only_the_request_for_the_diagram_notices_is_explained(page, tpc):
    def edit_first(route):
        edit(tpc, HASTY_GUARD, "")
        route.continue_()

    with serve(load_endpoints(["tpc.py", "--variant", "hasty"])[0]) as server:
        tab = open_explorer(page, server)
        tab.route("**/api/diagram", edit_first)
        tab.click("#seek")
        wait_for_status(tab, "tpc.py has changed since the explorer loaded it. Restart")
        assert "consistent" not in tab.inner_text("body")
    assert all("409" in complaint for complaint in page.complaints)
    page.complaints.clear()


@pytest.mark.parametrize("place", ["model = Model(", '    "Count."'])
@pytest.mark.slow
def test_an_edit_of_an_imported_module_needs_a_restart(place):
    indent = place.removesuffix(place.lstrip())
    name = f"explored_limits_{len(indent)}"
    Path(f"{name}.py").write_text("LIMIT = 3\n")
    Path("counter.py").write_text(COUNTER.replace(place, f"{indent}import {name}\n{place}"))
    endpoints, _ = load_endpoints(["counter.py"])
    assert endpoints.dispatch("place", {"root": 0, "path": ["tick()"]})["errors"] == []
    Path(f"{name}.py").write_text("LIMIT = 4\n")
    with pytest.raises(Exception, match=f"{name}.py has changed"):
        endpoints.dispatch("about", {})


@pytest.mark.parametrize("place", ["model = Model(", '    "Count."'])
@pytest.mark.slow
def test_an_edit_of_a_data_file_needs_a_restart(place):
    indent = place.removesuffix(place.lstrip())
    uses = (
        f"{indent}Path('limit.txt').read_text(), Path('log.txt').write_text('x'), open('/dev/zero').close()\n"
    )
    file = f"reads_data_{len(indent)}.py"
    Path(file).write_text("from pathlib import Path\n" + COUNTER.replace(place, uses + place))
    Path("limit.txt").write_text("3")
    endpoints, _ = load_endpoints([file])
    assert endpoints.dispatch("place", {"root": 0, "path": ["tick()"]})["errors"] == []
    Path("log.txt").unlink()  # only written
    assert endpoints.dispatch("about", {})
    Path("limit.txt").write_text("4")
    with pytest.raises(Exception, match=r"limit\.txt has changed"):
        endpoints.dispatch("about", {})


@pytest.mark.slow
def test_the_bytecode_that_pytest_writes_at_an_import_needs_no_restart(monkeypatch):
    monkeypatch.setattr("sys.dont_write_bytecode", False)
    pytest.register_assert_rewrite("rewritten_limits")
    Path("rewritten_limits.py").write_text("LIMIT = 3\n")
    monkeypatch.syspath_prepend(Path.cwd())
    sources = SourceWatch()
    with sources.record():
        importlib.import_module("rewritten_limits")
    assert list(Path("__pycache__").glob("*pytest*"))
    sources.require_unchanged()
    Path("rewritten_limits.py").write_text("LIMIT = 4\n")
    with pytest.raises(StaleSourceError, match=r"rewritten_limits\.py has changed"):
        sources.require_unchanged()


@pytest.mark.slow
def test_an_edit_of_a_module_that_is_loaded_by_path_needs_a_restart():
    Path("limits.py").write_text("LIMIT = 3\n")
    load = "import importlib.util as u\nspec = u.spec_from_file_location('x', 'limits.py')"
    Path("by_path.py").write_text(
        f"{COUNTER}\n{load}\nx = u.module_from_spec(spec)\nspec.loader.exec_module(x)\n"
    )
    endpoints, _ = load_endpoints(["by_path.py"])
    assert endpoints.dispatch("about", {})
    Path("limits.py").write_text("LIMIT = 4\n")
    with pytest.raises(Exception, match=r"limits\.py has changed"):
        endpoints.dispatch("about", {})


@pytest.mark.parametrize(
    ("old", "new", "headline", "steps"),
    [
        (HASTY_GUARD, "", "no longer ends in a violation of consistent: step 4, decide_commit(), is not", 3),
        (
            "if s.managers[a].state is Rm.COMMITTED and",
            "if False and",
            "not violated at the end",
            5,
        ),
        ("def consistent(", "def renamed(", "cannot confirm that this trace still ends in a violation", 5),
        ('s.decision = "commit"', "s.decision = {}[1]", "cannot confirm", 5),
    ],
)
def test_the_headline_says_that_the_model_does_not_confirm_a_result(page, tpc, old, new, headline, steps):
    assert check("tpc.py", "--variant", "hasty") == 1
    edit(tpc, old, new)
    with explore_result(tpc) as server:
        tab = open_explorer(page, server)
        assert headline in tab.inner_text("#story.doubted")
        wait_for_position(tab, f"step 0 of {steps}")


def test_the_cycle_of_a_liveness_counterexample_is_shown_only_on_that_trace(page):
    Path("counter.py").write_text(COUNTER + EVENTUALLY)
    assert check("counter.py") == 1
    with explore_result("counter.py") as server:
        tab = open_explorer(page, server)
        assert "violates large" in tab.inner_text("#story:not(.doubted) .wrong")
        assert tab.inner_text("#cycle") == "Steps 2 to 4 repeat forever."
        assert tab.locator("#taken .repeats .number").all_inner_texts() == ["2", "3", "4"]
        assert tab.locator("#run .loop").count() == 1
        assert tab.input_value("#goal") == "large"
        tab.keyboard.press("End")
        wait_for_position(tab, "step 4 of 4")
        tab.click("#steps button")
        tab.wait_for_selector("#run .row[data-row='5']")
        assert tab.locator("#run .loop, #taken .repeats, #cycle:not(.absent)").count() == 0


@pytest.mark.parametrize(
    ("prop", "old", "new"),
    [(EVENTUALLY, "else 1", "else 9"), (EVENTUALLY, "> 5", "> 2"), (RECOVERABLE, "else 1", "else 0")],
)
@pytest.mark.slow
def test_a_corrected_liveness_violation_is_not_claimed(prop, old, new):
    (file := Path("counter.py")).write_text(COUNTER + prop)
    assert check("counter.py") == 1
    assert not load_endpoints(["r.json", "--model", "counter.py"])[0].dispatch("about", {})["doubted"]
    edit(file, old, new)
    about = load_endpoints(["r.json", "--model", "counter.py"])[0].dispatch("about", {})
    assert "no longer ends in a violation" in about["story"]["wrong"]
    assert about["cycle_from"] is None


@pytest.mark.slow
def test_a_witness_says_whether_it_reaches_its_goal(tpc):
    def read_headline():
        return load_endpoints(["r.json", "--model", "tpc.py"])[0].dispatch("about", {})["story"]["wrong"]

    assert check("tpc.py", "--witness", "all_committed") == 0
    assert read_headline() == "This trace reaches all_committed"
    edit(tpc, "def all_committed(s: State)", "def all_committed(s):\n    return False\ndef _old(s)")
    assert "no longer reaches all_committed" in read_headline()
