"""Lets a build load a temporary copy of a disk, as a standalone server that listens on no port.

A standalone server contacts no peer, whatever hosts its data names. It saves the tree that it has loaded before it
starts, and so before any session expires. All of its files are in a folder that only this user can enter.

A lack of space, heap or time is an error, and never counts as a damaged disk.
"""

import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.checker.exploration.watchdog import defer_preemption, poll_deadline
from zabcheck.conformance.apache.reaper import OrphanReaper
from zabcheck.conformance.builds.portless_factory import FACTORY_CLASS, STARTED_STATUS, write_factory
from zabcheck.formats.streams.source import CHUNK_SIZE, escape_unprintable, source_from_file
from zabcheck.implementation.local.apache import (
    JAVA_EXCEPTION,
    describe_missing_class,
    list_logging_flags,
    require_java,
    write_logging_config,
)
from zabcheck.implementation.local.jars import build_classpath, detect_release, verify_jars
from zabcheck.implementation.local.jvm_options import build_java_environment, drop_agent_options
from zabcheck.implementation.local.layout import HOST
from zabcheck.traces.disks.real_loads import RejectedDiskError
from zabcheck.traces.ingest.settings import DATA_FOLDER
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.disks.real_loads import LoadRequest, RealLoad

MAIN_CLASS = "org.apache.zookeeper.server.ZooKeeperServerMain"
# Paths are relative to the temporary folder.
DEFAULT_FLAGS = (
    "-XX:-UsePerfData",
    "-XX:+ExitOnOutOfMemoryError",
    "-Djava.io.tmpdir=.",
    *list_logging_flags("conf"),
)
# These settings override any flag. The server calls the factory only if it has a client port, which nothing binds.
CONFIG = f"""\
dataDir=./data
dataLogDir=./datalog
clientPortAddress={HOST}
clientPort=1
serverCnxnFactory={FACTORY_CLASS}
admin.enableServer=false
"""
POLL_SECONDS = 0.05
# A load may take this long, and a second more for each MiB.
MIN_TIMEOUT_SECONDS = 300
# The end of each output file that is searched for the cause of an exit.
OUTPUT_BYTES = 1 << 18
EXIT_MESSAGE = "exiting abnormally"
UNCAUGHT_ERROR = re.compile(r'in thread "main"|Thread\[(?:#\d+,)?main,.*\] died')
LOADER_FRAME = "ZKDatabase.loadDataBase"
# Failures of this machine, which the loader may report like those of a file.
LOCAL_FAILURE = re.compile(
    r"No space left|Disk quota exceeded|Too many open files|Input/output error|File too large"
)


