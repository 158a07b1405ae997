"""The command reference lists exactly the commands, options and JSON keys that exist."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.cli import demo
from zabcheck.cli.checking import check, explore, prove, quorum, refine, replay, simulate
from zabcheck.cli.commands import COMMANDS
from zabcheck.cli.ensemble import run
from zabcheck.cli.main import main
from zabcheck.format_versions import RESULT
from zabcheck.gate import command as gate

if TYPE_CHECKING:
    import pytest

    from zabcheck.cli.arguments import CommandParser

TEXT = (Path(__file__).parents[2] / "docs/reference/results.md").read_text(encoding="utf-8")


def list_options(parser: CommandParser, capsys: pytest.CaptureFixture[str]) -> set[str]:
    parser.print_help()
    return set(re.findall(r"--[a-z-]+", capsys.readouterr().out)) - {"--help"}


def read_section(title: str) -> str:
    return re.split(r"^## ", TEXT.split(f"## {title}\n", 1)[1], flags=re.MULTILINE)[0]


def read_command_keys(capsys):
    """Parse a printed result, and remove the version keys, which are documented once for all commands."""
    result = json.loads(capsys.readouterr().out)
    for key, value in RESULT.fields.items():
        assert result.pop(key) == value
        assert f"`{key}`" in read_section("JSON")
    return result


def test_every_command_is_documented() -> None:
    for name, sentence in COMMANDS.items():
        assert re.search(rf"zabcheck {name} [A-Z\[\] ]*{re.escape(sentence)}", TEXT)


def test_options_of_check_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    documented = set(re.findall(r"^\| `(--[a-z-]+)", read_section("`zabcheck check`"), re.MULTILINE))
    assert documented == list_options(check.build_parser(), capsys)


def test_options_of_explore_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    documented = set(re.findall(r"`(--[a-z-]+)", read_section("`zabcheck explore`")))
    assert documented - {"--json", "--release", "--config", "--redact"} == list_options(
        explore.build_parser(), capsys
    ) - {"--json"}


def test_options_of_gate_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    rows = re.findall(r"^\| (`--.*?) \|", read_section("`zabcheck gate`"), re.MULTILINE)
    assert set(re.findall(r"--[a-z-]+", " ".join(rows))) == list_options(gate.build_parser(), capsys)


def test_options_of_simulate_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    documented = set(re.findall(r"`(--[a-z-]+)", read_section("`zabcheck simulate`")))
    assert documented == list_options(simulate.build_parser(), capsys)


def test_options_of_demo_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    documented = set(re.findall(r"^\| `(--[a-z-]+)", read_section("`zabcheck demo`"), re.MULTILINE))
    assert documented == list_options(demo.build_parser(), capsys)


def test_json_keys_of_demo_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    main(["demo", "startup-election", "--json", "-"])
    result = read_command_keys(capsys)
    documented = set(re.findall(r"`(\w+)`", read_section("`zabcheck demo`")))
    assert {*result, *result["acts"][0], *result["claims"][0]} <= documented


def test_options_of_replay_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    documented = set(re.findall(r"^\| `(--[a-z-]+)", read_section("`zabcheck replay`"), re.MULTILINE))
    assert documented == list_options(replay.build_parser(), capsys)


def test_json_keys_of_replay_are_documented(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    path = str(tmp_path / "counterexample.json")
    main(["check", "zookeeper", "--bug", "ZOOKEEPER-975", "--quiet", "--json", path])
    capsys.readouterr()
    main(["replay", path, "--json", "-"])
    result = read_command_keys(capsys)
    documented = set(re.findall(r"`(\w+)`", read_section("`zabcheck replay`")))
    servers = result["servers"]
    assert {*result, *servers, *servers["disk"][0], *result["recording"]} <= documented


def test_options_of_quorum_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    documented = set(re.findall(r"^\| `(--[a-z-]+)", read_section("`zabcheck quorum`"), re.MULTILINE))
    assert documented == list_options(quorum.build_parser(), capsys)


def test_options_of_prove_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    documented = set(re.findall(r"^\| `(--[a-z-]+)", read_section("`zabcheck prove`"), re.MULTILINE))
    assert documented == list_options(prove.build_parser(), capsys)


def test_json_keys_of_prove_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    main(
        ["prove", "--mutant", "truncated-still-counts", "--obligation", "truncate/acked-kept", "--json", "-"]
    )
    result = read_command_keys(capsys)
    keys = {*result, *result["obligations"][0], *result["counterexample"], *result["run"]}
    assert keys <= set(re.findall(r"`(\w+)`", read_section("`zabcheck prove`")))


def test_options_of_refine_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    rows = re.findall(r"^\| (`--[^|]*) \|", read_section("`zabcheck refine`"), re.MULTILINE)
    assert set(re.findall(r"`(--[a-z-]+)", " ".join(rows))) == list_options(refine.build_parser(), capsys)


def test_json_keys_of_refine_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    main(["refine", "zab", "--variant", "epoch-reused", "--counterexample", "--quiet", "--json", "-"])
    result = read_command_keys(capsys)
    assert {*result, *result["misstep"]} <= set(re.findall(r"`(\w+)`", read_section("`zabcheck refine`")))


def test_quorum_output_and_keys_match_the_reference(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    servers = "".join(f"server.{n}=zk{n}:2888:3888\n" for n in (1, 2, 3))
    Path("zoo.cfg").write_text(f"{servers}group.1=1:2:3\nweight.1=2\n", encoding="utf-8")
    text = read_section("`zabcheck quorum`")
    assert main(["quorum", "zoo.cfg"]) == 0
    assert mask_times(capsys.readouterr().out) in mask_times(text)
    main(["quorum", "zoo.cfg", "--json", "-"])
    documented = set(re.findall(r"^\| `([a-z_]+)` \|", text, re.MULTILINE))
    result = read_command_keys(capsys)
    assert documented == set(result)
    for key in {*result["groups"][0], *result["voters"][0]}:
        assert f"`{key}`" in text


def mask_times(text: str) -> str:
    return re.sub(r"[0-9.]+ s$", "", text, flags=re.MULTILINE)


def test_json_keys_of_check_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    main(["check", "tests/model/two_phase_commit.py", "--variant", "hasty", "--json", "-", "--no-cache"])
    result = read_command_keys(capsys)
    table = read_section("JSON")
    cells = re.findall(r"^\| ((?:`\w+`(?:, )?)+) \|", table, re.MULTILINE)
    documented = {key for cell in cells for key in re.findall(r"`(\w+)`", cell)}
    assert documented == set(result)
    for key in {*result["counterexample"], *result["counterexample"]["steps"][0]}:
        assert f"`{key}`" in table


def test_options_of_run_are_documented(capsys: pytest.CaptureFixture[str]) -> None:
    documented = set(re.findall(r"^\| `(--[a-z-]+)", read_section("`zabcheck run`"), re.MULTILINE))
    assert documented == list_options(run.build_parser(), capsys)
