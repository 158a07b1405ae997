"""The Python environment of checked kazoo code: module state, clocks, UUIDs, random numbers, logging and pools."""

from __future__ import annotations

import logging
import sys
import threading
import time
from datetime import UTC, datetime
from textwrap import dedent, indent
from typing import TYPE_CHECKING, Any

import pytest

import zabcheck
from zabcheck import ContractError, Options
from zabcheck.testing.kazoo import frame_stack, patches

if TYPE_CHECKING:
    from pathlib import Path

PRELUDE = """\
import collections, dataclasses, datetime, functools, itertools, json, logging, os, queue, random
import secrets, threading, time, uuid
from concurrent.futures import ThreadPoolExecutor, as_completed
from kazoo.exceptions import NodeExistsError
"""


def check(directory: Path, body: str, setup: str = "", clients: int = 1, **scope: int) -> Any:
    """Check a client that runs ``body``, in a module that starts with ``setup``."""
    file = directory / "program.py"
    body = indent(dedent(body).strip() + "\nclient.exists('/end')\n", "    ")
    file.write_text(f"{PRELUDE}{dedent(setup)}\ndef work(client, me):\n{body}")
    scope = {"clients": clients, "losses": 0, "expiries": 0, **scope}
    return zabcheck.check(file, scope, Options(cache=False), engine="interpreted")


def get_violation(result: Any) -> str:
    assert result.verdict in ("holds", "violated")
    return result.counterexample.property if result.counterexample else ""


# name: (definition, statement that stores `x`, expression that loads it)
STORES = {
    "global": ("seen = None\ndef put(x):\n    global seen\n    seen = x", "put(x)", "seen"),
    "new global": ("", "globals()['fresh'] = x", "fresh"),
    "list": ("seen = []", "seen.append(x)", "seen[0]"),
    "computed name": (
        "import sys\nseen = []\nself = sys.modules[__name__]",
        "getattr(self, 'SEEN'.lower()).append(x)",
        "getattr(self, 'SEEN'.lower())[0]",
    ),
    "dict key": ("seen = {'old': 1}", "seen[x] = seen.pop('old')", "next(iter(seen))"),
    "set in a tuple": ("seen = (set(),)", "seen[0].add(x)", "min(seen[0])"),
    "class attribute": ("class A:\n    seen = None", "A.seen = x", "A.seen"),
    "slot": ("class A:\n    __slots__ = ('seen',)\na = A()", "a.seen = x", "a.seen"),
    "default argument": ("def get(seen=[]):\n    return seen", "get().append(x)", "get()[0]"),
    "function attribute": ("def f():\n    pass", "f.seen = x", "f.seen"),
    "closure": (
        (
            "def make(seen=None):\n    def put(x):\n        nonlocal seen\n        seen = x\n"
            "    return put, lambda: seen\nput, get = make()"
        ),
        "put(x)",
        "get()",
    ),
    "cache": ("@functools.lru_cache\ndef get():\n    return []", "get().append(x)", "get()[0]"),
    "queue": ("seen = queue.Queue()", "seen.put(x)", "seen.get()"),
    "thread-local": ("local = threading.local()", "local.seen = x", "local.seen"),
    "client": ("", "client.seen = x", "client.seen"),
    "client class": ("", "type(client).seen = x", "client.seen"),
    "handler": ("", "client.handler.seen = x", "client.handler.seen"),
    "local class": ("", "class A: seen = x", "A.seen"),
}


@pytest.mark.slow
@pytest.mark.parametrize(("setup", "store", "load"), STORES.values(), ids=STORES)
def test_stored_value_is_state_and_is_private_to_a_run(
    setup: str, store: str, load: str, tmp_path: Path
) -> None:
    """Two runs differ only in the stored value. Merging them, or sharing the store, loses one of the results."""
    body = f"x = random.choice([1, 2])\n{store}\nx = None\nclient.exists('/a')\nassert {load} in "
    verdicts = [check(tmp_path, body + allowed, setup).verdict for allowed in ("[1]", "[2]", "[1, 2]")]
    assert verdicts == ["violated", "violated", "holds"]


