"""hash() and id(), which differ between real processes although all clients run in one."""

from __future__ import annotations

import os
import subprocess
import sys
from textwrap import dedent

import pytest

from tests.testing.kazoo.test_environment import check
from zabcheck import ContractError

CLASSES = """
import dataclasses, datetime, decimal, enum, ipaddress, pathlib, uuid
@dataclasses.dataclass(frozen=True)
class Job:
    key: object
class Cached:
    def __init__(self, key):
        self.key, self.other = key, None
        self._hash = hash(key) ^ 31 * hash('salt')
    def __hash__(self):
        return self._hash
    def __eq__(self, other):
        return hash(self) == hash(other)
class Reduced(Job):
    def __hash__(self):
        return hash(self.key) % 1000003
class Delegating(Job):
    def __hash__(self):
        return self.key.__hash__()
    def __eq__(self, other):
        return self.__hash__() == other.__hash__()
CACHED = Cached('a')
Color = enum.Enum('Color', 'RED')
"""
VALUES = [
    *("'a'", "b'a'", "(1, ('a',))", "frozenset({'a'})", "Job('a')", "Job((Job('a'), 1))", "Cached(1)"),
    *(
        "Reduced('a')",
        "Delegating('a')",
        "CACHED",
        "Color.RED",
        "pathlib.PurePath('a')",
        "datetime.date(2020, 1, 1)",
    ),
    *(
        "ipaddress.ip_address(1)",
        "7",
        "1.5",
        "''",
        "(1, (2, True))",
        "frozenset({1})",
        "Job(1)",
        "Reduced(1)",
    ),
    *("uuid.UUID(int=5)", "decimal.Decimal(3)", "range(3)", "datetime.timedelta(1)"),
]


@pytest.mark.slow
def test_a_hash_is_refused_exactly_if_real_processes_disagree_on_it(tmp_path):
    program = f"{CLASSES}\nprint(*map(hash, [{', '.join(VALUES)}]))"
    first, second = (
        subprocess.check_output(
            [sys.executable, "-c", program], env={**os.environ, "PYTHONHASHSEED": seed}
        ).split()
        for seed in "12"
    )

    def is_refused(value):
        try:
            assert check(tmp_path, f"client.create('/' + str(hash({value}) % 2))", CLASSES).verdict == "holds"
        except ContractError as error:
            assert "differs between processes" in str(error)  # noqa: PT017
            return True
        return False

    disagreed = [value for value, a, b in zip(VALUES, first, second, strict=True) if a != b]
    assert list(filter(is_refused, VALUES)) == disagreed


# name: (body, setup). The last line with "hash" or "id(" is the one that is reported.
REFUSED = {
    "partition": ("if hash('alpha') % 2 == int(me[1:]) - 1:\n    client.create('/alpha')", ""),
    "absolute value": ("'ab'[abs(hash(me)) % 2]", ""),
    "mask": ("(hash(me) & 0xFFFFFFFFFFFF) >> 47", ""),
    "sign": ("hash(me) > 0", ""),
    "map": ("[n & 1 for n in map(hash, ['a'])]", ""),
    "pool": ("next(ThreadPoolExecutor().map(hash, ['a'])) % 2", ""),
    "order": ("sorted('ab', key=hash)", ""),
    "rendezvous": ("max('ab', key=lambda node: hash((node, 'job')))", ""),
    "alias": ("hash_of(me) % 2", "hash_of = hash"),
    "name": ("client.create(f'/{hash(me)}')", ""),
    "last digit": ("str(hash(me))[-1]", ""),
    "percent": ("client.create('/%x' % hash(me))", ""),
    "json": ("client.create('/a', json.dumps(hash(me)).encode())", ""),
    "default hash": ("hash(object()) % 3", ""),
    "id": ("id(shared) // 16 % 2", "shared = []"),
    "id in a name": ("client.create(f'/{id(shared)}')", "shared = []"),
    "method": ("me.__hash__() % 2", ""),
    "unbound method": ("list(map(str.__hash__, [me]))", ""),
    "import": ("OWNERS[me]", "OWNERS = {name: hash(name) % 2 for name in ('c1', 'c2')}"),
    "default argument": ("get()", "def get(n=hash('a')):\n    return n"),
    "function at import": ("N", "def shard(name):\n    return hash(name) % 2\nN = shard('a')"),
    "method at import": (
        "ring.slots",
        (
            "class Ring:\n    def __init__(self):\n        self.add('a')\n    def add(self, name):\n"
            "        self.slots = [hash(name) % 8]\nring = Ring()"
        ),
    ),
    "decorator": ("N", "N = []\ndef job(f):\n    N.append(hash(f.__name__) % 2)\n@job\ndef one(): pass"),
    "decorator with arguments": (
        "N",
        "N = []\ndef job(x):\n    def add(f):\n        N.append(hash(x))\n    return add\n@job('a')\ndef f():0",
    ),
    "local object at import": (
        "N",
        "class A:\n    def get(self):\n        return hash('a')\ndef f():\n    a = A()\n    return a.get()\nN = f()",
    ),
    "id at import": ("NAME", "NAME = id(object)"),
}


