import tarfile
from pathlib import Path

import pytest


@pytest.fixture(scope="session")
def recorded(tmp_path_factory):
    """The folder with the ensembles of ``tests/data/disks``. Tests must not change it."""
    with tarfile.open(Path(__file__).parents[2] / "data/disks/ensembles.tar.xz") as archive:
        archive.extractall(folder := tmp_path_factory.mktemp("disks"))
    return folder / "disks"
