"""The tables of ``docs/reference/json-objects.md``: which class describes each object of a JSON result.

A key's description is the first paragraph of its attribute's docstring, so keep details for Python in later paragraphs.
Only a key of `SHARED_KEYS` may have no docstring.
"""

from __future__ import annotations

import ast
import inspect
from enum import Enum
from itertools import pairwise
from typing import NamedTuple

from zabcheck.checker import result as check
from zabcheck.checker.proof import result as proof
from zabcheck.conformance import result as conformance
from zabcheck.conformance.builds import result as builds
from zabcheck.reports import json_keys as keys
from zabcheck.reports.commands import timeline_json
from zabcheck.reports.json_keys import JsonKey, Keys
from zabcheck.traces.results import (
    advice,
    disruption,
    finding,
    folders,
    guarantees,
    incident,
    linearization,
    losses,
    outcome,
    plan,
    recovery,
    replicas,
    restart,
    server_reports,
    status,
    timeline,
    trace_match,
)

# json.md describes these once for all objects.
SHARED_KEYS = ("model", "scope", "variants", "name", "sentence", "server", "servers", "at", "seconds")


class Table(NamedTuple):
    """The keys of one JSON object, or the values of an enum. `note` and `added` are Markdown."""

    heading: str
    source: type
    keys: Keys = ()
    note: str = ""
    added: tuple[tuple[str, str], ...] = ()  # each key that a report computes, with its description

    def read_descriptions(self) -> dict[str, str]:
        """Return the docstring of each key or value. That of a shared key may be empty."""
        if issubclass(self.source, Enum):
            attributes = {member.value: member.name for member in self.source}
        else:
            expanded = (JsonKey(key) if isinstance(key, str) else key for key in self.keys)
            attributes = {key.name: key.attribute or key.name for key in expanded}
        docstrings = _read_docstrings(self.source)
        for name, attribute in attributes.items():
            if attribute not in docstrings and not (self.keys and name in SHARED_KEYS):
                raise RuntimeError(f"{self.source.__name__}.{attribute} needs a docstring that describes it")
        return {name: docstrings.get(attribute, "") for name, attribute in attributes.items()}


def _read_docstrings(source: type) -> dict[str, str]:
    """Return the docstrings of a class's fields, enum members and properties. Python keeps only the last kind."""
    docstrings = {
        name: member.__doc__
        for name, member in vars(source).items()
        if isinstance(member, property) and member.__doc__
    }
    (definition,) = ast.parse(inspect.getsource(source)).body
    for pair in pairwise(ast.iter_child_nodes(definition)):
        match pair:
            case (
                ast.AnnAssign(target=ast.Name(name)) | ast.Assign(targets=[ast.Name(name)]),
                ast.Expr(ast.Constant(str(text))),
            ):
                docstrings[name] = text
    return docstrings


def _find_nested(parent: Keys, name: str) -> Keys:
    return next(key.nested for key in parent if isinstance(key, JsonKey) and key.name == name and key.nested)


# The keys of these objects are assembled by hand, so no table in `json_keys` lists them.
_VALIDATION: Keys = (
    *("status", "verdict", "reason", "safety", "open_guarantees", "problems", "remarks", "notes", "caveats"),
    *("not_covered", "incident", JsonKey("action", attribute="advice"), "plan", "is_plan_deferred"),
    *("disruptions", "losses", JsonKey("lost_transactions", attribute="lost"), "timeline", "recoveries"),
    *("replicas", "server_reports", "history", "events", "kinds", "tracks", "unchecked_guarantees"),
    *("leader_changes", "earlier_archive", "findings", "followed", "shown", "anomalies", "seconds"),
)
_PLAN: Keys = (
    "unverified",
    "inventory",
    "choices",
    "needs_choice",
    "kept",
    "doubts",
    "alternative",
    "ignored_copies",
)
_OPERATION: Keys = (
    *("client", "function", "key", "expected", "written", "at"),
    JsonKey("acknowledged", attribute="is_acknowledged"),
)