@pytest.mark.slow
def test_clients_do_not_share_an_imported_module(tmp_path: Path) -> None:
    (tmp_path / "eager_registry.py").write_text("names = []")
    (tmp_path / "lazy_registry.py").write_text("from time import time\nnames = []")
    body = """
        eager_registry.names.append(me)
        client.exists('/a')
        import lazy_registry
        lazy_registry.names.append(me)
        client.exists('/b')
        assert eager_registry.names == lazy_registry.names == [me]
    """
    assert check(tmp_path, body, "import eager_registry", clients=2).verdict == "holds"
    eager, lazy = sys.modules.pop("eager_registry"), sys.modules.pop("lazy_registry")
    assert (eager.names, lazy.names, lazy.time) == ([], [], time.time)


WAIT_FOR_NODE = """
    deadline = time.monotonic() + 600
    while not client.exists('/never'):
        if time.monotonic() > deadline:
            break
        time.sleep(0.1)
"""

# name: (violated property, body[, setup])
PROGRAMS = {
    "deadline passes": ("NoFailure", "t = time.time()\nassert time.time() < t + 3600"),
    "deadline does not pass": ("NoFailure", "t = time.time()\nassert time.time() > t + 0.001"),
    "time does not go back": (
        "",
        "t = time.time()\nif time.time() - t > 5:\n    client.exists('/a')\n    assert time.time() > t + 4",
    ),
    "sleeps add up": ("", "t = time.time()\ntime.sleep(1)\ntime.sleep(2)\nassert time.time() - t >= 3"),
    "sleeps add up to no more": (
        "NoFailure",
        "t = time.time()\ntime.sleep(1)\nassert time.time() - t >= 1.1",
    ),
    "timeout takes its time": (
        "",
        "end = time.time() + 9\nthreading.Event().wait(end - time.time())\nassert time.time() >= end",
    ),
    "negative sleep": ("NoFailure", "end = time.time() + 9\ntime.sleep(end - time.time())"),
    "polling reaches its deadline": ("", WAIT_FOR_NODE),
    "every iteration can be in time": (
        "NoFailure",
        (
            "end = time.time() + 9\nfor _ in range(6):\n    if time.time() > end:\n        return client.exists('/a')"
            "\nassert False"
        ),
    ),
    "spin lock with a deadline": (
        "",
        """
        client.create('/lock')
        end = time.time() + 600
        while time.time() < end:
            try:
                client.create('/lock')
            except NodeExistsError:
                time.sleep(random.uniform(0.1, 0.2))
        """,
    ),
    "two readings in one second": ("NoFailure", "first = int(time.time())\nassert int(time.time()) > first"),
    "two readings in different seconds": ("NoFailure", "assert int(time.time()) == int(time.time())"),
    "whole seconds do not go back": (
        "",
        (
            "first = int(time.time())\nassert int(time.time()) >= first\ntime.sleep(2)\n"
            "assert int(float(time.time())) - first >= 2"
        ),
    ),
    "polling in whole seconds": (
        "",
        "end = int(time.time()) + 600\nwhile int(time.time()) < end:\n    time.sleep(1)",
    ),
    "random index": ("NoFailure", "assert 'abc'[int(random.random() * 3)] != 'b'"),
    "datetime deadline": (
        "NoFailure",
        "end = now() + datetime.timedelta(hours=1)\nassert now() < end",
        "now = datetime.datetime.now",
    ),
    "datetime arithmetic": (
        "",
        """
        start = datetime.datetime.now(datetime.UTC)
        time.sleep(60)
        elapsed = datetime.datetime.fromtimestamp(time.time(), datetime.UTC) - start
        assert elapsed > datetime.timedelta(seconds=59) and elapsed.total_seconds() > 59
        assert start > datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
        """,
    ),
    "timestamp that is only written": (
        "",
        """
        record = {'at': time.time(), 'ms': int(time.time() * 1000), 'on': datetime.datetime.now().isoformat()}
        client.create('/a', json.dumps(record).encode())
        print(f'{time.time() - record["at"]:.2f}', '%d' % time.time(), time.strftime('%Y-%m-%d'))
        """,
    ),
    "clock in a default argument": (
        "NoFailure",
        "assert -read() + read() < 5",
        "def read(clock=time.monotonic):\n    return clock()",
    ),
    "clock in a class": ("NoFailure", "assert -A().now() + A.now() < 5", "class A:\n    now = time.time"),
    "clock in a dataclass": (
        "NoFailure",
        "assert -A().at + A().at < 5",
        "@dataclasses.dataclass\nclass A:\n    at: float = dataclasses.field(default_factory=time.time)",
    ),
    "retry deadline": (
        "NoFailure",
        """
        from kazoo.retry import ForceRetryError, KazooRetry, RetryFailedError
        errors = [ForceRetryError]
        def attempt():
            if errors:
                raise errors.pop()
        try:
            KazooRetry(max_tries=-1, deadline=60)(attempt)
        except RetryFailedError:
            assert False
        """,
    ),
    "retry ends at its deadline": (
        "",
        """
        def attempt():
            raise ForceRetryError
        client.exists('/')
        KazooRetry(max_tries=-1, deadline=600)(attempt)
        """,
        "from kazoo.retry import ForceRetryError, KazooRetry",
    ),
    "two UUIDs descend": ("NoFailure", "assert uuid4() < uuid4()", "from uuid import uuid4"),
    "two UUIDs ascend": ("NoFailure", "assert uuid.uuid4().hex > uuid.uuid4().hex"),
    "third UUID in between": ("NoFailure", "a, b, c = (uuid.uuid4() for _ in 'abc')\nassert not a < c < b"),
    "third UUID first": ("NoFailure", "a, b, c = (uuid.uuid4() for _ in 'abc')\nassert not c < a < b"),
    "UUIDs are well-formed": (
        "",
        """
        ids = [uuid.uuid4() for _ in range(6)]
        assert all(uuid.UUID(one.hex) == one and one.version == 4 for one in ids)
        assert len({one.hex[:4] for one in ids}) == len({one.hex[-6:] for one in ids}) == 6
        """,
    ),
    "rare random number": ("NoFailure", "assert random.random() > 0.0001"),
    "range of a random number": (
        "",
        "assert 2 <= random.uniform(2, 3) <= 3 and random.randint(1, 3) in (1, 2, 3)",
    ),
    "shuffle": (
        "NoFailure",
        "x = [1, 2, 3]\nshuffle(x)\nassert x != [3, 1, 2]",
        "from random import shuffle",
    ),
    "seeded generator": ("", "assert random.Random(1).random() == random.Random(1).random()"),
    "counter created at import": (
        "",
        "client.exists('/a')\nassert next(ids) == 5",
        "ids = itertools.count(5)",
    ),
    "queue times out": (
        "NoFailure",
        "q = queue.Queue()\nclient.exists_async('/a').rawlink(q.put)\nq.get(timeout=5)",
    ),
    "queue is polled with a timeout": (
        "",
        """
        q = queue.Queue()
        client.exists_async('/a').rawlink(q.put)
        while True:
            try:
                q.get(timeout=1)
                break
            except queue.Empty:
                pass
        """,
    ),
    "queue blocks": ("Deadlock", "queue.SimpleQueue().get()"),
    "bounded queue": (
        "",
        """
        q = queue.Queue(1)
        threading.Thread(target=lambda: [q.put(n) for n in range(3)]).start()
        assert [q.get() for _ in range(3)] == [0, 1, 2]
        """,
    ),
    "pool with one worker": (
        "",
        """
        with ThreadPoolExecutor(1) as pool:
            names = pool.map(lambda _: client.create('/n', sequence=True), range(2))
        assert next(names) < next(names)
        """,
    ),
    "pool with two workers": (
        "NoFailure",
        """
        futures = [pool.submit(client.create, '/n', sequence=True) for _ in range(2)]
        assert len(list(as_completed(futures))) == 2
        assert futures[0].result() < futures[1].result()
        """,
        "pool = ThreadPoolExecutor(2)",
    ),
    "pool keeps an exception": ("", "assert ThreadPoolExecutor().submit(client.get, '/a').exception()"),
    "lock created at import": (
        "",
        """
        def add():
            with lock:
                client.set('/n', client.get('/n')[0] + b'x')
            done.release()
        client.create('/n')
        threading.Thread(target=add).start()
        add()
        done.acquire(), done.acquire()
        assert client.get('/n')[0] == b'xx'
        """,
        "lock = threading.Lock()\ndone = threading.Semaphore(0)",
    ),
    "event created at import": ("Deadlock", "wait()", "wait = threading.Event().wait"),
    "thread identity": (
        "",
        """
        local, seen = threading.local(), []
        local.value = 1
        def run():
            seen.extend([hasattr(local, 'value'), threading.current_thread(), threading.get_ident()])
        ident = threading.get_ident()
        (thread := threading.Thread(target=run)).start()
        thread.join()
        assert seen == [False, thread, thread.ident] and thread.ident != ident
        """,
    ),
}


