"""Model checking of unmodified kazoo code: kazoo's own recipes, their known failures, and invalid client code."""

from __future__ import annotations

import random
import re
import socket
import subprocess
import sys
import threading
from collections import defaultdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

import zabcheck
from zabcheck import ContractError, Limits, Options, UsageError
from zabcheck.checker.diagnostics import StopCause
from zabcheck.model_loader import load_model
from zabcheck.testing import exclusive
from zabcheck.testing.kazoo.model import build_kazoo_model
from zabcheck.testing.kazoo.process import KazooProcess

if TYPE_CHECKING:
    from zabcheck.checker import Answer, Id, Task

FILES = Path(__file__).parents[2] / "recipes" / "kazoo"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "losses", "expiries"),
    [
        ("lock", 0, 0),
        pytest.param("lock", 0, 1, marks=pytest.mark.long),
        pytest.param("lock_with_sync", 1, 0, marks=pytest.mark.long),
        ("election", 0, 0),
        ("barrier", 0, 0),
        pytest.param("double_barrier_watched", 0, 0, marks=pytest.mark.long),
        ("plain_queue", 0, 0),
        pytest.param("locking_queue", 0, 0, marks=pytest.mark.long),
        ("counter", 0, 0),
        pytest.param("party", 1, 0, marks=pytest.mark.long),
        pytest.param("shallow_party", 1, 0, marks=pytest.mark.long),
        pytest.param("data_watch", 1, 0, marks=pytest.mark.long),
        ("children_watch", 0, 0),
        pytest.param("tree_cache", 0, 0, marks=pytest.mark.long),
    ],
)
def test_kazoo_recipe_holds(file: str, losses: int, expiries: int) -> None:
    result = zabcheck.check(FILES / f"{file}.py", {"losses": losses, "expiries": expiries})
    assert (result.verdict, result.properties["AllReturn"].verdict) == ("holds", "reached")


@pytest.mark.slow
@pytest.mark.long_except("barrier-1-0-Deadlock-5")
@pytest.mark.parametrize(
    ("file", "losses", "expiries", "violated", "steps"),
    [
        # After a lost connection, the client does not find its own node and waits behind it.
        ("lock", 1, 0, "Deadlock", 18),
        # The client sets its watch on "ready" after others can already count it.
        ("double_barrier", 0, 0, "Deadlock", 30),
        # The watch is lost with the connection.
        ("barrier", 1, 0, "Deadlock", 5),
        ("locking_queue", 1, 0, "Deadlock", 31),
        # consume() raises instead of reporting that the item is lost.
        ("locking_queue", 0, 1, "NoFailure", 18),
        # A delete that succeeded is retried, which loses an item.
        ("plain_queue", 1, 0, "AsExpected", 13),
        # A write that succeeded is applied again.
        ("counter", 1, 0, "AsExpected", 14),
        # The client does not rejoin after its session expires.
        ("party", 0, 1, "NoFailure", 9),
        # A thread that pauses through a reconnection marks the dropped watch as established.
        ("children_watch", 0, 1, "Deadlock", 9),
        # The client uses a lease of an expired session.
        ("semaphore", 0, 1, "MutualExclusion", 32),
        # A new session loses its first connection, and the next server still lists the node of the expired session.
        ("lock_with_sync", 1, 1, "MutualExclusion", 15),
    ],
)
def test_kazoo_recipe_has_its_known_violation(
    file: str, losses: int, expiries: int, violated: str, steps: int
) -> None:
    result = zabcheck.check(FILES / f"{file}.py", {"losses": losses, "expiries": expiries})
    assert result.counterexample
    assert (result.counterexample.property, len(result.counterexample.steps)) == (violated, steps)


def no_lock(client: Any, me: str) -> None:
    with exclusive("the printer"):
        client.exists("/x")


def readers(client: Any, me: str) -> None:
    with exclusive("the file", shared=True):
        client.exists("/x")


def lost_wakeup(client: Any, me: str) -> None:
    """Clear the event after registering the watch that sets it."""
    if me == "c1":
        client.create("/go")
        return
    event = threading.Event()
    while not client.exists("/go", watch=lambda _: event.set()):
        event.clear()
        event.wait()


def two_threads(client: Any, me: str) -> None:
    """Increment a number from two threads without a lock."""

    def add() -> None:
        number = int(client.get(f"/{me}")[0])
        client.set(f"/{me}", b"%d" % (number + 1))

    client.create(f"/{me}", b"0")
    thread = threading.Thread(target=add)
    thread.start()
    add()
    thread.join()
    assert client.get(f"/{me}")[0] == b"2"


def two_writes_at_once(client: Any, me: str) -> None:
    """Pipeline two writes; the second may still be applied after the connection breaks."""
    if me == "c1":
        writes = [client.create_async("/a"), client.create_async("/b")]
        for write in writes:
            write.wait()
        assert not client.exists("/b") or writes[1].successful()


