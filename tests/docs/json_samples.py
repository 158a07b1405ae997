"""Collect the JSON keys of every command from sample results, to compare them with the manual."""

import json
import shutil
from collections import defaultdict
from pathlib import Path

from tests.compatibility.command_surface import VIOLATION, ZAB, follow, run
from tests.traces.restart.ensembles import Server, write_ensemble, zxids
from zabcheck.checker.result import ReplayResult, Trace
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.conformance.builds.build_result import BuildResult
from zabcheck.conformance.builds.result import Departure, Evidence, EvidenceKind, Outcome, ScheduleResult
from zabcheck.conformance.result import ConformanceResult, Expansion, ServerReplayResult, ShrunkDivergence
from zabcheck.implementation.local.layout import free_ports
from zabcheck.reports.commands.bugs import serialize_build
from zabcheck.reports.commands.conform import serialize_conformance
from zabcheck.reports.commands.replay import serialize_replay
from zabcheck.reports.json import encode_with_versions

TESTS = Path(__file__).parents[1]
RUNS = {
    "check holds": f"check {ZAB} --engine interpreted",
    "check violated": f"check {VIOLATION} --no-cache",
    "check incomplete": "check zookeeper --servers 2 --max-states 1 --engine interpreted",
    "check bug": "check zookeeper --bug ZOOKEEPER-1419 --engine interpreted",
    "check unreached": f"check {ZAB} --witness TwoEpochsEstablished --engine interpreted",
    "check suite": "check --max-depth 1 --engine interpreted",
    "check composed": "check failover --compose --servers 2 --max-states 1 --engine interpreted",
    "check suggests": "check failover --election coarse --discovery coarse --no-liveness",
    "check own": "check two_phase_commit.py --variant hasty --engine interpreted",
    "check error": "check no-such-model",
    "check restart": "check restart --from lost-volume",
    "check restart choice": "check restart --from lost-volume --wipe 3",
    "check restart contested": "check restart --from contested",
    "check restart kept": "check restart --from contested --keep 1",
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
    "validate steps": "validate steps.jsonl --model lock_model.py --unlogged request",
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
"""Whole results and events, which are described on their own."""


def collect_keys():
    """Return the keys of each object, by its format and its path. This fills the working directory."""
    keys = defaultdict(set)
    for label, document in (*run_commands(), *build_apache_results()):
        for path, names in describe_json("$", document):
            keys[label.split()[0], path].update(names)
    return dict(keys)


def run_commands():
    for inputs in ("inputs", "user_files"):
        shutil.copytree(TESTS / "compatibility" / inputs, ".", dirs_exist_ok=True)
    write_ensemble(Path("contested"), [Server(zxids(1, 1), 2), Server(), Server(zxids(1, 2), 1)])
    shutil.unpack_archive(TESTS / "data/recordings/leader-changes.tar.xz")
    shutil.copy(TESTS / "model/two_phase_commit.py", ".")  # has the name of a built-in model
    for label, command in RUNS.items():
        path = Path(f"{label.replace(' ', '-')}.json")
        status, _ = run(f"{command.replace('PORT', str(free_ports(3)[0]))} --json {path}")
        assert (status == ExitStatus.BAD_INPUT) == (label == "check error"), command
        if path.exists():
            yield label, json.loads(path.read_bytes())
    for update in follow("no-answer.log")[1]:
        yield "follow", update
    run(f"graph {ZAB} --servers 1 -o graph.json")
    yield "graph", json.loads(Path("graph.json").read_bytes())


def build_apache_results():
    """Serialize a sample result of each command that needs Apache ZooKeeper."""
    divergence = ShrunkDivergence("", {}, Trace("", {}, "", (), (), ()), 0, is_shortest=True)
    evidence = (Evidence(EvidenceKind.SERVING, (1,)),)
    schedule = ScheduleResult("bug", "", Outcome.REPRODUCED, evidence, 0, 1, Departure(1, "", ""), "", 0.0)
    replay = ReplayResult("", "", "", 0, 0, None, "", "", "")
    on_servers = ServerReplayResult(0, "", expansion=Expansion({}, 0, ()))
    for label, document in {
        "conform": serialize_conformance(ConformanceResult("", 1, 1, 0, {}, (), (divergence,))),
        "bugs-jars": serialize_build(BuildResult("", "", (schedule,), {("bug", ""): ""})),
        "replay": serialize_replay(replay, on_servers, None, None),
    }.items():
        yield label, json.loads(encode_with_versions(document))


def describe_json(path, value):
    """Yield the path and the keys of each object in ``value``."""
    if isinstance(value, list):
        for entry in value:
            yield from describe_json(f"{path}[]", entry)
    elif isinstance(value, dict):
        is_record = "seen" in value or value.keys() >= {"transitions", "phases"}  # coverage of a recording
        is_map = (path.rpartition(".")[2] in MAPS and not is_record) or any(map(str.isdigit, value))
        if not is_map:
            yield path, filter(str.isidentifier, value)
        for key, child in value.items():
            if key not in NESTED:
                yield from describe_json(f"{path}.{'*' if is_map else key}", child)
