"""Measures the latency of a click in `zabcheck explore`: the state request, and the diagram request after it.

    .venv/bin/python benchmarks/clicks.py --walks 20 --steps 60

Takes random walks in the default scopes. Each step is one click.
"""

from __future__ import annotations

import argparse
import http.client
import json
import statistics
import threading
import time
from random import Random
from typing import Any

from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.explorer.model_endpoints import ModelEndpoints
from zabcheck.explorer.server import LOOPBACK, PageServer
from zabcheck.model import models

JSON = {"Content-Type": "application/json"}


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--walks", type=int, default=3, help="number of walks")
    parser.add_argument("--steps", type=int, default=60, help="maximum steps per walk")
    arguments = parser.parse_args()
    for name, model in models().items():
        with PageServer(ModelEndpoints(Explorer(model, model.scope()), name), 0) as server:
            threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}).start()
            connection = http.client.HTTPConnection(LOOPBACK, server.server_port)
            state_times, diagram_times = time_walks(
                connection, server.token, arguments.walks, arguments.steps
            )
            connection.close()
            server.shutdown()
        print(
            f"{name:10} {len(state_times):5} clicks: {format_latencies(state_times)}; "
            f"diagrams: {format_latencies(diagram_times)}",
            flush=True,
        )


def time_walks(
    connection: http.client.HTTPConnection, token: str, walks: int, steps: int
) -> tuple[list[float], list[float]]:
    """Return the latencies of the state requests and of the diagram requests, in seconds."""
    state_times, diagram_times = [], []
    for seed in range(walks):
        random, path = Random(seed), list[str]()
        for _ in range(steps):
            state, seconds = time_request(connection, f"/{token}/api/place", path)
            state_times.append(seconds)
            diagram_times.append(time_request(connection, f"/{token}/api/diagram", path)[1])
            if not state["enabled"]:
                break
            path.append(random.choice(state["enabled"])["name"])
    return state_times, diagram_times


def time_request(connection: http.client.HTTPConnection, route: str, path: list[str]) -> tuple[Any, float]:
    """Return the response and its latency in seconds."""
    body = json.dumps({"root": 0, "path": path})
    began = time.perf_counter()
    connection.request("POST", route, body, JSON)
    answer = connection.getresponse().read()
    return json.loads(answer), time.perf_counter() - began


def format_latencies(seconds: list[float]) -> str:
    return f"median {statistics.median(seconds) * 1000:.1f} ms, worst {max(seconds) * 1000:.1f} ms"


if __name__ == "__main__":
    main()