class JarBuild:
    """The `RealBuild` in a directory of jar files."""

    def __init__(self, jars: Path, jvm_flags: Sequence[str] = ()) -> None:
        """Raise `UsageError` unless the build can load a disk on this machine."""
        verify_jars(jars.absolute())
        self.release = detect_release(jars)
        if re.match(r"3\.[0-4]\b", self.release):
            raise UsageError(
                f"--jars: ZooKeeper {self.release} does not save the tree that it loads",
                hint=f"use 3.5 or later, or predict the load with --release {self.release}",
            )
        require_java()
        self.name = escape_unprintable(f"ZooKeeper {self.release} in {jars}")
        self.results: dict[LoadRequest, RealLoad] = {}
        classpath = ":".join([*map(str, build_classpath(jars.absolute())), "."])
        self._arguments = [*drop_agent_options(jvm_flags), "-cp", classpath]

    @contextmanager
    def load(self, request: LoadRequest) -> Iterator[Source]:
        with ExitStack() as resources:
            try:
                size = _require_space(request)
                home = Path(
                    resources.enter_context(tempfile.TemporaryDirectory(prefix="zabcheck-load-"))
                ).resolve()
                resources.enter_context(closing(OrphanReaper(home, is_temporary=True)))
                _copy_files(request, home)
                self._run(request, home, MIN_TIMEOUT_SECONDS + (size >> 20))
            except OSError as error:
                raise UsageError(
                    f"--jars: cannot load a copy of the disk of server {request.server}: {error}",
                    hint="check that java runs, and set TMPDIR to a writable folder with enough space",
                ) from None
            written = (path for path in (home / "data" / DATA_FOLDER).iterdir() if path.stat().st_mtime)
            if not (saved := sort_by_zxid(map(source_from_file, written), "snapshot")):
                raise UsageError(
                    f"--jars: {self.name} saved no snapshot when it started", hint="omit the option"
                )
            yield saved[0][1]

    def _run(self, request: LoadRequest, home: Path, timeout: float) -> None:
        """Run the server until it has started."""
        (config := home / "zoo.cfg").write_text(CONFIG, encoding="ascii")
        write_factory(home)
        write_logging_config(home)
        # As on a real server, zoo.cfg overrides the flags.
        settings = (f"-Dzookeeper.{key}={escape_unprintable(value)}" for key, value in request.settings)
        # Most ensembles with TTL znodes set this on the command line. Without it, the server would delete them.
        has_ttl = f"-Dzookeeper.extendedTypesEnabled={request.may_have_ttl}"
        command = ["java", *DEFAULT_FLAGS, has_ttl, *self._arguments, *settings, MAIN_CLASS, str(config)]
        with ExitStack() as processes, (home / "output").open("wb") as output:
            with defer_preemption():  # also keeps the JVM from inheriting --max-memory
                java = subprocess.Popen(  # noqa: S603 - the user's own build and flags
                    command,
                    cwd=home,
                    env=build_java_environment(os.environ),
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    start_new_session=True,
                )
                processes.callback(_kill, java)
            started = time.monotonic()
            # After an uncaught error, the server's other threads may keep the JVM running.
            while java.poll() is None and not UNCAUGHT_ERROR.search(_read_output(home)):
                if (seconds := time.monotonic() - started) > timeout:
                    raise UsageError(
                        f"--jars: {self.name} did not load the disk of server {request.server} in {timeout} s",
                        hint="give it a larger heap, as with --jvm-flags=-Xmx8g",
                    )
                poll_deadline()
                report_progress(
                    f"ZooKeeper {self.release} is loading the disk of server {request.server}, {seconds:.0f} s"
                )
                time.sleep(POLL_SECONDS)
        if java.returncode != STARTED_STATUS:
            raise self._explain_failure(request, home, java.returncode)
        if request.is_intact:
            _require_buffer(request, _read_output(home))

    def _explain_failure(self, request: LoadRequest, home: Path, status: int) -> Exception:
        """Return `RejectedDiskError` only if the server has logged that its loader threw an exception."""
        _require_buffer(request, output := _read_output(home))
        trace, subject = output.partition(EXIT_MESSAGE)[2], f"the disk of server {request.server}"
        causes = [
            escape_unprintable(each.replace(f"{home}/", ""))
            for each in JAVA_EXCEPTION.findall(trace or output)
        ]
        if "OutOfMemoryError" in output:
            return UsageError(
                f"--jars: {self.name} ran out of memory while it loaded {subject}",
                hint="give it the servers' heap, as with --jvm-flags=-Xmx8g",
            )
        if causes and LOADER_FRAME in trace and not LOCAL_FAILURE.search(output):
            return RejectedDiskError(causes[0])
        lines = [*causes[-1:], *_read_end(home / "output").strip().splitlines(), f"java exited with {status}"]
        return UsageError(
            f"--jars: {self.name} failed before it had loaded {subject}: "
            + (describe_missing_class(output) or escape_unprintable(lines[0])),
            hint="check the JVM flags, and that the directory has all libraries, including one for logging",
        )


def _kill(java: subprocess.Popen[bytes]) -> None:
    """End the process, and the JVM too if ``java`` is a script that started it."""
    if java.poll() is None:
        os.killpg(java.pid, signal.SIGKILL)
    java.wait()


def _read_end(path: Path) -> str:
    with path.open("a+b") as file:
        file.seek(max(file.tell() - OUTPUT_BYTES, 0))
        return file.read().decode(errors="replace")


def _read_output(home: Path) -> str:
    return _read_end(home / "zookeeper.log") + _read_end(home / "output")


def _require_buffer(request: LoadRequest, output: str) -> None:
    if length := re.search(r"Unreasonable length = (\d+)", output):
        raise UsageError(
            f"--jars: the disk of server {request.server} has a record of {length[1]} bytes, above jute.maxbuffer",
            hint="pass the servers' own limit, as --jvm-flags=-Djute.maxbuffer=N",
        )


def _require_space(request: LoadRequest) -> int:
    """Return the size of the files. The new snapshot is taken to need as much again."""
    size = sum(file.size or file.progress.total for file in request.files)
    if (free := shutil.disk_usage(folder := tempfile.gettempdir()).free) < 2 * size:
        raise UsageError(
            f"--jars: loading the disk of server {request.server} needs {2 * size:,} bytes in {folder}, "
            f"which has {free:,}",
            hint="set TMPDIR to a folder with more space",
        )
    return size


def _copy_files(request: LoadRequest, home: Path) -> None:
    """Copy the files with the time 0, which tells them from the snapshot that the server writes."""
    data, logs = home / "data" / DATA_FOLDER, home / "datalog" / DATA_FOLDER
    for folder in (data, logs):
        folder.mkdir(parents=True)
    for file in request.files:
        # A server compresses no log, but a recording may.
        is_log = file.basename.startswith("log.")
        path = logs / file.basename.removesuffix(".gz") if is_log else data / file.basename
        with (file.open if is_log else file.open_stored or file.open)() as source, path.open("wb") as target:
            while chunk := source.read(CHUNK_SIZE):
                report_progress(f"copying {file.basename} of server {request.server}")
                target.write(chunk)
        os.utime(path, (0, 0))
