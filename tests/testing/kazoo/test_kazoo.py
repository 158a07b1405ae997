"""Code for kazoo, unchanged, as clients of the model: what holds of kazoo's own recipes, and what is known to fail."""

from __future__ import annotations

import random
import subprocess
import sys
import threading
from collections import defaultdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

import zabcheck
from zabcheck import ContractError, Limits, Options, UsageError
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
        ("lock", 0, 1),
        ("lock_with_sync", 1, 0),
        pytest.param("lock_with_sync", 1, 1, marks=pytest.mark.slow),
        ("read_write_lock", 0, 0),
        ("semaphore", 0, 0),
        ("election", 0, 0),
        ("barrier", 0, 0),
        ("double_barrier_watched", 0, 0),
        ("plain_queue", 0, 0),
        ("locking_queue", 0, 0),
        ("counter", 0, 0),
        ("party", 1, 0),
        ("shallow_party", 1, 0),
        ("data_watch", 1, 0),
        ("children_watch", 0, 1),
        ("tree_cache", 0, 0),
        pytest.param("tree_cache", 1, 0, marks=pytest.mark.slow),
    ],
)
def test_holds(file: str, losses: int, expiries: int) -> None:
    result = zabcheck.check(FILES / f"{file}.py", {"losses": losses, "expiries": expiries})
    assert (result.verdict, result.properties["AllReturn"].verdict) == ("holds", "reached")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "losses", "expiries", "violated", "steps"),
    [
        (
            "lock",
            1,
            0,
            "Deadlock",
            15,
        ),  # after a lost connection it does not find its node, and waits for itself
        ("double_barrier", 0, 0, "Deadlock", 22),  # it watches for "ready" after others can count it
        ("barrier", 1, 0, "Deadlock", 3),  # the watch is gone with the connection
        ("locking_queue", 1, 0, "Deadlock", 19),  # as above: it waits beside an item
        (
            "locking_queue",
            0,
            1,
            "NoFailure",
            13,
        ),  # consume() raises where it should say that the item is lost
        ("plain_queue", 1, 0, "AsExpected", 12),  # a delete that had happened is tried again: an item is lost
        ("counter", 1, 0, "AsExpected", 13),  # a write that had happened is done again
        ("party", 0, 1, "NoFailure", 8),  # nobody joins again after the end of a session
        pytest.param(
            "semaphore", 0, 1, "MutualExclusion", 33, marks=pytest.mark.slow
        ),  # a lease of an ended session
    ],
)
def test_known_to_fail(file: str, losses: int, expiries: int, violated: str, steps: int) -> None:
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
    """An event is cleared after the watch is set that sets it."""
    if me == "c1":
        client.create("/go")
        return
    event = threading.Event()
    while not client.exists("/go", watch=lambda _: event.set()):
        event.clear()
        event.wait()


def two_threads(client: Any, me: str) -> None:
    """Two threads of a client read a number and write it, without a lock."""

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
    """Of two writes under way when a connection breaks, the second may still happen."""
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
    """A loop that ends when another client has done something."""
    if me == "c1":
        client.create("/x")
    while not client.exists("/x"):
        client.handler.sleep_func(1)


def impatient(client: Any, me: str) -> None:
    lock = client.Lock("/lock", me)
    if lock.acquire(timeout=3):
        with exclusive("the printer"):
            pass
        lock.release()


@pytest.mark.parametrize(
    ("work", "violated"),
    [
        (no_lock, "MutualExclusion"),
        (readers, ""),
        (lost_wakeup, "Deadlock"),
        (two_threads, "NoFailure"),
        (asserts_in_a_callback, "NoFailure"),
        (polls, ""),
        (impatient, ""),
    ],
)
def test_functions(work: Any, violated: str) -> None:
    result = zabcheck.check(work, {"losses": 0, "expiries": 0})
    assert (result.counterexample.property if result.counterexample else "") == violated
    plain = zabcheck.check(work, {"losses": 0, "expiries": 0}, engine="interpreted")
    assert (plain.verdict, plain.distinct_states) == (result.verdict, result.distinct_states)


def test_what_was_under_way_may_still_happen() -> None:
    whole = zabcheck.check(two_writes_at_once, {"losses": 0, "expiries": 0})
    broken = zabcheck.check(two_writes_at_once, {"losses": 1, "expiries": 0})
    assert (whole.verdict, broken.properties["NoFailure"].verdict) == ("holds", "violated")


MISTAKES = {
    "import random\ndef work(client, me):\n    client.create(str(random.random()))": ":3: random.random",
    "import time\ndef work(client, me):\n    return time.time()": ":3: time.time",
    "import os\ndef work(client, me):\n    client.exists('/x')\n    client.create('/' + os.urandom(9).hex())\n"
    "    client.exists('/y')": ":4: work does not do the same",
    "def work(client, me):\n    while True:\n        with client.Lock('/lock'):\n            pass": ":3: work still",
    "def work(client, me):\n    client.get_acls('/')": ":2: the model does not know the request GetACL",
    "def work(client, me):\n    client.exists('/x')\n    return client.exists('/').created": ":3: the time at which",
    "def before(client):\n    client.get('/x')\ndef work(client, me):\n    pass": ":1: before does not come to its end",
    "def one(client, me):\n    pass\ndef two(client, me):\n    pass": ":1: several functions take",
    "def work(client):\n    pass": ":1: there is no model in this file",
    "def work(client, me):\n    pass": ":1: work asks ZooKeeper for nothing",
    "async def work(client, me):\n    client.exists('/x')": ":1: work is async or yields",
    "def work(client, me):\n    yield client.exists('/x')": ":1: work is async or yields",
    "def work(client, me):\n    client.exists('/x')\n    return client": ":1: work returns a KazooClient",
    "def work(client, me):\n    input('go on? ')": ":2: input() waits for a person",
    "import sys\ndef work(client, me):\n    sys.exit(1)": ":3: sys.exit() ends the process",
    "import socket\ndef work(client, me):\n    socket.create_connection(('localhost', 1))": ":3: a socket reaches",
    "import subprocess\ndef work(client, me):\n    subprocess.run(['true'])": ":3: a process would be started",
    "from kazoo.client import KazooClient\ndef work(client, me):\n    KazooClient().start()": ":3: a client of its own",
}