@pytest.mark.parametrize(("body", "setup"), REFUSED.values(), ids=REFUSED)
def test_a_process_dependent_number_is_refused_at_its_line(body, setup, tmp_path):
    with pytest.raises(ContractError, match=r"between processes|would share") as raised:
        check(tmp_path, body, setup)
    lines = (tmp_path / "program.py").read_text().splitlines()
    number = max(n for n, line in enumerate(lines, 1) if "hash" in line or "id(" in line)
    assert raised.value.where == f"{tmp_path / 'program.py'}:{number}"


@pytest.mark.parametrize(
    ("helper", "body", "setup"),
    [
        ("def shard(name):\n    return hash(name) % 2", "shard(me)", "from sharding import shard"),
        ("\nOWNER = hash('a') % 2", "OWNER", "from sharding import OWNER"),
        ("\nOWNER = hash('a') % 2", "import sharding", ""),
        ("def shard(name):\n    return hash(name) % 2", "N", "import sharding\nN = sharding.shard('a')"),
    ],
)
def test_a_hash_in_a_helper_module_is_refused(helper, body, setup, tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "sharding.py").write_text(helper)
    try:
        with pytest.raises(ContractError, match=r"sharding.py:2: .* between processes"):
            check(tmp_path, body, setup)
    finally:
        sys.modules.pop("sharding", None)


@pytest.mark.slow
def test_hashes_that_stay_in_one_process_are_accepted(tmp_path):
    setup = CLASSES + dedent("""
        def shard(n):
            return hash(n) % 2
        SHARDS = {n: shard(n) for n in range(2)}, hash((1, 2))
        TABLE = {Job('a'): 1, Cached('a'): 2, Reduced('a'): 3, Delegating('a'): 4}
        @functools.lru_cache
        def double(job):
            return job.key * 2
        def remember(function):
            def wrapper(key):
                return hash(key), function(key)
            return wrapper
        @remember
        def identity(key):
            return key
        if __name__ == '__main__':
            print(hash('a'))
    """)
    body = """
        import copy
        assert identity('a') == identity('a')
        jobs = [Job('a'), Cached('a'), Reduced('a'), Delegating('a')]
        seen = {id(job): hash(job) for job in sorted(jobs, key=id)}
        client.create(f'/{shard(3)}')
        assert [TABLE[job] for job in copy.deepcopy(jobs)] == [1, 2, 3, 4] and double(jobs[0]) == 'aa'
        assert seen[id(jobs[0])] == hash(Job('a')) != hash(Job('b')) and (5).__hash__() == 5
        threading.Thread(name=f'worker-{id(jobs)}')
        print(f'{hash(me):x}', hash(me) % 2)
    """
    assert check(tmp_path, body, setup).verdict == "holds"


def test_an_installed_package_may_keep_its_own_hash_table(tmp_path, monkeypatch):
    (packages := tmp_path / "site-packages").mkdir()
    (packages / "buckets.py").write_text("EMPTY = hash('a')\ndef find(key):\n    return hash(key) % 8")
    monkeypatch.syspath_prepend(packages)
    assert check(tmp_path, "assert buckets.find(me) < 8", "import buckets").verdict == "holds"
    del sys.modules["buckets"]


@pytest.mark.parametrize("text", ["hex(hash('a'))[-1]", "('%x' % hash('a'))[:8]", "('%d' % hash('a'))[-6:]"])
def test_a_part_of_a_formatted_hash_is_refused(tmp_path, text):
    with pytest.raises(ContractError, match="differs between processes"):
        check(tmp_path, f"client.create('/' + {text})")
