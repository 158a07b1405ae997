"""The terminal of an ensemble that runs: changes are printed, and orders are taken at a prompt."""

from __future__ import annotations

import asyncio
import signal
import sys
from contextlib import suppress
from shlex import quote
from typing import TYPE_CHECKING, ParamSpec, TypeVar

from zabcheck.checker.errors import UsageError
from zabcheck.cli.ensemble.control_socket import serve_commands
from zabcheck.cli.ensemble.shell_commands import execute_command, format_status_table, list_completions
from zabcheck.cli.exit_status import print_error, print_stderr
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable

    from zabcheck.cli.ensemble.workload import WorkloadRunner
    from zabcheck.implementation.local.ensemble import LocalEnsemble, ServerState

P = ParamSpec("P")
T = TypeVar("T")
POLL_INTERVAL = 0.5
"""Seconds between two looks."""


class EnsembleShell:
    """One thing at a time is done with the ensemble, so that looks and orders do not meet."""

    def __init__(self, ensemble: LocalEnsemble, *, quiet: bool) -> None:
        self._ensemble = ensemble
        self._quiet = quiet
        self._has_prompt = not quiet and all(
            stream is not None and stream.isatty() for stream in (sys.stdin, sys.stderr)
        )
        self._lock = asyncio.Lock()
        self._stopping = asyncio.Event()
        self._states: list[ServerState] = []
        self._last_printed: dict[int, tuple[str, str | None, int, str | None]] = {}
        """by server, the state that was told last"""
        self._last_error = ""
        """the last error that the prompt has told"""
        self._has_had_leader = False

    async def run(self, orders: socket.socket, play: WorkloadRunner | None = None) -> None:
        """Run the ensemble until ``quit``, Ctrl-C or SIGTERM, or until clients have run a recipe on it."""
        loop = asyncio.get_running_loop()
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.add_signal_handler(number, self._stopping.set)
        try:
            await self._call_locked(self._ensemble.start)
            self._log(f"all that the servers write is in {self._ensemble.layout.folder}")
            self._log(f"clients connect to {self._ensemble.hosts}")
            self._log(f"{'help lists the orders; ' if self._has_prompt else ''}Ctrl-C stops the ensemble")
            async with serve_commands(orders, self._execute):
                await self._run_tasks(play)
        finally:
            await self._call_locked(self._ensemble.stop)
        self._log(
            f"stopped; zabcheck validate {quote(str(self._ensemble.layout.folder))} judges what they did"
        )

    def _log(self, what: str) -> None:
        if not self._quiet:
            print_stderr(f"zabcheck: {what}")

    async def _run_tasks(self, play: WorkloadRunner | None) -> None:
        tasks = [asyncio.create_task(self._poll_until_stopped())]
        if play:
            tasks.append(asyncio.create_task(self._run_workload(play)))
        if self._has_prompt:
            tasks.append(asyncio.create_task(self._run_prompt()))
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        self._stopping.set()
        for task in tasks[1:]:
            task.cancel()
        for outcome in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(outcome, Exception):
                raise outcome

    async def _run_workload(self, play: WorkloadRunner) -> None:
        """Let clients run a recipe in a thread of their own, which gives orders; they end before the servers do."""
        loop = asyncio.get_running_loop()

        def give(order: str) -> str:
            self._log(order)
            return asyncio.run_coroutine_threadsafe(self._execute(order), loop).result()

        folder = self._ensemble.layout.folder
        running = asyncio.create_task(asyncio.to_thread(play.run, self._ensemble.hosts, folder, give))
        try:
            await asyncio.shield(running)
        except asyncio.CancelledError:
            play.stop()
            await running

    async def _execute(self, line: str) -> str:
        """Carry out an order, to its end even if nobody waits for it any more."""
        if line.split() == ["quit"]:
            self._stopping.set()
            return ""
        return await asyncio.shield(self._call_locked(execute_command, self._ensemble, line))

    async def _call_locked(self, do: Callable[P, T], *args: P.args, **options: P.kwargs) -> T:
        """Do something with the ensemble, and nothing else meanwhile."""
        async with self._lock:
            return await asyncio.to_thread(do, *args, **options)

    async def _poll_until_stopped(self) -> None:
        """Look again and again, and say what has changed."""
        while not self._stopping.is_set():
            await self._poll_servers()
            with suppress(TimeoutError):
                await asyncio.wait_for(self._stopping.wait(), POLL_INTERVAL)

    async def _poll_servers(self) -> None:
        """Look at the servers, and say what has changed since the last look."""
        if not (folder := self._ensemble.layout.folder).exists():
            raise ServerError(f"{folder} is gone, and so the ensemble ends")
        self._states = await self._call_locked(self._ensemble.states)
        self._require_quorum()
        for state in self._states:
            what = (state.process, state.role, state.epoch or 0, state.reason)
            if self._last_printed.get(state.sid) == what:
                continue
            self._last_printed[state.sid] = what
            if not state.reason:
                self._log(f"server {state.sid}: {_format_state(state)}")
            elif state.reason not in self._last_error:
                print_error(
                    f"server {state.sid} is down: {state.reason}; order `start {state.sid}` to try again"
                )

    def _require_quorum(self) -> None:
        """Give up if there has been no leader yet, and too few servers could start for one."""
        self._has_had_leader = self._has_had_leader or any(state.role == "leader" for state in self._states)
        failed = {state.sid: state.reason for state in self._states if state.reason}
        if failed and not self._has_had_leader and not self._ensemble.layout.has_quorum(without=failed):
            reasons = "; ".join(f"server {sid}: {reason}" for sid, reason in failed.items())
            raise ServerError(f"too few servers could start for a quorum: {reasons}")

    async def _run_prompt(self) -> None:
        """Take orders from the terminal, with what each server is below."""
        from prompt_toolkit import PromptSession
        from prompt_toolkit.completion import DynamicCompleter, WordCompleter
        from prompt_toolkit.output import create_output
        from prompt_toolkit.patch_stdout import patch_stdout

        def typed() -> str:
            return session.default_buffer.document.text_before_cursor

        session: PromptSession[str] = PromptSession(
            "zabcheck> ",
            output=create_output(sys.stderr),
            completer=DynamicCompleter(
                lambda: WordCompleter(list_completions(self._ensemble.layout.sids, typed()))
            ),
            bottom_toolbar=lambda: "\n".join(format_status_table(self._states, self._ensemble.cuts)),
            refresh_interval=POLL_INTERVAL,
        )
        with patch_stdout():
            while not self._stopping.is_set():
                try:
                    line = await session.prompt_async(handle_sigint=False)
                except (EOFError, KeyboardInterrupt):
                    return
                try:
                    if said := line.strip() and await self._execute(line):
                        print_stderr(said)
                except UsageError as error:
                    self._last_error = str(error)
                    print_error(self._last_error)


def _format_state(state: ServerState) -> str:
    role = state.role or ("no leader yet" if state.process == "running" else state.process)
    return f"{role}, epoch {state.epoch or 0}" + (f", zxid {state.zxid}" if state.zxid else "")
