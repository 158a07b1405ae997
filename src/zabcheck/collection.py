"""Collects a recording by running ``collect-recording.sh`` for all members of an ensemble at once.

The script runs on this machine, and decides what is copied. This module finds the members, keeps their scripts in
step, stops a script whose transport hangs, and packs the results.

Each script has its own session, so a signal to zabcheck does not reach it. Watchers wait for the end of a pipe that
only zabcheck can write to, and clean up even after SIGKILL.
"""

import json
import os
import re
import signal
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Literal

from zabcheck.checker.errors import UsageError
from zabcheck.format_versions import ARCHIVE, ARCHIVE_GAPS_KEY, ARCHIVE_MARKER, ARCHIVE_READ_KEY
from zabcheck.formats.config.java_properties import load_properties
from zabcheck.formats.config.server_line import parse_server_line

if TYPE_CHECKING:
    from typing import BinaryIO

Transport = Literal["ssh", "docker", "kubectl"]

SCRIPT = Path(__file__).with_name("collect-recording.sh")
POLL_SECONDS = 0.05
# The script waits this long for a response to `srvr`.
PROBE_SECONDS = 10
# The time for a stopped script to close its ssh connection.
CLEANUP_SECONDS = 2
MAX_GAPS_PER_MEMBER = 4
# A message may quote any amount of a transport's output, but the size of the marker is limited.
MAX_GAP_LENGTH = 1000
# Runs its arguments beside a watcher in the same process group. The pipe arrives as standard error, because sh can name
# only the descriptors 0 to 9.
_WATCH_GROUP = f"""
(trap '' TERM; read -r _; kill -s TERM 0; sleep {CLEANUP_SECONDS}; kill -s KILL 0) <&2 2>&1 &
exec "$@" 2>&1"""
_WATCH_FOLDER = f'read -r _; sleep {CLEANUP_SECONDS + 1}; rm -rf -- "$1"'
# A host from a server's configuration reaches ssh, and perhaps the shell of a ProxyCommand.
_HOST = re.compile(r"[A-Za-z0-9:][A-Za-z0-9._:-]*")
_WILDCARD_HOST = re.compile(r"[0.:]+")
_SCRIPT_MESSAGE = re.compile(r"^collect-recording: (read|paused|note:|warning:|error:) (.*)", re.MULTILINE)


