"""``zabcheck quorum``: quorum intersection, fault tolerance and membership changes."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import textwrap
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.masking import mask_measurements
from zabcheck.model.quorums import Majority
from zabcheck.model.zookeeper.catalog.bugs import find_bug
from zabcheck.reports.commands.quorum_change import JOINER_BUGS, PROMOTION_BUGS, RUNNING_OBSERVER_BUG

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

ROOT = Path(__file__).parents[3]


def server_lines(number: int) -> str:
    return "".join(f"server.{n}=zk{n}:2888:3888\n" for n in range(1, number + 1))


def mask_example_quorum(outcome):
    """Mask the example of a smallest quorum, which z3 chooses."""
    return replace(outcome, out=re.sub(r"such as \{[^}]*\}", "such as <quorum>", outcome.out))


@pytest.fixture
def cfg(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return Path("zoo.cfg")


@pytest.mark.slow
def test_majority_quorums_intersect(zabcheck, cfg: Path, golden_output) -> None:
    cfg.write_text(server_lines(5) + "server.6=zk6:2888:3888:observer\n")
    outcome = zabcheck("quorum", cfg)
    assert (outcome.status, outcome.err) == (0, "")
    golden_output(outcome)
    golden_output(mask_example_quorum(zabcheck("quorum", cfg, "--verbose")))


@pytest.mark.slow
def test_lists_groups_and_weights(zabcheck, cfg: Path, golden_output) -> None:
    cfg.write_text(server_lines(9) + "group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9\nweight.9=0\n")
    outcome = zabcheck("quorum", cfg, "--verbose")
    assert outcome.status == 0
    golden_output(mask_example_quorum(outcome))
    assert max(map(len, outcome.out.splitlines())) <= 80


def test_negative_weights_split_the_ensemble(zabcheck, cfg: Path, golden_output) -> None:
    """ZooKeeper accepts this configuration, in which servers 1 and 2 each have more than half of 3 + 3 - 3."""
    cfg.write_text(server_lines(3) + "group.1=1:2:3\nweight.1=3\nweight.2=3\nweight.3=-3\n")
    outcome = zabcheck("quorum", cfg)
    assert outcome.status == 1
    golden_output(outcome)


def test_zero_weights_leave_no_quorum(zabcheck, cfg: Path, golden_output) -> None:
    cfg.write_text(server_lines(2) + "group.1=1:2\nweight.1=0\nweight.2=0\n")
    outcome = zabcheck("quorum", cfg)
    assert outcome.status == 1
    golden_output(outcome)


def test_refutes_a_broken_quorum_predicate(
    zabcheck: Callable[..., Any], cfg: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The command must analyze the same quorum predicate that the model uses."""

    def at_least_half(self: Majority, inside: Mapping[int, Any]) -> Any:
        return sum(inside[sid] for sid in self.voters) >= len(self.voters) // 2

    monkeypatch.setattr(Majority, "is_quorum", at_least_half)
    cfg.write_text(server_lines(4))
    outcome = zabcheck("quorum", cfg, "--json", "-")
    assert outcome.status == 1
    one, other = json.loads(outcome.out)["disjoint_quorums"]
    assert sorted(one + other) == [1, 2, 3, 4]


def test_reports_single_point_of_failure(zabcheck, cfg: Path, golden_output) -> None:
    cfg.write_text(server_lines(4) + "group.1=1:2:3:4\nweight.1=4\n")
    outcome = zabcheck("quorum", cfg, "--json", "result.json")
    golden_output(outcome)
    result = json.loads(Path("result.json").read_text())
    assert result["stopping_servers"] == [1]
    assert result["stopping_sets_complete"] is True
    assert [v["weight"] for v in result["voters"]] == [4, 1, 1, 1]


@pytest.mark.slow
def test_truncates_the_list_of_fatal_failures(zabcheck, cfg: Path, golden) -> None:
    cfg.write_text(server_lines(13))
    outcome = zabcheck("quorum", cfg, "--verbose")
    assert outcome.status == 0
    failures = outcome.out.split("\n\n")[-1].splitlines()
    golden("\n".join(line for line in failures if not line.startswith("  {")))  # z3 chooses the listed sets
    assert max(map(len, outcome.out.splitlines())) <= 80


