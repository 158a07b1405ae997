"""Generates random kazoo programs for two clients.

Each client runs a few statements and returns what it observed. ``after()`` prints these observations and the final
data tree as one line, the *outcome*. It writes to the file descriptor, because the checker discards ``print()``.
"""

from __future__ import annotations

from random import Random

OUTCOME_PREFIX = "outcome: "

TEMPLATE = """\
import os
import threading
import time
import uuid

from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.security import READ_ACL_UNSAFE


def before(client):
    client.create("/p/a", b"0", makepath=True)


def attempt(function):
    try:
        return function()
    except (KazooException, KazooTimeoutError) as error:
        return type(error).__name__

{helpers}
def work(client, me):
    data = me.encode()
    if me == "c1":
        return [{first}]
    return [{second}]


def after(client, results):
    tree = []
    for name in sorted(client.get_children("/p")):
        value, stat = client.get("/p/" + name)
        tree.append((name, value, stat.version, bool(stat.ephemeralOwner)))
    os.write(1, ({prefix!r} + repr((sorted(results.items()), tree)) + os.linesep).encode())
"""

HELPERS = {
    "transact": """
def transact(client, path, other, data):
    transaction = client.transaction()
    transaction.check(path, 0)
    transaction.set_data(other, data)
    return [type(result).__name__ for result in transaction.commit()]
""",
    "pipeline": """
def pipeline(client, path, data):
    write, read = client.set_async(path, data), client.get_async(path)
    return attempt(lambda: write.get().version), attempt(lambda: read.get()[0])
""",
    "watch": """
def watch(read, path):
    events, fired = [], threading.Event()
    read(path, watch=lambda event: (events.append(event.type), fired.set()))
    fired.wait(0.1)
    return tuple(events)
""",
    "listen": """
def listen(client, path):
    states = []
    client.add_listener(states.append)
    attempt(lambda: client.exists(path))
    time.sleep(0.1)
    return tuple(states)
""",
    "in_thread": """
def in_thread(client, path, data):
    seen = []
    thread = threading.Thread(target=lambda: seen.append(attempt(lambda: client.set(path, data).version)))
    thread.start()
    seen.append(attempt(lambda: client.get(path)[0]))
    thread.join()
    return seen
""",
    "increment": """
def increment(client, path):
    value, stat = client.get(path)
    time.sleep(0.05)
    return client.set(path, value + b"+", stat.version).version
""",
    "own_and_compare": """
def own_and_compare(client, path):
    client.create(path, ephemeral=True)
    owner = client.get(path)[1].ephemeralOwner
    time.sleep(0.05)
    return client.client_id and client.client_id[0] == owner
""",
    "compare_zxids": """
def compare_zxids(client, path, other):
    return client.get(path)[1].mzxid < client.get(other)[1].mzxid
""",
}

STATEMENTS = (
    "client.create({path}, data)",
    "client.create({path}, data, ephemeral=True)",
    "client.create('/p/s-', data, sequence=True)",
    "client.create('/p/s-', data, sequence=True, ephemeral=True)",
    "client.create({path}, data, acl=READ_ACL_UNSAFE)",
    "client.create({path}, data, include_data=True)[1].dataLength",
    "client.retry(client.create, {path}, data)",
    "client.ensure_path({path})",
    "client.set({path}, data).version",
    "client.set({path}, data, version=0).version",
    "client.set_async({path}, data).get(timeout=0.0001).version",
    "client.delete({path})",
    "client.delete({path}, version=0)",
    "client.get({path})[0]",
    "client.exists({path}) is None",
    "client.get_children('/p')",
    "client.get('/p')[1].cversion",
    "client.get('/p')[1].numChildren",
    "client.sync('/p')",
    "(time.sleep(0.05), client.state)[1]",
    "client.connected",
    "uuid.uuid4().hex < uuid.uuid4().hex",
    "transact(client, {path}, {other}, data)",
    "pipeline(client, {path}, data)",
    "watch(client.exists, {path})",
    "watch(client.get, {path})",
    "watch(client.get_children, '/p')",
    "listen(client, {path})",
    "in_thread(client, {path}, data)",
    "increment(client, {path})",
    "own_and_compare(client, '/p/b')",
    "compare_zxids(client, {path}, {other})",
)


def generate_program(seed: int) -> tuple[str, dict[str, int]]:
    """Return the source of a program, and the bounds to run it with."""
    random = Random(seed)

    def generate_client(length: int) -> str:
        statements = [
            statement.format(
                path=repr(random.choice(("/p/a", "/p/b"))), other=repr(random.choice(("/p/a", "/p/b")))
            )
            for statement in random.choices(STATEMENTS, k=length)
        ]
        if not any("client." in statement or "(client" in statement for statement in statements):
            statements.append("client.sync('/p')")
        return "".join(f"\n            attempt(lambda: {statement})," for statement in statements)

    first, second = generate_client(random.randint(2, 3)), generate_client(random.randint(1, 2))
    helpers = "\n".join(code for name, code in HELPERS.items() if f"{name}(" in first + second)
    losses = random.randint(0, 1)
    source = TEMPLATE.format(helpers=helpers, first=first, second=second, prefix=OUTCOME_PREFIX)
    # Half of the programs have a crash, and half of those have no other fault.
    crashes, others = int(seed % 4 >= 2), int(seed % 4 != 2)
    faults = {"losses": others * losses, "expiries": others * (1 - losses), "crashes": crashes}
    return source, {"clients": 2, **faults, "request_timeouts": source.count("timeout=")}