@pytest.mark.slow
@pytest.mark.long_cases("queue is polled with a timeout", "pool with two workers")
@pytest.mark.parametrize("program", PROGRAMS.values(), ids=PROGRAMS)
def test_program_has_the_expected_verdict(program: tuple[str, ...], tmp_path: Path) -> None:
    violated, *source = program
    result = check(tmp_path, *source)  # type: ignore[arg-type]
    assert get_violation(result) == violated
    if violated == "NoFailure":
        assert any(name in str(result) for name in ("AssertionError", "Empty", "must be non-negative"))


@pytest.mark.slow
@pytest.mark.parametrize("first", ["c1", "c2"])
def test_uuids_of_two_clients_sort_either_way(first: str, tmp_path: Path) -> None:
    setup = "def after(client, results):\n    names = client.get_children('/jobs')\n    assert "
    setup += f"len({{name[:8] for name in names}}) < 2 or min(names).endswith('{first}')"
    body = "client.create(f'/jobs/{uuid.uuid4()}{me}', makepath=True)"
    assert get_violation(check(tmp_path, body, setup, clients=2)) == "AsExpected"


@pytest.mark.slow
def test_polling_loop_has_finitely_many_states(tmp_path: Path) -> None:
    """The loop keeps a logger and a clock reading, and calls a builtin around its request."""
    body = """
        log, start = logging.getLogger('waiter'), time.time()
        client.create('/members/' + me, makepath=True)
        while len(client.get_children('/members')) < 2:
            log.info(f'waiting for {time.time() - start:.1f} s')
            time.sleep(0.1)
    """
    assert check(tmp_path, body, clients=2).verdict == "holds"