@pytest.mark.usefixtures("without_preemption")
def test_time_limit_makes_verdict_incomplete(zabcheck, cfg: Path, golden_output) -> None:
    cfg.write_text(server_lines(3))
    outcome = zabcheck("quorum", cfg, "--max-seconds", "0.000000001")
    assert outcome.status == 3
    golden_output(outcome)


@pytest.mark.parametrize(
    "content",
    [b"", bytes(range(256)), b"server.1=zk1:2888:3888:x\x1b[31m\n"],
    ids=["empty", "binary", "escape sequence"],
)
def test_rejects_invalid_configuration(zabcheck, cfg: Path, golden_error, content: bytes) -> None:
    cfg.write_bytes(content)
    golden_error(zabcheck("quorum", cfg))


@pytest.mark.parametrize("name", [".", "nowhere", "/dev/zero"])
def test_rejects_unreadable_file(zabcheck, golden_error, name: str) -> None:
    golden_error(zabcheck("quorum", name))


@pytest.mark.slow
def test_only_this_command_imports_z3(tmp_path: Path) -> None:
    model = ROOT / "tests/model/two_phase_commit.py"
    code = (
        "import sys, zabcheck.cli.main as cli\n"
        f"assert cli.main(['check', {str(model)!r}, '--no-cache', '--quiet']) == 0\n"
        "assert cli.main(['quorum', '--help']) == 0\n"
        "sys.exit('z3' in sys.modules)"
    )
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "src")}
    subprocess.run(
        [sys.executable, "-c", code], cwd=tmp_path, env=environment, check=True, stdout=subprocess.DEVNULL
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("new", "by", "status"),
    [
        ((1, 2, 3, 4), "reconfig", 0),
        ((1, 2, 3, 4), "restart", 0),
        ((1, 2), "reconfig", 0),
        ((2, 3, 4), "reconfig", 0),
        ((2, 3, 4), "restart", 1),
        ((1, 2, 3, 4, 5), "restart", 1),
    ],
)
def test_checks_membership_change(
    zabcheck: Callable[..., Any], cfg: Path, new: tuple[int, ...], by: str, status: int, golden
) -> None:
    cfg.write_text(server_lines(3))
    Path("new.cfg").write_text("".join(f"server.{n}=zk{n}:2888:3888\n" for n in new))
    outcome = zabcheck("quorum", cfg, "new.cfg", "--change-by", by, "--json", "change.json")
    assert outcome.status == status
    # z3 chooses the example quorums, and their sizes affect where lines wrap.
    unwrapped = mask_measurements(" ".join(outcome.out.split()))
    golden(
        textwrap.fill(re.sub(r"(?:(?<=such as )|(?<=\())servers [\d, ]+ and \d", "<quorum>", unwrapped), 100)
    )
    smallest = set(json.loads(Path("change.json").read_text())["smallest"])
    assert len(smallest & {1, 2, 3}) >= 2
    assert len(smallest & set(new)) > len(new) / 2


def format_members(sids, extra=""):
    return "standaloneEnabled=false\n" + "".join(f"server.{n}=zk{n}:2888:3888\n" for n in sids) + extra


