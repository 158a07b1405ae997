"""Classes and functions are matched as Python matches them, never by name alone."""

from __future__ import annotations

import pytest

from tests.checker.agreement import needs_core, verdicts
from tests.checker.user_models import check_source, expect_refusal

CLASSES = """
@dataclass(frozen=True)
class Decision:
    txn: int = 1
class Commit(Decision): pass
class Vote:
    @dataclass(frozen=True)
    class Reply: ok: bool = True
class Append:
    @dataclass(frozen=True)
    class Reply: ok: bool = True
First, Second = (make_dataclass("Twin", [], frozen=True) for _ in range(2))
Pair = typing.NamedTuple("Pair", [("a", int)])
@typing.runtime_checkable
class HasTxn(typing.Protocol):
    txn: int
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("message", "kind", "is_instance"),
    [
        ("Commit()", "Decision", True),
        ("Decision()", "Commit", False),
        ("Append.Reply()", "Vote.Reply", False),
        ("Vote.Reply()", "Vote.Reply", True),
        ("First()", "Second", False),
        ("Second()", "Second", True),
        ("Commit()", "Vote.Reply | Commit", True),
        ("Commit()", "(Pair, Decision)", True),
        ("Commit()", "HasTxn", True),
        ("Pair(1)", "HasTxn", False),
        ("Pair(1)", "tuple", True),
        ("Role.A", "enum.Enum", True),
        ("None", "type(None)", True),
        ("None", "object", True),
    ],
)
def test_channels_and_sets_select_like_isinstance(tmp_path, message, kind, is_instance):
    source = f"""
assert isinstance({message}, {kind}) is {is_instance}
@model.transition()
def send(s):
    require(not s.sent)
    s.sent.add({message})
    s.net.send({message})
@model.transition()
def take(s):
    assert s.net.take({kind}) == {message}
model.goal(name="next_is")(lambda s: s.net.next_is({kind}))
model.goal(name="of")(lambda s: s.sent.of({kind}))
model.goal(name="taken")(lambda s: s.sent and not s.net)
model.final(lambda s: s.x == 3)
"""
    goals = dict.fromkeys(("next_is", "of", "taken"), "reached" if is_instance else "unreached")
    assert verdicts(check_source(tmp_path, CLASSES + source)) == goals | {"Deadlock": "holds"}


@pytest.mark.parametrize("message", ["None", "0", "False", "''", "()"])
def test_a_false_message_is_received(tmp_path, message):
    source = f"""
        @model.transition()
        def send(s):
            require(not s.net)
            s.net.send({message})
        @model.transition()
        def receive(s):
            s.leader = (s.net.receive(),)
        model.invariant(name="p")(lambda s: s.leader != ({message},))
    """
    assert check_source(tmp_path, source).properties["p"].depth == 3


VIEWS = """
@dataclass(frozen=True)
class Quorum:
    size: int
    def reached(self, acks): return len(acks) >= self.size
    def fill(self, acks): return frozenset(range(self.size))
class Plain:
    def __init__(self, size): self.size = size
    def reached(self, acks): return len(acks) >= self.size
class Small:
    size = 1
    @classmethod
    def reached(cls, acks): return len(acks) >= cls.size
class Large(Small): size = 2
def reached(acks): return len(acks) >= 1
first = reached
def reached(acks): return len(acks) >= 2
def at_least(size):
    @functools.wraps(reached)
    def test(acks): return len(acks) >= size
    return test
ONE, TWO, WRAPPED = Plain(1), Plain(2), at_least(1)
model.transition(name="ack", over=lambda scope: (1, 2))(lambda s, n: s.sent.add(n))
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("weak", "strong"),
    [
        ("Quorum(1).reached", "Quorum(2).reached"),
        ("ONE.reached", "TWO.reached"),
        ("Small.reached", "Large.reached"),
        ("first", "reached"),
        ("WRAPPED", "reached"),
        ("frozenset({1}).issubset", "frozenset({1, 2}).issubset"),
    ],
)
def test_views_with_one_name_are_distinct(tmp_path, weak, strong):
    source = f"model.invariant(name='p')(lambda s: not s.sent.view({weak}) or s.sent.view({strong}))"
    assert check_source(tmp_path, VIEWS + source).properties["p"].depth == 2


def test_operations_with_one_name_are_distinct(tmp_path):
    source = """
model.transition(name="fill", over=lambda scope: (1, 3))(lambda s, n: s.sent.apply(Quorum(n).fill))
model.invariant(name="p")(lambda s: len(s.sent) < 3)
"""
    assert check_source(tmp_path, VIEWS + source).properties["p"].depth == 2


@needs_core
@pytest.mark.parametrize(
    "function", ["functools.partial(reached)", "operator.methodcaller('copy')", "Plain(s.x).reached"]
)
def test_refuses_a_view_that_cannot_be_identified(tmp_path, function):
    expect_refusal(
        tmp_path, VIEWS + f"model.goal(name='p')(lambda s: s.sent.view({function}))  # here", ("native",)
    )


PROCESS = """
class Conflict(Exception):
    def __init__(self, *, version): self.version = version
class Slotted(Exception):
    __slots__ = ("version",)
    def __init__(self, *, version): self.version = version
class Tagged(list): pass
def tag(version):
    items = Tagged()
    items.version = version
    return items
def chain(version):
    error = ValueError()
    error.__cause__ = KeyError(version)
    return error
def bind(version):
    def get(*, version=version): return version
    return get
def client():
    held = (lambda v: {})((yield "read"))
    yield "sleep"
    return {}
process = Process(client)
model = Model("m", "a process", Scope)
model.initial(lambda scope: State(leader=process.begin()))
@model.transition()
def go(s):
    require(not s.leader.ended)
    s.leader = process.resume(s.leader, Answer(choose([1, 2])))
model.goal(name="one")(lambda s: s.leader.request == 1)
model.goal(name="two")(lambda s: s.leader.request == 2)
model.final(lambda s: s.leader.ended)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("store", "load"),
    [
        ("Conflict(version=v)", "held.version"),
        ("Slotted(version=v)", "held.version"),
        ("OSError(2, 'missing', v)", "held.filename"),
        ("chain(v)", "held.__cause__.args[0]"),
        ("tag(v)", "held.version"),
        ("bind(v)", "held()"),
        ("(lambda: 1) if v == 1 else (lambda: 2)", "held()"),
        ("(1 for _ in 'a') if v == 1 else (2 for _ in 'a')", "next(held)"),
        ("__import__('collections').defaultdict(lambda: v)", "held[0]"),
    ],
)
def test_tasks_that_hold_different_objects_are_distinct(tmp_path, store, load):
    result = check_source(tmp_path, PROCESS.format(store, load))
    assert verdicts(result) == {"one": "reached", "two": "reached", "Deadlock": "holds"}
