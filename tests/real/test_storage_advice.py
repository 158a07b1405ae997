"""The actions of the warnings on a zoo.cfg keep the data of real servers, and remove the warnings."""

import shutil
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest
from kazoo.client import KazooClient

from tests.real.ensemble import Ensemble
from tests.real.jars import is_installed
from zabcheck.formats.config.audit import describe_storage_risks
from zabcheck.formats.config.zoo_cfg import read_ensemble

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed: apt-get install zookeeper"),
]
SIDS = (1, 2, 3)


def list_risks(config):
    return [*describe_storage_risks(read_ensemble(config).settings)]


@contextmanager
def connect(ensemble, sid):
    client = KazooClient(f"127.0.0.1:{ensemble.clients[sid]}")
    client.start(timeout=60)
    try:
        yield client
    finally:
        client.stop()
        client.close()


@pytest.fixture
def temporary():
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        yield Path(name)


def test_moving_the_data_out_of_tmp_keeps_every_write(temporary, tmp_path):
    ensemble = Ensemble(tmp_path)
    try:
        for sid in SIDS:
            config = (home := ensemble.get_home(sid)) / "zoo.cfg"
            shutil.move(home / "data", temporary / f"data{sid}")
            folders = f"dataDir={temporary}/data{sid}\ndataLogDir={temporary}/logs{sid}"
            config.write_text(config.read_text().replace("dataDir=./data", folders))
            ensemble.start(sid)
        for sid in SIDS:
            with connect(ensemble, ensemble.leader()) as client:
                client.create(f"/before{sid}")
            config = (home := ensemble.get_home(sid)) / "zoo.cfg"
            moving, purging = list_risks(config)
            assert "move its whole dataDir and dataLogDir, and correct its zoo.cfg" in moving
            assert "Set autopurge.purgeInterval=24" in purging
            ensemble.kill(sid)
            for name in (f"data{sid}", f"logs{sid}"):
                shutil.move(temporary / name, home)
            config.write_text(
                config.read_text().replace(str(temporary), ".") + "autopurge.purgeInterval=24\n"
            )
            assert not list_risks(config)
            ensemble.start(sid)
        ensemble.leader()
        for sid in SIDS:
            with connect(ensemble, sid) as client:
                client.sync("/")
                assert sorted(client.get_children("/")) == ["before1", "before2", "before3", "zookeeper"]
    finally:
        ensemble.stop()
