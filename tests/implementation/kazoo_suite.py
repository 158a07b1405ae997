"""Runs kazoo's own test suite against three reference servers instead of Apache ZooKeeper.

    .venv/bin/pip install "kazoo[test]==2.11.0" "pyOpenSSL<24.3"
    .venv/bin/python -m tests.implementation.kazoo_suite

docs/accuracy.md has the score. The tests that fail need TLS and read-only mode. Arguments are passed to pytest.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from kazoo.testing import common

# The version that kazoo assumes the servers have.
ZOOKEEPER_VERSION = "3.8.0"


def start_server(args: list[str], **options: Any) -> subprocess.Popen[bytes]:
    """Start a reference server in place of kazoo's Java command, moving the superuser digest into its zoo.cfg."""
    with Path(args[-1]).open("a", encoding="utf-8") as file:
        file.writelines(f"\n{word.removeprefix('-Dzookeeper.')}\n" for word in args if "superDigest" in word)
    return subprocess.Popen([sys.executable, "-m", "zabcheck", "server", args[-1]], **options)


def main() -> int:
    """Run kazoo's tests and return pytest's exit status."""
    os.environ.update(ZOOKEEPER_VERSION=ZOOKEEPER_VERSION, ZOOKEEPER_PATH="unused")
    common.subprocess = SimpleNamespace(Popen=start_server)
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)  # escape this project's pytest settings
        return pytest.main(["-q", "-p", "no:cacheprovider", *sys.argv[1:], "--pyargs", "kazoo.tests"])


if __name__ == "__main__":
    sys.exit(main())
