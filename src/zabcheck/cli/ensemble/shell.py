"""The interactive shell of ``zabcheck run``."""

import asyncio
import sys
from collections.abc import Callable
from contextlib import suppress
from shlex import quote
from typing import TYPE_CHECKING

lazy from prompt_toolkit import PromptSession
lazy from prompt_toolkit.completion import DynamicCompleter, WordCompleter
lazy from prompt_toolkit.output import create_output
lazy from prompt_toolkit.patch_stdout import patch_stdout

from zabcheck.checker.errors import UsageError
from zabcheck.cli.ensemble.control_socket import serve_commands
from zabcheck.cli.ensemble.shell_commands import execute_command, format_status_table, list_completions
from zabcheck.cli.exit_status import print_error, print_stderr
from zabcheck.cli.signals import stop_loop_on_signal
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    import socket

    from zabcheck.cli.ensemble.workload import Workload
    from zabcheck.implementation.local.ensemble import LocalEnsemble, ServerState

# Seconds.
POLL_INTERVAL = 0.5


class EnsembleShell:
    """Supervisor of a local ensemble, which prints server state changes and executes shell commands.

    `LocalEnsemble` calls block, so they run in a worker thread. A lock serializes polling and commands.
    """

    def __init__(self, ensemble: LocalEnsemble, *, quiet: bool) -> None:
        self._ensemble = ensemble
        self._quiet = quiet
        self._has_prompt = not quiet and all(
            stream is not None and stream.isatty() for stream in (sys.stdin, sys.stderr)
        )
        self._lock = asyncio.Lock()
        self._stopping = asyncio.Event()
        self._states: list[ServerState] = []
        # (process, role, epoch, failure reason) by sid.
        self._last_printed: dict[int, tuple[str, str | None, int, str | None]] = {}
        # Printed at the prompt already, so polling must not repeat it.
        self._last_error = ""
        self._has_had_leader = False

    async def run(self, control_socket: socket.socket, workload: Workload | None = None) -> None:
        """Start the ensemble, and stop it on ``quit``, Ctrl-C, SIGTERM or the end of ``workload``."""
        stop_loop_on_signal(self._stopping.set, self._kill_servers)
        try:
            await self._call_locked(self._ensemble.start)
            self._log(f"ensemble directory: {self._ensemble.layout.folder}")
            self._log(f"connect string: {self._ensemble.hosts}")
            self._log(f"{'type `help` for commands; ' if self._has_prompt else ''}press Ctrl-C to stop")
            async with serve_commands(control_socket, self._execute):
                await self._run_tasks(workload)
        finally:
            await self._call_locked(self._ensemble.stop)
        folder = quote(str(self._ensemble.layout.folder))
        self._log(f"stopped; check the recording with `zabcheck validate {folder}`")

    def _kill_servers(self) -> None:
        """Kill the servers, which would outlive this process. The ensemble's lock may be held, so it is not taken."""
        for sid in self._ensemble.layout.sids:
            with suppress(KeyError):  # another thread is stopping the same server
                self._ensemble.kill(sid)

    def _log(self, message: str) -> None:
        if not self._quiet:
            print_stderr(f"zabcheck: {message}")

    async def _run_tasks(self, workload: Workload | None) -> None:
        """Run the poller, the workload and the prompt concurrently until the first of them finishes."""
        tasks = [asyncio.create_task(self._poll_until_stopped())]
        if workload:
            tasks.append(asyncio.create_task(self._run_workload(workload)))
        if self._has_prompt:
            tasks.append(asyncio.create_task(self._run_prompt()))
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        self._stopping.set()
        for task in tasks[1:]:
            task.cancel()
        for outcome in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(outcome, Exception):
                raise outcome

    async def _run_workload(self, workload: Workload) -> None:
        """Run the workload in a thread. If cancelled, wait for it, so that clients stop before the servers."""
        loop = asyncio.get_running_loop()

        def execute(command: str) -> str:
            self._log(f"fault injection: {command}")
            return asyncio.run_coroutine_threadsafe(self._execute(command), loop).result()

        folder = self._ensemble.layout.folder
        running = asyncio.create_task(asyncio.to_thread(workload.run, self._ensemble.hosts, folder, execute))
        try:
            await asyncio.shield(running)
        except asyncio.CancelledError:
            workload.stop()
            await running

    async def _execute(self, line: str) -> str:
        """Execute one shell command and return its output. The command completes even if the caller is cancelled."""
        if line.split() == ["quit"]:
            self._stopping.set()
            return ""
        return await asyncio.shield(self._call_locked(execute_command, self._ensemble, line))

    async def _call_locked[**P, T](self, function: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Call a blocking ensemble operation in a worker thread while holding the lock."""
        async with self._lock:
            return await asyncio.to_thread(function, *args, **kwargs)

    async def _poll_until_stopped(self) -> None:
        """Poll the servers every `POLL_INTERVAL` until the shell stops."""
        while not self._stopping.is_set():
            await self._poll_servers()
            with suppress(TimeoutError):
                await asyncio.wait_for(self._stopping.wait(), POLL_INTERVAL)

    async def _poll_servers(self) -> None:
        """Read the state of every server and print the changes since the previous poll."""
        if not (folder := self._ensemble.layout.folder).exists():
            raise ServerError(f"the ensemble stopped because its directory {folder} was removed")
        self._states = await self._call_locked(self._ensemble.states)
        self._require_quorum()
        for state in self._states:
            summary = (state.process, state.role, state.epoch or 0, state.reason)
            if self._last_printed.get(state.sid) == summary:
                continue
            self._last_printed[state.sid] = summary
            if not state.reason:
                self._log(f"server {state.sid}: {_format_state(state)}")
            elif state.reason not in self._last_error:
                print_error(
                    f"server {state.sid} is down: {state.reason}",
                    hint=f"retry with the command `start {state.sid}`",
                )

    def _require_quorum(self) -> None:
        """Raise a `ServerError` if there has never been a leader and too few servers started to form a quorum."""
        self._has_had_leader = self._has_had_leader or any(state.role == "leader" for state in self._states)
        failed = {state.sid: state.reason for state in self._states if state.reason}
        if failed and not self._has_had_leader and not self._ensemble.layout.has_quorum(without=failed):
            reasons = "; ".join(f"server {sid}: {reason}" for sid, reason in failed.items())
            raise ServerError(f"too few servers started to form a quorum: {reasons}")

    async def _run_prompt(self) -> None:
        """Read and execute commands at a prompt, with the server status table as its toolbar."""

        def get_typed_text() -> str:
            return session.default_buffer.document.text_before_cursor

        session: PromptSession[str] = PromptSession(
            "zabcheck> ",
            output=create_output(sys.stderr),
            completer=DynamicCompleter(
                lambda: WordCompleter(list_completions(self._ensemble.layout.sids, get_typed_text()))
            ),
            bottom_toolbar=lambda: "\n".join(format_status_table(self._states, self._ensemble.cuts)),
            refresh_interval=POLL_INTERVAL,
        )
        with patch_stdout():
            while not self._stopping.is_set():
                try:
                    line = await session.prompt_async(handle_sigint=False)
                except EOFError, KeyboardInterrupt:
                    return
                try:
                    if output := line.strip() and await self._execute(line):
                        for output_line in output.split("\n"):
                            print_stderr(output_line)
                except UsageError as error:
                    self._last_error = str(error)
                    print_error(error.message, error.hint)


def _format_state(state: ServerState) -> str:
    role = state.role or ("not serving" if state.process == "running" else state.process)
    return f"{role}, epoch {state.epoch or 0}" + (f", zxid {state.zxid}" if state.zxid else "")
