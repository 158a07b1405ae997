import tarfile
from pathlib import Path

import pytest


@pytest.fixture(scope="session")
def recorded(tmp_path_factory):
    """The folder with the ensembles of ``tests/data/disks``. Tests must not change it."""
    with tarfile.open(Path(__file__).parents[2] / "data/disks/ensembles.tar.xz") as archive:
        archive.extractall(folder := tmp_path_factory.mktemp("disks"))
    return folder / "disks"


@pytest.fixture(autouse=True)
def judge_only_the_disks(without_blind_spots):
    """Most recordings here have no server logs."""
