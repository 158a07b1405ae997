"""Clicks, keys, searches and their answers on the explorer's model page."""

from dataclasses import dataclass

import pytest

from tests.explorer.conftest import COUNTEREXAMPLE, serve, serve_model, wait_for_position, wait_for_status
from tests.explorer.test_page import open_explorer
from tests.model import two_phase_commit
from zabcheck.checker import Model, option, require
from zabcheck.checker.result import Lifecycle, LifecycleEvent, Standing
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.cli.main import main
from zabcheck.explorer.model_endpoints import ModelEndpoints, OpenedTrace
from zabcheck.reports.explorer.summary import serialize_violation_summary

NARROW = {"viewport": {"width": 360, "height": 640}}
IS_IN_WINDOW = """(element) => { const box = element.getBoundingClientRect();
  return element.contains(document.elementFromPoint(box.left + 5, box.top + box.height / 2)) }"""


@dataclass(frozen=True)
class Scope:
    width: int = option(1, "a bound")


@dataclass
class State:
    n: int = 0
    sign: int = 1


def serve_counter(*, seconds=3600, fails_in=""):
    """Serve an endless counter with two initial states. ``fails_in`` names the function that raises at 2."""
    model = Model("counter", "A counter.", Scope)
    model.initial(lambda _: [State(sign=1), State(sign=-1)])

    def fail(name, s):
        if name == fails_in and s.n == 2:
            raise KeyError(name)

    @model.transition()
    def count_up(s):
        fail("count_up", s)
        s.n += 1

    @model.transition()
    def reset(s):
        require(fails_in and s.n == 2)
        s.n = 0

    @model.invariant()
    def natural(s):
        """The counter is not negative."""
        fail("natural", s)
        return s.n >= 0

    return serve(ModelEndpoints(Explorer(model, model.scope()), "counter", seconds=seconds))


def read_watches(tab, steps):
    tab.wait_for_function("n => document.querySelector('#columns ol')?.children.length === n", arg=steps)
    return tab.locator("#columns li").all_inner_texts()


def test_a_watch_follows_a_branch(page, server):
    tab = open_explorer(page, server)
    tab.fill("#watch", "nothing + 1")
    tab.press("#watch", "Enter")
    assert tab.eval_on_selector("#watch", "input => input.validationMessage") == "unknown field"
    tab.fill("#watch", "decision == commit")
    tab.press("#watch", "Enter")
    assert read_watches(tab, 5) == ["False", "False", "False", "True", "True"]
    tab.click("#steps button[value='decide_abort()']")
    assert read_watches(tab, 1) == ["False"]
    assert page.axe() == []


@pytest.mark.parametrize("page_options", [{"viewport": {"width": 1280, "height": 500}}, NARROW])
def test_an_answer_is_visible_wherever_the_page_is_scrolled(page, server):
    tab = open_explorer(page, server, "#1:decide_abort()")
    tab.select_option("#goal", "all_committed")
    tab.click("#seek")
    wait_for_status(tab, "No path was found: no such state")
    for top in (0, 400, 10_000):
        tab.evaluate("top => scrollTo(0, top)", top)
        assert tab.eval_on_selector("#status", IS_IN_WINDOW)


def test_a_search_ends_at_a_cancel_a_click_or_a_reload(page):
    """The search is endless, and the server answers nothing else while it runs."""
    with serve_counter() as server:
        tab = open_explorer(page, server)
        for count, interrupt in enumerate((lambda: tab.click("#cancel"), lambda: None, tab.reload), 1):
            with tab.expect_request("**/api/seek"):
                tab.click("#seek")
            interrupt()
            tab.click("#steps button")
            wait_for_position(tab, f"step {count} of {count}")
            assert not tab.is_visible("#cancel")
            assert ("cancelled" in tab.inner_text("#status")) == (count == 2)


def test_the_result_of_a_search_does_not_replace_a_pressed_step(page, server):
    tab = open_explorer(page, server, "#0:")
    tab.hover("#steps button[value='decide_abort()']")
    tab.mouse.down()
    with tab.expect_response("**/api/place"):
        tab.eval_on_selector("#seek", "button => button.click()")
    tab.mouse.up()
    wait_for_position(tab, "step 1 of 1")
    assert tab.inner_text("#taken code") == "decide_abort()"


def test_find_path_explains_its_targets_limit_and_bounds(page):
    with serve_counter(seconds=0.01) as server:
        tab = open_explorer(page, server)
        assert tab.inner_text("#goal option") == "Violate natural — The counter is not negative."
        tab.click("#seek")
        wait_for_status(tab, "--max-seconds")
        tab.click("#options summary")
        assert tab.inner_text("#bounds") == "--width 1 a bound"


def test_double_clicks_take_one_step_and_bookmarks_are_narrated(page):
    with serve(load_endpoints(["failover"])[0]) as server:
        tab = open_explorer(page, server)
        assert "--crashes" in tab.text_content("#bounds")
        assert "--crashes 1" in tab.text_content("#search-bounds")
        tab.fill("#filter", "crash")
        tab.dblclick("#steps button >> nth=0", delay=150)
        wait_for_position(tab, "step 1 of 1")
        tab.dblclick("[data-step='crash(2)']")
        wait_for_position(tab, "step 2 of 2")
        tab.keyboard.press("b")
        wait_for_status(tab, "Added the bookmark")
        assert tab.inner_text("#marks a") == "Step 2: server 2 crashes"
        assert tab.url.endswith(":crash(1)/crash(2)")


