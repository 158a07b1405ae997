"""Processes, threads and event loops on virtual time.

Every thread is a greenlet. It runs until it blocks, and time advances only while all threads are blocked. All choices
come from one seeded generator, so a run is a function of its seed.
"""

import asyncio
from collections import deque
from concurrent import futures
from heapq import heappop, heappush
from itertools import count
from random import Random

from greenlet import getcurrent, greenlet

from zabcheck.checker.dsl.primitives import set_step_context

START_TIME = 1.8e9
"""The wall clock at virtual time 0, in seconds since 1970."""
STEP = 1e-6
"""Seconds that reading the wall clock or polling takes, so that time never stands still."""
MAX_DELAY_FACTOR = 30


class Scheduler:
    def __init__(self, seed):
        self.random, self.now = Random(seed), 0.0
        self._events, self._order = [], count()

    def call_later(self, delay, function, *args):
        heappush(self._events, (self.now + delay, next(self._order), function, args))

    def run_until(self, is_done):
        while not is_done():
            time, _, function, args = heappop(self._events)
            self.now = max(self.now, time)
            function(*args)

    def draw_delay(self, mean):
        """Return a delay of about ``mean`` seconds. One in twenty is much longer."""
        factor = self.random.expovariate(1) * (20 if self.random.random() < 0.05 else 1)
        return mean * min(factor, MAX_DELAY_FACTOR)

    def read_wall_clock(self):
        self.now += STEP
        return START_TIME + self.now


class Process:
    """Threads that are paused and killed together. A killed thread does not even run its ``finally`` blocks."""

    def __init__(self, machine):
        self.machine, self.scheduler = machine, machine.scheduler
        self.is_alive, self.paused_until = True, 0.0
        self.threads, self.locks = [], []
        self.loop = EventLoop(self)
        self._boot_time = -self.scheduler.random.uniform(0, 1000)

    def read_monotonic_clock(self):
        return self.scheduler.now - self._boot_time


class Thread(greenlet):
    def __init__(self, process, function):
        super().__init__(function)
        self.process, self._scheduler = process, process.scheduler
        self._turn = 0  # identifies one call of `block`, so that its timeout cannot end a later one
        process.threads.append(self)
        self._scheduler.call_later(0, self._start)

    def _start(self):
        self.parent = getcurrent()
        self._resume(0)

    def _resume(self, turn):
        if turn == self._turn and self.process.is_alive:
            if (pause := self.process.paused_until - self._scheduler.now) > 0:
                self._scheduler.call_later(pause + STEP, self._resume, turn)
            else:
                self._turn += 1
                self.switch()

    def wake(self, delay=0.0):
        self._scheduler.call_later(delay, self._resume, self._turn)

    def block(self, timeout=None):
        """Let other threads run until `wake` is called or the timeout expires."""
        if timeout is not None:
            self.wake(timeout)
        # The running loop and task, and the context of the model's assertions, are shared by all greenlets.
        step_context = set_step_context(None)
        loop = asyncio._get_running_loop()
        if task := loop and asyncio.current_task(loop):
            asyncio._leave_task(loop, task)
        asyncio._set_running_loop(None)
        self.parent.switch()
        set_step_context(step_context)
        asyncio._set_running_loop(loop)
        if task:
            asyncio._enter_task(loop, task)


def get_process():
    """Return the process whose code is running, or ``None`` in the scheduler."""
    return getattr(getcurrent(), "process", None)


def call_outside(function, *args):
    """Call a function on behalf of no process, so that its system calls are not simulated."""
    return greenlet(function).switch(*args)


class EventLoop(asyncio.BaseEventLoop):
    """asyncio's event loop, with the simulation's clock and sockets."""

    def __init__(self, process):
        super().__init__()
        self._process, self._selector, self._waiting_thread = process, self, None

    def time(self):
        return self._process.read_monotonic_clock()

    def select(self, timeout):
        self._process.scheduler.now += STEP
        if timeout != 0:
            thread = self._waiting_thread = getcurrent()
            thread.block(timeout)
            self._waiting_thread = None

    def _process_events(self, _):
        pass

    def _write_to_self(self):
        if thread := self._waiting_thread:
            self._waiting_thread = None
            thread.wake()

    async def create_server(self, factory, host, port, **_):
        return self._process.machine.network.listen(self._process, factory, port)

    async def create_connection(self, factory, host, port, **_):
        return await self._process.machine.network.connect(self._process, factory, port)


class Future(futures.Future):
    """A future that blocks only the simulated thread."""

    def _wait(self):
        if not self.done():
            thread = getcurrent()
            self.add_done_callback(lambda _: thread.wake())
            while not self.done():
                thread.block()

    def result(self, timeout=None):
        self._wait()
        return super().result()

    def exception(self, timeout=None):
        self._wait()
        return super().exception()


class ThreadPool:
    """Replaces `ThreadPoolExecutor`."""

    def __init__(self, max_workers, thread_name_prefix=""):
        self._jobs, self._idle, self._unfinished = deque(), [], {}
        for _ in range(max_workers):
            Thread(get_process(), self._work)

    def submit(self, function, *args, **kwargs):
        future = Future()
        self._jobs.append((future, function, args, kwargs))
        self._unfinished[future] = None
        future.add_done_callback(self._unfinished.pop)
        if self._idle:
            self._idle.pop().wake(get_process().scheduler.draw_delay(5e-5))
        return future

    def shutdown(self):
        for future in tuple(self._unfinished):
            future._wait()

    def _work(self):
        while True:
            while not self._jobs:
                self._idle.append(getcurrent())
                getcurrent().block()
            future, function, args, kwargs = self._jobs.popleft()
            if future.set_running_or_notify_cancel():
                try:
                    result = function(*args, **kwargs)
                except Exception as error:  # noqa: BLE001 - the future holds it
                    future.set_exception(error)
                else:
                    future.set_result(result)