HEAVY_THIRD = "group.1=1:2:3\nweight.3=3\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "by", "unsafe"),
    [
        (format_members((1, 2)), format_members((1,)), "reconfig", [2]),
        (format_members((1, 2)), format_members((2, 3, 4)), "reconfig", [1]),
        (format_members((1, 2)), format_members((3, 4)), "reconfig", [1, 2]),
        (format_members((1, 2, 3), HEAVY_THIRD), format_members((1, 2)), "reconfig", [3]),
        (format_members((1, 2, 3), HEAVY_THIRD), format_members((2, 3)), "reconfig", []),
        (format_members((1, 2, 3)), format_members((1, 2)), "reconfig", []),
        (format_members((1, 2)), format_members((1,), "server.2=zk2:2888:3888:observer\n"), "reconfig", []),
        (format_members((1, 2)), format_members((1,)), "restart", []),
    ],
    ids=["remove", "replace", "replace all", "heavy", "light", "one of three", "demote", "restart"],
)
def test_warns_of_removing_a_leader_that_every_quorum_needs(
    zabcheck, cfg: Path, old, new, by, unsafe
) -> None:
    cfg.write_text(old)
    Path("new.cfg").write_text(new)
    outcome = zabcheck("quorum", cfg, "new.cfg", "--change-by", by, "--json", "change.json")
    change = json.loads(Path("change.json").read_text())
    assert (outcome.status, change["unsafe_leaders"]) == (0, unsafe)
    assert ("reconfig-leader-removed" in change["known_bugs"]) == bool(unsafe)
    assert ("reconfig-leader-removed" in outcome.out) == bool(unsafe)


def format_change(old, observers, new):
    lines = "".join(f"server.{n}=zk{n}:2888:3888:observer\n" for n in observers)
    return format_members(old, lines), format_members(new)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "by", "bugs"),
    [
        (format_change((1, 2, 3), (), (1, 2, 3, 4)), "reconfig", JOINER_BUGS),
        (format_change((1, 2, 3), (), (1, 2, 4)), "reconfig", JOINER_BUGS),
        (format_change((1,), (), (1, 2)), "reconfig", JOINER_BUGS),
        (format_change((1, 2, 3), (4,), (1, 2, 3, 4)), "reconfig", PROMOTION_BUGS),
        # Every old quorum is a new one.
        (format_change((1, 2), (), (1, 2, 3)), "reconfig", ()),
        (format_change((1, 2, 3, 4), (5,), (1, 2, 3, 4, 5)), "reconfig", ()),
        (format_change((1, 2, 3), (), (1, 2)), "reconfig", ()),
        (format_change((1, 2, 3), (), (1, 2, 3, 4)), "restart", ()),
        (format_change((1, 2, 3), (4,), (1, 2, 3, 4)), "restart", ()),
    ],
    ids=[
        "add",
        "replace",
        "second",
        "promote",
        "third",
        "fifth",
        "remove",
        "add by restart",
        "promote by restart",
    ],
)
def test_warns_of_a_stall_if_the_new_quorum_can_need_the_new_voter(
    zabcheck, cfg: Path, files, by, bugs
) -> None:
    cfg.write_text(files[0])
    Path("new.cfg").write_text(files[1])
    outcome = zabcheck("quorum", cfg, "new.cfg", "--change-by", by, "--json", "change.json")
    listed = json.loads(Path("change.json").read_text())["known_bugs"]
    assert outcome.status == 0
    for name in (*JOINER_BUGS, *PROMOTION_BUGS):
        assert find_bug(name)
        assert (
            (name in listed) == (f"`zabcheck bugs {name}`" in " ".join(outcome.out.split())) == (name in bugs)
        )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "by", "is_promotion"),
    [
        (format_change((1, 2), (3,), (1, 2, 3)), "reconfig", True),
        (format_change((1, 2), (3,), (1, 2, 3)), "restart", False),
        (format_change((1, 2), (4,), (1, 2, 3)), "reconfig", False),
    ],
    ids=["promote", "promote by restart", "add"],
)
def test_advises_stopping_an_observer_that_a_reconfig_promotes(zabcheck, cfg: Path, files, by, is_promotion):
    cfg.write_text(files[0])
    Path("new.cfg").write_text(files[1])
    outcome = zabcheck("quorum", cfg, "new.cfg", "--change-by", by, "--json", "change.json")
    listed = json.loads(Path("change.json").read_text())["known_bugs"]
    assert outcome.status == 0
    assert (find_bug(RUNNING_OBSERVER_BUG).name in listed) == is_promotion
    assert ("keep server 3 stopped" in outcome.out) == is_promotion


