"""Each script of ``benchmarks/`` runs at its smallest size, unless it needs another tool."""

import re
import shlex
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.checker.agreement import needs_core
from zabcheck.model import models

FOLDER = Path(__file__).parents[1] / "benchmarks"


class Run(NamedTuple):
    arguments: str
    result: str  # a pattern of the output, in which # stands for any measured number
    starts_servers: bool = False


RUNS = {
    "against_stateright_and_spin": Run("--runs 1 2pc-7", r"2pc-7: 296,448 states\n  zabcheck: # s, # MiB"),
    "against_tlc": Run("--runs 1 actor_paxos", "actor_paxos: 16,668 states, zabcheck # s"),
    "catching_up": Run("--writes 100", r"DIFF # s; .* MiB\nSNAP # s; .* MiB", starts_servers=True),
    "clicks": Run("--walks 1 --steps 2", r"\n".join(f"{name} +2 clicks: median # ms.*" for name in models())),
    "commands": Run("--runs 1 'zabcheck validate lost-write'", r".*lost-write` \| # s \| # s \| # MiB"),
    "cross_check": Run("peterson", r"peterson: 42 states in # s; [1-9]\d* evaluations cross-checked in # s"),
    "early_mutants": Run("leader-epoch-unwritten", r"rejected 1 of 1 \(violation: 1,"),
    "failover": Run(
        "acknowledged-before-logged", ".*-logged` . `--crashes 1 --transactions 1 --rounds 2` . #"
    ),
    "gate": Run("--checks 1 --recordings 1 --turns 1", r"1 checks # CPU s .*\n1 recordings # CPU s"),
    # Fixed costs dominate these sizes, so the machine's load cannot exceed the limit on growth.
    "growth": Run("transactions log-files --scale 0.04", r"transactions +200 # s .*×\nlog-files +2 # s .*×$"),
    "in_turns": Run(
        "--turns 1 --question 'zab --servers 2 --timeouts 1'", "677 states, # evaluations, # s CPU"
    ),
    "logs": Run("--size 2 --forms plain --turns 1", r"plain +[1-9] MB # s +grep # s .* healthy"),
    "mutation": Run("--scopes 1 --mutants 1 --workers 1", r"1 of # mutants, seed #\n.*\.py:\d+: .* -> "),
    "published": Run("peterson", "peterson: zabcheck # s +42 states"),
    "ratios": Run("--runs 1 liveness", r"liveness: #\n  measured: # states, .*\n  reference: # states"),
    "recall": Run("tree-changed", "wrong, event +1 +1 +0 +0 +recall 100.0%"),
    "recordings": Run("--events 100", " +111 events +conforms # s"),
    "refinement": Run("--runs 1 suite", "suite: holds, # steps, # s CPU"),
    "release_search": Run("--seconds 1 0", "0 searches ended at an unknown bug"),
    "replicas": Run("--znodes 1000 --transactions 100 --turns 1", "# s CPU # s wall # MiB .* -m zabcheck"),
    "restart": Run(
        "--servers 3 --records 20000 --replayed 100 --turns 1", "3 servers: # to read, # to check, # states"
    ),
    "restart_trees": Run("--znodes 1000 --turns 1", r"# s CPU # s wall # MiB .* \(holds, with steps\)"),
    "server": Run("--warm 0 --seconds 0.3 --rounds 1", "seconds to recover, median # #", starts_servers=True),
    "step_log": Run("--steps 100", "releases inferred +100 steps # CPU s"),
    "steps": Run(
        "--steps 5 --walks 1 --seconds 600", r"(.* +5 steps # states/step # steps/s +\{'conforms': 1\}\n){24}"
    ),
    "suite_order": Run(
        "--scopes 2 leader-epoch-unwritten", r"# s .*: leader-epoch-unwritten\nNot rejected:$"
    ),
    "transaction_logs": Run("--records 100", "The events from archives. # s # records/s"),
    "walk_branches": Run("--walks 1", r"the walks take [1-9]\d* of # branches"),
    "walk_bugs": Run("--seconds 1", r"# walks:.*\nnot found alone: "),
    "walk_mutants": Run("--walks 1 joiner-late-acks-kept", "# CPU s: [01] of 1"),
    "walk_speed": Run("--walks 1 --runs 1", "# and # steps per CPU second"),
    "without_locality": Run("--posts 1 --runs 1", "zabcheck: 13 states, # s CPU"),
    "zab_search": Run("--scope 2 1 1 1 0", r"((interpreted|native).* 293 states # s .*\n){5}"),
    "zookeeper": Run("ZOOKEEPER-1419", r"ZOOKEEPER-1419 .* violated .*\n +the same without the bug +holds"),
}
NEEDED_TOOLS = {
    "capture": "tshark, and tcpdump as root",
    "histories": "clones of Porcupine and Knossos",
    "installation": "a package index",
    "two_ranks": "Open MPI, and network namespaces as root",
}


def test_each_script_is_listed_once():
    assert sorted([*RUNS, *NEEDED_TOOLS]) == sorted(path.stem for path in FOLDER.glob("[!_]*.py"))


@pytest.mark.system
@pytest.mark.linux("/proc")
@needs_core
@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=[pytest.mark.servers] if run.starts_servers else [])
        for name, run in RUNS.items()
    ],
)
def test_benchmark_prints_its_result(name, tmp_path):
    command = [sys.executable, FOLDER / f"{name}.py", *shlex.split(RUNS[name].arguments)]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    pattern = RUNS[name].result.replace("#", r" *-?\d[\d,.]*")
    assert re.search(f"^{pattern}", done.stdout, re.MULTILINE), done.stdout
