"""The manual lists every property and event kind of recordings, and the published schema is current."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING, get_args

import pytest

from tests.docs.test_command_line import read_command_keys
from tests.traces.story import legal
from zabcheck.cli.main import main
from zabcheck.cli.validation import trace, validate
from zabcheck.traces import jsonl
from zabcheck.traces.event import Event, Recording

if TYPE_CHECKING:
    from zabcheck.cli.arguments import CommandParser

DOCS = Path(__file__).parents[2] / "docs"
TEXT = (DOCS / "guides/validate.md").read_text(encoding="utf-8")
REFERENCE = (DOCS / "reference/results.md").read_text(encoding="utf-8")


def test_every_event_kind_is_documented() -> None:
    kinds = re.findall(r"^\| `([a-z_]+)` \|", TEXT, re.MULTILINE)
    assert kinds == [kind.__struct_config__.tag for kind in get_args(Event)]


def test_every_property_is_documented() -> None:
    rows = re.findall(r"^\| `([A-Z]\w+)` \| (.*?) \| (?:(.*?) )?\| (.*?) \|$", TEXT, re.MULTILINE)
    judged = [j.property for j in legal().outcome().properties]
    assert rows == [(p.name, p.sentence, p.shows, p.needs) for p in judged]


def test_the_published_schema_is_current() -> None:
    written = json.loads((DOCS / "event.schema.json").read_text(encoding="utf-8"))
    assert written == json.loads(json.dumps(jsonl.schema()))


@pytest.mark.parametrize(
    ("command", "parser"), [("validate", validate.build_parser()), ("trace", trace.build_parser())]
)
def test_every_option_is_documented(
    command: str, parser: CommandParser, capsys: pytest.CaptureFixture[str]
) -> None:
    section = re.split(r"^## ", REFERENCE.split(f"## `zabcheck {command}`\n", 1)[1], flags=re.MULTILINE)[0]
    parser.print_help()
    options = set(re.findall(r"--[a-z-]+", capsys.readouterr().out)) - {"--help"}
    assert set(re.findall(r"^\| `(--[a-z-]+)", section, re.MULTILINE)) == options


def test_json_keys_of_validate_are_documented(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "events.jsonl"
    with path.open("wb") as file:
        jsonl.write([Recording(track="recording", seq=0, voters=(1, 2, 3)), *legal().events()], file)
    main(["validate", str(path), "--json", "-"])
    result = read_command_keys(capsys)
    section = re.split(r"^## ", REFERENCE.split("## `zabcheck validate`\n", 1)[1], flags=re.MULTILINE)[0]
    assert result.keys() | result["coverage"].keys() <= set(re.findall(r"`(\w+)`", section))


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
