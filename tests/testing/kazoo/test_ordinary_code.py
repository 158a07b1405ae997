"""Idioms of applications: listeners that lock, random delays, exits and logging."""

from __future__ import annotations

import itertools
import operator
import random

import pytest

from tests.testing.kazoo.test_environment import check, get_violation
from zabcheck import ContractError

LISTEN = """\
import sys
from kazoo.client import KazooClient
from zabcheck.testing import exclusive
mutex, states = threading.Lock(), []
def listener(state):
    with mutex:
        states.append(state)
"""

# name: (violated property, body)
LISTENERS = {
    "brief wait": (
        "",
        "client.add_listener(listener)\nwith mutex:\n    time.sleep(0.001)\nclient.retry(client.exists, '/a')",
    ),
    "states arrive in order": (
        "",
        """
        client.add_listener(listener)
        with mutex, exclusive('it'):
            time.sleep(1)
        client.retry(client.exists, '/a')
        assert states[:2] in ([], ['SUSPENDED'], ['SUSPENDED', 'CONNECTED'], ['SUSPENDED', 'LOST'])
        """,
    ),
    "the holder misses a state": (
        "NoFailure",
        "client.add_listener(listener)\nwith mutex:\n    time.sleep(1)\n    assert states or client.connected",
    ),
    "mutex is held across a request": (
        "Deadlock",
        "client.add_listener(listener)\nwith mutex:\n    client.retry(client.exists, '/a')",
    ),
    "mutex is held across a request with a timeout": (
        "",
        "client.add_listener(listener)\nwith mutex:\n    client.exists_async('/a').wait(1)",
    ),
    "listener waits for a response": ("Deadlock", "client.add_listener(lambda _: client.exists('/a'))"),
    "listener waits forever": ("Deadlock", "client.add_listener(lambda _: threading.Event().wait())"),
    "listener times out": ("", "client.add_listener(lambda _: threading.Event().wait(1))"),
    "listener polls": (
        "",
        """
        def poll(_):
            while not states:
                time.sleep(1)
        client.add_listener(poll)
        time.sleep(1)
        states.append('ready')
        """,
    ),
    "mutex is held across start()": (
        "",
        """
        client = KazooClient('127.0.0.1:1', read_only=True)
        client.add_listener(listener)
        with mutex:
            client.start()
        client.retry(client.exists, '/a')
        assert states[0] == 'CONNECTED'
        """,
    ),
    "mutex is held across stop()": (
        "Deadlock",
        "client.add_listener(listener)\nwith mutex:\n    client.stop()",
    ),
    "listener exits": ("NoFailure", "client.add_listener(lambda _: sys.exit(0))"),
}


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["losses", "expiries"])
@pytest.mark.parametrize(("violated", "body"), LISTENERS.values(), ids=LISTENERS)
def test_a_listener_blocks_only_the_connection_thread(violated, body, fault, tmp_path):
    result = check(tmp_path, body, LISTEN, request_timeouts=0, **{fault: 1})
    assert get_violation(result) == violated
    if violated == "Deadlock":
        assert "in a state listener at" in str(result)


