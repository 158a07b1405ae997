"""The explorer's model page in a browser."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest

from tests.explorer.conftest import COUNTEREXAMPLE, serve, serve_model, wait_for_position
from tests.model import two_phase_commit
from zabcheck.checker import Model, because, require
from zabcheck.checker.result import Lifecycle, LifecycleEvent, Standing
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.explorer.model_endpoints import ModelEndpoints, OpenedTrace
from zabcheck.model import models
from zabcheck.reports.explorer.summary import serialize_violation_summary
from zabcheck.reports.text.sanitize import replace_controls

if TYPE_CHECKING:
    from playwright.sync_api import Page as Tab

    from tests.browser import Page
    from zabcheck.explorer.server import PageServer


def open_explorer(page: Page, server: PageServer, fragment: str = "") -> Tab:
    tab = page.open(server.address + fragment)
    tab.wait_for_selector("#run > svg")
    return tab


def test_clicking_through_a_counterexample_reaches_its_last_state(page: Page, server: PageServer) -> None:
    tab = open_explorer(page, server)
    wait_for_position(tab, "step 0 of 5")
    assert tab.locator("#violated li").count() == 0
    for number in range(1, 6):
        tab.click("#forward")
        wait_for_position(tab, f"step {number} of 5")
    assert tab.is_disabled("#forward")
    assert "rm1 has committed, rm2 has aborted" in tab.inner_text("#violated")
    state = tab.locator("#state tr", has=tab.locator("th[title='managers[rm1].state']"))
    assert "COMMITTED" in state.inner_text()
    tab.go_back()
    wait_for_position(tab, "step 4 of 5")


def test_summary_describes_violation_and_links_to_root_cause(page: Page) -> None:
    explorer = Explorer(two_phase_commit.model, two_phase_commit.model.scope(), variants=("hasty",))
    events = (
        LifecycleEvent(0, "", (Standing("waits"),)),
        LifecycleEvent(4, "", (Standing("commits", active=True),)),
    )
    lifecycle = Lifecycle("", ("tm",), events, turning_point=4, reason="nobody asked rm2")
    summary = serialize_violation_summary("it <b>can</b> disagree", lifecycle)
    with serve(ModelEndpoints(explorer, "", OpenedTrace(COUNTEREXAMPLE, summary))) as server:
        tab = open_explorer(page, server)
        assert tab.inner_text("#story .wrong") == "it <b>can</b> disagree"
        assert "nobody asked rm2" in tab.inner_text("#story .mistake")
        tab.click("#story .mistake a")
        wait_for_position(tab, "step 4 of 5")
        assert page.axe() == []


def test_diagram_matches_trace_and_navigates_on_click(page: Page) -> None:
    zab = models()["zab"]
    explorer = Explorer(zab, zab.scope())
    path = explorer.walk_randomly(0, (), 16, seed=1)
    trace = explorer.build_trace(0, path)
    assert len(trace.messages) > 4
    with serve_model(zab, path) as server:
        tab = open_explorer(page, server)
        assert tab.locator("#run > svg .row").count() == tab.locator("#taken li").count() == len(path)
        drawn = tab.eval_on_selector_all(
            "#run > svg .message", "all => all.map(m => [m.dataset.sent, m.dataset.ended])"
        )
        assert drawn == [[str(m.sent), "" if m.ended is None else str(m.ended)] for m in trace.messages]
        assert tab.locator("#heads .title").all_text_contents() == list(trace.lanes)
        tab.locator("#run > svg .row .hit").nth(2).click()
        wait_for_position(tab, f"step 3 of {len(path)}")
        assert tab.locator("#run > svg .row.chosen").get_attribute("data-row") == "3"
        assert tab.locator("#run > svg .row.other").count() == len(path) - 3
        tab.click("#root")
        wait_for_position(tab, f"step 0 of {len(path)}")


def test_diagram_grows_with_trace(page: Page, server: PageServer) -> None:
    tab = open_explorer(page, server, "#0:")
    assert tab.locator("#run > svg .row").count() == 0
    for number in (1, 2, 3):
        tab.click("#steps button")
        wait_for_position(tab, f"step {number} of {number}")
        tab.wait_for_function("n => document.querySelectorAll('#run > svg .row').length === n", arg=number)
    tab.click("#back")
    wait_for_position(tab, "step 2 of 3")
    assert tab.locator("#run > svg .row").count() == 3


def test_url_restores_position(page: Page, server: PageServer) -> None:
    tab = open_explorer(page, server)
    tab.keyboard.press("End")
    wait_for_position(tab, "step 5 of 5")
    shared = tab.url
    tab = open_explorer(page, server)
    tab = open_explorer(page, server, "#0:")
    tab.goto("about:blank")
    tab.goto(shared)
    wait_for_position(tab, "step 5 of 5")
    assert tab.inner_text("#taken [aria-current] code") == COUNTEREXAMPLE[-1]


def test_url_with_unknown_step_replays_valid_prefix(page: Page, server: PageServer, golden) -> None:
    tab = open_explorer(page, server, "#3:prepare(rm1)/prepare(rm9)/prepare(rm2)")
    wait_for_position(tab, "step 1 of 1")
    golden(tab.inner_text("#status"))


def test_steps_are_taken_by_clicking(page: Page, server: PageServer, golden) -> None:
    tab = open_explorer(page, server, "#0:")
    wait_for_position(tab, "step 0 of 0")
    tab.fill("#filter", "abort(rm2)")
    tab.click("#steps button")
    wait_for_position(tab, "step 1 of 1")
    assert tab.inner_text("#taken [aria-current] code") == "choose_to_abort(rm2)"
    tab.check("#changed")
    assert tab.locator("#state tr.changed").count() == 1
    tab.click("#back")
    wait_for_position(tab, "step 0 of 1")
    golden(tab.inner_text("#state"))


def test_search_and_random_walk_extend_trace(page: Page, server: PageServer) -> None:
    tab = open_explorer(page, server, "#1:decide_abort()")
    wait_for_position(tab, "step 1 of 1")
    tab.select_option("#goal", "all_committed")
    tab.click("#seek")
    tab.wait_for_function("() => document.getElementById('status').textContent.includes('no such state')")
    tab.keyboard.press("Home")
    tab.select_option("#goal", "consistent")
    tab.click("#seek")
    wait_for_position(tab, "step 5 of 5")
    assert "consistent" in tab.inner_text("#violated")
    tab.click("#first")
    wait_for_position(tab, "step 0 of 5")
    tab.fill("#count", "1")
    tab.click("#wander")
    wait_for_position(tab, "step 1 of 1")


def test_bookmark_can_be_added_followed_and_removed(page: Page, server: PageServer) -> None:
    tab = open_explorer(page, server, "#2:prepare(rm1)/prepare(rm2)")
    wait_for_position(tab, "step 2 of 2")
    tab.keyboard.press("b")
    assert tab.inner_text("#marks a") == "Step 2: prepare (rm2)"
    tab.click("#first")
    wait_for_position(tab, "step 0 of 2")
    tab.click("#marks a")
    wait_for_position(tab, "step 2 of 2")
    tab.click("#marks button")
    assert tab.locator("#marks a").count() == 0


@pytest.mark.parametrize(
    "page_options",
    [
        pytest.param(
            {"viewport": {"width": 1280, "height": 900}, "color_scheme": "light"}, marks=pytest.mark.long
        ),
        {"viewport": {"width": 375, "height": 800}, "color_scheme": "dark"},
    ],
)
def test_page_is_accessible_and_fits_viewport(page: Page, server: PageServer) -> None:
    tab = open_explorer(page, server)
    tab.keyboard.press("End")
    wait_for_position(tab, "step 5 of 5")
    tab.keyboard.press("b")
    assert page.axe() == []
    assert tab.evaluate("document.documentElement.scrollWidth <= window.innerWidth")


HOSTILE = "<script>document.title='taken'</script><img src=x onerror=\"document.title='taken'\">/#:\u202e%2f"


@dataclass(frozen=True)
class Scope:
    """No bounds."""


@dataclass
class State:
    text: str = HOSTILE


def build_hostile_model() -> Model[Any]:
    model = Model(HOSTILE, HOSTILE, Scope)
    model.initial(lambda _: State())

    @model.transition(over=lambda _: [HOSTILE], name=HOSTILE)
    def step(s: State, text: str) -> None:
        require(len(s.text) < 3 * len(HOSTILE))
        s.text += text

    @model.invariant(name=HOSTILE)
    def short(s: State) -> because | bool:
        return len(s.text) == len(HOSTILE) or because(HOSTILE)

    return model


def test_markup_in_names_is_shown_as_text(page: Page) -> None:
    with serve_model(build_hostile_model()) as server:
        tab = open_explorer(page, server)
        tab.click("#steps button")
        wait_for_position(tab, "step 1 of 1")
        tab.keyboard.press("b")
        assert replace_controls(HOSTILE) in (tab.text_content("#state") or "")
        assert replace_controls(HOSTILE) in (tab.text_content("#violated") or "")
        tab.wait_for_selector("#run > svg .row")
        assert "<script>" in (tab.text_content("#heads") or "")
        tab.reload()
        wait_for_position(tab, "step 1 of 1")
        assert tab.title().startswith("<script>")
        assert tab.locator("script").count() == tab.locator("head > script[src$='.js']").count() == 13
        assert tab.locator("img").count() == 0
