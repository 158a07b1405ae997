import tarfile
from pathlib import Path

import pytest


def unpack(name, folder):
    with tarfile.open(Path(__file__).parents[2] / "data/restart" / name) as archive:
        archive.extractall(folder)
    return folder / "ensembles"


@pytest.fixture(scope="session")
def ensembles(tmp_path_factory):
    """The folder with the stopped ensembles of ``tests/data/restart``. Tests must not change it."""
    return unpack("ensembles.tar.gz", tmp_path_factory.mktemp("restart"))


@pytest.fixture(scope="session")
def recoveries(tmp_path_factory):
    """Likewise, the recordings of operators' recoveries."""
    return unpack("recoveries.tar.xz", tmp_path_factory.mktemp("restart"))


@pytest.fixture(scope="session")
def recorded_choices(tmp_path_factory):
    """Likewise, the recordings in which the operator must choose."""
    return unpack("choices.tar.xz", tmp_path_factory.mktemp("restart"))


@pytest.fixture(scope="session")
def incidents(tmp_path_factory):
    """Likewise, the incidents after which real servers had lost acknowledged writes."""
    return unpack("unverified.tar.xz", tmp_path_factory.mktemp("restart"))


@pytest.fixture(autouse=True)
def judge_only_the_disks(without_blind_spots):
    """Most recordings here have no server logs."""
