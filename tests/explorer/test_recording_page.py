"""The explorer's recording page, in a browser and over HTTP."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from tests.explorer.conftest import call_api, serve, wait_for_position
from tests.traces.story import legal
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.explorer.recording_endpoints import RecordingEndpoints
from zabcheck.traces import jsonl
from zabcheck.traces.event import Notified, Recording
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.browser import Page
    from zabcheck.explorer.server import PageServer

pytestmark = pytest.mark.slow

RECORDING = str(Path(__file__).parents[1] / "data/recordings/zxid-rollover.tar.gz")
HOSTILE = "<img src=x onerror=alert(1)>"


def build_endpoints(*paths: str) -> RecordingEndpoints:
    recording = open_recording(paths)
    return RecordingEndpoints(HOSTILE, recording, validate_recording(recording))


@pytest.fixture
def rejected(tmp_path: Path) -> Iterator[PageServer]:
    """Serve a recording in which server 1 adopts a vote that is not better than its own."""
    story = legal()
    story.find("s1/log", Notified, 2)["leader"] = 2
    path = tmp_path / "events.jsonl"
    with path.open("wb") as stream:
        jsonl.write(
            [Recording(track="recording", seq=0, voters=(1, 2, 3), release="3.8.0"), *story.events()], stream
        )
    with serve(build_endpoints(str(path))) as server:
        yield server


def test_endpoints_list_filter_and_validate_events() -> None:
    with serve(build_endpoints(RECORDING)) as server:
        _, about = call_api(server, "about")
        assert about["count"] > 100
        _, window = call_api(server, "events", at=50, track="", text="")
        assert [event["index"] for event in window["events"]][:51] == list(range(51))
        track = next(iter(about["tracks"]))
        _, window = call_api(server, "events", at=50, track=track, text="")
        assert {event["track"] for event in window["events"]} == {track}
        assert call_api(server, "events", at=0, track="", text="there is no such text")[1] == {
            "events": [],
            "earlier": None,
            "later": None,
        }
        assert call_api(server, "event", at=50)[1]["fields"]["track"] in about["tracks"].values()
        _, validated = call_api(server, "judge", at=about["count"] - 1)
        assert {p["name"] for p in validated["properties"]} == set(about["properties"])
        assert sum(p["checked"] for p in validated["properties"]) > 0
        _, validated = call_api(server, "judge", at=0)
        assert sum(p["checked"] for p in validated["properties"]) == 0
        for endpoint, request in (
            ("event", {"at": about["count"]}),
            ("judge", {"at": -1}),
            ("events", {"at": 0, "text": 1}),
        ):
            status, response = call_api(server, endpoint, **request)
            assert (status, list(response)) == (400, ["error"])


def test_finding_links_to_second_log_of_server(tmp_path: Path) -> None:
    """Both logs of server 1 use the same sequence numbers. Links must lead to the events that `validate` reports."""
    plain, detailed = legal(), legal()
    detailed.find("s1/log", Notified, 2)["leader"] = 2
    header = Recording(track="recording", seq=0, voters=(1, 2, 3), release="3.8.0", logs={1: 2})
    second = [replace(event, track="s1/2/log") for event in detailed.events() if event.track == "s1/log"]
    path = tmp_path / "events.jsonl"
    path.write_bytes(jsonl.lines([header, *plain.events(), *second]))
    recording = open_recording([str(path)])
    outcome = validate_recording(recording)
    assert outcome.first
    with serve(RecordingEndpoints("", recording, outcome)) as server:
        _, about = call_api(server, "about")
        shown = [
            call_api(server, "event", at=link["index"])[1]["fields"]
            for link in about["findings"][0]["places"]
        ]
        assert [(fields["track"], fields["seq"]) for fields in shown] == [
            ("server 1, log 2", str(event.seq)) for event in outcome.first.events
        ]
        _, window = call_api(
            server, "events", at=about["findings"][0]["places"][0]["index"], track="", text=""
        )
        assert [event["index"] for event in window["events"]] == list(range(about["count"]))
        assert {"s1/log", "s1/2/log"} <= {event["track"] for event in window["events"]}
        for event in window["events"]:
            assert event["label"].endswith("log\N{NO-BREAK SPACE}2") == (event["track"] == "s1/2/log")


def test_opens_at_finding_and_validates_up_to_current_event(page: Page, rejected: PageServer, golden) -> None:
    tab = page.open(rejected.address)
    tab.wait_for_selector("#events .marked[aria-current]")
    golden(tab.inner_text("#findings"))
    at = tab.inner_text("#position")
    assert "s1/log" in tab.inner_text("#event")
    tab.click("#first")
    tab.wait_for_function("() => document.getElementById('position').textContent.startsWith('event 1 of')")
    tab.keyboard.press("ArrowRight")
    tab.wait_for_function("() => document.getElementById('position').textContent.startsWith('event 2 of')")
    tab.click("#judge")
    tab.wait_for_selector("#properties li")
    assert tab.locator("#properties .violated").count() == 0
    tab.click("#findings li:has-text('VoteOrder') a >> nth=-1")
    wait_for_position(tab, at)
    tab.click("#judge")
    tab.wait_for_selector("#properties .violated")
    assert "VoteOrder" in tab.inner_text("#properties")
    tab.go_back()
    tab.wait_for_function("() => document.getElementById('position').textContent.startsWith('event 2 of')")


def test_filters_events_by_track_and_text(page: Page, rejected: PageServer) -> None:
    tab = page.open(rejected.address)
    tab.wait_for_selector("#events button")
    tab.select_option("#track", "s2/disk")
    tab.fill("#filter", "epochs")
    tab.wait_for_function("() => document.querySelectorAll('#events button').length === 1")
    tab.fill("#filter", "nothing")
    tab.wait_for_function("() => document.querySelectorAll('#events button').length === 0")


@pytest.mark.parametrize(
    "page_options",
    [
        {"viewport": {"width": 1280, "height": 900}, "color_scheme": "dark"},
        pytest.param(
            {"viewport": {"width": 375, "height": 800}, "color_scheme": "light"}, marks=pytest.mark.long
        ),
    ],
)
def test_page_is_accessible_and_fits_viewport(page: Page, rejected: PageServer) -> None:
    tab = page.open(rejected.address)
    tab.wait_for_selector("#events button")
    tab.click("#judge")
    tab.wait_for_selector("#properties .violated")
    assert page.axe() == []
    assert tab.evaluate("document.documentElement.scrollWidth <= window.innerWidth")
    assert tab.inner_text("#title") == HOSTILE
    assert tab.locator("img").count() == 0


def test_bundled_recording_shows_the_names_that_the_terminal_uses(page: Page, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    with serve(load_endpoints(["lost-write"])[0]) as server:
        tab = page.open(server.address)
        tab.click("#judge")
        tab.wait_for_selector("#properties li")
        text = tab.text_content("body")
    assert ("CommittedSurvives is violated" in text, "P1s" in text, "P2" in text) == (True, False, False)
