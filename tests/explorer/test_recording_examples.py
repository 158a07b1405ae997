"""The explorer's recording page on the bundled examples: verdicts, filters, links and the diagnosis."""

from __future__ import annotations

import re
from contextlib import ExitStack
from functools import cache

import pytest

from tests.browser import expect
from tests.explorer.conftest import serve, wait_for_position
from zabcheck.explorer import event_list
from zabcheck.explorer.recording_endpoints import RecordingEndpoints
from zabcheck.reports.diagram.page import render_page
from zabcheck.reports.html_validation import build_validation_page
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.ingest.bundled import ARCHIVES
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.validate import validate_recording

pytestmark = pytest.mark.slow

EXAMPLES = sorted(each.name.removesuffix(".zip") for each in ARCHIVES.iterdir() if each.name.endswith(".zip"))


@cache
def validate_example(name):
    recording = open_recording([name], allow_bundled=True)
    return recording, validate_recording(recording)


@cache
def load_example(name):
    return RecordingEndpoints(name, *validate_example(name), [name])


def ask(name, endpoint, **request):
    return load_example(name).dispatch(endpoint, request)


def list_verdicts(name, at, verdict):
    return {each["name"] for each in ask(name, "judge", at=at)["properties"] if each["verdict"] == verdict}


@pytest.fixture
def open_example(page):
    with ExitStack() as stack:

        def open_page(name, fragment=""):
            tab = page.open(stack.enter_context(serve(load_example(name))).address + fragment)
            tab.wait_for_selector("#events li")
            return tab

        yield open_page


@pytest.mark.parametrize("name", EXAMPLES)
def test_last_event_has_the_verdicts_of_validate_and_no_prefix_claims_more(name):
    outcome, last = validate_example(name)[1], ask(name, "about")["count"] - 1
    assert ask(name, "judge", at=last)["status"] == outcome.status.value
    for verdict in ("holds", "violated", "inconclusive"):
        expected = {each.property.name for each in outcome.properties if each.verdict == verdict}
        assert list_verdicts(name, last, verdict) == expected
    for at in (*range(0, last, 7), last - 1):
        answer = ask(name, "judge", at=at)
        violated = [each["name"] for each in answer["properties"] if each["verdict"] == "violated"]
        assert answer["status"] == ("violation" if violated else "inconclusive")
        assert all(map(outcome.violates, violated))
        assert all(each["reason"] for each in answer["properties"] if each["name"] not in violated)
        assert not list_verdicts(name, at, "holds")


def test_list_that_is_cut_short_gives_no_pass(monkeypatch):
    monkeypatch.setattr(event_list, "MAX_EVENTS", 10)
    endpoints = RecordingEndpoints("", *validate_example("healthy"))
    assert endpoints.dispatch("judge", {"at": 9})["status"] == "inconclusive"
    assert endpoints.dispatch("about", {})["limit"] == "Only the first 10 events are shown."


def test_violations_appear_with_their_evidence(open_example):
    tab = open_example("lost-write")
    violated = tab.locator("#properties .violated summary")
    tab.click("#back")
    wait_for_position(tab, "event 225 of 535")
    tab.click("#judge")
    expect(tab.locator("#judged-title")).to_have_text("Up to event 225: inconclusive")
    reason = tab.locator("#properties li:has-text('CommitSupport') .reason")
    expect(reason).to_have_text("the evidence of its violation ends at event 226")
    expect(reason).to_be_in_viewport()
    tab.click("#forward")
    wait_for_position(tab, "event 226 of 535")
    tab.click("#judge")
    expect(violated).to_have_text(["CommitSupport"])
    tab.click("#last")
    wait_for_position(tab, "event 535 of 535")
    tab.click("#judge")
    expect(tab.locator("#judged-title")).to_have_text("Up to event 535: data loss")
    assert set(violated.all_inner_texts()) == {"CommitSupport", "LeaderLogCompleteness", "CommittedSurvives"}


def test_filter_matches_the_visible_text_and_nothing_hidden(open_example):
    tab = open_example("discarded-write")
    rows = tab.locator("#events [data-index]")
    row = tab.inner_text("#events [data-index='102']")
    for text in ("19:32:32", "3 → 2", "vote from 1 for 1", "Leader  Change", " ".join(row.split())):
        with tab.expect_response("**/api/events"):
            tab.fill("#filter", text)
        tab.evaluate("rendering")
        shown = [" ".join(each.split()).casefold() for each in rows.all_inner_texts()]
        assert shown
        assert all(" ".join(text.split()).casefold() in each for each in shown)
    tab.fill("#filter", "discarded-write/")
    expect(tab.locator("#events")).to_have_text("No event matches the filter.")


