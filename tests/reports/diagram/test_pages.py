"""The interactive parts of HTML reports, in a browser."""

from __future__ import annotations

import dataclasses
import json
from typing import TYPE_CHECKING, Any

import pytest

from tests.reports.courses import LOST
from zabcheck import check
from zabcheck.checker import Options, play
from zabcheck.checker.result import CheckResult, Lifecycle, LifecycleEvent, Message, Standing
from zabcheck.model import models
from zabcheck.model.zookeeper import model as zookeeper
from zabcheck.model.zookeeper import scenarios
from zabcheck.reports.diagram.page import ReportPage, render_page
from zabcheck.reports.html import build_check_page, build_scenario_page
from zabcheck.reports.json import serialize_check_result
from zabcheck.reports.text.lifecycle import ROOT_CAUSE_LABEL

if TYPE_CHECKING:
    from pathlib import Path

    from tests.browser import Page
    from tests.reports.conftest import Samples

HOSTILE = "</script><script>alert(1)</script><img src=x onerror=alert(2)>\x1b[31m\u202e\x00'\"&"


@pytest.fixture(scope="module")
def violated() -> CheckResult:
    zab = models()["zab"]
    scope = zab.scope(ghosts=1)
    return check(zab, scope, Options(properties=("P1s",)), variant="leader-keeps-its-history")


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return tmp_path / "page.html"


def open_report(page: Page, file: Path, data: bytes) -> Any:
    file.write_bytes(data)
    return page.open(file.as_uri())


def open_unfolded(page: Page, file: Path, data: bytes) -> Any:
    """Open a report with no steps or fields folded."""
    tab = open_report(page, file, data)
    tab.locator(".fold").click()
    if tab.locator(".player").count():
        tab.locator(".detail summary").click()
    return tab


def test_arrows_match_messages_in_json_report(page: Page, file: Path, violated: CheckResult) -> None:
    tab = open_unfolded(page, file, render_page(build_check_page(violated)))
    drawn = tab.eval_on_selector_all(
        ".diagram .message", "all => all.map(m => [m.dataset.sent, m.dataset.ended, m.dataset.fate])"
    )
    trace = json.loads(json.dumps(serialize_check_result(violated)))["counterexample"]
    assert len(trace["messages"]) == 15
    assert drawn == [
        [
            str(m["sent"]),
            "" if m["ended"] is None else str(m["ended"]),
            "received" if m["received"] else "transit" if m["ended"] is None else "lost",
        ]
        for m in trace["messages"]
    ]
    assert tab.locator(".step .name").all_inner_texts() == [step["story"] for step in trace["steps"]]


def test_keyboard_navigates_and_filters_steps(page: Page, file: Path, violated: CheckResult, golden) -> None:
    tab = open_unfolded(page, file, render_page(build_check_page(violated)))
    chosen = tab.locator("[aria-current=step] .number")
    assert violated.counterexample
    assert violated.counterexample.followed
    assert chosen.inner_text() == str(violated.counterexample.followed.turning_point)
    tab.keyboard.press("Home")
    golden(tab.locator(".detail h2").inner_text())
    for _ in range(22):
        tab.keyboard.press("j")
    assert chosen.inner_text() == "22"
    golden(violated.counterexample.clause)
    assert violated.counterexample.clause in tab.locator(".detail").inner_text()
    assert "ghosts.established[2]" in tab.locator("tr.evidence").all_inner_texts()[1]
    tab.keyboard.press("k")
    assert chosen.inner_text() == "21"
    tab.keyboard.press("/")
    tab.keyboard.type("newepoch(")
    assert tab.locator(".count").inner_text() == "4 of 22 steps"
    tab.keyboard.press("Escape")
    tab.locator(".step").nth(0).click()
    assert chosen.inner_text() == "1"


