"""Searches from mutated checkpoints and cache entries. A cache entry never causes an error."""

from __future__ import annotations

import dataclasses
import re
from contextlib import suppress

import pytest
from hypothesis import strategies as st

from tests.checker.agreement import needs_core
from tests.fuzz.harness import fuzz
from tests.fuzz.mutations import INTEGERS, mutate_value, positions
from tests.fuzz.stored_searches import QUERIES, read_checkpoint, resume, resume_from_cache, run_with_tables

pytestmark = [pytest.mark.slow, needs_core]
queries = st.sampled_from(list(QUERIES))


@st.composite
def mutate_index(draw, value):
    """Change one number in a nested value, mostly to a nearby one, which is valid or just out of range."""
    if type(value) is int:
        return draw(st.integers(-3, 3).map(value.__add__) | st.integers(-3, 40) | st.sampled_from(INTEGERS))
    if type(value) is bytes and len(value) >= 4:  # an array of ids
        offset = 4 * draw(positions(range(len(value) // 4)))
        word = draw(mutate_index(int.from_bytes(value[offset : offset + 4], "little")))
        return value[:offset] + (word % 2**32).to_bytes(4, "little") + value[offset + 4 :]
    if type(value) in (list, tuple, frozenset) and value:
        items = list(value)
        index = draw(st.sampled_from([n for n, item in enumerate(items) if type(item) is not str] or [0]))
        items[index] = draw(mutate_index(items[index]))
        with suppress(TypeError):  # a set cannot hold a list
            return type(value)(items)
    if dataclasses.is_dataclass(value) and (fields := dataclasses.fields(value)):
        name = draw(st.sampled_from(fields)).name
        return dataclasses.replace(value, **{name: draw(mutate_index(getattr(value, name)))})
    return draw(mutate_value(value))


@st.composite
def mutate_journal(draw, original):
    """Edit, delete, repeat or move a record. Each kind of record is equally likely."""
    journal = list(original)
    tag = draw(st.sampled_from(sorted({record[0] for record in journal})))
    index = draw(st.sampled_from([n for n, record in enumerate(journal) if record[0] == tag]))
    match draw(st.sampled_from(["index"] * 6 + ["type", "swap", "layout", "delete", "copy", "move"])):
        case "index":
            journal[index] = draw(mutate_index(journal[index]))
        case "type":
            journal[index] = draw(mutate_value(journal[index]))
        case "swap":
            journal[index] = (*journal[index][:-1], draw(st.sampled_from(journal))[-1])
        case "layout":
            numbers = st.integers(0, 12)
            changes = {
                "parts": st.dictionaries(numbers, mutate_index(4), max_size=2),
                "watched": st.dictionaries(numbers, st.frozensets(mutate_index(1), max_size=2), max_size=2),
                "blocks": st.lists(st.integers(0, 2), min_size=8, max_size=12).map(tuple),
            }
            name = draw(st.sampled_from(list(changes)))
            journal[0] = "layout", dataclasses.replace(journal[0][1], **{name: draw(changes[name])})
        case "delete":
            del journal[index]
        case "copy":
            journal.insert(draw(positions(journal)), journal[index])
        case "move":
            journal.insert(draw(positions(journal)), journal.pop(index))
    return journal


@st.composite
def mutate_states(draw, states):
    """Change a word of the frontier or of an occupied bucket, or fill a range of buckets."""
    start = draw(st.sampled_from([match.start() & -8 for match in re.finditer(rb"[^\0]+", states)]))
    if draw(st.integers(0, 3)):
        replacement = draw(mutate_index(states[start : start + 16]))
    else:
        replacement = states[start : start + 16] * draw(st.sampled_from((2, 100, 10_000)))
        start = draw(st.sampled_from((start, len(states) - len(replacement))))
    return (states[:start] + replacement + states[start + len(replacement) :])[: len(states)]


@st.composite
def mutate_checkpoint(draw, query, part):
    parts = read_checkpoint(query)
    progress = parts["progress"]
    match part:
        case "header":
            parts[part] = draw(mutate_value(parts[part]))
        case "progress":
            name = draw(st.sampled_from(sorted(progress.keys() - {"journal", "core"})))
            progress[name] = draw(mutate_value(progress[name]) | mutate_index(progress[name]))
        case "hits":
            fields = len({record[1] for record in progress["journal"] if record[0] == "value"})
            name = draw(st.sampled_from(sorted(parts["header"]["properties"])))
            progress[part][name] = draw(mutate_index((2, (0,) * fields)))
        case "journal":
            progress[part] = draw(mutate_journal(progress[part]))
        case "core":
            progress[part] = draw(mutate_value(progress[part]) | mutate_index(progress[part]))
        case "states":
            parts[part] = draw(mutate_states(parts[part]))
    return parts


PARTS = ("header", "progress", "hits", "journal", "core", "states")


@pytest.mark.parametrize("part", PARTS)
@fuzz(3)
def test_checkpoint(part, data):
    # Without the cache, the tables are verified against the model. With it, they reach the core as they are.
    query, options = data.draw(queries), data.draw(st.sampled_from([(), ("--no-cache",)]))
    resume(data.draw(mutate_checkpoint(query, part)), query, *options)


@fuzz(5)
def test_automatic_checkpoint(data):
    query, part = data.draw(queries), data.draw(st.sampled_from(PARTS))
    assert resume_from_cache(data.draw(mutate_checkpoint(query, part)), query)[0] != 2


@fuzz(8)
def test_cached_tables(data):
    query = data.draw(queries)
    journal = read_checkpoint(query)["progress"]["journal"]
    entries = st.tuples(mutate_journal(journal), st.just(50) | mutate_index(50))
    assert run_with_tables(data.draw(entries), query)[0] != 2