def asserts_in_a_callback(client: Any, me: str) -> None:
    @client.DataWatch("/x")  # type: ignore[untyped-decorator]
    def changed(data: bytes | None, _stat: Any) -> None:
        assert data is None

    client.ensure_path("/x")


def polls(client: Any, me: str) -> None:
    """Poll until another client has created a node."""
    if me == "c1":
        client.create("/x")
    while not client.exists("/x"):
        client.handler.sleep_func(1)


def lock_with_timeout(client: Any, me: str) -> None:
    lock = client.Lock("/lock", me)
    if lock.acquire(timeout=3):
        with exclusive("the printer"):
            pass
        lock.release()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("work", "violated"),
    [
        (no_lock, "MutualExclusion"),
        (readers, ""),
        (lost_wakeup, "Deadlock"),
        pytest.param(two_threads, "NoFailure", marks=pytest.mark.long),
        (asserts_in_a_callback, "NoFailure"),
        (polls, ""),
        pytest.param(lock_with_timeout, "", marks=pytest.mark.long),
    ],
)
def test_client_function_has_the_expected_verdict_in_both_engines(work: Any, violated: str) -> None:
    result = zabcheck.check(work, {"losses": 0, "expiries": 0})
    assert (result.counterexample.property if result.counterexample else "") == violated
    interpreted = zabcheck.check(work, {"losses": 0, "expiries": 0}, engine="interpreted")
    assert (interpreted.verdict, interpreted.distinct_states) == (result.verdict, result.distinct_states)


@pytest.mark.slow
def test_outstanding_write_may_be_applied_after_connection_loss() -> None:
    without_loss = zabcheck.check(two_writes_at_once, {"losses": 0, "expiries": 0})
    with_loss = zabcheck.check(two_writes_at_once, {"losses": 1, "expiries": 0})
    assert (without_loss.verdict, with_loss.properties["NoFailure"].verdict) == ("holds", "violated")


