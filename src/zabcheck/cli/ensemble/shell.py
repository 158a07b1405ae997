"""The terminal of an ensemble that runs: changes are printed, and orders are taken at a prompt."""

from __future__ import annotations

import asyncio
import signal
import sys
from contextlib import suppress
from shlex import quote
from typing import TYPE_CHECKING, ParamSpec, TypeVar

from zabcheck.checker.errors import UsageError
from zabcheck.cli.ensemble.control_socket import listening
from zabcheck.cli.ensemble.shell_commands import next_words, obey, table
from zabcheck.cli.exit_status import complain, tell
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable

    from zabcheck.cli.ensemble.workload import Play
    from zabcheck.implementation.local.ensemble import LocalEnsemble, ServerState

P = ParamSpec("P")
T = TypeVar("T")
EVERY = 0.5
"""Seconds between two looks."""


class Desk:
    """One thing at a time is done with the ensemble, so that looks and orders do not meet."""

    def __init__(self, ensemble: LocalEnsemble, *, quiet: bool) -> None:
        self._ensemble = ensemble
        self._quiet = quiet
        self._has_prompt = not quiet and all(
            stream is not None and stream.isatty() for stream in (sys.stdin, sys.stderr)
        )
        self._busy = asyncio.Lock()
        self._over = asyncio.Event()
        self._states: list[ServerState] = []
        self._shown: dict[int, tuple[str, str | None, int, str | None]] = {}
        """by server, the state that was told last"""
        self._complaint = ""
        """the last error that the prompt has told"""
        self._has_led = False

    async def attend(self, orders: socket.socket, play: Play | None = None) -> None:
        """Run the ensemble until ``quit``, Ctrl-C or SIGTERM, or until clients have run a recipe on it."""
        loop = asyncio.get_running_loop()
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.add_signal_handler(number, self._over.set)
        try:
            await self._alone(self._ensemble.start)
            self._say(f"all that the servers write is in {self._ensemble.layout.folder}")
            self._say(f"clients connect to {self._ensemble.hosts}")
            self._say(f"{'help lists the orders; ' if self._has_prompt else ''}Ctrl-C stops the ensemble")
            async with listening(orders, self._obey):
                await self._sit(play)
        finally:
            await self._alone(self._ensemble.stop)
        self._say(
            f"stopped; zabcheck validate {quote(str(self._ensemble.layout.folder))} judges what they did"
        )

    def _say(self, what: str) -> None:
        if not self._quiet:
            tell(f"zabcheck: {what}")

    async def _sit(self, play: Play | None) -> None:
        tasks = [asyncio.create_task(self._watch())]
        if play:
            tasks.append(asyncio.create_task(self._let(play)))
        if self._has_prompt:
            tasks.append(asyncio.create_task(self._prompt()))
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        self._over.set()
        for task in tasks[1:]:
            task.cancel()
        for outcome in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(outcome, Exception):
                raise outcome

    async def _let(self, play: Play) -> None:
        """Let clients run a recipe in a thread of their own, which gives orders; they end before the servers do."""
        loop = asyncio.get_running_loop()

        def give(order: str) -> str:
            self._say(order)
            return asyncio.run_coroutine_threadsafe(self._obey(order), loop).result()

        folder = self._ensemble.layout.folder
        running = asyncio.create_task(asyncio.to_thread(play.run, self._ensemble.hosts, folder, give))
        try:
            await asyncio.shield(running)
        except asyncio.CancelledError:
            play.stop()
            await running

    async def _obey(self, line: str) -> str:
        """Carry out an order, to its end even if nobody waits for it any more."""
        if line.split() == ["quit"]:
            self._over.set()
            return ""
        return await asyncio.shield(self._alone(obey, self._ensemble, line))

    async def _alone(self, do: Callable[P, T], *args: P.args, **options: P.kwargs) -> T:
        """Do something with the ensemble, and nothing else meanwhile."""
        async with self._busy:
            return await asyncio.to_thread(do, *args, **options)

    async def _watch(self) -> None:
        """Look again and again, and say what has changed."""
        while not self._over.is_set():
            await self._look()
            with suppress(TimeoutError):
                await asyncio.wait_for(self._over.wait(), EVERY)

    async def _look(self) -> None:
        """Look at the servers, and say what has changed since the last look."""
        if not (folder := self._ensemble.layout.folder).exists():
            raise ServerError(f"{folder} is gone, and so the ensemble ends")
        self._states = await self._alone(self._ensemble.states)
        self._require_quorum()
        for state in self._states:
            what = (state.process, state.role, state.epoch or 0, state.reason)
            if self._shown.get(state.sid) == what:
                continue
            self._shown[state.sid] = what
            if not state.reason:
                self._say(f"server {state.sid}: {_words(state)}")
            elif state.reason not in self._complaint:
                complain(
                    f"server {state.sid} is down: {state.reason}; order `start {state.sid}` to try again"
                )

    def _require_quorum(self) -> None:
        """Give up if there has been no leader yet, and too few servers could start for one."""
        self._has_led = self._has_led or any(state.role == "leader" for state in self._states)
        failed = {state.sid: state.reason for state in self._states if state.reason}
        if failed and not self._has_led and not self._ensemble.layout.has_quorum(without=failed):
            reasons = "; ".join(f"server {sid}: {reason}" for sid, reason in failed.items())
            raise ServerError(f"too few servers could start for a quorum: {reasons}")

    async def _prompt(self) -> None:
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
                lambda: WordCompleter(next_words(self._ensemble.layout.sids, typed()))
            ),
            bottom_toolbar=lambda: "\n".join(table(self._states, self._ensemble.cuts)),
            refresh_interval=EVERY,
        )
        with patch_stdout():
            while not self._over.is_set():
                try:
                    line = await session.prompt_async(handle_sigint=False)
                except (EOFError, KeyboardInterrupt):
                    return
                try:
                    if said := line.strip() and await self._obey(line):
                        tell(said)
                except UsageError as error:
                    self._complaint = str(error)
                    complain(self._complaint)


def _words(state: ServerState) -> str:
    role = state.role or ("no leader yet" if state.process == "running" else state.process)
    return f"{role}, epoch {state.epoch or 0}" + (f", zxid {state.zxid}" if state.zxid else "")
