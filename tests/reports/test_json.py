"""The JSON report of a check."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

from zabcheck.reports.json import encode_with_versions, serialize_check_result

DOCUMENTED_KEYS = [
    "model",
    "scope",
    "release",
    "grain",
    "engine",
    "workers",
    "verdict",
    "distinct_states",
    "generated_states",
    "depth",
    "states_by_depth",
    "transitions",
    "properties",
    "counterexample",
    "seconds",
    "peak_memory_bytes",
    "bytes_per_state",
]


def test_has_documented_keys(samples: Any) -> None:
    document = json.loads(encode_with_versions(serialize_check_result(samples.holds)))
    assert [key for key in DOCUMENTED_KEYS if key not in document] == []
    assert document["release"] is document["grain"] is document["counterexample"] is None
    assert document["transitions"] == {"elect": 12, "propose": 1_234_567, "sleep": 0}
    assert document["properties"]["Asleep"] == "unreached"
    assert document["property_details"]["Elected"]["depth"] == 2
    assert document["coverage"]["sleep"]["advice"].startswith("reads")


def test_every_result_field_is_serialized(samples: Any) -> None:
    document = serialize_check_result(samples.holds)
    omitted = {f.name for f in dataclasses.fields(samples.holds) if f.name not in document}
    # These are serialized as the text in "reason", "notes", "remarks" and "assumptions", and as "property_labels".
    as_text = {"stop_reason", "search_notes", "typed_remarks", "labels", "copy_warning"}
    as_text |= {"exemptions"}  # in "not_covered"
    as_text |= {"doubts", "discarded_failures", "suspected"}  # in "reason", "remedy" and "remarks"
    # Outcomes are a model's own Python values.
    assert omitted == as_text | {"outcomes", "is_exhaustive"}


def test_serializes_counterexample(samples: Any) -> None:
    trace = json.loads(encode_with_versions(serialize_check_result(samples.violated)))["counterexample"]
    assert trace["property"] == "Agreement"
    assert trace["arguments"] == {"one": "s1", "other": "s2"}
    assert trace["evidence"]["servers[s1].delivered"] == "⟨1.1⟩"
    assert trace["initial"]["voters"] == "{}"
    assert trace["steps"][0] == {
        "transition": "elect",
        "arguments": {"leader": "s1"},
        "changes": [
            {"field": "servers[s1].role", "before": "LOOKING", "after": "LEADING"},
            {"field": "voters", "before": "{}", "after": "{s1}"},
        ],
        "choices": [],
        "story": "",
        "lanes": [],
        "environment": False,
        "fault": False,
        "durable": [],
        "down": [],
    }
    assert (trace["since"], trace["cycle_from"]) == (None, None)


def test_surrogates_and_controls_round_trip(samples: Any) -> None:
    odd = dataclasses.replace(samples.trace, clause='\udc80 "quoted" \x00 →')
    encoded = encode_with_versions(
        serialize_check_result(dataclasses.replace(samples.violated, counterexample=odd))
    )
    assert json.loads(encoded)["counterexample"]["clause"] == odd.clause
    assert "→".encode() in encoded
