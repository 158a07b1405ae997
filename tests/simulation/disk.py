"""A directory tree that forgets, at a power loss, any part of what was not synced.

The server works on real files. `Disk` records each change and whether an fsync has covered it, and promises no more
than POSIX: the fsync of a file covers neither its name nor another file, and unsynced changes can survive in any
order. A sector of 512 bytes and a rename within a directory are atomic.

The server's trace is exempt, because it is the test's evidence.
"""

import os
import shutil

SECTOR_BYTES = 512
TRACE_DIRECTORY = "recording"


class File:
    def __init__(self, content=b""):
        self.durable, self.current = content, bytearray(content)
        # (offset, content) of a written sector, or (size, None).
        self.pending = []

    def resize(self, size):
        self.current = self.current[:size].ljust(size, b"\0")
        self.pending.append((size, None))

    def write(self, offset, data):
        end = offset + len(data)
        if end > len(self.current):
            self.resize(end)
        self.current[offset:end] = data
        for start in range(offset - offset % SECTOR_BYTES, end, SECTOR_BYTES):
            self.pending.append((start, bytes(self.current[start : start + SECTOR_BYTES])))

    def sync(self):
        self.durable, self.pending = bytes(self.current), []

    def apply(self, changes):
        """Return the durable content with some of the pending changes."""
        content = bytearray(self.durable)
        for position, sector in changes:
            if sector is None:
                content = content[:position].ljust(position, b"\0")
            else:
                content = content.ljust(position, b"\0")
                content[position : position + len(sector)] = sector
        return bytes(content)


class Directory:
    def __init__(self, entries=()):
        self.durable, self.current = dict(entries), dict(entries)
        # Each change maps names to their new file or directory, or to None.
        self.pending = []

    def change(self, entries):
        self.current |= entries
        self.pending.append(entries)

    def sync(self):
        self.durable, self.pending = dict(self.current), []

    def list_durable_files(self):
        for name, node in self.durable.items():
            if isinstance(node, Directory):
                yield from node.list_durable_files()
            elif node:
                yield name, node

    def apply(self, changes):
        """Return the durable entries with some of the pending changes."""
        entries = dict(self.durable)
        for change in changes:
            entries |= change
        return {name: node for name, node in entries.items() if node}


class Disk:
    """The files below ``root``, all of which are durable at first."""

    def __init__(self, root):
        self.root = root
        # For each file that a power loss left with a hole, or with zeros only: that content, and the synced one.
        self._torn_files = {}
        self._take_all_as_durable()

    def _take_all_as_durable(self):
        self._nodes = {}
        self._root_node = self._scan(self.root)

    def _scan(self, path):
        if path.is_dir():
            names = sorted({child.name for child in path.iterdir()} - {TRACE_DIRECTORY})
            node = Directory({name: self._scan(path / name) for name in names})
        else:
            node = File(path.read_bytes())
        self._nodes[path.stat().st_ino] = node
        return node

    def find(self, path_or_descriptor):
        """Return the `File` or `Directory`, or ``None`` if it is part of the trace."""
        return self._nodes.get(os.stat(path_or_descriptor).st_ino)  # noqa: PTH116 - Path takes no descriptor

    def on_created(self, path, node):
        parent, inode = self.find(path.parent), path.stat().st_ino
        if parent and path.name != TRACE_DIRECTORY:
            self._nodes[inode] = node
            parent.change({path.name: node})
        else:
            self._nodes.pop(inode, None)

    def on_renamed(self, source, target):
        if parent := self.find(source.parent):
            assert source.parent == target.parent, "a rename between directories is not simulated"
            parent.change({source.name: None, target.name: parent.current[source.name]})

    def on_removed(self, path):
        if parent := self.find(path.parent):
            parent.change({path.name: None})

    def read_durable(self, prefix=""):
        """Return the concatenated contents, without any unsynced change, of the files with this prefix."""
        files = self._root_node.list_durable_files()
        return b"".join(
            file.durable for name, file in files if name.startswith(prefix) and ".tmp" not in name
        )

    def lose_power(self, choose_survivors):
        """Keep what is durable, and the unsynced changes that ``choose_survivors`` returns for each list of them."""
        self._remove(self.root, self._root_node)
        self._restore(self.root, self._root_node, choose_survivors)
        self._take_all_as_durable()

    def _remove(self, path, directory):
        for child in path.iterdir():
            if child.name == TRACE_DIRECTORY:
                continue
            node = directory.current.get(child.name)
            if isinstance(node, Directory):
                self._remove(child, node)
            else:
                assert node and node.current == child.read_bytes(), f"{child}: a system call is not simulated"  # noqa: PT018
                child.unlink()

    def _restore(self, path, node, choose_survivors):
        survivors = choose_survivors(node.pending) if node.pending else []
        content = node.apply(survivors)
        if isinstance(node, File):
            path.write_bytes(content)
            if survivors != node.pending[: len(survivors)] or (survivors and not any(content)):
                self._torn_files[path] = content, node.durable
            return
        path.mkdir(exist_ok=True)
        for child in path.iterdir():
            if child.name not in (TRACE_DIRECTORY, *content):
                shutil.rmtree(child)
        for name, child in content.items():
            self._restore(path / name, child, choose_survivors)

    def list_torn_files(self):
        return [path for path, (torn, _) in self._torn_files.items() if self._read(path) == torn]

    def _read(self, path):
        return self.find(path).current if path.exists() else None

    def repair(self, path):
        """Do what an operator does with a torn log: remove the part that was never synced."""
        if durable := self._torn_files.pop(path)[1]:
            path.write_bytes(durable)
        else:
            path.unlink()
        self._take_all_as_durable()
