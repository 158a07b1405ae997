"""The ensemble picture in a browser: in the explorer, and in the HTML report."""

import pytest

from tests.explorer.conftest import serve, wait_for_position
from tests.reports.ensemble_oracle import assert_picture_shows, read_picture
from zabcheck.checker import play
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.cli.main import main
from zabcheck.model import models
from zabcheck.model.zookeeper.scenarios import SCENARIOS

# The texts that leave the box in which they are drawn, or the picture.
FIND_OVERFLOW = """() => [...document.querySelectorAll('.picture text')].filter((text) => {
  const box = text.parentElement.querySelector(':scope > rect') ?? text.closest('svg');
  const inner = text.getBoundingClientRect(), outer = box.getBoundingClientRect();
  const siblings = [...text.parentElement.querySelectorAll(':scope > text')].filter((other) => other !== text);
  const overlaps = siblings.map((other) => other.getBoundingClientRect()).some((other) =>
    Math.abs(other.top - inner.top) < 5 && other.left < inner.right && inner.left < other.right);
  return text.textContent && (inner.left < outer.left - 0.5 || inner.right > outer.right + 0.5 || overlaps);
}).map((text) => text.textContent)"""


def get_svg(tab):
    return tab.evaluate("new XMLSerializer().serializeToString(document.querySelector('.picture svg'))")


def click_and_wait(tab, locator):
    """Click, and wait until the page has taken and shown all resulting steps."""
    before = tab.inner_text("#position")
    locator.click()
    tab.wait_for_function(
        """before => { const text = document.getElementById('position').textContent;
        return text !== before && /^step (\\d+) of \\1$/.test(text) }""",
        arg=before,
    )
    return read_picture(get_svg(tab))


def click_button(tab, server, label):
    return click_and_wait(tab, tab.locator(f".server[data-server='{server}']").get_by_text(label, exact=True))


def open_picture(page, server):
    tab = page.open(server.address)
    tab.wait_for_selector(".picture svg")
    return tab


def test_clicks_on_the_picture_get_a_proposal_of_a_crashed_leader_truncated(page):
    with serve(load_endpoints(["failover"])[0]) as server:
        tab = open_picture(page, server)
        idle = tab.get_by_role("button", name="Run until idle")
        assert not tab.is_visible("#state")
        shown = click_button(tab, 3, "write")
        assert shown["servers"]["3"]["log"][-1] == ("2.1", "on disk", False, False)
        shown = click_button(tab, 3, "crash")
        assert [message[-1] for message in shown["lost"]] == ["PROPOSAL 2.1"] * 2
        click_button(tab, 1, "next step")
        click_button(tab, 2, "next step")
        shown = click_and_wait(tab, tab.locator(".inbox[data-server='1'] [role=button]"))
        assert shown["servers"]["1"]["vote"] == ("2", "1.1", "2")
        shown = click_and_wait(tab, idle)
        assert [each["role"] for each in shown["servers"].values()] == ["FOLLOWING", "LEADING", "DOWN"]
        assert click_button(tab, 3, "restart")["servers"]["3"]["log"][-1][:2] == ("2.1", "on disk")
        shown = click_and_wait(tab, idle)
        assert shown["removed"]["3"] == {("2.1", "truncated")}
        assert [each["log"] for each in shown["servers"].values()] == [[("1.1", "on disk", True, True)]] * 3
        assert shown["guarantees"] == dict.fromkeys(
            ("CommittedSurvives", "UncommittedDiscarded"), "not violated"
        )
        assert page.axe() == []
        tab.evaluate("scrollTo(0, 600)")
        tab.wait_for_selector("#guarantees:not([hidden]) :text('UncommittedDiscarded is not violated')")


@pytest.mark.parametrize(
    "page_options", [{"viewport": {"width": 1280, "height": 720}, "color_scheme": "dark"}]
)
def test_five_servers_fit_1280_pixels(page):
    with serve(load_endpoints(["failover", "--servers", "5", "--history", "7"])[0]) as server:
        tab = open_picture(page, server)
        shown = click_and_wait(tab, tab.locator(".link[data-between='2 5'] [role=button]"))
        assert shown["partitions"] == {("2", "5")}
        for sid, label in ((5, "write"), (5, "crash"), (2, "next step"), (3, "next step"), (4, "next step")):
            click_button(tab, sid, label)
            assert tab.evaluate(FIND_OVERFLOW) == []
        picture = tab.locator(".picture svg")
        assert picture.bounding_box()["width"] == float(picture.get_attribute("width"))
        assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
        tab.locator(".link[data-between='2 5'] [role=button]").press("Enter")
        wait_for_position(tab, "step 7 of 7")
        assert read_picture(get_svg(tab))["partitions"] == set()
        assert page.axe() == []


