"""The explorer's HTTP server: responses, request validation and origin checks."""

from __future__ import annotations

import json
import socket
import struct

import pytest

from tests.explorer.conftest import COUNTEREXAMPLE, JSON, call_api, send
from zabcheck.explorer.server import PageServer


def test_listens_only_on_loopback(server: PageServer) -> None:
    assert server.server_address[0] == "127.0.0.1"


def test_serves_static_files_with_security_headers(server: PageServer) -> None:
    for path, media in (
        ("/", "html"),
        ("/explorer.css", "css"),
        ("/diagram.css", "css"),
        ("/model.js", "javascript"),
    ):
        response, body = send(server, "GET", path)
        assert response.status == 200
        assert media in (response.getheader("Content-Type") or "")
        assert "default-src 'none'" in (response.getheader("Content-Security-Policy") or "")
        assert "Access-Control-Allow-Origin" not in response.headers
        assert response.getheader("Referrer-Policy") == "no-referrer"
        assert body
        assert b"http://" not in body.replace(b"http://www.w3.org", b"")


@pytest.mark.parametrize(
    "path", ["/nothing", "/../pyproject.toml", "//etc/passwd", "/model.js?x", "/%2e%2e/"]
)
def test_other_paths_are_not_found(server: PageServer, path: str) -> None:
    assert send(server, "GET", path)[0].status == 404


def test_answers_only_requests_with_its_token(server):
    with PageServer(server.endpoints, 0) as other:
        prefixes = ("", f"/{other.token}", f"/{server.token[:-1]}", f"/{server.token}0", f"/x/{server.token}")
    requests = [("POST", "/api/about", b"{}"), *(("GET", path, None) for path in server.files)]
    for prefix in prefixes:
        for method, path, body in requests:
            response, content = send(server, method, prefix + path, body, JSON, with_token=False)
            assert response.status == 403
            assert b"Open the URL that `zabcheck explore` printed" in content
            assert server.token not in f"{response.headers}{content}"


@pytest.mark.slow
def test_model_endpoints_respond(server: PageServer) -> None:
    status, about = call_api(server, "about")
    assert status == 200
    assert about["start"]["path"] == list(COUNTEREXAMPLE)
    status, state = call_api(server, "place", root=0, path=list(COUNTEREXAMPLE))
    assert status == 200
    assert [p["name"] for p in state["properties"] if p["violated"]] == ["consistent"]
    diagram = call_api(server, "diagram", root=0, path=list(COUNTEREXAMPLE))[1]
    assert diagram["picture"].startswith("<svg ")
    assert "style" not in diagram["picture"] + diagram["heads"]  # the CSP forbids inline styles
    assert call_api(server, "diagram", root=0, path=["x"] * 1_001)[0] == 400
    assert call_api(server, "wander", root=0, path=list(COUNTEREXAMPLE[:2]), steps=3, seed=1)[1]["steps"]
    assert len(call_api(server, "seek", root=0, path=[], property="consistent")[1]["steps"]) == 5


@pytest.mark.parametrize(
    "host", ["evil.example", "127.0.0.1", "localhost:1", "", "127.0.0.1.evil.example:80"]
)
def test_rejects_foreign_host_header(server: PageServer, host: str) -> None:
    for method in ("GET", "POST"):
        response, body = send(server, method, "/api/about", b"{}", {"Host": host, **JSON})
        assert response.status == 403
        assert b"two-phase" not in body


def test_rejects_foreign_origin(server: PageServer) -> None:
    for origin in ("http://evil.example", "null", f"https://127.0.0.1:{server.server_port}"):
        assert send(server, "POST", "/api/about", b"{}", {"Origin": origin, **JSON})[0].status == 403
    own = f"http://127.0.0.1:{server.server_port}"
    assert send(server, "POST", "/api/about", b"{}", {"Origin": own, **JSON})[0].status == 200


@pytest.mark.parametrize(
    ("path", "body", "headers", "status"),
    [
        ("/api/about", b"{}", {"Content-Type": "text/plain"}, 415),
        ("/api/about", b"{", JSON, 400),
        ("/api/about", b"[" * 100_000, JSON, 400),
        ("/api/about", b"[]", JSON, 400),
        ("/api/about", b"\xff", JSON, 400),
        ("/api/about", b"{}", {**JSON, "Content-Length": "99999999999"}, 413),
        ("/api/about", b"{}", {**JSON, "Content-Length": "-1"}, 413),
        ("/api/nothing", b"{}", JSON, 404),
        ("/api/place", b"{}", JSON, 400),
        ("/api/place", b'{"root": 0, "path": [1]}', JSON, 400),
        ("/api/place", b'{"root": true, "path": []}', JSON, 400),
        ("/api/place", b'{"root": 7, "path": []}', JSON, 400),
        ("/api/wander", b'{"root": 0, "path": [], "steps": 1e9, "seed": 0}', JSON, 400),
        ("/api/seek", b'{"root": 0, "path": [], "property": []}', JSON, 400),
        ("/api/seek", b'{"root": 0, "path": [], "property": "nonsense"}', JSON, 400),
    ],
)
def test_rejects_malformed_request(
    server: PageServer, path: str, body: bytes, headers: dict[str, str], status: int
) -> None:
    response, content = send(server, "POST", path, body, headers)
    assert response.status == status
    assert json.loads(content)["error"]


def test_rejects_other_http_methods(server: PageServer) -> None:
    for method in ("OPTIONS", "PUT", "DELETE", "HEAD"):
        response, _ = send(server, method, "/api/about")
        assert response.status == 501
        assert "Access-Control-Allow-Origin" not in response.headers


def test_port_in_use_raises(server: PageServer) -> None:
    with pytest.raises(OSError, match="in use"):
        PageServer(server.endpoints, server.server_port)


def test_internal_error_returns_500(server: PageServer, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> None:
        raise RuntimeError("broken")

    monkeypatch.setattr(server.endpoints, "dispatch", fail)
    assert call_api(server, "about") == (500, {"error": "internal error: RuntimeError: broken"})


@pytest.mark.slow
def test_survives_reset_connections_silently(server: PageServer, capfd: pytest.CaptureFixture[str]) -> None:
    for request in (b"", b"GET / HT", b"POST /api/about HTTP/1.1\r\nHost: x\r\n\r\n", b"\x16\x03\x01"):
        with socket.create_connection(("127.0.0.1", server.server_port)) as connection:
            connection.sendall(request)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    assert call_api(server, "about")[0] == 200
    assert capfd.readouterr().err == ""
