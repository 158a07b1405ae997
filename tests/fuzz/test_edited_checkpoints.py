"""Edits of checkpoints and cache entries that have run code, crashed the core or exhausted a resource."""

from __future__ import annotations

import dataclasses
import subprocess
import sys

import pytest

from tests.checker.agreement import needs_core
from tests.fuzz.harness import run_command
from tests.fuzz.stored_searches import (
    QUERIES,
    join_checkpoint,
    read_checkpoint,
    resume,
    resume_from_cache,
    run_with_tables,
    split_checkpoint,
)
from zabcheck.checker import Answer
from zabcheck.checker.dsl.dict_of import _find_record_class
from zabcheck.checker.native_engine.persistence import tables
from zabcheck.checker.native_engine.state_layout import Layout

pytestmark = needs_core

COMMIT_STATES = 288  # TLC's count for three resource managers


def summarize(run):
    status, result = run
    return status, result["distinct_states"], any(note.startswith("resumed") for note in result["notes"])


@pytest.mark.slow
@pytest.mark.parametrize("query", QUERIES)
def test_intact_files_are_used(query):
    parts = read_checkpoint(query)
    journal = parts["progress"]["journal"]
    fresh, cached = run_with_tables(b"", query), run_with_tables((journal, 0), query)
    assert summarize(resume(parts, query)) == (*summarize(fresh)[:2], True)
    assert summarize(cached) == summarize(fresh)
    assert cached[1]["evaluations"] < fresh[1]["evaluations"]
    parts["progress"]["evaluations"] = {"marker": 10**5}
    assert resume_from_cache(parts, query)[1]["evaluations"] >= 10**5


JOURNAL_EDITS = {
    "leaf out of range": ("outcome", 0, (), 2**31 - 1),
    "leaf of a predicate": ("outcome", 16, (), 0),
    "slot out of range": ("outcome", 0, (10**6, 0), -1),
    "countless options": ("outcome", 0, (-(2**31) + 1, 0), -1),
    "nested choices": ("outcome", 0, (-1, 0) * 20_000, -1),
    "field out of range": ("leaf", (10**6, 0, 0)),
    "value out of range": ("leaf", (0, 0, 10**6)),
    "effect out of range": ("leaf", (0, 1, 10**6)),
    "result out of range": ("entry", 0, 0, 10**6),
    "negative field": ("value", -1, 0),
    "unknown tag": ("x",),
}


@pytest.mark.slow
@pytest.mark.parametrize("record", JOURNAL_EDITS.values(), ids=JOURNAL_EDITS)
def test_invalid_record_is_refused_in_a_checkpoint_and_a_miss_in_the_cache(record):
    parts = read_checkpoint()
    journal = parts["progress"]["journal"]
    if record[0] == "outcome":  # the tree must be empty, or the record would merely contradict another one
        journal[:] = [other for other in journal if other[:2] != record[:2]]
    journal.append(record)
    status, result = resume(parts)
    assert status == 2 or not summarize((status, result))[2]
    assert summarize(run_with_tables((journal, 0))) == (0, COMMIT_STATES, False)


def replace_item(items, index, value):
    return (*items[:index], value, *items[index + 1 :])


def edit_core(index, edit):
    return lambda progress: {"core": replace_item(progress["core"], index, edit(progress["core"][index]))}


PROGRESS_EDITS = {
    "level is text": lambda _: {"levels": [1, "x"]},
    "levels exceed the states": lambda _: {"levels": [1, 2**31]},
    "evaluations": lambda _: {"evaluations": {"a": ""}},
    "stamp is a path": lambda _: {"stamp": "/../../x"},
    "hit is too short": lambda _: {"hits": {"consistent": (1, (0,))}},
    "countless parts": lambda old: {"journal": [("layout", Layout({4: 2**40})), *old["journal"][1:]]},
    "key layout is no tuple": edit_core(4, lambda layout: [0] * len(layout)),
    "key layout overlaps": edit_core(4, lambda layout: [(31, 0, 0)] * len(layout)),
    "capacity": edit_core(7, lambda _: 2**32),
    "frontier size": edit_core(1, lambda _: 2**40),
}


@pytest.mark.slow
@pytest.mark.parametrize("edit", PROGRESS_EDITS.values(), ids=PROGRESS_EDITS)
def test_invalid_progress_is_refused_in_a_checkpoint_and_a_miss_in_the_cache(edit):
    parts = read_checkpoint()
    parts["progress"] |= edit(parts["progress"])
    assert resume(parts)[0] == 2
    assert summarize(resume_from_cache(parts)) == (0, COMMIT_STATES, False)


@pytest.mark.slow
@pytest.mark.parametrize("header", [[1], {}, None])
def test_invalid_header_is_refused(header):
    assert resume(read_checkpoint() | {"header": header})[0] == 2


BUCKETS = 2**16 + 2 * 8192


def edit_buckets(parts, edit):
    """Apply ``edit`` to the list of the visited set's buckets, each of which has two words."""
    frontier, table = parts["states"][: -16 * BUCKETS], parts["states"][-16 * BUCKETS :]
    buckets = [table[offset : offset + 16] for offset in range(0, len(table), 16)]
    edit(buckets, next(index for index, bucket in enumerate(buckets) if any(bucket)))
    return parts | {"states": frontier + b"".join(buckets)}