# The sections have the same titles as in json.md.
SECTIONS = {
    "`check` and `simulate`": (
        Table(
            "The result of a check",
            check.CheckResult,
            keys.CHECK_RESULT,
            "The command [adds some keys](json.md#check-and-simulate). Other pages explain "
            "[caveats](results.md#caveats), [what a pass needs](results.md#what-a-pass-needs), "
            "[shared objects](modeling.md#shared-objects) and the [cross-check](modeling.md#the-cross-check). "
            "`not_covered` repeats the warning that a release fails in other bounds.",
        ),
        Table(
            "`property_details` of a check",
            check.PropertyResult,
            keys.PROPERTY_RESULT,
            "After `simulate`, read `status`, because walks without a violation leave every `verdict` `incomplete`.",
        ),
        Table("`property_details.coverage_goal`", check.CoverageGoal, keys.COVERAGE_GOAL),
        Table("`coverage`", check.TransitionCoverage, keys.TRANSITION_COVERAGE),
        Table("`known_bugs`", check.KnownBug, keys.KNOWN_BUG),
        Table("`walks`", check.WalkSample, keys.WALK_SAMPLE),
        Table("`composition`", check.PartResult, keys.PART_RESULT),
        Table("`suite`", check.ScopeResult, keys.SCOPE_RESULT),
    ),
    "`check restart`": (
        Table(
            "`restart`",
            restart.RestartResult,
            keys.RESTART,
            added=(
                ("recommended", "The best servers to start first on these disks; `null` with `limitations`."),
                ("action", "The plan as a sentence."),
            ),
        ),
        Table("`disks`", restart.ServerDisk, keys.SERVER_DISK),
        Table("Kinds of disk", restart.DiskKind),
        Table("`orders`", restart.StartOrder, keys.START_ORDER),
    ),
    "Recovery plans": (
        Table(
            "`plan`",
            plan.RecoveryPlan,
            _PLAN,
            "`check restart` and `validate` have the same key `plan`.",
            (
                (
                    "steps",
                    (
                        "The confirmed steps; with `--keep`, those of that choice. Empty if there are `doubts`, "
                        "or a choice is open."
                    ),
                ),
                ("loss", "What those steps may give up; `null` if there are none."),
                ("assumptions", "The premises of the plan, as text."),
            ),
        ),
        Table(
            "`choices`",
            folders.Choice,
            keys.PLAN_CHOICE,
            "The restart guide explains how to [choose what to keep](../guides/restart.md#choose-what-to-keep).",
        ),
        Table("`inventory`", folders.InventoryRow, keys.PLAN_INVENTORY),
        Table("Kinds of defect", folders.Defect),
        Table("`extra`, `missing`, `changed`", folders.Paths, keys.PLAN_PATHS),
        Table(
            "`steps` of a plan",
            plan.Step,
            (*keys.PLAN_STEP, "operations"),
            added=(("number", "The step's number, from 1."), ("text", "The step in words.")),
        ),
        Table("Kinds of step", plan.StepKind),
        Table(
            "`operations`",
            plan.Operation,
            keys.PLAN_OPERATION,
            "Only `command` raises an `accepted_epoch`, unpacks an `archive` or verifies a `checksum`, so a program "
            "that ignores it skips these. An operation with an `accepted_epoch` or an `archive` may have no `files`.",
            (("command", "The shell command, if one suffices."),),
        ),
        Table("`given_up_folders`", plan.GivenUpFolder, _find_nested(keys.PLAN_STEP, "given_up_folders")),
        Table("`loss` of a plan", plan.Loss, keys.PLAN_LOSS, added=(("text", "The loss in words."),)),
        Table("`dropped`", restart.ZxidRange, keys.ZXID_RANGE),
        Table("`doubts`, `unverified`, `limitations`", restart.Doubt, keys.DOUBT),
        Table(
            "Kinds of doubt",
            restart.DoubtKind,
            note="These are the reasons why zabcheck cannot confirm that a start is safe. The text output describes "
            "each, and usually says what to do. See also [disks and copies](recordings.md#disks-and-copies), "
            "[rollbacks](recordings.md#rollbacks-and-mixed-releases) and the "
            "[admin command `restore`](../found/zookeeper-admin-restore.md).",
        ),
    ),
    "Faults of replay": (
        Table(
            "`load_faults`, `damage`",
            recovery.LoadFaults,
            keys.LOAD_FAULTS,
            "These are the paths of the znodes that [replay](recordings.md#fuzzy-snapshots) gets wrong.",
        ),
    ),
    "Traces": (
        Table(
            "A trace",
            check.Trace,
            keys.TRACE,
            "`counterexample`, `witness`, `other_violations` and `undecided_run` hold traces. State values are "
            "strings, as on the terminal: `⟨a, b⟩` is a tuple and `{a, b}` a set. Steps are numbered from 1.",
        ),
        Table("`steps` of a trace", check.Step, keys.STEP),
        Table("`messages`", check.Message, keys.MESSAGE),
        Table("`compared`", check.BaselineComparison, keys.BASELINE_COMPARISON),
    ),
    "Timelines": (
        Table("`followed`", check.Lifecycle, keys.LIFECYCLE),
        Table("`moments`", check.LifecycleEvent, keys.LIFECYCLE_EVENT),
        Table("`standings`", check.Standing, keys.ACTOR_STATUS),
    ),
    "`validate`": (
        Table(
            "The result of a validation",
            outcome.Outcome,
            _VALIDATION,
            "The command [adds some keys](json.md#validate). Other pages explain the "
            "[status](recordings.md#status), the [safety](results.md#the-safety-of-a-recording), "
            "[losses](recordings.md#lost-data), [leader changes](recordings.md#the-two-guarantees), "
            "[earlier archives](recordings.md#earlier-archives) and [events](events.md).",
        ),
        Table("`problems`", status.Problem, keys.PROBLEM),
        Table(
            "`action`",
            advice.Advice,
            ("kind", *timeline_json.ACTION_KEYS),
            added=(
                ("text", "The step in words."),
                ("requires", "The order that the step requires."),
                ("assumes", "The unchecked premise of the step."),
            ),
        ),
        Table(
            "`findings`, `rejection`",
            finding.Finding,
            ("kind", *keys.FINDING),
            added=(("consistent_up_to", "Per source, the last event before the finding."),),
        ),
        Table("`incident`", incident.Incident, keys.INCIDENT),
        Table("Values of `as_of_source`", incident.EvidenceSource),
        Table("`incident.complaints`, `errors`, `other_errors`", incident.ReportedError, keys.REPORTED_ERROR),
        Table("`incident.replaced`", incident.ReplacedDisk, keys.REPLACED_DISK),
        Table("`incident.damages`", incident.DamagedFile, keys.DAMAGED_FILE),
        Table("`incident.split_brain`", incident.SplitBrain, _find_nested(keys.INCIDENT, "split_brain")),
        Table("`incident.stall`", incident.ReconfigStall, _find_nested(keys.INCIDENT, "stall")),
        Table("Kinds of stall", incident.StallKind),
        Table(
            "`losses`, `incident.loss`, `incident.further_losses`",
            incident.DataLoss,
            (*keys.LOSS, *keys.DATA_LOSS),
            "Only `losses` has `is_violation` and `paths`. Its zxids are strings such as `0x0`, and an unknown "
            "`until` is `null`. Only `incident` has `still_on`, `standalone` and, in its `loss`, `refusal`. "
            "Its zxids are numbers.",
        ),
        Table("`lost_transactions`", losses.LostTransactions, keys.LOST_TRANSACTIONS),
        Table(
            "`lost_transactions.copies`",
            losses.TransactionCopy,
            _find_nested(keys.LOST_TRANSACTIONS, "copies"),
        ),
        Table(
            "`disruptions`",
            disruption.Disruption,
            (*timeline_json.DISRUPTION_KEYS, "causes", JsonKey("action", attribute="advice")),
        ),
        Table("Scopes of a disruption", disruption.DisruptionScope),
        Table(
            "`disruptions.causes`",
            disruption.Cause,
            timeline_json.CAUSE_KEYS,
            added=(("text", "The cause in words."),),
        ),
        Table(
            "Kinds of cause",
            disruption.CauseKind,
            note="zabcheck infers some [causes without an error](recordings.md#causes-without-an-error).",
        ),
        Table(
            "`timeline`",
            timeline.IncidentTimeline,
            ("reference", "clocks", "intervals", "symptoms", "is_truncated"),
            "Times are seconds since 1970.",
        ),
        Table("`timeline.clocks`", timeline.ServerClock, ("server", "offset")),
        Table(
            "`timeline.intervals`", timeline.LeaderlessInterval, (*timeline_json.INTERVAL_KEYS, "warnings")
        ),
        Table("`timeline.intervals.warnings`", timeline.WarningBurst, timeline_json.BURST_KEYS),
        Table("`timeline.symptoms`", timeline.SymptomSummary, timeline_json.SYMPTOM_KEYS),
        Table("`recoveries`", recovery.Recovery, keys.RECOVERY),
        Table("Values of `failure`", recovery.StartFailure),
        Table(
            "`replicas`",
            replicas.ReplicaComparison,
            keys.REPLICA_COMPARISON,
            "Other pages explain [incomplete servers](recordings.md#how-validation-works), and the bugs by which "
            "[a server keeps a discarded write](../guides/diagnose.md#a-server-keeps-a-discarded-write).",
        ),
        Table("`replicas.compared`", replicas.Replica, keys.REPLICA),
        Table(
            "`replicas.differences`",
            replicas.PathDifference,
            _find_nested(keys.REPLICA_COMPARISON, "differences"),
        ),
        Table(
            "`replicas.digest_mismatches`",
            replicas.DigestMismatch,
            _find_nested(keys.REPLICA_COMPARISON, "digest_mismatches"),
        ),
        Table("`server_reports`", server_reports.ServerReport, keys.SERVER_REPORT),
        Table(
            "`unchecked_guarantees`",
            guarantees.MissingEvidence,
            keys.MISSING_EVIDENCE,
            "The lists are empty unless the `reason` is `missing evidence`.",
            (("property", "The guarantee."), ("reason", "One of the reasons below.")),
        ),
        Table(
            "Reasons for an undecided guarantee",
            guarantees.UncheckedReason,
            note="A guarantee is `not decidable` if zabcheck can neither show that it holds nor find a sign of a "
            "violation. It then has one of these reasons, as does each undecided leader change.",
        ),
        Table(
            "`leader_changes`",
            guarantees.LeaderChange,
            keys.LEADER_CHANGE,
            added=(
                (
                    "guarantees",
                    (
                        "For `P1s` and `P2`, the `verdict` (`holds`, `violated` or `undecided`), with `reason`, "
                        "`server_logs`, `transaction_logs` and `epochs` as in `unchecked_guarantees`."
                    ),
                ),
            ),
        ),
        Table("`earlier_archive`", guarantees.ArchiveComparison, keys.EARLIER_ARCHIVE),
        Table(
            "`history`",
            linearization.HistoryCheck,
            ("verdict", "consistency", "states", "unfinished", "violations"),
            "This is the check of a [history](../guides/validating-your-service.md#histories). Each violation has "
            "the operations of the longest valid `prefix`, and the `blocked` operation.",
            (
                ("initial", "The value of every register before the first operation."),
                ("keys", "The number of registers."),
                ("acknowledged", "The number of successful operations."),
                ("unknown", "The number of operations whose outcome is unknown."),
                ("ignored", "The number of failed operations and unanswered reads."),
            ),
        ),
        Table("`prefix`, `blocked`", linearization.RegisterOperation, _OPERATION),
        Table("`match`", trace_match.TraceMatch, tuple(trace_match.TraceMatch.__annotations__)),
    ),
    "`replay`": (
        Table(
            "`servers.expansion`",
            conformance.Expansion,
            keys.EXPANSION,
            "For a [coarse trace](../guides/servers.md#coarse-traces), `taken` counts the steps after this expansion.",
        ),
        Table("`servers.disk`", conformance.DiskComparison, keys.DISK_COMPARISON),
    ),
    "`conform`": (
        Table(
            "The result of a campaign",
            conformance.ConformanceResult,
            keys.CONFORMANCE_RESULT,
            "The command [adds some keys](json.md#conform).",
        ),
        Table("`differences`", conformance.ShrunkDivergence, keys.DIVERGENCE),
    ),
    "`bugs --jars`": (Table("`bugs.variants`", builds.ScheduleResult, keys.SCHEDULE_RESULT),),
    "`prove`": (Table("`obligations`", proof.ObligationResult, keys.OBLIGATION_RESULT),),
    "`demo`": (Table("A walkthrough", check.ScenarioResult, keys.SCENARIO_RESULT),),
}
