"""Fixtures and helpers that run an explorer server and send requests to it."""

from __future__ import annotations

import http.client
import json
import threading
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import pytest

from tests.model import two_phase_commit
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.explorer.model_endpoints import ModelEndpoints, OpenedTrace
from zabcheck.explorer.server import PageServer

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from contextlib import AbstractContextManager

    from playwright.sync_api import Page as Tab

    from zabcheck.checker import Model
    from zabcheck.explorer.endpoints import Endpoints

COUNTEREXAMPLE = (
    "prepare(rm1)",
    "choose_to_abort(rm2)",
    "hear_prepared(rm1)",
    "decide_commit()",
    "hear_commit(rm1)",
)


def serve_model(
    model: Model[Any], start: tuple[str, ...] = (), variants: tuple[str, ...] = ()
) -> AbstractContextManager[PageServer]:
    explorer = Explorer(model, model.scope(), variants=variants)
    return serve(ModelEndpoints(explorer, model.name, OpenedTrace(start)))


@contextmanager
def serve(endpoints: Endpoints) -> Iterator[PageServer]:
    """Serve ``endpoints`` from a background thread."""
    with PageServer(endpoints, 0) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


@pytest.fixture
def server() -> Iterator[PageServer]:
    """Serve two-phase commit with a defect, opened at a counterexample."""
    with serve_model(two_phase_commit.model, COUNTEREXAMPLE, ("hasty",)) as server:
        yield server


JSON = {"Content-Type": "application/json"}


def send(
    server: PageServer,
    method: str,
    path: str,
    body: bytes | None = None,
    headers: Mapping[str, str] | None = None,
    *,
    with_token: bool = True,
) -> tuple[http.client.HTTPResponse, bytes]:
    """Send an HTTP request, and return the response and its body."""
    connection = http.client.HTTPConnection("127.0.0.1", server.server_port, timeout=60)
    try:
        connection.request(
            method, f"/{server.token}{path}" if with_token else path, body, dict(headers or {})
        )
        response = connection.getresponse()
        return response, response.read()
    finally:
        connection.close()


def call_api(server: PageServer, endpoint: str, **request: Any) -> tuple[int, Any]:
    """Call an endpoint as the page does, and return the status and the decoded response."""
    response, body = send(server, "POST", f"/api/{endpoint}", json.dumps(request).encode(), JSON)
    return response.status, json.loads(body)


def wait_for_position(tab: Tab, text: str) -> None:
    """Wait until the page's position indicator shows ``text``."""
    tab.wait_for_function("text => document.getElementById('position').textContent === text", arg=text)


def wait_for_status(tab: Tab, text: str) -> None:
    """Wait until the page's message contains ``text``."""
    tab.locator("#status", has_text=text).wait_for()
