"""The examples of docs/reference/recordings.md, the published event schema, and the collection script."""

from __future__ import annotations

import json
import re
import subprocess
from io import BytesIO
from pathlib import Path

import pytest

from zabcheck.traces import jsonl
from zabcheck.traces.event import Claim
from zabcheck.traces.readers.client_history import read_client_history

DOCS = Path(__file__).parents[2] / "docs"
TEXT = (DOCS / "reference/recordings.md").read_text(encoding="utf-8")


def test_the_example_lines_can_be_read() -> None:
    history, events = re.findall(r"```json\n(.*?)```", TEXT, re.DOTALL)
    assert [type(event) for event in read_client_history([history.encode()], "history")] == [Claim]
    assert len(list(jsonl.read(BytesIO(events.encode()), "events"))) == len(events.splitlines())


@pytest.mark.slow
def test_the_published_schema_is_current(generated) -> None:
    generated("docs/event.schema.json", json.dumps(jsonl.schema(), indent=1) + "\n")


@pytest.mark.slow
def test_the_collection_script_copies_configuration_data_and_logs(tmp_path: Path) -> None:
    data, logs = tmp_path / "data", tmp_path / "logs"
    (data / "version-2").mkdir(parents=True)
    logs.mkdir()
    (data / "myid").write_text("2\n")
    for name in ("log.1", "snapshot.0", "acceptedEpoch", "currentEpoch"):
        (data / "version-2" / name).write_text(name)
    (logs / "zookeeper.log").write_text("a line\n")
    cfg = tmp_path / "zoo.cfg"
    cfg.write_text(f"dataDir={data}\nserver.2=a:2888:3888\n")
    script = ["sh", str(DOCS / "collect-recording.sh"), str(cfg), str(logs), str(tmp_path / "out")]
    done = subprocess.run(script, capture_output=True, text=True, check=True)
    assert done.stderr == ""
    found = {str(p.relative_to(tmp_path / "out")) for p in (tmp_path / "out").rglob("*") if p.is_file()}
    assert found == {
        "s2/zoo.cfg",
        "s2/myid",
        "s2/zookeeper.log",
        *(f"s2/version-2/{name}" for name in ("log.1", "snapshot.0", "acceptedEpoch", "currentEpoch")),
    }
    script[2] = str(tmp_path / "nothing")
    assert subprocess.run(script, capture_output=True, text=True, check=False).returncode == 2
