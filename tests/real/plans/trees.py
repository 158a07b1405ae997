"""The tree of a folder as ZooKeeper's own classes load it, and its comparison with the tree that a server serves."""

from __future__ import annotations

import posixpath
import shutil
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from kazoo.protocol.states import ZnodeStat

from tests.real.diagnosis.disk import read_log
from tests.real.diagnosis.session import BALLAST
from zabcheck.implementation.local.apache import build_java_command

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from tests.real.diagnosis.session import Tree

PROGRAM = Path(__file__).with_name("PrintTree.java")
# The positions, in a znode of a `Tree`, of the fields that the deletion of a child changes.
CHILD_FIELDS = {1 + ZnodeStat._fields.index(name) for name in ("cversion", "numChildren", "pzxid")}


@dataclass(frozen=True)
class FolderTree:
    node_count: int
    znodes: Tree
    """with the znodes and fields that `read_trees` reads"""
    expiring: set[str]
    """the ephemerals, containers and TTL znodes, which a leader deletes without any client"""

    @classmethod
    def parse(cls, text: str) -> FolderTree:
        count, *lines = text.splitlines()
        tree = cls(int(count), {}, set())
        for path, can_expire, data, acl, stat in (line.split("\t") for line in lines):
            if (parent := posixpath.dirname(path)) in BALLAST:
                continue
            tree.znodes[path] = [bytes.fromhex(data).decode("latin-1"), *map(int, stat.split(","))]
            if parent != "/":
                tree.znodes[path].append(acl)
            if can_expire == "true":
                tree.expiring.add(path)
        return tree

    def find_differences(self, live: Tree) -> set[str]:
        """Return the paths at which a server's tree differs in a way that no expiry explains."""
        parents = set(map(posixpath.dirname, self.expiring))

        def select_fields(path: str, tree: Tree) -> list:
            ignored = CHILD_FIELDS if path in parents else ()
            return [value for index, value in enumerate(tree.get(path, ())) if index not in ignored]

        # A znode can also expire between the requests for its data and for its ACL, which is its last field.
        expired = {path for path in self.expiring if live.get(path) in (None, self.znodes[path][:-1])}
        paths = (live.keys() | self.znodes.keys()) - expired
        return {path for path in paths if select_fields(path, live) != select_fields(path, self.znodes)}


def copy_intact_files(directories: Iterable[Path], target: Path) -> None:
    """Copy the snapshots and the intact records, because ZooKeeper refuses to load a torn one."""
    target.mkdir(parents=True)
    for directory in directories:
        for snapshot in directory.glob("snapshot.*"):
            shutil.copy(snapshot, target)
        for log in directory.glob("log.*"):
            if records := list(read_log(content := log.read_bytes())):
                (target / log.name).write_bytes(content[: records[-1].end])


def load_trees(folders: Mapping[str, Sequence[Path]], jars: Sequence[Path]) -> dict[str, FolderTree]:
    """Return the tree of each folder that loads. A folder is given as its directories of snapshots and logs."""
    with tempfile.TemporaryDirectory() as scratch:
        copies = {name: Path(scratch, str(index)) for index, name in enumerate(folders)}
        for name, copy in copies.items():
            copy_intact_files(folders[name], copy / "version-2")
        java = build_java_command(scratch, "", jars)[:-2]  # a server's command, without its class and zoo.cfg
        command = [*java, "-Dzookeeper.extendedTypesEnabled=true", PROGRAM, *copies.values()]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        results = {name: copy / "tree" for name, copy in copies.items()}
        return {name: FolderTree.parse(path.read_text()) for name, path in results.items() if path.exists()}
