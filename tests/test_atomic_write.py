"""Removal of the temporary files that killed writers leave behind."""

import subprocess
import sys

import pytest

from zabcheck.atomic_write import open_replacement, remove_orphans

WRITER = """
import pathlib, sys
from zabcheck.atomic_write import open_replacement
with open_replacement(pathlib.Path(sys.argv[1])):
    print(flush=True)
    sys.stdin.read()
"""


@pytest.mark.slow
@pytest.mark.parametrize("name", ["run.ckpt", "a+[b] *", "x" * 200])
def test_removes_a_temporary_file_only_after_its_writer_dies(tmp_path, name):
    target = tmp_path / name
    command = [sys.executable, "-c", WRITER, target]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writer:
        assert writer.stdout.readline()
        (temporary,) = tmp_path.iterdir()
        with open_replacement(target):
            pass
        assert temporary.exists()
        writer.kill()
    with open_replacement(target):
        pass
    assert list(tmp_path.iterdir()) == [target]


def test_keeps_the_temporary_file_of_this_process(tmp_path):
    with open_replacement(target := tmp_path / "run.ckpt") as file:
        file.write(b"content")
        remove_orphans(target)
    assert target.read_bytes() == b"content"
