"""A loopback HTTP server for one explorer page: static files over GET, and JSON endpoints over POST.

Every user of the machine can connect to a loopback port, so every path starts with a random token. The pages use
relative URLs and send no Referer. Against other sites in the same browser, the server also rejects foreign Host headers
(DNS rebinding), foreign origins, and content types other than JSON, which an HTML form could send.
"""

import json
import secrets
import select
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import TYPE_CHECKING

from zabcheck.checker.errors import CheckerError
from zabcheck.explorer.source_watch import StaleSourceError
from zabcheck.reports.explorer import load_page_files

if TYPE_CHECKING:
    from zabcheck.explorer.endpoints import Endpoints

LOOPBACK = "127.0.0.1"
_MAX_BODY_BYTES = 8 * 2**20
_IDLE_TIMEOUT_SECONDS = 30.0
_FORBIDDEN = (
    "This URL lacks the token of the running explorer. Open the URL that `zabcheck explore` printed. "
    "To keep your position, append the part of this URL that starts with #."
)
_SECURITY_HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Cross-Origin-Opener-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cache-Control": "no-store",
}


class PageServer(ThreadingHTTPServer):
    """The explorer's HTTP server, bound to the loopback interface.

    Raises:
        OSError: the port cannot be used.
    """

    def __init__(self, endpoints: Endpoints, port: int) -> None:
        self.endpoints = endpoints
        self.files = load_page_files(endpoints.page)
        self.token = secrets.token_hex(16)
        super().__init__((LOOPBACK, port), PageHandler)
        self.hosts = {f"{name}:{self.server_port}" for name in (LOOPBACK, "localhost")}

    @property
    def address(self) -> str:
        """The URL of the page, with the token."""
        return f"http://{LOOPBACK}:{self.server_port}/{self.token}/"

    def handle_error(self, *_: object) -> None:
        """Ignore errors, which arise when a browser disconnects."""


class PageHandler(BaseHTTPRequestHandler):
    """Handles the requests of one browser connection."""

    server: PageServer
    protocol_version = "HTTP/1.1"
    server_version = "zabcheck"
    sys_version = ""
    timeout = _IDLE_TIMEOUT_SECONDS
    disable_nagle_algorithm = True  # otherwise the body arrives 40 ms after the headers

    def do_GET(self) -> None:
        """Serve a static file of the page."""
        if not self._accept_origin():
            return
        if (route := self._find_route()) is None:
            self._send(403, "text/plain", f"{_FORBIDDEN}\n".encode())
        elif route in self.server.files:
            self._send(200, *self.server.files[route])
        else:
            self._send(404, "text/plain", b"not found\n")

    def do_POST(self) -> None:
        """Validate a JSON request to ``/TOKEN/api/NAME`` and dispatch it."""
        if not self._accept_origin():
            return
        if (route := self._find_route()) is None:
            self._send_error_json(403, _FORBIDDEN)
            return
        length = self.headers.get("Content-Length", "")
        if not (length.isascii() and length.isdigit() and int(length) <= _MAX_BODY_BYTES):
            self._send_error_json(413, "the request needs a Content-Length of at most 8 MiB")
            return
        body = self.rfile.read(int(length))
        if self.headers.get_content_type() != "application/json":
            self._send_error_json(415, "the request's Content-Type must be application/json")
            return
        try:
            request = json.loads(body)
        except ValueError, RecursionError:
            request = None
        if not isinstance(request, dict):
            self._send_error_json(400, "the request body must be a JSON object")
            return
        self._answer(route.removeprefix("/api/"), request)

    def _answer(self, endpoint: str, request: dict[str, object]) -> None:
        try:
            response = self.server.endpoints.dispatch(endpoint, request, self._has_disconnected)
        except StaleSourceError as error:
            self._send_error_json(409, str(error))
            return
        except CheckerError as error:
            self._send_error_json(400, str(error))
            return
        except Exception as error:  # noqa: BLE001 - report an internal error on the page and keep serving
            self._send_error_json(500, f"internal error: {type(error).__name__}: {error}")
            return
        if response is None:
            self._send_error_json(404, "unknown endpoint")
        else:
            self._send_json(200, response)

    def _has_disconnected(self) -> bool:
        """Return whether the browser has aborted the request. It sends nothing else while it awaits a response."""
        poller = select.poll()
        poller.register(self.connection, select.POLLIN)
        return bool(poller.poll(0))

    def _find_route(self) -> str | None:
        """Return the request's path after the token, or ``None`` if it does not start with the token."""
        prefix = f"/{self.server.token}/"
        if secrets.compare_digest(self.path[: len(prefix)].encode(), prefix.encode()):
            return "/" + self.path.removeprefix(prefix)
        return None

    def _accept_origin(self) -> bool:
        """Return whether the Host and Origin headers name this server. If not, send a 403 response."""
        origin = self.headers.get("Origin")
        hosts = self.server.hosts
        if self.headers.get("Host") in hosts and (origin is None or origin.removeprefix("http://") in hosts):
            return True
        self._send_error_json(403, "the request's Host or Origin header does not match this server")
        return False

    def _send_error_json(self, status: int, message: str) -> None:
        self.close_connection = True  # the request body may be unread
        self._send_json(status, {"error": message})

    def _send_json(self, status: int, document: object) -> None:
        text = json.dumps(document, ensure_ascii=True)
        self._send(status, "application/json", text.encode("ascii"))

    def _send(self, status: int, media_type: str, content: bytes) -> None:
        self.send_response(status)
        headers = _SECURITY_HEADERS | {"Content-Type": media_type, "Content-Length": str(len(content))}
        for name, value in headers.items():
            self.send_header(name, value)
        if self.close_connection:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_: object) -> None:
        """Suppress the access log."""
