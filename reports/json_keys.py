"""The JSON keys of each result class, in output order.

These tables, not the classes, define the file formats. A new field is written only once it is listed here. After
renaming a field, keep its key with ``JsonKey("old_key", attribute="new_name")``. The manual takes the
key's description from the field's docstring; see ``docs/site/json_objects.py``.

The tables refer to classes by name only, so that writing one command's result does not import the others' modules.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple


class JsonKey(NamedTuple):
    """A JSON key whose value is nested, or comes from an attribute with a different name."""

    name: str
    nested: Keys | None = None  # applies to the value, or to each element if the value is a tuple or mapping
    attribute: str = ""  # defaults to `name`
    is_text: bool = False  # write the value, or each element of nested tuples, with `str`, as for a zxid


# A plain string is a key whose value is the attribute of the same name.
Keys = tuple[str | JsonKey, ...]


def serialize(record: object, keys: Keys) -> dict[str, Any]:
    """Return the attributes of ``record`` that ``keys`` lists, as a JSON object in the order of ``keys``.

    To convert a value in another way, override it with ``|``, which keeps the key's position.
    """
    expanded = (JsonKey(key) if isinstance(key, str) else key for key in keys)
    values = ((key, getattr(record, key.attribute or key.name)) for key in expanded)
    return {
        key.name: _to_text(value) if key.is_text else _serialize_value(value, key.nested)
        for key, value in values
    }


def _to_text(value: object) -> object:
    if isinstance(value, tuple):
        return tuple(map(_to_text, value))
    return None if value is None else str(value)


def _serialize_value(value: object, keys: Keys | None) -> object:
    if keys is None or value is None:
        return value
    if isinstance(value, tuple):
        return tuple(serialize(element, keys) for element in value)
    if isinstance(value, Mapping):
        return {name: serialize(element, keys) for name, element in value.items()}
    return serialize(value, keys)


# checker/result.py

ACTOR_STATUS: Keys = ("role", "place", "active", "idle", "durable", "down")
LIFECYCLE_EVENT: Keys = ("number", "happening", JsonKey("standings", ACTOR_STATUS), "status", "time")
LIFECYCLE: Keys = (
    *("subject", "lanes", JsonKey("moments", LIFECYCLE_EVENT)),
    *("meaning", "turning_point", "reason", "expected", "clock"),
)
CHANGE: Keys = ("field", "before", "after")
STEP_WITH_SENTENCE: Keys = (
    *("transition", "arguments", JsonKey("changes", CHANGE), "choices", "sentence", "story"),
    *("lanes", "environment", "fault", "durable", "down"),
)
# "coverage" already has each transition's sentence.
STEP: Keys = tuple(key for key in STEP_WITH_SENTENCE if key != "sentence")
MESSAGE: Keys = ("sender", "receiver", "text", "channel", "sent", "ended", "received")
BASELINE_COMPARISON: Keys = ("title", JsonKey("steps", STEP_WITH_SENTENCE), "parted", "refused", "instead")
TRACE: Keys = (
    *(
        "property",
        "arguments",
        "clause",
        "evidence",
        "initial",
        JsonKey("steps", STEP),
        "since",
        "cycle_from",
        "when",
    ),
    *(
        "lanes",
        JsonKey("messages", MESSAGE),
        JsonKey("followed", LIFECYCLE),
        JsonKey("compared", BASELINE_COMPARISON),
    ),
)
COVERAGE_GOAL: Keys = ("name", "sentence", "reached", "unmet")
PROPERTY_RESULT: Keys = (
    *("verdict", "kind", "sentence", "depth", "note", "where", "fault", "vacuous"),
    *(JsonKey("coverage_goal", COVERAGE_GOAL), "status"),
)
TRANSITION_COVERAGE: Keys = ("fired", "evaluations", "sentence", "advice", "where")
KNOWN_BUG: Keys = ("name", "history", "url")
SUGGESTION: Keys = ("purpose", "command")
PART_RESULT: Keys = ("name", "model", "claim", "verdict", "distinct_states", "depth", "seconds")
SCOPE_RESULT: Keys = ("name", "command", "verdict", "distinct_states", "seconds")
WALK_SAMPLE: Keys = (
    *("seed", "count", "steps", "longest", "max_length", "unconfirmed", "failed", "drawn", "options"),
)
CHECK_RESULT: Keys = (
    *("model", "scope", "variants", "engine", "workers", "store", "verdict", "reason", "remedy"),
    *("distinct_states", "generated_states", "depth", "states_by_depth", "transitions", "properties"),
    *("counterexample", "witness", "terminal_states", "deadlocks", "seconds", "peak_memory_bytes"),
    *("bytes_per_state", "collision_bound", "evaluations", "symmetric_states", "notes", "remarks"),
    *(JsonKey("known_bugs", KNOWN_BUG), "subject", "cut_states", "other_violations", "chosen", "bounds"),
    *("guarantees", "vacuous", JsonKey("suggestions", SUGGESTION), "plain_evaluations", "assumptions"),
    *(JsonKey("composition", PART_RESULT), "undecided_run", "reductions", JsonKey("suite", SCOPE_RESULT)),
    *(
        "not_covered",
        JsonKey("walks", WALK_SAMPLE),
        "original_scope",
        "selected",
        "caveats",
        "undecided",
        "has_finished_walks",
    ),
)
SCENARIO_STAGE: Keys = ("remark", JsonKey("steps", STEP))
SCENARIO_EXPECTATION: Keys = ("sentence", "holds")
SCENARIO_RESULT: Keys = (
    *(
        "name",
        "sentence",
        "initial",
        JsonKey("acts", SCENARIO_STAGE),
        "stopped",
        JsonKey("claims", SCENARIO_EXPECTATION),
    ),
    *("lanes", JsonKey("messages", MESSAGE), JsonKey("followed", LIFECYCLE), "holds"),
)

# checker/exploration/simulation.py

SIMULATION: Keys = ("seed", "walks", "length")

# checker/proof/result.py

OBLIGATION_RESULT: Keys = ("stage", "claim", "sentence", "verdict", "seconds", "reason", "resources")
MUTANT_TRACE: Keys = ("steps", "violated")

# conformance/result.py

DISK_COMPARISON: Keys = ("server", "what", "model", "files")
EXPANSION: Keys = ("options", "steps", "replaced")
DIVERGENCE: Keys = ("said", "scope", "trace", "seed", "is_shortest")
CONFORMANCE_RESULT: Keys = (
    *("by", "asked", "runs", "steps", "taken", "untried"),
    *("differences", "unsteady", "failed", "is_interrupted", "idle_steps", "redrawn", "stopped_early"),
)

# conformance/builds/

SCHEDULE_RESULT: Keys = (
    *("variant", "outcome", JsonKey("evidence", ("kind", "servers", "path", "text"))),
    *(
        "steps_followed",
        "total_steps",
        JsonKey("departure", ("number", "step", "message")),
        "error",
        "seconds",
    ),
)
BUG_RESULT: Keys = ("name", "outcome", JsonKey("variants", SCHEDULE_RESULT))
BUILD_RESULT: Keys = ("release", "jars", "untested", "is_interrupted")

# traces/results/

FINDING: Keys = (
    *("property", "server", "observed", "allowed", "guard", "events"),
    *("known_bug", "doubt", "minimal", "zxid", "cause"),
)
PROBLEM: Keys = ("kind", "status", "servers", "detail", "at")
ANOMALY: Keys = ("kind", "text", "events")
REPORTED_ERROR: Keys = ("server", "about", "reason", "times", "first", "last", "at", "to", "address")
REPLACED_DISK: Keys = ("server", "when", "had", "has", "damaged_snapshot", "known_bug")
DAMAGED_FILE: Keys = ("server", "what", "last")
FURTHER_LOSS: Keys = ("after", "until", "when", "still_on", "is_probable", "has_returned", "standalone")
DATA_LOSS: Keys = (*FURTHER_LOSS, JsonKey("refusal", ("server", "last_zxid", "at")))
_ZXID, _FIRST, _LAST, _LAST_ZXID = (
    JsonKey(key, is_text=True) for key in ("zxid", "first", "last", "last_zxid")
)
LOSS: Keys = (
    *(JsonKey("after", is_text=True), JsonKey("until", is_text=True)),
    *("when", "is_probable", "is_violation", "has_returned", "paths"),
)
MISSING_EVIDENCE: Keys = ("server_logs", "transaction_logs", "epochs")
LEADER_CHANGE: Keys = ("epoch", "leader", "time", "is_full_restart", "omits_proposal")
EARLIER_ARCHIVE: Keys = ("name", "verdict", JsonKey("zxid", is_text=True), "unlinked_epoch")
LOST_TRANSACTIONS: Keys = (
    JsonKey("ranges", is_text=True),
    JsonKey("copies", ("server", "file", _FIRST, _LAST, "offsets", "is_snapshot")),
    *(JsonKey("uncopied", is_text=True), "searched", "unsearched", "damaged"),
)
SERVER_REPORT: Keys = ("server", "mode", _ZXID, "node_count", "when", "error", "is_superseded")
LOAD_FAULTS: Keys = (
    "unlisted",
    "unreadable",
    "wrong_acl",
    "low_cversion",
    "unapplied",
    "unexplained",
    "failed_at",
    "known_bugs",
)
RECOVERY: Keys = (
    *("server", "starts", _ZXID, "snapshot", "failure", "file", "reason"),
    *(JsonKey(key, is_text=True) for key in ("last_readable", "resumes_at", "had")),
    *(
        "is_certain",
        "other_damage",
        "repair",
        JsonKey("load_faults", LOAD_FAULTS, "faults"),
        "faulty_releases",
    ),
    *("is_only_at_risk", JsonKey("damage", LOAD_FAULTS)),
)
REPLICA: Keys = ("server", _LAST_ZXID, "znode_count", "verified_digests", "has_discarded_tail")
REPLICA_COMPARISON: Keys = (
    *(JsonKey("diverged", attribute="is_diverged"), _ZXID, JsonKey("compared", REPLICA, "replicas")),
    *(JsonKey("skipped", ("server", "reason")), "odd_servers", "incomplete_servers", "difference_count"),
    JsonKey("differences", ("path", "missing_on", "groups", "fields")),
    "known_bug",
    *(JsonKey("digest_mismatches", ("server", _ZXID, "source", "expected", "actual")), "unfinished"),
)
INCIDENT: Keys = (
    *("leader", "is_outage", "since", "followers", "parted", "voters", "needed", "left", "out"),
    *(JsonKey("complaints", REPORTED_ERROR), JsonKey("replaced", REPLACED_DISK), JsonKey("loss", DATA_LOSS)),
    *(JsonKey("damages", DAMAGED_FILE), "sound", "changed", "is_standalone", "anonymous", "absent"),
    JsonKey("unaccounted", ("server", "reason")),
    JsonKey("further_losses", FURTHER_LOSS),
    JsonKey("split_brain", ("groups", "standalone", "known_bug")),
    JsonKey("stall", ("kind", "joiners", "running", "known_bug")),
    *("down", "missing_voters", "tolerated_failures", "as_of", "as_of_source"),
)

# traces/results/restart.py

ZXID_RANGE: Keys = (
    *(JsonKey("first", is_text=True), JsonKey("last", is_text=True), "count", "holders", "may_be_committed"),
    "is_count_exact",
)
SERVER_DISK: Keys = (
    *("server", "kind", "stays_down", "accepted_epoch", "current_epoch", JsonKey("last_zxid", is_text=True)),
    *("lacks", "reason", "repair", JsonKey("load_faults", LOAD_FAULTS, "faults"), "faulty_releases"),
)
START_ORDER: Keys = (
    *("first", "leaders", "is_harmful", JsonKey("dropped", ZXID_RANGE), "diverged", "stranded", "is_certain"),
)
DOUBT: Keys = ("kind", "servers", "detail")
RESTART: Keys = (
    JsonKey("disks", SERVER_DISK),
    JsonKey("orders", START_ORDER),
    JsonKey("limitations", DOUBT),
    "notes",
    "build",
)

# traces/results/plan.py

PLAN_OPERATION: Keys = (
    "server",
    "path",
    "target",
    "files",
    "size",
    "accepted_epoch",
    "checksum",
    "max_epoch",
    "archive",
)
PLAN_STEP: Keys = (
    *("kind", "servers", "source", "znode_count", "min_znode_count"),
    JsonKey("given_up_folders", ("server", "path", "is_copy")),
)
PLAN_LOSS: Keys = ("torn",)

# traces/results/folders.py

PLAN_CHOICE: Keys = ("name", "source", "folder", "znode_count")
PLAN_PATHS: Keys = ("count", "paths")
PLAN_INVENTORY: Keys = (
    *("names", "current_epoch", JsonKey("last_zxid", is_text=True), "time", "znode_count", "defect"),
    "compared_with",
    *(JsonKey(name, PLAN_PATHS) for name in ("extra", "missing", "changed")),
)

# model/zookeeper/catalog/bugs.py

BUG: Keys = (
    "name",
    "title",
    "sentence",
    "needs",
    "caught_by",
    "source",
    JsonKey("affects", attribute="cataloged_ranges"),
    "harm",
    "trigger",
    "sign",
    *("faults", "precondition", "feature", "requirements"),
    *("fixed_in", "is_open", "url", "harms_data", "affected", "history", "aliases"),
)

# reports/diagram/data.py, as embedded in HTML reports for page.js

DIAGRAM_ROW: Keys = (
    *("name", "detail", "sentence", "kind", "lanes", "fault", "time"),
    *(JsonKey("changes", (*CHANGE, "durable")), "down", "remark", JsonKey("story", attribute="description")),
)
DIAGRAM_ARROW: Keys = ("sender", "receiver", "text", "sent", "ended", "received")
DIAGRAM: Keys = (
    *(
        "headline",
        "clause",
        "facts",
        "lanes",
        "initial",
        JsonKey("rows", DIAGRAM_ROW),
        JsonKey("arrows", DIAGRAM_ARROW),
    ),
    *("evidence", "cycle_from", JsonKey("followed", attribute="lifecycle")),
    *(JsonKey("beside", ("title", "notes"), attribute="baseline"), JsonKey("known", attribute="notes")),
)