@pytest.mark.slow
def test_a_quorum_that_needs_an_observer_has_it_stopped_and_removed(zabcheck, cfg: Path, golden_output):
    old, new = format_change((1,), (2,), (1, 2))
    cfg.write_text(old)
    Path("new.cfg").write_text(new)
    golden_output(zabcheck("quorum", cfg, "new.cfg"))


def test_explains_the_risk_of_removing_one_of_two_voters(zabcheck, cfg: Path, golden_output) -> None:
    cfg.write_text(format_members((1, 2)))
    Path("new.cfg").write_text(format_members((1,)))
    golden_output(zabcheck("quorum", cfg, "new.cfg"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "duplicates"),
    [
        ("server.4=zk1:2888:3888", ["zk1:2888", "zk1:3888"]),
        ("server.4=ZK1.:2889:3888:observer", ["zk1:3888"]),
        ("server.4=zk1:3888:4888", ["zk1:3888"]),
        ("server.4=zk4:2888:3888|zk2:2888:3889", ["zk2:2888"]),
        ("server.4=zk4:2888:3888;2888", ["zk4:2888"]),
        ("server.4=zk4:1:2;2181\nserver.5=zk4:3:4;0.0.0.0:2181", ["zk4:2181"]),
        ("server.4=localhost:1:2\nserver.5=127.0.0.1:1:3", ["127.0.0.1:1"]),
        ("server.4=[::1]:1:2\nserver.5=[0:0:0:0:0:0:0:1]:3:2", ["[::1]:2"]),
        ("server.4=zk1:2889:3889", []),
        ("server.4=zk4:1:2;2181\nserver.5=zk5:1:2;2181", []),
        ("server.4=zk4:1:2;127.0.0.1:2181\nserver.5=zk5:1:2;127.0.0.1:2181", []),
    ],
)
def test_warns_of_duplicate_addresses(zabcheck, cfg: Path, line: str, duplicates: list[str]) -> None:
    cfg.write_text(f"{server_lines(3)}{line}\n")
    warnings = json.loads(zabcheck("quorum", cfg, "--json", "-").out)["warnings"]
    assert [warning.split()[2] for warning in warnings if warning.startswith("duplicate")] == duplicates


@pytest.mark.slow
def test_warns_of_duplicate_addresses_after_a_change(zabcheck, cfg: Path) -> None:
    cfg.write_text(server_lines(3))
    Path("new.cfg").write_text(server_lines(3) + "server.4=zk3:2888:3888\n")
    assert "duplicate address zk3:2888" in zabcheck("quorum", cfg, "new.cfg").out


@pytest.mark.slow
def test_warns_of_syntax_that_only_master_accepts(zabcheck, cfg: Path, golden_output) -> None:
    cfg.write_text("autopurge.purgeInterval=30m\ndynamicConfigFile=zoo.cfg.dynamic\n")
    Path("zoo.cfg.dynamic").write_text(server_lines(2) + "server.3=zk3:2888:3888;2181;2281\n")
    golden_output(zabcheck("quorum", cfg))
    cfg.write_text("autopurge.purgeInterval=30\n" + server_lines(2) + "server.3=zk3:2888:3888;2181;\n")
    assert json.loads(zabcheck("quorum", cfg, "--json", "-").out)["warnings"] == []


@pytest.mark.parametrize(
    ("enabled", "status"),
    [
        ("serverRequireSasl", 2),
        ("learnerRequireSasl", 2),
        ("enableSasl serverRequireSasl", 2),
        ("enableSasl learnerRequireSasl", 0),
        ("enableSasl learnerRequireSasl serverRequireSasl", 0),
    ],
)
def test_rejects_the_sasl_settings_that_zookeeper_rejects(
    zabcheck, cfg: Path, enabled: str, status: int
) -> None:
    cfg.write_text(server_lines(3) + "".join(f"quorum.auth.{key}=true\n" for key in enabled.split()))
    outcome = zabcheck("quorum", cfg)
    assert (outcome.status, "zoo.cfg:" in outcome.err) == (status, status == 2)
