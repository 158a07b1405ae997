"""Configurations that ZooKeeper accepts, and configurations that it rejects."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.implementation.server_config import read_configuration
from zabcheck.checker import UsageError
from zabcheck.formats.config import server_line
from zabcheck.formats.config.ensemble import PeerAddress, QuorumServer
from zabcheck.formats.config.java_properties import parse_properties
from zabcheck.formats.config.quorum_groups import index_by_number
from zabcheck.formats.config.zoo_cfg import read_ensemble
from zabcheck.model.quorums import Group, Hierarchical, Majority

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.formats.config.ensemble import EnsembleConfig

THREE = "server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888\n"


@pytest.fixture
def cfg(tmp_path: Path) -> Path:
    return tmp_path / "zoo.cfg"


def write_and_read(cfg: Path, text: str) -> EnsembleConfig:
    cfg.write_text(text, encoding="latin-1")
    return read_ensemble(cfg)


def test_parses_voters_and_observers(cfg: Path) -> None:
    ensemble = write_and_read(
        cfg, "tickTime=2000\nanything=goes\n" + THREE + "server.4=d:2888:3888:Observer;2181\n"
    )
    assert ensemble.quorums == Majority(frozenset({1, 2, 3}))
    assert [s.sid for s in ensemble.observers] == [4]
    assert ensemble.voters[0].addresses == (PeerAddress("a", 2888, 3888),)
    assert ensemble.warnings == ()


def test_parses_groups_and_weights(cfg: Path) -> None:
    ensemble = write_and_read(cfg, THREE + "group.2=3\ngroup.1=1:2:\nweight.2=0\n")
    assert ensemble.quorums == Hierarchical(
        frozenset({1, 2, 3}),
        (Group(1, frozenset({1, 2})), Group(2, frozenset({3}))),
        frozenset({(2, 0)}),
    )


@pytest.mark.parametrize(
    "value",
    [
        "a:1:2;2181",
        "a:1:2;host:2181",
        "a:1:2;;2182",
        "a:1:2:participant;a:2181;a:2182",
        "a:1:2;2181;x;y",
        "[::1]:1:2:participant",
        "a:1:2: PARTICIPANT ",
        "a:1:2:",
        ":1:2",
    ],
)
def test_accepts_server_line_variants(cfg: Path, value: str) -> None:
    assert [s.sid for s in write_and_read(cfg, f"server.5={value}\n").voters] == [5]


def test_warns_about_multiple_addresses(cfg: Path) -> None:
    ensemble = write_and_read(cfg, THREE + "server.1=[fe80::1]:1:2|b:1:2\n")
    assert list(map(str, ensemble.voters[0].addresses)) == ["[fe80::1]:1:2", "b:1:2"]
    assert "multiAddress" in ensemble.warnings[0]


@pytest.mark.parametrize(
    ("servers", "settings", "warning"),
    [
        (1, "", "Invalid configuration, only one server specified (ignoring)"),
        (1, "standaloneEnabled=false\n", "No server failure will be tolerated. You need at least 3 servers."),
        (2, "", "No server failure will be tolerated. You need at least 3 servers."),
        (3, "", None),
        (4, "", "Non-optimal configuration, consider an odd number of servers."),
    ],
)
def test_reports_zookeepers_size_warnings(
    cfg: Path, servers: int, settings: str, warning: str | None
) -> None:
    lines = "".join(f"server.{n}=h{n}:1:2\n" for n in range(servers))
    assert write_and_read(cfg, settings + lines).warnings == ((warning,) if warning else ())


def test_warns_about_weights_of_non_members(cfg: Path, golden) -> None:
    ensemble = write_and_read(cfg, THREE + "group.1=1:2:3:9\nweight.9=4\nweight.7=1\n")
    golden("\n".join(ensemble.warnings))
    assert not ensemble.quorums.contains_quorum({1, 2, 3})


def test_oracle_overrides_groups(cfg: Path, golden) -> None:
    ensemble = write_and_read(cfg, THREE + "group.1=1\noraclePath=/o\n")
    assert ensemble.quorums == Majority(frozenset({1, 2, 3}))
    golden("\n".join(ensemble.warnings))


@pytest.mark.parametrize(
    "text",
    [
        "",
        "server.1=a:1:2:observer",
        "server.1=a:1:2\nserver.2=a:1:2:observer",
        "server.1=a:1:2:leader",
        "server.1=a:1:2:observer|b:1:2:participant",
        "server.1=a:1",
        "server.1=",
        "server.1=;",
        "server.1=|",
        "server.1=a:1:2:participant:x",
        "server.1=a:1:1",
        "server.1=a:1:x",
        "server.1=a:1:2 ",
        "server.1=a:1:70000",
        "server.1=a:1:2;:",
        "server.1=a:1:2;b:3:4",
        "server.1=a:1:2;b:x",
        "server.1=[::1:1:2",
        "server.x=a:1:2",
        "server.1=a:1:2\nserver.01=b:1:2",
        THREE + "peerType=leader",
        THREE + "tickTime=x",
        THREE + "tickTime=0",
        THREE + "electionAlg=0",
        THREE + "syncEnabled=yes",
        THREE + "version=xyz",
        THREE + "group.1=1:2:3\ngroup.2=3",
        THREE + "group.1=1:2:2:3",
        THREE + "group.1=1:2",
        THREE + "weight.1=2",
        THREE + "group.1=1:2:3:4",
        THREE + "group.1=1:2:3\ngroup.2=:",
        THREE + "group.1=1:two:3",
        THREE + "groups=1:2:3",
        THREE + "group.1=1:2:3\nweight.1=1.5",
        THREE + f"group.1=1:2:3\nweight.1={2**62}\nweight.2={2**62}",
        THREE + "dynamicConfigFile=zoo.cfg.dynamic",
        "dynamicConfigFile=nowhere",
        "server.1=a:1:2\nserver.2=b:1:2\noraclePath=/o",
    ],
    ids=lambda text: text.replace(THREE, "THREE+").replace("\n", ","),
)
def test_rejects_invalid_configuration(cfg: Path, text: str, golden) -> None:
    with pytest.raises(UsageError) as error:
        write_and_read(cfg, text)
    golden(error.value)


def test_follows_dynamic_config_file(cfg: Path) -> None:
    dynamic = cfg.with_name("zoo.cfg.dynamic.100")
    dynamic.write_text(THREE + "group.1=1:2:3\n")
    for name in (dynamic, dynamic.name):
        ensemble = write_and_read(cfg, f"peerType=observer\ndynamicConfigFile={name}\n")
        assert ensemble.files == (str(cfg), str(dynamic))
        assert ensemble.quorums.voters == {1, 2, 3}


def test_prefers_dynamic_file_in_working_directory(
    cfg: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """ZooKeeper resolves the path there, so it takes precedence over the directory of zoo.cfg."""
    here = tmp_path / "here"
    here.mkdir()
    monkeypatch.chdir(here)
    (here / "dynamic").write_text("server.7=a:1:2\n")
    cfg.with_name("dynamic").write_text(THREE)
    assert write_and_read(cfg, "dynamicConfigFile=dynamic\n").quorums.voters == {7}


@pytest.mark.parametrize("line", ["version=1", "tickTime=2000"])
def test_dynamic_file_allows_only_membership_keys(cfg: Path, line: str, golden) -> None:
    cfg.with_name("dynamic").write_text(THREE + line)
    with pytest.raises(UsageError) as error:
        write_and_read(cfg, "dynamicConfigFile=dynamic\n")
    golden(error.value)


def test_rejects_oversized_file(tmp_path: Path, golden) -> None:
    large = tmp_path / "large"
    large.write_bytes(b"\n" * (2**20 + 1))
    with pytest.raises(UsageError) as error:
        read_ensemble(large)
    golden(error.value)


addresses = st.builds(
    PeerAddress,
    st.sampled_from(["a", "10.0.0.1", "0:0:0:0:0:0:0:1", "zk-0.zk.svc"]),
    st.integers(0, 9999),
    st.integers(10_000, 65_535),
)


@pytest.mark.slow
@given(
    st.builds(
        QuorumServer,
        st.integers(-(2**63), 2**63 - 1),
        st.lists(addresses, min_size=1, max_size=3, unique_by=lambda address: address.host).map(
            lambda items: tuple(sorted(items, key=lambda address: address.host))
        ),
        st.booleans(),
        st.none()
        | st.tuples(st.sampled_from(["a", server_line.ANY_HOST, "0:0:0:0:0:0:0:2"]), st.integers(0, 65_535)),
    )
)
def test_server_line_round_trips(server: QuorumServer) -> None:
    ((sid, line),) = index_by_number(
        parse_properties(server_line.format_server_line(server), "f"), "server."
    ).items()
    assert server_line.parse_server_line(line, sid) == server


@pytest.mark.parametrize(
    ("setting", "purges"),
    [
        ("snapCount=10", False),
        ("autopurge.purgeInterval=0", False),
        ("autopurge.purgeInterval= 24 ", True),
        ("autopurge.purgeInterval=90m", True),
        ("autopurge.purgeInterval=500MS", True),
        ("autopurge.purgeInterval=-1", False),
        ("autopurge.purgeInterval=1w", None),
        ("autopurge.purgeInterval=", None),
        ("tickTime=2000\\u00a0", None),
        ("tickTime=2000\\u0001", False),
        ("maxClientCnxns=\\u0663", False),
        ("clientPort=2_181", None),
        ("syncEnabled=yes", None),
    ],
)
def test_ensemble_and_server_parsers_accept_same_settings(
    cfg: Path, setting: str, *, purges: bool | None
) -> None:
    cfg.write_text(f"dataDir=d\nclientPort=1\n{setting}\n{THREE}")
    if purges is None:
        for read in (read_ensemble, read_configuration):
            with pytest.raises(UsageError, match=re.escape(setting.partition("=")[0])):
                read(cfg)
    else:
        assert read_ensemble(cfg) == read_configuration(cfg).ensemble
        assert (read_configuration(cfg).snap_retain_count is not None) is purges
