"""Collect commands, flags, exit codes and JSON keys by running the command line."""

import argparse
import io
import json
import re
import shutil
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from unittest.mock import patch

from tests.traces.restart.ensembles import Server, write_ensemble, zxids
from zabcheck.cli.main import main
from zabcheck.implementation.local.layout import free_ports

ZAB = "zab --servers 2 --transactions 1 --epochs 1 --timeouts 0 --restarts 0"
VIOLATION = "zookeeper --servers 2 --grain coarse --release mended --variant acknowledged-before-logged --property P1s"
RUNS = {
    "check holds": f"check {ZAB} --engine interpreted",
    "check violated": f"check {VIOLATION} --no-cache",
    "check incomplete": "check zookeeper --servers 2 --max-states 1 --engine interpreted",
    "check bug": "check zookeeper --bug ZOOKEEPER-1419 --engine interpreted",
    "check unreached": f"check {ZAB} --witness TwoEpochsEstablished --engine interpreted",
    "check suite": "check --max-depth 1 --engine interpreted",
    "check composed": "check failover --compose --servers 2 --max-states 1 --engine interpreted",
    "check suggests": "check failover --servers 1 --transactions 0 --crashes 0 --engine interpreted",
    "check own": "check two_phase_commit.py --variant hasty --engine interpreted",
    "check error": "check no-such-model",
    "check restart": "check restart --from lost-volume",
    "check restart choice": "check restart --from lost-volume --wipe 3",
    "check restart contested": "check restart --from contested",
    "check restart withheld": "check restart --from lost-volume --repair 3 --first 1,2",
    "check restart repaired": "check restart --from lost-volume --repair 3 --first 1,3",
    "sweep": f"check {ZAB} --servers 1,2 --engine interpreted",
    "simulate": f"simulate {ZAB} --walks 1 --length 3 --engine interpreted",
    "replay": "replay check-violated.json --data ensemble",
    "run": "run --recipe lock --seconds 1 --data workload --client-port PORT",
    "refine": f"refine {ZAB} --servers 1",
    "refine violated": "refine zab --variant epoch-reused --counterexample",
    "prove": "prove --obligation initial-state",
    "prove refuted": "prove --mutant acknowledge-unlogged --obligation acknowledge/acked-kept",
    "prove-mutants": "prove --mutants",
    "prove-smtlib": "prove --obligation initial-state --smtlib obligations",
    "validate conforms": "validate ensemble/s1/data/version-2",
    "validate inconclusive": "validate gap.jsonl",
    "validate violates": "validate two-leaders.jsonl",
    "validate outage": "validate outage.jsonl",
    "validate discarded": "validate discarded-write",
    "validate lost": "validate lost-write",
    "validate diverged": "validate returned-write",
    "validate emptied": "validate emptied",
    "validate restored": "validate restored",
    "validate damaged": "validate bad-disk --config three.cfg",
    "validate probes": "validate split-brain --config three.cfg",
    "validate refused": "validate refused-client.log --config three.cfg",
    "validate unanswered": "validate no-answer.log --config three.cfg",
    "validate stalled": "validate stalled-promotion.tar.gz",
    "validate archives": "validate leader-changes/full-restart/before leader-changes/full-restart/after",
    "validate history": "validate history.edn",
    "validate steps": "validate steps.jsonl --model lock_model.py",
    "validate rejected": "validate steps-rejected.jsonl --model lock_model.py",
    "validate-each": "validate --each ensemble two-leaders.jsonl",
    "gate": "gate gate.toml --no-cache",
    "gate-list": "gate gate.toml --list",
    "gate-init": "gate new.toml --init",
    "quorum": "quorum three.cfg",
    "quorum groups": "quorum groups.cfg",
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
    "faults",
    "initial",
    "kinds",
    "needs",
    "tracks",
}
MAPS |= {"coverage", "properties", "property_details", "scope", "transitions"}
MAPS |= {"after", "before", "individuals", "inferred_steps", "options", "original_scope", "size", "state"}
"""Objects whose keys depend on the input."""
NESTED = {"result", "recordings", "events", "shown"}
"""Whole results and events, which are pinned on their own."""


def run(command):
    """Return the exit code and the standard output of a command."""
    output = io.TextIOWrapper(io.BytesIO(), encoding="utf-8", write_through=True)
    with redirect_stdout(output), redirect_stderr(io.StringIO()):
        return int(main(command.split())), output.buffer.getvalue().decode()


def run_json(command):
    """Return the exit code and the JSON result of a command."""
    status, output = run(f"{command} --json -")
    return status, json.loads(output)


def follow(log):
    """Return the exit code and the JSON lines of ``--follow``. On standard input, it stops at the end of ``log``."""
    with Path(log).open(encoding="utf-8") as stdin, patch("sys.stdin", stdin):
        status, output = run("validate - --follow --jsonl")
    return status, [json.loads(line) for line in output.splitlines()]


def collect():
    yield from collect_flags()
    yield from collect_results()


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
    write_ensemble(Path("contested"), [Server(zxids(1, 1), 2), Server(), Server(zxids(1, 2), 1)])
    shutil.unpack_archive(Path(__file__).parents[1] / "data/recordings/leader-changes.tar.xz")
    shutil.copy(
        Path(__file__).parents[1] / "model/two_phase_commit.py", "."
    )  # has the name of a built-in model
    for label, command in RUNS.items():
        path = Path(f"{label.replace(' ', '-')}.json")
        status, _ = run(f"{command.replace('PORT', str(free_ports(3)[0]))} --json {path}")
        yield f"exit code {label}", [str(status)]
        if path.exists():
            document = json.loads(path.read_bytes())
            yield from describe_json(f"json {label.split()[0]} $", document)
            if label in ("check holds", "check incomplete", "check bug", "validate conforms"):
                for name in ("properties", "property_details"):
                    yield f"json {label} $.{name}", document[name]
    for update in follow("no-answer.log")[1]:
        yield from describe_json("json follow $", update)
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