def test_filters_survive_a_reload_and_bound_start_and_end(open_example):
    tab = open_example("discarded-write", "#200")
    tab.select_option("#track", "s2/log")
    tab.fill("#filter", "role taken")
    expect(tab.locator("#events [data-index]")).to_have_count(2)
    tab.reload()
    expect(tab.locator("#events [data-index]")).to_have_count(2)
    assert (tab.input_value("#track"), tab.input_value("#filter")) == ("s2/log", "role taken")
    tab.click("#last")
    wait_for_position(tab, "event 281 of 953")
    tab.keyboard.press("Home")
    wait_for_position(tab, "event 63 of 953")
    expect(tab.locator("#events [aria-current]")).to_contain_text("role=leading")


def test_list_leads_to_every_event_and_keeps_the_focus(open_example):
    tab = open_example("discarded-write")
    seen = set()
    for count in (703, 453, 203, 0):
        seen.update(
            tab.eval_on_selector_all("#events [data-index]", "rows => rows.map(row => +row.dataset.index)")
        )
        if count:
            tab.press(f"#events .more:text('{count} later events')", "Enter")
            wait_for_position(tab, f"event {954 - count} of 953")
    assert seen == set(range(953))
    tab.keyboard.press("Tab")
    tab.keyboard.press("Enter")
    wait_for_position(tab, "event 752 of 953")
    expect(tab.locator("#events [aria-current]")).to_be_focused()
    tab.click("#events .more:text('501 earlier events')")
    wait_for_position(tab, "event 501 of 953")


def test_list_marks_the_leader_change_and_the_truncation(open_example):
    tab = open_example("discarded-write")
    tab.click("#matches a:has-text('leader change')")
    expect(tab.locator("#events [data-index]")).to_have_text([re.compile(r"server\s3.*activated epoch=0x2")])
    tab.click("#matches a:has-text('truncation')")
    expect(tab.locator("#events [data-index]")).to_contain_text(["TRUNC zxid=0x100000004", "mode=trunc"])


def test_leader_change_is_marked_without_the_log_of_its_leader():
    recording, outcome = validate_example("discarded-write")
    entries = [each for each in Timeline.from_recording(recording) if each.event.track != "s3/log"]
    (row,) = event_list.EventList(entries, outcome).select_window(0, "", "leader change")["events"]
    assert row["text"] == "NEWLEADER zxid=0x200000000"


@pytest.mark.parametrize("name", ["lost-write", "returned-write"])
def test_each_link_of_the_timeline_opens_an_event_of_its_time_and_actor(open_example, name):
    tab = open_example(name, "#0?text=no+such+event")
    tab.click("#story summary")
    moments = validate_example(name)[1].followed.moments
    for link, moment in zip(tab.locator("#story ol a").all(), moments, strict=True):
        link.click()
        row = tab.locator(f"#events [data-index='{link.get_attribute('href')[1:]}'][aria-current]")
        expect(row).to_be_in_viewport()
        time, *source = row.locator(".track").inner_text().split()
        assert time.startswith(moment.time)
        assert source[0 if "→" in source else 1] in moment.happening.replace(",", "").split()
        expect(link).to_have_attribute("aria-current", "step")


@pytest.mark.parametrize("name", ["emptied", "lost-volume"])
def test_diagnosis_is_that_of_the_report(open_example, page, tmp_path, name):
    report = tmp_path / "report.html"
    report.write_bytes(render_page(build_validation_page(validate_example(name)[1], [name])))
    expected = page.open(report.as_uri()).inner_html(".diagnosis")
    tab = open_example(name)
    expect(tab.locator(".diagnosis")).to_be_visible()
    assert tab.inner_html(".diagnosis") == expected
    assert "`" not in tab.inner_text(".diagnosis")
    assert tab.inner_text("#findings").startswith("Not a pass: ")
    assert tab.locator("#findings .none").count() == 0


@pytest.mark.parametrize(
    "page_options",
    [{"viewport": {"width": 360, "height": 800}, "permissions": ["clipboard-read", "clipboard-write"]}],
)
def test_plan_is_numbered_fits_a_phone_and_can_be_copied(open_example, page):
    tab = open_example("lost-volume")
    command = tab.locator(".command").last
    command.locator(".copy").click()
    expect(command.locator(".copy")).to_have_text("Copied")
    assert tab.evaluate("navigator.clipboard.readText()") == command.locator("pre").text_content()
    expect(tab.locator(".diagnosis ol").first).to_have_css("list-style-type", "decimal")
    assert tab.evaluate("document.documentElement.scrollWidth <= window.innerWidth")
    assert page.axe() == []


def test_page_filters_and_validates_in_firefox(firefox):
    with serve(load_example("lost-write")) as server:
        firefox.open(f"{server.address}#0?text=leader+change")
        firefox.wait_for("document.querySelectorAll('#events [data-index]').length === 1")
        firefox.click("#last")
        firefox.wait_for("document.getElementById('position').textContent === 'event 338 of 535'")
        firefox.click("#judge")
        firefox.wait_for("document.querySelectorAll('#properties .violated').length === 2")
        assert "Copy:" in firefox.evaluate("document.querySelector('.diagnosis').textContent")
    assert firefox.errors == []