@pytest.mark.parametrize(("function", "enabled"), [("count_up", 1), ("natural", 2)])
def test_an_exception_is_shown_with_its_state(page, function, enabled):
    with serve_counter(fails_in=function) as server:
        tab = open_explorer(page, server)
        for button in ("#seek", "#wander"):
            tab.click("#root")
            tab.wait_for_selector("#root[aria-current]")
            tab.click(button)
            wait_for_position(tab, "step 2 of 2")
        tab.reload()
        wait_for_status(tab, "KeyError")
        assert function in tab.inner_text("#violated")
        assert tab.locator("#state tr.changed td").inner_text().split() == ["1", "2"]
        assert (tab.locator("#taken li").count(), tab.locator("#steps button").count()) == (2, enabled)


def test_a_branch_says_that_it_has_left_the_counterexample(page):
    model = two_phase_commit.model
    events = [LifecycleEvent(number, "", (Standing(f"is at {number}", active=True),)) for number in (1, 2, 4)]
    summary = serialize_violation_summary("wrong", Lifecycle("", ("tm",), tuple(events), turning_point=4))
    trace = OpenedTrace(COUNTEREXAMPLE, summary, "counterexample")
    with serve(ModelEndpoints(Explorer(model, model.scope(), variants=("hasty",)), "", trace)) as server:
        tab = open_explorer(page, server)
        assert not tab.is_visible("#branch")
        tab = open_explorer(page, server, "#3:prepare(rm1)/prepare(rm2)/prepare(rm3)")
        wait_for_position(tab, "step 3 of 3")
        assert tab.inner_text("#branch-text") == "You have left the counterexample after step 1."
        assert tab.locator("#story [aria-current]").count() == 0
        assert tab.locator("#story li.absent .when").all_text_contents() == ["2", "4"]
        assert page.axe() == []
        tab.get_by_role("button", name="Return to the counterexample").click()
        wait_for_position(tab, "step 1 of 5")
        assert tab.locator("#story .absent, #branch:visible").count() == 0


def test_enter_keeps_the_focus(page, server):
    tab = open_explorer(page, server)
    tab.press("#taken button >> nth=1", "Enter")
    wait_for_position(tab, "step 2 of 5")
    assert tab.inner_text("#taken :focus code") == COUNTEREXAMPLE[1]
    tab.focus("#steps button[value='decide_abort()']")
    for count in (3, 4):
        tab.keyboard.press("Enter")
        wait_for_position(tab, f"step {count} of {count}")


def test_an_initial_state_can_be_chosen(page):
    with serve_counter() as server:
        tab = open_explorer(page, server)
        assert tab.locator("#roots option").all_inner_texts() == ["0: sign = 1", "1: sign = -1"]
        tab.select_option("#roots", "1")
        tab.wait_for_url("**/#0.1:")
        assert "-1" in tab.inner_text("#state")


def test_bad_input_and_a_stopped_command_get_clear_messages(page, server):
    tab = open_explorer(page, server)
    for fragment, count in (
        ("#nonsense", "1001"),
        ("#1:%zz", "0"),
        ("#0.7:", "1.5"),
        ("#9:prepare(rm1)", ""),
    ):
        tab.goto(server.address + fragment)
        wait_for_status(tab, "is no trace of this model")
        tab.fill("#count", count)
        tab.click("#wander")
        wait_for_status(tab, "Enter a whole number from 1 to 1,000")
    assert page.complaints == []
    url = tab.url
    tab.route("**/api/*", lambda route: route.abort("connectionrefused"))
    tab.click("#forward")
    wait_for_status(tab, "The explorer has stopped")
    assert (tab.inner_text("#position"), tab.url) == ("step 0 of 5", url)
    tab.unroute("**/api/*")
    tab.click("#forward")
    wait_for_position(tab, "step 1 of 5")
    page.complaints.clear()


def test_a_trace_opens_in_another_explorer_and_no_request_has_a_referer(page, server):
    requests = []
    page.tab.on("request", lambda request: requests.append(request))  # noqa: PLW0108 - Playwright needs a function
    tab = open_explorer(page, server)
    tab.keyboard.press("End")
    wait_for_position(tab, "step 5 of 5")
    assert {request.header_value("referer") for request in requests} == {None}
    with serve_model(two_phase_commit.model, variants=("hasty",)) as other:
        open_explorer(page, other, tab.url.removeprefix(server.address))
        assert "consistent" in tab.inner_text("#violated")


@pytest.mark.parametrize("page_options", [NARROW])
def test_end_scrolls_a_report_to_its_last_row(page, tmp_path):
    report = tmp_path / "report.html"
    assert main(["demo", "leader-dies-after-c2", "--quiet", "--html", str(report)]) == 0
    tab = page.open(report.as_uri())
    tab.keyboard.press("End")
    assert tab.eval_on_selector(".steps li:last-child .step[aria-current]", IS_IN_WINDOW)


def test_the_page_steps_and_branches_in_firefox(firefox, server):
    firefox.open(server.address)
    firefox.wait_for_text("#position", "step 0 of 5")
    firefox.click("#steps button[value='decide_abort()']")
    firefox.wait_for_text("#position", "step 1 of 1")
    assert "decide_abort" in firefox.evaluate("document.getElementById('taken').textContent")
    assert firefox.errors == []
