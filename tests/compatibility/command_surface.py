"""Run the command line in this process."""

import io
import json
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from unittest.mock import patch

from zabcheck.cli.main import main

ZAB = "zab --servers 2 --transactions 1 --epochs 1 --timeouts 0 --restarts 0"
VIOLATION = (
    "zookeeper --servers 2 --grain coarse --release fixed --variant acknowledged-before-logged --property P1s"
)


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
