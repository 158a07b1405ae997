"""Clients that read and write continuously, and record a history for `zabcheck validate`."""

from __future__ import annotations

import json
import threading
import time
from random import Random
from typing import TYPE_CHECKING, Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NodeExistsError, NoNodeError
from kazoo.handlers.threading import KazooTimeoutError

if TYPE_CHECKING:
    from pathlib import Path

# Number of znodes that all clients write.
REGISTERS = 3
# Seconds after which a client stops waiting, leaving the outcome of a write unknown.
REQUEST_TIMEOUT = 2.0
CONNECTION_RETRY = {"max_tries": -1, "delay": 0.05, "backoff": 1, "max_jitter": 0.5}
# Maximum seconds between requests; the pause keeps the recordings small.
MAX_THINK_TIME = 0.01


class Client(threading.Thread):
    """A client thread that writes unique values and checks its own reads."""

    def __init__(self, name: str, hosts: str, folder: Path, seed: int) -> None:
        super().__init__(name=name, daemon=True)
        # Value by path of each acknowledged create.
        self.acknowledged: dict[str, str] = {}
        # Number of writes with an unknown outcome.
        self.unknown = 0
        self.read = 0
        # Monotonic time of the last acknowledged write.
        self.last_ack_time = 0.0
        # Descriptions of responses that contradict earlier ones.
        self.errors: list[str] = []
        self._random = Random(seed)
        self._stopping = threading.Event()
        self._history_lock = threading.Lock()
        self._history = (folder / f"client-{name}.jsonl").open("a", encoding="utf-8")
        self._client = KazooClient(hosts, timeout=4.0, connection_retry=CONNECTION_RETRY)
        self._client.add_listener(self._on_state_change)
        self._value_count = 0

    def connect(self, timeout: float) -> None:
        """Connect, waiting up to ``timeout`` seconds."""
        self._client.start(timeout)

    def run(self) -> None:
        """Issue random requests until `end` is called."""
        while not self._stopping.is_set():
            choice = self._random.random()
            if choice < 0.5:
                self._create()
            elif choice < 0.7:
                self._set()
            elif choice < 0.85 and self.acknowledged:
                self._get(self._random.choice(list(self.acknowledged)))
            else:
                self._get(f"/r{self._random.randrange(REGISTERS)}")
            self._stopping.wait(self._random.random() * MAX_THINK_TIME)

    def end(self) -> None:
        """Stop the thread, and close the session and the history."""
        self._stopping.set()
        self.join()
        self._client.stop()
        self._client.close()
        self._history.close()

    def _next_value(self) -> str:
        self._value_count += 1
        return f"{self.name}{self._value_count}"

    def _create(self) -> None:
        value = self._next_value()
        path = f"/c/{value}"
        result = self._send("create", path, value, self._client.create_async, include_data=True)
        if result is None:
            self.unknown += 1
        elif isinstance(result, KazooException):
            self.errors.append(f"{self.name} makes {path}: {type(result).__name__}")
        else:
            self.acknowledged[path] = value

    def _set(self) -> None:
        path = f"/r{self._random.randrange(REGISTERS)}"
        self.unknown += self._send("set", path, self._next_value(), self._client.set_async) is None

    def _get(self, path: str) -> None:
        result = self._send("get", path, None, self._client.get_async)
        if result is None:
            return
        self.read += 1
        expected = self.acknowledged.get(path)
        if isinstance(result, KazooException):
            self.errors.append(f"{self.name} reads {path}: {type(result).__name__}")
        elif expected is not None and result[0].decode() != expected:
            self.errors.append(f"{self.name} reads {result[0]!r} from {path}, and had written {expected}")

    def _send(self, op: str, path: str, value: str | None, send: Any, **options: Any) -> Any:
        """Send a request and record it in the history; return its result, its error, or ``None`` if unknown."""
        args = {"path": path} | ({} if value is None else {"value": value})
        line: dict[str, Any] = {"op": op, "args": args, "start": time.time(), "ok": None}
        result: Any = None
        try:
            arguments = (path,) if value is None else (path, value.encode())
            result = send(*arguments, **options).get(timeout=REQUEST_TIMEOUT)
            line |= {"ok": True, "hdr_zxid": self._client.last_zxid}
            if op == "get":
                line |= {"value": result[0].decode(), "mzxid": result[1].mzxid, "version": result[1].version}
            else:
                line["zxid"] = (result[1] if op == "create" else result).mzxid
                self.last_ack_time = time.monotonic()
        except (NoNodeError, NodeExistsError) as error:
            result = error
            line |= {"ok": False, "hdr_zxid": self._client.last_zxid, "error": type(error).__name__}
        except (KazooException, KazooTimeoutError) as error:
            line["error"] = type(error).__name__
        self._record(line)
        return result

    def _on_state_change(self, state: str) -> None:
        self._record({"op": "state", "state": state})

    def _record(self, line: dict[str, Any]) -> None:
        with self._history_lock:
            if not self._history.closed:
                self._history.write(json.dumps({"client": self.name, **line, "end": time.time()}) + "\n")
                self._history.flush()
