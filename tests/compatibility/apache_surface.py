"""Collect the JSON keys of the commands that need Apache ZooKeeper, by serializing a sample of each result."""

import json

from tests.compatibility.command_surface import describe_json
from zabcheck.checker.result import ReplayResult, Trace
from zabcheck.conformance.builds.build_result import BuildResult
from zabcheck.conformance.builds.result import Departure, Evidence, EvidenceKind, Outcome, ScheduleResult
from zabcheck.conformance.result import ConformanceResult, Expansion, ServerReplayResult, ShrunkDivergence
from zabcheck.reports.commands.bugs import serialize_build
from zabcheck.reports.commands.conform import serialize_conformance
from zabcheck.reports.commands.replay import serialize_replay
from zabcheck.reports.json import encode_with_versions


def collect():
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
        yield from describe_json(f"json {label} $", json.loads(encode_with_versions(document)))
