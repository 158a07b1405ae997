"""Collect the explorer's routes from its `Endpoints`, and their JSON keys by sending a request to each."""

import json
import pkgutil
import socketserver
import threading
from contextlib import closing
from http.client import HTTPConnection
from importlib import import_module
from unittest.mock import patch

from tests.compatibility.command_surface import ZAB, describe_json, run
from zabcheck import explorer
from zabcheck.explorer.endpoints import Endpoints

# The last finding of many-findings.jsonl is not shrunk, so it includes a role_taken event.
ARGUMENTS = {"model": [ZAB], "recording": ["two-leaders.jsonl", "many-findings.jsonl"]}
"""The inputs of `explore` for each kind of page."""
REQUEST = {"root": 0, "path": [], "steps": 1, "seed": 0, "property": "Agreement", "at": 1}
"""The parameters of all routes. Each route ignores those of the others."""


def collect():
    for module in pkgutil.iter_modules(explorer.__path__):
        import_module(f"{explorer.__name__}.{module.name}")
    for endpoints in Endpoints.__subclasses__():
        if endpoints.__module__.startswith(explorer.__name__):
            for arguments in ARGUMENTS[endpoints.page]:
                yield from collect_routes(endpoints.page, arguments)


def collect_routes(page, arguments, names=None):
    responses = []

    def send_requests(server):
        accepting = threading.Thread(target=server.handle_request)
        accepting.start()
        handlers = names or server.endpoints._handlers  # noqa: SLF001
        routes = [("POST", f"/api/{name}", json.dumps(REQUEST)) for name in handlers]
        with closing(HTTPConnection(*server.server_address, timeout=120)) as connection:
            for method, route, content in [("GET", "/", None), *routes]:
                connection.request(method, route, content, {"Content-Type": "application/json"})
                response = connection.getresponse()
                responses.append((method, route, response.status, response.read()))
                if response.status != 200:
                    break  # the server has closed the connection
        accepting.join()

    with patch.object(socketserver.BaseServer, "serve_forever", send_requests), patch("signal.signal"):
        run(f"explore {arguments} --port 0")
    for method, route, status, answer in responses:
        assert status == 200, f"{route}: {answer}; a new route may need a parameter in REQUEST"
        yield f"explorer {page} {method}", [route]
        if method == "POST":
            yield from describe_json(f"explorer {page} {route} $", json.loads(answer))