# name: (part of the message, the one line of the body or of the setup that is rejected)
REJECTED = {
    "integer time": ("clock reading is converted", "list(map(int, [time.time()]))"),
    "time bucket": ("clock reading is used in nonlinear", "time.time() // 60"),
    "hour": ("clock reading is split", "datetime.datetime.now().hour"),
    "today": ("clock reading is split", "datetime.date.today()"),
    "local time": ("clock reading is split", "time.localtime()"),
    "time in a name": ("name contains a clock reading", "client.create(f'/{time.time()}')"),
    "stored time": (
        "from a znode is converted",
        "int(client.get(client.create('/a', b'%d' % time.time()))[0])",
    ),
    "math": ("passed to math.sqrt()", "math.sqrt(random.random())"),
    "shared buffer": ("StringIO that was created outside", "buffer.write(me)"),
    "CPU clock": ("time.process_time()", "time.process_time()"),
    "process pool": ("multiprocessing", "__import__('multiprocessing').Pool(1)"),
    "time as bytes": ("clock reading is used in", "int(time.time()).to_bytes(8)"),
    "wide range": ("more than 16 outcomes", "random.choice([*range(17)])"),
    "distribution": ("random.paretovariate()", "random.paretovariate(1)"),
    "unseeded": ("without a fixed seed", "random.Random()"),
    "secrets": ("secrets", "secrets.token_hex()"),
    "file": ("file cannot be changed", "open(__file__ + '.out', 'w')"),
    "environment": ("environment variables", "os.environ['ZABCHECK_TEST'] = me"),
    "shared iterator": ("iterator that was created outside", "next(shared)"),
}