class Member:
    """The run of the script for one host, pod or container. It pauses between steps until `resume` is called."""

    def __init__(self, name: str, process: subprocess.Popen[bytes], folder: Path) -> None:
        self.name = name
        self.copied_bytes = 0
        self._process, self._folder = process, folder
        self._active_at = time.monotonic()
        self._stop_reasons: list[str] = []
        self._resume_count = 0
        self._is_stopped = False

    @property
    def is_running(self) -> bool:
        return self._process.poll() is None

    @property
    def pause_state(self) -> str | None:
        """``changed`` if the script has paused because the server's epochs changed, ``ready`` at any other pause."""
        return next(iter(self._read_messages("paused")[self._resume_count :]), None)

    @property
    def config_path(self) -> str | None:
        """The server's zoo.cfg, known once the script is ready to probe."""
        return next(iter(self._read_messages("read")), None)

    @property
    def gaps(self) -> list[str]:
        """The reasons why the collection is incomplete, or the first ones and the last."""
        gaps = self._read_messages("warning:", "error:") + self._stop_reasons
        if len(gaps) > MAX_GAPS_PER_MEMBER:
            gaps[MAX_GAPS_PER_MEMBER - 1 : -1] = [f"{len(gaps) - MAX_GAPS_PER_MEMBER} more problems"]
        if (code := self._process.returncode) and not self._read_messages("error:") + self._stop_reasons:
            gaps.append(f"the script exited with {code}")
        return gaps

    @property
    def notes(self) -> list[str]:
        """The remarks that leave the collection complete, except the one that `read_probe` repeats."""
        return [note for note in self._read_messages("note:") if not note.startswith("no response to srvr")]

    @property
    def has_read_disk(self) -> bool:
        """Whether the script has ended normally and kept the ``myid``, which it does only with the whole disk."""
        has_id = self.files is not None and self.sid is not None and (self.files / "myid").exists()
        return self._process.returncode == 0 and has_id

    @property
    def files(self) -> Path | None:
        """The directory of the collected files, if there are any."""
        return next((path for path in self._folder.glob("out/[!.]*") if any(path.iterdir())), None)

    @property
    def sid(self) -> int | None:
        return int(files.name[1:]) if (files := self.files) and files.name[1:].isdecimal() else None

    def _read_messages(self, *kinds: str) -> list[str]:
        output = (self._folder / "output").read_text(encoding="utf-8", errors="replace")
        return [text for kind, text in _SCRIPT_MESSAGE.findall(output) if kind in kinds]

    def read_server_hosts(self) -> dict[int, str]:
        """Return the hosts in the member's valid ``server.N`` lines, by id."""
        hosts = {}
        for path in self._folder.glob("out/[!.]*/*"):
            if re.search(r"^zoo\.cfg$|\.dynamic(?!\.next)", path.name):
                lines = {}
                with suppress(UsageError):
                    lines = load_properties(path)
                for key, line in lines.items():
                    with suppress(UsageError):
                        if match := re.fullmatch(r"server\.([0-9]{1,19})", key):
                            hosts[int(match[1])] = parse_server_line(line, int(match[1])).addresses[0].host
        return hosts

    def read_probe(self) -> str:
        """Return the server's mode, or else the first line of the probe's result."""
        path = self.files and self.files / "srvr.txt"
        text = path.read_text(encoding="utf-8", errors="replace") if path and path.exists() else ""
        match = re.search(r"^Mode: (.*)", text, re.MULTILINE) or re.search(r"\n(?:# )?(.*)", text)
        return match[1] if match else ""

    def resume(self, state: str) -> None:
        """Continue the script, and tell it the state of the whole ensemble."""
        if self._process.stdin:
            with suppress(BrokenPipeError):  # the script has ended
                os.write(self._process.stdin.fileno(), f"{state}\n".encode())
        self._resume_count += 1
        self._active_at = time.monotonic() + PROBE_SECONDS

    def check_progress(self, timeout: float) -> None:
        """Update `copied_bytes`, and stop the script if that has not changed for ``timeout`` seconds."""
        size = 0
        for parent, _, names in os.walk(self._folder / "out"):
            for name in names:
                with suppress(FileNotFoundError):  # the script has moved it
                    size += Path(parent, name).stat().st_size
        if size != self.copied_bytes:
            self.copied_bytes, self._active_at = size, max(self._active_at, time.monotonic())
        if time.monotonic() - self._active_at > timeout:
            self._stop_reasons.append(f"no data for {timeout:g} s")
            self.stop()

    def stop(self) -> None:
        """End the script, its watcher and the transport's processes."""
        if self._is_stopped:  # the id of the process group may have been reused
            return
        self._signal_group(signal.SIGTERM)
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(CLEANUP_SECONDS)
        self._signal_group(signal.SIGKILL)
        self._is_stopped = True
        self._process.communicate()

    def _signal_group(self, signum: int) -> None:
        with suppress(ProcessLookupError, PermissionError):  # macOS refuses if only zombies are left
            os.killpg(self._process.pid, signum)


