"""A damaged history gives a verdict or a clear error."""

import json

import pytest
from hypothesis import strategies as st

from tests.fuzz.harness import fuzz, validate_files
from tests.fuzz.mutations import mutate_lines
from tests.traces.readers.test_jepsen import FORMS

pytestmark = pytest.mark.slow

JEPSEN_HISTORIES = [text.encode() for text in FORMS.values() if len(text) < 10_000]
CLIENT_HISTORY = "".join(
    json.dumps(
        {
            "client": "a",
            "op": op,
            "args": {"path": "/a", "version": 0},
            "value": value,
            "ok": True,
            "start": n,
            "end": n + 1,
        }
    )
    + "\n"
    for n, (op, value) in enumerate((("create", "0"), ("set", "1"), ("get", "1"), ("delete", "")))
).encode()
MODELS = st.sampled_from(("linearizable", "zookeeper"))


@fuzz(6)
def test_a_damaged_jepsen_history(data):
    content = data.draw(st.sampled_from(JEPSEN_HISTORIES).flatmap(mutate_lines))
    assert validate_files({"history": content}, "--consistency", data.draw(MODELS)) in (0, 1, 2, 3)


@fuzz(3)
def test_a_damaged_complete_client_history(data):
    files = {"history.jsonl": data.draw(mutate_lines(CLIENT_HISTORY))}
    assert validate_files(files, "--complete-history", "--consistency", data.draw(MODELS)) in (0, 1, 2, 3)