@pytest.mark.slow
@pytest.mark.parametrize("source", MISTAKES)
def test_mistakes_have_a_line(source: str, tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text(source)
    with pytest.raises((ContractError, UsageError)) as error:
        zabcheck.check(file)
    assert str(error.value).startswith(f"{file}{MISTAKES[source]}")
    assert "\n" not in str(error.value)


def test_a_block_that_nobody_enters_is_not_decided(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text(
        "from zabcheck.testing import exclusive\ndef work(client, me):\n"
        "    if client.exists('/never'):\n        with exclusive('it'):\n            pass\n"
    )
    for options in (Options(), Options(properties=("MutualExclusion",))):
        result = zabcheck.check(file, {"losses": 0, "expiries": 0}, options)
        assert result.verdict == "incomplete"
        assert result.reason.startswith("MutualExclusion is not decided: no client ever gets into")


def test_an_error_in_a_thread_is_a_failure(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text(
        "import threading\ndef work(client, me):\n    thread = threading.Thread(target=lambda: 1 / 0)\n"
        "    client.exists('/x')\n    thread.start()\n    thread.join()\n"
    )
    result = zabcheck.check(file, {"losses": 0, "expiries": 0})
    assert result.counterexample
    assert result.counterexample.property == "NoFailure"


def test_after_is_given_whatever_data_was_returned(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text(
        "def work(client, me):\n    client.exists('/x')\n    return [{me: {1}}]\n"
        "def after(client, results):\n    assert results == {me: [{me: {1}}] for me in ('c1', 'c2')}\n"
    )
    assert zabcheck.check(file, {"losses": 0, "expiries": 0}).verdict == "holds"


def test_one_function_of_several(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text("def one(client, me):\n    pass\ndef two(client, me):\n    client.create('/x')\n")
    assert load_model(f"{file}:two").name == "two"
    with pytest.raises(UsageError, match="no function tow"):
        load_model(f"{file}:tow")


@pytest.mark.slow
def test_two_runs_with_one_picture_go_on_alike(monkeypatch: pytest.MonkeyPatch) -> None:
    """However a client has got somewhere, what it does next depends on the picture of it alone."""
    ways: dict[Any, dict[Any, Task]] = defaultdict(dict)
    answers: dict[Any, set[Answer]] = defaultdict(set)
    resume = KazooProcess.resume

    def noted(self: KazooProcess, task: Task, answer: Answer, *arguments: Id) -> Task:
        after = resume(self, task, answer, *arguments)
        if not after.ended:
            ways[self, arguments, after.place][after.answers] = after
        answers[self, arguments, task.place].add(answer)
        return after

    monkeypatch.setattr(KazooProcess, "resume", noted)
    for file in ("locking_queue", "double_barrier", "data_watch"):
        scope = {"losses": 1, "expiries": 1}
        zabcheck.check(FILES / f"{file}.py", scope, Options(limits=Limits(states=1500)))
    chance = random.Random(1)
    several = [key for key, tasks in ways.items() if len(tasks) > 1 and answers[key]]
    for code, arguments, place in chance.sample(several, 60):
        answer = min(answers[code, arguments, place], key=repr)
        tasks = chance.sample(list(ways[code, arguments, place].values()), 2)
        play = code._replay  # noqa: SLF001 - resume() would know the answer
        nexts = [play(arguments, (*task.answers, answer), task.request) for task in tasks]
        assert nexts[0] == nexts[1]


@pytest.mark.slow
@pytest.mark.parametrize("work", [lost_wakeup, two_threads, impatient])
def test_without_pictures_there_are_only_more_states(work: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    scope = {"losses": 0, "expiries": 0}
    seen = zabcheck.check(build_kazoo_model(work), scope)
    monkeypatch.setattr("zabcheck.testing.kazoo.state_hash.CAN_READ_FRAMES", False)
    unseen = zabcheck.check(build_kazoo_model(work), scope)
    assert unseen.verdict == seen.verdict
    assert unseen.distinct_states >= seen.distinct_states
    if seen.counterexample and unseen.counterexample:
        assert len(unseen.counterexample.steps) == len(seen.counterexample.steps)


def test_exclusive_does_nothing_elsewhere_and_needs_nothing() -> None:
    loads = "import sys; from zabcheck.testing import exclusive\nwith exclusive('x'): pass\n"
    loads += (
        "sys.exit(any(name in sys.modules for name in ('kazoo', 'greenlet', 'pytest', 'zabcheck.checker')))"
    )
    assert subprocess.run([sys.executable, "-c", loads], check=False).returncode == 0
