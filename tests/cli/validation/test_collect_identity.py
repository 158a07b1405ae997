"""``zabcheck collect`` takes the configuration and the id with which a server runs, or says why it cannot."""

import json
from pathlib import Path

import pytest

from tests.cli.validation.test_collect import SERVER_LINES, install_mocks, read_archive
from tests.docs.test_collection_script import create_server

pytestmark = [pytest.mark.usefixtures("in_tmp_path"), pytest.mark.slow]

MAIN_CLASS = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
# In these texts, {home} is the root directory of the member, and {self} is the path of the file.
DATA = "dataDir={home}/lib/data\n"
STATIC = DATA + SERVER_LINES
OTHER = f"{STATIC}server.4=zk4:2888:3888\n"
TEMPLATE = f"{DATA}reconfigEnabled=true\nserver.1=zk1:2888:3888\n"
REWRITTEN = f"{DATA}reconfigEnabled=true\ndynamicConfigFile={{self}}.dynamic.100000000\n"


@pytest.fixture
def home(monkeypatch):
    monkeypatch.setenv("COLUMNS", "1000")  # so that no path is folded
    home = install_mocks(monkeypatch) / "zk"
    create_server(home / "lib")
    (home / "lib/zoo.cfg").unlink()
    (home / "lib/logs").rename(home / "logs")
    return home


def write_files(home, files):
    for name, text in files.items():
        path = home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text.format(home=home, self=path))
        if text == REWRITTEN:
            Path(f"{path}.dynamic.100000000").write_text(SERVER_LINES)


def collect(zabcheck, *options):
    """Return the output of ``collect`` in one line."""
    return " ".join(zabcheck("collect", "--kubectl", "zk", "-o", "out.tar.gz", *options).out.split())


# The first file is the one in use.
LAYOUTS = {
    "pravega": {"data/conf/zoo.cfg": REWRITTEN, "conf/zoo.cfg": TEMPLATE},
    "in-data-dir": {"lib/data/zoo.cfg": REWRITTEN, "conf/zoo.cfg": TEMPLATE},
    "beside-data-dir": {"lib/rwconfig/zoo.cfg": REWRITTEN, "etc/zookeeper/conf/zoo.cfg": TEMPLATE},
    "unused-on-volume": {"conf/zoo.cfg": REWRITTEN, "data/conf/zoo.cfg": TEMPLATE},
    "without-members": {"lib/conf/zoo.cfg": STATIC, "conf/zoo.cfg": DATA},
    "without-data-dir": {"opt/zookeeper/conf/zoo.cfg": STATIC, "conf/zoo.cfg": SERVER_LINES},
    "same-meaning": {"conf/zoo.cfg": STATIC, "lib/backup/zoo.cfg": f"# old\n{SERVER_LINES}token=x\n{DATA}"},
    "pending": {"data/conf/zoo.cfg": STATIC, "data/conf/zoo.cfg.dynamic.next": "", "conf/zoo.cfg": STATIC},
    "other-instance": {"conf/zoo.cfg": STATIC, "lib/second/zoo.cfg": f"{OTHER}dataDir={{home}}/second\n"},
    "running": {
        "srv/zoo.cfg": STATIC,
        "conf/zoo.cfg": REWRITTEN,
        "proc/7/cmdline": f"java\0{MAIN_CLASS}\0{{home}}/srv/zoo.cfg\0",
    },
    "hidden-working-directory": {
        "opt/kafka/config/zookeeper.properties": STATIC,
        "conf/zoo.cfg": OTHER,
        "proc/7/cmdline": f"java\0{MAIN_CLASS}\0./config/zookeeper.properties\0",
    },
}


@pytest.mark.long_cases("in-data-dir", "without-members", "other-instance", "running")
@pytest.mark.parametrize("layout", LAYOUTS)
def test_takes_the_configuration_in_use(zabcheck, home, layout):
    write_files(home, LAYOUTS[layout])
    assert f"Server 2: zk, {home / next(iter(LAYOUTS[layout]))}" in collect(zabcheck)
    assert "s2/version-2/snapshot.0" in read_archive()