@pytest.mark.parametrize(("message", "body"), REJECTED.values(), ids=REJECTED)
def test_unexplorable_code_is_rejected_at_its_line(message: str, body: str, tmp_path: Path) -> None:
    with pytest.raises(ContractError) as raised:
        check(tmp_path, body, "import io, math; shared, buffer = iter([1, 2]), io.StringIO()")
    assert message in str(raised.value)
    assert raised.value.where == f"{tmp_path / 'program.py'}:7"


def test_rejects_an_identity_that_is_drawn_at_import(tmp_path: Path) -> None:
    with pytest.raises(ContractError, match=r"program.py:5: 'NODE' is computed from uuid4\(\) at import"):
        check(tmp_path, "client.create('/' + NODE)", "NODE = str(uuid.uuid4())")


def test_endless_polling_names_the_object_that_prevents_merging(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("zabcheck.testing.kazoo.process.MAX_MESSAGES", 5)
    body = "view = memoryview(b'')\nwhile not client.exists('/go'):\n    len(view)"
    with pytest.raises(ContractError, match="not merged because it keeps an instance of memoryview"):
        check(tmp_path, body)


def test_check_leaves_the_interpreter_unchanged(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(logging.root, "handlers", [])
    body = (
        "logging.info('x')\nlogging.getLogger().addHandler(logging.StreamHandler())\nlock.acquire()\nsleep(1)"
    )
    assert check(tmp_path, body, "from time import sleep\nlock = threading.Lock()").verdict == "holds"
    module = sys.modules["zabcheck_user_model_program"]
    assert (module.sleep, type(module.lock), module.lock.locked()) == (
        time.sleep,
        type(threading.Lock()),
        False,
    )
    assert (logging.root.handlers, type(datetime.now(UTC)), type(time.time())) == ([], datetime, float)


def test_reads_the_value_stack_of_a_calling_frame() -> None:
    def read_caller() -> list[Any]:
        frame = sys._getframe(1)  # noqa: SLF001
        return frame_stack.read_stack_at(frame, frame_stack.get_position(frame))

    first, second = object(), object()
    *_, stack = [first, second, read_caller()]
    assert stack == [first, second]


def test_pass_says_when_state_merging_is_off(monkeypatch: pytest.MonkeyPatch) -> None:
    assert not any("merging is off" in sentence for sentence in patches.list_assumptions())
    monkeypatch.setattr("zabcheck.testing.kazoo.state_hash.CAN_READ_FRAMES", False)
    assert any("merging is off" in sentence for sentence in patches.list_assumptions())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "verdict"), [("client.exists('/')", "holds"), ("client.get('/x')", "violated")]
)
def test_the_safety_of_an_endless_loop_is_decided(statement, verdict, tmp_path):
    file = tmp_path / "loop.py"
    file.write_text(f"def work(client, me):\n    while True:\n        {statement}\n")
    result = zabcheck.check(file, {"losses": 0, "expiries": 0}, Options(liveness=False, cache=False))
    assert result.verdict == verdict