# name: (violated property, body)
PROGRAMS = {
    "read-only client": (
        "",
        (
            "from kazoo.client import KazooClient\nclient = KazooClient('127.0.0.1:1', read_only=True)\n"
            "client.start()\nclient.create('/a')"
        ),
    ),
    "delays": (
        "",
        """
        time.sleep(random.randint(0, 500) / 1000 + random.randint(0, 500) // 10)
        time.sleep(min(2 + random.randrange(0, 1000, 10) * 0.001, 2.5) + random.random())
        time.sleep(int(random.random() * 500) + random.choice(range(100)) + random.getrandbits(8))
        time.sleep(round(random.uniform(0.1, 0.5), 2) + random.expovariate(2) + random.triangular(1, 2))
        time.sleep(max(0, random.gauss(1, 0.1)))
        threading.Event().wait(float(random.randint(0, 500)) / 1000)
        """,
    ),
    "polling with jitter": (
        "",
        "end = time.time() + 9\nwhile time.time() < end:\n    time.sleep(random.randint(1, 500) / 1000)",
    ),
    "delay takes its least time": (
        "",
        "t = time.time()\ntime.sleep(random.randint(100, 500))\nassert time.time() - t >= 100",
    ),
    "delay may be short": (
        "NoFailure",
        "t = time.time()\ntime.sleep(random.randint(100, 500))\nassert time.time() - t >= 101",
    ),
    "delay in a timedelta may be short": (
        "NoFailure",
        (
            "t = time.time()\ntime.sleep(datetime.timedelta(milliseconds=random.randint(0, 500)).total_seconds())\n"
            "assert time.time() - t >= 1"
        ),
    ),
    "negative delay": ("NoFailure", "time.sleep(random.randint(-1, 500))"),
    "draw is zero": ("NoFailure", "assert random.randint(0, 500)"),
    "draw is state": (
        "NoFailure",
        "n = random.randint(0, 500)\nn < 100\nclient.exists('/a')\nassert n != 400",
    ),
    "exit": ("", "client.exists('/a')\nsys.exit(0)\nassert False"),
    "exit without a status": ("", "client.exists('/a')\nexit()\nassert False"),
    "exit runs cleanup": ("NoFailure", "try:\n    sys.exit()\nfinally:\n    client.delete('/a')"),
    "exit with an error": ("NoFailure", "sys.exit(1)"),
    "exit with a message": ("NoFailure", "raise SystemExit('')"),
    "exit in a thread": ("", "threading.Thread(target=sys.exit, args=[0]).start()"),
    "exit in a thread with an error": ("NoFailure", "threading.Thread(target=sys.exit, args=[1]).start()"),
    "exit in a pool": ("NoFailure", "ThreadPoolExecutor().submit(sys.exit, 1).result()"),
    "logged time of day": (
        "",
        """
        print(f'[{datetime.datetime.now():%H:%M:%S}] starting', time.strftime('%H:%M', time.localtime()))
        prefix = datetime.datetime.now().strftime('%H:%M:%S')
        logging.info('%s done', prefix + ':')
        """,
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(("violated", "body"), PROGRAMS.values(), ids=PROGRAMS)
def test_program_has_the_expected_verdict(violated, body, tmp_path):
    assert get_violation(check(tmp_path, body, "import sys")) == violated


def test_a_client_that_exits_normally_has_the_result_none(tmp_path):
    setup = "import sys\ndef after(client, results):\n    assert results != {'c1': None}"
    assert get_violation(check(tmp_path, "client.exists('/a')\nsys.exit(0)", setup)) == "AsExpected"


@pytest.mark.parametrize(
    "body",
    [
        "random.randint(0, 500) == random.randint(0, 500)",
        "random.randint(0, 500) in {0, 1}",
        "random.randint(0, 500) % 2",
        "int(random.random() * 500) == 7",
        "range(random.randint(0, 500))",
        "client.create(f'/{random.randint(0, 500)}')",
        "hour = time.strftime('%H'); print(hour); assert hour != '03'",
    ],
)
def test_an_unexplored_use_of_a_draw_or_a_time_is_refused(body, tmp_path):
    with pytest.raises(ContractError, match=r"program.py:7: .*a (random number|clock reading)"):
        check(tmp_path, body)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_comparisons_of_a_wide_draw_agree_with_enumeration(seed, tmp_path):
    rng = random.Random(seed)
    values = range(start := rng.randint(-9, 9), start + 60 * (step := rng.choice([1, 3, -2])), step)
    pivot = rng.choice([values[0], values[-1], rng.choice(values)])
    relations = [operator.lt, operator.le, operator.eq, operator.ne, operator.ge, operator.gt]
    scales = [rng.choice([1, -1, 2, 0.5]) for _ in range(3)]
    tests = [(rng.choice(relations), scale, (pivot + rng.randint(-2, 2)) * scale) for scale in scales]
    outcomes = {tuple(relation(n * scale, limit) for relation, scale, limit in tests) for n in values}
    text = ", ".join(
        f"operator.{relation.__name__}(n * {scale}, {limit})" for relation, scale, limit in tests
    )
    body = f"n = random.randrange({values.start}, {values.stop}, {step})\nassert ({text})"
    assert get_violation(check(tmp_path, f"{body} in {outcomes}", "import operator")) == ""
    for outcome in itertools.islice(sorted(outcomes), 3):
        assert get_violation(check(tmp_path, f"{body} != {outcome}", "import operator")) == "NoFailure"


@pytest.mark.slow
def test_loguru_is_turned_off(tmp_path):
    loguru = pytest.importorskip("loguru")
    handlers = dict(loguru.logger._core.handlers)  # noqa: SLF001
    body = f"""
        logger.remove()
        logger.add({str(tmp_path / "app.log")!r}, rotation='1 day')
        logger.level('AUDIT', no=25)
        log = logger.bind(client=me)
        client.create('/members/' + me, makepath=True)
        while len(client.get_children('/members')) < 2:
            log.info('waiting since {{}}', time.time())
            time.sleep(1)
    """
    assert get_violation(check(tmp_path, body, "from loguru import logger", clients=2)) == ""
    assert (loguru.logger._core.handlers, list(tmp_path.glob("*.log"))) == (handlers, [])  # noqa: SLF001
    swallowed = "from loguru import logger\nwith logger.catch():\n    assert client.exists('/a')"
    assert get_violation(check(tmp_path, swallowed)) == "NoFailure"


@pytest.mark.slow
def test_counterexample_shows_the_thread_that_stores_a_stale_value(tmp_path):
    setup = """
        class Config:
            value = b''
            def refresh(self, client):
                self.value = client.get('/conf', watch=lambda _: self.refresh(client))[0]
        def before(client):
            client.create('/conf', b'old')
    """
    body = """
        if me == 'c1':
            return client.set('/conf', b'new').version
        (config := Config()).refresh(client)
        while config.value != b'new':
            time.sleep(1)
    """
    result = check(tmp_path, body, setup, clients=2, request_timeouts=0)
    assert get_violation(result) == "EverybodyDone"
    summary = " ".join(str(result).split())
    new, old = (summary.index(f"which sets self.value = b'{x}' (program.py:9)") for x in ("new", "old"))
    assert new < old
