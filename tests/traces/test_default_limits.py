"""A validation refuses too many servers, and stops at the machine's memory."""

import json

import pytest

from tests.traces.outages import save, serving
from zabcheck import UsageError, validate
from zabcheck.checker.exploration import watchdog
from zabcheck.cli.main import main
from zabcheck.formats.config.zoo_cfg import read_ensemble

REFUSAL = r"exceeds the limit on servers \(255\)"
HEADER = {"kind": "recording", "track": "recording", "seq": 0}
SIDS = list(range(1, 257))


def list_servers(count):
    return "".join(f"server.{sid}=host{sid}:2888:3888\n" for sid in range(1, count + 1))


@pytest.mark.parametrize("name", ["zoo.cfg", "zoo.cfg.dynamic"])
def test_configuration_has_at_most_255_servers(name, tmp_path):
    (tmp_path / "zoo.cfg").write_text("dynamicConfigFile=zoo.cfg.dynamic\n")
    (tmp_path / name).write_text(list_servers(255))
    assert len(read_ensemble(tmp_path / "zoo.cfg").voters) == 255
    (tmp_path / name).write_text(list_servers(255) + "server.256=a:2888:3888:observer\n")
    with pytest.raises(UsageError, match=f"{name}: the configuration {REFUSAL}"):
        read_ensemble(tmp_path / "zoo.cfg")


@pytest.mark.parametrize(
    "events",
    [
        [HEADER | {"voters": SIDS[:3], "observers": SIDS[3:]}],
        [HEADER | {"model": "zab", "bounds": {"servers": 10**9}}],
        [
            HEADER | {"voters": SIDS[:3]},
            {"kind": "configured", "track": "given", "seq": 0, "version": "0x100000001", "voters": SIDS},
        ],
    ],
    ids=["header", "model", "reconfiguration"],
)
def test_event_file_has_at_most_255_servers(events, tmp_path):
    (tmp_path / "events.jsonl").write_text("\n".join(map(json.dumps, events)))
    with pytest.raises(UsageError, match=REFUSAL):
        validate(tmp_path)


def test_at_most_255_servers_are_inferred(tmp_path):
    for sid in SIDS:
        (tmp_path / f"s{sid}").mkdir()
        (tmp_path / f"s{sid}/srvr.txt").write_text("Mode: follower\n")
    with pytest.raises(UsageError, match=REFUSAL):
        validate(tmp_path)


def test_validation_stops_at_the_memory_of_the_machine(tmp_path, monkeypatch, capsys):
    root = save(serving(), tmp_path / "logs")
    monkeypatch.setattr(watchdog, "read_available_memory", lambda: 10 << 20)
    outcome = validate(root)
    assert (outcome.verdict, outcome.safety) == ("inconclusive", "undecided")
    assert "the memory limit of 9" in outcome.reason
    assert main(["validate", str(root)]) == 3
    assert "the memory limit of 9" in " ".join(capsys.readouterr().out.split())