def test_final_state_matches_trace(page: Page, file: Path, violated: CheckResult) -> None:
    tab = open_unfolded(page, file, render_page(build_check_page(violated)))
    tab.keyboard.press("End")
    trace = violated.counterexample
    assert trace is not None
    state = dict(trace.initial)
    for step in trace.steps:
        state |= {change.field: change.after for change in step.changes}
    rows = tab.eval_on_selector_all(
        ".detail table:last-of-type tbody tr",
        "all => all.map(r => [r.cells[0].innerText, [...r.cells[1].firstChild.childNodes]"
        ".filter(n => n.nodeType === 3).map(n => n.textContent).join('').trim()])",
    )
    assert {field: value.removesuffix(" (on disk)") for field, value in rows} == {
        field.replace("servers[s", "s", 1).replace("]", "", 1)
        if field.startswith("servers[")
        else field: value
        for field, value in state.items()
    }


def test_opens_with_lifecycle_diagram_for_viewport(page: Page, file: Path, samples: Samples) -> None:
    trace = dataclasses.replace(samples.trace, steps=samples.trace.steps * 8, followed=LOST)
    tab = open_report(
        page, file, render_page(build_check_page(dataclasses.replace(samples.violated, counterexample=trace)))
    )
    assert [story.is_visible() for story in tab.locator(".story").all()] == [True, False]
    assert ROOT_CAUSE_LABEL in (tab.locator(".story").first.text_content() or "")
    assert tab.locator(".story").first.bounding_box()["y"] < tab.locator(".time").bounding_box()["y"]
    page.tab.set_viewport_size({"width": 375, "height": 800})
    assert [story.is_visible() for story in tab.locator(".story").all()] == [False, True]
    assert page.axe() == []


def test_folds_steps_between_lifecycle_events(page: Page, file: Path, violated: CheckResult) -> None:
    tab = open_report(page, file, render_page(build_check_page(violated)))
    seen = tab.locator(".step:visible").count()
    folded = [int(text.split()[1]) for text in tab.locator(".more").all_inner_texts()]
    assert min(folded) > 1
    assert seen + sum(folded) == tab.locator(".diagram .row").count() == 22
    tab.locator(".more").first.click()
    assert tab.locator(".step:visible").count() == seen + folded[0]
    tab.fill(".text-filter", "newepoch(")
    assert tab.locator(".more").count() == 0


def test_watch_adds_and_removes_columns(page: Page, file: Path, violated: CheckResult, golden) -> None:
    tab = open_unfolded(page, file, render_page(build_check_page(violated)))
    tab.fill(".watch", "role")
    tab.keyboard.press("Enter")
    assert set(tab.locator(".column-heads button").all_inner_texts()) >= {"s1.role", "s2.role", "s3.role"}
    values = tab.locator(".columns ol[aria-label='s1.role'] li")
    assert values.count() == 22
    assert "LEADING" in values.all_inner_texts()
    tab.locator(".column-heads button", has_text="s1.role").click()
    assert values.count() == 0
    tab.fill(".watch", "s1.role == LEADING")
    tab.keyboard.press("Enter")
    values = tab.locator(".columns ol[aria-label='s1.role == LEADING'] li")
    assert {*values.all_inner_texts()} == {"True", "False"}
    tab.fill(".watch", "nonsense")
    tab.keyboard.press("Enter")
    golden(tab.evaluate("document.querySelector('.watch').validationMessage"))


def test_filters_steps_by_kind_and_lane(page: Page, file: Path) -> None:
    scenario = play(zookeeper, scenarios.SCENARIOS["orphan-discarded"])
    tab = open_unfolded(page, file, render_page(build_scenario_page(scenario)))
    tab.select_option(".kind-filter", "fault")
    assert tab.locator(".count").inner_text() == "1 of 34 steps"
    tab.select_option(".kind-filter", "")
    for lane in ("s1", "s2"):
        tab.get_by_role("button", name=lane, exact=True).click()
    assert tab.locator(".step:not(.other) .name").all_inner_texts()[:4] == [
        "server 3 proposes 1.1, writes it to disk and counts its own ACK",
        "server 3 receives ACK 1.1 from server 1; 1.1 is committed",
        "server 3 receives ACK 1.1 from server 2",
        "server 3 proposes 1.2, writes it to disk and counts its own ACK",
    ]


