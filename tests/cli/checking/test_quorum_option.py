"""``--quorum zoo.cfg`` of `check` and `simulate`: the servers, weights and groups of a user's ensemble."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from collections.abc import Callable

SERVERS = "".join(f"server.{n}=zk{n}:2888:3888\n" for n in (1, 2, 5))
GROUPS = SERVERS + "group.1=1:2:5\nweight.1=3\n"
SMALL = ("check", "zookeeper", "--quorum", "zoo.cfg", "--phases", "election", "--quiet")
ELECTED = ("--property", "LeaderElected", "--witness", "LeaderElected")


@pytest.fixture
def cfg(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return Path("zoo.cfg")


@pytest.mark.slow
def test_uses_the_configured_server_ids(zabcheck: Callable[..., Any], cfg: Path) -> None:
    cfg.write_text(SERVERS + "server.4=zk4:2888:3888:observer\n")
    outcome = zabcheck(*SMALL, *ELECTED, "--json", "-")
    warning = "zabcheck: warning: 3.9.4 violates a guarantee in other checks; see `zabcheck releases 3.9.4`\n"
    assert (outcome.status, outcome.err) == (0, warning)
    result = json.loads(outcome.out)
    assert {"servers": 3, "observers": 1, "quorum": "zoo.cfg"}.items() <= result["scope"].items()
    fields = [
        name.replace("[", ".").replace("]", "") for name in result["witness"]["initial"] if "servers" in name
    ]
    assert {field.split(".")[1] for field in fields} == {"1", "2", "4", "5"}


@pytest.mark.slow
def test_weights_determine_the_quorums(zabcheck, cfg: Path, golden_output, golden_error) -> None:
    """Server 1 has more than half of the weight, so it alone is a quorum and the other two together are not."""
    cfg.write_text(GROUPS)
    golden_output(zabcheck(*SMALL[:-1], *ELECTED))
    golden_error(zabcheck(*SMALL, "--absent", 1))


@pytest.mark.slow
def test_accepts_bounds_that_match_the_configuration(zabcheck: Callable[..., Any], cfg: Path) -> None:
    cfg.write_text(SERVERS)
    assert zabcheck(*SMALL, *ELECTED, "--servers", 3, "--observers", 0).status == 0


@pytest.mark.slow
def test_simulate_accepts_a_configuration(zabcheck: Callable[..., Any], cfg: Path) -> None:
    cfg.write_text(GROUPS)
    outcome = zabcheck("simulate", *SMALL[1:], "--walks", 2, "--json", "-")
    result = json.loads(outcome.out)
    assert (outcome.status, result["scope"]["quorum"]) == (3, "zoo.cfg")
    assert all(
        re.match("zabcheck: warning: .*(other bounds|other checks)", line)
        for line in outcome.err.splitlines()
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "options"),
    [
        pytest.param(SERVERS, "--servers 4", id="other voter count"),
        pytest.param(SERVERS, "--observers 1", id="other observer count"),
        pytest.param(SERVERS, "--absent 2", id="too many absent"),
        pytest.param(GROUPS, "--variant half-is-a-quorum", id="majority variant with groups"),
        pytest.param(SERVERS + "weight.1=-1\ngroup.1=1:2:5\nweight.2=0\nweight.5=0\n", "", id="no quorum"),
        pytest.param("server.1=zk1\n", "", id="malformed server"),
    ],
)
def test_rejects_invalid_or_conflicting_configuration(
    zabcheck, cfg: Path, golden_error, text: str, options: str
) -> None:
    cfg.write_text(text)
    golden_error(zabcheck(*SMALL, *options.split()))


def test_zab_has_no_quorum_option(zabcheck, cfg: Path, golden_error) -> None:
    cfg.write_text(SERVERS)
    golden_error(zabcheck("check", "zab", "--quorum", "zoo.cfg"))


def test_rejects_missing_file(zabcheck, cfg: Path, golden_error) -> None:
    golden_error(zabcheck(*SMALL))
