"""Znodes that contain a clock reading or a random number."""

from __future__ import annotations

import pytest

from tests.testing.kazoo.test_environment import check, get_violation
from zabcheck import ContractError

pytestmark = pytest.mark.slow

# Two members have registered. `a` and `b` are their JSON records, and `line` and `bare` are plain text.
REGISTER = """\
import ast, hashlib, re, struct; from zabcheck.testing import exclusive
def register(client):
    for host in ('x', 'y'):
        now = datetime.datetime.now(datetime.UTC)
        record = {'host': host, 'at': time.time(), 'ms': [int(time.time() * 1000)], 'on': now.isoformat()}
        yield client.get(client.create('/' + host, json.dumps(record).encode()))[0]
    yield client.get(client.create('/line', f'10.0.0.1:80|{time.time()}'.encode()))[0]
    yield client.get(client.create('/bare', str(random.randint(0, 10**6)).encode()))[0]
"""
READ = "a, b, line, bare = register(client)\n"

UNUSED = """
assert a and a != b and a != b'' and isinstance(a, bytes) and b'host' in a
assert json.loads(a)['host'] == json.loads(a.decode())['host'] == json.loads(str(a, 'utf-8'))['host'] == 'x'
assert json.loads(b, object_hook=lambda record: record['host']) == 'y'
address, _ = line.decode().strip().split('|')
assert address == '10.0.0.1:80' and re.match(r'[\\d.]+', address)
record = json.loads(a)
started = datetime.datetime.fromisoformat(record['on'])
print(f"{record['on']} {started} {time.time() - record['at']:.1f} {a}", int(record['at']), record)
client.set('/x', json.dumps(record | {'host': 'z'}).encode())
client.set('/y', client.get('/x')[0])
assert json.loads(client.get('/y')[0])['host'] == 'z'
"""


def test_a_stamp_that_decides_nothing_is_accepted(tmp_path):
    assert get_violation(check(tmp_path, READ + UNUSED, REGISTER)) == ""


def test_the_rest_of_the_data_is_checked(tmp_path):
    result = check(tmp_path, READ + "assert json.loads(b)['host'] == 'x'", REGISTER)
    assert get_violation(result) == "NoFailure"


def test_members_read_the_records_of_each_other(tmp_path):
    body = """
        info = {'pid': os.getpid(), 'started': time.time()}
        client.create(f'/members/{me}', json.dumps(info).encode(), ephemeral=True, makepath=True)
        for name in client.get_children('/members'):
            assert 'pid' in json.loads(client.get(f'/members/{name}')[0])
    """
    assert get_violation(check(tmp_path, body, clients=2)) == ""


@pytest.mark.parametrize(
    "use",
    [
        "time.time() - json.loads(a)['at'] > 30",
        "json.loads(a)['at'] < json.loads(b)['at']",
        "json.loads(a)['ms'] == json.loads(b)['ms']",
        "min(map(json.loads, (a, b)), key=lambda record: record['on'])",
        "json.loads(a)['on'] == json.loads(b)['on']",
        "json.loads(a)['on'] > '2025'",
        "json.loads(a)['on'].startswith('2025-')",
        "json.loads(a)['on'][11:13] in {'03'}",
        "{json.loads(a)['at']}",
        "json.loads(a, object_hook=lambda record: record['at'] > 0)",
        "json.loads(a, parse_float=str)",
        "datetime.datetime.fromisoformat(json.loads(a)['on']) < datetime.datetime.now(datetime.UTC)",
        "datetime.datetime.strptime(json.loads(a)['on'][:19], '%Y-%m-%dT%H:%M:%S') < datetime.datetime.now()",
        "float(line.split(b'|')[1])",
        "float(str(bare, 'utf-8'))",
        "bare == client.get('/bare')[0]",
        "client.get_async('/bare').get()[0].decode() < '5'",
        "re.search(rb'\\d+', a)",
        "ast.literal_eval(a.decode())",
        "hashlib.sha256(a)",
        "with exclusive(bare.decode()): pass",
        "client.get(client.create('/packed', struct.pack('>d', time.time())))",
    ],
)
def test_a_stamp_that_may_decide_something_is_refused_at_its_line(use, tmp_path):
    with pytest.raises(ContractError, match=r"a znode") as raised:
        check(tmp_path, READ + use, REGISTER)
    assert raised.value.where == f"{tmp_path / 'program.py'}:16"