@pytest.mark.parametrize(
    ("scheme", "width"), [("light", 1280), pytest.param("dark", 375, marks=pytest.mark.long)]
)
def test_page_is_accessible_and_fits_viewport(
    page: Page, file: Path, violated: CheckResult, scheme: Any, width: int
) -> None:
    page.tab.emulate_media(color_scheme=scheme)
    page.tab.set_viewport_size({"width": width, "height": 800})
    tab = open_report(page, file, render_page(build_check_page(violated)))
    assert page.axe() == []
    assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")


def test_untrusted_text_cannot_add_scripts_or_images(page: Page, file: Path, samples: Samples) -> None:
    begin = LifecycleEvent(0, "", (Standing(HOSTILE, HOSTILE), Standing()))
    trace = dataclasses.replace(
        samples.trace,
        clause=HOSTILE,
        property=HOSTILE,
        lanes=(HOSTILE, "s2"),
        initial=((HOSTILE, HOSTILE), ("big", "x" * 10_000_000)),
        steps=tuple(
            dataclasses.replace(step, transition=HOSTILE, sentence=HOSTILE, lanes=(HOSTILE,))
            for step in samples.trace.steps
        ),
        messages=(
            Message(HOSTILE, "s2", HOSTILE, "c", 1, 2, received=True),
            Message("s2", HOSTILE, HOSTILE, "c", 1),
        ),
        followed=Lifecycle(
            HOSTILE, (HOSTILE, "s2"), (begin, LifecycleEvent(2, HOSTILE, begin.standings[::-1], HOSTILE))
        ),
    )
    result = dataclasses.replace(
        samples.violated,
        model=HOSTILE,
        counterexample=trace,
        properties={HOSTILE: samples.violated.properties["Agreement"]},
    )
    data = render_page(build_check_page(result))
    assert len(data) < 200_000
    assert not {0x1B, 0x00} & set(data)
    assert "\u202e".encode() not in data
    tab = open_unfolded(page, file, data)
    assert tab.locator("script").count() == 2
    assert tab.locator("img").count() == 0
    assert "<img src=x onerror=alert(2)>" in tab.locator("h1").inner_text()
    tab.keyboard.press("Home")
    assert "10,000,000 characters" in tab.locator(".detail").inner_text()


@pytest.mark.parametrize("width", [pytest.param(1280, marks=pytest.mark.long), 375])
def test_long_trace_keeps_selection_and_header_visible(
    page: Page, file: Path, samples: Samples, width: int
) -> None:
    page.tab.set_viewport_size({"width": width, "height": 800})
    steps = tuple(dataclasses.replace(samples.trace.steps[0], lanes=("s1",)) for _ in range(300))
    messages = tuple(
        Message("s1", "s2", f"m{i}", "c", i, min(i + 40, 300), received=True) for i in range(1, 260)
    )
    trace = dataclasses.replace(samples.trace, lanes=("s1", "s2", "s3"), steps=steps, messages=messages)
    tab = open_report(
        page, file, render_page(build_check_page(dataclasses.replace(samples.violated, counterexample=trace)))
    )
    assert tab.locator(".step").count() == 300
    assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert tab.locator("[aria-current=step]").is_visible()
    assert tab.locator(".heads").bounding_box()["y"] < tab.locator("[aria-current=step]").bounding_box()["y"]


def test_paragraphs_mark_up_labels_and_commands_only(page: Page, file: Path) -> None:
    summary = ("Action: run `zabcheck <b>demo</b>` or <i>wait</i>", "server 1: one ` backtick")
    tab = open_report(page, file, render_page(ReportPage("conforms", "logs", None, "title", summary)))
    assert tab.locator(".clause b").all_inner_texts() == ["Action:"]
    assert tab.locator(".clause code").all_inner_texts() == ["zabcheck <b>demo</b>"]
    assert tab.locator(".clause").all_inner_texts() == [summary[0].replace("`", ""), summary[1]]


def test_passing_check_shows_summary_and_charts(page: Page, file: Path, samples: Samples, golden) -> None:
    tab = open_report(page, file, render_page(build_check_page(samples.holds)))
    golden(tab.locator("header").inner_text())
    assert tab.locator(".charts section:first-child .bar").count() == 3
    assert tab.locator(".charts h3").count() == 4
    assert page.axe() == []