def test_a_walkthrough_opens_by_name_and_can_be_left(page):
    script = SCENARIOS["orphan-discarded"]
    result = play(models()["zookeeper"], script)
    with serve(load_endpoints([script.name])[0]) as server:
        tab = open_picture(page, server)
        assert tab.inner_text(".player .caption") == script.acts[0].remark
        tab.locator(".slider").fill("3")
        wait_for_position(tab, f"step 3 of {len(result.steps)}")
        assert tab.inner_text(".player .words") == f"Step 3: {result.steps[2].words}"
        click_button(tab, 2, "crash")
        assert "left the walkthrough" in tab.inner_text(".player .caption")
        tab.get_by_role("button", name="Return to the walkthrough").click()
        wait_for_position(tab, f"step 3 of {len(result.steps)}")
        assert tab.inner_text(".player .caption") == result.captions[3]
        assert not tab.is_visible("#resume")


@pytest.mark.parametrize(
    ("address", "leader"),
    [
        ("", "3"),
        pytest.param("#0:", "1", marks=pytest.mark.long),
        pytest.param("#0.1:", "2", marks=pytest.mark.long),
    ],
)
def test_an_address_names_its_initial_state(page, address, leader):
    with serve(load_endpoints(["failover"])[0]) as server:
        tab = page.open(server.address + address)
        tab.wait_for_selector(".picture svg")
        assert read_picture(get_svg(tab))["servers"][leader]["role"] == "LEADING"


def test_quick_repetitions_of_a_button_are_all_taken(page):
    with serve(load_endpoints(["failover"])[0]) as server:
        tab = open_picture(page, server)
        write = '[data-step="leader_process_request(3)"]'
        tab.eval_on_selector(
            write, "b => [1, 2, 3].map(() => b.dispatchEvent(new Event('click', {bubbles: true})))"
        )
        wait_for_position(tab, "step 3 of 3")
        tab.focus(write)
        for count in (4, 5):
            tab.keyboard.press("Enter")
            wait_for_position(tab, f"step {count} of {count}")


@pytest.mark.long_except("leader-dies-after-c2")
@pytest.mark.parametrize("name", SCENARIOS)
def test_the_report_of_a_walkthrough_shows_every_state_with_its_caption(page, name, tmp_path):
    script, report = SCENARIOS[name], tmp_path / "report.html"
    assert main(["demo", name, "--quiet", "--html", str(report)]) == 0
    result = play(models()["zookeeper"], script)
    stepper = Explorer(models()["zookeeper"], script.scope, prepare=script.prepare).stepper
    tab, state, captions = page.open(report.as_uri()), stepper.initial[0], []
    for step in (None, *result.steps):
        if step:
            state = stepper.take_step(state, step.name).state
            tab.evaluate("document.querySelector('.forward').click()")
            assert tab.inner_text(".player .words").endswith(step.words)
        assert_picture_shows(get_svg(tab), stepper.evaluator, state)
        assert tab.evaluate(FIND_OVERFLOW) == []
        captions.append(tab.inner_text(".player .caption"))
    assert all(any(act.remark in caption for caption in captions) for act in script.acts)
    assert tab.locator(".steps li[hidden]").count() == 0


def test_the_report_plays_to_its_end_and_saves_the_picture(page, tmp_path):
    report = tmp_path / "report.html"
    assert main(["demo", "leader-dies-after-c2", "--quiet", "--html", str(report)]) == 0
    page.tab.clock.install()
    tab = page.open(report.as_uri())
    assert tab.locator(".story:not(.narrow)").count() == 3  # one timeline per proposal
    assert page.axe() == []
    tab.get_by_role("button", name="Play", exact=True).click()
    tab.clock.run_for(600_000)
    assert tab.is_disabled(".forward")
    assert tab.inner_text(".play") == "Play"
    with tab.expect_download() as download:
        tab.get_by_role("button", name="Save as SVG").click()
    saved = download.value.path().read_text()
    assert read_picture(saved)["removed"]["3"] == {("1.3", "truncated")}
    assert ".ensemble .band" in saved