BUCKET_EDITS = {
    "incomplete": lambda buckets, _: buckets.pop(),
    "unpublished key": lambda buckets, used: buckets.__setitem__(used, buckets[used][:8] + bytes(8)),
    "no empty bucket": lambda buckets, _: buckets.__setitem__(slice(None), [b"\1" * 16] * BUCKETS),
    "key in the last bucket": lambda buckets, used: buckets.append(buckets.pop(used)),
}


@pytest.mark.slow
@pytest.mark.parametrize("edit", BUCKET_EDITS.values(), ids=BUCKET_EDITS)
def test_invalid_visited_set_is_refused(edit):
    assert resume(edit_buckets(read_checkpoint(), edit))[0] == 2


@pytest.mark.slow
def test_exact_key_of_unknown_rows_is_refused():
    def edit(buckets, used):
        buckets[used] = buckets[used][:8] + b"\x55" * 8

    assert resume(edit_buckets(read_checkpoint("exact"), edit), "exact")[0] == 2


@pytest.mark.slow
def test_probing_stops_at_the_end_of_the_visited_set(tmp_path):
    def edit(buckets, _):  # few enough keys that the set does not grow
        buckets[2**15 : -8192] = [(1).to_bytes(8, "little") * 2] * (2**15 + 8192)

    parts = edit_buckets(read_checkpoint(), edit)
    parts["progress"] |= edit_core(6, lambda _: 2**15 + 8300)(parts["progress"])
    (tmp_path / "search").write_bytes(join_checkpoint(**parts))
    command = [sys.executable, "-m", "zabcheck", "check", "two-phase-commit", "--resume", tmp_path / "search"]
    process = subprocess.run(command, capture_output=True, text=True, check=False)
    assert process.returncode == 2
    assert "the visited set is corrupt" in process.stderr


@pytest.mark.slow
def test_value_that_fails_only_during_the_search_is_a_cache_miss():
    journal = read_checkpoint()["progress"]["journal"]
    last = max(
        index for index, record in enumerate(journal) if record[0] == "value" and type(record[2]) is frozenset
    )
    journal[last] = (*journal[last][:2], 7)
    assert summarize(run_with_tables((journal, 0))) == (0, COMMIT_STATES, False)


@pytest.mark.slow
def test_cached_result_that_breaks_symmetry_is_a_cache_miss():
    journal = read_checkpoint("symmetry")["progress"]["journal"]
    expected = summarize(run_with_tables((journal, 0), "symmetry"))
    edited = [(*record[:3], "other") if record[:3] == ("result", 11, 5) else record for record in journal]
    assert edited != journal
    assert summarize(run_with_tables((edited, 0), "symmetry"))[:2] == expected[:2]


@pytest.mark.slow
@pytest.mark.parametrize("states", [2**26, -1, "x"])
def test_cached_state_count_has_a_limit(monkeypatch, states):
    monkeypatch.setattr(tables, "MAX_EXPECTED_STATES", 1000)
    journal = read_checkpoint()["progress"]["journal"]
    _, result = run_with_tables((journal, states))
    assert result["distinct_states"] == COMMIT_STATES
    assert result["bytes_per_state"] * COMMIT_STATES < 2**24


@pytest.mark.parametrize("kind", ["os:system", "pathlib:Path", f"{Layout.__module__}:Layout"])
def test_stored_record_names_only_a_mutable_dataclass(kind):
    with pytest.raises((TypeError, AttributeError)):
        _find_record_class(kind)


KAZOO_CODE = """
from fractions import Fraction

def work(client, me):
    client.create("/" + me)
    return Fraction(1, 3), "x" * 200

def after(client, results):
    assert results["c1"][0] == Fraction(1, 3)
"""


def replace_answers(value, pickled):
    """Replace the pickled result of each returned task in a journal. Tasks compare equal regardless."""
    if isinstance(value, Answer) and isinstance(value.value, bytes) and b"Fraction" in value.value:
        object.__setattr__(value, "value", pickled)
    elif isinstance(value, (list, tuple, frozenset)):
        for item in value:
            replace_answers(item, pickled)
    elif dataclasses.is_dataclass(value):
        replace_answers([getattr(value, field.name) for field in dataclasses.fields(value)], pickled)


@pytest.mark.slow
def test_stored_result_of_kazoo_code_runs_no_code(tmp_path):
    source, path, marker, result = (tmp_path / name for name in ("work.py", "search", "marker", "result"))
    source.write_text(KAZOO_CODE)
    check = (
        "check",
        source,
        "--losses",
        0,
        "--expiries",
        0,
        "--request-timeouts",
        0,
        "--workers",
        1,
        "--json",
        result,
    )
    assert run_command(*check, "--checkpoint", path) == 0
    parts = split_checkpoint(path.read_bytes())
    assert run_command(*check, "--resume", path) == 0
    assert "resumed" in result.read_text()
    journal = parts["progress"]["journal"]
    journal.sort(key=lambda record: 1 / (1 + record[1]) if record[0] == "outcome" else 0)
    replace_answers(journal, b"cos\nmkdir\n(V%s\ntR." % bytes(marker))
    path.write_bytes(join_checkpoint(**parts))
    assert run_command(*check, "--resume", path) == 0
    assert not marker.exists()
    assert "cannot be verified" in result.read_text()