class Collection:
    """The members of one ensemble, with their files in a temporary directory."""

    def __init__(
        self, folder: Path, transport: Transport, logs: str, variables: Mapping[str, str], watched_pipe: int
    ) -> None:
        self.members: list[Member] = []
        self._folder, self._transport, self._logs = folder, transport, logs
        self._watched_pipe = watched_pipe
        self._environment = {**os.environ, "COLLECT_PAUSE": "1", **variables}

    def run(
        self, targets: Sequence[tuple[str, str]], timeout: float, on_progress: Callable[[str], None]
    ) -> None:
        """Collect each (name, path of zoo.cfg), and for a single ssh host also the hosts in its configuration.

        An empty path is searched for. ``on_progress`` is called often, with the current activity.
        """

        def wait_for_pause(activity: str) -> None:
            while busy := [member for member in self.members if member.is_running and not member.pause_state]:
                on_progress(f"{activity} {', '.join(member.name for member in busy)}")
                time.sleep(POLL_SECONDS)
                for member in busy:
                    member.check_progress(timeout)

        for name, config in targets:
            self._start(name, config)
        wait_for_pause("connecting to")
        if self._transport == "ssh" and len(targets) == 1:
            for name in _list_peers(self.members[0]):
                self._start(name, targets[0][1])
            wait_for_pause("connecting to")
        activity = "probing and copying"
        while paused := [member for member in self.members if member.is_running]:
            has_changed = any(member.pause_state == "changed" for member in paused)
            for member in paused:
                member.resume("changed" if has_changed else "ready")
            if has_changed:
                activity = "the epochs changed; repeating the copy of"
            wait_for_pause(activity)

    def _start(self, name: str, config: str) -> None:
        folder = self._folder / str(len(self.members))
        folder.mkdir()
        command = ["/bin/sh", SCRIPT, f"--{self._transport}", name, config, folder / "out", self._logs]
        with (folder / "output").open("wb") as output:
            process = subprocess.Popen(  # noqa: S603 - the script takes its arguments as data
                ["/bin/sh", "-c", _WATCH_GROUP, "sh", *map(str, command)],
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=self._watched_pipe,
                env=self._environment,
                start_new_session=True,
            )
        self.members.append(Member(name, process, folder))

    def find_missing_servers(self) -> dict[int, str]:
        """Return the hosts of the servers that some member's configuration lists, but that were not collected."""
        hosts: dict[int, str] = {}
        for member in self.members:
            hosts |= member.read_server_hosts()
        return {sid: hosts[sid] for sid in sorted(hosts.keys() - {member.sid for member in self.members})}

    def list_text_files(self) -> list[Path]:
        """Return the collected logs, configurations and probes, without the data directories."""
        folders = filter(None, (member.files for member in self.members))
        paths = (path for folder in folders for path in sorted(folder.iterdir()))
        return [path for path in paths if path.is_file() and path.name != "myid"]

    def list_gaps(self) -> list[str]:
        """Return the reasons why the archive is incomplete."""
        gaps = [
            f"{member.name}{'' if member.files else ' was not collected'}: {gap[:MAX_GAP_LENGTH]}"
            for member in self.members
            for gap in member.gaps
        ]
        missing = self.find_missing_servers().items()
        return gaps + [f"server {sid} ({host}) is configured but missing" for sid, host in missing]

    def write_archive(self, stream: BinaryIO) -> None:
        """Write a gzipped tar archive with one directory per server, including the servers that are missing."""
        folders = []
        for member in self.members:
            if files := member.files:
                folders.append(files)
                if member.gaps and not (files / "srvr.txt").exists():
                    _write_unknown_probe(files, member.gaps[-1])
        errors = {member.name.rpartition("@")[2]: member.gaps for member in self.members if not member.files}
        for sid, host in self.find_missing_servers().items():
            folders.append(self._folder / f"s{sid}")
            folders[-1].mkdir()
            _write_unknown_probe(folders[-1], "; ".join(errors.get(host, ["the server was not collected"])))
        marker = self._folder / ARCHIVE_MARKER
        gaps, read = self.list_gaps(), [member.sid for member in self.members if member.has_read_disk]
        fields = {**ARCHIVE.fields, **({ARCHIVE_GAPS_KEY: gaps, ARCHIVE_READ_KEY: read} if gaps else {})}
        marker.write_text(f"{json.dumps(fields)}\n", encoding="utf-8")
        # Most of a transaction log is zeros, which the fastest level compresses well.
        with tarfile.open(name="", fileobj=stream, mode="w:gz", compresslevel=1) as archive:
            # The marker comes first, so that a truncated copy still has it.
            archive.add(marker, f"recording/{marker.name}", filter=_make_private)
            names = [folder.name for folder in folders]
            for index, folder in enumerate(folders):
                # Servers that share an id stay separate, so that `validate` can report them.
                name = folder.name + "-again" * names[:index].count(folder.name)
                archive.add(folder, f"recording/{name}", filter=_make_private)


@contextmanager
def open_collection(
    transport: Transport, logs: str = "", ssh_config: str = "", *, sudo: bool = False
) -> Iterator[Collection]:
    """Yield an empty collection. Afterwards, stop its scripts and delete its files."""
    folder = tempfile.TemporaryDirectory(prefix="zabcheck-collect-")
    watched_pipe, write_end = os.pipe()
    watcher = subprocess.Popen(  # noqa: S603 - the path is an argument
        ["/bin/sh", "-c", _WATCH_FOLDER, "sh", folder.name],
        stdin=watched_pipe,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
    )
    variables = {"COLLECT_SSH_CONFIG": ssh_config, "COLLECT_SUDO": "1" if sudo else ""}
    collection = Collection(Path(folder.name), transport, logs, variables, watched_pipe)
    try:
        yield collection
    finally:
        # If a second signal interrupts these steps, the watchers complete them.
        for member in collection.members:
            member.stop()
        folder.cleanup()
        watcher.kill()
        watcher.wait()
        os.close(watched_pipe)
        os.close(write_end)


def _list_peers(member: Member) -> list[str]:
    """Return the ssh destinations of the other hosts in a member's configuration, with the member's user name."""
    hosts, (user, at, own_name) = (
        member.read_server_hosts(),
        member.name.removeprefix("ssh://").rpartition("@"),
    )
    own_hosts = {own_name, *(host for sid, host in hosts.items() if sid == member.sid)}
    return [
        f"{user}{at}{host}"
        for host in dict.fromkeys(hosts[sid] for sid in sorted(hosts))
        if host not in own_hosts and _HOST.fullmatch(host) and not _WILDCARD_HOST.fullmatch(host)
    ]


def _write_unknown_probe(folder: Path, reason: str) -> None:
    text = f"# srvr at {datetime.now(UTC):%Y-%m-%d %H:%M:%S %z}\n# unknown: {reason}\n"
    (folder / "srvr.txt").write_text(text, encoding="utf-8")


def _make_private(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.mode &= 0o700
    return entry
