"""Collect commands, flags, exit codes, JSON keys and explorer routes by running the command line."""

import argparse
import io
import json
import re
import socketserver
import threading
from contextlib import closing, redirect_stderr, redirect_stdout
from http.client import HTTPConnection
from pathlib import Path
from unittest.mock import patch

from zabcheck.cli.main import main

ZAB = "zab --servers 2 --transactions 1 --epochs 1 --timeouts 0 --restarts 0"
VIOLATION = "zookeeper --servers 2 --grain coarse --release mended --variant acknowledged-before-logged --property P1s"
RUNS = {
    "check holds": f"check {ZAB} --engine interpreted",
    "check violated": f"check {VIOLATION} --no-cache",
    "check incomplete": "check zookeeper --servers 2 --max-states 1 --engine interpreted",
    "check bug": "check zookeeper --bug ZOOKEEPER-1419 --engine interpreted",
    "check unreached": f"check {ZAB} --witness TwoEpochsEstablished --engine interpreted",
    "check error": "check no-such-model",
    "sweep": f"check {ZAB} --servers 1,2 --engine interpreted",
    "simulate": f"simulate {ZAB} --walks 1 --length 3 --engine interpreted",
    "replay": "replay check-violated.json --data ensemble",
    "refine": f"refine {ZAB} --servers 1",
    "prove": "prove --obligation initial-state",
    "validate conforms": "validate ensemble/s1/data/version-2",
    "validate inconclusive": "validate gap.jsonl",
    "validate violates": "validate two-leaders.jsonl",
    "validate outage": "validate outage.jsonl",
    "validate lost": "validate lost-write",
    "validate diverged": "validate returned-write",
    "validate-each": "validate --each ensemble two-leaders.jsonl",
    "gate": "gate gate.toml --no-cache",
    "quorum": "quorum three.cfg",
    "quorum-change": "quorum three.cfg four.cfg",
    "models": "models",
    "model": "models zab",
    "properties": "properties zab",
    "variants": "variants zab",
    "bugs": "bugs",
    "releases": "releases",
    "releases one": "releases 3.8.0",
    "demos": "demo",
    "demo": "demo startup-election",
}
"""Commands by label. Labels that share their first word share one JSON format."""
MAPS = {
    "arguments",
    "bounds",
    "checked",
    "chosen",
    "differs",
    "evidence",
    "initial",
    "kinds",
    "needs",
    "tracks",
}
MAPS |= {"coverage", "properties", "property_details", "scope", "transitions"}
"""Objects whose keys depend on the input."""
NESTED = {"result", "recordings", "events", "shown"}
"""Whole results and events, which are pinned on their own."""
START = {"root": 0, "path": []}
ROUTES = {
    ("model", ZAB): {
        "about": {},
        "place": START,
        "diagram": START,
        "wander": START | {"steps": 1, "seed": 0},
        "seek": START | {"property": "Agreement"},
    },
    ("recording", "two-leaders.jsonl"): {
        "about": {},
        "events": {"at": 0},
        "event": {"at": 1},
        "judge": {"at": 1},
    },
    # The last finding is not shrunk, so it includes a role_taken event.
    ("recording", "many-findings.jsonl"): {"about": {}},
}


def run(command):
    """Return the exit code and the standard output of a command."""
    output = io.TextIOWrapper(io.BytesIO(), encoding="utf-8", write_through=True)
    with redirect_stdout(output), redirect_stderr(io.StringIO()):
        return int(main(command.split())), output.buffer.getvalue().decode()


def run_json(command):
    """Return the exit code and the JSON result of a command."""
    status, output = run(f"{command} --json -")
    return status, json.loads(output)


def collect():
    yield from collect_flags()
    yield from collect_results()
    for (page, arguments), requests in ROUTES.items():
        yield from collect_routes(page, arguments, requests)


def collect_flags():
    commands = re.findall(r"^  ([a-z]+)  ", run("--help")[1], re.MULTILINE)
    yield "commands", commands
    for command in (*commands, "check zookeeper", "explore two-leaders.jsonl"):
        with patch.object(
            argparse.ArgumentParser, "format_help", autospec=True, return_value=""
        ) as format_help:
            run(f"{command} --help")
        for action in format_help.call_args.args[0]._actions:  # noqa: SLF001 - includes hidden aliases
            values = [""] if action.nargs == 0 else ["=", *(f"={choice}" for choice in action.choices or ())]
            yield f"flags {command}", [flag + value for flag in action.option_strings for value in values]


def collect_results():
    for label, command in RUNS.items():
        path = Path(f"{label.replace(' ', '-')}.json")
        status, _ = run(f"{command} --json {path}")
        yield f"exit code {label}", [str(status)]
        if path.exists():
            document = json.loads(path.read_bytes())
            yield from describe_json(f"json {label.split()[0]} $", document)
            if label in ("check holds", "check incomplete", "check bug", "validate conforms"):
                for name in ("properties", "property_details"):
                    yield f"json {label} $.{name}", document[name]
    run(f"graph {ZAB} --servers 1 -o graph.json")
    yield from describe_json("json graph $", json.loads(Path("graph.json").read_bytes()))
    gate = json.loads(run("gate --schema")[1])
    yield "gate file", gate["properties"]
    for table in ("check", "validate"):
        yield f"gate file [[{table}]]", gate["definitions"][table]["properties"]


def describe_json(path, value):
    if isinstance(value, list):
        for entry in value:
            yield from describe_json(f"{path}[]", entry)
    elif isinstance(value, dict):
        is_record = "seen" in value or value.keys() >= {"transitions", "phases"}  # coverage of a recording
        is_map = (path.rpartition(".")[2] in MAPS and not is_record) or any(map(str.isdigit, value))
        if not is_map:
            yield path, filter(str.isidentifier, value)
        for key, child in value.items():
            if key not in NESTED or path.startswith("explorer"):
                yield from describe_json(f"{path}.{'*' if is_map else key}", child)


def collect_routes(page, arguments, requests):
    found = []

    def send_requests(server):
        accepting = threading.Thread(target=server.handle_request)
        accepting.start()
        with closing(HTTPConnection(*server.server_address, timeout=120)) as connection:
            for route, body in {
                "/": None,
                **{f"/api/{name}": body for name, body in requests.items()},
            }.items():
                method, content = ("GET", None) if body is None else ("POST", json.dumps(body))
                connection.request(method, route, content, {"Content-Type": "application/json"})
                response = connection.getresponse()
                answer = response.read()
                if response.status != 200:
                    break  # the server has closed the connection
                found.append((f"explorer {page} {method}", [route]))
                if body is not None:
                    found.extend(describe_json(f"explorer {page} {route} $", json.loads(answer)))
        accepting.join()

    with patch.object(socketserver.BaseServer, "serve_forever", send_requests), patch("signal.signal"):
        run(f"explore {arguments} --port 0")
    return found