INVALID_CLIENTS = {
    "random": (3, "import random\ndef work(client, me):\n    client.create(str(random.random()))"),
    "clock": (2, "import time\ndef work(client, me):\n    return time.time()"),
    "nondeterministic": (
        4,
        (
            "import os\ndef work(client, me):\n    client.exists('/x')\n"
            "    client.create('/' + os.getrandom(9).hex())\n    client.exists('/y')"
        ),
    ),
    "endless": (
        3,
        "def work(client, me):\n    while True:\n        with client.Lock('/lock'):\n            pass",
    ),
    "unknown request": (2, "def work(client, me):\n    client.reconfig(None, '1', None)"),
    "failing setup": (1, "def before(client):\n    client.get('/x')\ndef work(client, me):\n    pass"),
    "two functions": (1, "def one(client, me):\n    pass\ndef two(client, me):\n    pass"),
    "wrong signature": (1, "def work(client):\n    pass"),
    "no request": (1, "def work(client, me):\n    pass"),
    "coroutine": (1, "async def work(client, me):\n    client.exists('/x')"),
    "generator": (1, "def work(client, me):\n    yield client.exists('/x')"),
    "returns the client": (1, "def work(client, me):\n    client.exists('/x')\n    return client"),
    "input": (2, "def work(client, me):\n    input('go on? ')"),
    "exit": (3, "import os\ndef work(client, me):\n    os._exit(1)"),
    "socket": (3, "import socket\ndef work(client, me):\n    socket.create_connection(('127.0.0.1', PORT))"),
    "subprocess": (3, "import subprocess\ndef work(client, me):\n    subprocess.run(['true'])"),
    "second client": (
        4,
        (
            "from kazoo.client import KazooClient\ndef work(client, me):\n    client.create('/x', ephemeral=True)\n"
            "    KazooClient('127.0.0.1:PORT').start()"
        ),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(("line", "source"), INVALID_CLIENTS.values(), ids=INVALID_CLIENTS)
def test_invalid_client_code_is_reported_with_its_line(
    line: int, source: str, tmp_path: Path, monkeypatch, golden
) -> None:
    monkeypatch.setattr("zabcheck.testing.kazoo.process.MAX_MESSAGES", 40)
    file = tmp_path / "mine.py"
    # If a connection attempt were not intercepted, it would reach only this listener.
    with socket.create_server(("127.0.0.1", 0)) as listener:
        file.write_text(source.replace("PORT", str(listener.getsockname()[1])))
        with pytest.raises((ContractError, UsageError)) as error:
            zabcheck.check(file)
    assert str(error.value).startswith(f"{file}:{line}: ")
    golden(re.sub(r"[0-9a-f]{18}", "<random>", str(error.value)))
    assert "\n" not in str(error.value)


@pytest.mark.slow
def test_mutual_exclusion_is_undecided_if_no_client_enters(golden: Any, tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text(
        "from zabcheck.testing import exclusive\ndef work(client, me):\n"
        "    if client.exists('/never'):\n        with exclusive('it'):\n            pass\n"
    )
    for options in (Options(), Options(properties=("MutualExclusion",))):
        result = zabcheck.check(file, {"losses": 0, "expiries": 0}, options)
        assert result.verdict == "incomplete"
        assert (result.stop_reason.cause, result.stop_reason.properties) == (
            StopCause.VACUOUS,
            ("MutualExclusion",),
        )
        golden(result.reason)


@pytest.mark.slow
def test_an_error_in_a_thread_is_a_failure(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text(
        "import threading\ndef work(client, me):\n    thread = threading.Thread(target=lambda: 1 / 0)\n"
        "    client.exists('/x')\n    thread.start()\n    thread.join()\n"
    )
    result = zabcheck.check(file, {"losses": 0, "expiries": 0})
    assert result.counterexample
    assert result.counterexample.property == "NoFailure"


@pytest.mark.slow
def test_after_receives_the_returned_values(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text(
        "def work(client, me):\n    client.exists('/x')\n    return [{me: {1}}]\n"
        "def after(client, results):\n    assert results == {me: [{me: {1}}] for me in ('c1', 'c2')}\n"
    )
    assert zabcheck.check(file, {"losses": 0, "expiries": 0}).verdict == "holds"


def test_selects_one_of_several_functions_by_name(tmp_path: Path, golden) -> None:
    file = tmp_path / "mine.py"
    file.write_text("def one(client, me):\n    pass\ndef two(client, me):\n    client.create('/x')\n")
    assert load_model(f"{file}:two").name == "two"
    with pytest.raises(UsageError) as raised:
        load_model(f"{file}:tow")
    golden(raised.value)


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize(("states", "samples"), [(500, 15), (1_500, 60)], ids=["small", "large"])
def test_tasks_with_the_same_hash_have_the_same_successor(monkeypatch, states, samples) -> None:
    """State merging is sound: a client's next step depends on its state hash, not on its history."""
    tasks_by_hash: dict[Any, dict[Any, Task]] = defaultdict(dict)
    answers: dict[Any, set[Answer]] = defaultdict(set)
    resume = KazooProcess.resume

    def recording_resume(self: KazooProcess, task: Task, answer: Answer, *arguments: Id) -> Task:
        after = resume(self, task, answer, *arguments)
        if not after.ended:
            tasks_by_hash[self, arguments, after.place][after.answers] = after
        answers[self, arguments, task.place].add(answer)
        return after

    monkeypatch.setattr(KazooProcess, "resume", recording_resume)
    for file in ("locking_queue", "double_barrier", "data_watch"):
        scope = {"losses": 1, "expiries": 1}
        zabcheck.check(FILES / f"{file}.py", scope, Options(limits=Limits(states=states)))
    rng = random.Random(1)
    merged = [key for key, tasks in tasks_by_hash.items() if len(tasks) > 1 and answers[key]]
    for process, arguments, state_hash in rng.sample(merged, samples):
        answer = min(answers[process, arguments, state_hash], key=repr)
        tasks = rng.sample(list(tasks_by_hash[process, arguments, state_hash].values()), 2)
        replay = process._replay  # noqa: SLF001 - resume() would return the memoized step
        successors = [replay(arguments, (*task.answers, answer), task.request) for task in tasks]
        assert successors[0] == successors[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    "work",
    [
        lost_wakeup,
        pytest.param(two_threads, marks=pytest.mark.long),
        pytest.param(lock_with_timeout, marks=pytest.mark.long),
    ],
)
def test_disabling_state_hashing_only_adds_states(work: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    scope = {"losses": 0, "expiries": 0}
    hashed = zabcheck.check(build_kazoo_model(work), scope)
    monkeypatch.setattr("zabcheck.testing.kazoo.state_hash.CAN_READ_FRAMES", False)
    unhashed = zabcheck.check(build_kazoo_model(work), scope)
    assert unhashed.verdict == hashed.verdict
    assert unhashed.distinct_states >= hashed.distinct_states
    if hashed.counterexample and unhashed.counterexample:
        assert len(unhashed.counterexample.steps) == len(hashed.counterexample.steps)


def test_exclusive_is_a_no_op_without_dependencies_outside_a_check() -> None:
    program = "import sys; from zabcheck.testing import exclusive\nwith exclusive('x'): pass\n"
    program += (
        "sys.exit(any(name in sys.modules for name in ('kazoo', 'greenlet', 'pytest', 'zabcheck.checker')))"
    )
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0