DOUBTS = {
    "static-lists": {"conf/zoo.cfg": STATIC, "opt/zookeeper/conf/zoo.cfg": OTHER},
    "copy-on-volume": {"conf/zoo.cfg": STATIC, "lib/data/conf/zoo.cfg": f"{STATIC}forceSync=no\n"},
    "both-rewritten": {"conf/zoo.cfg": REWRITTEN, "data/conf/zoo.cfg": REWRITTEN},
    "reconfig-turned-off": {"data/conf/zoo.cfg": REWRITTEN, "conf/zoo.cfg": OTHER},
    "moved-data": {"data/conf/zoo.cfg": REWRITTEN, "conf/zoo.cfg": f"{TEMPLATE}dataLogDir={{home}}/new\n"},
    "relative-data-dir": dict.fromkeys(
        ("opt/zookeeper-1/conf/zoo.cfg", "opt/zookeeper-2/conf/zoo.cfg"), f"dataDir=data\n{SERVER_LINES}"
    ),
}


@pytest.mark.parametrize("layout", DOUBTS)
def test_names_both_files_if_either_may_be_in_use(zabcheck, home, layout):
    write_files(home, DOUBTS[layout])
    output = collect(zabcheck)
    first, second = (home / name for name in DOUBTS[layout])
    assert output.startswith("incomplete:")
    assert f"runs with '{first}' or '{second}'; give the right one to `zabcheck collect --zoo-cfg`" in output
    assert not any("version-2" in name or "zoo.cfg" in name for name in read_archive())


@pytest.mark.parametrize("data", ["lib", "lib/data"], ids=["unused-data-dir", "data-of-an-ensemble"])
def test_does_not_take_a_sample_that_is_the_only_file(zabcheck, home, data):
    write_files(home, {"etc/kafka/zookeeper.properties": f"dataDir={{home}}/{data}\n"})
    output = collect(zabcheck)
    assert output.startswith("incomplete:")
    assert "zookeeper.properties' may be only a sample" in output
    assert not any("version-2" in name or "zoo.cfg" in name for name in read_archive())


def test_takes_the_file_of_a_stopped_standalone_server(zabcheck, home):
    write_files(home, {"conf/zoo.cfg": DATA})
    for path in home.glob("lib/data/version-2/*Epoch"):
        path.unlink()
    assert "sample" not in collect(zabcheck).replace(str(home), "")
    assert "s2/version-2/snapshot.0" in read_archive()


def test_takes_no_other_file_for_the_missing_one_of_a_running_server(zabcheck, home):
    write_files(home, {"conf/zoo.cfg": STATIC, "proc/7/cmdline": f"java\0{MAIN_CLASS}\0{{home}}/gone.cfg\0"})
    assert "cannot find the zoo.cfg of the running server" in collect(zabcheck)
    assert not any("zoo.cfg" in name for name in read_archive())


@pytest.mark.parametrize("myid", [b"2", b"+02\r\n", b"2\r3\n"])
def test_reads_a_myid_like_zookeeper(zabcheck, home, myid):
    write_files(home, {"conf/zoo.cfg": STATIC})
    (home / "lib/data/myid").write_bytes(myid)
    assert "does not start" not in collect(zabcheck)
    assert read_archive()["s2/myid"] == myid


INVALID_IDS = {
    "placeholder": b"replace this text with the id (1-255)\n",
    "pod-name": b"zk-2\n",
    "blank": b"2 \n",
    "nul": b"2\0",
    "byte-order-mark": b"\xef\xbb\xbf2",
    "empty": b"",
}


@pytest.mark.long_except("placeholder", "pod-name")
@pytest.mark.parametrize("myid", INVALID_IDS.values(), ids=INVALID_IDS)
def test_copies_an_invalid_myid_and_says_why_the_server_does_not_start(zabcheck, home, myid):
    write_files(home, {"conf/zoo.cfg": STATIC})
    (home / "lib/data/myid").write_bytes(myid)
    assert f"ZooKeeper does not start, because '{home}/lib/data/myid' has" in collect(zabcheck)
    files = read_archive()
    assert {name: text for name, text in files.items() if name.endswith("/myid")} == {"no-id/myid": myid}
    assert json.loads(files["zabcheck-archive.json"])["read_disks"] == []
    outcome = zabcheck("check", "restart", "--from", "out.tar.gz")
    assert outcome.status != 0
    assert "ZooKeeper does not start with this myid" in " ".join((outcome.out + outcome.err).split())
